//! Traces the source's blocks, and records which accounts and slots they have written.
//!
//! The work file holds the keys, and *checkpoints*: blocks that are traced together with all their ancestors. Tracing continues
//! after the highest checkpoint that is still in the source's chain, so an interruption and a reorganisation are handled alike.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use alloy_primitives::U64;
use althing_types::{Address, B256, U256};
use anyhow::{anyhow, bail};
use futures::{StreamExt, stream};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::block::{self, Block};
use super::journal::Journal;
use super::keys::Keys;
use super::meter::Meter;
use super::node::{Failure, Node, USE_ARCHIVE};

/// The number of blocks that are traced at the same time.
const CONCURRENT_BLOCKS: usize = 4;
/// The number of keys above which a record is written before the end of a batch of blocks.
const RECORD_KEYS: usize = 50_000;
/// The number of recent checkpoints that are kept in memory. After a deeper reorganisation, tracing starts at block 1 again.
const CHECKPOINTS_MAX: usize = 4096;
/// The number of reorganisations in a row without progress after which a run gives up.
const REORGANISATIONS_MAX: u32 = 10;

/// A block, by its number and hash.
type Checkpoint = (u64, B256);
/// Accounts, each with some of its slots.
type Written = BTreeMap<Address, BTreeSet<U256>>;

/// A line of the work file: a checkpoint, and what the blocks since the previous one have written.
#[derive(Serialize, Deserialize)]
struct Record {
    checkpoint: Checkpoint,
    written: Written,
}

/// The blocks that have been traced so far.
pub(super) struct Traces {
    journal: Journal<Record>,
    genesis: B256,
    checkpoints: VecDeque<Checkpoint>,
}

impl Traces {
    /// Opens the work file in the folder `work`. Fails if it belongs to a chain with another id or hash of block 0.
    pub(super) fn open(work: &Path, chain_id: u64, genesis: B256) -> anyhow::Result<Self> {
        let mut journal = Journal::open(work.join("traces"))?;
        let label = format!("althing-traces/1 of chain {chain_id} with genesis {genesis}");
        match journal.label()? {
            None => journal.restart(&label)?,
            Some(found) if found == label => {}
            Some(_) => bail!(
                "{} has the work of another chain than the source, which has the id {chain_id} and the genesis {genesis}; check \
                 --rpc, or choose another --out",
                work.display()
            ),
        }
        let mut checkpoints = VecDeque::new();
        journal.recover(|record: Record| remember(&mut checkpoints, record.checkpoint))?;
        Ok(Self {
            journal,
            genesis,
            checkpoints,
        })
    }

    /// Traces the blocks up to `end` that have not been traced yet.
    pub(super) async fn extend(&mut self, node: &Node, end: u64, meter: &mut Meter) -> anyhow::Result<()> {
        let tracer = Tracer {
            node,
            prefers_prestate: AtomicBool::new(false),
        };
        let mut position = self.highest_checkpoint(node).await?;
        if position.0 > 0 {
            meter.say(&format!("The blocks up to {} were traced earlier.", position.0));
        }
        let mut highest = position.0;
        let mut reorganisations = 0;
        while position.0 < end {
            position = match self.trace_batch(&tracer, position, end, meter).await? {
                Some(reached) => reached,
                None if reorganisations == REORGANISATIONS_MAX => bail!(
                    "the source's blocks after {} keep changing, or do not form a chain; check that --rpc reaches a single node",
                    position.0
                ),
                None => {
                    reorganisations += 1;
                    self.highest_checkpoint(node).await?
                }
            };
            if position.0 > highest {
                highest = position.0;
                reorganisations = 0;
            }
        }
        Ok(())
    }

    /// Returns the highest checkpoint that is in the source's chain.
    async fn highest_checkpoint(&self, node: &Node) -> anyhow::Result<Checkpoint> {
        for checkpoint in BTreeSet::from_iter(&self.checkpoints).into_iter().rev() {
            if is_in_chain(node, *checkpoint).await? {
                return Ok(*checkpoint);
            }
        }
        Ok((0, self.genesis))
    }

    /// Traces a batch of the blocks after `position`. Returns the new position, or `None` if the chain has been reorganised.
    async fn trace_batch(
        &mut self,
        tracer: &Tracer<'_>,
        mut position: Checkpoint,
        end: u64,
        meter: &mut Meter,
    ) -> anyhow::Result<Option<Checkpoint>> {
        let blocks = tracer.node.blocks(position.0 + 1..=end).await?;
        let pending: Vec<_> = blocks.iter().map(|block| tracer.written_by(block)).collect();
        let mut results = stream::iter(pending).buffered(CONCURRENT_BLOCKS);
        let mut written = Written::new();
        let mut count = 0;
        for (index, block) in blocks.iter().enumerate() {
            if block.parent != position.1 {
                return Ok(None);
            }
            let Some(result) = results.next().await else { break };
            let found = match result {
                Ok(found) => found,
                Err(_) if matches!(is_in_chain(tracer.node, (block.number, block.hash)).await, Ok(false)) => {
                    return Ok(None);
                }
                Err(error) => {
                    // A node that prunes may never trace these blocks again.
                    if index > 0 {
                        self.record(position, written)?;
                    }
                    return Err(error.context(format!("block {} cannot be traced", block.number)));
                }
            };
            for (address, slots) in found {
                count += 1 + slots.len();
                written.entry(address).or_default().extend(slots);
            }
            position = (block.number, block.hash);
            meter.show("Tracing blocks", block.number, end);
            if count >= RECORD_KEYS || index + 1 == blocks.len() {
                self.record(position, std::mem::take(&mut written))?;
                count = 0;
            }
        }
        Ok(Some(position))
    }

