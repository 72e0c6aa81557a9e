//! The entry point that exposes a joining node's checks of a peer's snapshot to the fuzz targets in `fuzz/`.
//!
//! A fuzzer can forge neither signatures nor hashes. This module therefore accepts every signature and corrects the
//! hashes in the input, which is what a peer with the keys of former sealers could do.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::pbft::PbftProtocol;
use althing_consensus::{CertificateError, Consensus, Domains, Limits, MessageRefusal, Protocol, Settings, Unverified};
use althing_crypto::{SigningKey, Suite};
use althing_execution::governance_from_slots;
use althing_ledger::storage::InMemory;
use althing_ledger::{Ledger, Staging};
use althing_replication::snapshot::{
    Ancestors, BLOCKS_MAX, CHANGES_MAX, CHUNKS_MAX, Candidate, Certified, Change, Downloads, HEADERS_MAX, Item,
    SealerHistory, WholeBlock, choose, list,
};
use althing_replication::trust::{Anchor, Trust};
use althing_types::block::header_hash;
use althing_types::genesis::ConsensusKind;
use althing_types::{
    B256, Block, Bytes, CommitCertificate, DecodeError, HashFn, Header, NodeId, Receipt, Recovery, SealerSet,
    SnapshotCommitment,
};

use crate::join::builder::Builder;

const PEER: NodeId = NodeId::new([9; 64]);

/// Fuzzes the checks of one answer to a joining node, whose ledger `origin` has only block 0. The first byte of `data`
/// selects the kind of the answer.
pub fn snapshot(origin: &Ledger, data: &[u8]) {
    let _ = match data {
        [0, answer @ ..] => offer(origin, answer),
        [1, answer @ ..] => chunks(origin, answer),
        [2, answer @ ..] => blocks(origin, answer),
        [3, answer @ ..] => headers(origin, answer),
        [4, answer @ ..] => page(answer),
        _ => None,
    };
}

/// Follows a list of sealer changes, and then chooses the offer that comes after that list in `answer`.
fn offer(origin: &Ledger, answer: &[u8]) -> Option<()> {
    let hash = origin.suite().hash_fn();
    let mut rest = answer;
    alloy_rlp::Header::decode_bytes(&mut rest, true).ok()?;
    let changes: Vec<Change> = list(&answer[..answer.len() - rest.len()], CHANGES_MAX).ok()?;
    let installed = changes.iter().find_map(|it| Recovery::decode(&it.recovery).ok());
    let mut sealer_history = new_history(origin, installed.as_ref());
    for mut change in changes {
        correct_certified(&mut change.block, hash);
        if sealer_history.follow(&change).is_err() {
            break;
        }
    }
    let mut offer: Certified = alloy_rlp::decode_exact(rest).ok()?;
    correct_certified(&mut offer, hash);
    // A second peer makes the same offer and leaves out the changes, so that two histories are compared.
    let candidates = [sealer_history, new_history(origin, installed.as_ref())].map(|sealer_history| Candidate {
        peer: PEER,
        sealer_history,
        offer: Some(offer.clone()),
    });
    let (choices, _) = choose(&candidates, origin.genesis().snapshots()).ok()?;
    for choice in choices {
        assert!(choice.height < choice.commitment_height);
        choice.sealer_history.changes(choice.height).for_each(drop);
    }
    Some(())
}

/// Stores a list of state chunks, and reads them as the later steps of a join do.
fn chunks(origin: &Ledger, answer: &[u8]) -> Option<()> {
    let chunks: Vec<Bytes> = list(answer, CHUNKS_MAX).ok()?;
    let staging = Staging::new(origin.clone(), Arc::new(InMemory::new()), 1);
    staging.put_chunks(&chunks).ok()?;
    staging.named_values().for_each(drop);
    let _ = governance_from_slots(|address, slot| Ok(staging.slot(address, slot)?));
    let _ = staging.build_trie(&InMemory::new(), &AtomicBool::new(false));
    Some(())
}

/// Verifies and stores a list of blocks as it was sent, and then its first block with corrected hashes.
fn blocks(origin: &Ledger, answer: &[u8]) -> Option<()> {
    let sent: Vec<WholeBlock> = list(answer, BLOCKS_MAX).ok()?;
    let corrected = corrected_block(sent.first()?, &**origin.suite());
    let _ = put_blocks(origin, sent);
    put_blocks(origin, vec![corrected?])
}

