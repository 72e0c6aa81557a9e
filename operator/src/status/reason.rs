//! The reasons that a condition can give.

use serde::{Deserialize, Serialize};

/// Why a condition is what it is: closed, so that it can label a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reason {
    /// Nothing is left to do.
    Done,
    /// Nothing stands in the way.
    NotStalled,
    /// The object is ready, but a part of its manifest is not in force.
    PartlyApplied,
    /// Steps of the plan are being carried out.
    Progressing,
    /// An object this one names does not exist yet.
    ReferenceMissing,
    /// An object this one needs is not ready yet.
    DependencyNotReady,
    /// The spec contradicts itself or something immutable.
    InvalidSpec,
    /// A key that was made once is gone.
    KeyMissing,
    /// A key file is not a key.
    KeyUnreadable,
    /// A key and what was recorded of it differ.
    KeyMismatch,
    /// A certificate is not one of this chain, agency or key.
    CertificateInvalid,
    /// An attestation is not by its agency's key over these facts.
    AttestationInvalid,
    /// Another agency's facts come without its signature.
    AttestationMissing,
    /// A certificate has ended.
    CertificateExpired,
    /// All certificates are within their dates.
    CertificatesCurrent,
    /// The chain certificate was bought, or its key is elsewhere, so this operator cannot renew it.
    BoughtElsewhere,
    /// The registrar has not answered the certificate signing request yet.
    AwaitingCertificate,
    /// The genesis differs from the pinned hash.
    GenesisHashDiffers,
    /// Other agencies' copies of the genesis have not been compared yet.
    GenesisUnconfirmed,
    /// The partners' signed checkpoints contradict each other, so no own node starts the group.
    CheckpointDisputed,
    /// The recorded genesis differs from what the manifest says; the record holds.
    GenesisRecordDiffers,
    /// The disruption rules make it wait.
    DisruptionBlocked,
    /// The new image has ended on a node, so no further node gets it.
    UpgradeStopped,
    /// It is stopped on request, with its data kept.
    Suspended,
    /// A process does not run.
    NotRunning,
    /// A process runs and is not ready.
    NotInSync,
    /// In sync and connected.
    InSync,
    /// The chain differs from the manifest, which waits for votes or for what a change lacks.
    ChainDiffers,
    /// The chain has recorded a recovery that `spec.recovery` does not cover.
    RecoveryMissing,
    /// A sealer is revoked and has not been voted out yet.
    RevocationWaits,
    /// A new chain certificate does not sign yet, or an old one is still trusted, because nodes have not followed.
    RolloverWaits,
    /// Not asked yet.
    NotObserved,
    /// The group has faults to spare.
    FaultsTolerated,
    /// The group has faults to spare, and one machine has more of its sealers than that.
    SealersShareMachine,
    /// All sealers are live, and they are too few to spare one.
    NoFaultTolerated,
    /// Some sealers are not live.
    SealersDown,
    /// No own node runs the group, so that nothing is known of it.
    NotRunHere,
    /// Fewer sealers are live than must agree: the group makes no block.
    NoQuorum,
    /// Enough sealers are live, transactions wait, and the group makes no block.
    Standstill,
    /// Two blocks are certified at one height.
    Forked,
    /// Anyone can sign for an account of the genesis.
    WellKnownKey,
    /// A node runs a group whose ledger does not list it yet.
    Joining,
    /// A vote or a recovery has removed an own node.
    VotedOut,
    /// A node runs a group that no manifest gives it any more.
    GroupUndeclared,
    /// A group has halted on a node.
    Halted,
    /// The group has faults to spare, and one store has more of its sealers than that.
    SealersShareStore,
    /// A node's ledgers move into a store or out of it.
    Moving,
    /// A node copies the latest state from its store.
    TakingOver,
    /// A node's store does not answer, or is full.
    StoreUnavailable,
    /// The credentials, settings or contents of a node's store are not accepted.
    StoreRefused,
    /// Another process has claimed a node's store.
    Fenced,
    /// A bridge's contracts are not deployed.
    NotDeployed,
    /// The account of another agency's agent is not known.
    AwaitingAccount,
    /// A group's permissions keep an agent from reading or sending.
    NotPermitted,
    /// A bridge's locked tokens do not cover their twins.
    Deficit,
    /// A chain has taken back final blocks, and the agencies have not compared both sides.
    Unreconciled,
    /// `spec.contracts` does not lead to this bridge's contracts.
    WrongContracts,
    /// An agent's endpoints are missing, malformed or of another chain.
    WrongEndpoints,
    /// An agent's endpoints do not answer, or contradict each other.
    EndpointsFail,
    /// A bridge's contracts do not list an agent.
    NotASigner,
    /// An agent cannot pay for a transaction.
    NoGas,
    /// A chain refuses an agent's transactions, or a signed transfer.
    TransfersStuck,
    /// A signer of a bridge has published a false signature.
    FalseSignature,
    /// The image is not there or may not be pulled.
    ImageCannotBePulled,
    /// The volume finds no place.
    VolumeCannotBind,
    /// The volume is being deleted under the node that runs on it.
    VolumeDeleted,
    /// The pod was not admitted.
    PodRefused,
    /// A machine cannot start a pod.
    PodCannotStart,
    /// The container ends again and again.
    ContainerCrashes,
    /// No machine takes the pod.
    Unschedulable,
    /// An object of that name is somebody else's.
    NameTaken,
    /// An object was not accepted.
    ApplyRefused,
}

impl Reason {
    /// The CamelCase text of the reason, for conditions, events and metric labels.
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
            Self::RecoveryMissing => "RecoveryMissing",
            Self::RevocationWaits => "RevocationWaits",
            Self::RolloverWaits => "RolloverWaits",
            Self::NotObserved => "NotObserved",
            Self::FaultsTolerated => "FaultsTolerated",
            Self::SealersShareMachine => "SealersShareMachine",
            Self::NoFaultTolerated => "NoFaultTolerated",
            Self::SealersDown => "SealersDown",
            Self::NotRunHere => "NotRunHere",
            Self::NoQuorum => "NoQuorum",
            Self::Standstill => "Standstill",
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
            Self::NotDeployed => "NotDeployed",
            Self::AwaitingAccount => "AwaitingAccount",
            Self::NotPermitted => "NotPermitted",
            Self::Deficit => "Deficit",
            Self::Unreconciled => "Unreconciled",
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
