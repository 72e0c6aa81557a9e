//! What one end knows about its peer's sealers, and the verification of proofs against that (spec/links.md 3).
//!
//! An end stores only the hash of the sealers, so its size is fixed. Each relayer's call brings their list.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_governance::LinkPeer;
use althing_proof::{BlockProof, LightClient, ProvenBlock, ReceiptProof, TrustAnchor, sealers_with_hash};
use althing_types::B256;
use althing_types::genesis::Cryptography;
use althing_types::recovery::RecoveredHeight;

use crate::{Announcement, LinkRefusal};

/// The peer's sealers, as far as their changes have been relayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct PeerView {
    /// The height above which they decide the blocks.
    pub height: u64,
    /// The hash of their list.
    pub sealers: B256,
}

/// A verifier of the peer's proofs.
pub(crate) struct Verifier {
    anchor: TrustAnchor,
    view: PeerView,
    suite: &'static dyn Suite,
}

impl Verifier {
    /// Fails unless `sealers` has the joined nodeIDs of the sealers of `view`.
    pub(crate) fn new(peer: &LinkPeer, view: PeerView, sealers: &[u8]) -> Result<Self, LinkRefusal> {
        let suite: &dyn Suite = if peer.is_sm { &SmSuite } else { &StandardSuite };
        let recovery = RecoveredHeight {
            height: 0,
            digest: peer.recovery,
        };
        let client = LightClient {
            genesis: peer.genesis,
            height: view.height,
            sealers: sealers_with_hash(sealers, view.sealers, suite.hash_fn()).ok_or(LinkRefusal::OtherSealers)?,
            recovery: (!peer.recovery.is_zero()).then_some(recovery),
        };
        let anchor = TrustAnchor::of_client(client, Cryptography::of_sm_crypto(peer.is_sm));
        Ok(Self { anchor, view, suite })
    }

    /// Verifies a block of the present sealers. A proof with changes is refused, because the link would not remember them.
    fn block(&self, encoded: &[u8]) -> Result<(BlockProof, ProvenBlock), LinkRefusal> {
        let proof: BlockProof = alloy_rlp::decode_exact(encoded).map_err(|_| LinkRefusal::Proof)?;
        if !proof.changes.is_empty() {
            return Err(LinkRefusal::Proof);
        }
        let proven = proof
            .verify(&self.anchor, &[], self.suite)
            .map_err(|_| LinkRefusal::Proof)?;
        Ok((proof, proven))
    }

    /// Verifies a block that names `new_sealers` for the next one, and returns the view after it.
    pub(crate) fn change(&self, block_proof: &[u8], new_sealers: &[u8]) -> Result<PeerView, LinkRefusal> {
        let (proof, proven) = self.block(block_proof)?;
        let named = proof.block.section.next_sealers;
        if named == self.view.sealers || sealers_with_hash(new_sealers, named, self.suite.hash_fn()).is_none() {
            return Err(LinkRefusal::NoChange);
        }
        Ok(PeerView {
            height: proven.height,
            sealers: named,
        })
    }

    /// Verifies that the present sealers have certified two blocks at one height.
    pub(crate) fn fork(&self, one: &[u8], other: &[u8]) -> Result<(), LinkRefusal> {
        let (_, one) = self.block(one)?;
        let (_, other) = self.block(other)?;
        (one.height == other.height && one.hash != other.hash)
            .then_some(())
            .ok_or(LinkRefusal::NoFork)
    }

    /// Verifies a receipt, and returns its announcement for the route with this hash, with the time of its block.
    pub(crate) fn announcement(&self, receipt_proof: &[u8], route: B256) -> Result<(Announcement, u64), LinkRefusal> {
        let proof = ReceiptProof::decode(receipt_proof)
            .ok()
            .filter(|it| it.block.changes.is_empty());
        let proven = proof.and_then(|proof| proof.verify(&self.anchor, &[], self.suite).ok());
        let proven = proven.ok_or(LinkRefusal::Proof)?;
        let logs = proven.receipt.logs.iter();
        let mut announcements = logs.filter_map(|log| Announcement::of_log(log, self.suite.hash_fn()));
        let found = announcements
            .find(|it| it.route == route)
            .ok_or(LinkRefusal::NoAnnouncement)?;
        Ok((found, proven.block.unix_ms))
    }
}
