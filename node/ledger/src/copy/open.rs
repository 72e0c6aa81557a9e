//! Opens a group that has a store. Each write is ordered so that a crash after it is harmless: the next opening decides anew.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_crypto::Suite;
use althing_types::config::StoreConfig;
use althing_types::genesis::genesis_hash;
use althing_types::store::StoreState;
use althing_types::{Genesis, NodeId};
use tracing::{error, info};

use super::changes::block_batch;
use super::disk::Disk;
use super::horizon::Horizon;
use super::keeper::Keeper;
use super::link::{Claim, Lineage, Link, fenced, lineage};
use super::local_copy::{Blocks, LocalCopy};
use super::monitor::Monitor;
use super::reader::{StoreReader, head, record, required};
use super::standing::{Cursor, Standing};
use super::takeover::{Certified, Takeover};
use super::votes::{FoundVotes, StoredVotes, Votes, file_error, remove_file};
use super::way::{Facts, Way};
use crate::format;
use crate::records::Identity;
use crate::storage::{Batch, Column, Lane, Storage, StorageError, Store, StoreError};
use crate::vote_log::{Record, VoteLog};
use crate::{Cipher, Ledger, OpenError, keys};

/// For how long a store may fail before its group halts: more than twice the failover of a MongoDB shard.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The inputs for opening a group that has a store.
pub struct Opening<'a> {
    /// The storage of the local disk, and its folder.
    pub local: Arc<dyn Storage>,
    pub folder: &'a Path,
    /// The vote log before a move in and after a move out.
    pub votes_file: &'a Path,
    /// Of that file.
    pub cipher: Option<&'a Cipher>,
    pub connect: &'a dyn Fn() -> Result<Arc<dyn Store>, StoreError>,
    pub config: &'a StoreConfig,
    /// `[storage] type` is RocksDB, so the ledger moves out.
    pub is_leaving: bool,
    pub genesis: &'a Genesis,
    pub node: NodeId,
    pub suite: Arc<dyn Suite>,
    /// Verifies the certificate of a height in the store's ledger, and that the block's parent names its signers.
    pub certified: Certified<'a>,
    pub monitor: Arc<Monitor>,
    pub patience: Duration,
    /// Milliseconds since 1970.
    pub unix_ms: u64,
}

/// A claimed store with its copy.
#[derive(Debug)]
pub struct OpenedCopy {
    /// For [`Ledger::open_storage`].
    pub storage: Arc<dyn Storage>,
    pub votes: Votes,
    /// The vote log's records, in the order they were appended.
    pub records: Vec<Record>,
    pub keeper: Keeper,
}

