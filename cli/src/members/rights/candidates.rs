//! Searches a group's history for the lists of managers and writers on which some accounts may be.
//!
//! An account gets on a list by deploying a contract, by a manager's call, or by a vote. Each of these is searched
//! separately and at the same time, from the newest block backwards, so that a flood of one kind does not hide the others.

use std::collections::BTreeSet;

use alloy_sol_types::{SolCall, SolEvent};
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE, LIFE_CYCLE, PERMISSION, Permission};
use althing_governance::logs::Proposed;
use althing_governance::{AccessRule, ChangeRequest, Proposal, abi};
use althing_types::Address;
use futures::future::{try_join, try_join_all};
use serde_json::json;
use tokio::time::Instant;

use super::{List, until_deadline};
use crate::fisco_console::decoding::system_contract;
use crate::ledger::chain::{Chain, Receipt, Summary};
use crate::ledger::listing::ListFilter;
use crate::ledger::logs::{LogFilter, Scan, Step};

/// The number of accounts whose own transactions are read. A node without an index reads every block once for each.
const SENDERS_MAX: usize = 8;
/// The number of transactions in a page, which is the most that a node returns.
const PAGE: u64 = 100;
/// The number of receipts that one batch reads. Anybody can pad a call, so that few receipts fill a response.
const RECEIPTS_AT_ONCE: usize = 4;

/// The lists that may have one of the accounts.
#[derive(Debug)]
pub(super) struct Candidates {
    /// The lists without repetitions, the likeliest first.
    pub lists: Vec<List>,
    pub cut: Option<Cut>,
    /// The number of accounts whose own transactions were not read.
    pub unread_accounts: usize,
}

/// The newest block that a search has not read completely.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cut {
    pub height: u64,
    pub reason: CutReason,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CutReason {
    Time,
    /// The block is pruned, or one of its receipts is too large for a response.
    Unavailable,
}

/// The result of one of the concurrent searches.
#[derive(Default)]
struct Part {
    /// The lists on which an account was put, or was to be put.
    granted: BTreeSet<List>,
    /// The addresses that an account has called. One may be a contract that it has created through a factory.
    called: BTreeSet<Address>,
    cut: Option<Cut>,
}

/// The accounts to search for, and the bounds of the search.
#[derive(Clone, Copy)]
struct Query<'a> {
    chain: Chain<'a>,
    accounts: &'a [Address],
    head: u64,
    deadline: Instant,
}

/// Searches the blocks up to `head` until the `deadline`.
pub(super) async fn find(
    chain: Chain<'_>,
    accounts: &[Address],
    head: u64,
    deadline: Instant,
) -> anyhow::Result<Candidates> {
    let query = Query {
        chain,
        accounts,
        head,
        deadline,
    };
    let listed = accounts
        .iter()
        .copied()
        .take(SENDERS_MAX)
        .chain([PERMISSION, LIFE_CYCLE]);
    let transactions = try_join_all(listed.map(|address| query.transactions(address)));
    let (mut parts, proposals) = try_join(transactions, query.proposals()).await?;
    parts.push(proposals);
    let system = [DEPLOY_TABLE, CNS_TABLE].map(|table| List::TableWriters(table.to_owned()));
    let granted = parts.iter().flat_map(|part| part.granted.iter().cloned());
    let called = parts.iter().flat_map(|part| &part.called);
    let called = called.flat_map(|it| [List::Managers(*it), List::ContractWriters(*it)]);
    let mut seen = BTreeSet::new();
    let lists = system.into_iter().chain(granted).chain(called);
    Ok(Candidates {
        lists: lists.filter(|list| seen.insert(list.clone())).collect(),
        cut: parts.iter().filter_map(|part| part.cut).max(),
        unread_accounts: accounts.len().saturating_sub(SENDERS_MAX),
    })
}

