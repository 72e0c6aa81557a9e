//! The reasons that a condition can give.

use serde::{Deserialize, Serialize};

/// The machine-readable reason for a condition's status. The set is fixed, so that reasons can be used as metric
/// labels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reason {
    /// The operator has no work left on the object.
    Done,
    /// Nothing blocks the object's reconciliation.
    NotStalled,
    /// The object is ready, but a part of its manifest is not in force.
    PartlyApplied,
    /// The operator is applying changes for the object.
    Progressing,
    /// An object this one names does not exist yet.
    ReferenceMissing,
    /// An object this one needs is not ready yet.
    DependencyNotReady,
    /// The spec contradicts itself or something immutable.
    InvalidSpec,
    /// A private key that was generated earlier is missing.
    KeyMissing,
    /// A key in a hardware security module cannot be used, because of the signer, the token or the PIN.
    SignerUnavailable,
    /// A key or genesis is not created or used until the backup target has been listed, or has a backup of it.
    AwaitingKeyBackup,
    /// The last attempt to list or write the key backups has failed.
    KeyBackupFailed,
    /// The backup target has keys that the namespace may lack.
    RestoreRequired,
    /// The namespace is a copy, and nobody has declared that its original is stopped.
    NamespaceCopied,
    /// A key file cannot be parsed as a usable private key.
    KeyUnreadable,
    /// A key does not match its certificate or the recorded public key, or another Node already uses it.
    KeyMismatch,
    /// A certificate does not belong to the expected root, agency or key.
    CertificateInvalid,
    /// The signature over an object's public data does not verify with its agency's key.
    AttestationInvalid,
    /// Another agency's public data, such as its certificates and addresses, lacks that agency's signature.
    AttestationMissing,
    /// A certificate has expired.
    CertificateExpired,
    /// All certificates are within their validity periods.
    CertificatesCurrent,
    /// The root CA certificate was bought, or its key is elsewhere, so this operator cannot renew it.
    BoughtElsewhere,
    /// The registrar (the consortium's root CA) has not answered the certificate signing request yet.
    AwaitingCertificate,
    /// The genesis differs from the pinned hash.
    GenesisHashDiffers,
    /// The genesis has not yet been compared with other agencies' copies.
    GenesisUnconfirmed,
    /// Other agencies' signed checkpoints (trusted blocks) contradict each other, so no local node starts the group.
    CheckpointDisputed,
    /// The recorded genesis differs from the one that the manifest describes. The recorded genesis stays in force.
    GenesisRecordDiffers,
    /// A node needs to be restarted or stopped, but the disruption rules do not allow that yet.
    DisruptionBlocked,
    /// A node has exited while running the new image, so no further node is upgraded.
    UpgradeStopped,
    /// The object's nodes are stopped on request, with their data kept.
    Suspended,
    /// A process that should be running is not.
    NotRunning,
    /// A process is running but is not ready.
    NotInSync,
    /// The object is in sync with its chain and connected.
    InSync,
    /// The chain differs from the manifest, because a declared change is waiting for votes or another precondition.
    ChainDiffers,
    /// The chain differs from the manifest, and the differences include a read, send or deploy permission.
    PermissionDiffers,
    /// The chain was restarted after a lost quorum, but `spec.recovery` neither is nor refers to the document that
    /// authorised this.
    RecoveryMissing,
    /// A revocation is delayed because it covers a sealer that has not yet been removed by vote.
    RevocationWaits,
    /// A running node has not yet confirmed that it refuses the keys and tokens that its agency has revoked.
    RevocationUnconfirmed,
    /// `spec.forceRevocations` disconnects a sealer that has not yet been removed by vote.
    RevocationForced,
    /// The replacement of the root certificate is waiting for nodes to catch up: the new one does not sign yet, or the
    /// old one is still trusted.
    RolloverWaits,
    /// The operator has not yet observed the state that the condition describes.
    NotObserved,
    /// The group can lose at least one more sealer and keep its quorum.
    FaultsTolerated,
    /// One machine hosts more of the group's sealers than the group can afford to lose.
    SealersShareMachine,
    /// All sealers are live, but the group has too few to tolerate the failure of one.
    NoFaultTolerated,
    /// Some sealers are not live.
    SealersDown,
    /// No local node runs the group, so its state is unknown.
    NotRunHere,
    /// Fewer sealers are live than a quorum needs, so the group makes no blocks.
    NoQuorum,
    /// The group is stalled: it makes no blocks although enough sealers are live and transactions are pending.
    ConsensusStalled,
    /// The group serves no client until it has loaded the snapshot that its genesis names.
    SnapshotNotLoaded,
    /// Two blocks are certified at one height.
    Forked,
    /// An account in the genesis has a publicly known private key, so anyone can sign for it.
    WellKnownKey,
    /// A node runs a group whose ledger does not yet list it as a member.
    Joining,
    /// A local node was removed from a group, by a vote or by the document that restarted the group after a lost
    /// quorum.
    VotedOut,
    /// A node still runs a group that the manifests no longer assign to it.
    GroupUndeclared,
    /// A group has halted on a node.
    Halted,
    /// One external database serves more of the group's sealers than the group can afford to lose.
    SealersShareStore,
    /// A node's ledgers are being moved into or out of an external database.
    Moving,
    /// A node is copying the latest state from its external database.
    TakingOver,
    /// A node's external database does not answer, or is full.
    StoreUnavailable,
    /// A node cannot use its external database because of the credentials, settings or contents.
    StoreRefused,
    /// Another process has claimed a node's external database.
    Fenced,
    /// The backups are up to date.
    BackedUp,
    /// The first backup has not been completed yet.
    BackupPending,
    /// The last attempt at a backup, or at verifying one, has failed.
    BackupFailed,
    /// No backup has been completed or verified in time, although none is known to have failed.
    BackupOverdue,
    /// A node lacks a group's ledger, and its last attempt to restore it from a backup has failed.
    RestoreFailed,
    /// A bridge's contracts are not deployed.
    NotDeployed,
    /// The account of another agency's bridge agent (relayer) is not yet known.
    AwaitingAccount,
    /// A group's permissions prevent a bridge agent (relayer) from reading or sending transactions.
    NotPermitted,
    /// A bridge's locked tokens do not cover its wrapped tokens.
    Deficit,
    /// One of a bridge's chains has lost final blocks, and the owners have not yet resumed the bridge.
    Unreconciled,
    /// One agency can fork a group of a bridge, or decide its votes.
    UnsafeGroup,
    /// `spec.contracts` does not lead to this bridge's contracts.
    WrongContracts,
    /// A bridge agent's RPC endpoints are missing or malformed, or serve another chain.
    WrongEndpoints,
    /// A bridge agent's RPC endpoints do not answer, or contradict each other.
    EndpointsFail,
    /// A bridge's contracts do not list an agent's account as a validator.
    NotASigner,
    /// A bridge agent's account cannot pay for a transaction.
    NoGas,
    /// A chain refuses a bridge agent's transactions, or a signed transfer.
    TransfersStuck,
    /// A signer of a bridge has published a false signature.
    FalseSignature,
    /// The container image does not exist or may not be pulled.
    ImageCannotBePulled,
    /// The node's volume claim cannot be bound to a volume.
    VolumeCannotBind,
    /// The node's volume is being deleted while the node still uses it.
    VolumeDeleted,
    /// Kubernetes refused to admit the pod.
    PodRefused,
    /// A machine cannot start a pod.
    PodCannotStart,
    /// The container exits repeatedly.
    ContainerCrashes,
    /// The pod cannot be scheduled on any machine.
    Unschedulable,
    /// A resource that the operator needs to create already exists and has another owner.
    NameTaken,
    /// The operator could not write one of the object's Kubernetes resources.
    ApplyRefused,
}

