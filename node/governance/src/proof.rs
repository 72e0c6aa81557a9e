//! Liveness attestations (spec/ledger.md 4). A member signs a recent block to show that it is running and in sync. The
//! chain requires attestations before it changes the sealers, raises the protocol version, switches on an extension or
//! lets a sealer be taken down.

use std::cmp::{Reverse, max_by_key};
use std::collections::BTreeSet;

use althing_types::NodeId;
use althing_types::extension::Extensions;

use crate::records::Proven;
use crate::{BlockTime, Governance, GovernanceOutcome, GovernanceRefusal, Role};

/// The maximum age, in blocks, of the block that a liveness attestation names.
pub const PROOF_BLOCKS: u64 = 256;
/// How long a liveness attestation stays valid after the block that it names, in milliseconds of block time.
pub const PROOF_AGE_MS_MAX: u64 = 60_000;

/// A liveness attestation: evidence that a node had a recent block of this group. Before constructing one, the caller
/// must verify the node's signature over the genesis hash, height, block hash, version and extensions, and that the
/// block is on the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proof {
    pub node: NodeId,
    /// The height of the block that the node signed.
    pub height: u64,
    /// The time of the block that the node signed, in milliseconds since 1970.
    pub unix_ms: u64,
    /// The newest protocol version that the node's program supports.
    pub version: u32,
    /// The extensions that the node's program has: those in force, or [`Governance::next_extensions`].
    pub extensions: Extensions,
}

impl Governance {
    /// Records a liveness attestation, and retries the role changes, protocol upgrade, extension and node-restart lease
    /// that wait for one. Any account may submit it.
    ///
    /// # Errors
    ///
    /// Fails if the node is not a member, the signed block is too old or does not exist yet, or the node does not
    /// support the current protocol version and extensions.
    pub fn alive(&mut self, now: BlockTime, proof: &Proof) -> Result<GovernanceOutcome, GovernanceRefusal> {
        // Checked first, because nodes see expired votes until an accepted call has removed them.
        if !self.may_attest(&proof.extensions) {
            return Err(GovernanceRefusal::OtherExtensions);
        }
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
                what: "the protocol version of the liveness attestation",
                found: u64::from(proof.version),
                accepted: "the one in force or a later one",
            });
        }
        let proven = Proven {
            unix_ms: proof.unix_ms,
            version: proof.version,
            has_extension: self.take_answer(&proof.extensions),
        };
        // The time of the signed block counts, not that of arrival, so a replayed attestation neither extends nor
        // shortens liveness. Of two for the same block the one that supports less counts, since the node may
        // have been downgraded.
        let newest = self.proofs.entry(proof.node).or_insert(proven);
        *newest = max_by_key(*newest, proven, |it| {
            (it.unix_ms, Reverse((it.version, it.has_extension == Some(true))))
        });
        self.apply_approved(now);
        self.try_pass_version(now);
        self.try_pass_extension(now);
        self.try_grant_lease(now);
        Ok(GovernanceOutcome::Passed)
    }

    /// Returns the nodes with a valid liveness attestation. A node under a granted node-restart lease is excluded
    /// regardless of its attestations.
    pub fn live(&self, now: BlockTime) -> BTreeSet<NodeId> {
        let live = self.proofs.keys().filter(|node| self.is_live(node, now));
        live.copied().collect()
    }

    pub(crate) fn is_live(&self, node: &NodeId, now: BlockTime) -> bool {
        let is_leased = self.lease.as_ref().is_some_and(|it| it.granted && it.node == *node);
        !is_leased && self.is_proven(node, now)
    }

    /// Returns whether the node has a liveness attestation that has not expired at `now`.
    pub fn is_proven(&self, node: &NodeId, now: BlockTime) -> bool {
        let oldest = now.unix_ms.saturating_sub(PROOF_AGE_MS_MAX);
        self.proofs.get(node).is_some_and(|it| it.unix_ms >= oldest)
    }
}
