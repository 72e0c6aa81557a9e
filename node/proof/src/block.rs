//! The proof that a block belongs to a group's chain (spec/proofs.md 5).

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_crypto::Suite;
use althing_types::block::header_hash;
use althing_types::genesis::Cryptography;
use althing_types::recovery::RecoveredHeight;
use althing_types::{B256, DecodeError, Header, NodeId, SealerSet, Section};

use crate::anchor::Origin;
use crate::{Certified, Change, ProofError, TrustAnchor};

/// The maximum number of changes of the sealers in one proof. It bounds the work of the node and of the verifier.
pub const PROOF_CHANGES_MAX: usize = 1_000;

/// A certified block, with the changes of the sealers that lead to it.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct BlockProof {
    /// Whether the group uses the SM edition of cryptography.
    pub is_sm: bool,
    /// The group's genesis hash.
    pub genesis: B256,
    /// The changes that have taken effect up to the block, oldest first.
    pub changes: Vec<Change>,
    pub parent_header: Header,
    /// The parent's section, which names the block's sealers.
    pub parent_section: Section,
    pub block: Certified,
}

/// A block whose proof is valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvenBlock {
    pub height: u64,
    pub hash: B256,
    /// The block's time by its sealers' clocks, in milliseconds since 1970.
    pub unix_ms: u64,
    /// All sealers of the block.
    pub sealers: SealerSet,
    /// The sealers whose signatures the proof has.
    pub signers: Vec<NodeId>,
    /// The recoveries between the trust anchor and the block, all of which the user has confirmed.
    pub recoveries: Vec<RecoveredHeight>,
}

impl BlockProof {
    /// Returns the edition of cryptography that the proof claims.
    pub const fn edition(&self) -> Cryptography {
        Cryptography::of_sm_crypto(self.is_sm)
    }

    /// Verifies that the block is in the chain of `anchor`. `confirmed` has the recoveries that the user knows
    /// of, and `suite` must be that of [`Self::edition`].
    ///
    /// # Errors
    ///
    /// Fails at the first rule of spec/proofs.md 5 that the proof breaks.
    pub fn verify(
        &self,
        anchor: &TrustAnchor,
        confirmed: &[RecoveredHeight],
        suite: &dyn Suite,
    ) -> Result<ProvenBlock, ProofError> {
        if self.genesis != anchor.client.genesis {
            return Err(ProofError::OtherGroup {
                found: self.genesis,
                expected: anchor.client.genesis,
            });
        }
        if matches!(anchor.origin, Origin::Genesis(edition) if edition != self.edition()) {
            return Err(ProofError::OtherEdition);
        }
        if self.changes.len() > PROOF_CHANGES_MAX {
            return Err(DecodeError::malformed("a proof", "it has too many changes of the sealers").into());
        }
        let height = self.block.header.number;
        let hash = suite.hash_fn();
        let (known, earlier) = match &anchor.origin {
            Origin::Genesis(_) => (None, &[][..]),
            Origin::Checkpoint(recoveries) => (Some(anchor.client.height), &recoveries[..]),
        };
        if height <= anchor.client.height {
            let anchor = anchor.client.height;
            return Err(ProofError::TooOld { height, anchor });
        }
        let mut client = anchor.client.clone();
        let mut recoveries = Vec::new();
        for change in &self.changes {
            let changed_at = change.block.header.number;
            let is_recovery = !change.recovery.is_empty();
            if known.is_none_or(|known| changed_at > known) {
                client = client.follow(change, confirmed, suite)?;
                recoveries.extend(client.recovery.filter(|_| is_recovery));
            } else if is_recovery && earlier.iter().all(|it| it.height != changed_at) {
                return Err(ProofError::AbandonedCheckpoint(changed_at));
            }
        }
        let certificate = client.verify(&self.block, suite)?;
        let is_missing =
            |it: &&RecoveredHeight| it.height <= height && !recoveries.contains(it) && !earlier.contains(it);
        if let Some(missing) = confirmed.iter().find(is_missing) {
            return Err(ProofError::Abandoned(*missing));
        }

        if header_hash(&self.parent_header, hash) != self.block.header.parent_hash
            || self.parent_header.extra_data[..] != self.parent_section.hash(hash)[..]
        {
            return Err(ProofError::OtherParent(height));
        }
        // Honest sealers also sign blocks that are never decided. If their set has grown, a few such signatures would look
        // like a quorum of the earlier set.
        let is_recovered = recoveries.last().is_some_and(|it| it.height == height);
        if !is_recovered && self.parent_section.next_sealers != client.sealers.hash(hash) {
            return Err(ProofError::MissingChange(height));
        }
        let indexes = certificate.signatures.iter().map(|signature| signature.sealer as usize);
        Ok(ProvenBlock {
            height,
            hash: certificate.block,
            unix_ms: self.block.section.unix_ms,
            signers: indexes.filter_map(|index| client.sealers.get(index)).copied().collect(),
            sealers: client.sealers,
            recoveries,
        })
    }
}
