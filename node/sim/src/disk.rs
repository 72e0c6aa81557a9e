//! A node's disk: the ledger, and the vote log, in which only synced records are certain to survive a crash.

use std::collections::BTreeSet;

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::SignedRecord;
use althing_consensus::{Head, PersistId, Protocol, Record};
use althing_crypto::HashFn;
use althing_types::CommitCertificate;
use althing_types::genesis::ConsensusKind;

use crate::block::Block;
use crate::random::Random;
use crate::transaction;

#[derive(Clone, Debug, Default)]
pub struct VoteLog {
    durable: Vec<(u64, Bytes)>,
    unsynced: Vec<(PersistId, u64, Bytes, bool)>,
    /// An injected bug: the locks of this protocol are reported durable but never written.
    pub forgets_locks: Option<ConsensusKind>,
}

impl VoteLog {
    /// Appends a record, not yet durable. One that `supersedes` takes the place of the earlier ones of its height.
    pub fn append(&mut self, id: PersistId, height: u64, record: Bytes, supersedes: bool) {
        self.unsynced.push((id, height, record, supersedes));
    }

    /// Records that there is no abstention, as in a group that has already begun.
    pub fn begin(&mut self) {
        let record = Record::Abstain { through: 0 };
        self.durable.push((record.height(), record.encode()));
    }

    /// Makes this record and everything before it durable.
    pub fn sync(&mut self, id: PersistId) {
        let later = self.unsynced.partition_point(|(unsynced, ..)| *unsynced <= id);
        for (_, height, record, supersedes) in self.unsynced.drain(..later) {
            if supersedes {
                self.durable.retain(|(of, _)| *of != height);
            }
            let is_forgotten = self.forgets_locks.is_some_and(|kind| match kind {
                // An acknowledged block is its only record of one height.
                ConsensusKind::Raft => height < Record::LASTING,
                ConsensusKind::Pbft | ConsensusKind::Aura => {
                    matches!(SignedRecord::decode(&record), Ok(SignedRecord::Commit { .. }))
                }
            });
            if !is_forgotten {
                self.durable.push((height, record));
            }
        }
    }

    /// Drops the records up to `height`. `forgotten` supersedes its predecessor in the same write.
    pub fn prune(&mut self, height: u64, forgotten: Option<Record>) {
        if let Some(record) = forgotten {
            self.durable.retain(|(of, _)| *of != record.height());
            self.durable.push((record.height(), record.encode()));
        }
        self.durable.retain(|(of, _)| *of > height);
    }

    /// Keeps a random prefix of the unsynced records, and returns whether any were lost.
    pub fn crash(&mut self, random: &mut Random) -> bool {
        let survivors = random.index(self.unsynced.len() + 1);
        if let Some((id, ..)) = survivors.checked_sub(1).and_then(|last| self.unsynced.get(last)) {
            self.sync(*id);
        }
        let torn = !self.unsynced.is_empty();
        self.unsynced.clear();
        torn
    }

    /// Simulates the loss of the file.
    pub fn lose(&mut self) {
        self.durable.clear();
        self.unsynced.clear();
    }

    /// The durable records, as read at start-up.
    pub fn read(&self, protocol: &dyn Protocol) -> Vec<Record> {
        self.durable
            .iter()
            .filter_map(|(_, record)| protocol.decode_record(record).ok())
            .collect()
    }
}

/// A committed block as it is stored and synchronised.
#[derive(Clone, Debug)]
pub struct StoredBlock {
    pub block: Block,
    pub hash: B256,
    pub certificate: CommitCertificate,
    /// The index of the next sealer set, as computed by the storing node.
    pub epoch: usize,
}

/// The ledger: every block is durable when it is written.
#[derive(Clone, Debug)]
pub struct Ledger {
    genesis: Head,
    blocks: Vec<StoredBlock>,
    /// The slots of their transactions.
    slots: BTreeSet<u64>,
}

impl Ledger {
    /// The ledger with block 0 only.
    pub fn new(hash: HashFn) -> Self {
        Self {
            genesis: Block::genesis().head(hash),
            blocks: Vec::new(),
            slots: BTreeSet::new(),
        }
    }

    /// The last block.
    pub fn head(&self) -> Head {
        self.blocks.last().map_or(self.genesis, |stored| Head {
            height: stored.block.height,
            hash: stored.hash,
            unix_ms: stored.block.unix_ms,
        })
    }

    /// The index of the next block's sealer set.
    pub fn epoch(&self) -> usize {
        self.blocks.last().map_or(0, |stored| stored.epoch)
    }

    /// Writes the next block.
    pub fn write(&mut self, stored: StoredBlock) {
        let included = stored.block.transactions.iter();
        self.slots.extend(included.map(|it| transaction::slot(*it)));
        self.blocks.push(stored);
    }

    /// `None` for block 0.
    pub fn block(&self, height: u64) -> Option<&StoredBlock> {
        self.blocks.get(usize::try_from(height.checked_sub(1)?).ok()?)
    }

    /// Whether a transaction, or another revision of it, is in it.
    pub fn includes(&self, transaction: u64) -> bool {
        self.slots.contains(&transaction::slot(transaction))
    }

    /// The height of the block that includes exactly this transaction.
    pub fn height_of(&self, transaction: u64) -> Option<u64> {
        let found = self
            .blocks
            .iter()
            .rfind(|stored| stored.block.transactions.contains(&transaction));
        found.map(|stored| stored.block.height)
    }

    /// Simulates the loss of the database.
    pub fn lose(&mut self) {
        self.blocks.clear();
        self.slots.clear();
    }
}
