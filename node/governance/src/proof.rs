//! Proofs of life (spec/ledger.md 4).

use std::collections::BTreeSet;

use althing_types::NodeId;

use crate::{BlockTime, Governance, GovernanceOutcome, GovernanceRefusal, Role};

/// A proof may be about one of so many blocks before the one that is made.
pub const PROOF_BLOCKS: u64 = 256;
/// For so long, milliseconds of block time, a proof shows that its node lives.
pub const PROOF_AGE_MS_MAX: u64 = 60_000;

/// Evidence that a node held a block of this group. Before constructing one, the caller must verify the node's signature over the genesis
/// hash, height and block hash, and that the block is on the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proof {
    pub node: NodeId,
    /// The height of the block.
    pub height: u64,
    /// The time of the block, milliseconds since 1970.
    pub unix_ms: u64,
}

impl Governance {
    /// Records a proof of life, and retries the changes and the lease that wait for one. Any account may submit it.
    ///
    /// # Errors
    /// A node in no list of the group, and a block that is too old or not there yet.
    pub fn alive(&mut self, now: BlockTime, proof: &Proof) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.expire(now);
        if self.role(&proof.node) == Role::Free {
            return Err(GovernanceRefusal::NotAMember(proof.node));
        }
        if proof.height >= now.height || now.height - proof.height > PROOF_BLOCKS {
            return Err(GovernanceRefusal::ProofHeight {
                found: proof.height,
                height: now.height,
                accepted: PROOF_BLOCKS,
            });
        }
        // The time of the signed block counts, not that of arrival: a replayed proof neither extends nor shortens liveness.
        let newest = self.proofs.entry(proof.node).or_default();
        *newest = proof.unix_ms.max(*newest);
        self.apply_approved(now);
        self.try_grant_lease(now);
        Ok(GovernanceOutcome::Passed)
    }

    /// The nodes with a recent liveness proof. A node under a granted lease is excluded regardless of its proofs.
    pub fn live(&self, now: BlockTime) -> BTreeSet<NodeId> {
        let leased = self
            .lease
            .as_ref()
            .filter(|lease| lease.granted)
            .map(|lease| lease.node);
        let proven = self.proofs.keys().filter(|node| self.is_proven(node, now));
        proven.copied().filter(|node| Some(*node) != leased).collect()
    }

    /// Whether the newest proof of this node still holds.
    pub fn is_proven(&self, node: &NodeId, now: BlockTime) -> bool {
        let oldest = now.unix_ms.saturating_sub(PROOF_AGE_MS_MAX);
        self.proofs.get(node).is_some_and(|at| *at >= oldest)
    }
}
