//! `state convert --rpc`, which reads the state of a running Ethereum-compatible chain over JSON-RPC.
//!
//! A node stores its accounts and slots under the hashes of their addresses and numbers, so most nodes cannot list them. This
//! module finds them in three steps:
//!
//! 1. `trace` and `keys` collect the *keys*: every account and slot that the genesis, a transaction or the protocol may have written.
//! 2. `values` reads each key at the last block.
//! 3. The values must give the state root in that block's header, and the header must have the hash that the user supplies
//!    (`block`). Otherwise `diagnosis` asks for proofs to find out what is missing.
//!
//! Only the third step decides, so the first two need not trust the source or their own work files. A key too many is harmless,
//! which is why a reorganisation never deletes work.

mod block;
mod diagnosis;
mod journal;
mod keys;
mod meter;
mod node;
#[cfg(test)]
mod tests;
mod trace;
mod values;

use std::path::{Path, PathBuf};

use alloy_primitives::U64;
use althing_execution::genesis_snapshot::SourceIds;
use althing_types::B256;
use anyhow::{Context, bail, ensure};
use clap::Args;
use serde_json::Value;

use self::keys::Keys;
use self::meter::Meter;
use self::node::Node;
use self::trace::Traces;
use self::values::Values;
use super::builder::Builder;
use crate::terminal::output;

/// The options of `state convert` that name a running chain.
#[derive(Args)]
pub(super) struct Options {
    /// Read a running Ethereum-compatible chain at this URL instead of a file. Without --block-hash, only trace its blocks. The
    /// work is kept in a folder beside the snapshot, so the command continues where it stopped [default with --genesis: the
    /// variable `ALTHING_SOURCE_URL`]
    #[arg(long, value_name = "URL", requires = "genesis")]
    rpc: Option<String>,
    /// The genesis file of that chain. Repeat the option for files in the same format that list further accounts and slots to read
    #[arg(long, value_name = "FILE")]
    genesis: Vec<PathBuf>,
}

impl std::fmt::Debug for Options {
    /// Leaves out the URL, which may contain credentials.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Options")
            .field("genesis", &self.genesis)
            .finish_non_exhaustive()
    }
}

/// A source chain, with the work that has been done on it.
pub(super) struct Chain {
    node: Node,
    chain_id: u64,
    /// The folder of the work files.
    work: PathBuf,
    keys: Keys,
    traces: Traces,
    meter: Meter,
}

impl Chain {
    /// Reads the genesis files, whose warnings go to `builder`, and opens the work folder of the snapshot `out`.
    /// Temporary files go to `folder`.
    ///
    /// # Errors
    ///
    /// Fails if the source does not answer, or the folder is in use or belongs to another chain.
    pub(super) async fn open(
        options: &Options,
        out: &Path,
        folder: &Path,
        builder: &mut Builder,
    ) -> anyhow::Result<Self> {
        // If clap read the variable, it would conflict with the conversion of a file.
        let url = options.rpc.clone().or_else(|| std::env::var("ALTHING_SOURCE_URL").ok());
        let node = Node::at(&url.context("give the chain's URL with --rpc, or in ALTHING_SOURCE_URL")?)?;
        Self::open_with(node, &options.genesis, out, folder, builder).await
    }

    async fn open_with(
        node: Node,
        genesis: &[PathBuf],
        out: &Path,
        folder: &Path,
        builder: &mut Builder,
    ) -> anyhow::Result<Self> {
        let work = out.with_added_extension("work");
        let mut keys = Keys::new(folder);
        let chain_id = node.number("eth_chainId").await?;
        for file in genesis {
            let shown = || file.display().to_string();
            // No block hash covers the chain id, although the protection against replay depends on it.
            if let Some(own) = keys.add_genesis(file, builder).with_context(shown)? {
                ensure!(
                    own == chain_id,
                    "{} has the chain id {own}, but the source reports {chain_id}; check --genesis and --rpc",
                    shown()
                );
            }
        }
        let first = node.blocks(0..=0).await?.pop().context("the source lacks block 0")?;
        std::fs::create_dir_all(&work).with_context(|| format!("create {}", work.display()))?;
        Ok(Self {
            traces: Traces::open(&work, chain_id, first.hash)?,
            node,
            chain_id,
            work,
            keys,
            meter: Meter::new(),
        })
    }

