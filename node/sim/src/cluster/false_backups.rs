//! Offers a node backups that are false in one respect, and checks that it builds no ledger from them.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_crypto::HashFn;
use althing_ledger::storage::InMemory;
use althing_replica::join::{JoinError, Joiner, Scope, Source, StoredLedger};
use althing_replication::snapshot::{Certified, Change, WholeBlock};
use althing_types::{B256, Block, Bytes, CommitCertificate};

use super::Cluster;
use crate::invariants::require;

/// The number of false versions of one backup that a node is offered.
const VERSIONS: usize = 3;

/// The respect in which a backup is false.
#[derive(Clone, Debug)]
enum Flaw {
    /// It has this block in place of the true one at a height.
    Block(u64, WholeBlock),
    /// It begins at its last block, so it has neither block 1 nor the blocks that a snapshot needs.
    OnlyBlock(u64),
    /// It has this encoded change of sealers before the true ones.
    ExtraChange(Bytes),
    /// It lacks the first chunk of each snapshot.
    MissingChunk,
    /// It lacks all code and all rows of tables.
    MissingValues,
}

struct FalseBackup<'a> {
    truth: &'a StoredLedger,
    flaw: Flaw,
}

impl Source for FalseBackup<'_> {
    fn heights(&self) -> RangeInclusive<u64> {
        match self.flaw {
            Flaw::OnlyBlock(height) => height..=height,
            _ => self.truth.heights(),
        }
    }

    fn states(&self) -> RangeInclusive<u64> {
        self.truth.states()
    }

    fn block(&self, height: u64) -> Result<WholeBlock, JoinError> {
        match &self.flaw {
            Flaw::Block(replaced, block) if *replaced == height => Ok(block.clone()),
            _ => self.truth.block(height),
        }
    }

    fn changes(&self, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        if let Flaw::ExtraChange(change) = &self.flaw {
            visit(change.clone())?;
        }
        self.truth.changes(visit)
    }

    fn chunks(&self, height: u64, visit: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        let mut omits_next = matches!(self.flaw, Flaw::MissingChunk);
        self.truth.chunks(height, &mut |chunk| {
            if std::mem::take(&mut omits_next) {
                Ok(())
            } else {
                visit(chunk)
            }
        })
    }

    fn values(
        &self,
        needed: &mut dyn Iterator<Item = B256>,
        visit: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        match self.flaw {
            Flaw::MissingValues => Ok(()),
            _ => self.truth.values(needed, visit),
        }
    }
}

impl Cluster {
    /// Lets node `n` build ledgers in memory from false versions of a random node's ledger. Returns whether there was one.
    pub(super) fn offer_false_backups(&mut self, n: usize) -> bool {
        let writers =
            Vec::from_iter((0..self.nodes.len()).filter(|it| !self.has_connection(*it) && self.is_source(*it)));
        let Some(writer) = self.random.choose(writers) else {
            return false;
        };
        let (spec, env, _) = self.inputs(n);
        let Ok(truth) = self.open_backup(writer, self.nodes[writer].disk.copy()) else {
            return false;
        };
        let joiner = Joiner {
            spec: &spec,
            env: &env,
            source: &truth,
            scope: Scope::of(&spec.config),
            topic_salt: None,
            progress: &|_| {},
            stopped: &AtomicBool::new(false),
        };
        let Some(last) = joiner.last_height().ok().filter(|last| last > truth.heights().start()) else {
            return false;
        };
        let mut has_offered = false;
        for _ in 0..VERSIONS {
            let drawn = match joiner.first_state(last) {
                Ok(base @ 1..) if self.random.per_mille(700) => self.snapshot_flaw(writer, &truth, base),
                _ => self.block_flaw(&truth, last),
            };
            let Some((description, flaw)) = drawn else { continue };
            self.say(format_args!(
                "node {n} is offered a backup of node {writer} with {description}"
            ));
            let source = &FalseBackup { truth: &truth, flaw };
            let built = Joiner { source, ..joiner }.build(last, Arc::new(InMemory::new()), &InMemory::new());
            let verdict = require(
                built.is_err(),
                "validity",
                format_args!("it accepts a backup with {description}"),
            );
            self.judge(format_args!("node {n}"), verdict);
            has_offered = true;
        }
        has_offered
    }

