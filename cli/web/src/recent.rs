//! Tracks a group's most recent blocks and its transactions per second. The server's polling loop keeps this data up to
//! date for the charts and the table of block signers. It also notices when a group begins to use FISCO's features.

use std::collections::{BTreeMap, VecDeque};

use althing_cli::status::NamespaceStatus;
use althing_governance::fisco_abi::{CNS, KV_TABLE_FACTORY, TABLE_FACTORY};
use althing_types::{GroupId, NodeId};
use anyhow::Context;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::backend::Backend;
use crate::ledger::chain::Listing;

/// The number of recent blocks kept for each group. Fetching a block takes two JSON-RPC calls, so this many fit into
/// the batch of 100 that every node accepts.
pub const BLOCKS: usize = 48;
/// The length in seconds of the history of transaction counts.
pub const SECONDS: i64 = 120;
/// The longest gap, in seconds, of unfetched blocks whose transactions are still counted. They are all attributed to
/// the end of the gap, so a longer gap would draw a false peak; it resets the history instead.
const GAP_SECONDS_MAX: i64 = 5;

/// A summary of one block: its time, its number of transactions, and which sealers proposed and signed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seal {
    pub number: u64,
    pub at: Timestamp,
    pub transactions: u64,
    /// The sealer that proposed the block.
    pub leader: Option<NodeId>,
    /// For each sealer at the block's height, whether its signature is in the block's commit certificate.
    pub signed: BTreeMap<NodeId, bool>,
}

/// A group's most recent blocks and its transaction counts by second, as shown in the charts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recent {
    /// The most recent consecutive blocks, oldest first. The genesis block is never included.
    pub blocks: VecDeque<Seal>,
    /// The total number of transactions in the ledger.
    pub total: u64,
    /// Whether a transaction has called FISCO's contracts that create tables or register names.
    pub uses_fisco: bool,
    /// The number of transactions in each second, keyed by their block's Unix time in seconds.
    by_second: BTreeMap<i64, u64>,
    /// The Unix time, in seconds, from which the transaction counts are known.
    known_from: i64,
    genesis_height: u64,
}

impl Recent {
    /// Returns the number of the newest tracked block, or 0 if there is none.
    pub fn height(&self) -> u64 {
        self.blocks.back().map_or(0, |block| block.number)
    }

    /// Returns the mean number of transactions per second in the `seconds` that start at Unix time `from`. Returns
    /// `None` if that period ended before tracking began.
    pub fn rate(&self, from: i64, seconds: i64) -> Option<f64> {
        let sum = self
            .by_second
            .range(from..from + seconds)
            .map(|(_, count)| *count as f64);
        (from + seconds > self.known_from).then(|| sum.fold(0.0, |a, b| a + b) / seconds as f64)
    }

    /// Returns the time in milliseconds between each pair of consecutive blocks, oldest first.
    pub fn intervals(&self) -> Vec<i64> {
        let pairs = self.blocks.iter().zip(self.blocks.iter().skip(1));
        pairs
            .map(|(a, b)| b.at.as_millisecond() - a.at.as_millisecond())
            .collect()
    }

    /// Appends newly fetched blocks and drops data that is too old. `total` is the ledger's current number of
    /// transactions.
    pub fn extend(&mut self, blocks: Vec<Seal>, total: u64) {
        let Some(first) = blocks.first() else { return };
        let second = first.at.as_second();
        if first.number != self.height() + 1 {
            let is_short = |last: &Seal| last.number < first.number && second - last.at.as_second() <= GAP_SECONDS_MAX;
            if self.blocks.back().is_some_and(is_short) {
                let seen = blocks
                    .iter()
                    .fold(self.total, |sum, it| sum.saturating_add(it.transactions));
                self.count(second, total.saturating_sub(seen));
            } else {
                self.by_second.clear();
                self.known_from = if first.number == self.genesis_height + 1 {
                    0
                } else {
                    second
                };
            }
            self.blocks.clear();
        }
        for block in blocks {
            self.count(block.at.as_second(), block.transactions);
            self.blocks.push_back(block);
        }
        self.total = total;
        self.blocks.drain(..self.blocks.len().saturating_sub(BLOCKS));
        let newest = self.by_second.keys().next_back().copied().unwrap_or_default();
        self.by_second = self.by_second.split_off(&(newest - SECONDS));
    }

    fn count(&mut self, second: i64, transactions: u64) {
        let count = self.by_second.entry(second).or_default();
        *count = count.saturating_add(transactions);
    }

