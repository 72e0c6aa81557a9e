//! Maps the reason of a status condition to its remedy.

use althing_planner::health::status::Reason;
use althing_planner::restarts::Rule;

/// Returns the remedy for the `reason` string of a status condition. For an unknown reason, it refers the user to the
/// condition's message.
pub(crate) fn remedy(reason: &str) -> &'static str {
    known(reason).map_or("the message says what is missing", of)
}

/// Parses the `reason` string of an unhealthy status condition. Returns `None` if it is unknown, for example because a
/// newer operator wrote it.
pub(crate) fn known(reason: &str) -> Option<Reason> {
    REASONS.into_iter().find(|known| known.as_str() == reason)
}

/// Every reason that can appear in an unhealthy status condition, and `PartlyApplied`.
const REASONS: [Reason; 77] = [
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
    Reason::NamespaceCopied,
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
    Reason::RevocationUnconfirmed,
    Reason::RevocationForced,
    Reason::RolloverWaits,
    Reason::NotObserved,
];

/// Returns the general remedy when the safety rule `rule` blocks a node's restart. The nodes and groups concerned are
/// named in the condition's message instead.
pub(crate) const fn rule_remedy(rule: Rule) -> &'static str {
    match rule {
        Rule::SuccessorFirst => "remove the cause that would keep its new pod from starting",
        Rule::OneAtATime => {
            "wait until the other node that is down or restarting is back; if a node was evicted and still has spec.allowEviction, remove that field"
        }
        Rule::InSyncFirst => "wait until the named node is in sync, or repair it",
        Rule::NewImageProvenFirst => {
            "wait until one node has run the new image for its canary period, or correct the image"
        }
        Rule::UpgradeStopped => "go back to the former image, or try the new one again",
        Rule::QuorumFirst => "bring back the sealers that are down, or set spec.local.pauseUntil on the Group",
        Rule::AnnouncedPauseOnly => "set spec.local.pauseUntil on the Group",
        Rule::LeaseFirst => "wait until the chain grants the restart lease (docs/guides/upgrade.md)",
        Rule::GroupUndeclared => "apply the group's manifest again",
    }
}

