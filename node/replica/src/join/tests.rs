//! Tests with sources whose blocks, even the false ones, have valid certificates, because the group's only sealer has signed them.

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::Domains;
use althing_consensus::pbft::{Phase, Tag};
use althing_crypto::{NodeKey, StandardSuite, Suite};
use althing_execution::genesis_changes;
use althing_ledger::storage::InMemory;
use althing_ledger::{BlockCommit, Ledger};
use althing_replication::snapshot::{SealerHistory, WholeBlock};
use althing_replication::trust::Unproven;
use althing_types::certificate::SealerSignature;
use althing_types::genesis::genesis_hash;
use althing_types::{
    B256, Block, Bytes, Checkpoint, CheckpointFile, CommitCertificate, NodeId, SealerSet, SnapshotCommitment,
};

use super::blocks::Descent;
use super::builder::Builder;
use super::{JoinError, Joiner, Scope, Source};
use crate::block::assemble::Assembler;
use crate::bootstrap::spec::GroupSpec;
use crate::env::Environment;
use crate::testing::{Edition, genesis, inputs, node};

fn hash(bytes: &[u8]) -> B256 {
    StandardSuite.hash_fn()(bytes)
}

/// A group with one sealer, whose ledgers are in memory.
struct Group {
    key: Arc<dyn NodeKey>,
    spec: GroupSpec,
    env: Environment,
}

impl Group {
    fn new() -> Self {
        let key = StandardSuite.node_key_of(&[1; 32]).unwrap();
        let genesis = genesis(Edition::Standard, &NodeId::new(key.public_key()));
        let (spec, env) = inputs(genesis, Path::new("group"));
        Self { key, spec, env }
    }

    fn genesis_hash(&self) -> B256 {
        genesis_hash(&self.spec.genesis, hash)
    }

    fn new_ledger(&self) -> Ledger {
        let GroupSpec {
            genesis, folder, own, ..
        } = &self.spec;
        let changes = genesis_changes(genesis, self.genesis_hash());
        let storage = Arc::new(InMemory::new());
        let suite = Arc::clone(&self.env.suite);
        let opened = Ledger::open_storage(storage, folder, genesis, &changes, *own, suite, self.env.ledger_options);
        opened.unwrap().ledger
    }

    fn certificate(&self, block: &Block) -> CommitCertificate {
        let height = block.height();
        let tag = Tag {
            genesis: Domains::new(self.genesis_hash(), None).at(height, hash),
            height,
            view: 0,
            phase: Phase::Commit,
            subject: block.hash(hash),
        };
        let signature = self.key.sign(&tag.digest(hash)).into();
        CommitCertificate {
            height,
            view: 0,
            block: tag.subject,
            signatures: vec![SealerSignature { sealer: 0, signature }],
        }
    }

    fn certified(&self, block: &Block) -> WholeBlock {
        WholeBlock {
            block: block.encode().into(),
            certificate: self.certificate(block).encode().into(),
            receipts: Vec::new(),
        }
    }

    /// Builds an empty block that is `delay_ms` after the head of `ledger`, and commits it.
    fn extend(&self, ledger: &Ledger, delay_ms: u64) -> Arc<Block> {
        let assembler = Assembler::new(ledger, self.env.versions, Arc::clone(&self.env.clock)).unwrap();
        let unix_ms = ledger.head().unix_ms() + delay_ms;
        let sealed = assembler.build_empty(&ledger.tip(), &self.spec.own, unix_ms).unwrap();
        let commit = BlockCommit {
            block: Arc::clone(&sealed.block),
            hash: sealed.hash,
            receipts: Vec::new(),
            senders: Vec::new(),
            prepared: sealed.prepared,
            certificate: self.certificate(&sealed.block),
            next_sealers: sealed.next_sealers,
            recovered_sealers: None,
        };
        ledger.commit(commit).unwrap();
        sealed.block
    }
}

/// A backup that has these blocks from block 1 on, and no snapshot.
struct Blocks(Vec<WholeBlock>);

impl Source for Blocks {
    fn heights(&self) -> RangeInclusive<u64> {
        1..=self.0.len() as u64
    }

