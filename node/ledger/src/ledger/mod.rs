//! The `Ledger` type, whose methods are divided among the submodules.
//!
//! - `open`, `genesis_block`: open or create a ledger.
//! - `tip`, `net_changes`, `commit`: compute a block's state root, then store the block.
//! - `read`, `recent`, `state_at`, `proof`: read blocks, states and Merkle proofs.
//! - `logs`, `log_index`, `topic_salt`, `account_index`: search logs and transactions.
//! - `oldest`, `needed`, `prune`: track and delete old data.
//! - `snapshot`: export a state, or build a ledger from one.

mod account_index;
mod commit;
mod genesis_block;
mod log_index;
mod logs;
mod needed;
mod net_changes;
mod oldest;
mod open;
mod proof;
mod protect;
mod prune;
mod read;
mod recent;
mod snapshot;
mod state_at;
mod state_page;
mod tip;
mod topic_salt;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use althing_crypto::Suite;
use althing_types::{B256, Genesis, HashFn, Header, Receipt, SealerSet, Section, Totals};
use parking_lot::{Mutex, RwLock};

use crate::state::{StateCache, StateHasher};
use crate::storage::Storage;
use recent::RecentBlocks;

pub use commit::BlockCommit;
pub(crate) use needed::Guards;
pub use needed::PruningGuard;
pub use oldest::{put_oldest, read_oldest};
pub use open::{OpenOptions, OpenedLedger};
pub use prune::Sweep;
pub use read::StoredBlock;
pub(crate) use snapshot::sealer_history;
pub use snapshot::{OldBlock, ProvenSealers, SnapshotIndex, Staging, has_receipts};
pub use state_at::StateAt;
pub use state_page::{StateItem, StatePage};
pub use tip::{PreparedState, Tip};

/// The ledger of one group. Clones share it; every method may be called from any thread.
#[derive(Clone, Debug)]
pub struct Ledger {
    inner: Arc<Inner>,
}

/// The newest committed block, with the chain's transaction totals and the sealers of the next block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub hash: B256,
    pub header: Header,
    pub section: Section,
    /// The number of transactions in all blocks up to and including the head.
    pub transactions_total: u64,
    /// The number of failed transactions in all blocks up to and including the head.
    pub failed_total: u64,
    /// The sealers of the next height.
    pub next_sealers: SealerSet,
}

impl Head {
    /// Returns the root of the state after the head block.
    pub const fn state_root(&self) -> B256 {
        self.header.state_root
    }

    /// Returns the head block's time in milliseconds since 1970.
    pub const fn unix_ms(&self) -> u64 {
        self.section.unix_ms
    }

    /// Returns the chain's transaction totals after a next block with these receipts.
    fn totals_with(&self, receipts: &[Receipt]) -> Totals {
        let failed = receipts.iter().filter(|receipt| !receipt.succeeded());
        Totals {
            transactions: self.transactions_total + receipts.len() as u64,
            failed: self.failed_total + failed.count() as u64,
        }
    }
}

/// The state that all clones of a `Ledger` share.
#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) storage: Arc<dyn Storage>,
    pub(crate) cache: StateCache,
    /// The height of the newest block whose write has started. A reader of an earlier state must consult the history of
    /// replaced values, because the latest values may already be overwritten.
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
    /// Held while `oldest` is changed and written.
    changing_oldest: Mutex<()>,
    guards: Arc<Guards>,
    indexes_accounts: AtomicBool,
    /// The error of a failed block write, which prevents further commits. The lock also serialises commits.
    write_failure: Mutex<Option<String>>,
}

impl Ledger {
    /// Returns the newest committed block.
    pub fn head(&self) -> Arc<Head> {
        self.inner.head.read().clone()
    }

    /// Returns whether the ledger has a block above its genesis block.
    pub fn has_blocks(&self) -> bool {
        self.head().height > self.genesis().height()
    }

    /// Returns the genesis that was stored with block 0. Later edits of the genesis file do not affect it.
    pub fn genesis(&self) -> &Genesis {
        &self.inner.genesis
    }

    /// Returns the hash of the canonical genesis document.
    pub fn genesis_hash(&self) -> B256 {
        self.inner.genesis_hash
    }

    /// Returns the secret salt of the log index. Pass it as [`OpenOptions::topic_salt`] to create a ledger with
    /// identical index keys.
    pub fn topic_salt(&self) -> [u8; 16] {
        self.inner.salt.salt
    }

    pub(crate) fn storage(&self) -> &dyn Storage {
        &*self.inner.storage
    }

    /// Returns the most recent range of consecutive blocks whose transactions are all indexed by account.
    pub(crate) fn indexed_blocks(&self) -> Result<Option<std::ops::RangeInclusive<u64>>, crate::LedgerError> {
        self.inner.indexed_blocks()
    }

    /// Returns the cryptographic algorithms that the ledger uses.
    pub fn suite(&self) -> &Arc<dyn Suite> {
        &self.inner.suite
    }
}
