//! The fixed config of a group: what `group.N.genesis` says and block 0 keeps for ever.
//!
//! Every default is explicit in a [`Genesis`]; two agencies that hold equal values render equal bytes, so the hash of the
//! canonical document is what they compare.

mod accounts;
mod canonical;
mod limits;
mod parse;
mod render;

pub use accounts::{
    ACCOUNTS_BYTES_MAX, AccountFault, AccountText, Accounts, AccountsError, GenesisAccount, is_precompile,
    parse_quantity,
};
pub use canonical::{
    DOCUMENT_BYTES_MAX, GenesisDifference, canonical_document, differences, genesis_hash, parse_canonical,
};
pub use limits::CHAIN_IDS;
pub use parse::{GenesisError, parse_genesis};
pub use render::render_genesis;

use std::collections::BTreeSet;

use alloy_primitives::address;
use serde::{Deserialize, Serialize};

use crate::permissions::Permissions;
use crate::{Address, FaultModel, GroupId, SealerSet, Snapshots, Steps};

/// The format version of the canonical document.
pub const FORMAT_VERSION: u32 = 1;
/// The protocol version of a genesis that names none. It never changes, or a new release would compute another block 0 from the same file.
pub const PROTOCOL_VERSION_DEFAULT: u32 = 1;
/// FISCO's default gas limit of a transaction.
pub const GAS_LIMIT_DEFAULT: u64 = 300_000_000;
/// FISCO's default transactions in a block.
pub const TRANSACTIONS_DEFAULT: u32 = 1000;
/// Bytes of a block unless genesis says otherwise.
pub const BLOCK_BYTES_DEFAULT: u64 = 4 * 1024 * 1024;
/// Blocks between two snapshots unless genesis says otherwise.
pub const SNAPSHOT_INTERVAL_DEFAULT: u64 = 10_000;
/// FISCO's default round timeout.
pub const TIMEOUT_MS_DEFAULT: u64 = 3000;

/// The fixed config of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Genesis {
    /// Protocol version of block 1.
    pub protocol_version: u32,
    /// The consortium's chain id.
    pub chain_id: u64,
    pub group_id: GroupId,
    /// The edition.
    pub cryptography: Cryptography,
    /// Time of block 0, milliseconds since 1970.
    pub timestamp_ms: u64,
    /// How blocks are agreed on.
    pub consensus: ConsensusConfig,
    /// The sealers of block 1.
    pub sealers: SealerSet,
    /// The commitment scheme of the state root.
    pub state: StateKind,
    /// Every how many blocks the whole state is hashed.
    pub snapshot_interval: u64,
    /// The chain id the EVM and Ethereum clients see.
    pub evm_chain_id: u64,
    /// The hash inside the EVM.
    pub evm_hash: EvmHash,
    pub evm_options: EvmOptions,
    /// Gas a transaction may be given.
    pub gas_limit: u64,
    /// Bytes a block may have.
    pub block_bytes: u64,
    /// The accounts that vote on changes.
    pub committee: Committee,
    /// The grantees of read, send and deploy until a vote changes them.
    pub permissions: Permissions,
    /// The balances and contracts of block 0.
    pub accounts: Accounts,
    /// Contracts that exist from block 0 on.
    pub predeploys: BTreeSet<Predeploy>,
}

impl Genesis {
    pub fn snapshots(&self) -> Snapshots {
        Snapshots::every(self.snapshot_interval)
    }

    /// A genesis with default settings, PBFT and an empty committee. Returns `None` if the chain id is too large to derive an EVM chain id
    /// from.
    pub fn with_defaults(chain_id: u64, group_id: GroupId, sealers: SealerSet) -> Option<Self> {
        Some(Self {
            protocol_version: PROTOCOL_VERSION_DEFAULT,
            chain_id,
            group_id,
            cryptography: Cryptography::Standard,
            timestamp_ms: 0,
            consensus: ConsensusConfig {
                kind: ConsensusKind::Pbft,
                max_transactions: TRANSACTIONS_DEFAULT,
                timeout_ms: TIMEOUT_MS_DEFAULT,
                heartbeat_ms: None,
                step_ms: None,
            },
            sealers,
            state: StateKind::Storage,
            snapshot_interval: SNAPSHOT_INTERVAL_DEFAULT,
            evm_chain_id: default_evm_chain_id(chain_id, group_id)?,
            evm_hash: EvmHash::Keccak256,
            evm_options: EvmOptions::default(),
            gas_limit: GAS_LIMIT_DEFAULT,
            block_bytes: BLOCK_BYTES_DEFAULT,
            committee: Committee::default(),
            permissions: Permissions::default(),
            accounts: Accounts::default(),
            predeploys: BTreeSet::new(),
        })
    }
}

