//! The resource types of the API version `althing.dev/v1alpha1`.
//!
//! The doc comments of fields become the descriptions in the CRDs. An optional field of an enum type gets the doc
//! comment of the enum instead of its own.
#![expect(
    unreachable_pub,
    reason = "the KubeSchema derive makes a private twin of every struct with its visibility"
)]

mod access;
mod agency;
mod agreed;
mod backup;
mod bridge;
mod common;
mod console;
mod consortium;
mod encryption;
mod extension;
mod genesis_account;
mod group;
mod hsm;
mod link;
mod node;
mod offer;
mod opaque;
mod permissions;
mod schemas;
mod storage;
mod template;
mod timestamp;
mod tokens;
mod tolerance;
mod verification;

pub use access::{AccessRecord, ClientKeys};
pub use agency::{
    Agency, AgencySpec, AgencyStatus, AgencyTrust, Approval, ExternalAgency, RequestedSeat, SignedGenesis,
    SignedRequests,
};
pub use agreed::{Agreed, AgreedMember, AgreedProposal, AgreedSeat, AgreedSetting, MemberRole};
pub use backup::{
    AzureTarget, BackupSchedule, BackupTarget, ConsortiumBackup, GcsTarget, NodeBackup, S3Target, ServerSideEncryption,
};
pub use bridge::{
    Bridge, BridgeContracts, BridgeFee, BridgeFinality, BridgeFounding, BridgeLimits, BridgeSigner, BridgeSignerStatus,
    BridgeSpec, BridgeStatus, BridgeToken, FinalityTag, ForeignChain,
};
pub use common::{Attestation, DeletionPolicy, PublicDataSource};
pub use console::{Console, ConsoleGrant, ConsoleProvider};
pub use consortium::{
    AcceptedRevocations, Admission, Consortium, ConsortiumSpec, ConsortiumStatus, Cryptography, KeyBackupStatus,
    KeyConfirmation, ManagedRegistrar, REGISTRAR_MOVE_STEPS, Registrar, Revocations, Trust,
};
pub use encryption::{KeyProvider, NodeEncryption, VaultAuth, VaultKey, VaultKubernetesAuth};
pub use extension::{AgreedExtension, GenesisExtension};
pub use genesis_account::GenesisAccount;
pub use group::{
    AgencyRequests, ChangeStatus, ConsensusType, EvmHash, GenesisAttestation, GenesisCommittee, GenesisConsensus,
    GenesisSeat, GenesisSnapshot, Group, GroupGenesis, GroupInvitation, GroupLocal, GroupService, GroupSpec,
    GroupStatus, Predeploy, StateType,
};
pub use hsm::{Hsm, KEY_IN_FILE};
pub use link::{AgreedLink, GroupRelayer, RelayerStatus};
pub use node::{ExternalNode, Node, NodeListener, NodeP2p, NodeRpc, NodeSpec, NodeStatus, PeerService, ServiceType};
pub use offer::{OfferFounder, OfferTerms, ReceivedOffer};
pub use opaque::opaque_content;
pub use permissions::{AgreedPermission, GenesisPermissions, PermissionName, PermissionStatus};
pub use storage::{NodeStorage, NodeStoreStatus, StorageEngine, StoreConnection, StorePhase};
pub use template::{Apart, Egress, EgressRule, PullSecret, Template, Toleration};
pub use timestamp::parse_timestamp;
pub use tokens::{AgencyTokens, ClaimGrant, ServiceAccountGrant, TokenIssuer, TokenRole};
pub use tolerance::{AgencyPowers, AgencyTolerance, Power};
pub use verification::{FailedVerification, VerificationStatus};