impl Reason {
    /// Returns the reason's CamelCase name, for conditions, events and metric labels.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Done => "Done",
            Self::NotStalled => "NotStalled",
            Self::PartlyApplied => "PartlyApplied",
            Self::Progressing => "Progressing",
            Self::ReferenceMissing => "ReferenceMissing",
            Self::DependencyNotReady => "DependencyNotReady",
            Self::InvalidSpec => "InvalidSpec",
            Self::KeyMissing => "KeyMissing",
            Self::SignerUnavailable => "SignerUnavailable",
            Self::AwaitingKeyBackup => "AwaitingKeyBackup",
            Self::KeyBackupFailed => "KeyBackupFailed",
            Self::RestoreRequired => "RestoreRequired",
            Self::NamespaceCopied => "NamespaceCopied",
            Self::KeyUnreadable => "KeyUnreadable",
            Self::KeyMismatch => "KeyMismatch",
            Self::CertificateInvalid => "CertificateInvalid",
            Self::AttestationInvalid => "AttestationInvalid",
            Self::AttestationMissing => "AttestationMissing",
            Self::CertificateExpired => "CertificateExpired",
            Self::CertificatesCurrent => "CertificatesCurrent",
            Self::BoughtElsewhere => "BoughtElsewhere",
            Self::AwaitingCertificate => "AwaitingCertificate",
            Self::GenesisHashDiffers => "GenesisHashDiffers",
            Self::CheckpointDisputed => "CheckpointDisputed",
            Self::GenesisUnconfirmed => "GenesisUnconfirmed",
            Self::GenesisRecordDiffers => "GenesisRecordDiffers",
            Self::DisruptionBlocked => "DisruptionBlocked",
            Self::UpgradeStopped => "UpgradeStopped",
            Self::Suspended => "Suspended",
            Self::NotRunning => "NotRunning",
            Self::NotInSync => "NotInSync",
            Self::InSync => "InSync",
            Self::ChainDiffers => "ChainDiffers",
            Self::PermissionDiffers => "PermissionDiffers",
            Self::RecoveryMissing => "RecoveryMissing",
            Self::RevocationWaits => "RevocationWaits",
            Self::RevocationUnconfirmed => "RevocationUnconfirmed",
            Self::RevocationForced => "RevocationForced",
            Self::RolloverWaits => "RolloverWaits",
            Self::NotObserved => "NotObserved",
            Self::FaultsTolerated => "FaultsTolerated",
            Self::SealersShareMachine => "SealersShareMachine",
            Self::NoFaultTolerated => "NoFaultTolerated",
            Self::SealersDown => "SealersDown",
            Self::NotRunHere => "NotRunHere",
            Self::NoQuorum => "NoQuorum",
            Self::ConsensusStalled => "ConsensusStalled",
            Self::SnapshotNotLoaded => "SnapshotNotLoaded",
            Self::Forked => "Forked",
            Self::WellKnownKey => "WellKnownKey",
            Self::Joining => "Joining",
            Self::VotedOut => "VotedOut",
            Self::GroupUndeclared => "GroupUndeclared",
            Self::Halted => "Halted",
            Self::SealersShareStore => "SealersShareStore",
            Self::Moving => "Moving",
            Self::TakingOver => "TakingOver",
            Self::StoreUnavailable => "StoreUnavailable",
            Self::StoreRefused => "StoreRefused",
            Self::Fenced => "Fenced",
            Self::BackedUp => "BackedUp",
            Self::BackupPending => "BackupPending",
            Self::BackupFailed => "BackupFailed",
            Self::BackupOverdue => "BackupOverdue",
            Self::RestoreFailed => "RestoreFailed",
            Self::NotDeployed => "NotDeployed",
            Self::AwaitingAccount => "AwaitingAccount",
            Self::NotPermitted => "NotPermitted",
            Self::Deficit => "Deficit",
            Self::Unreconciled => "Unreconciled",
            Self::UnsafeGroup => "UnsafeGroup",
            Self::WrongContracts => "WrongContracts",
            Self::WrongEndpoints => "WrongEndpoints",
            Self::EndpointsFail => "EndpointsFail",
            Self::NotASigner => "NotASigner",
            Self::NoGas => "NoGas",
            Self::TransfersStuck => "TransfersStuck",
            Self::FalseSignature => "FalseSignature",
            Self::ImageCannotBePulled => "ImageCannotBePulled",
            Self::VolumeCannotBind => "VolumeCannotBind",
            Self::VolumeDeleted => "VolumeDeleted",
            Self::PodRefused => "PodRefused",
            Self::PodCannotStart => "PodCannotStart",
            Self::ContainerCrashes => "ContainerCrashes",
            Self::Unschedulable => "Unschedulable",
            Self::NameTaken => "NameTaken",
            Self::ApplyRefused => "ApplyRefused",
        }
    }
}
