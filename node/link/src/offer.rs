//! The offer with which a group lets others link to it (spec/links.md 1).

use althing_governance::{LinkPeer, SolePower};
use althing_proof::{BlockProof, ProofError};
use althing_types::{B256, Genesis, HashFn};

/// Returns what a peer must know about the group with this `genesis`. `newest` is the proof of its newest block against the
/// genesis, or `None` if it has no blocks, and `hash` is its edition's hash function.
///
/// The checkpoint is the last change of sealers, so all members compute the same offer until the next one.
///
/// # Errors
///
/// Fails if a change of sealers in the proof is malformed. The proof is not verified.
pub fn offer(
    genesis: &Genesis,
    genesis_hash: B256,
    newest: Option<&BlockProof>,
    sole_power: SolePower,
    hash: HashFn,
) -> Result<LinkPeer, ProofError> {
    let mut peer = LinkPeer {
        chain_id: genesis.evm_chain_id,
        genesis: genesis_hash,
        is_sm: genesis.cryptography.sm_crypto(),
        height: genesis.height(),
        sealers: genesis.sealers.hash(hash),
        recovery: B256::ZERO,
        sole_power,
    };
    let Some(newest) = newest else { return Ok(peer) };
    for change in &newest.changes {
        peer.recovery = change.new_sealers(hash)?.recovery.map_or(peer.recovery, |it| it.digest);
        peer.height = change.block.header.number;
        peer.sealers = change.block.section.next_sealers;
    }
    if newest.block.section.next_sealers != peer.sealers {
        peer.height = newest.block.header.number;
        peer.sealers = newest.block.section.next_sealers;
    }
    Ok(peer)
}
