//! The bytes that a transfer takes on a node's disk after compaction, in blocks of several sizes.

use std::time::Duration;

use althing_client::jsonrpc;
use althing_ledger::storage::Column;
use althing_ledger::{Ledger, RocksDb};
use anyhow::Context;
use serde_json::Value;

use crate::chain::{Chain, GROUP};
use crate::options::Options;
use crate::{report, token};

/// Each load with its transfers in a block, and the number of blocks that are measured. A busy group makes ten blocks a second.
const LOADS: [(&str, usize, usize); 4] = [
    ("1 a second", 1, 400),
    ("100 a second", 10, 400),
    ("1,000 a second", 100, 300),
    ("full blocks", 1_000, 100),
];

/// Runs the part.
pub(crate) async fn run(options: &Options) -> anyhow::Result<()> {
    let (without_load, _) = measure(options, 1, 0).await?;
    for (name, per_block, blocks) in LOADS {
        let (bytes, made) = measure(options, per_block, blocks)
            .await
            .with_context(|| format!("disk, {name}"))?;
        let transfers = (per_block * blocks) as f64;
        let what = format!("bytes for a transfer, {name}");
        let each = (bytes as f64 - without_load as f64) / transfers;
        report::figure("disk", &what, &format!("{each:.0}"), "")?;
        report::figure(
            "disk",
            "  transfers in a block",
            &format!("{:.0}", transfers / made as f64),
            "",
        )?;
    }
    report::command("disk", &format!("--accounts {}", options.accounts))
}

/// Sends `blocks` batches of transfers to a new group. Returns the size of a sealer's compacted ledger, and the blocks made.
async fn measure(options: &Options, per_block: usize, blocks: usize) -> anyhow::Result<(u64, u64)> {
    let chain = Chain::start(options.edition, options.accounts).await?;
    let (sealer, rpc) = (&chain.members[0], &chain.clients[0]);
    let each = (per_block * blocks).div_ceil(options.accounts) as u64;
    let signed = token::sign_all(&chain.accounts, each, chain.token);
    let first = rpc.height().await?;
    for batch in signed.chunks(per_block).take(blocks) {
        let body: Value = jsonrpc::batch(batch.iter().map(|it| ("eth_sendRawTransaction", [&it.raw])));
        rpc.post(&body).await?;
        let last = batch.last().context("a transfer")?;
        rpc.mined(last.hash, Duration::from_secs(60)).await?;
    }
    chain.settle().await?;
    let made = rpc.height().await? - first;
    sealer.stop().await?;

    let folder = sealer.folder.join(format!("data/group{GROUP}/block"));
    let storage = Ledger::open_folder(&folder, &RocksDb::default())?;
    for column in Column::ALL {
        storage.reclaim(column, &[], &[0xff; 64])?;
    }
    // Replaced files are deleted in the background, until the database is closed.
    drop(storage);
    let mut bytes = 0;
    for file in folder.read_dir()? {
        let path = file?.path();
        if path.extension().is_some_and(|it| it == "sst") {
            bytes += path.metadata()?.len();
        }
    }
    Ok((bytes, made))
}
