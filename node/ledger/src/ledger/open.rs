//! Opens a ledger. An empty storage gets block 0. An existing ledger is checked for its format, for belonging to this
//! node and group, and for the integrity of its newest headers.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use althing_crypto::Suite;
use althing_types::genesis::{
    Cryptography, GenesisDifference, StateKind, canonical_document, differences, genesis_hash, parse_canonical,
};
use althing_types::{B256, Block, ChangeSet, Genesis, HashFn, NodeId};
use parking_lot::{Mutex, RwLock};

use super::commit::{write_block, write_head};
use super::genesis_block::genesis_block;
use super::net_changes::net_changes;
use super::recent::RecentBlocks;
use super::topic_salt::TopicSalt;
use super::{Head, Inner, Ledger, StateAt};
use crate::error::StorageResultExt;
use crate::format::{self, Due, FormatStatus, OLDEST_FORMAT};
use crate::records::{self, HeadRecord, Identity, StoredHeader};
use crate::state::{StateCache, StateHasher};
use crate::storage::{Batch, Column, Engine, Storage, StorageError};
use crate::{LedgerError, OpenError, keys};

/// The number of recent headers whose hash chain is verified when a ledger opens. This covers what a crash can affect,
/// at a constant cost.
const CHECKED_AT_OPEN: u64 = 128;

/// The result of opening a ledger.
#[derive(Debug)]
pub struct OpenedLedger {
    pub ledger: Ledger,
    /// The differences between the stored genesis (left), which stays in use, and the configured one (right). Any
    /// difference warrants an alarm.
    pub genesis_differences: Vec<GenesisDifference>,
}

/// Parameters that tests and simulators may override.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenOptions {
    /// The size of the in-memory cache of accounts, slots and code, in bytes.
    pub state_cache_bytes: usize,
    /// The salt of a new ledger's log index, or `None` for a random one. Set it if the ledger's rows will be compared
    /// with another ledger's.
    pub topic_salt: Option<[u8; 16]>,
    /// Whether a background thread hashes each periodic state snapshot, whose hash a later block must carry. Otherwise
    /// the hash is computed when that block is prepared.
    pub hashes_in_background: bool,
    /// How many bytes of obsolete records cause the group's consensus vote log to be rewritten.
    pub vote_log_compact_bytes: u64,
}

impl Default for OpenOptions {
    fn default() -> Self {
        Self {
            state_cache_bytes: 16 << 20,
            topic_salt: None,
            hashes_in_background: true,
            vote_log_compact_bytes: crate::vote_log::COMPACT_BYTES,
        }
    }
}

impl Ledger {
    /// Opens the ledger in `folder`, or creates it with block 0. `genesis_changes` is the initial state (predeployed
    /// code and system contract tables), and is ignored if the ledger exists.
    ///
    /// # Errors
    ///
    /// Fails if the folder is inaccessible or damaged, has an unsupported format, or belongs to another node or group.
    pub fn open_or_create(
        folder: &Path,
        genesis: &Genesis,
        genesis_changes: &ChangeSet,
        identity: NodeId,
        suite: Arc<dyn Suite>,
        engine: &dyn Engine,
    ) -> Result<OpenedLedger, OpenError> {
        let storage = Self::open_folder(folder, engine)?;
        let options = OpenOptions::default();
        Self::open_storage(storage, folder, genesis, genesis_changes, identity, suite, options)
    }

    /// Opens the storage in `folder`, creating the folder if necessary. Fails if it is inaccessible or has an
    /// unsupported format.
    pub fn open_folder(folder: &Path, engine: &dyn Engine) -> Result<Arc<dyn Storage>, OpenError> {
        engine
            .files()
            .create_dir_all(folder)
            .map_err(|error| folder_error(folder, &error))?;
        let storage = engine.open(folder).map_err(|source| OpenError::Storage {
            folder: folder.into(),
            source,
        })?;
        format::refuse_other(storage.as_ref(), folder)?;
        Ok(storage)
    }

    /// Returns the height of the ledger in a storage that is not open, or `None` if it has no ledger.
    pub fn stored_height(storage: &dyn Storage) -> Result<Option<u64>, LedgerError> {
        let row = storage.get(Column::Meta, keys::HEAD).during("read the head")?;
        let head = row
            .map(|row| records::decode::<HeadRecord>(|| "head".into(), &row))
            .transpose()?;
        Ok(head.map(|head| head.height))
    }

