//! Reads one page of a group's governance events, the newest first.

use std::collections::{BTreeMap, BTreeSet};

use alloy_sol_types::SolEvent;
use althing_governance::{Proposal, ProposalId, abi, logs};
use althing_types::B256;
use serde_json::{Value, json};

use super::events::{GovernanceEvent, Record, hashes, records};
use crate::ledger::chain::{Chain, Position};
use crate::ledger::logs::{Found, LogFilter, Scan};
use crate::ui::ROWS_MAX;

/// One page of a group's governance history.
#[derive(Debug, Default)]
pub(super) struct Excerpt {
    pub(super) records: Vec<Record>,
    /// The proposals that the page's events refer to. One is absent if the event that opened it cannot be read.
    pub(super) proposals: BTreeMap<ProposalId, Proposal>,
    /// The position before which the next, older page starts, or `None` if there is none.
    pub(super) next: Option<Position>,
    /// The height of a block at the end of this page whose events no reachable node can provide.
    pub(super) unread: Option<u64>,
}

/// Fetches one page of the governance events before the position `before`, newest first. `kinds` has the accepted values
/// of their first topic, or is empty to accept all.
pub(super) async fn excerpt(
    chain: Chain<'_>,
    before: Option<Position>,
    kinds: BTreeSet<B256>,
) -> anyhow::Result<Excerpt> {
    let filter = LogFilter {
        contract: Some(abi::ADDRESS),
        kinds,
        ..LogFilter::default()
    };
    let head = chain.head().await?;
    let scan = Scan::new(filter, chain.blocks_up_to(head), before);
    let Found {
        entries,
        remaining,
        oversized,
        pruned,
    } = scan.search(chain, ROWS_MAX).await?;
    let has_more = entries.len() > ROWS_MAX;
    let records: Vec<_> = entries.iter().take(ROWS_MAX).filter_map(Record::of).collect();
    Ok(Excerpt {
        proposals: proposals(chain, &records).await,
        records,
        next: if has_more {
            Some(entries[ROWS_MAX - 1].position())
        } else {
            remaining
        },
        unread: if has_more { None } else { oversized.or(pruned) },
    })
}

/// Looks up the proposals that the `shown` events refer to, also in blocks before this page.
async fn proposals(chain: Chain<'_>, shown: &[Record]) -> BTreeMap<ProposalId, Proposal> {
    let proposal = |record: &Record| match &record.event {
        GovernanceEvent::Proposed(id, proposal) => Some((*id, proposal.clone())),
        _ => None,
    };
    let mut found: BTreeMap<_, _> = shown.iter().filter_map(proposal).collect();
    let ids = shown.iter().filter_map(|record| record.event.id());
    let missing: BTreeSet<_> = ids.filter(|id| !found.contains_key(id)).collect();
    if let Some(newest) = shown.first().filter(|_| !missing.is_empty()) {
        let topics = json!([hashes(logs::Proposed::SIGNATURE), missing]);
        let last = format!("{:#x}", newest.position.height);
        let filter = json!([{"address": abi::ADDRESS, "fromBlock": "0x0", "toBlock": last, "topics": topics}]);
        let earlier: Value = chain.ask(("eth_getLogs", filter)).await.unwrap_or_default();
        found.extend(records(&earlier).iter().filter_map(proposal));
    }
    found
}