/// The cryptographic edition of a consortium.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Cryptography {
    /// P-256 identities, secp256k1 accounts, Keccak-256.
    Standard,
    /// SM2, SM3, SM4.
    Sm,
}

impl Cryptography {
    /// The value of the `sm_crypto` key in `config.ini` and in a genesis.
    pub const fn sm_crypto(self) -> bool {
        matches!(self, Self::Sm)
    }

    /// The edition of which `sm_crypto` says so.
    pub const fn of_sm_crypto(sm_crypto: bool) -> Self {
        if sm_crypto { Self::Sm } else { Self::Standard }
    }
}

impl std::fmt::Display for Cryptography {
    /// As a manifest writes it.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Standard => "Standard",
            Self::Sm => "SM",
        })
    }
}

/// How blocks are agreed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsensusConfig {
    /// The protocol.
    pub kind: ConsensusKind,
    /// Transactions a block may have.
    pub max_transactions: u32,
    /// The timeout of view 0, milliseconds.
    pub timeout_ms: u64,
    /// Seal an empty block after this many idle milliseconds; none is on demand only.
    pub heartbeat_ms: Option<u64>,
    /// The duration of a step, milliseconds. Aura has one, and no other protocol.
    pub step_ms: Option<u64>,
}

impl ConsensusConfig {
    /// The schedule of an Aura group.
    pub fn steps(&self) -> Option<Steps> {
        self.step_ms.and_then(Steps::new)
    }
}

/// The consensus protocols.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsensusKind {
    /// Practical Byzantine fault tolerance.
    Pbft,
    /// Raft: crash faults only.
    Raft,
    /// Authority round: a block in every step, made final by PBFT's votes.
    Aura,
}

impl ConsensusKind {
    pub const fn fault_model(self) -> FaultModel {
        match self {
            Self::Pbft | Self::Aura => FaultModel::Byzantine,
            Self::Raft => FaultModel::Crash,
        }
    }
}

/// The commitment scheme of the state root.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StateKind {
    /// A digest of each block's change set, chained.
    Storage,
    /// The Ethereum trie.
    Mpt,
}

/// The hash inside the EVM.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EvmHash {
    /// Keccak-256, as Ethereum's contracts expect.
    Keccak256,
    /// SM3, for contracts compiled for FISCO's SM edition.
    Sm3,
}

/// The ways in which a group's EVM may follow FISCO instead of Ethereum. All are off by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EvmOptions {
    /// `block.timestamp` is in milliseconds. Headers keep seconds.
    pub millisecond_timestamps: bool,
    /// The system contracts 0x5003 to 0x5005 exist.
    pub privacy_contracts: bool,
}

/// The governance accounts of a group.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Committee {
    /// The seats, ascending by account.
    pub seats: Vec<Seat>,
    /// A change passes strictly above this percentage of the weight.
    pub threshold: u32,
}

/// One agency's seat in the committee.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Seat {
    /// The agency's governance account.
    pub account: Address,
    /// The weight of its vote.
    pub weight: u32,
}

/// Contracts a genesis may put into block 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Predeploy {
    /// Multicall3 at 0xcA11bde05977b3631167028862bE2a173976CA11.
    Multicall3,
    /// The deterministic CREATE2 deployer at 0x4e59b44847b379578588920cA78FbF26c0B4956C.
    Create2,
    /// The registry of ERC-1820 at 0x1820a4B7618BdE71Dce8cdc73aAB6C95905faD24.
    Erc1820,
}

impl Predeploy {
    /// Where it is on public chains, and here.
    pub const fn address(self) -> Address {
        match self {
            Self::Multicall3 => address!("cA11bde05977b3631167028862bE2a173976CA11"),
            Self::Create2 => address!("4e59b44847b379578588920cA78FbF26c0B4956C"),
            Self::Erc1820 => address!("1820a4B7618BdE71Dce8cdc73aAB6C95905faD24"),
        }
    }
}

/// The EVM chain id of a group unless its genesis says otherwise: `chainId · 32768 + groupId`, which stays below 2^53 so
/// that wallets take it. None when the chain id is too large for that.
pub fn default_evm_chain_id(chain_id: u64, group: GroupId) -> Option<u64> {
    let id = chain_id.checked_mul(32_768)?.checked_add(u64::from(group.get()))?;
    (id < 1 << 53).then_some(id)
}
