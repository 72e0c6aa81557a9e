//! What `group.N.ini` says: one node's own settings for one group.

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
    /// `[storage] max_capacity`, MiB of the cache of disk blocks. The groups of a node share one, of the largest size that any of them names.
    pub storage_cache_mb: u32,
    /// `[tx_execute] enable_parallel`.
    pub parallel_execution: bool,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            min_block_generation_ms: 100,
            tx_pool: TxPoolConfig::default(),
            sync: SyncConfig::default(),
            storage: StorageEngine::RocksDb,
            storage_cache_mb: 32,
            parallel_execution: true,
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
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncConfig {
    /// `max_block_sync_memory_size`, MB of blocks waiting to be executed.
    pub max_block_memory_mb: u32,
    /// `idle_wait_ms`.
    pub idle_wait_ms: u32,
    /// `gossip_interval_ms`.
    pub gossip_interval_ms: u32,
    /// `gossip_peers_number`.
    pub gossip_peers: u32,
    /// `txs_max_gossip_peers_num`.
    pub transaction_gossip_peers: u32,
    /// `allow_free_node`.
    pub allow_free_node: bool,
}

impl Default for SyncConfig {
    fn default() -> Self {
        Self {
            max_block_memory_mb: 512,
            idle_wait_ms: 200,
            gossip_interval_ms: 1000,
            gossip_peers: 3,
            transaction_gossip_peers: 5,
            allow_free_node: false,
        }
    }
}

/// The storage engines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorageEngine {
    /// RocksDB, in the node's own process.
    RocksDb,
}