impl Opening<'_> {
    /// Blocks for as long as a takeover takes. None if the group is to run on its disk and its file of votes.
    pub fn open(self) -> Result<Option<OpenedCopy>, OpenError> {
        let failed = |source| {
            if matches!(source, StorageError::Unavailable(_) | StorageError::Refused(_)) {
                self.monitor.read_failed();
            }
            OpenError::Storage {
                folder: self.folder.into(),
                source: self.monitor.fail(source),
            }
        };
        let disk = Disk::open(Arc::clone(&self.local)).map_err(failed)?;
        if !disk.tie().is_copying {
            format::check(&*self.local, self.folder)?;
        }
        let opened = self.open_disk(disk).map_err(failed)?;
        if opened.is_none() {
            self.monitor.settled(StoreState::MovedOut);
        }
        Ok(opened)
    }

    fn open_disk(&self, disk: Disk) -> Result<Option<OpenedCopy>, StorageError> {
        let tie = disk.tie();
        if tie.is_fenced {
            return Err(fenced());
        }
        // Without asking the store: this is also the way back from one that could never be reached.
        if self.is_leaving && !tie.is_bound && head(&*self.local)?.is_some() {
            return Ok(None);
        }
        let link = self.connect(disk)?;
        let seen = link.store.owner(Lane::Votes)?;
        let lineage = lineage(&tie, seen.as_ref());
        let facts = self.facts(&link, lineage)?;
        if facts.way().inspect_err(|error| remember_fence(&link, error))? == Way::Apart {
            return Ok(None);
        }
        // The claim replaces the owner record, which may be the only evidence.
        link.disk.remember(|tie| tie.has_lost_votes = facts.is_restored())?;
        link.store.create()?;
        let (votes, mut blocks) = link.claim(seen.as_ref(), self.unix_ms)?;
        // The former owner may have written until now, and even have moved out.
        let facts = self.facts(&link, lineage)?;
        let way = facts.way()?;
        if way == Way::Apart {
            return Ok(None);
        }
        let epoch = votes.owner().epoch;
        let votes = self.open_votes(&link, votes, &facts, way)?;
        if way == Way::MoveIn {
            blocks.write(&self.begin_move(facts.local.unwrap_or(0))?)?;
        }
        link.disk.remember(|tie| {
            (tie.is_bound, tie.is_copying, tie.has_lost_votes) = (true, facts.local.is_none(), false);
            (tie.epoch, tie.claim, tie.next_claim, tie.sequence) = (epoch, tie.next_claim, 0, 0);
            tie.restored = self.config.restored;
            if !self.is_leaving || facts.local.is_none() {
                tie.moved_out = Cursor::default();
            }
        })?;
        remove_file(self.votes_file)?;
        info!(store = link.store.address(), epoch, "the store is claimed");
        match way {
            Way::New | Way::TakeOver => self.fill_disk(&link, way)?,
            Way::Resume => level(&link, &mut blocks)?,
            Way::MoveIn | Way::Apart => {}
        }
        self.opened(link, votes, blocks).map(Some)
    }

    /// Reads only. A store that fails here is never claimed.
    fn connect(&self, disk: Disk) -> Result<Arc<Link>, StorageError> {
        let mut own = Identity {
            node_id: self.node.as_bytes().to_vec().into(),
            chain_id: self.genesis.chain_id,
            group_id: self.genesis.group_id.get(),
            genesis_hash: genesis_hash(self.genesis, self.suite.hash_fn()),
        };
        if let Some(local) = record::<Identity>(&*self.local, keys::IDENTITY)? {
            // Block 0 wins over an edited file.
            own.genesis_hash = local.genesis_hash;
            refuse_foreign(&local, &own, "this folder", "point the group at its own data folder")?;
        }
        let store = (self.connect)()?;
        self.monitor.connected(store.address(), None);
        self.monitor.connected(store.address(), Some(store.check()?.id));
        let reader = StoreReader::new(Arc::clone(&store));
        let marker = reader.get(Column::Meta, keys::FORMAT)?;
        if let Some(why) = marker.and_then(|it| format::refusal(format::of_marker(&it).unwrap_or(0))) {
            return Err(StorageError::Refused(format!("the ledger in the store {why}")));
        }
        if let Some(stored) = record(&reader, keys::IDENTITY)? {
            let advice = "connect the node to its own database, or use the group's original genesis";
            refuse_foreign(&stored, &own, "the store", advice)?;
        }
        Ok(Arc::new(Link {
            store,
            reader,
            disk,
            monitor: Arc::clone(&self.monitor),
            patience: self.patience,
            suite: Arc::clone(&self.suite),
            voted: 0.into(),
        }))
    }

    fn facts(&self, link: &Link, lineage: Lineage) -> Result<Facts, StorageError> {
        let tie = link.disk.tie();
        Ok(Facts {
            local: head(&*self.local)?.map(|head| head.height).filter(|_| !tie.is_copying),
            stored: head(&link.reader)?.map(|head| head.height),
            standing: Standing::read(&link.reader)?,
            is_leaving: self.is_leaving,
            restored: self.config.restored,
            tie,
            lineage,
        })
    }

    fn open_votes(&self, link: &Link, claim: Claim, facts: &Facts, way: Way) -> Result<StoredVotes, StorageError> {
        let (found, restored) = (FoundVotes::read(&link.reader)?, self.config.restored);
        // The file counts until the disk is bound, so a crash before that carries it over again.
        if !facts.tie.is_bound && way != Way::TakeOver {
            let opened = VoteLog::open_with(self.votes_file, self.cipher);
            let records = opened.map_err(file_error)?.records;
            return found.replace(claim, records, restored);
        }
        let is_declared = restored > found.restored.unwrap_or(facts.tie.restored);
        if is_declared || facts.is_restored() || found.is_empty() {
            error!(
                alarm = "votes_lost",
                "the store was restored, so its vote log counts as lost: the node abstains until it is safe"
            );
            return found.replace(claim, Vec::new(), restored);
        }
        found.resume(claim)
    }

    /// The store names its node and its head from the first write on.
    fn begin_move(&self, since: u64) -> Result<Batch, StorageError> {
        let mut batch = Batch::default();
        for key in [
            keys::FORMAT,
            keys::IDENTITY,
            keys::GENESIS,
            keys::TOPIC_SALT,
            keys::HEAD,
        ] {
            batch.put(Column::Meta, key, required(&*self.local, Column::Meta, key)?);
        }
        Ok(Standing::moving_in(since).added_to(batch))
    }

    fn fill_disk(&self, link: &Link, way: Way) -> Result<(), StorageError> {
        // An earlier takeover may have been cut short.
        Column::ALL
            .into_iter()
            .try_for_each(|column| link.disk.clear(column, &[]))?;
        if way == Way::New {
            return link
                .disk
                .remember(|tie| (tie.is_copying, tie.floor, tie.oldest) = (false, 0, 0));
        }
        self.monitor.progress(StoreState::TakingOver, 0.0);
        let (began, reader) = (Instant::now(), Arc::new(link.reader.clone()));
        let ledger = Ledger::open_reader(reader, self.genesis, self.node, Arc::clone(&self.suite));
        let ledger = ledger.map_err(|error| match error {
            OpenError::Storage { source, .. } => source,
            OpenError::Damaged { source, .. } => source.into(),
            other => StorageError::Corrupt(other.to_string()),
        });
        let height = ledger.and_then(|ledger| {
            Takeover::new(link, &ledger).run(self.certified)?;
            Ok(ledger.head().height)
        });
        let height = height.map_err(|error| match error {
            StorageError::Corrupt(why) => StorageError::Corrupt(format!(
                "the store fails the checks of a takeover: {why}; `althing store verify` names the rows. Repair them from a backup and \
                 restart the node, which keeps its votes. Only if that fails, restore the whole store and raise [storage] restored: \
                 the node then abstains, which stops a group that tolerates no fault"
            )),
            other => other,
        })?;
        info!(
            height,
            seconds = began.elapsed().as_secs_f32(),
            "the store is taken over"
        );
        Ok(())
    }

    fn opened(&self, link: Arc<Link>, votes: StoredVotes, mut blocks: Claim) -> Result<OpenedCopy, StorageError> {
        let mut standing = Standing::read(&link.reader)?;
        if standing.is_moved_out {
            // A move out ended between marking the store and freeing the disk. The store may never have been whole.
            standing = Standing::moving_in(head(&*self.local)?.map_or(0, |head| head.height));
            blocks.write(&standing.added_to(Batch::default()))?;
        }
        let (records, votes) = (votes.records(), Votes::in_store(votes));
        let blocks = Blocks::Claimed(blocks).into();
        let copy = Arc::new(LocalCopy { link, blocks });
        let keeper = Keeper {
            copy: Arc::clone(&copy),
            votes: votes.clone(),
            votes_file: self.votes_file.into(),
            cipher: self.cipher.cloned(),
            standing,
            horizon: Horizon {
                blocks: self.config.local_blocks,
                snapshots: self.genesis.snapshots(),
            },
            is_leaving: self.is_leaving,
            probes: Default::default(),
        };
        keeper.show();
        Ok(OpenedCopy {
            storage: copy,
            votes,
            records,
            keeper,
        })
    }
}