    /// Draws a flaw of the blocks up to `last`, and returns it with its description.
    fn block_flaw(&mut self, truth: &StoredLedger, last: u64) -> Option<(&'static str, Flaw)> {
        let height = self.random.between(truth.heights().start() + 1, last);
        let mut whole = truth.block(height).ok()?;
        let description = match self.random.below(5) {
            0 => return Some(("only its last block", Flaw::OnlyBlock(last))),
            1 => {
                whole.certificate = truth.block(height - 1).ok()?.certificate;
                "the certificate of another block"
            }
            2 => {
                whole.receipts.pop()?;
                "a missing receipt"
            }
            _ => {
                whole = with_other_parent(whole, self.plan.crypto.suite.hash_fn())?;
                "a block that has another parent"
            }
        };
        Some((description, Flaw::Block(height, whole)))
    }

    /// Draws a flaw of the snapshot at the height `base` or of its proofs, and returns it with its description.
    fn snapshot_flaw(&mut self, writer: usize, truth: &StoredLedger, base: u64) -> Option<(&'static str, Flaw)> {
        let extra = |change: Change| Flaw::ExtraChange(alloy_rlp::encode(change).into());
        let hash = self.plan.crypto.suite.hash_fn();
        Some(match self.random.below(6) {
            0 => ("a missing chunk", Flaw::MissingChunk),
            1 => ("missing code", Flaw::MissingValues),
            2 => {
                let height = truth.ledger.commitment_height(base).ok()??;
                let parent = truth.block(height - 1).ok()?;
                ("no commitment to its snapshot", Flaw::Block(height, parent))
            }
            3 => {
                // A node ignores the changes after its snapshot.
                let change = first_change(truth).filter(|it| it.block.header.number <= base)?;
                ("a repeated change of sealers", extra(change))
            }
            4 => {
                let sealers = truth.ledger.sealers(2).ok()??;
                let change = Change {
                    block: first_block(truth, hash)?,
                    sealers: sealers.as_slice().iter().flat_map(|it| *it.as_bytes()).collect(),
                    recovery: Bytes::new(),
                };
                ("an invented change of sealers", extra(change))
            }
            _ => {
                let document = self.recovery_document(self.trusted_head(writer)?, &[writer]);
                let change = Change {
                    block: first_block(truth, hash)?,
                    sealers: Bytes::new(),
                    recovery: document.encode().into(),
                };
                ("a recovery for another block", extra(change))
            }
        })
    }
}

/// Changes the parent of a block, and makes its certificate name the new hash.
fn with_other_parent(whole: WholeBlock, hash: HashFn) -> Option<WholeBlock> {
    let mut block = Block::decode(&whole.block, hash).ok()?;
    block.header.parent_hash = B256::repeat_byte(7);
    let mut certificate = CommitCertificate::decode(&whole.certificate).ok()?;
    certificate.block = block.hash(hash);
    Some(WholeBlock {
        block: block.encode().into(),
        certificate: certificate.encode().into(),
        receipts: whole.receipts,
    })
}

fn first_block(source: &StoredLedger, hash: HashFn) -> Option<Certified> {
    let whole = source.block(source.ledger.genesis().first_sealed()).ok()?;
    let Block { header, section, .. } = Block::decode(&whole.block, hash).ok()?;
    Some(Certified {
        header,
        section,
        certificate: whole.certificate,
    })
}

fn first_change(source: &StoredLedger) -> Option<Change> {
    let mut first = None;
    let visited = source.changes(&mut |change| {
        first.get_or_insert(change);
        Ok(())
    });
    alloy_rlp::decode_exact(visited.ok().and(first)?).ok()
}
