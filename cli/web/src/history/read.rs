//! Reads one page of a group's governance events, the newest first.

use std::collections::{BTreeMap, BTreeSet};

use alloy_sol_types::SolEvent;
use althing_client::jsonrpc;
use althing_governance::{ChangeId, ChangeRequest, abi, logs};
use althing_types::B256;
use althing_types::rpc_code::{LIMIT_EXCEEDED, PRUNED};
use anyhow::bail;
use serde_json::{Value, json};

use super::events::{GovernanceEvent, Record, hashes, records, request_of};
use crate::ui::ROWS_MAX;

/// The number of blocks that the first `eth_getLogs` request covers. Each further request covers [`GROWTH`] times as
/// many, so a few suffice for a chain of any length with few events.
const FIRST_SPAN: u64 = 4_096;
const GROWTH: u64 = 16;
/// The maximum number of `eth_getLogs` requests in the search for one page of history.
const SEARCHES_MAX: usize = 12;

/// The position of an event in the ledger: its block's height and its log index.
pub(super) type Position = (u64, u64);

/// One page of a group's governance history.
#[derive(Debug, Default)]
pub(super) struct Excerpt {
    pub(super) records: Vec<Record>,
    /// The decoded content of the governance changes that the page's events refer to, by id. A change is absent if no
    /// vote for it could be decoded.
    pub(super) requests: BTreeMap<ChangeId, ChangeRequest>,
    /// The position before which the next, older page starts, or `None` if this page reaches block 0.
    pub(super) next: Option<Position>,
}

fn search(from: u64, to: u64, topics: Value) -> Value {
    let from = format!("{from:#x}");
    let to = format!("{to:#x}");
    let filter = json!({"address": abi::ADDRESS, "fromBlock": from, "toBlock": to, "topics": topics});
    jsonrpc::request("eth_getLogs", [filter])
}

/// Fetches one page of the governance events before the position `before`, newest first. `ask` sends a JSON-RPC request
/// or batch to a member of the group.
pub(super) async fn excerpt<F>(ask: impl Fn(Value) -> F, before: Position) -> anyhow::Result<Excerpt>
where
    F: Future<Output = anyhow::Result<Value>>,
{
    let mut found = Excerpt::default();
    let mut unread = Some(before.0);
    let mut span = FIRST_SPAN;
    let mut may_grow = true;
    let mut oldest = 0;
    for _ in 0..SEARCHES_MAX {
        let Some(to) = unread.filter(|_| found.records.len() <= ROWS_MAX) else {
            break;
        };
        let from = to.saturating_sub(span - 1).max(oldest);
        let answer = ask(search(from, to, json!([]))).await?;
        let events = match jsonrpc::result::<Vec<Value>>(&answer) {
            Ok(events) => Value::Array(events),
            Err(jsonrpc::Error::Refused(error)) if error.code == i64::from(LIMIT_EXCEEDED) && from < to => {
                span = ((to - from) / GROWTH).max(1);
                may_grow = false;
                continue;
            }
            Err(error) => {
                if let jsonrpc::Error::Refused(error) = &error
                    && error.code == i64::from(PRUNED)
                    && let Some(first) = super::quantity(&error.data).filter(|first| *first <= to)
                {
                    // Stop at the node's oldest block. The next page then shows the node's error, which names the members
                    // that have older blocks.
                    oldest = first;
                    continue;
                }
                bail!("search blocks {from} to {to} for events: {error}");
            }
        };
        let older = records(&events).into_iter().rev();
        found.records.extend(older.filter(|it| it.position < before));
        unread = from.checked_sub(1);
        if from == oldest {
            break;
        }
        span = span.saturating_mul(if may_grow { GROWTH } else { 2 });
    }
    found.next = match found.records.get(ROWS_MAX - 1) {
        Some(last) if found.records.len() > ROWS_MAX => Some(last.position),
        _ => unread.map(|height| (height, u64::MAX)),
    };
    found.records.truncate(ROWS_MAX);
    found.requests = requests(ask, &found.records, before.0).await;
    Ok(found)
}

/// Looks up the content of each governance change in `shown` by decoding one transaction that voted for it. Changes
/// that cannot be decoded are omitted, and pages show their id instead.
async fn requests<F>(ask: impl Fn(Value) -> F, shown: &[Record], height: u64) -> BTreeMap<ChangeId, ChangeRequest>
where
    F: Future<Output = anyhow::Result<Value>>,
{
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
        let answer = ask(search(0, height, json!([hashes(logs::Passed::SIGNATURE), lapsed]))).await;
        votes.extend(
            records(&jsonrpc::result(&answer.unwrap_or_default()).unwrap_or_default())
                .iter()
                .take(ROWS_MAX)
                .filter_map(vote),
        );
    }
    if votes.is_empty() {
        return BTreeMap::new();
    }
    let batch = jsonrpc::batch(votes.values().map(|hash| ("eth_getTransactionByHash", [hash])));
    let answers = ask(batch).await.unwrap_or_default();
    let request = |(id, change)| {
        Some((
            change,
            request_of(&jsonrpc::find(&answers, id).and_then(jsonrpc::result).ok()?)?,
        ))
    };
    votes.into_keys().enumerate().filter_map(request).collect()
}

#[cfg(test)]
mod tests {
    use super::super::events::quantity;
    use super::*;

    /// A node that has events at these positions, and answers with 70 at most.
    fn answer(events: &[Position], request: &Value) -> Value {
        let filter = &request["params"][0];
        let (Some(from), Some(to)) = (quantity(&filter["fromBlock"]), quantity(&filter["toBlock"])) else {
            return json!([]);
        };
        let log = |(height, index): &Position| {
            json!({"blockNumber": format!("{height:#x}"), "logIndex": format!("{index:#x}"), "transactionHash": B256::ZERO,
                "topics": [hashes(logs::Passed::SIGNATURE)[0], B256::ZERO], "data": "0x"})
        };
        let logs: Vec<_> = events
            .iter()
            .filter(|it| (from..=to).contains(&it.0))
            .map(log)
            .collect();
        if logs.len() > 70 {
            json!({"error": {"code": LIMIT_EXCEEDED}})
        } else {
            json!({"result": logs})
        }
    }

    #[test]
    fn pages_give_every_event_once_however_they_are_spread() {
        let crowded = (0..60).map(|index| (5_000_000, index));
        let events: Vec<Position> = (0..130).map(|it| (it * 3, 0)).chain(crowded).collect();
        let mut read = vec![];
        let mut next = Some((90_000_000, u64::MAX));
        for _ in 0..30 {
            let Some(before) = next else { break };
            let ask = |request| std::future::ready(Ok(answer(&events, &request)));
            let page = futures::FutureExt::now_or_never(excerpt(ask, before)).unwrap().unwrap();
            assert!(page.records.len() <= ROWS_MAX);
            read.extend(page.records.iter().map(|it| it.position));
            next = page.next;
        }
        read.reverse();
        assert_eq!((read, next), (events, None));
    }
}
