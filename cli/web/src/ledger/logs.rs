//! Searches a group's events backwards, one range of blocks at a time.
//!
//! `eth_getLogs` returns the oldest events first, and rejects large results. The ranges therefore grow while they hold few
//! events, and shrink after an error.

use std::collections::BTreeSet;
use std::ops::Range;

use althing_cli::console::decoding::Log;
use althing_client::{http, jsonrpc};
use althing_types::{Address, B256, rpc_code};
use serde::Deserialize;
use serde_json::{Value, json};

use super::answers::{MissingHistory, Request};
use super::chain::{Chain, Position, quantity};

/// The number of events that a search aims to get from one range. More would make the nodes' responses slow and large.
const BATCH: usize = 2_000;
/// The maximum number of steps in the search for one page. The block ranges grow exponentially, so this can cover billions
/// of blocks unless requests fail.
const STEPS_MAX: usize = 12;

/// An event, and where it occurred.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Entry {
    #[serde(flatten)]
    pub log: Log,
    #[serde(deserialize_with = "quantity")]
    pub block_number: u64,
    /// The time of the block, in seconds since 1970.
    #[serde(deserialize_with = "quantity")]
    pub block_timestamp: u64,
    #[serde(deserialize_with = "quantity")]
    log_index: u64,
    pub transaction_hash: B256,
}

impl Entry {
    pub(crate) const fn position(&self) -> Position {
        Position {
            height: self.block_number,
            index: self.log_index,
        }
    }
}

/// The events to search for. An event must meet all conditions that are given.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogFilter {
    pub contract: Option<Address>,
    /// The accepted values of the first topic, which names the event. An empty set accepts all.
    pub kinds: BTreeSet<B256>,
    /// An account that must be one of the event's indexed parameters.
    pub account: Option<Address>,
}

impl LogFilter {
    /// Returns whether the nodes would return `log` for [`Self::requests`].
    fn accepts(&self, log: &Log) -> bool {
        let has_account = |account: Address| log.topics.iter().skip(1).any(|topic| *topic == account.into_word());
        self.contract.is_none_or(|contract| contract == log.address)
            && (self.kinds.is_empty() || log.topics.first().is_some_and(|kind| self.kinds.contains(kind)))
            && self.account.is_none_or(has_account)
    }

    /// Returns the requests for some blocks. A filter cannot accept a value in any position, so an account needs three.
    fn requests(&self, blocks: &Range<u64>) -> Vec<Request> {
        let kinds = json!((!self.kinds.is_empty()).then_some(&self.kinds));
        let with_account = |position: usize, account: Address| {
            let mut topics = vec![Value::Null; position + 1];
            topics[0] = kinds.clone();
            topics[position] = json!(account.into_word());
            topics
        };
        let variants = match self.account {
            Some(account) => (1..=3).map(|position| with_account(position, account)).collect(),
            // A topic that is `null` would leave out the events that have no topics.
            None if self.kinds.is_empty() => vec![vec![]],
            None => vec![vec![kinds.clone()]],
        };
        let [from, to] = [blocks.start, blocks.end - 1].map(|height| format!("{height:#x}"));
        let request = |topics| json!([{"address": self.contract, "fromBlock": from, "toBlock": to, "topics": topics}]);
        variants
            .into_iter()
            .map(|topics: Vec<Value>| ("eth_getLogs", request(topics)))
            .collect()
    }
}

/// The result of one step of a [`Scan`].
pub(crate) enum Step {
    /// The next events, newest first. There may be none.
    Events(Vec<Entry>),
    /// This block was skipped, because its matching events do not fit into one response.
    Crowded(u64),
    /// The scan has ended, because no reachable node has this block any more.
    Pruned(u64),
}

/// The result of a search for the newest events.
#[derive(Default)]
pub(crate) struct Found {
    /// The events, newest first. There may be more than were wanted.
    pub entries: Vec<Entry>,
    /// The position before which the search would continue, or `None` if it is complete.
    pub remaining: Option<Position>,
    /// The height of a block that was skipped because its events do not fit into one response.
    pub crowded: Option<u64>,
    /// The height at which the search ended because no reachable node still has that block.
    pub pruned: Option<u64>,
}

/// A search for events that is under way.
pub(crate) struct Scan {
    filter: LogFilter,
    /// The blocks that remain to be searched.
    blocks: Range<u64>,
    /// The position before which events are wanted.
    before: Position,
    /// The number of blocks that the next step covers.
    span: u64,
}

impl Scan {
    /// Begins a search in `blocks`. With `before`, it leaves out the events from that position on.
    pub(crate) fn new(filter: LogFilter, blocks: Range<u64>, before: Option<Position>) -> Self {
        let before = Position::start_of(blocks.end).min(before.unwrap_or(Position::start_of(u64::MAX)));
        Self {
            filter,
            blocks: blocks.start..before.height + u64::from(before.index > 0),
            before,
            span: 1,
        }
    }

    /// Returns the position before which the search would continue, or `None` if it is complete.
    pub(crate) fn remaining(&self) -> Option<Position> {
        (!self.blocks.is_empty()).then(|| self.before.min(Position::start_of(self.blocks.end)))
    }

    /// Searches until it has found more than `wanted` events, or has used up the steps for one page.
    pub(crate) async fn search(mut self, chain: Chain<'_>, wanted: usize) -> anyhow::Result<Found> {
        let mut found = Found::default();
        for _ in 0..STEPS_MAX {
            if self.remaining().is_none() || found.entries.len() > wanted || found.crowded.is_some() {
                break;
            }
            match self.step(chain).await? {
                Step::Events(entries) => found.entries.extend(entries),
                Step::Crowded(height) => found.crowded = Some(height),
                Step::Pruned(height) => found.pruned = Some(height),
            }
        }
        found.remaining = self.remaining();
        Ok(found)
    }