    fn record(&mut self, checkpoint: Checkpoint, written: Written) -> anyhow::Result<()> {
        self.journal.append(&Record { checkpoint, written })?;
        remember(&mut self.checkpoints, checkpoint);
        Ok(())
    }

    /// Adds everything that the traced blocks have written to `keys`.
    pub(super) fn add_keys_to(&self, keys: &mut Keys) -> anyhow::Result<()> {
        for record in self.journal.records()? {
            for (address, slots) in record?.written {
                keys.add(address, slots)?;
            }
        }
        Ok(())
    }
}

fn remember(checkpoints: &mut VecDeque<Checkpoint>, checkpoint: Checkpoint) {
    if checkpoints.len() == CHECKPOINTS_MAX {
        checkpoints.pop_front();
    }
    checkpoints.push_back(checkpoint);
}

async fn is_in_chain(node: &Node, (number, hash): Checkpoint) -> anyhow::Result<bool> {
    let header = node.find_header(number).await?;
    Ok(header.as_ref().map(block::claimed_hash).transpose()? == Some(hash))
}

/// The accounts that a transaction has changed. Both kinds of trace have this shape, and differ only in the values.
type Changes = BTreeMap<Address, ChangedAccount>;

#[derive(Deserialize)]
struct ChangedAccount {
    storage: Option<BTreeMap<U256, IgnoredAny>>,
}

/// The trace of a transaction from `trace_replayBlockTransactions`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Replay {
    state_diff: Changes,
}

/// The trace of a transaction from geth's `prestateTracer` in its diff mode.
#[derive(Deserialize)]
struct Prestate {
    result: PrestateDiff,
}

#[derive(Deserialize)]
struct PrestateDiff {
    /// What is only in the other member, `pre`, has been deleted, and need not be read.
    post: Changes,
}

#[derive(Deserialize)]
struct Uncle {
    miner: Address,
}

/// Asks a node what its blocks have written, with whichever of the two common tracers it has.
struct Tracer<'a> {
    node: &'a Node,
    /// Whether `prestateTracer` is tried first, because it was the last to succeed. It is not at the start, because a node that
    /// does not know it may answer with a trace of every instruction.
    prefers_prestate: AtomicBool,
}

impl Tracer<'_> {
    /// Returns the accounts and slots that `block` may have written.
    async fn written_by(&self, block: &Block) -> anyhow::Result<Written> {
        let parameters: Vec<_> = (0..block.uncles).map(|it| json!([block.hash, U64::from(it)])).collect();
        let miner = |_, uncle: Uncle| Some(uncle.miner);
        let miners = self
            .node
            .call_each("eth_getUncleByBlockHashAndIndex", &parameters, miner);
        let miners = miners.await.map_err(|failure| failure.advise(USE_ARCHIVE))?;
        let payees = block.payees.iter().chain(&miners);
        let mut written: Written = payees.map(|address| (*address, BTreeSet::new())).collect();
        if block.transactions > 0 {
            for (address, account) in self.changes(block).await?.into_iter().flatten() {
                let slots = account.storage.unwrap_or_default().into_keys();
                written.entry(address).or_default().extend(slots);
            }
        }
        Ok(written)
    }

    /// Returns the changes of each transaction in `block`.
    async fn changes(&self, block: &Block) -> anyhow::Result<Vec<Changes>> {
        let first = self.prefers_prestate.load(Ordering::Relaxed);
        let mut failures = Vec::new();
        for is_prestate in [first, !first] {
            match self.trace(block, is_prestate).await {
                Ok(changes) => {
                    self.prefers_prestate.store(is_prestate, Ordering::Relaxed);
                    return Ok(changes);
                }
                Err(failure @ Failure::Unreachable(_)) => return Err(failure.advise("")),
                Err(failure) => failures.push(failure.to_string()),
            }
        }
        Err(anyhow!(
            "{}; enable the API `debug` of geth or `TRACE` of Besu, and if the node has pruned old states, {USE_ARCHIVE}",
            failures.join(", and ")
        ))
    }

    async fn trace(&self, block: &Block, is_prestate: bool) -> Result<Vec<Changes>, Failure> {
        let (method, changes): (_, Vec<_>) = if is_prestate {
            let method = "debug_traceBlockByHash";
            let tracer = json!({"diffMode": true, "disableCode": true});
            // geth's default is 5 s for each transaction.
            let options = json!({"tracer": "prestateTracer", "tracerConfig": tracer, "timeout": "300s"});
            let traces: Vec<Prestate> = self.node.call(method, json!([block.hash, options])).await?;
            (method, traces.into_iter().map(|it| it.result.post).collect())
        } else {
            let method = "trace_replayBlockTransactions";
            let parameters = json!([U64::from(block.number), ["stateDiff"]]);
            let traces: Vec<Replay> = self.node.call(method, parameters).await?;
            (method, traces.into_iter().map(|it| it.state_diff).collect())
        };
        // A node that lacks the state may answer with an empty list instead of an error.
        (changes.len() == block.transactions)
            .then_some(changes)
            .ok_or(Failure::Malformed(method))
    }
}
