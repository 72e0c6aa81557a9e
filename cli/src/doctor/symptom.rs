//! The kinds of findings that `doctor` reports, each with the values that appear in its headline. The web console
//! selects a translation by the kind.

use althing_bridge_types::Cause;
use althing_crds::v1alpha1::AgencyPowers;
use althing_planner::governance::tolerance::describe_powers;
use althing_planner::health::status::Reason;
use serde::Serialize;

/// The kind of a `doctor` finding. Its `Display` implementation gives the finding's headline in English.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Symptom {
    // Processes
    #[error("the process is not running")]
    NotRunning,
    #[error("the port is taken")]
    PortTaken { port: u16 },
    /// A node does not respond. `pid` is `None` on a cluster.
    #[error("{} runs, but does not answer", pid.map_or_else(|| "its pod".to_owned(), |pid| format!("process {pid}")))]
    Silent { pid: Option<u32> },
    #[error("does not answer clients of this machine")]
    RefusesClients { port: u16 },
    #[error("runs, but is not in sync and connected")]
    NotReady,
    #[error("its changed files are not all applied")]
    ReloadFailed,
    #[error("its clock differs from the other nodes' clocks")]
    ClockSkew,

    // Peers
    #[error("has no connected peers")]
    NoPeers,
    /// The node has refused `count` peer connections since it started. `reason` is the label of that name in the metric
    /// `althing_network_refused_total`.
    #[error("refused peers {count} times since its start ({reason})")]
    RefusedPeers { count: u64, reason: String },
    #[error("was refused by a peer")]
    RefusedByPeer,

    // Groups
    #[error("makes no blocks: too few sealers live")]
    NoQuorum { live: usize, needed: usize },
    #[error("sealers of other agencies are down: {}", nodes.join(", "))]
    SealersDown { nodes: Vec<String> },
    #[error("tolerates no fault")]
    NoSpareSealer,
    /// Single agencies have powers that the group could avoid, and that its manifest does not accept.
    #[error("{}", describe_powers(alone))]
    PowerConcentrated { alone: Vec<AgencyPowers> },
    /// A governance account has delegated to code, or is a contract. `owner` is its agency, or else its address.
    #[error("the governance account of {owner} has code")]
    GovernanceAccountHasCode { owner: String },
    #[error("makes no blocks, although transactions have waited for half a minute")]
    ConsensusStalled,
    #[error("serves no client until its snapshot is loaded")]
    SnapshotNotLoaded,
    #[error("the group has forked at block {height}")]
    Forked { height: u64 },
    #[error("the group is halted on this node")]
    Halted,
    #[error("transaction {transaction} from {sender} has triggered a fault in execution")]
    FaultyTransaction { transaction: String, sender: String },
    #[error("the group is declared, and does not run on this node")]
    GroupStopped,
    #[error("the node is joining the group")]
    Joining,
    #[error("the node is joining the group again")]
    Rejoining,
    #[error("the node was removed from the group")]
    Removed,
    #[error("runs on {}, but the manifests do not declare it there", nodes.join(", "))]
    Undeclared { nodes: Vec<String> },
    #[error("the node is a member of the group, and does not run it")]
    MemberLacksGroup,
    #[error("the node does not follow a recovery of the group")]
    RecoveryRefused,
    #[error("the time of the last block is {seconds} s ahead of this machine's clock")]
    BlockTimeAhead { seconds: u64 },
    #[error("conf/group.{group}.genesis differs from block 0")]
    GenesisDiffers { group: u32 },
    #[error("the genesis file differed from block 0 when the node started")]
    GenesisDiffered,

    // Manifests
    #[error("its manifest was refused")]
    ManifestRefused,
    #[error("its manifests cannot be read")]
    ManifestsUnreadable,
    #[error("it does not run as its manifest intends")]
    PartlyApplied,
    #[error("it has a well-known key")]
    WellKnownKey,
    #[error("its manifest lacks the group's recovery")]
    RecoveryMissing,
    #[error("a declared permission was not in force at the last althing up")]
    PermissionNotInForce,

    // Disks
    #[error("the file system is read-only")]
    ReadOnly,
    #[error("the disk is full")]
    DiskFull,
    #[error("the disk is almost full")]
    DiskFilling,
    #[error("its volume is almost full")]
    VolumeFilling,
    #[error("its disk will be full within two weeks")]
    DiskRunsOut,
    #[error("permission to write to the folder is denied")]
    FolderForbidden,
    #[error("the folder cannot be written")]
    FolderUnwritable,

    // Encryption at rest
    #[error("it waits for its data key")]
    KeyUnavailable,
    #[error("it may not get its data key after a restart")]
    KeyAtRisk,
    #[error("a key in the HSM cannot sign")]
    CannotSign,
    #[error("a key in the HSM could not be tested")]
    KeyUntested,

    // Backups
    #[error("its ledger is not backed up")]
    BackupFailed,

    // Checkpoints and old states
    #[error("sealers have left since its checkpoint")]
    CheckpointOutdated,
    #[error("no connected member has all old states")]
    OldStatesMissing,
    #[error("its last archive node is gone")]
    NoArchiveNode,
    #[error("it is declared as an archive node, but lacks old states")]
    ArchiveIncomplete,

    // External databases
    #[error("its database is unavailable")]
    StoreUnavailable,
    #[error("its database cannot be used")]
    StoreRefused,
    #[error("its database is slow")]
    StoreSlow,
    #[error("another process has claimed its database")]
    Fenced,
    #[error("it copies the latest state from its database")]
    TakingOver,
    #[error("its ledger moves into its database")]
    MovingIn,
    #[error("its ledger moves out of its database")]
    MovingOut,
    #[error("{count} sealers use one database server")]
    SealersShareStore { count: usize },

    // Bridges
    #[error("its contracts are not deployed")]
    BridgeNotDeployed,
    #[error("the agent does not run")]
    AgentDown,
    #[error("{}", agent_headline(*cause))]
    Agent { cause: Cause },

    // Certificates and keys
    #[error("the file cannot be read")]
    FileUnreadable,
    #[error("the certificate of {subject} has expired")]
    CertificateExpired { subject: String },
    #[error("the certificate of {subject} is not valid yet")]
    CertificateNotYetValid { subject: String },
    #[error("the certificate of {subject} expires soon")]
    CertificateExpiresSoon { subject: String },
    #[error("the file holds no certificate")]
    NoCertificate,
    #[error("the certificate is of another chain")]
    ForeignChain,
    #[error("the key cannot be read")]
    KeyUnreadable,
    #[error("the key does not match the certificate")]
    KeyMismatch,
    #[error("the key is another node's")]
    ForeignKey,

    // Clusters
    #[error("one kubectl delete namespace would remove its keys and ledgers")]
    NamespaceUnprotected,
    #[error("has no known backup of its keys")]
    KeysUnprotected,
    #[error("has no operator")]
    NoOperator,
    #[error("may have no operator")]
    OperatorUnknown,
    #[error("its operator repairs nothing")]
    OperatorRefuses,
    #[error("its peers, clock and disk were not examined")]
    Unexamined,
    /// An object has an unhealthy status condition, which the operator's `message` describes. `reason` is `None` if no
    /// operator has reconciled the object's manifest yet.
    #[error("{message}")]
    Condition { reason: Option<Reason>, message: String },
}

const fn agent_headline(cause: Cause) -> &'static str {
    match cause {
        Cause::Deficit => "the locked tokens do not cover the wrapped tokens",
        Cause::Unreconciled => "both sides must be reconciled",
        Cause::UnsafeGroup => "one agency can fork a group of the bridge",
        Cause::WrongContracts => "the contracts are not those of this bridge",
        Cause::SignerUnavailable => "the agent's key in the HSM cannot sign",
        Cause::BadConfig => "the agent cannot use its files",
        Cause::WrongChain => "the endpoints serve another chain",
        Cause::EndpointsDisagree => "the endpoints disagree",
        Cause::Unreachable => "a chain cannot be reached",
        Cause::CatchingUp => "the agent is still reading the chains",
        Cause::NotASigner => "the contracts do not list the agent",
        Cause::NoGas => "the agent cannot pay for gas",
        Cause::TransactionsStuck => "the agent's transactions are stuck",
        Cause::FalseSignature => "a signer has published a false signature",
        Cause::EndpointFaulty => "an endpoint is faulty",
        Cause::Undeliverable => "a signed transfer cannot be delivered now",
        Cause::SettingsDiffer => "the contracts differ from the manifest",
    }
}