fn remember_fence(link: &Link, error: &StorageError) {
    if matches!(error, StorageError::Fenced(_)) {
        // If the disk fails, the next opening finds the other claim again.
        let _ = link.disk.remember(|tie| tie.is_fenced = true);
    }
}

fn refuse_foreign(found: &Identity, own: &Identity, place: &str, advice: &str) -> Result<(), StorageError> {
    let parts = |it: &Identity| {
        [
            ("nodeID", alloy_primitives::hex::encode(&it.node_id)),
            ("chain id", it.chain_id.to_string()),
            ("group id", it.group_id.to_string()),
            ("genesis hash", it.genesis_hash.to_string()),
        ]
    };
    match parts(found)
        .into_iter()
        .zip(parts(own))
        .find(|(found, own)| found != own)
    {
        Some(((what, found), (_, own))) => Err(StorageError::Refused(format!(
            "{place} belongs to {what} {found}, this node is configured for {what} {own}; {advice}"
        ))),
        None => Ok(()),
    }
}

/// Brings the side that is behind to the other's head: the disk after a crash between a block's two writes, the store after a restore.
fn level(link: &Link, blocks: &mut Claim) -> Result<(), StorageError> {
    let (local, store): (&dyn Storage, &dyn Storage) = (&*link.disk.storage, &link.reader);
    let apart = |height| {
        StorageError::Refused(format!(
            "this folder and the store hold different chains at block {height}; to go on with the store's, move the group's data folder away"
        ))
    };
    let Some((own, stored)) = head(local)?.zip(head(store)?) else {
        return Ok(());
    };
    let is_restored = stored.height < own.height;
    let (source, behind, ahead) = if is_restored {
        (local, &stored, &own)
    } else {
        (store, &own, &stored)
    };
    let floor = link.disk.floor();
    if behind.height + 1 < floor {
        return Err(StorageError::Refused(format!(
            "the store was restored to block {}, and this folder has only the blocks {floor} to {}; restore a newer backup. Or move \
             this folder away and keep it: the node fetches the missing blocks from its peers, and abstains until it is safe",
            stored.height, own.height
        )));
    }
    let mut last = behind.hash;
    for height in behind.height + 1..=ahead.height {
        link.monitor.go_on()?;
        let (batch, header) = block_batch(source, &*link.suite, height)?;
        if header.header.parent_hash != std::mem::replace(&mut last, header.hash) {
            return Err(apart(height - 1));
        }
        if is_restored {
            blocks.write(&batch)?;
        } else {
            local.write(batch)?;
        }
    }
    if last != ahead.hash {
        return Err(apart(ahead.height));
    }
    if is_restored {
        info!(
            from = stored.height + 1,
            to = own.height,
            "the blocks that the store had lost are stored again"
        );
    }
    Ok(())
}
