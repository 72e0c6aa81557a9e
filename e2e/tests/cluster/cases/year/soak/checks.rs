//! The checks at the end of the soak test.

use std::collections::BTreeMap;

use alloy_primitives::{B256, U64};
use althing_e2e::load::Acknowledged;
use althing_e2e::{Account, Receipt, Rpc, RpcError};
use anyhow::{Context, ensure};
use futures::{StreamExt, stream};
use serde_json::json;

use super::super::super::bridge::ForeignChain;
use super::setup::{PRUNING_NODES, RETAINED_BLOCKS};

/// The JSON-RPC error with which a node answers for a block that it has pruned.
const PRUNED: i64 = 4444;
/// The number of blocks whose receipts are requested from a node at the same time.
const CONCURRENT_REQUESTS: usize = 8;

/// A client of each node of a group, with the node's name.
pub(super) type Clients = [(String, Rpc)];

/// Checks that every node without a retention has block 1. A node that lost its disk starts from a snapshot, and fetches
/// the older blocks in the background, newest first.
pub(super) async fn history_is_complete(clients: &Clients) -> anyhow::Result<()> {
    for (node, rpc) in clients
        .iter()
        .filter(|(node, _)| !PRUNING_NODES.contains(&node.as_str()))
    {
        receipts(rpc, 1).await.context(node.clone())?;
    }
    Ok(())
}

/// Checks that all nodes have the same block at `height`, and returns its hash.
pub(super) async fn common_block(clients: &Clients, height: u64) -> anyhow::Result<B256> {
    let mut hashes = BTreeMap::new();
    for (node, rpc) in clients {
        let hash = rpc.block_hash(height).await.context(node.clone())?;
        hashes.insert(node, hash.with_context(|| format!("{node} lacks block {height}"))?);
    }
    let first = *hashes.values().next().context("a node")?;
    ensure!(
        hashes.values().all(|hash| *hash == first),
        "a fork at block {height}: {hashes:?}"
    );
    Ok(first)
}

async fn receipts(rpc: &Rpc, block: u64) -> Result<Vec<Receipt>, RpcError> {
    rpc.call("eth_getBlockReceipts", json!([U64::from(block)])).await
}

/// Checks that all nodes have the same block at `height`, and that each has every acknowledged transaction: those of
/// `load`, which come from `senders`, and those of `programs`.
///
/// A node must return the receipt that the client got, unless it has pruned the block. For pruned blocks, the equal
/// hash of the newest block shows that the node has the same history, and the nonces show that its state includes them.
pub(super) async fn nothing_is_lost(
    clients: &Clients,
    height: u64,
    (load, senders): (&Acknowledged, &[Account]),
    programs: &Acknowledged,
) -> anyhow::Result<()> {
    ensure!(!load.is_empty(), "nothing was acknowledged");
    let failed = load.values().find(|receipt| receipt.status != "0x1");
    ensure!(failed.is_none(), "a transaction of the load failed: {failed:?}");
    let mut blocks: BTreeMap<u64, Vec<&Receipt>> = BTreeMap::new();
    for receipt in load.values().chain(programs.values()) {
        let number = receipt.block_number.parse::<U64>()?.to();
        blocks.entry(number).or_default().push(receipt);
    }
    let newest = common_block(clients, height).await?;
    for (node, rpc) in clients {
        let pruned = compare_receipts(rpc, &blocks, height).await.context(node.clone())?;
        let mut executed = 0;
        for sender in senders {
            let parameters = json!([sender.address(), "latest"]);
            executed += rpc.quantity("eth_getTransactionCount", parameters).await?;
        }
        let count = u64::try_from(load.len())?;
        ensure!(
            executed >= count,
            "{node} has executed {executed} of {count} transactions"
        );
        if PRUNING_NODES.contains(&node.as_str()) {
            ensure!(pruned > 0 || height < 3 * RETAINED_BLOCKS, "{node} has pruned nothing");
        } else {
            ensure!(pruned == 0, "{node} has no retention, but lacks {pruned} transactions");
        }
        let all = load.len() + programs.len();
        eprintln!("    {node}: block {height} is {newest}; {all} acknowledged transactions, {pruned} of them pruned");
    }
    Ok(())
}

/// Compares a node's receipts with the acknowledged ones. Returns how many of those are in blocks that it has pruned.
async fn compare_receipts(rpc: &Rpc, blocks: &BTreeMap<u64, Vec<&Receipt>>, height: u64) -> anyhow::Result<usize> {
    let mut pruned = 0;
    let requests: Vec<_> = blocks.keys().map(|number| receipts(rpc, *number)).collect();
    let mut answers = stream::iter(requests).buffered(CONCURRENT_REQUESTS);
    for (number, expected) in blocks {
        match answers.next().await.context("an answer for each block")? {
            Err(RpcError::Refused { code: PRUNED, .. }) if number + RETAINED_BLOCKS <= height => {
                pruned += expected.len()
            }
            found => {
                let found = found.with_context(|| format!("the receipts of block {number}"))?;
                let missing = expected.iter().find(|receipt| !found.contains(receipt));
                ensure!(missing.is_none(), "block {number} lacks {missing:?}");
            }
        }
    }
    Ok(pruned)
}

/// Checks that the bridge is open and has delivered every transfer: the locked tokens equal the wrapped ones.
pub(super) async fn bridge_is_balanced(foreign: &ForeignChain<'_>) -> anyhow::Result<()> {
    let status = foreign.status().await?;
    let chains = &status["chains"];
    ensure!(status["refusal"].is_null(), "the bridge is closed: {status}");
    ensure!(
        chains["foreign"]["held"].is_string() && chains["foreign"]["held"] == chains["home"]["held"],
        "{status}"
    );
    eprintln!(
        "    the bridge has delivered {} deposits and {} withdrawals",
        chains["foreign"]["sent"], chains["home"]["sent"]
    );
    Ok(())
}