    /// Returns the ledger's format version, in which its consensus vote log and backups must be written too. Only
    /// [`Self::migrate`] changes it.
    pub fn format(&self) -> Result<u32, StorageError> {
        format::of(self.storage())
    }

    /// Returns the format version that a pending migration will produce, or `None` if no migration is pending.
    pub fn due_format(&self) -> Result<Option<u32>, StorageError> {
        Ok(self.due()?.map(|due| due.format))
    }

    /// Runs one step of the pending format migration, if there is one. The caller must not commit blocks concurrently.
    pub fn migrate(&self) -> Result<(), StorageError> {
        self.due()?.map_or(Ok(()), |due| due.run(self.storage()))
    }

    fn due(&self) -> Result<Option<Due>, StorageError> {
        let version = self.head().section.protocol_version;
        Due::find(self.storage(), format::migrations(), version)
    }

    /// Opens an existing ledger for reading, as of its current head. Another process may continue to write to it. Fails
    /// if the ledger is unreadable or belongs to another node or group.
    pub fn open_reader(
        storage: Arc<dyn Storage>,
        genesis: &Genesis,
        identity: NodeId,
        suite: Arc<dyn Suite>,
    ) -> Result<Self, OpenError> {
        let hash = suite.hash_fn();
        let folder = Path::new("the database");
        let damaged = |source| match source {
            LedgerError::Storage { source, .. } => OpenError::Storage {
                folder: folder.into(),
                source,
            },
            source => OpenError::Damaged {
                folder: folder.into(),
                source,
            },
        };
        format::check(storage.as_ref(), folder)?;
        let stored = stored_genesis(storage.as_ref(), folder, hash, identity, genesis)?;
        let head = load_head(storage.as_ref(), &stored, hash).map_err(damaged)?;
        let salt = TopicSalt::read(storage.as_ref(), hash).map_err(damaged)?;
        let inner = Inner {
            // The latest values may be of any later block, so every read consults the history.
            writing_height: AtomicU64::new(u64::MAX),
            ..Inner::new(storage, stored, suite, OpenOptions::default(), head, salt)
        };
        inner.check_chain().map_err(damaged)?;
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Opens or creates a ledger in an already open storage, with the checks of [`Ledger::open_or_create`]. `folder` is
    /// used only in error messages.
    pub fn open_storage(
        storage: Arc<dyn Storage>,
        folder: &Path,
        genesis: &Genesis,
        genesis_changes: &ChangeSet,
        identity: NodeId,
        suite: Arc<dyn Suite>,
        options: OpenOptions,
    ) -> Result<OpenedLedger, OpenError> {
        let hash = suite.hash_fn();
        let found = format::check(storage.as_ref(), folder)?;
        let damaged = |source| OpenError::Damaged {
            folder: folder.into(),
            source,
        };
        if found == FormatStatus::Empty {
            let salt = TopicSalt::new(options.topic_salt, hash).map_err(|error| OpenError::Folder {
                folder: folder.into(),
                why: error.to_string(),
                advice: "a new ledger needs the system's random numbers",
            })?;
            let inner = Inner::new(
                storage,
                genesis.clone(),
                suite,
                options,
                placeholder(genesis, hash),
                salt,
            );
            let ledger = inner.create(identity, genesis_changes).map_err(damaged)?;
            return Ok(OpenedLedger {
                ledger,
                genesis_differences: Vec::new(),
            });
        }
        let stored = stored_genesis(storage.as_ref(), folder, hash, identity, genesis)?;
        let genesis_differences = differences(&stored, genesis);
        let head = load_head(storage.as_ref(), &stored, hash).map_err(damaged)?;
        let salt = TopicSalt::read(storage.as_ref(), hash).map_err(damaged)?;
        let inner = Inner::new(storage, stored, suite, options, head, salt);
        inner.check_chain().map_err(damaged)?;
        inner.hash_pending_snapshot();
        Ok(OpenedLedger {
            ledger: Self { inner: Arc::new(inner) },
            genesis_differences,
        })
    }
}

fn folder_error(folder: &Path, error: &std::io::Error) -> OpenError {
    use std::io::ErrorKind::{NotADirectory, PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    let advice = match error.kind() {
        StorageFull | QuotaExceeded => "free space there, and the group starts by itself",
        PermissionDenied | ReadOnlyFilesystem => "give the node's user the right to write there, then restart the node",
        NotADirectory => "a part of this path is a file; point the data folder elsewhere, or move the file away",
        _ => "check the configured data folder and the disk below it",
    };
    OpenError::Folder {
        folder: folder.into(),
        why: error.to_string(),
        advice,
    }
}

/// Verifies that the ledger belongs to this node, chain and group, and returns its stored genesis.
fn stored_genesis(
    storage: &dyn Storage,
    folder: &Path,
    hash: HashFn,
    node: NodeId,
    configured: &Genesis,
) -> Result<Genesis, OpenError> {
    let damaged = |source| OpenError::Damaged {
        folder: folder.into(),
        source,
    };
    let read = |key, what: &str| {
        let value = storage
            .get(Column::Meta, key)
            .during("read the identity of the ledger")
            .map_err(damaged)?;
        value.ok_or_else(|| damaged(LedgerError::corrupt(what, "it is missing")))
    };
    let identity: Identity = records::decode(
        || "identity of the ledger".into(),
        &read(keys::IDENTITY, "identity of the ledger")?,
    )
    .map_err(damaged)?;
    let owner = hex(&identity.node_id);
    let pairs = [
        ("nodeID", owner, node.to_string()),
        (
            "chain id",
            identity.chain_id.to_string(),
            configured.chain_id.to_string(),
        ),
        (
            "group id",
            identity.group_id.to_string(),
            configured.group_id.to_string(),
        ),
    ];
    let foreign = |what, found, expected| OpenError::Foreign {
        folder: folder.into(),
        what,
        found,
        expected,
    };
    if let Some((what, found, expected)) = pairs.into_iter().find(|(_, found, expected)| found != expected) {
        return Err(foreign(what, found, expected));
    }
    let document = read(keys::GENESIS, "genesis document")?;
    let wrong = |why: String| OpenError::Genesis {
        folder: folder.into(),
        why,
    };
    let stored = parse_canonical(&document).map_err(|e| wrong(format!("block 0's document cannot be read: {e}")))?;
    if stored.cryptography != configured.cryptography {
        return Err(foreign("cryptography", edition(&stored), edition(configured)));
    }
    match hash(&document) {
        found if found == identity.genesis_hash => Ok(stored),
        found => Err(foreign(
            "genesis hash",
            found.to_string(),
            identity.genesis_hash.to_string(),
        )),
    }
}

fn edition(genesis: &Genesis) -> String {
    match genesis.cryptography {
        Cryptography::Standard => "standard".into(),
        Cryptography::Sm => "sm".into(),
    }
}

fn hex(bytes: &[u8]) -> String {
    alloy_primitives::hex::encode(bytes)
}

/// Returns a dummy head with an empty state, which serves as the parent while block 0 is created.
pub(super) fn placeholder(genesis: &Genesis, hash: HashFn) -> Head {
    let parent_root = match genesis.state {
        StateKind::Mpt => alloy_trie::EMPTY_ROOT_HASH,
        StateKind::Storage => B256::ZERO,
    };
    let Block { header, section, .. } = genesis_block(genesis, B256::ZERO, parent_root, hash);
    head_of(genesis.height(), B256::ZERO, header, section, genesis)
}

fn head_of(
    height: u64,
    hash: B256,
    header: althing_types::Header,
    section: althing_types::Section,
    genesis: &Genesis,
) -> Head {
    let next_sealers = genesis.sealers.clone();
    Head {
        height,
        hash,
        header,
        section,
        transactions_total: 0,
        failed_total: 0,
        next_sealers,
    }
}

fn load_head(storage: &dyn Storage, genesis: &Genesis, hash: HashFn) -> Result<Head, LedgerError> {
    let read = |column, key: &[u8], what: &str| {
        let stored = storage.get(column, key).during("read the head")?;
        stored.ok_or_else(|| LedgerError::corrupt(what, "it is missing"))
    };
    let record: HeadRecord = records::decode(|| "head".into(), &read(Column::Meta, keys::HEAD, "head")?)?;
    let header = read(Column::Headers, &keys::height(record.height), "header of the head")?;
    let header = StoredHeader::read(record.height, &header)?.verify(hash)?;
    if header.hash != record.hash {
        return Err(LedgerError::corrupt(
            "head",
            format!("it names block {}, stored is {}", record.hash, header.hash),
        ));
    }
    let head = head_of(record.height, record.hash, header.header, header.section, genesis);
    Ok(Head {
        transactions_total: record.transactions_total,
        failed_total: record.failed_total,
        ..head
    })
}

impl Inner {
    fn new(
        storage: Arc<dyn Storage>,
        genesis: Genesis,
        suite: Arc<dyn Suite>,
        options: OpenOptions,
        head: Head,
        salt: TopicSalt,
    ) -> Self {
        let hash = suite.hash_fn();
        Self {
            cache: StateCache::new(options.state_cache_bytes, head.height),
            writing_height: AtomicU64::new(head.height),
            genesis_hash: genesis_hash(&genesis, hash),
            hasher: StateHasher::new(
                genesis.group_id,
                Arc::clone(&storage),
                hash,
                options.hashes_in_background,
            ),
            head: RwLock::new(Arc::new(head)),
            recent: RwLock::new(RecentBlocks::default()),
            oldest: RwLock::default(),
            guards: Arc::default(),
            changing_oldest: Mutex::default(),
            indexes_accounts: false.into(),
            write_failure: Mutex::new(None),
            storage,
            suite,
            hash,
            salt,
            genesis,
        }
    }

    /// Creates the ledger by writing block 0, the identity and the format version in one batch, so that a crash cannot
    /// leave a partial ledger.
    fn create(self, node: NodeId, changes: &ChangeSet) -> Result<Ledger, LedgerError> {
        let inner = Arc::new(self);
        let height = inner.genesis.height();
        let mut layer = net_changes(&StateAt::new(inner.clone(), height), changes)?;
        layer.height = height;
        layer.parent_root = inner.head.read().state_root();
        inner.compute_root(&mut layer, None, inner.genesis.protocol_version)?;
        let block = genesis_block(&inner.genesis, inner.genesis_hash, layer.state_root, inner.hash);
        let hash = block.hash(inner.hash);
        let head = head_of(
            height,
            hash,
            block.header.clone(),
            block.section.clone(),
            &inner.genesis,
        );
        let identity = Identity {
            node_id: node.as_bytes().to_vec().into(),
            chain_id: inner.genesis.chain_id,
            group_id: inner.genesis.group_id.get(),
            genesis_hash: inner.genesis_hash,
        };
        let mut batch = Batch::default();
        batch.put(Column::Meta, keys::FORMAT, OLDEST_FORMAT.to_be_bytes());
        batch.put(Column::Meta, keys::IDENTITY, alloy_rlp::encode(identity));
        batch.put(Column::Meta, keys::GENESIS, canonical_document(&inner.genesis));
        inner.salt.write(&mut batch);
        layer.write(&*inner.storage, &mut batch)?;
        let recent = write_block(&mut batch, &inner.salt, Arc::new(block), &head, Vec::new(), Vec::new());
        write_head(&mut batch, &head, true);
        inner.storage.write(batch).during("write block 0")?;
        inner.cache.advance(&layer);
        inner.recent.write().push(recent);
        *inner.head.write() = Arc::new(head);
        Ok(Ledger { inner })
    }

    /// Verifies block 0, the hash chain of the newest headers, and the head's body and sealer set. Also loads that
    /// sealer set and the oldest available heights.
    fn check_chain(&self) -> Result<(), LedgerError> {
        self.load_oldest()?;
        let head = self.head.read().clone();
        let verified = |height| match self.header_record(height)? {
            Some(header) => header.verify(self.hash),
            None => Err(LedgerError::corrupt(
                format!("header of block {height}"),
                "it is missing",
            )),
        };
        if verified(self.genesis.height())?.section.genesis != Some(self.genesis_hash) {
            return Err(LedgerError::corrupt(
                "genesis block",
                "it does not name the stored genesis",
            ));
        }
        let mut child: Option<StoredHeader> = None;
        let oldest = self.oldest().header.max(self.genesis.height());
        for height in (head.height.saturating_sub(CHECKED_AT_OPEN).max(oldest)..=head.height).rev() {
            let header = verified(height)?;
            if let Some(named) = child
                .map(|child| child.header.parent_hash)
                .filter(|named| *named != header.hash)
            {
                let why = format!("its child names it {named}, stored is {}", header.hash);
                return Err(LedgerError::corrupt(format!("block {height}"), why));
            }
            child = Some(header);
        }
        self.read_body(head.height)?;
        let next_sealers = self.read_sealers(head.height + 1)?;
        if next_sealers.hash(self.hash) != head.section.next_sealers {
            return Err(LedgerError::corrupt(
                "sealer set after the head",
                "it is not the one the head names",
            ));
        }
        *self.head.write() = Arc::new(Head {
            next_sealers,
            ..Head::clone(&head)
        });
        Ok(())
    }
}
