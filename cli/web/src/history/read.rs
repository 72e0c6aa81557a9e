//! Reads one page of a group's governance events, the newest first.

use std::collections::{BTreeMap, BTreeSet};

use alloy_sol_types::SolEvent;
use althing_governance::{ChangeId, ChangeRequest, abi, logs};
use althing_types::B256;
use serde_json::{Value, json};

use super::events::{GovernanceEvent, Record, hashes, records, request_of};
use crate::ledger::chain::{Chain, Position};
use crate::ledger::logs::{Found, LogFilter, Scan};
use crate::ui::ROWS_MAX;

/// One page of a group's governance history.
#[derive(Debug, Default)]
pub(super) struct Excerpt {
    pub(super) records: Vec<Record>,
    /// The decoded content of the governance changes that the page's events refer to, by id. A change is absent if no
    /// vote for it could be decoded.
    pub(super) requests: BTreeMap<ChangeId, ChangeRequest>,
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
        account: None,
    };
    let head = chain.head().await?;
    let scan = Scan::new(filter, 0..head.saturating_add(1), before);
    let Found {
        entries,
        remaining,
        oversized,
        pruned,
    } = scan.search(chain, ROWS_MAX).await?;
    let has_more = entries.len() > ROWS_MAX;
    let records: Vec<_> = entries.iter().take(ROWS_MAX).filter_map(Record::of).collect();
    Ok(Excerpt {
        requests: requests(chain, &records, head).await,
        records,
        next: if has_more {
            Some(entries[ROWS_MAX - 1].position())
        } else {
            remaining
        },
        unread: if has_more { None } else { oversized.or(pruned) },
    })
}

/// Looks up the content of each governance change in `shown` by decoding one transaction that voted for it. Changes
/// that cannot be decoded are omitted, and pages show their id instead.
async fn requests(chain: Chain<'_>, shown: &[Record], head: u64) -> BTreeMap<ChangeId, ChangeRequest> {
    let vote = |record: &Record| match record.event {
        GovernanceEvent::Voted(_, id) | GovernanceEvent::Passed(id) => Some((id, record.transaction)),
        _ => None,
    };
    let mut votes: BTreeMap<ChangeId, B256> = shown.iter().filter_map(vote).collect();
    let lapsed = shown.iter().filter_map(|record| match record.event {
        GovernanceEvent::Lapsed(id, _) if !votes.contains_key(&id) => Some(id),
        _ => None,
    });
    let lapsed: BTreeSet<_> = lapsed.collect();
    if !lapsed.is_empty() {
        let topics = json!([hashes(logs::Passed::SIGNATURE), lapsed]);
        let filter =
            json!([{"address": abi::ADDRESS, "fromBlock": "0x0", "toBlock": format!("{head:#x}"), "topics": topics}]);
        let passed: Value = chain.ask(("eth_getLogs", filter)).await.unwrap_or_default();
        votes.extend(records(&passed).iter().take(ROWS_MAX).filter_map(vote));
    }
    let lookups = votes.values().map(|hash| ("eth_getTransactionByHash", json!([hash])));
    let Ok(mut answers) = chain.batch(lookups.collect()).await else {
        return BTreeMap::new();
    };
    let request = |change| Some((change, request_of(&answers.take().ok()?)?));
    votes.into_keys().filter_map(request).collect()
}
