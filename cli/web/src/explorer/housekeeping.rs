//! Hides housekeeping from the lists of transactions and events, unless the URL has `housekeeping=show`.
//!
//! Housekeeping is what nodes, operators and relayers send by themselves: empty transactions that make a group produce a
//! block, liveness attestations, leases for restarts, and the upkeep of links. Votes and the execution of messages are not
//! housekeeping.
//!
//! A transaction is hidden only if it has succeeded, has set no delegation (EIP-7702) and has run no code of an application.
//! Exports hide nothing.

use alloy_sol_types::SolCall;
use althing_cli::fisco_console::decoding::{Log, system_contract};
use althing_governance::abi::ADDRESS as GOVERNANCE;
use althing_governance::abi::Interface::{aliveCall, askLeaseCall, returnLeaseCall, stateCall};
use althing_link::abi::GATEWAY;
use althing_link::abi::Gateway::{acceptCall, announceCall, followCall};
use althing_types::Address;
use maud::{Markup, html};

use crate::context::Context;
use crate::ledger::chain::{Chain, Listing, Position, Summary};
use crate::ledger::listing::ListFilter;
use crate::t;

/// The URL parameter that shows housekeeping.
pub(super) const PARAMETER: &str = "housekeeping";
/// The number of transactions that `althing_getTransactions` returns at most.
pub(super) const TRANSACTIONS_AT_ONCE: u64 = 100;
/// The maximum number of requests that one page makes to get past housekeeping.
const REQUESTS_MAX: usize = 5;
/// The gas of a transaction that has no input and runs no code.
const EMPTY_GAS: u64 = 21_000;

/// Returns whether the URL asks to show housekeeping.
pub(super) fn is_shown(cx: &Context) -> bool {
    cx.address.query.get(PARAMETER) == Some("show")
}

fn is_transaction(transaction: &Summary) -> bool {
    if transaction.fisco_status != 0 || transaction.authorizations != 0 || !transaction.value.is_zero() {
        return false;
    }
    let selectors: &[[u8; 4]] = match transaction.to {
        // `althing up` calls `state` to get the first blocks of a group that restricts sending.
        Some(GOVERNANCE) => &[
            aliveCall::SELECTOR,
            askLeaseCall::SELECTOR,
            returnLeaseCall::SELECTOR,
            stateCall::SELECTOR,
        ],
        Some(GATEWAY) => &[announceCall::SELECTOR, followCall::SELECTOR, acceptCall::SELECTOR],
        // Nodes send their empty transactions to themselves, and `althing up` sends its own to the zero address.
        Some(to) if to == transaction.from || to.is_zero() => {
            // An account with a delegation runs code even without an input.
            return transaction.input_bytes == 0 && transaction.gas_used <= EMPTY_GAS;
        }
        _ => return false,
    };
    selectors.iter().any(|it| transaction.selector == it[..])
}

/// Returns whether an event reports housekeeping.
pub(super) fn is_event(log: &Log) -> bool {
    let events: &[&str] = match log.address {
        GOVERNANCE => &["LeaseGranted", "LeaseEnded"],
        GATEWAY => &["Announced", "Followed", "Accepted"],
        _ => return false,
    };
    let Some((interface, kind)) = system_contract(log.address).zip(log.topics.first()) else {
        return false;
    };
    events.iter().flat_map(|it| interface.topics(it)).any(|it| it == *kind)
}

/// One page of transactions, from which housekeeping may have been removed.
#[derive(Default)]
pub(super) struct Filtered {
    pub listing: Listing,
    /// Whether any transaction was removed.
    pub has_hidden: bool,
}

impl Filtered {
    /// Lists up to `wanted` transactions before the position `before`, newest first. The list of a system contract keeps
    /// its housekeeping, because that is what its reader has come for.
    pub(super) async fn read(
        cx: &Context,
        chain: Chain<'_>,
        filter: &ListFilter,
        before: Option<Position>,
        wanted: u64,
    ) -> anyhow::Result<Self> {
        let mut page = filter.list(chain, before, wanted).await?;
        let mut filtered = Self::default();
        if is_shown(cx) || filter.account.is_some_and(is_system) {
            filtered.listing = page;
            return Ok(filtered);
        }
        let mut requests = 1;
        while filtered.append(page, wanted as usize) && requests < REQUESTS_MAX {
            page = filter.list(chain, filtered.listing.next, TRANSACTIONS_AT_ONCE).await?;
            requests += 1;
        }
        Ok(filtered)
    }

    /// Appends the transactions of `page` that are not housekeeping, until there are `wanted`. Returns whether another page
    /// should be read to make up for the removed ones.
    fn append(&mut self, page: Listing, wanted: usize) -> bool {
        let listing = &mut self.listing;
        // The link to older transactions then leads to the page that says that they are pruned.
        if page.is_pruned && !listing.transactions.is_empty() {
            return false;
        }
        listing.next = page.next;
        listing.indexed_from = page.indexed_from;
        listing.is_pruned = page.is_pruned;
        let mut has_removed = false;
        for transaction in page.transactions {
            if listing.transactions.len() == wanted {
                listing.next = listing.transactions.last().map(|it| it.position);
                break;
            }
            if is_transaction(&transaction) {
                has_removed = true;
            } else {
                listing.transactions.push(transaction);
            }
        }
        self.has_hidden |= has_removed;
        has_removed && listing.next.is_some() && listing.transactions.len() < wanted
    }
}