    /// Searches the next range of blocks. Call it only while something [remains](Self::remaining).
    pub(crate) async fn step(&mut self, chain: Chain<'_>) -> anyhow::Result<Step> {
        let requests = self.filter.requests(&self.next_range());
        let count = requests.len();
        match chain.batch(requests).await {
            Ok(mut answers) => self.advance((0..count).map(|_| answers.take()).collect()),
            Err(error) if is_over_limit(&error) => self.advance(Err(error)),
            Err(error) => Err(error),
        }
    }

    /// Returns the wanted events of one transaction, newest first, or `None` if its receipt is too large.
    pub(crate) async fn in_receipt(&self, chain: Chain<'_>, transaction: B256) -> anyhow::Result<Option<Vec<Entry>>> {
        #[derive(Deserialize)]
        struct Receipt {
            logs: Vec<Entry>,
        }
        let is_wanted = |entry: &Entry| entry.position() < self.before && self.filter.accepts(&entry.log);
        match chain.ask(("eth_getTransactionReceipt", json!([transaction]))).await {
            Ok(Receipt { logs }) => Ok(Some(logs.into_iter().rev().filter(is_wanted).collect())),
            Err(error) if is_over_limit(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn next_range(&self) -> Range<u64> {
        self.blocks.end.saturating_sub(self.span).max(self.blocks.start)..self.blocks.end
    }

    /// Moves on after the node has answered the requests for [`Self::next_range`] with `lists`.
    fn advance(&mut self, lists: anyhow::Result<Vec<Vec<Entry>>>) -> anyhow::Result<Step> {
        let range = self.next_range();
        let length = range.end - range.start;
        let step = match lists {
            Ok(lists) => {
                let mut entries: Vec<_> = lists.into_iter().flatten().collect();
                self.span = next_span(length, entries.len());
                entries.retain(|entry| entry.position() < self.before);
                entries.sort_by_key(|entry| std::cmp::Reverse(entry.position()));
                entries.dedup_by_key(|entry| entry.position());
                Step::Events(entries)
            }
            Err(_) if length > 1 => {
                self.span = length.div_ceil(8);
                return Ok(Step::Events(vec![]));
            }
            Err(error) if error.is::<MissingHistory>() => {
                self.blocks.start = range.start;
                Step::Pruned(range.start)
            }
            Err(error) if is_over_limit(&error) => Step::Crowded(range.start),
            Err(error) => return Err(error),
        };
        self.blocks.end = range.start;
        Ok(step)
    }
}

/// Returns the number of blocks to search next, after `length` blocks have had `found` events.
fn next_span(length: u64, found: usize) -> u64 {
    match found {
        0 => length.saturating_mul(16),
        _ if found <= BATCH / 4 => length.saturating_mul(4),
        _ if found <= BATCH => length,
        _ => length.div_ceil(2),
    }
}

/// Returns whether a search has too many results for the node, or for the client's own limit on a response.
fn is_over_limit(error: &anyhow::Error) -> bool {
    let codes = [rpc_code::LIMIT_EXCEEDED, rpc_code::RESPONSE_TOO_LARGE].map(i64::from);
    matches!(error.downcast_ref(), Some(jsonrpc::Error::Refused(error)) if codes.contains(&error.code))
        || matches!(error.downcast_ref(), Some(http::Error::TooLarge { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers as a node that has `events` but no block below 100, through a client that accepts 70 events at once.
    fn answer(events: &[(u64, u64)], blocks: Range<u64>) -> anyhow::Result<Vec<Vec<Entry>>> {
        let entry = |(height, index): &(u64, u64)| {
            let log = json!({"blockNumber": height, "logIndex": index, "blockTimestamp": 0, "transactionHash": B256::ZERO,
                "address": Address::ZERO, "topics": [], "data": "0x"});
            Entry::deserialize(log).unwrap()
        };
        let entries: Vec<_> = events.iter().filter(|it| blocks.contains(&it.0)).map(entry).collect();
        if blocks.start < 100 {
            Err(MissingHistory(String::new()).into())
        } else if entries.len() > 70 {
            Err(anyhow::Error::new(http::Error::TooLarge { limit: 70 }).context("ask Node a"))
        } else {
            Ok(vec![entries])
        }
    }

    #[test]
    fn scan_gives_every_event_once_and_names_the_blocks_that_it_cannot_read() {
        let sparse = (0..130).map(|it| (100 + it * 3, 0));
        let readable: Vec<_> = sparse.chain((0..60).map(|index| (5_000_000, index))).collect();
        let events = [readable.clone(), (0..71).map(|index| (7_000, index)).collect()].concat();
        let before = Position {
            height: 5_000_000,
            index: 50,
        };
        let mut scan = Scan::new(LogFilter::default(), 0..90_000_000, Some(before));
        let (mut read, mut unread) = (vec![], vec![]);
        for _ in 0..500 {
            if scan.remaining().is_some() {
                match scan.advance(answer(&events, scan.next_range())).unwrap() {
                    Step::Events(entries) => read.extend(entries.iter().map(|it| (it.block_number, it.log_index))),
                    Step::Crowded(height) => unread.push(("crowded", height)),
                    Step::Pruned(height) => unread.push(("pruned", height)),
                }
            }
        }
        read.reverse();
        assert_eq!(read, readable[..180]);
        assert_eq!(unread, [("crowded", 7_000), ("pruned", 99)]);
        assert_eq!(scan.remaining(), None);
    }
}
