//! Decides which recovery a node votes under, and which it accepts in imported blocks (spec/governance.md 5). A
//! *recovery* is a document, signed by the committee, that restarts a group from a given block with new sealers.
//!
//! The signatures stay valid for ever, even on a document that the committee later abandoned, and whoever has that
//! document can build a branch on it. No block shows which branch the group took. A node therefore accepts only a
//! recovery that its own administrator has installed (ADR 0016).

use std::cmp::Ordering;

use alloy_primitives::B256;
use althing_crypto::HashFn;
use althing_types::Recovery;

/// The inputs from which a node decides whether a quorum-recovery document applies to its next block.
#[derive(Clone, Debug)]
pub struct RecoveryInputs<'a> {
    /// The height of the newest block.
    pub head: u64,
    /// The quorum-recovery document that the administrator has installed for this ledger, if any.
    pub installed: Option<&'a Recovery>,
    /// The reason why the installed quorum-recovery document is invalid in the state after the newest block, if it is.
    /// It is read only if the document names that block's height.
    pub fault: Option<String>,
    /// The digest of the quorum-recovery document that the vote log records for the next height.
    pub adopted: Option<B256>,
    pub hash: HashFn,
}

/// The status of the quorum-recovery document that is installed on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Adoption {
    /// No quorum-recovery document is installed.
    Absent,
    /// The ledger has not yet reached the block from which the quorum-recovery document restarts the chain.
    Pending,
    /// The quorum-recovery document applies now: the node must write it to the vote log, and decide the next height
    /// under it.
    Due,
    /// The quorum-recovery document is in the vote log, and the node is deciding the next height under it.
    Adopted,
    /// The ledger is already beyond the block from which the quorum-recovery document restarts the chain.
    Past,
    /// The quorum-recovery document is not applied, for the given reason.
    Refused(String),
}

/// The reason why a peer's block is not imported: the block and this node disagree about a recovery from quorum loss.
/// The peer may be honest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherBranch {
    /// The block lacks the quorum-recovery document with this digest, which the node requires at that height.
    Without(B256),
    /// The block carries the quorum-recovery document with this digest, which is neither the installed document nor one
    /// of the earlier recoveries that it lists.
    NotInstalled(B256),
}

impl OtherBranch {
    /// Checks that a block carries exactly the quorum-recovery document that is required at its height. Both arguments
    /// are digests, and `None` means no recovery.
    pub fn check(required: Option<B256>, carried: Option<B256>) -> Result<(), Self> {
        match (required, carried) {
            (Some(required), _) if carried != Some(required) => Err(Self::Without(required)),
            (None, Some(carried)) => Err(Self::NotInstalled(carried)),
            _ => Ok(()),
        }
    }
}

impl RecoveryInputs<'_> {
    /// Returns whether the installed quorum-recovery document applies at the newest block, or why it does not.
    pub fn adoption(&self) -> Adoption {
        let Some(installed) = self.installed else {
            return Adoption::Absent;
        };
        match (self.head.cmp(&installed.height), self.adopted) {
            (Ordering::Less, _) => Adoption::Pending,
            (Ordering::Greater, _) => Adoption::Past,
            (_, Some(adopted)) if adopted == installed.digest(self.hash) => Adoption::Adopted,
            // The node may have voted under the adopted recovery, and only the committee can declare that one
            // abandoned.
            (_, Some(adopted)) if installed.replaces != Some(adopted) => Adoption::Refused(format!(
                "this node follows recovery {adopted} from the same block already; it accepts a different recovery only if the new \
                 document names that digest in [recovery] replaces"
            )),
            _ => self.fault.clone().map_or(Adoption::Due, Adoption::Refused),
        }
    }

    /// Checks that a peer's next block carries the quorum-recovery document that this node expects there, or none if it
    /// expects none. `carried` is the digest of the block's recovery. The caller verifies the block and the recovery
    /// itself.
    pub fn check_import(&self, carried: Option<B256>) -> Result<(), OtherBranch> {
        OtherBranch::check(self.vouched_for().or(self.adopted), carried)
    }

    /// Returns the digest of the quorum-recovery document that the next block must carry, according to the document
    /// that the administrator has installed. It takes precedence over the one in the vote log, which may have been
    /// replaced while this node was down.
    fn vouched_for(&self) -> Option<B256> {
        let installed = self.installed?;
        if self.adoption() == Adoption::Due {
            return Some(installed.digest(self.hash));
        }
        let next = self.head.saturating_add(1);
        let earlier = installed.earlier.iter().find(|earlier| earlier.height == next);
        earlier.map(|earlier| earlier.digest)
    }
}

