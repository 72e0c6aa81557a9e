//! Signature verification of messages. It is pure and runs outside `step`, so the host can run it in parallel.

use alloy_primitives::B256;
use althing_crypto::Suite;
use althing_types::NodeId;

use super::{Message, Phase, Proposal, RoundChange, RoundChangeMessage, SignedBy, Tag, VoteCertificate};
use crate::{Domains, Slot, Verified};

/// The reason why a message fails verification. Only a Byzantine node sends such a message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    #[error("the {what} of height {height} view {view} is not signed by {}", sealer.short())]
    Signature {
        what: &'static str,
        height: u64,
        view: u64,
        /// The claimed signer.
        sealer: Box<NodeId>,
    },
    /// The sealers of a proof are not strictly ascending.
    #[error("the sealers of the {what} of height {height} view {view} must ascend without repeats")]
    Unordered { what: &'static str, height: u64, view: u64 },
    /// An embedded proof or block belongs to a different height, view, phase or block than the message that contains
    /// it.
    #[error("the {what} does not belong to the message of height {height} view {view} around it")]
    Foreign {
        what: &'static str,
        /// The height of the message.
        height: u64,
        /// The view of the message.
        view: u64,
    },
}

impl VerifyError {
    /// Returns a stable identifier of the error, for metric labels.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Signature { .. } => "signature",
            Self::Unordered { .. } => "unordered",
            Self::Foreign { .. } => "foreign",
        }
    }
}

/// Verifies the sender's signature, and then those of any proofs in the message.
///
/// No sealer set is needed: signers are identified by nodeID, and `step` checks their membership. Messages of future
/// heights can therefore be verified too.
///
/// # Errors
///
/// Fails if a signature is invalid, or a proof is unordered or does not belong to the message.
pub fn verify_message(
    message: Message,
    suite: &dyn Suite,
    domains: impl Into<Domains>,
) -> Result<Verified, VerifyError> {
    let check = Verifier {
        suite,
        domains: domains.into(),
    };
    match &message {
        Message::Vote(vote) => check.signature("vote", vote.slot, vote.phase, vote.block, &vote.by)?,
        Message::Proposal(proposal) => check.proposal(proposal)?,
        Message::RoundChange(message) => check.round_change_message(message)?,
        Message::Committed(committed) => {
            check.certificate("commit certificate", Phase::Commit, &committed.certificate)?;
        }
    }
    Ok(Verified::new(message))
}

struct Verifier<'a> {
    suite: &'a dyn Suite,
    domains: Domains,
}

impl Verifier<'_> {
    fn digest(&self, Slot { height, view }: Slot, phase: Phase, subject: B256) -> B256 {
        Tag {
            genesis: self.domains.at(height, self.suite.hash_fn()),
            height,
            view,
            phase,
            subject,
        }
        .digest(self.suite.hash_fn())
    }

    fn signed(&self, what: &'static str, slot: Slot, digest: &B256, by: &SignedBy) -> Result<(), VerifyError> {
        let Slot { height, view } = slot;
        self.suite
            .verify_node(by.sealer.as_bytes(), digest, &by.signature)
            .map_err(|_| VerifyError::Signature {
                what,
                height,
                view,
                sealer: Box::new(by.sealer),
            })
    }

    fn signature(
        &self,
        what: &'static str,
        slot: Slot,
        p: Phase,
        block: B256,
        by: &SignedBy,
    ) -> Result<(), VerifyError> {
        self.signed(what, slot, &self.digest(slot, p, block), by)
    }

    fn certificate(&self, what: &'static str, phase: Phase, certificate: &VoteCertificate) -> Result<(), VerifyError> {
        let slot @ Slot { height, view } = certificate.slot;
        // A prepared certificate must not pass as a commit certificate.
        if certificate.phase != phase {
            return Err(VerifyError::Foreign { what, height, view });
        }
        if !certificate.is_ordered() {
            return Err(VerifyError::Unordered { what, height, view });
        }
        let digest = self.digest(slot, phase, certificate.block);
        certificate
            .votes
            .iter()
            .try_for_each(|by| self.signed(what, slot, &digest, by))
    }

    fn round_change(&self, change: &RoundChange) -> Result<(), VerifyError> {
        let subject = change.subject(self.suite.hash_fn());
        self.signature("round change", change.slot, Phase::RoundChange, subject, &change.by)
    }

    fn round_change_message(&self, message: &RoundChangeMessage) -> Result<(), VerifyError> {
        let what = "prepared certificate";
        let change = &message.change;
        let Slot { height, view } = change.slot;
        self.round_change(change)?;
        if let Some(certificate) = &message.certificate {
            let claimed = change.claim.is_some_and(|claim| {
                certificate.slot
                    == Slot {
                        height,
                        view: claim.view,
                    }
                    && certificate.block == claim.block
            });
            if !claimed {
                return Err(VerifyError::Foreign { what, height, view });
            }
            self.certificate(what, Phase::Prepare, certificate)?;
        }
        match &message.candidate {
            Some(candidate) if candidate.height != height => Err(VerifyError::Foreign {
                what: "block",
                height,
                view,
            }),
            _ => Ok(()),
        }
    }

    fn proposal(&self, proposal: &Proposal) -> Result<(), VerifyError> {
        let slot @ Slot { height, view } = proposal.slot();
        let block = proposal.candidate.hash;
        self.signature("proposal", slot, Phase::Propose, block, &proposal.by)?;
        if !proposal.round_changes.is_sorted_by(|a, b| a.by.sealer < b.by.sealer) {
            return Err(VerifyError::Unordered {
                what: "round changes",
                height,
                view,
            });
        }
        // Round changes of another round have valid signatures too, and could be replayed to hide a newer lock.
        if proposal.round_changes.iter().any(|change| change.slot != slot) {
            return Err(VerifyError::Foreign {
                what: "round change",
                height,
                view,
            });
        }
        proposal
            .round_changes
            .iter()
            .try_for_each(|change| self.round_change(change))?;
        if let Some(certificate) = &proposal.certificate {
            if certificate.slot.height != height || certificate.slot.view >= view || certificate.block != block {
                return Err(VerifyError::Foreign {
                    what: "prepared certificate",
                    height,
                    view,
                });
            }
            self.certificate("prepared certificate", Phase::Prepare, certificate)?;
        }
        Ok(())
    }
}