    fn states(&self) -> RangeInclusive<u64> {
        0..=0
    }

    fn block(&self, height: u64) -> Result<WholeBlock, JoinError> {
        Ok(self.0[height as usize - 1].clone())
    }

    fn changes(&self, _: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        Ok(())
    }

    fn chunks(&self, _: u64, _: &mut dyn FnMut(Bytes) -> Result<(), JoinError>) -> Result<(), JoinError> {
        Ok(())
    }

    fn values(
        &self,
        _: &mut dyn Iterator<Item = B256>,
        _: &mut dyn FnMut(B256, Bytes) -> Result<(), JoinError>,
    ) -> Result<(), JoinError> {
        Ok(())
    }
}

#[test]
fn ledger_that_ends_below_the_checkpoint_must_end_with_its_ancestor() {
    let mut group = Group::new();
    let ledger = group.new_ledger();
    let ancestor = group.extend(&ledger, 1);
    let trusted = group.extend(&ledger, 1);
    let rival = group.extend(&group.new_ledger(), 2);
    let checkpoint = Checkpoint {
        height: 2,
        hash: trusted.hash(hash),
        unix_ms: trusted.section.unix_ms,
        sealers: group.spec.genesis.sealers.clone(),
        recoveries: Vec::new(),
    };
    group.spec.checkpoint = Some(CheckpointFile {
        checkpoint: Some(checkpoint),
        ..CheckpointFile::new(group.genesis_hash())
    });
    let restore_first_block = |first: &Block| {
        let joiner = Joiner {
            spec: &group.spec,
            env: &group.env,
            source: &Blocks(vec![group.certified(first), group.certified(&trusted)]),
            scope: Scope::AllBlocks,
            topic_salt: None,
            progress: &|_| {},
            stopped: &AtomicBool::new(false),
        };
        let built = joiner.build(1, Arc::new(InMemory::new()), &InMemory::new());
        built.map(|ledger| ledger.head().hash)
    };
    assert_eq!(restore_first_block(&ancestor).unwrap(), ancestor.hash(hash));
    let error = restore_first_block(&rival).unwrap_err();
    assert!(
        matches!(error, JoinError::Refused(Unproven::MissesCheckpoint(2))),
        "{error}"
    );
}

#[test]
fn snapshot_is_refused_when_neither_its_history_nor_its_state_has_the_next_sealers() {
    let group = Group::new();
    let mut block = Block::clone(&group.extend(&group.new_ledger(), 1));
    block.section.next_sealers = SealerSet::new(vec![node(2)]).hash(hash);
    block.header.extra_data = block.section.hash(hash).into();
    let commitment = SnapshotCommitment {
        block: block.hash(hash),
        state: B256::ZERO,
        sealers: B256::ZERO,
    };
    let origin = group.new_ledger();
    let history = SealerHistory::new(group.spec.trust(&group.env.suite), group.spec.genesis.sealers.clone());
    let mut builder = Builder::new(&origin, Arc::new(InMemory::new()), &history, commitment, 1..=1);
    builder.put_blocks(vec![group.certified(&block)]).unwrap();
    let error = builder.finish(&InMemory::new(), &AtomicBool::new(false)).unwrap_err();
    assert!(
        error.to_string().contains("does not prove the sealers after block 1"),
        "{error}"
    );
}

#[test]
fn batch_of_old_blocks_is_refused_when_it_is_empty_or_goes_below_the_first_wanted() {
    let group = Group::new();
    let ledger = group.new_ledger();
    let older = group.certified(&group.extend(&ledger, 1));
    let newer = group.certified(&group.extend(&ledger, 1));
    let mut descent = Descent {
        height: 2,
        hash: ledger.head().hash,
        first: 2,
        uses_all_cores: false,
    };
    for sent in [vec![], vec![newer.clone(), older]] {
        let expected = format!("it has sent {} blocks", sent.len());
        let error = descent.take(&ledger, sent, |_| Ok(())).map(drop).unwrap_err();
        assert!(error.to_string().contains(&expected), "{error}");
    }
    assert_eq!(descent.take(&ledger, vec![newer], |_| Ok(())).unwrap().len(), 1);
    assert!(descent.is_done());
}
