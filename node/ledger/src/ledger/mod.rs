//! The ledger: opening, reading, preparing and committing blocks.

mod account_index;
mod commit;
mod genesis_block;
mod log_index;
mod logs;
mod net_changes;
mod oldest;
mod open;
mod prepare;
mod proof;
mod prune;
mod read;
mod recent;
mod snapshot;
mod state_at;
mod topic_salt;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use althing_crypto::Suite;
use althing_types::{B256, Genesis, HashFn, Header, SealerSet, Section};
use parking_lot::{Mutex, RwLock};

use crate::state::{StateCache, StateHasher};
use crate::storage::Storage;
use recent::RecentBlocks;

pub use account_index::{ListedTransaction, Position, TransactionPage, TransactionQuery};
pub use commit::BlockCommit;
pub use logs::{LogEntry, LogFilter, LogPage, LogQuery, PageEnd};
pub use oldest::{Hold, put_oldest, read_oldest};
pub use open::{OpenOptions, OpenedLedger};
pub use prepare::PreparedState;
pub use proof::{AccountProof, SlotProof};
pub use prune::Sweep;
pub use read::StoredBlock;
pub(crate) use snapshot::sealer_history;
pub use snapshot::{OldBlock, ProvenSealers, SnapshotIndex, Staging, has_receipts};
pub use state_at::StateAt;

/// The ledger of one group. Clones share it; every method may be called from any thread.
#[derive(Clone, Debug)]
pub struct Ledger {
    inner: Arc<Inner>,
}

/// The newest committed block and what is true after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub hash: B256,
    pub header: Header,
    pub section: Section,
    /// Transactions in all blocks so far.
    pub transactions_total: u64,
    /// Those of them that failed.
    pub failed_total: u64,
    /// The sealers of the next height.
    pub next_sealers: SealerSet,
}

impl Head {
    /// The state root after the head.
    pub const fn state_root(&self) -> B256 {
        self.header.state_root
    }

    /// The head's time, milliseconds since 1970.
    pub const fn unix_ms(&self) -> u64 {
        self.section.unix_ms
    }
}

#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) cache: StateCache,
    /// The newest height whose write has begun: what a reader of a lower height sees may already be newer.
    pub(crate) writing_height: AtomicU64,
    suite: Arc<dyn Suite>,
    hash: HashFn,
    salt: topic_salt::TopicSalt,
    genesis: Genesis,
    genesis_hash: B256,
    hasher: StateHasher,
    head: RwLock<Arc<Head>>,
    recent: RwLock<RecentBlocks>,
    oldest: RwLock<althing_types::Oldest>,
    /// The heights of the holds on pruning. Also locked while `oldest` is changed.
    holds: Mutex<Vec<std::sync::Weak<u64>>>,
    indexes_accounts: AtomicBool,
    /// Held during a commit; holds why no more may follow after a failed write.
    write_failure: Mutex<Option<String>>,
}

impl Ledger {
    /// The newest committed block.
    pub fn head(&self) -> Arc<Head> {
        self.inner.head.read().clone()
    }

    /// The fixed config of the group: what block 0 holds, whatever the file says today.
    pub fn genesis(&self) -> &Genesis {
        &self.inner.genesis
    }

    /// The hash of the canonical genesis document.
    pub fn genesis_hash(&self) -> B256 {
        self.inner.genesis_hash
    }

    /// The secret in the keys of its index of logs, for [`OpenOptions::topic_salt`].
    pub fn topic_salt(&self) -> [u8; 16] {
        self.inner.salt.salt
    }

    pub(crate) fn storage(&self) -> &dyn Storage {
        &*self.inner.storage
    }

    /// The newest run of blocks whose transactions are all indexed by account.
    pub(crate) fn indexed_blocks(&self) -> Result<Option<std::ops::RangeInclusive<u64>>, crate::LedgerError> {
        self.inner.indexed_blocks()
    }

    /// The edition the ledger was opened with.
    pub fn suite(&self) -> &Arc<dyn Suite> {
        &self.inner.suite
    }
}
