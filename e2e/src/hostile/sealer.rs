//! A sealer that lies. The real program runs behind a relay that has its key and changes its messages.
//!
//! ```text
//! honest sealers ◀──▶ outer network (the liar's key) ◀── relay ──▶ one inner network for each of them ◀──▶ the real program
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use alloy_primitives::Bytes;
use althing_consensus::pbft::{Message, decode_message, encode_message};
use althing_consensus::{BlockSummary, Limits};
use althing_crypto::{StandardSuite, Suite};
use althing_network::{Inbound, NetworkHandle};
use althing_types::{Block, GroupId};
use anyhow::Context;
use serde_json::json;
use tokio::process::Child;
use tokio::sync::Notify;
use tokio::task::JoinSet;

use super::PATIENCE;
use super::wire::{self, BLOCKS, CONSENSUS, STATUS, SYNC, SyncedBlock, TRANSACTIONS};
use crate::{Consortium, Member};

/// It tells the first honest sealer other bodies under true headers, and everybody a false height and time. When it is dropped it stays
/// connected and falls silent.
#[derive(Debug)]
pub struct LyingSealer {
    lies: Arc<Lies>,
    _program: Child,
    _relays: JoinSet<()>,
}

/// The number of messages whose body was changed.
#[derive(Debug, Default)]
pub struct Lies {
    pub proposals: AtomicUsize,
    /// Answers to a node that fetches blocks.
    pub answers: AtomicUsize,
}

impl LyingSealer {
    /// Stops a sealer of group 1 and starts it again behind the relay.
    pub async fn in_place_of(consortium: &Consortium, member: &Member, honest: &[Member]) -> anyhow::Result<Self> {
        let served = wire::group_of(honest.first().context("nobody to attack")?).await?;
        let group = served.group;
        member.stop().await?;
        let outer = wire::join_as(member, served, wire::peers_of(member)?).await?;
        let mut inner = vec![];
        for member in honest {
            inner.push(wire::join_as(member, served, vec![]).await?);
        }
        let lies = Arc::<Lies>::default();
        let mut relays = JoinSet::new();
        for module in [CONSENSUS, SYNC, TRANSACTIONS] {
            let lane = wire::lane(module);
            let liar = outer.node_id();
            let all = inner.clone();
            relays.spawn(each_frame(outer.clone(), group, module, move |frame| {
                if let Some(network) = all.iter().find(|network| network.node_id() == frame.peer) {
                    let _ = network.send(&liar, lane, group, module, frame.payload);
                }
            }));
            for (index, network) in inner.iter().enumerate() {
                let outer = outer.clone();
                let lies = Arc::clone(&lies);
                let to = network.node_id();
                relays.spawn(each_frame(network.clone(), group, module, move |frame| {
                    let (lie, count) = match (module, frame.payload.split_first()) {
                        (SYNC, Some((&STATUS, _))) => (Some(wire::false_status()), None),
                        (SYNC, Some((&BLOCKS, blocks))) if index == 0 => (false_answer(blocks), Some(&lies.answers)),
                        (CONSENSUS, _) if index == 0 => (false_proposal(&frame.payload), Some(&lies.proposals)),
                        _ => (None, None),
                    };
                    let is_lie = lie.is_some();
                    let sent = outer.send(&to, lane, group, module, lie.map_or(frame.payload, |lie| lie.0));
                    if is_lie
                        && sent.is_queued()
                        && let Some(count) = count
                    {
                        count.fetch_add(1, Ordering::Relaxed);
                    }
                }));
            }
        }
        let twin = member.twin(&consortium.scratch().join("liar"))?;
        let addresses: Vec<_> = inner
            .iter()
            .map(|network| network.local_address().to_string())
            .collect();
        std::fs::write(twin.folder.join("nodes.json"), json!({"nodes": addresses}).to_string())?;
        let program = twin.start_as_it_is()?;
        consortium.ready(&twin, PATIENCE).await?;
        Ok(Self {
            lies,
            _program: program,
            _relays: relays,
        })
    }

    /// The lies that it has sent.
    pub fn lies(&self) -> &Lies {
        &self.lies
    }
}

async fn each_frame(network: NetworkHandle, group: GroupId, module: u16, handle: impl Fn(Inbound)) {
    let arrived = Arc::new(Notify::new());
    let wake = Arc::clone(&arrived);
    let inbox = network.register(group, module, move || wake.notify_one());
    loop {
        while inbox.serve(&handle) {}
        arrived.notified().await;
    }
}

/// The block without its last transaction; none when it has none.
fn false_body(bytes: &[u8]) -> Option<Bytes> {
    let mut block = Block::decode(bytes, StandardSuite.hash_fn()).ok()?;
    block.transactions.pop()?;
    Some(block.encode().into())
}

/// The signature still holds: it covers the header's hash.
fn false_proposal(payload: &[u8]) -> Option<Bytes> {
    let describe = |bytes: &Bytes| {
        let block = Block::decode(bytes, StandardSuite.hash_fn()).ok()?;
        Some(BlockSummary {
            height: block.height(),
            parent: block.header.parent_hash,
            hash: block.hash(StandardSuite.hash_fn()),
            unix_ms: block.section.unix_ms,
        })
    };
    let Ok(Message::Proposal(mut proposal)) = decode_message(payload, Limits { block_bytes: 16 << 20 }, &describe)
    else {
        return None;
    };
    proposal.candidate.bytes = false_body(&proposal.candidate.bytes)?;
    Some(encode_message(&Message::Proposal(proposal)))
}

fn false_answer(blocks: &[u8]) -> Option<Bytes> {
    let mut blocks: Vec<SyncedBlock> = alloy_rlp::decode_exact(blocks).ok()?;
    let first = blocks.first_mut()?;
    first.block = false_body(&first.block)?;
    Some(wire::sync_message(BLOCKS, &blocks))
}