/// Stores blocks as if the snapshot's commitment named the first of them.
fn put_blocks(origin: &Ledger, sent: Vec<WholeBlock>) -> Option<()> {
    let newest = CommitCertificate::decode(&sent.first()?.certificate).ok()?;
    // A snapshot is above block 0, and below the block that commits to it.
    let height = Some(newest.height).filter(|height| (1..u64::MAX).contains(height))?;
    let commitment = SnapshotCommitment {
        block: newest.block,
        state: B256::ZERO,
        sealers: B256::ZERO,
    };
    let sealer_history = new_history(origin, None);
    let mut builder = Builder::new(
        origin,
        Arc::new(InMemory::new()),
        &sealer_history,
        commitment,
        1..=height,
    );
    builder.descent.uses_all_cores = false;
    builder.put_blocks(sent).ok()?;
    builder.finish(&InMemory::new(), &AtomicBool::new(false)).ok()
}

/// Verifies a list of headers as if the first were that of the trusted checkpoint.
fn headers(origin: &Ledger, answer: &[u8]) -> Option<()> {
    let hash = origin.suite().hash_fn();
    let sent: Vec<Header> = list(answer, HEADERS_MAX).ok()?;
    // The checkpoint is trusted, so its height is a realistic one.
    let newest = sent.first().filter(|it| it.number < u64::MAX / 2)?;
    let anchor = Anchor {
        height: newest.number,
        hash: header_hash(newest, hash),
        sealers: origin.genesis().sealers.clone(),
    };
    let from = anchor.height.saturating_sub(sent.len() as u64);
    let mut ancestors = Ancestors::new(Some(&anchor));
    let item = ancestors.wanted(from)?;
    ancestors.take(from, &item, answer, hash).ok()
}

/// Receives the page that answers a node's first request.
fn page(answer: &[u8]) -> Option<()> {
    let mut downloads = Downloads::new(0);
    downloads.want(Item::Changes { after: 0 });
    downloads.asks(0, &[PEER]);
    let (_, item) = downloads.receive(0, &PEER, answer).ok()??;
    assert!(answer.ends_with(&item));
    Some(())
}

fn new_history(origin: &Ledger, installed: Option<&Recovery>) -> SealerHistory {
    let suite = Arc::clone(origin.suite());
    let trust = Trust::new(
        &Credulous,
        suite,
        origin.genesis_hash(),
        origin.genesis().height(),
        None,
        installed,
    );
    SealerHistory::new(trust, origin.genesis().sealers.clone())
}

/// Makes a block's header name its section, and its certificate name that header.
fn correct_certified(block: &mut Certified, hash: HashFn) {
    block.header.extra_data = block.section.hash(hash).into();
    if let Some(certificate) = corrected_certificate(&block.certificate, &block.header, hash) {
        block.certificate = certificate;
    }
}

/// Returns the block with a header that names its transactions and receipts, and a certificate that names that header.
fn corrected_block(whole: &WholeBlock, suite: &dyn Suite) -> Option<WholeBlock> {
    let hash = suite.hash_fn();
    let mut block = Block::decode(&whole.block, hash).ok()?;
    let transactions: Vec<_> = block.transactions.iter().map(|it| it.raw().to_vec()).collect();
    let receipts: Vec<_> = whole.receipts.iter().map(Receipt::consensus_bytes).collect();
    block.section.proof_roots = None;
    block.header.extra_data = block.section.hash(hash).into();
    block.header.transactions_root = suite.ordered_root(&transactions);
    block.header.receipts_root = suite.ordered_root(&receipts);
    Some(WholeBlock {
        block: block.encode().into(),
        certificate: corrected_certificate(&whole.certificate, &block.header, hash)?,
        receipts: whole.receipts.clone(),
    })
}

fn corrected_certificate(encoded: &[u8], header: &Header, hash: HashFn) -> Option<Bytes> {
    let mut certificate = CommitCertificate::decode(encoded).ok()?;
    certificate.height = header.number;
    certificate.block = header_hash(header, hash);
    Some(certificate.encode().into())
}

/// PBFT, except that every commit certificate is accepted.
#[derive(Debug)]
struct Credulous;

impl Protocol for Credulous {
    fn kind(&self) -> ConsensusKind {
        PbftProtocol.kind()
    }

    fn create(&self, key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Box<dyn Consensus> {
        PbftProtocol.create(key, hash, genesis, settings)
    }

    fn read_message(&self, bytes: &[u8], limits: Limits) -> Result<Box<dyn Unverified>, MessageRefusal> {
        PbftProtocol.read_message(bytes, limits)
    }

    fn record_height(&self, bytes: &[u8]) -> Result<u64, DecodeError> {
        PbftProtocol.record_height(bytes)
    }

    fn verify_certificate(
        &self,
        certificate: &CommitCertificate,
        suite: &dyn Suite,
        domains: Domains,
        sealers: &SealerSet,
    ) -> Result<(), CertificateError> {
        // The real check runs too, because it must not panic.
        let _ = PbftProtocol.verify_certificate(certificate, suite, domains, sealers);
        Ok(())
    }
}
