//! The genesis: a group's initial configuration, which is read from `group.N.genesis` and stored permanently with block
//! 0.
//!
//! `parse` and `render` convert between the file and a [`Genesis`], in which all defaults are filled in. `limits` and
//! `accounts` validate it. `canonical` serialises equal values to equal bytes, so that agencies can compare a single
//! hash.

mod accounts;
mod canonical;
mod limits;
mod parse;
mod render;

pub use accounts::{
    ACCOUNTS_BYTES_MAX, AccountFault, AccountText, Accounts, AccountsError, GenesisAccount, GoverningAccounts,
    check_address, check_nonce, check_spelling, handle_address, handle_number, is_precompile, parse_quantity,
};
pub use canonical::{
    DOCUMENT_BYTES_MAX, GenesisDifference, canonical_document, differences, genesis_hash, parse_canonical,
};
pub use limits::{CHAIN_IDS, SNAPSHOT_INTERVALS, SOURCE_BLOCKS};
pub use parse::{GenesisError, parse_genesis};
pub use render::render_genesis;

use std::collections::BTreeSet;

use alloy_primitives::address;
use serde::{Deserialize, Serialize};

use crate::extension::Extensions;
use crate::permissions::Permissions;
use crate::{Address, B256, BLOCK_LIMIT_BLOCKS, FaultModel, GroupId, SealerSet, Section, Snapshots, Steps};

/// The format version of the canonical JSON document of a genesis.
pub const FORMAT_VERSION: u32 = 1;
/// The protocol version of a genesis that names none. It never changes, or a new release would compute another block 0 from the same file.
pub const PROTOCOL_VERSION_DEFAULT: u32 = 1;
/// FISCO's default gas limit of a transaction.
pub const GAS_LIMIT_DEFAULT: u64 = 300_000_000;
/// The default maximum number of transactions in a block, as in FISCO.
pub const TRANSACTIONS_DEFAULT: u32 = 1000;
/// The default block size limit, in bytes.
pub const BLOCK_BYTES_DEFAULT: u64 = 4 * 1024 * 1024;
/// The default number of blocks between two state snapshots.
pub const SNAPSHOT_INTERVAL_DEFAULT: u64 = 10_000;
/// The default timeout of a consensus round in milliseconds, as in FISCO.
pub const TIMEOUT_MS_DEFAULT: u64 = 3000;

/// The initial configuration of a group, from which its genesis block is built. It never changes.
///
/// The genesis block is block 0, unless the group continues the block numbers of another chain; see [`Self::height`].
/// Comments that speak of "block 0" and "block 1" mean the genesis block and the block after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Genesis {
    /// The protocol version (the set of execution rules) with which the chain starts.
    pub protocol_version: u32,
    /// The consortium's chain id.
    pub chain_id: u64,
    pub group_id: GroupId,
    /// Whether the group uses the standard or the Chinese SM cryptographic algorithms.
    pub cryptography: Cryptography,
    /// Time of block 0, milliseconds since 1970.
    pub timestamp_ms: u64,
    /// The consensus protocol and its parameters.
    pub consensus: ConsensusConfig,
    /// The initial sealers, which decide block 1.
    pub sealers: SealerSet,
    /// How the state root is computed.
    pub state: StateKind,
    /// The number of blocks between two snapshots, at which the whole state is hashed.
    pub snapshot_interval: u64,
    /// The chain id the EVM and Ethereum clients see.
    pub evm_chain_id: u64,
    /// The hash function that the EVM uses for its hash opcode, contract addresses and code hashes.
    pub evm_hash: EvmHash,
    pub evm_options: EvmOptions,
    /// The users' own system contracts that are switched on from block 0.
    pub extensions: Extensions,
    /// The maximum gas of one transaction.
    pub gas_limit: u64,
    /// The maximum total size of a block's transactions, in bytes.
    pub block_bytes: u64,
    /// The accounts that vote on changes.
    pub committee: Committee,
    /// Who may read, send transactions and deploy contracts, until a vote changes it.
    pub permissions: Permissions,
    /// The balances and contracts of block 0.
    pub accounts: Accounts,
    /// Contracts that exist from block 0 on.
    pub predeploys: BTreeSet<Predeploy>,
    /// The state from another chain with which the group begins, if any.
    pub snapshot: Option<GenesisSnapshot>,
}