    /// Traces the blocks up to the newest one, and returns its number.
    pub(super) async fn trace(mut self) -> anyhow::Result<u64> {
        let height = self.node.number("eth_blockNumber").await?;
        // A header that cannot be verified should be found now, and not after the source has been stopped.
        let header = self.node.header(height).await?;
        block::state_root(&header, height, block::claimed_hash(&header)?)?;
        self.traces.extend(&self.node, height, &mut self.meter).await?;
        Ok(height)
    }

    /// Adds the verified state after the block with this `number` and `hash` to `builder`, and returns the work folder.
    ///
    /// # Errors
    ///
    /// Fails if that block is not the source's last one with transactions, or what was found does not give its state root.
    pub(super) async fn read_state(
        mut self,
        number: u64,
        hash: B256,
        builder: &mut Builder,
    ) -> anyhow::Result<PathBuf> {
        let node = &self.node;
        let meter = &mut self.meter;
        let root = check_last_block(node, number, hash, meter).await?;
        self.traces.extend(node, number, meter).await?;
        self.traces.add_keys_to(&mut self.keys)?;
        self.keys.add_system_contracts(node, number).await?;
        let mut values = Values::open(&self.work, self.keys, hash)?;
        values.read(node, number, root, meter).await?;
        let found = values.state_root()?;
        // Reading may take hours, in which the source may have taken a transaction.
        let is_last = check_last_block(node, number, hash, meter).await;
        if found != root {
            let explanation = match is_last {
                Ok(_) => diagnosis::explain(node, &values, number, root, &self.work, meter).await,
                Err(error) => format!("Meanwhile, {error:#}"),
            };
            // The values may be wrong, so the next run must not continue with them.
            values.remove()?;
            bail!(
                "the accounts that were found have the state root {found}, but block {number} has {root}. {explanation}"
            );
        }
        is_last?;
        builder.record_source(SourceIds::Evm(self.chain_id))?;
        output::line_to_stderr(&format!(
            "The snapshot records the source's chain id, {}.",
            self.chain_id
        ));
        values.add_to(builder)?;
        values.remove()?;
        Ok(self.work)
    }
}

/// Checks that the source's chain has the block with this `number` and `hash`, and no transaction after it. Returns the block's
/// state root.
async fn check_last_block(node: &Node, number: u64, hash: B256, meter: &mut Meter) -> anyhow::Result<B256> {
    // A node that is not synchronising answers `false`, and one that lacks the method is assumed not to be.
    let syncing: Value = node
        .call("eth_syncing", serde_json::json!([]))
        .await
        .unwrap_or_default();
    let height_of = |name| serde_json::from_value::<U64>(syncing[name].clone()).ok();
    if let Some((current, highest)) = height_of("currentBlock").zip(height_of("highestBlock")) {
        ensure!(
            current >= highest,
            "the source has only {current} of the chain's {highest} blocks, so it may lack transactions; wait until it has synchronised"
        );
    }
    let head = node.number("eth_blockNumber").await?;
    ensure!(
        head >= number,
        "the source has no block {number}, because its newest is {head}; check --height and --rpc"
    );
    let header = node.header(number).await?;
    let claimed = block::claimed_hash(&header)?;
    ensure!(
        claimed == hash,
        "block {number} of the source has the hash {claimed}, not {hash}; check --height and --block-hash, and that the source \
         follows the same chain as the other members' nodes"
    );
    let root = block::state_root(&header, number, hash)?;
    let mut previous = (number, hash);
    while previous.0 < head {
        meter.show(
            "Checking that the later blocks are empty",
            previous.0 - number,
            head - number,
        );
        for block in node.blocks(previous.0 + 1..=head).await? {
            if block.parent != previous.1 {
                bail!(
                    "block {} of the source does not follow its block {}, so the chain may have been reorganised; run the command again",
                    block.number,
                    previous.0
                );
            }
            ensure!(
                block.transactions == 0 && !block.has_used_gas,
                "the source has transactions in block {}, which a snapshot of block {number} would lose; stop all writes to the \
                 source, and run the command again with its last block",
                block.number
            );
            previous = (block.number, block.hash);
        }
    }
    Ok(root)
}