    /// Fetches and records the blocks that `group` has added since the last call, up to the newest `BLOCKS`.
    pub(crate) async fn follow(
        &mut self,
        backend: &Backend,
        status: &NamespaceStatus,
        group: GroupId,
    ) -> anyhow::Result<()> {
        let ask = [("getTotalTransactionCount", json!([group]))];
        let totals: Vec<Value> = backend.call_all(status, group, &ask).await?;
        let totals = totals.first().context("no totals")?;
        let height = quantity(&totals["blockNumber"])?;
        self.genesis_height = status.group(group).map_or(0, |it| it.genesis_height);
        let oldest = height.saturating_sub(BLOCKS as u64 - 1).max(self.genesis_height + 1);
        // This node may be a few blocks behind the previous one. If it is far behind, assume that the group was
        // recreated.
        let is_other = height.saturating_add(BLOCKS as u64) < self.height();
        let numbers = if is_other {
            oldest
        } else {
            oldest.max(self.height().saturating_add(1))
        }..=height;
        let calls = numbers.map(|number| format!("{number:#x}")).flat_map(|number| {
            [
                ("getBlockHeaderByNumber", json!([group, number, true])),
                ("eth_getBlockTransactionCountByNumber", json!([number])),
            ]
        });
        let calls: Vec<_> = calls.collect();
        let total_before = self.total;
        if !calls.is_empty() {
            let answers: Vec<Value> = backend.call_all(status, group, &calls).await?;
            let seals = answers.as_chunks().0.iter().map(|[header, count]| seal(header, count));
            self.extend(seals.collect::<anyhow::Result<_>>()?, quantity(&totals["txSum"])?);
        }
        if !self.uses_fisco && self.total != total_before {
            self.uses_fisco = has_fisco_calls(backend, status, group).await.unwrap_or(false);
        }
        Ok(())
    }
}

/// Returns whether a transaction has called a table factory or the contract name service. Nodes always index the
/// transactions of these contracts (ADR 0083), so the lookup is cheap.
async fn has_fisco_calls(backend: &Backend, status: &NamespaceStatus, group: GroupId) -> anyhow::Result<bool> {
    let calls = [TABLE_FACTORY, KV_TABLE_FACTORY, CNS]
        .map(|account| ("althing_getTransactions", json!([{"account": account, "limit": 1}])));
    let listings: Vec<Listing> = backend.call_all(status, group, &calls).await?;
    Ok(listings.iter().any(|it| !it.transactions.is_empty()))
}

fn quantity(value: &Value) -> anyhow::Result<u64> {
    let digits = value.as_str().and_then(|text| text.strip_prefix("0x"));
    let number = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
    number.with_context(|| format!("{value} is no quantity"))
}

fn seal(header: &Value, transactions: &Value) -> anyhow::Result<Seal> {
    let sealers = Vec::<NodeId>::deserialize(&header["sealerList"])?;
    let sealer = |index: &Value| sealers.get(usize::try_from(quantity(index).ok()?).ok()?).copied();
    let mut signed: BTreeMap<_, _> = sealers.iter().map(|id| (*id, false)).collect();
    let signatures = header["signatureList"].as_array().into_iter().flatten();
    signed.extend(signatures.filter_map(|it| Some((sealer(&it["index"])?, true))));
    Ok(Seal {
        number: header["number"].as_u64().context("a header without a number")?,
        at: Timestamp::from_millisecond(quantity(&header["timestamp"])?.try_into()?)?,
        transactions: quantity(transactions)?,
        leader: sealer(&header["sealer"]),
        signed,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Blocks of two transactions each, all in one second.
    fn blocks(numbers: std::ops::RangeInclusive<u64>, second: i64) -> Vec<Seal> {
        let block = |number| Seal {
            number,
            at: Timestamp::from_second(second).unwrap(),
            transactions: 2,
            leader: None,
            signed: BTreeMap::new(),
        };
        numbers.map(block).collect()
    }

    #[test]
    fn skipped_blocks_count_unless_the_gap_is_long() {
        let mut recent = Recent::default();
        recent.extend(blocks(1..=5, 1000), 10);
        assert_eq!((recent.rate(990, 5), recent.rate(1000, 5)), (Some(0.0), Some(2.0)));
        recent.extend(blocks(53..=100, 1001), 200);
        assert_eq!((recent.rate(1001, 1), recent.blocks.len()), (Some(190.0), BLOCKS));
        recent.extend(blocks(953..=1000, 1100), 2000);
        assert_eq!((recent.rate(1000, 5), recent.rate(1100, 1)), (None, Some(96.0)));
        recent.extend(blocks(1001..=1001, 1102), 2002);
        assert_eq!((recent.blocks.len(), recent.intervals().pop()), (BLOCKS, Some(2000)));
    }
}
