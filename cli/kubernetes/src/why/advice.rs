//! Maps the reason of a status condition to its remedy, and to the party that must act next.

use althing_operator::plan::disruption::Rule;
use althing_operator::status::Reason;

/// The party that must act next to resolve an unhealthy status condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextActor {
    /// The operator resolves the condition in the course of normal reconciliation.
    Operator,
    /// The operator retries the failed step with increasing delays.
    OperatorWithBackoff,
    /// Kubernetes retries the failed step with increasing delays.
    Kubernetes,
    /// The user must correct something, after which the operator continues automatically.
    User,
    /// Other agencies must vote or send their signed bundle of certificates and addresses.
    OtherAgencies,
    /// No action is pending.
    Idle,
}

impl NextActor {
    /// Returns the sentence that tells the user when the next attempt will be made.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Operator => {
                "automatically: the operator reconciles at every change, and every 5 s while something waits"
            }
            Self::OperatorWithBackoff => "automatically: the operator retries, after 1 s at first, after 5 min at most",
            Self::Kubernetes => "automatically: Kubernetes retries with growing pauses, after 17 min at most",
            Self::User => "automatically, within 10 s of the correction",
            Self::OtherAgencies => "automatically, when the missing votes or the other agency's facts arrive",
            Self::Idle => "nothing waits",
        }
    }
}

/// The remedy for an unhealthy status condition, and the party that acts next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Advice {
    pub unblock: &'static str,
    pub next: NextActor,
}

/// Returns the advice for the `reason` string of a status condition. For an unknown reason, the advice refers the user
/// to the condition's message.
pub(crate) fn advice(reason: &str) -> Advice {
    known(reason).map_or(
        Advice {
            unblock: "the message says what is missing",
            next: NextActor::Operator,
        },
        of,
    )
}

/// Parses the `reason` string of an unhealthy status condition. Returns `None` if it is unknown, for example because a
/// newer operator wrote it.
pub(crate) fn known(reason: &str) -> Option<Reason> {
    REASONS.into_iter().find(|known| known.as_str() == reason)
}

/// Every reason that can appear in an unhealthy status condition, and `PartlyApplied`.
const REASONS: [Reason; 74] = [
    Reason::PartlyApplied,
    Reason::UpgradeStopped,
    Reason::Forked,
    Reason::ConsensusStalled,
    Reason::SnapshotNotLoaded,
    Reason::Joining,
    Reason::VotedOut,
    Reason::VolumeDeleted,
    Reason::BoughtElsewhere,
    Reason::NoQuorum,
    Reason::Progressing,
    Reason::ReferenceMissing,
    Reason::DependencyNotReady,
    Reason::InvalidSpec,
    Reason::KeyMissing,
    Reason::SignerUnavailable,
    Reason::AwaitingKeyBackup,
    Reason::KeyBackupFailed,
    Reason::RestoreRequired,
    Reason::KeyUnreadable,
    Reason::KeyMismatch,
    Reason::CertificateInvalid,
    Reason::AttestationInvalid,
    Reason::AttestationMissing,
    Reason::CertificateExpired,
    Reason::AwaitingCertificate,
    Reason::GenesisHashDiffers,
    Reason::GenesisUnconfirmed,
    Reason::CheckpointDisputed,
    Reason::GenesisRecordDiffers,
    Reason::DisruptionBlocked,
    Reason::NotRunning,
    Reason::NotInSync,
    Reason::NoFaultTolerated,
    Reason::SealersDown,
    Reason::NotRunHere,
    Reason::GroupUndeclared,
    Reason::Halted,
    Reason::Moving,
    Reason::TakingOver,
    Reason::StoreUnavailable,
    Reason::StoreRefused,
    Reason::Fenced,
    Reason::BackupPending,
    Reason::BackupFailed,
    Reason::BackupOverdue,
    Reason::RestoreFailed,
    Reason::NotDeployed,
    Reason::AwaitingAccount,
    Reason::NotPermitted,
    Reason::Deficit,
    Reason::Unreconciled,
    Reason::UnsafeGroup,
    Reason::WrongContracts,
    Reason::WrongEndpoints,
    Reason::EndpointsFail,
    Reason::NotASigner,
    Reason::NoGas,
    Reason::TransfersStuck,
    Reason::FalseSignature,
    Reason::ImageCannotBePulled,
    Reason::VolumeCannotBind,
    Reason::PodRefused,
    Reason::PodCannotStart,
    Reason::ContainerCrashes,
    Reason::Unschedulable,
    Reason::NameTaken,
    Reason::ApplyRefused,
    Reason::ChainDiffers,
    Reason::PermissionDiffers,
    Reason::RecoveryMissing,
    Reason::RevocationWaits,
    Reason::RolloverWaits,
    Reason::NotObserved,
];

