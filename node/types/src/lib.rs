//! The types that all crates of the ledger share: identities, blocks, transactions, receipts, certificates, genesis and
//! configuration files.
//!
//! ```text
//! genesis, config files ──parse/render──▶ Genesis, NodeConfig, GroupConfig
//! wire bytes ──decode (bounded)──▶ Block, Transaction, CommitCertificate ──encode──▶ wire bytes
//! ```
//!
//! Invariant: nothing here uses a clock, a socket, a disk, a runtime or a cryptographic library. Where a hash is needed
//! the caller passes its edition's [`HashFn`].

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
pub mod fault_model;
pub mod fisco;
pub mod genesis;
pub mod halt;
pub mod identity;
pub mod ini_file;
mod lane;
pub mod permissions;
pub mod proof;
pub mod query;
pub mod receipt;
pub mod recovery;
pub mod rpc_code;
pub mod sealers;
pub mod snapshot;
pub mod state;
pub mod status;
pub mod steps;
pub mod store;
pub mod text;
pub mod transaction;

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
pub use state::{Account, ChangeSet, StateError, StateReader};
pub use steps::Steps;
pub use transaction::{RecoveredTransaction, Transaction};

/// The hash of transactions, blocks, receipts and state in this ledger's edition (Keccak-256 or SM3).
pub type HashFn = fn(&[u8]) -> B256;
