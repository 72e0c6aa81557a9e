//! The list of a group's deployed contracts.
//!
//! The ledger has no such list, so the contracts are found in the newest transactions: those that they created, and those
//! that they called. The calls also reveal contracts that were deployed long ago, or by a factory.

use althing_cli::fisco_console::decoding::system_contract;
use althing_types::{Address, Bytes};
use maud::{Markup, html};
use serde_json::json;

use super::housekeeping::TRANSACTIONS_AT_ONCE;
use super::tokens::TOKENS_MAX;
use super::view::{View, moment, name};
use crate::ledger::chain::{Chain, Position, Summary};
use crate::ledger::listing::ListFilter;
use crate::t;
use crate::ui::{self, Column, Table};
use crate::words::number;

/// The maximum number of requests for transactions that one page makes.
const REQUESTS_MAX: usize = 20;

/// A contract that the searched transactions have created or called.
struct Seen {
    address: Address,
    /// The time of its newest transaction.
    last_used_ms: u64,
    creation: Option<Summary>,
}

/// The contracts of one page, the most recently used first.
#[derive(Default)]
pub(super) struct Deployed {
    contracts: Vec<Seen>,
    /// The position before which the search would continue, or `None` if it has ended.
    next: Option<Position>,
    /// Whether the search has ended because no reachable node has the older blocks.
    is_pruned: bool,
}

impl Deployed {
    /// Searches the transactions before the position `before`, until the page is full or its requests are used up.
    pub(super) async fn search(chain: Chain<'_>, before: Option<Position>) -> anyhow::Result<Self> {
        let filter = ListFilter {
            blocks: 0..u64::MAX,
            account: None,
        };
        let mut found = Self {
            next: before,
            ..Self::default()
        };
        for _ in 0..REQUESTS_MAX {
            let page = filter.list(chain, found.next, TRANSACTIONS_AT_ONCE).await?;
            found.is_pruned = page.is_pruned;
            let full_at = found.add(page.transactions);
            found.next = full_at.or(page.next);
            if full_at.is_some() || page.next.is_none() {
                break;
            }
        }
        // A transaction with input may also be a note to an ordinary account.
        let requests = found.addresses().map(|it| ("eth_getCode", json!([it, "latest"])));
        let mut codes = chain.batch(requests.collect()).await?;
        for contract in std::mem::take(&mut found.contracts) {
            if !codes.take::<Bytes>()?.is_empty() {
                found.contracts.push(contract);
            }
        }
        Ok(found)
    }

    /// Records the contracts of `transactions`, which are sorted newest first. If one has no room on the page, returns the
    /// position before which the next page begins.
    fn add(&mut self, transactions: Vec<Summary>) -> Option<Position> {
        for transaction in transactions {
            let called = transaction.to.filter(|_| transaction.input_bytes > 0);
            let Some(address) = called.or(transaction.contract_address) else {
                continue;
            };
            if transaction.fisco_status != 0 || system_contract(address).is_some() {
                continue;
            }
            let position = transaction.position;
            let last_used_ms = transaction.timestamp_ms;
            let creation = called.is_none().then_some(transaction);
            if let Some(seen) = self.contracts.iter_mut().find(|it| it.address == address) {
                seen.creation = seen.creation.take().or(creation);
            } else if self.contracts.len() < TOKENS_MAX {
                self.contracts.push(Seen {
                    address,
                    last_used_ms,
                    creation,
                });
            } else {
                let index = position.index + 1;
                return Some(Position { index, ..position });
            }
        }
        None
    }

    /// Returns the addresses of the contracts.
    pub(super) fn addresses(&self) -> impl Iterator<Item = Address> {
        self.contracts.iter().map(|it| it.address)
    }

    /// Renders the list, and says how far back the search went if that was not the whole ledger.
    pub(super) fn card(&self, view: View<'_>) -> Markup {
        let titles = [
            t!(view, "Contract", "合约"),
            t!(view, "Token", "代币"),
            t!(view, "Deployed by", "部署者"),
            t!(view, "Deployed", "部署时间"),
            t!(view, "Last used", "最近使用"),
        ];
        let mut table = Table::new(titles.map(Column::text));
        for contract in &self.contracts {
            table.row(contract.address, row(view, contract));
        }
        let body = html! {
            @if table.is_empty() {
                (ui::empty(t!(view, "No contract was found", "未找到合约"), html! {
                    p { (t!(view, "A contract appears here once a transaction has created or called it.", "合约被交易创建或调用后会显示在这里。")) }
                }))
            } @else {
                (table)
            }
            @if let Some(next) = self.next {
                p.muted.small { (t!(view, "This list is partial: it covers the transactions back to block {n}.", "此列表不完整：仅涵盖直到区块 {n} 的交易。", n = number(next.height))) }
            } @else if self.is_pruned {
                p.muted.small { (t!(view, "This list is partial: no reachable node has the older blocks.", "此列表不完整：可访问的节点都没有更早的区块。")) }
            }
            (view.lists_note(self.contracts.iter().filter_map(|it| Some(it.creation.as_ref()?.from))))
            (view.older(self.next))
        };
        let aside = t!(
            view,
            "created or called directly by a transaction",
            "由交易直接创建或调用"
        );
        ui::card_with(
            "deployed",
            t!(view, "Deployed contracts", "已部署的合约"),
            html! { (aside) },
            body,
        )
    }
}

fn row(view: View<'_>, contract: &Seen) -> [Markup; 5] {
    let token = html! {
        @if let Some(token) = view.known.tokens.get(&contract.address) {
            a.wrap href=(view.token_href(contract.address, None)) { (name(token.title())) }
            @if !token.name.is_empty() { " " span.muted.small { (ui::name(&token.standard.interface().name)) } }
        }
    };
    let creation = contract.creation.as_ref();
    [
        view.account(contract.address),
        token,
        html! {
            @match creation {
                Some(it) => (view.account(it.from)),
                None => span.muted { (t!(view, "not in these transactions", "不在这些交易中")) },
            }
        },
        html! { @if let Some(it) = creation { a href=(view.href(format_args!("tx/{}", it.hash))) { (ui::ago(view.cx, moment(it.timestamp_ms))) } } },
        ui::ago(view.cx, moment(contract.last_used_ms)),
    ]
}

#[cfg(test)]
mod tests {
    use althing_link::abi::GATEWAY;

    use super::*;
    use crate::explorer::housekeeping::tests::call;

    #[test]
    fn contract_is_listed_once_with_its_creation_and_failures_are_ignored() {
        let [token, other] = [1, 2].map(Address::repeat_byte);
        let creation = Summary {
            to: None,
            contract_address: Some(token),
            ..call(1, token, [0; 4])
        };
        let failed = Summary {
            fisco_status: 22,
            ..call(3, other, [0; 4])
        };
        let mut found = Deployed::default();
        let transactions = vec![call(4, GATEWAY, [0; 4]), failed, call(2, token, [0; 4]), creation];
        assert_eq!(found.add(transactions), None);
        assert_eq!(found.addresses().collect::<Vec<_>>(), [token]);
        assert_eq!(found.contracts[0].creation.as_ref().unwrap().position.height, 1);
    }

    #[test]
    fn next_page_begins_with_the_first_contract_that_had_no_room() {
        let calls = (1..=50)
            .rev()
            .map(|it| call(it.into(), Address::repeat_byte(it), [0; 4]));
        let next = Deployed::default().add(calls.collect()).unwrap();
        assert_eq!((next.height, next.index), (50 - TOKENS_MAX as u64, 1));
    }
}
