//! Reads from a ledger what proves its blocks to others: certificates and changes of the sealers. Joining nodes get them one by
//! one, and outsiders as a proof (spec/proofs.md).

use althing_execution::carried_recovery;
use althing_ledger::{Ledger, LedgerError};
use althing_proof::{AnchorError, BlockProof, Certified, Change, PROOF_CHANGES_MAX};
use althing_types::Bytes;
use althing_types::genesis::ConsensusKind;

/// The reason why a node cannot prove a block.
#[derive(Debug, thiserror::Error)]
pub enum NoProof {
    #[error("{}", AnchorError::Raft)]
    Raft,
    #[error(
        "the sealers have changed more than {PROOF_CHANGES_MAX} times before this block; ask for a proof that begins after a checkpoint"
    )]
    TooManyChanges,
    #[error("block {0} has no commit certificate")]
    NotCertified(u64),
    #[error("the stored change of the sealers at block {0} is damaged")]
    Damaged(u64),
    #[error(transparent)]
    Ledger(#[from] LedgerError),
}

/// Returns the proof of the block at `height`, for a verifier who knows the sealers after block `after`. With 0, the genesis is enough.
///
/// # Errors
///
/// Fails if the group uses Raft, or the ledger lacks that block or its parent.
pub fn block_proof(ledger: &Ledger, height: u64, after: u64) -> Result<BlockProof, NoProof> {
    if ledger.genesis().consensus.kind == ConsensusKind::Raft {
        return Err(NoProof::Raft);
    }
    let block = certified(ledger, height)?.ok_or(NoProof::NotCertified(height))?;
    let parent = ledger.header(height - 1)?.ok_or(NoProof::NotCertified(height))?;
    let firsts = ledger.sealer_changes(after)?;
    let mut changes = Vec::new();
    for first in firsts
        .into_iter()
        .filter(|first| *first <= height && *first > ledger.genesis().height())
    {
        let Some(encoded) = encoded_change(ledger, first)? else {
            continue;
        };
        let change: Change = alloy_rlp::decode_exact(encoded).map_err(|_| NoProof::Damaged(first))?;
        changes.extend((change.block.header.number > after).then_some(change));
        if changes.len() > PROOF_CHANGES_MAX {
            return Err(NoProof::TooManyChanges);
        }
    }
    Ok(BlockProof {
        is_sm: ledger.genesis().cryptography.sm_crypto(),
        genesis: ledger.genesis_hash(),
        changes,
        parent_header: parent.header,
        parent_section: parent.section,
        block,
    })
}

/// Returns the encoded proof of the sealer set that takes effect at height `first`, or `None` for the genesis sealers.
/// If the block is pruned, the separately stored proof is used, such as one that came with a snapshot.
pub(crate) fn encoded_change(ledger: &Ledger, first: u64) -> Result<Option<Vec<u8>>, LedgerError> {
    match change(ledger, first) {
        Err(pruned @ LedgerError::Pruned { .. }) => match ledger.sealer_proof(first)? {
            None if first > ledger.genesis().first_sealed() => Err(pruned),
            proof => Ok(proof),
        },
        read => Ok(read?.map(alloy_rlp::encode)),
    }
}

/// Builds, from the ledger's blocks, the proof of the sealer set that takes effect at height `first`. Returns `None`
/// for the genesis sealers, which need no proof.
fn change(ledger: &Ledger, first: u64) -> Result<Option<Change>, LedgerError> {
    let opening = ledger.transaction(first, 0)?.map(|it| it.transaction);
    let (height, sealers, recovery) = match carried_recovery(opening.as_ref()).ok().flatten() {
        Some(recovery) => (first, Bytes::new(), recovery.encode().into()),
        None => {
            let sealers = ledger.sealers(first)?;
            let nodes = sealers.iter().flat_map(|sealers| sealers.as_slice());
            (
                first - 1,
                nodes.flat_map(|node| *node.as_bytes()).collect(),
                Bytes::new(),
            )
        }
    };
    Ok(certified(ledger, height)?.map(|block| Change {
        block,
        sealers,
        recovery,
    }))
}

pub(crate) fn certified(ledger: &Ledger, height: u64) -> Result<Option<Certified>, LedgerError> {
    let stored = ledger.header(height)?.zip(ledger.certificate(height)?);
    Ok(stored.map(|(stored, certificate)| Certified {
        header: stored.header,
        section: stored.section,
        certificate: certificate.encode().into(),
    }))
}
