//! Searches a group's events backwards, one range of blocks at a time.
//!
//! `eth_getLogs` returns the oldest events first, and rejects large results. The ranges therefore grow while they hold few
//! events, and shrink after an error. If the events of one block exceed the size of a response that this client accepts,
//! the search reads that block's receipts instead, the last ones first.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::fisco_console::decoding::Log;
use althing_client::{http, jsonrpc};
use althing_types::{Address, B256, rpc_code};
use anyhow::ensure;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::answers::{MissingHistory, Request};
use super::chain::{Chain, Position, quantity};

/// The number of events that a search aims to get from one range. More would make the nodes' responses slow and large.
const BATCH: usize = 2_000;
/// The maximum number of steps in the search for one page. The block ranges grow exponentially, so this can cover billions
/// of blocks, or find the block among thousands at which requests fail.
const STEPS_MAX: usize = 32;
/// The maximum number of receipts that one step reads.
const RECEIPTS_MAX: u64 = 64;
/// The node's error code for a response that does not fit into its batch.
const BATCH_FULL: i32 = -32011;

/// An event, and where it occurred.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Entry {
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
    pub const fn position(&self) -> Position {
        Position {
            height: self.block_number,
            index: self.log_index,
        }
    }
}

/// The events to search for. An event must meet all conditions that are given.
#[derive(Clone, Debug, Default)]
pub struct LogFilter {
    pub contract: Option<Address>,
    /// The accepted values of the first topic, which names the event. An empty set accepts all.
    pub kinds: BTreeSet<B256>,
    /// An account that must be one of the event's indexed parameters.
    pub account: Option<Address>,
    /// The value of the event's first indexed parameter.
    pub key: Option<B256>,
}

