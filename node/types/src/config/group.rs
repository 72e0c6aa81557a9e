//! `group.N.ini`: a node's local settings for one group.

use std::collections::BTreeSet;

use crate::NodeId;

/// One node's local settings for one group, from `group.N.ini`. They never affect the validity or the result of a
/// block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// The name under which this node serves the group, besides its number (`[group] name`).
    pub name: Option<String>,
    /// The minimum average time in milliseconds from one proposal to the next, unless the next block is full (`[consensus]
    /// min_block_generation_time`). The default is 100 (ADR 0040).
    pub min_block_generation_ms: u64,
    /// How many blocks a quiet group may make without that wait (`[consensus] block_burst`). The default is 100.
    pub block_burst: u64,
    /// The limits of the transaction pool (`[tx_pool]`).
    pub tx_pool: TxPoolConfig,
    /// The settings for block synchronisation (`[sync]`).
    pub sync: SyncConfig,
    /// The database engine that holds the ledger (`[storage] type`).
    pub storage: StorageEngine,
    /// The `[storage]` settings for an external database.
    pub store: StoreConfig,
    /// `[storage] archive`: whether the node keeps all blocks, receipts and states. Such a node never joins a group
    /// from a state snapshot.
    pub archive: bool,
    /// How long old blocks are kept before they are pruned (`[retention]`).
    pub retention: Retention,
    /// `[storage] index_accounts`: whether new blocks are indexed by the senders and recipients of their transactions.
    pub index_accounts: bool,
    /// The size of the storage read cache in MiB (`[storage] max_capacity`). All groups of a node share one cache, of
    /// the largest size that any of them sets.
    pub storage_cache_mb: u32,
    /// `[tx_execute] enable_parallel`: whether the transactions of a block may run on several cores.
    pub enable_parallel: bool,
    /// The limits on request rate and outgoing bandwidth for this group (`[flow_control]`).
    pub flow: FlowLimits,
    /// `[sdk_allowlist]`: when not empty, the public keys of the only clients that are served, besides administrators.
    pub sdk_allowlist: BTreeSet<NodeId>,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            name: None,
            min_block_generation_ms: 100,
            block_burst: 100,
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

/// The limits on request rate and outgoing bandwidth of a node or a group (`[flow_control]`). `None` means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlowLimits {
    /// The maximum requests per second, for all clients together (`limit_req`).
    pub requests_per_second: Option<u32>,
    /// The limit on traffic to peers, in thousandths of a Mbit per second (`outgoing_bandwidth_limit`).
    pub outgoing_millimbit: Option<u64>,
}

impl FlowLimits {
    /// Returns the outgoing bandwidth limit in bytes per second, if set. As in FISCO, one Mbit is 2^20 bits.
    pub fn outgoing_bytes_per_second(&self) -> Option<u64> {
        self.outgoing_millimbit.map(|limit| limit * (1 << 20) / 8 / 1000)
    }
}

/// How much history a node keeps before it prunes. If both `blocks` and `days` are set, a block is kept while either
/// covers it. If neither is set, nothing is pruned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    pub blocks: Option<u64>,
    pub days: Option<u32>,
    /// The number of non-pruning members that must have a block before this node prunes it. All members of another
    /// agency count as one.
    pub copies: u32,
}

impl Retention {
    /// Returns whether a retention limit is set, which enables pruning.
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

/// The settings of the transaction pool: the `[tx_pool]` section of `group.N.ini`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxPoolConfig {
    /// The maximum number of transactions in the pool.
    pub limit: u32,
    /// The maximum total size of the pooled transactions, in MiB (`memory_limit`).
    pub memory_mb: u32,
    /// The seconds after which a pending transaction is dropped (`txs_expiration_time`).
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

/// The settings for block synchronisation: the `[sync]` section of `group.N.ini`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyncConfig {
    /// Whether blocks, transactions and votes are also sent to peers that are not members of the group.
    pub allow_free_node: bool,
}

/// The kind of database that holds a group's ledger.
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
    /// The accepted values of `[storage] type`, each with its engine. The ledger's conformance tests run for every
    /// entry.
    pub const NAMES: &[(&str, Self)] = &[
        ("rocksdb", Self::RocksDb),
        ("postgresql", Self::PostgreSql),
        ("mongodb", Self::MongoDb),
    ];
}

/// The settings for an external database that holds a group's ledger and vote log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreConfig {
    /// The folder with the database's connection files (see [`crate::store`]), relative to the node's folder. Empty if
    /// there is no external database.
    ///
    /// If this is set together with `type=rocksdb`, the ledger is moved from the database to the local disk.
    pub connection: String,
    /// How many of the newest blocks the local disk keeps when an external database holds the ledger (`local_blocks`).
    pub local_blocks: u64,
    /// A counter that the administrator raises after each restore of the external database from a backup. If it is
    /// higher than the value recorded in the database, the node discards the log of its consensus votes there as
    /// outdated.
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