#[cfg(test)]
mod tests {
    use althing_types::{GroupId, NodeId, SealerSet};

    use super::*;
    use crate::RecoveredHeight;

    const FIRST: B256 = B256::repeat_byte(1);
    const OTHER: B256 = B256::repeat_byte(2);

    fn hash(bytes: &[u8]) -> B256 {
        alloy_primitives::keccak256(bytes)
    }

    /// From block 20 of a chain whose block 11 carries `FIRST`.
    fn second() -> Recovery {
        Recovery {
            genesis: B256::ZERO,
            group: GroupId::try_from(1).unwrap(),
            height: 20,
            block: B256::ZERO,
            replaces: None,
            incarnations: vec![],
            earlier: vec![RecoveredHeight {
                height: 11,
                digest: FIRST,
            }],
            sealers: SealerSet::new(vec![NodeId::new([1; 64])]),
            signatures: vec![],
        }
    }

    fn recovery_inputs(head: u64, installed: Option<&Recovery>, adopted: Option<B256>) -> RecoveryInputs<'_> {
        RecoveryInputs {
            head,
            installed,
            fault: None,
            adopted,
            hash,
        }
    }

    #[test]
    fn recovery_is_not_crossed_when_it_is_not_installed() {
        let second = second();
        for (head, installed) in [(10, None), (9, Some(&second)), (30, Some(&second))] {
            let inputs = recovery_inputs(head, installed, None);
            assert_eq!(inputs.check_import(Some(FIRST)), Err(OtherBranch::NotInstalled(FIRST)));
            assert_eq!(inputs.check_import(None), Ok(()));
        }
    }

    #[test]
    fn newest_document_selects_the_branch_at_every_recovery() {
        let second = second();
        for (head, adopted, digest) in [
            (10, None, FIRST),
            (10, Some(OTHER), FIRST),
            (20, None, second.digest(hash)),
        ] {
            let inputs = recovery_inputs(head, Some(&second), adopted);
            assert_eq!(inputs.check_import(Some(digest)), Ok(()));
            for carried in [None, Some(OTHER)] {
                assert_eq!(inputs.check_import(carried), Err(OtherBranch::Without(digest)));
            }
        }
    }

    #[test]
    fn invalid_document_has_no_effect() {
        let second = second();
        let inputs = RecoveryInputs {
            fault: Some("unsigned".to_owned()),
            ..recovery_inputs(20, Some(&second), None)
        };
        assert_eq!(inputs.adoption(), Adoption::Refused("unsigned".to_owned()));
        assert_eq!(inputs.check_import(None), Ok(()));
    }

    #[test]
    fn adopted_recovery_binds_until_a_document_replaces_it() {
        let silent = second();
        for installed in [None, Some(&silent)] {
            let inputs = recovery_inputs(20, installed, Some(OTHER));
            assert_ne!(inputs.adoption(), Adoption::Due);
            assert_eq!(inputs.check_import(Some(OTHER)), Ok(()));
            assert_eq!(inputs.check_import(None), Err(OtherBranch::Without(OTHER)));
        }
        let replacing = Recovery {
            replaces: Some(OTHER),
            ..silent
        };
        assert_eq!(
            recovery_inputs(20, Some(&replacing), Some(OTHER)).adoption(),
            Adoption::Due
        );
    }

    #[test]
    fn recovery_is_adopted_once_the_vote_log_records_it() {
        let second = second();
        let adoption = |adopted| recovery_inputs(20, Some(&second), adopted).adoption();
        assert_eq!(adoption(None), Adoption::Due);
        assert_eq!(adoption(Some(second.digest(hash))), Adoption::Adopted);
    }
}