fn is_system(address: Address) -> bool {
    system_contract(address).is_some()
}

/// Renders the note that a list hides or shows housekeeping, with the link that changes this.
pub(super) fn note(cx: &Context, has_hidden: bool) -> Markup {
    html! {
        @if is_shown(cx) {
            p.muted.small #housekeeping { a href=(cx.address.with(PARAMETER, None)) { (t!(cx, "Hide housekeeping", "隐藏例行维护记录")) } }
        } @else if has_hidden {
            p.muted.small #housekeeping {
                (t!(cx, "Empty transactions, liveness attestations, leases for restarts and the upkeep of links are hidden. ", "已隐藏空交易、存活证明、重启租约和链接维护记录。"))
                a href=(cx.address.with(PARAMETER, Some("show"))) { (t!(cx, "Show housekeeping", "显示例行维护记录")) }
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use alloy_sol_types::SolEvent;
    use althing_governance::abi::Interface::voteCall;
    use althing_link::abi::Gateway::{Accepted, Announced, Followed, MessageSent, executeCall};
    use althing_types::{B256, Bytes, U256};

    use super::*;

    /// Returns a successful call, which is the only transaction of its block.
    pub(in crate::explorer) fn call(height: u64, to: Address, selector: [u8; 4]) -> Summary {
        Summary {
            hash: B256::ZERO,
            position: Position::start_of(height),
            timestamp_ms: 0,
            from: Address::ZERO,
            to: Some(to),
            contract_address: None,
            value: U256::ZERO,
            selector: selector.into(),
            input_bytes: 4,
            authorizations: 0,
            gas_used: EMPTY_GAS,
            fisco_status: 0,
        }
    }

    #[test]
    fn only_the_routine_calls_and_events_of_system_contracts_are_housekeeping() {
        let imitator = Address::repeat_byte(7);
        for (to, selector, expected) in [
            (GOVERNANCE, aliveCall::SELECTOR, true),
            (GATEWAY, announceCall::SELECTOR, true),
            (GOVERNANCE, voteCall::SELECTOR, false),
            (GATEWAY, executeCall::SELECTOR, false),
            (imitator, aliveCall::SELECTOR, false),
        ] {
            assert_eq!(is_transaction(&call(1, to, selector)), expected, "{to} {selector:?}");
        }
        for (address, topic, expected) in [
            (GATEWAY, Announced::SIGNATURE_HASH, true),
            (GATEWAY, Followed::SIGNATURE_HASH, true),
            (GATEWAY, Accepted::SIGNATURE_HASH, true),
            (GATEWAY, MessageSent::SIGNATURE_HASH, false),
            (imitator, Announced::SIGNATURE_HASH, false),
        ] {
            let log = Log {
                address,
                topics: vec![topic],
                data: Bytes::new(),
            };
            assert_eq!(is_event(&log), expected, "{address} {topic}");
        }
    }

    #[test]
    fn empty_transaction_is_housekeeping_unless_it_pays_or_goes_to_somebody_else() {
        let sender = Address::repeat_byte(1);
        for (to, wei, input_bytes, expected) in [
            (sender, 0, 0, true),
            (Address::ZERO, 0, 0, true),
            (Address::ZERO, 1, 0, false),
            (sender, 0, 32, false),
            (Address::repeat_byte(2), 0, 0, false),
        ] {
            let transaction = Summary {
                from: sender,
                value: U256::from(wei),
                input_bytes,
                ..call(1, to, [0; 4])
            };
            assert_eq!(is_transaction(&transaction), expected, "{transaction:?}");
        }
    }

    #[test]
    fn transaction_that_fails_delegates_or_runs_code_is_never_hidden() {
        let attestation = call(1, GOVERNANCE, aliveCall::SELECTOR);
        let empty = Summary {
            input_bytes: 0,
            ..call(1, Address::ZERO, [0; 4])
        };
        for routine in [attestation, empty.clone()] {
            assert!(is_transaction(&routine));
            assert!(!is_transaction(&Summary {
                fisco_status: 25,
                ..routine.clone()
            }));
            assert!(!is_transaction(&Summary {
                authorizations: 1,
                ..routine
            }));
        }
        assert!(!is_transaction(&Summary {
            gas_used: EMPTY_GAS + 1,
            ..empty
        }));
    }

    #[test]
    fn page_is_filled_from_later_requests_and_continues_after_its_last_row() {
        // Even blocks have an attestation, and odd blocks a vote.
        let selector = |height: u64| [aliveCall::SELECTOR, voteCall::SELECTOR][height as usize % 2];
        let page = |heights: std::ops::Range<u64>| Listing {
            next: Some(Position::start_of(heights.start)),
            transactions: heights.rev().map(|it| call(it, GOVERNANCE, selector(it))).collect(),
            ..Listing::default()
        };
        let mut filtered = Filtered::default();
        assert!(filtered.append(page(17..20), 3));
        let pruned = Listing {
            is_pruned: true,
            ..Listing::default()
        };
        assert!(!filtered.append(pruned, 3));
        assert_eq!(filtered.listing.next, Some(Position::start_of(17)));
        assert!(!filtered.append(page(5..17), 3));
        let heights = filtered.listing.transactions.iter().map(|it| it.position.height);
        assert_eq!(heights.collect::<Vec<_>>(), [19, 17, 15]);
        assert_eq!(filtered.listing.next, Some(Position::start_of(15)));
        assert!(filtered.has_hidden);
    }
}
