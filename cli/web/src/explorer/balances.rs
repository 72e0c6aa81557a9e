//! The tokens that an account holds. The ledger has no list of them, so they are found in the account's latest transfers.

use std::collections::BTreeSet;

use althing_cli::fisco_console::decoding::TokenStandard;
use althing_types::{Address, U256};
use maud::{Markup, html};
use serde_json::Value;

use super::events;
use super::known::Memory;
use super::tokens::{self, TOKENS_MAX, TokenCall};
use super::view::{View, name, value};
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::ledger::logs::{Entry, LogFilter, Scan};
use crate::t;
use crate::ui::{self, Column, Table};
use crate::words::number;

/// The number of transfers after which the search for tokens ends.
const TRANSFERS_MAX: usize = 5_000;

/// A token contract, and for ERC-1155 one of its kinds of tokens, as a decimal id.
type Holding = (Address, Option<String>);

/// Renders the balances of `account` at the newest block, whose height is `head`.
pub(super) async fn card(
    cx: &Context,
    chain: Chain<'_>,
    memory: &Memory,
    account: Address,
    head: u64,
) -> anyhow::Result<Markup> {
    let kinds = TokenStandard::ALL.into_iter().flat_map(|standard| {
        let events = standard.transfer_events().iter();
        events.flat_map(move |event| standard.interface().topics(event))
    });
    let filter = LogFilter {
        contract: None,
        kinds: kinds.collect(),
        account: Some(account),
        key: None,
    };
    let before = cx.address.query.parsed("before");
    let scan = Scan::new(filter, chain.blocks_up_to(head), before);
    let found = scan.search(chain, TRANSFERS_MAX).await?;
    let (mut holdings, counted) = holdings(&found.entries);
    let left_out = holdings.len().saturating_sub(TOKENS_MAX);
    holdings.truncate(TOKENS_MAX);
    let next = match counted.checked_sub(1) {
        Some(last) if counted < found.entries.len() => Some(found.entries[last].position()),
        _ => found.remaining,
    };
    let contracts: Vec<_> = holdings.iter().map(|(contract, _)| *contract).collect();
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    let calls = holdings.iter().map(|(contract, id)| TokenCall {
        contract: *contract,
        standard: if id.is_some() {
            TokenStandard::Erc1155
        } else {
            TokenStandard::Erc20
        },
        function: "balanceOf",
        arguments: [Some(account.to_string()), id.clone()].into_iter().flatten().collect(),
    });
    let balances = tokens::call_all(chain, &calls.collect::<Vec<_>>()).await?;

    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let mut table = Table::new([
        Column::text(t!(cx, "Token", "代币")),
        Column::text(t!(cx, "Contract", "合约")),
        Column::text(t!(cx, "Standard", "标准")),
        Column::number(t!(cx, "Balance", "余额")),
    ]);
    for ((contract, id), balance) in holdings.into_iter().zip(balances) {
        let id_suffix = html! { @if let Some(id) = &id { " " (value(&format!("#{id}"))) } };
        let cells = match known.tokens.get(&contract) {
            Some(token) => {
                let balance = balance.as_str().and_then(|units| units.parse::<U256>().ok());
                let transfers = format!("{}&account={account:#x}", view.transfers(contract, token));
                [
                    html! { a href=(view.token_href(contract, id.as_ref().and_then(|it| it.parse().ok()))) { (name(token.title())) (id_suffix) } },
                    view.account(contract),
                    ui::name(&token.standard.interface().name),
                    html! { a.wrap href=(transfers) { @if let Some(units) = balance { (view.amount(token, units)) } @else { "?" } } },
                ]
            }
            None => [
                html! { "?" (id_suffix) },
                view.account(contract),
                html! { "?" },
                html! { "?" },
            ],
        };
        table.row(format!("{contract}-{id:?}"), cells);
    }
    let is_whole_ledger = before.is_none() && next.is_none() && found.oversized.or(found.pruned).is_none();
    let body = html! {
        @if !table.is_empty() {
            (table)
        } @else if is_whole_ledger {
            (ui::empty(t!(cx, "No token was transferred to or from this account", "此账户没有代币转入或转出记录"), html! {}))
        } @else {
            (ui::empty(t!(cx, "No token transfers in these blocks", "这些区块中没有代币转账"), html! {}))
        }
        @if left_out > 0 {
            @if let Some(transfer) = found.entries.first() {
                p {
                    (t!(cx, "Tokens of the same transfer that are not shown: {left_out}.", "同一笔转账中未显示的代币：{left_out} 种。"))
                    " " (view.transaction(transfer.transaction_hash))
                }
            }
        }
        @if let Some(next) = next {
            p.muted { (t!(cx, "This list covers only the tokens in the account's transfers back to block {n}.", "以上是直到区块 {n} 的转账所涉及的代币。", n = number(next.height))) }
        }
        (events::omissions(view, &found))
        (view.older(next))
    };
    let aside = t!(cx, "as each contract reports it", "以各合约自行报告的为准");
    Ok(ui::card_with(
        "tokens",
        t!(cx, "Token balances", "代币余额"),
        html! { (aside) },
        body,
    ))
}

/// Returns the distinct tokens of the newest transfers, and the number of transfers that they cover. There are more than
/// [`TOKENS_MAX`] only if the first transfer alone has so many.
fn holdings(transfers: &[Entry]) -> (Vec<Holding>, usize) {
    let mut holdings: Vec<Holding> = vec![];
    for (counted, transfer) in transfers.iter().enumerate() {
        let event = TokenStandard::Erc1155.interface().event(&transfer.log);
        let ids = event.as_ref().and_then(|event| event.fields.get(3));
        let ids: BTreeSet<_> = match ids.map(|field| &field.value) {
            Some(Value::Array(ids)) => ids.iter().map(Value::as_str).collect(),
            id => [id.and_then(Value::as_str)].into(),
        };
        let new = ids.into_iter().map(|id| (transfer.log.address, id.map(str::to_owned)));
        let new: Vec<_> = new.filter(|holding| !holdings.contains(holding)).collect();
        if counted > 0 && holdings.len() + new.len() > TOKENS_MAX {
            return (holdings, counted);
        }
        holdings.extend(new);
    }
    (holdings, transfers.len())
}
