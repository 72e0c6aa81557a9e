//! The blocks that a peer may read, and the answer to its request.

use alloy_rlp::Encodable;
use althing_types::NodeId;

use super::message::{BLOCKS_PER_REQUEST, one_answer};
use super::{Request, SyncHost, SyncedBlock};

/// The heights from `from` that a peer may read, up to one response. Members may read all blocks, and former members those of their
/// membership. That includes the block that removed a sealer (spec/ledger.md 4) or an observer, which a leaving sealer becomes first.
pub(super) fn readable<'h>(host: &'h dyn SyncHost, peer: &'h NodeId, from: u64) -> impl Iterator<Item = u64> + use<'h> {
    let may_fetch_all = host.is_member(peer);
    let through = from
        .saturating_add(BLOCKS_PER_REQUEST - 1)
        .min(host.local().head.height);
    (from..=through).take_while(move |height| may_fetch_all || host.was_member(peer, *height))
}

/// The blocks and their bytes. A free node gets no answer at all.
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