fn of(reason: Reason) -> &'static str {
    match reason {
        Reason::Progressing => "nothing: it is being worked on",
        Reason::ReferenceMissing => "apply the object that is named, or correct the name",
        Reason::DependencyNotReady => "make the named object ready; see the finding about it",
        Reason::InvalidSpec => {
            "correct the field that is named and apply the manifest again; if the field is immutable and the object is new, delete the \
             object first"
        }
        Reason::KeyUnreadable => {
            "correct the Secret as the message says; if the lost key is that of applications, administrators or a channel, delete the \
             Secret, then restore it or let the operator generate a new key"
        }
        Reason::KeyMissing | Reason::KeyMismatch => "restore the Secret with the original key from a backup",
        Reason::SignerUnavailable => {
            "correct spec.hsm, its Secret or the HSM, as the message says (docs/guides/hsm.md)"
        }
        Reason::AwaitingKeyBackup => "wait, unless the Consortium's condition KeysBackedUp is false",
        Reason::KeyBackupFailed => {
            "correct the Consortium's spec.backup, its Secret or the target (docs/guides/backup.md)"
        }
        Reason::NamespaceCopied => "delete this copy, unless the original is lost (docs/guides/drills.md)",
        Reason::RestoreRequired => "restore the keys as the message says (docs/guides/disaster-recovery.md)",
        Reason::CertificateInvalid => "correct the certificate that is named",
        Reason::AttestationInvalid | Reason::AttestationMissing => {
            "get a new bundle directly from that agency, and import it"
        }
        Reason::CertificateExpired => "make the certificate's issuer ready, so that the certificate can be renewed",
        Reason::AwaitingCertificate => {
            "if you ran `join`, send its application file to the inviting agency, then run `accept` on the welcome file that you get \
             back; otherwise give status.certificateSigningRequest of the agency to the registrar, and put the signed certificate into \
             spec.certificate"
        }
        Reason::GenesisHashDiffers => {
            "compare spec.genesis and the Consortium's spec.chainId with the other agencies' field by field"
        }
        Reason::GenesisUnconfirmed => {
            "have the named agencies apply the same Group; if no node of theirs is connected, import their bundles, or compare the \
             genesis hash with theirs and pin it in spec.genesis.hash"
        }
        Reason::GenesisRecordDiffers => "make spec.genesis match the recorded genesis, which stays in force",
        Reason::DisruptionBlocked => "follow the message",
        Reason::UpgradeStopped => rule_remedy(Rule::UpgradeStopped),
        Reason::NotRunning => "check the status and events of its pod",
        Reason::NotInSync => {
            "bring back the members that are not connected, or retire this node if it is revoked; a node that is behind catches up by \
             itself; if the node abstains from voting, do what the condition's message says"
        }
        Reason::ChainDiffers | Reason::PermissionDiffers => {
            "cast your vote if it is missing (kubectl althing vote), or wait for the other votes and for whatever else the message names; \
             if the message says that an entry's change number is wrong, correct it in the manifest"
        }
        Reason::RecoveryMissing => {
            "put the output of kubectl althing recover GROUP --recorded into spec.recovery of the Group, and keep it there"
        }
        Reason::RevocationWaits => {
            "have the committee vote the revoked sealer out through spec.agreed.members of the Group, or set spec.forceRevocations to \
             disconnect it at once, at the cost that the message states"
        }
        Reason::RevocationForced => {
            "have the committee vote the revoked sealer out through spec.agreed.members of the Group, or remove spec.forceRevocations \
             to reconnect it"
        }
        Reason::RevocationUnconfirmed => {
            "wait two minutes for the kubelet to update the named nodes' files; if a node still has not confirmed, read its log, or stop it \
             with spec.suspend"
        }
        Reason::RolloverWaits => {
            "bring the named nodes back, or have their agencies trust the certificates in the registrar's status.trusted; to continue the \
             rollover without an agency, list it in spec.trust.waivers"
        }
        Reason::BoughtElsewhere => "have the next chain certificate issued (docs/guides/keys.md)",
        Reason::VolumeDeleted => {
            "set the reclaim policy of its volume to Retain, and continue as docs/guides/disaster-recovery.md says"
        }
        Reason::VotedOut => {
            "if that was agreed, give the node the role Free in spec.agreed.members; otherwise ask the other agencies, because only their \
             votes can make it a member again (docs/guides/members.md)"
        }
        Reason::NoQuorum => {
            "bring the named sealers back in sync; if they are lost for good, run kubectl althing recover. If they abstain because their \
             disks are new, add --restored. A new group in a restored namespace needs kubectl althing namespace start-group instead \
             (docs/guides/disaster-recovery.md)"
        }
        Reason::Forked => {
            "stop the clients, call the other agencies and follow docs/guides/quorum-recovery.md; until then, do not vote any node out or \
             delete any volume"
        }
        Reason::SnapshotNotLoaded => {
            "have one agency run kubectl althing state load FILE --group NAME (docs/guides/import-state.md)"
        }
        Reason::ConsensusStalled => {
            "run kubectl althing doctor, and ask the other agencies to do so: a sealer that is connected does not vote, or the network links are too slow"
        }
        Reason::Joining => "have the committee vote the node in (docs/guides/members.md); it then catches up",
        Reason::NoFaultTolerated => "add sealers if the group must continue while one is down",
        Reason::SealersDown => "bring back the sealers that are down, or call their agencies",
        Reason::NotRunHere => {
            "if one of your nodes is a member, list it with its role in spec.agreed.members; otherwise ask a member agency about the \
             group's state"
        }
        Reason::GroupUndeclared => {
            "apply the group's manifest again; to stop running the group in this namespace instead, annotate the ConfigMap GROUP-genesis \
             with althing.dev/ended=true"
        }
        Reason::Halted => {
            "if the disk is full, raise spec.storage.size; the group then resumes by itself, as it does when a missing encryption key \
             arrives. For any other cause, remove it and run kubectl rollout restart on the node's StatefulSet, which keeps the data. If \
             the data is damaged, read docs/guides/disaster-recovery.md before you delete the volume"
        }
        Reason::CheckpointDisputed => {
            "ask a member that you trust for its group.N.checkpoint, and put it into spec.local.checkpoint of the Group"
        }
        Reason::Moving => {
            "wait, and keep the volume, the database and spec.storage.connection until the ledgers have been moved; if a restart of the \
             node is pending, the move begins after it"
        }
        Reason::TakingOver => {
            "wait, and do not delete the pod: a new pod would start copying the state from the database all over again"
        }
        Reason::StoreUnavailable => {
            "bring the database server back, free space on it, or correct the address in the Secret; the node resumes by itself. Do not \
             delete its pod"
        }
        Reason::StoreRefused => {
            "correct the Secret or the server's settings as the message says; a changed Secret takes up to two minutes to reach the pod"
        }
        Reason::Fenced => {
            "find the other process that has this node's key and database, and end one of the two (docs/reference/alerts.md#althingstorefenced)"
        }
        Reason::BackupPending => {
            "wait for the first backup; if a restart of the node is pending, the backup begins after it"
        }
        Reason::BackupFailed | Reason::BackupOverdue => {
            "remove the cause, then run kubectl althing backup now (docs/guides/backup.md)"
        }
        Reason::RestoreFailed => {
            "correct spec.backup, its Secret or the target; the node tries again within two minutes (docs/guides/backup.md)"
        }
        Reason::NotDeployed => {
            "run kubectl althing bridge deploy, and put the addresses that it prints into spec.contracts"
        }
        Reason::AwaitingAccount => {
            "ask that agency for the account that the message names, and put it into spec.signers"
        }
        Reason::NotPermitted => {
            "have the committee add the entry that is named to spec.agreed.permissions of the Group"
        }
        Reason::Deficit => "call the other agencies, and follow docs/reference/alerts.md#althingbridgedeficit",
        Reason::Unreconciled => {
            "compare the transfers on both chains together with the other agencies, then have the owners resume the bridge"
        }
        Reason::UnsafeGroup => {
            "change the sealers and committee seats by vote until no agency can fork the group or decide a vote alone \
             (docs/add-ons/bridge.md)"
        }
        Reason::WrongContracts => "compare spec.contracts and spec.token with the output of the deployment",
        Reason::WrongEndpoints => {
            "correct the Secret or spec.foreign.chainId; a changed Secret takes up to two minutes to reach the pod"
        }
        Reason::EndpointsFail => "bring the endpoints back, or replace them in the Secret",
        Reason::NotASigner => "have every agency declare the same spec.signers, and the owners sign that change",
        Reason::NoGas => "send coins of the foreign chain to the account that is named",
        Reason::TransfersStuck => "follow the message; kubectl althing bridge status lists the transfers",
        Reason::FalseSignature => {
            "ask the named agency why it published that signature; if its key is stolen, follow docs/add-ons/bridge-emergency.md"
        }
        Reason::ImageCannotBePulled => "correct spec.image, or push the image",
        Reason::VolumeCannotBind => "check the claim's events, its storage class and the machine of its volume",
        Reason::PodCannotStart => "repair the named volume, Secret or network",
        Reason::PodRefused => "a quota or policy has refused the pod; follow the advice at the end of the message",
        Reason::ContainerCrashes => "run kubectl logs on its pod to see why it crashes",
        Reason::Unschedulable => {
            "uncordon or add a machine, free resources on one, lower spec.resources, or relax spec.template.sealersApart"
        }
        Reason::NameTaken => "remove the other object, or give this one another name",
        Reason::ApplyRefused => "correct the field that is named, or the policy that refused it",
        Reason::NotObserved => "see whether an operator watches this namespace and reaches its pods",
        Reason::PartlyApplied => "take the step that the message names, or remove the cause that it gives",
        Reason::Done
        | Reason::NotStalled
        | Reason::Suspended
        | Reason::CertificatesCurrent
        | Reason::BackedUp
        | Reason::InSync
        | Reason::FaultsTolerated
        | Reason::WellKnownKey
        | Reason::SealersShareStore
        | Reason::SealersShareMachine => "nothing",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_that_may_stand_in_the_way_has_its_own_advice() {
        for reason in REASONS {
            assert!(remedy(reason.as_str()).len() > 10, "{reason:?}");
        }
        assert_eq!(remedy("SomethingNew"), "the message says what is missing");
    }

    #[test]
    fn new_group_without_a_quorum_is_not_only_sent_to_a_recovery() {
        assert!(remedy("NoQuorum").contains("start-group"));
    }

    #[test]
    fn damaged_replaceable_key_is_deleted_before_a_restore() {
        assert!(remedy("KeyUnreadable").contains("delete the Secret, then restore"));
    }
}
