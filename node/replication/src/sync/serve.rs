//! Answers peers' requests for blocks, and decides which blocks each peer may read.

use alloy_rlp::Encodable;
use althing_types::NodeId;

use super::message::{BLOCKS_PER_REQUEST, one_answer};
use super::{Request, SyncHost, SyncedBlock};

/// Returns the heights from `from` on that `peer` may read, at most as many as one request can ask for.
///
/// Members may read all blocks, and former members those of their membership. That includes the block that removed a
/// sealer (spec/ledger.md 4) or an observer, which a leaving sealer becomes first.
pub(super) fn readable<'h>(host: &'h dyn SyncHost, peer: &'h NodeId, from: u64) -> impl Iterator<Item = u64> + use<'h> {
    let may_fetch_all = host.is_member(peer);
    let through = from
        .saturating_add(BLOCKS_PER_REQUEST - 1)
        .min(host.local().head.height);
    (from..=through).take_while(move |height| may_fetch_all || host.was_member(peer, *height))
}

/// Returns the blocks that answer a peer's request, and their total encoded size. Returns `None`, meaning no reply at
/// all, for a non-member that may read none of them.
pub(super) fn answer(host: &dyn SyncHost, peer: &NodeId, request: Request) -> Option<(Vec<SyncedBlock>, usize)> {
    let count = usize::try_from(request.count).unwrap_or(0);
    let mut heights = readable(host, peer, request.from).take(count).peekable();
    if heights.peek().is_none() && !host.is_member(peer) {
        return None;
    }
    let blocks = one_answer(heights.map_while(|height| host.block(height)));
    let bytes = blocks.iter().map(Encodable::length).sum();
    Some((blocks, bytes))
}