impl Query<'_> {
    /// Reads the transactions that `address` has sent or received.
    async fn transactions(self, address: Address) -> anyhow::Result<Part> {
        let filter = ListFilter {
            blocks: 1..self.head.saturating_add(1),
            account: Some(address),
        };
        let mut part = Part::default();
        let mut before = None;
        let mut height = self.head;
        loop {
            let read = async {
                let page = filter.list(self.chain, before, PAGE).await?;
                self.read_page(&page.transactions, &mut part).await?;
                anyhow::Ok(page)
            };
            let Some(page) = until_deadline(self.deadline, read).await.transpose()? else {
                part.cut = Some(Cut {
                    height,
                    reason: CutReason::Time,
                });
                return Ok(part);
            };
            match page.next {
                Some(next) => height = next.height.min(height),
                // If blocks are missing, the search of the proposals reports the newest of them.
                None if page.is_pruned => {
                    part.cut = Some(Cut {
                        height: 1,
                        reason: CutReason::Unavailable,
                    });
                    return Ok(part);
                }
                None => return Ok(part),
            }
            before = page.next;
        }
    }

    async fn read_page(self, transactions: &[Summary], part: &mut Part) -> anyhow::Result<()> {
        let mut grants = vec![];
        for transaction in transactions.iter().filter(|it| it.fisco_status == 0) {
            let is_own = self.accounts.contains(&transaction.from);
            match transaction.to.map(|to| (to, system_contract(to))) {
                Some((_, Some(interface))) => {
                    let function = interface.function_name(&transaction.selector);
                    if matches!(function.as_deref(), Some("grantWrite" | "grantManager")) {
                        grants.push(transaction);
                    }
                }
                Some((to, None)) if is_own => drop(part.called.insert(to)),
                None if is_own => part.granted.extend(transaction.contract_address.map(List::Managers)),
                Some(_) | None => {}
            }
        }
        for grants in grants.chunks(RECEIPTS_AT_ONCE) {
            let request = |it: &&Summary| ("getTransactionReceipt", json!([self.chain.id(), it.hash]));
            let mut answers = self.chain.batch(grants.iter().map(request).collect()).await?;
            for grant in grants {
                let receipt: Receipt = answers.take()?;
                // Both functions have the same parameters. Their selectors differ between the cryptographic editions.
                let call = Permission::grantWriteCall::abi_decode_raw(receipt.input.get(4..).unwrap_or_default());
                let call = call.ok().filter(|call| self.accounts.contains(&call.account));
                part.granted.extend(call.map(|call| match grant.to {
                    Some(LIFE_CYCLE) => List::Managers(call.target),
                    _ => List::ContractWriters(call.target),
                }));
            }
        }
        Ok(())
    }

    /// Reads the proposals, which include the votes through FISCO's contracts.
    async fn proposals(self) -> anyhow::Result<Part> {
        let governance = system_contract(abi::ADDRESS).into_iter();
        let filter = LogFilter {
            contract: Some(abi::ADDRESS),
            kinds: governance.flat_map(|it| it.topics("Proposed")).collect(),
            ..LogFilter::default()
        };
        let mut scan = Scan::new(
            filter,
            self.chain.group.genesis_height + 1..self.head.saturating_add(1),
            None,
        );
        let mut part = Part::default();
        while let Some(remaining) = scan.remaining() {
            let Some(step) = until_deadline(self.deadline, scan.step(self.chain)).await else {
                let height = remaining.height.min(self.head);
                part.cut = part.cut.or(Some(Cut {
                    height,
                    reason: CutReason::Time,
                }));
                break;
            };
            match step? {
                Step::Events(events) => {
                    for event in events {
                        part.granted.extend(self.proposed_lists(&event.log.data));
                    }
                }
                Step::Oversized(height) | Step::Pruned(height) => {
                    part.cut = part.cut.or(Some(Cut {
                        height,
                        reason: CutReason::Unavailable,
                    }));
                }
            }
        }
        Ok(part)
    }

    /// Returns the lists to which the proposal in the `data` of a `Proposed` event adds one of the accounts.
    fn proposed_lists(self, data: &[u8]) -> Vec<List> {
        let texts = Proposed::abi_decode_data(data).ok();
        let proposal = texts.and_then(|(title, changes)| Proposal::parse(&title, &changes).ok());
        let list = |request: &ChangeRequest| match request {
            ChangeRequest::Access(AccessRule::Manager { contract, account }, true)
                if self.accounts.contains(account) =>
            {
                Some(List::Managers(*contract))
            }
            ChangeRequest::Access(AccessRule::Writer { table, account }, true) if self.accounts.contains(account) => {
                Some(List::TableWriters(table.to_string()))
            }
            _ => None,
        };
        proposal.iter().flat_map(Proposal::requests).filter_map(list).collect()
    }
}
