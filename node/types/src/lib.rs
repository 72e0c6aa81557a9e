//! The data types that the node, the operator and the command lines share: identities, blocks, transactions,
//! configuration files and statuses.
//!
//! ```text
//! genesis, config files ──parse/render──▶ Genesis, NodeConfig, GroupConfig
//! wire bytes ──decode (bounded)──▶ Block, Transaction, CommitCertificate ──encode──▶ wire bytes
//! ```
//!
//! # Modules
//!
//! - Chain data: `block`, `transaction`, `fisco` (FISCO's transaction format), `receipt`, `certificate`, `proof`
//!   (FISCO's Merkle trees) and `state`. `codec` has their size limits and decoding errors, and `json_size` bounds
//!   their size in JSON-RPC answers.
//! - Consensus and membership: `identity`, `agency`, `sealers`, `fault_model` (quorums), `steps` (Aura's schedule),
//!   `permissions` and `recovery` (restarting a group that has lost its quorum).
//! - History: `snapshot`, `checkpoint` and `available_range` (the old blocks that a node still has).
//! - Configuration: `genesis` and `config`, which are built on `ini_file`. `backup`, `encryption` and `store` (external
//!   databases) have the file names and status of those features. `extension` names the users' own system contracts.
//! - The client interface: `call`, `query`, `events`, `status`, `halt`, `rpc_code`, `access` and `tokens` (whose certificates and tokens
//!   a node accepts).
//! - Traffic: `lane` (the two connections between peers), `bucket` (rate limiting) and `log_quota` (limits on log lines).
//! - `pod_identity` keeps a program from starting in a copy of its Kubernetes namespace.
//! - `text` makes untrusted text safe to show in errors, logs and terminals.
//!
//! Invariant: nothing here uses a clock, a socket, a disk, a runtime or a cryptographic library. Where a hash is
//! needed, the caller passes its edition's [`HashFn`].

pub mod access;
mod agency;
pub mod available_range;
pub mod backup;
pub mod block;
pub mod bucket;
pub mod call;
pub mod certificate;
pub mod checkpoint;
pub mod codec;
pub mod config;
pub mod encryption;
pub mod events;
pub mod extension;
pub mod fault_model;
pub mod fisco;
pub mod genesis;
pub mod halt;
pub mod identity;
pub mod ini_file;
pub mod json_size;
pub mod key_backup;
mod lane;
pub mod log_quota;
pub mod permissions;
pub mod pod_identity;
pub mod proof;
pub mod query;
pub mod receipt;
pub mod recovery;
pub mod rpc_code;
pub mod sealers;
pub mod snapshot;
pub mod state;
pub mod state_transfer;
pub mod status;
pub mod steps;
pub mod store;
pub mod text;
pub mod tokens;
pub mod transaction;

pub use agency::{AgencyKey, AgencyKeyHash, GOVERNANCE_URI};
pub use alloy_consensus::Header;
pub use alloy_primitives::{Address, B256, Bloom, Bytes, Log, U256};
pub use available_range::{AvailableRange, Oldest, Part};
pub use block::{Block, Section};
pub use certificate::CommitCertificate;
pub use checkpoint::{Checkpoint, CheckpointFile};
pub use codec::DecodeError;
pub use fault_model::FaultModel;
pub use fisco::{BLOCK_LIMIT_BLOCKS, FiscoRequest, FiscoSignature, FiscoTransaction};
pub use genesis::Genesis;
pub use halt::HaltCause;
pub use identity::{GroupId, NodeId};
pub use lane::Lane;
pub use proof::{FiscoReceipt, ProofRoots, ProofTree};
pub use receipt::Receipt;
pub use recovery::Recovery;
pub use sealers::SealerSet;
pub use snapshot::{SnapshotCommitment, Snapshots, Totals};
pub use state::{Account, ChangeSet, StateError, StateReader, StorageFailure};
pub use steps::Steps;
pub use transaction::{RecoveredTransaction, Transaction};

/// The hash function for transactions, blocks, receipts and state: Keccak-256, or SM3 in a consortium that uses Chinese
/// SM cryptography.
pub type HashFn = fn(&[u8]) -> B256;
