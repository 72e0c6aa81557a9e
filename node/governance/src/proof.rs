//! Proofs of life (spec/ledger.md 4).

use std::cmp::{Reverse, max_by_key};
use std::collections::BTreeSet;

use althing_types::NodeId;

use crate::records::Proven;
use crate::{BlockTime, Governance, GovernanceOutcome, GovernanceRefusal, Role};

/// A proof may be about one of so many blocks before the one that is made.
pub const PROOF_BLOCKS: u64 = 256;
/// For so long, milliseconds of block time, a proof shows that its node lives.
pub const PROOF_AGE_MS_MAX: u64 = 60_000;

/// Evidence that a node held a block of this group. Before constructing one, the caller must verify the node's signature over the genesis
/// hash, height, block hash and version, and that the block is on the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proof {
    pub node: NodeId,
    /// The height of the block.
    pub height: u64,
    /// The time of the block, milliseconds since 1970.
    pub unix_ms: u64,
    /// The newest protocol version that the node's program supports.
    pub version: u32,
}

impl Governance {
    /// Records a proof of life, and retries the changes, the version and the lease that wait for one. Any account may submit it.
    ///
    /// # Errors
    /// A node in no list of the group, a block that is too old or not there yet, and a program that cannot execute the next block.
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
        if proof.version < self.protocol_version() {
            return Err(GovernanceRefusal::Range {
                what: "the protocol version of the proof",
                found: u64::from(proof.version),
                accepted: "the one in force or a later one",
            });
        }
        let proven = Proven {
            unix_ms: proof.unix_ms,
            version: proof.version,
        };
        // The time of the signed block counts, not that of arrival: a replayed proof neither extends nor shortens liveness. Of two about
        // one block the lower version counts, since the node may have gone back to an older program.
        let newest = self.proofs.entry(proof.node).or_insert(proven);
        *newest = max_by_key(*newest, proven, |it| (it.unix_ms, Reverse(it.version)));
        self.apply_approved(now);
        self.try_pass_version(now);
        self.try_grant_lease(now);
        Ok(GovernanceOutcome::Passed)
    }

    /// The nodes with a recent liveness proof. A node under a granted lease is excluded regardless of its proofs.
    pub fn live(&self, now: BlockTime) -> BTreeSet<NodeId> {
        let live = self.proofs.keys().filter(|node| self.is_live(node, now));
        live.copied().collect()
    }

    pub(crate) fn is_live(&self, node: &NodeId, now: BlockTime) -> bool {
        let is_leased = self.lease.as_ref().is_some_and(|it| it.granted && it.node == *node);
        !is_leased && self.is_proven(node, now)
    }

    /// Whether the newest proof of this node still holds.
    pub fn is_proven(&self, node: &NodeId, now: BlockTime) -> bool {
        let oldest = now.unix_ms.saturating_sub(PROOF_AGE_MS_MAX);
        self.proofs.get(node).is_some_and(|it| it.unix_ms >= oldest)
    }
}