/// Returns the general remedy when the safety rule `rule` blocks a node's restart. The nodes and groups concerned are
/// named in the condition's message instead.
pub(crate) const fn rule_remedy(rule: Rule) -> &'static str {
    match rule {
        Rule::SuccessorFirst => "remove the cause that would keep its new pod from starting",
        Rule::OneAtATime => "wait until the other node is back",
        Rule::InSyncFirst => "wait until the named node is in sync, or repair it",
        Rule::NewImageProvenFirst => {
            "wait until one node has run the new image for its canary period, or correct the image"
        }
        Rule::UpgradeStopped => "go back to the former image, or try the new one again",
        Rule::QuorumFirst => "bring back the sealers that are down, or set spec.local.pauseUntil on the Group",
        Rule::AnnouncedPauseOnly => "set spec.local.pauseUntil on the Group",
        Rule::LeaseFirst => "wait until the chain grants the lease (docs/operations/restarts.md)",
        Rule::GroupUndeclared => "apply the group's manifest again",
    }
}

fn of(reason: Reason) -> Advice {
    use NextActor::{Idle, Kubernetes, Operator, OperatorWithBackoff, OtherAgencies, User};
    let (unblock, next) = match reason {
        Reason::Progressing => ("nothing: it is being worked on", Operator),
        Reason::ReferenceMissing => ("apply the object that is named, or correct the name", Operator),
        Reason::DependencyNotReady => ("make the named object ready; kubectl althing why explains it", Operator),
        Reason::InvalidSpec => (
            "correct the field that is named and apply the manifest again; a new object whose field is immutable is deleted first",
            User,
        ),
        Reason::KeyUnreadable => (
            "correct the Secret as the message says; if it has lost the key of applications, administrators or a \
             channel, delete the Secret, then restore it or let it be made again",
            User,
        ),
        Reason::KeyMissing | Reason::KeyMismatch => ("put the Secret with the first key back from a backup", User),
        Reason::SignerUnavailable => (
            "correct spec.hsm, its Secret or the HSM, as the message says (docs/operations/hsm.md)",
            OperatorWithBackoff,
        ),
        Reason::AwaitingKeyBackup => (
            "wait, unless the Consortium's condition KeysBackedUp is false",
            Operator,
        ),
        Reason::KeyBackupFailed => (
            "correct the Consortium's spec.backup, its Secret or the target (docs/operations/backup.md)",
            OperatorWithBackoff,
        ),
        Reason::RestoreRequired => ("restore the keys as the message says (docs/operations/backup.md)", User),
        Reason::CertificateInvalid => ("correct the certificate that is named", User),
        Reason::AttestationInvalid | Reason::AttestationMissing => {
            ("take the agency's bundle again, from the agency itself", User)
        }
        Reason::CertificateExpired => (
            "make its issuer ready: certificates are renewed before they expire",
            Operator,
        ),
        Reason::AwaitingCertificate => (
            "after `join`, send the application, then `accept` the welcome; else give status.certificateSigningRequest of the agency to the registrar, and put the answer into spec.certificate",
            OtherAgencies,
        ),
        Reason::GenesisHashDiffers => (
            "compare spec.genesis and the Consortium's spec.chainId with the other agencies' field by field",
            User,
        ),
        Reason::GenesisUnconfirmed => (
            "have the named agencies apply the same Group; if no node of theirs is connected, import their bundles, or compare the hash and pin it: spec.genesis.hash",
            OtherAgencies,
        ),
        Reason::GenesisRecordDiffers => (
            "make spec.genesis match the recorded genesis, which stays in force",
            User,
        ),
        Reason::DisruptionBlocked => ("follow the message", Operator),
        Reason::UpgradeStopped => (rule_remedy(Rule::UpgradeStopped), User),
        Reason::NotRunning => ("check the status and events of its pod", Operator),
        Reason::NotInSync => (
            "bring back the members that are not connected, or retire this node if it is revoked; a node that is behind catches up; for a sealer that abstains, follow its message",
            Operator,
        ),
        Reason::ChainDiffers | Reason::PermissionDiffers => (
            "cast a vote of yours that is missing (kubectl althing vote), or wait for the other votes and for the precondition of the next step; a change number that is stale or too early has to be corrected",
            OtherAgencies,
        ),
        Reason::RecoveryMissing => (
            "put the output of kubectl althing recover GROUP --recorded into spec.recovery of the Group, and keep it there",
            User,
        ),
        Reason::RevocationWaits => (
            "have the group vote: spec.agreed.members of the Group takes the sealer out; spec.revocations.force cuts it off at once",
            OtherAgencies,
        ),
        Reason::RolloverWaits => (
            "bring the nodes that are named back, or have their agencies copy the registrar's status.trusted; \
             spec.trust.waivers names an agency that is not waited for",
            OtherAgencies,
        ),
        Reason::BoughtElsewhere => (
            "have the next chain certificate issued (docs/operations/rotate.md)",
            User,
        ),
        Reason::VolumeDeleted => (
            "set the reclaim policy of its volume to Retain, and continue as docs/operations/lost.md says",
            User,
        ),
        Reason::VotedOut => (
            "if that was agreed, give the node role Free in spec.agreed.members; else ask the other agencies, whose votes alone bring it back (docs/operations/changes.md)",
            OtherAgencies,
        ),
        Reason::NoQuorum => (
            "bring the named sealers back in sync; if they are lost for good: kubectl althing recover. If they abstain because their \
             disks are new, add --restored. A new group in a restored namespace needs spec.local.startAtBlock0 instead \
             (docs/operations/ledger-backups.md)",
            Operator,
        ),
        Reason::Forked => (
            "stop the clients, call the other agencies and follow docs/operations/fork.md; until then vote no node out and delete no volume",
            User,
        ),
        Reason::SnapshotNotLoaded => (
            "one agency runs kubectl althing state load FILE --group NAME (docs/operations/moving-state.md)",
            User,
        ),
        Reason::ConsensusStalled => (
            "run kubectl althing doctor, and ask the other agencies to do so: a sealer that is connected does not vote, or the network links are too slow",
            Operator,
        ),
        Reason::Joining => (
            "have the committee vote the node in (docs/operations/changes.md); it then catches up",
            OtherAgencies,
        ),
        Reason::NoFaultTolerated => ("add sealers if the group must continue while one is down", User),
        Reason::SealersDown => ("bring back the sealers that are down, or call their agencies", Operator),
        Reason::NotRunHere => (
            "if an own node is a member, give it its role in spec.agreed.members; else ask a member for the group's state",
            User,
        ),
        Reason::GroupUndeclared => (
            "apply the group's manifest again; if the group is to end here, annotate the ConfigMap GROUP-genesis althing.dev/ended=true",
            User,
        ),
        Reason::Halted => (
            "after a full disk, raise spec.storage.size: the group resumes by itself, as it does when an awaited data key comes. Remove any other cause that is named, then kubectl rollout \
             restart its StatefulSet: it starts again with its data. Where the data are damaged, read docs/operations/lost.md before the volume is deleted",
            User,
        ),
        Reason::CheckpointDisputed => (
            "ask a member that you trust for its group.N.checkpoint, and put it into spec.local.checkpoint of the Group",
            User,
        ),
        Reason::Moving => (
            "wait, and keep volume, database and spec.storage.connection until the move has ended; a pending restart comes first",
            Operator,
        ),
        Reason::TakingOver => ("wait: a new pod would begin the copy again", Operator),
        Reason::StoreUnavailable => (
            "bring the database server back, free space on it, or correct the address in the Secret; the node resumes by itself. Keep its pod",
            User,
        ),
        Reason::StoreRefused => (
            "correct the Secret or the server's settings as the message says; a changed Secret takes up to two minutes to reach the pod",
            User,
        ),
        Reason::Fenced => (
            "find the other process that has this node's key and database, and end one of the two (docs/operations/alerts.md#althingstorefenced)",
            User,
        ),
        Reason::BackupPending => ("wait for the first backup; a pending restart comes first", Operator),
        Reason::BackupFailed | Reason::BackupOverdue => (
            "remove the cause, then run kubectl althing backup now (docs/operations/ledger-backups.md)",
            User,
        ),
        Reason::RestoreFailed => (
            "correct spec.backup, its Secret or the target; the node tries again within two minutes (docs/operations/ledger-backups.md)",
            User,
        ),
        Reason::NotDeployed => (
            "run kubectl althing bridge deploy, and put the addresses that it prints into spec.contracts",
            User,
        ),
        Reason::AwaitingAccount => (
            "ask that agency for status.signers of its Bridge, and put the account into spec.signers",
            OtherAgencies,
        ),
        Reason::NotPermitted => (
            "have the committee add the entry that is named to spec.agreed.permissions of the Group",
            OtherAgencies,
        ),
        Reason::Deficit => (
            "call the other agencies, and follow docs/operations/alerts.md#althingbridgedeficit",
            User,
        ),
        Reason::Unreconciled => (
            "compare both sides with the other agencies, then raise spec.reconciled as the message says",
            OtherAgencies,
        ),
        Reason::UnsafeGroup => (
            "vote for sealers and seats until no agency can fork the group or decide a vote alone (docs/bridge.md#requirements)",
            OtherAgencies,
        ),
        Reason::WrongContracts => (
            "compare spec.contracts and spec.token with the output of the deployment",
            User,
        ),
        Reason::WrongEndpoints => (
            "correct the Secret or spec.foreign.chainId; a changed Secret takes up to two minutes to reach the pod",
            User,
        ),
        Reason::EndpointsFail => ("bring the endpoints back, or replace them in the Secret", User),
        Reason::NotASigner => (
            "have enough of the present signers declare the same spec.signers",
            OtherAgencies,
        ),
        Reason::NoGas => ("send coins of the foreign chain to the account that is named", User),
        Reason::TransfersStuck => (
            "follow the message; kubectl althing bridge status lists the transfers",
            User,
        ),
        Reason::FalseSignature => (
            "ask the agency that is named; if its key is stolen, remove it from spec.signers",
            OtherAgencies,
        ),
        Reason::ImageCannotBePulled => ("correct spec.image, or push the image", OperatorWithBackoff),
        Reason::VolumeCannotBind => (
            "check the claim's events, its storage class and the machine of its volume",
            OperatorWithBackoff,
        ),
        Reason::PodCannotStart => ("repair the named volume, Secret or network", Kubernetes),
        Reason::PodRefused => (
            "follow the end of the message, which fits the quota or policy that has refused the pod",
            Kubernetes,
        ),
        Reason::ContainerCrashes => ("kubectl logs of its pod says why", OperatorWithBackoff),
        Reason::Unschedulable => (
            "uncordon or add a machine, make room, or ask for less: spec.resources, spec.template.sealersApart",
            OperatorWithBackoff,
        ),
        Reason::NameTaken => (
            "remove the other object, or give this one another name",
            OperatorWithBackoff,
        ),
        Reason::ApplyRefused => (
            "correct the field that is named, or the policy that refused it",
            OperatorWithBackoff,
        ),
        Reason::NotObserved => (
            "see whether an operator watches this namespace and reaches its pods",
            Operator,
        ),
        Reason::PartlyApplied => (
            "take the step that the message names, or remove the cause that it gives",
            User,
        ),
        Reason::Done
        | Reason::NotStalled
        | Reason::Suspended
        | Reason::CertificatesCurrent
        | Reason::BackedUp
        | Reason::InSync
        | Reason::FaultsTolerated
        | Reason::WellKnownKey
        | Reason::SealersShareStore
        | Reason::SealersShareMachine => ("nothing", Idle),
    };
    Advice { unblock, next }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_that_may_stand_in_the_way_has_its_own_advice() {
        for reason in REASONS {
            let found = advice(reason.as_str());
            assert_ne!(found.next, NextActor::Idle, "{reason:?}");
            assert!(found.unblock.len() > 10, "{reason:?}");
        }
        assert_eq!(advice("SomethingNew").unblock, "the message says what is missing");
    }

    #[test]
    fn new_group_without_a_quorum_is_not_only_sent_to_a_recovery() {
        assert!(advice("NoQuorum").unblock.contains("startAtBlock0"));
    }

    #[test]
    fn damaged_replaceable_key_is_deleted_before_a_restore() {
        assert!(
            advice("KeyUnreadable")
                .unblock
                .contains("delete the Secret, then restore")
        );
    }
}
