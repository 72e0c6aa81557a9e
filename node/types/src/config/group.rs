//! `group.N.ini`: a node's local settings for one group.

use std::collections::BTreeSet;

use crate::NodeId;

/// The settings of one group on one node. They never touch what blocks say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `[consensus] min_block_generation_time`, milliseconds: how long after its parent's proposal a block is sealed at the earliest,
    /// unless it is full. 100 ms unless said otherwise (ADR 0040).
    pub min_block_generation_ms: u64,
    /// `[tx_pool]`.
    pub tx_pool: TxPoolConfig,
    /// `[sync]`.
    pub sync: SyncConfig,
    /// `[storage] type`.
    pub storage: StorageEngine,
    /// The keys of `[storage]` that concern a database server.
    pub store: StoreConfig,
    /// `[storage] archive`: whether the node keeps all blocks, receipts and states. It never begins with a snapshot.
    pub archive: bool,
    /// `[retention]`.
    pub retention: Retention,
    /// `[storage] index_accounts`: whether new blocks are indexed by the senders and recipients of their transactions.
    pub index_accounts: bool,
    /// `[storage] max_capacity`, MiB of the cache of disk blocks. The groups of a node share one, of the largest size that any of them names.
    pub storage_cache_mb: u32,
    /// `[tx_execute] enable_parallel`: whether the transactions of a block may run on several cores.
    pub enable_parallel: bool,
    /// `[flow_control]`, for this group.
    pub flow: FlowLimits,
    /// `[sdk_allowlist]`: when not empty, the public keys of the only clients that are served, besides administrators.
    pub sdk_allowlist: BTreeSet<NodeId>,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            min_block_generation_ms: 100,
            tx_pool: TxPoolConfig::default(),
            sync: SyncConfig::default(),
            storage: StorageEngine::RocksDb,
            store: StoreConfig::default(),
            archive: false,
            retention: Retention::default(),
            index_accounts: false,
            storage_cache_mb: 32,
            enable_parallel: true,
            flow: FlowLimits::default(),
            sdk_allowlist: BTreeSet::new(),
        }
    }
}

/// `[flow_control]` of a node or of a group. An absent value means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlowLimits {
    /// `limit_req`: of all clients together.
    pub requests_per_second: Option<u32>,
    /// `outgoing_bandwidth_limit`, in thousandths of a Mbit a second.
    pub outgoing_millimbit: Option<u64>,
}

impl FlowLimits {
    /// The bandwidth in bytes. FISCO's Mbit has 2^20 bits.
    pub fn outgoing_bytes_per_second(&self) -> Option<u64> {
        self.outgoing_millimbit.map(|limit| limit * (1 << 20) / 8 / 1000)
    }
}

/// How much of its past a ledger keeps. With both limits, a block stays while either covers it. With neither, everything stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    pub blocks: Option<u64>,
    pub days: Option<u32>,
    /// The members without a retention that must have a block before it is dropped.
    pub copies: u32,
}

impl Retention {
    pub const fn is_set(&self) -> bool {
        self.blocks.is_some() || self.days.is_some()
    }
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            blocks: None,
            days: None,
            copies: 2,
        }
    }
}

/// `[tx_pool]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxPoolConfig {
    /// `limit`: transactions.
    pub limit: u32,
    /// `memory_limit`, MB.
    pub memory_mb: u32,
    /// `txs_expiration_time`, seconds.
    pub expiration_seconds: u32,
    /// `allow_unprotected_txs`: whether clients may send transactions that were signed without a chain id.
    pub allow_unprotected: bool,
}

impl Default for TxPoolConfig {
    fn default() -> Self {
        Self {
            limit: 150_000,
            memory_mb: 64,
            expiration_seconds: 600,
            allow_unprotected: false,
        }
    }
}

/// `[sync]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyncConfig {
    /// `allow_free_node`.
    pub allow_free_node: bool,
}

/// The storage engines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorageEngine {
    /// RocksDB, in the node's own process.
    RocksDb,
    /// A PostgreSQL server, or one that speaks its protocol.
    PostgreSql,
    /// A replica set or a sharded cluster of MongoDB.
    MongoDb,
}

impl StorageEngine {
    /// The values of `[storage] type`. The ledger's conformance suite runs over this list.
    pub const NAMES: &[(&str, Self)] = &[
        ("rocksdb", Self::RocksDb),
        ("postgresql", Self::PostgreSql),
        ("mongodb", Self::MongoDb),
    ];
}

/// How a group uses a store: the database server that holds its ledger and vote log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreConfig {
    /// `connection`: the folder of the files in [`crate::store`], relative to the node's folder; empty without a store. With
    /// `type=rocksdb`, the ledger moves out of that store.
    pub connection: String,
    /// `local_blocks`: how many of the newest blocks the local disk keeps.
    pub local_blocks: u64,
    /// `restored`: how often a person has restored the store from a backup. A higher number than the store has seen voids its vote log.
    pub restored: u64,
}

impl Default for StoreConfig {
    fn default() -> Self {
        Self {
            connection: String::new(),
            local_blocks: 10_000,
            restored: 0,
        }
    }
}