impl Genesis {
    /// Returns the height of the genesis block: 0, or one above the last block of the chain whose state the group takes.
    /// The ledger has no block below it.
    pub const fn height(&self) -> u64 {
        match self.snapshot {
            Some(GenesisSnapshot {
                source_block: Some(last),
                ..
            }) => last.saturating_add(1),
            _ => 0,
        }
    }

    /// Returns the height of the first block that the sealers decide, which follows the genesis block.
    pub const fn first_sealed(&self) -> u64 {
        self.height().saturating_add(1)
    }

    /// Returns the parent hash of the genesis block: that of the source chain's last block, or zero if there is none.
    pub fn parent_hash(&self) -> B256 {
        let of_source = self.snapshot.and_then(|it| it.source_block.and(it.source_block_hash));
        of_source.unwrap_or_default()
    }

    /// Returns the oldest block that a node needs along with the state snapshot at height `base`. FISCO transactions
    /// from that block on may not have expired yet, so the node must know them to reject replays.
    pub fn first_needed_with(&self, base: u64) -> u64 {
        base.saturating_sub(BLOCK_LIMIT_BLOCKS).max(self.height()) + 1
    }

    /// Returns the schedule of snapshots with which the group starts. It determines the first snapshot, but a vote can
    /// move the later ones; see [`Self::snapshots_at`].
    pub const fn snapshots(&self) -> Snapshots {
        Snapshots::every(self.snapshot_interval).counted_from(self.height())
    }

    /// Returns the schedule of snapshots that applies at the block with this section.
    pub fn snapshots_at(&self, section: &Section) -> Snapshots {
        section.snapshot_schedule.unwrap_or_else(|| self.snapshots())
    }

    /// Creates a genesis with default settings, PBFT and an empty committee. Returns `None` if the chain id is too
    /// large to derive an EVM chain id from.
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
            extensions: Extensions::NONE,
            gas_limit: GAS_LIMIT_DEFAULT,
            block_bytes: BLOCK_BYTES_DEFAULT,
            committee: Committee::default(),
            permissions: Permissions::default(),
            accounts: Accounts::default(),
            predeploys: BTreeSet::new(),
            snapshot: None,
        })
    }
}

/// Names the state that a group's first blocks load, and records the chain from which it was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GenesisSnapshot {
    /// The hash of the snapshot, as `althing state convert` and `althing state export` print it.
    pub hash: B256,
    /// The number of the source chain's last block, if it had blocks. The genesis block has the next number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_block: Option<u64>,
    /// The hash of that block, which is the parent hash of the genesis block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_block_hash: Option<B256>,
    /// Whether the founders declare that the source has stopped for good, so that the group may keep its EVM chain id.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub source_stopped: bool,
}

/// The set of cryptographic algorithms that a consortium uses, called its edition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Cryptography {
    /// The standard edition: P-256 for node keys, secp256k1 for accounts, and Keccak-256 for hashes.
    Standard,
    /// The Chinese national algorithms: SM2 signatures, SM3 hashes and the SM4 cipher.
    Sm,
}

impl Cryptography {
    /// Returns whether the Chinese SM algorithms are selected, which is the value of `sm_crypto` in `config.ini` and in
    /// a genesis.
    pub const fn sm_crypto(self) -> bool {
        matches!(self, Self::Sm)
    }

    /// Returns the cryptographic algorithms that the `sm_crypto` setting selects: SM if true, otherwise standard.
    pub const fn of_sm_crypto(sm_crypto: bool) -> Self {
        if sm_crypto { Self::Sm } else { Self::Standard }
    }
}