impl LogFilter {
    /// Returns whether the nodes would return `log` for [`Self::requests`].
    fn accepts(&self, log: &Log) -> bool {
        let has_account = |account: Address| log.topics.iter().skip(1).any(|topic| *topic == account.into_word());
        self.contract.is_none_or(|contract| contract == log.address)
            && (self.kinds.is_empty() || log.topics.first().is_some_and(|kind| self.kinds.contains(kind)))
            && self.account.is_none_or(has_account)
            && self.key.is_none_or(|key| log.topics.get(1) == Some(&key))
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
            None if let Some(key) = self.key => vec![vec![kinds.clone(), json!(key)]],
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
pub enum Step {
    /// The next events, newest first. There may be none.
    Events(Vec<Entry>),
    /// A transaction of this block was skipped, because the node has a limit on responses that is too low for its receipt.
    Oversized(u64),
    /// The scan has ended, because no reachable node has this block any more.
    Pruned(u64),
}

/// The result of a search for the newest events.
#[derive(Default)]
pub struct Found {
    /// The events, newest first. There may be more than were wanted.
    pub entries: Vec<Entry>,
    /// The position before which the search would continue, or `None` if it is complete.
    pub remaining: Option<Position>,
    /// The height of a block in which a receipt was [too large to read](Step::Oversized).
    pub oversized: Option<u64>,
    /// The height at which the search ended because no reachable node still has that block.
    pub pruned: Option<u64>,
}

/// A search for events that is under way.
pub struct Scan {
    filter: LogFilter,
    /// The blocks that remain to be searched.
    blocks: Range<u64>,
    /// The position before which events are wanted.
    before: Position,
    /// The transactions of the last of `blocks` whose receipts remain to be read, in the block's order. It is empty unless
    /// that block has too many events for one response.
    receipts: Vec<B256>,
    /// The first block of the latest range whose search has failed.
    failed_from: Option<u64>,
    /// The number of blocks, or of `receipts`, that the next step covers.
    span: u64,
}

impl Scan {
    /// Begins a search in `blocks`. With `before`, it leaves out the events from that position on.
    pub fn new(filter: LogFilter, blocks: Range<u64>, before: Option<Position>) -> Self {
        let before = Position::start_of(blocks.end).min(before.unwrap_or(Position::start_of(u64::MAX)));
        Self {
            filter,
            blocks: blocks.start..before.height + u64::from(before.index > 0),
            before,
            receipts: Vec::new(),
            failed_from: None,
            span: 1,
        }
    }

    /// Returns the position before which the search would continue, or `None` if it is complete.
    pub fn remaining(&self) -> Option<Position> {
        (!self.blocks.is_empty()).then(|| self.before.min(Position::start_of(self.blocks.end)))
    }

    /// Searches until it has found more than `wanted` events, or has used up the steps for one page.
    pub async fn search(mut self, chain: Chain<'_>, wanted: usize) -> anyhow::Result<Found> {
        let mut found = Found::default();
        let mut steps = 0;
        while steps < STEPS_MAX && self.remaining().is_some() && found.entries.len() <= wanted {
            let step = self.step(chain).await?;
            // A position does not name a transaction, so the next page would begin with the same receipts again.
            steps += usize::from(self.receipts.is_empty());
            match step {
                Step::Events(entries) => found.entries.extend(entries),
                Step::Oversized(height) => found.oversized = Some(height),
                Step::Pruned(height) => found.pruned = Some(height),
            }
        }
        found.remaining = self.remaining();
        Ok(found)
    }

    /// Searches the next blocks or receipts. Call it only while something [remains](Self::remaining).
    pub async fn step(&mut self, chain: Chain<'_>) -> anyhow::Result<Step> {
        #[derive(Deserialize)]
        struct Receipt {
            logs: Vec<Entry>,
        }
        if !self.receipts.is_empty() {
            let request = |hash| ("eth_getTransactionReceipt", json!([hash]));
            let receipts = results::<Receipt>(chain, self.next_receipts().iter().map(request).collect()).await?;
            return self.advance_in_block(receipts.map(|all| all.into_iter().flat_map(|it| it.logs).collect()));
        }
        let lists = results(chain, self.filter.requests(&self.next_range())).await?;
        if let Some(step) = self.advance(lists)? {
            return Ok(step);
        }
        let height = self.blocks.end - 1;
        self.receipts = chain.transaction_hashes(height).await?;
        ensure!(
            !self.receipts.is_empty(),
            "the node refuses to search the empty block {height}"
        );
        Ok(Step::Events(vec![]))
    }

    fn next_receipts(&self) -> &[B256] {
        &self.receipts[self.receipts.len().saturating_sub(self.span as usize)..]
    }

    /// Moves on after the node has answered the requests for [`Self::next_receipts`] with `events`, the oldest first.
    fn advance_in_block(&mut self, events: anyhow::Result<Vec<Entry>>) -> anyhow::Result<Step> {
        let count = self.next_receipts().len();
        let height = self.blocks.end - 1;
        let step = match events {
            Ok(mut entries) => {
                self.span = next_span(count as u64, entries.len()).min(RECEIPTS_MAX);
                let before = self.before;
                self.before = entries.first().map_or(before, |oldest| before.min(oldest.position()));
                entries.retain(|entry| entry.position() < before && self.filter.accepts(&entry.log));
                entries.reverse();
                Step::Events(entries)
            }
            Err(error) if !is_over_limit(&error) => return Err(error),
            Err(_) if count > 1 => {
                self.span = (count as u64).div_ceil(8);
                return Ok(Step::Events(vec![]));
            }
            Err(_) => Step::Oversized(height),
        };
        self.receipts.truncate(self.receipts.len() - count);
        if self.receipts.is_empty() {
            self.blocks.end = height;
            self.span = 1;
        }
        Ok(step)
    }

    fn next_range(&self) -> Range<u64> {
        // The rest of a failed range is likely to fail again, so it is bisected.
        let span = match self.failed_from {
            Some(start) if start < self.blocks.end => self.span.min((self.blocks.end - start).div_ceil(2)),
            _ => self.span,
        };
        self.blocks.end.saturating_sub(span).max(self.blocks.start)..self.blocks.end
    }

    /// Moves on after the node has answered the requests for [`Self::next_range`] with `lists`. Returns `None` if the
    /// range is a single block that has too many events, so that its receipts must be read.
    fn advance(&mut self, lists: anyhow::Result<Vec<Vec<Entry>>>) -> anyhow::Result<Option<Step>> {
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
                self.failed_from = Some(range.start);
                return Ok(Some(Step::Events(vec![])));
            }
            Err(error) if error.is::<MissingHistory>() => {
                self.blocks.start = range.start;
                Step::Pruned(range.start)
            }
            Err(error) if is_over_limit(&error) => {
                self.span = 1;
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        self.blocks.end = range.start;
        Ok(Some(step))
    }
}

/// Sends a batch, and returns its results. The inner error is one that a smaller request may avoid.
async fn results<T: DeserializeOwned>(
    chain: Chain<'_>,
    requests: Vec<Request>,
) -> anyhow::Result<anyhow::Result<Vec<T>>> {
    let count = requests.len();
    match chain.batch(requests).await {
        Ok(mut answers) => Ok((0..count).map(|_| answers.take()).collect()),
        Err(error) if is_over_limit(&error) => Ok(Err(error)),
        Err(error) => Err(error),
    }
}

/// Returns the number of blocks or receipts to search next, after `length` of them have had `found` events.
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
    let codes = [rpc_code::LIMIT_EXCEEDED, rpc_code::RESPONSE_TOO_LARGE, BATCH_FULL].map(i64::from);
    matches!(error.downcast_ref(), Some(jsonrpc::Error::Refused(error)) if codes.contains(&error.code))
        || matches!(error.downcast_ref(), Some(http::Error::TooLarge { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event's block, its index in the block, and the number of its transaction in the block.
    type Event = (u64, u64, u8);

    /// Answers with `events` through a client that accepts 70 of them at once.
    fn answer<'a>(events: impl Iterator<Item = &'a Event>) -> anyhow::Result<Vec<Entry>> {
        let entry = |(height, index, _): &Event| {
            let log = json!({"blockNumber": height, "logIndex": index, "blockTimestamp": 0, "transactionHash": B256::ZERO,
                "address": Address::ZERO, "topics": [], "data": "0x"});
            Entry::deserialize(log).unwrap()
        };
        let entries: Vec<_> = events.map(entry).collect();
        if entries.len() > 70 {
            return Err(anyhow::Error::new(http::Error::TooLarge { limit: 70 }).context("ask Node a"));
        }
        Ok(entries)
    }

    /// Takes a step against a node that has `events`, 100 transactions in each block, and no block below 100.
    fn step(scan: &mut Scan, events: &[Event]) -> Step {
        let blocks = scan.next_range();
        if !scan.receipts.is_empty() {
            let hashes = scan.next_receipts();
            let is_asked = |it: &&Event| it.0 == blocks.end - 1 && hashes.contains(&B256::repeat_byte(it.2));
            let logs = answer(events.iter().filter(is_asked));
            return scan.advance_in_block(logs).unwrap();
        }
        let lists = if blocks.start < 100 {
            Err(MissingHistory(String::new()).into())
        } else {
            answer(events.iter().filter(|it| blocks.contains(&it.0))).map(|list| vec![list])
        };
        scan.advance(lists).unwrap().unwrap_or_else(|| {
            scan.receipts = (0..100).map(B256::repeat_byte).collect();
            Step::Events(vec![])
        })
    }

    #[test]
    fn first_page_reaches_the_newest_events_of_a_crowded_block() {
        for head in [1_000, 1_050, 1_500, 5_000] {
            let events: Vec<Event> = (0..300).map(|index| (1_000, index, (index / 6) as u8)).collect();
            let mut scan = Scan::new(LogFilter::default(), 100..head + 1, None);
            let mut steps = 0;
            let newest = loop {
                if let Step::Events(entries) = step(&mut scan, &events)
                    && let Some(newest) = entries.first()
                {
                    break newest.position();
                }
                steps += usize::from(scan.receipts.is_empty());
                assert!(steps < STEPS_MAX, "from block {head}");
            };
            assert_eq!((newest.height, newest.index), (1_000, 299));
        }
    }

    #[test]
    fn scan_gives_every_event_once_and_names_the_blocks_that_it_cannot_read() {
        let sparse = (0..130).map(|it| (100 + it * 3, 0, 0));
        let crowded = |height| (0..300).map(move |index| (height, index, (index / 6) as u8));
        let readable: Vec<Event> = sparse.chain(crowded(6_000)).chain(crowded(5_000_000)).collect();
        let events = [readable.clone(), (0..71).map(|index| (7_000, index, 9)).collect()].concat();
        let before = Position {
            height: 5_000_000,
            index: 50,
        };
        let mut scan = Scan::new(LogFilter::default(), 0..90_000_000, Some(before));
        let mut read = vec![];
        let mut unread = vec![];
        for _ in 0..1_000 {
            let Some(remaining) = scan.remaining() else { break };
            match step(&mut scan, &events) {
                Step::Events(entries) => {
                    // A page that ends before or after this step neither skips nor repeats these events.
                    for position in entries.iter().map(Entry::position) {
                        assert!(position < remaining && scan.remaining() <= Some(position));
                        read.push((position.height, position.index));
                    }
                }
                Step::Oversized(height) => unread.push(("oversized", height)),
                Step::Pruned(height) => unread.push(("pruned", height)),
            }
        }
        let expected: Vec<_> = readable[..480].iter().rev().map(|it| (it.0, it.1)).collect();
        assert_eq!(read, expected);
        assert_eq!(unread, [("oversized", 7_000), ("pruned", 99)]);
        assert_eq!(scan.remaining(), None);
    }
}