impl std::fmt::Display for Cryptography {
    /// Writes the name of this set of cryptographic algorithms as it is spelled in a manifest.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Standard => "Standard",
            Self::Sm => "SM",
        })
    }
}

/// A group's consensus protocol and its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsensusConfig {
    /// The consensus protocol.
    pub kind: ConsensusKind,
    /// The maximum number of transactions in a block.
    pub max_transactions: u32,
    /// The timeout of the first consensus round at each height (view 0), in milliseconds.
    pub timeout_ms: u64,
    /// The idle time in milliseconds after which an empty block is produced. With `None`, blocks are produced only on
    /// demand.
    pub heartbeat_ms: Option<u64>,
    /// The duration of an Aura step in milliseconds, or `None` for other protocols.
    pub step_ms: Option<u64>,
}

impl ConsensusConfig {
    /// Returns the step schedule of an Aura group, or `None` for other protocols.
    pub fn steps(&self) -> Option<Steps> {
        self.step_ms.and_then(Steps::new)
    }
}

/// A consensus protocol that a group can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsensusKind {
    /// Practical Byzantine fault tolerance.
    Pbft,
    /// Raft, which tolerates crashed sealers but not malicious ones.
    Raft,
    /// Authority Round: sealers take turns to produce one block per fixed time step, and PBFT's votes make each block
    /// final.
    Aura,
}

impl ConsensusKind {
    /// Returns the kind of faults that this protocol tolerates.
    pub const fn fault_model(self) -> FaultModel {
        match self {
            Self::Pbft | Self::Aura => FaultModel::Byzantine,
            Self::Raft => FaultModel::Crash,
        }
    }
}

/// How a block's state root is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StateKind {
    /// The state root is a hash of the parent's root and the block's state changes.
    Storage,
    /// The state root is the root of Ethereum's Merkle Patricia trie.
    Mpt,
}

/// The hash function that the EVM uses for its hash opcode, contract addresses and code hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EvmHash {
    /// Keccak-256, as Ethereum's contracts expect.
    Keccak256,
    /// SM3, for contracts built with FISCO's compilers for Chinese SM cryptography.
    Sm3,
}

/// The ways in which a group's EVM may follow FISCO instead of Ethereum. All are off by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EvmOptions {
    /// Whether contracts behave as on FISCO: `block.timestamp` counts milliseconds, `selfdestruct` ends a contract of any
    /// age, and a new contract starts with nonce 0. Headers always use seconds.
    pub fisco_semantics: bool,
    /// Whether the privacy system contracts at 0x5003 to 0x5005 are enabled.
    pub privacy_contracts: bool,
}

/// The accounts that vote on changes to a group, with their weights and the threshold for a change to pass.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Committee {
    /// The voting accounts with their weights, sorted by address.
    pub seats: Vec<Seat>,
    /// The percentage of the total weight that the votes for a change must exceed.
    pub threshold: u32,
}

/// One agency's account and voting weight in a group's governance committee.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Seat {
    /// The agency's governance account.
    pub account: Address,
    /// The weight of this account's vote in the governance committee.
    pub weight: u32,
}

/// A well-known contract that a genesis can install in block 0.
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
    /// Returns the contract's address, which is the same as on public Ethereum chains.
    pub const fn address(self) -> Address {
        match self {
            Self::Multicall3 => address!("cA11bde05977b3631167028862bE2a173976CA11"),
            Self::Create2 => address!("4e59b44847b379578588920cA78FbF26c0B4956C"),
            Self::Erc1820 => address!("1820a4B7618BdE71Dce8cdc73aAB6C95905faD24"),
        }
    }
}

/// Returns a group's default EVM chain id, `chainId · 32768 + groupId`. Returns `None` if the result is not below 2^53,
/// the limit of wallets.
pub fn default_evm_chain_id(chain_id: u64, group: GroupId) -> Option<u64> {
    let id = chain_id.checked_mul(32_768)?.checked_add(u64::from(group.get()))?;
    (id < 1 << 53).then_some(id)
}
