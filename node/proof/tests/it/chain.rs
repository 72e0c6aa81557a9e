//! Builds certified blocks and their proofs from known keys.

use std::ops::Range;
use std::sync::Arc;

use alloy_primitives::TxKind;
use althing_consensus::pbft::{Phase, Tag};
use althing_consensus::{Domains, RecoveredHeight};
use althing_crypto::{NodeKey, Signer, SmSuite, StandardSuite, Suite};
use althing_proof::{BlockProof, Certified, Change, MerklePath, ReceiptProof};
use althing_types::block::header_hash;
use althing_types::certificate::SealerSignature;
use althing_types::genesis::{Cryptography, canonical_document, genesis_hash};
use althing_types::{
    Address, B256, Bloom, Bytes, Checkpoint, CheckpointFile, CommitCertificate, FiscoReceipt, FiscoRequest,
    FiscoSignature, Genesis, Header, Log, NodeId, ProofRoots, ProofTree, Receipt, Recovery, SealerSet, Section,
    Transaction,
};

/// The secret key of the account that signs all transactions.
pub(crate) const SENDER: [u8; 32] = [0x77; 32];

pub(crate) fn suite_of(edition: Cryptography) -> &'static dyn Suite {
    match edition {
        Cryptography::Standard => &StandardSuite,
        Cryptography::Sm => &SmSuite,
    }
}

/// The sealers with these numbers.
pub(crate) type Sealers = Range<u8>;

/// A chain of which only the newest two blocks and the changes of sealers are kept.
#[derive(Clone)]
pub(crate) struct Chain {
    pub(crate) suite: &'static dyn Suite,
    pub(crate) genesis: Genesis,
    pub(crate) changes: Vec<Change>,
    /// The sealers that sign the next block.
    pub(crate) sealers: Sealers,
    pub(crate) recovery: Option<RecoveredHeight>,
    parent: Certified,
    pub(crate) head: Certified,
    contents: Vec<(Transaction, Receipt)>,
}

impl Chain {
    /// Creates a chain that has only its genesis block. `adjust` may change the genesis.
    pub(crate) fn new(edition: Cryptography, sealers: Sealers, adjust: fn(&mut Genesis)) -> Self {
        let suite = suite_of(edition);
        let set = set_of(suite, &sealers);
        let mut genesis = Genesis::with_defaults(7, 1_u32.try_into().unwrap(), set.clone()).unwrap();
        genesis.cryptography = edition;
        adjust(&mut genesis);
        let section = Section {
            protocol_version: 1,
            unix_ms: 1_800_000_000_000,
            proposer: Bytes::new(),
            next_sealers: set.hash(suite.hash_fn()),
            genesis: Some(genesis_hash(&genesis, suite.hash_fn())),
            proof_roots: None,
            totals: None,
            snapshot: None,
            snapshot_schedule: None,
        };
        let head = unsigned(suite, genesis.height(), B256::ZERO, section);
        Self {
            suite,
            genesis,
            changes: vec![],
            sealers,
            recovery: None,
            parent: head.clone(),
            head,
            contents: vec![],
        }
    }

    pub(crate) fn genesis_hash(&self) -> B256 {
        genesis_hash(&self.genesis, self.suite.hash_fn())
    }

    pub(crate) fn genesis_file(&self) -> String {
        String::from_utf8(canonical_document(&self.genesis)).unwrap()
    }

    /// Returns the file of a checkpoint at the newest block.
    pub(crate) fn checkpoint_file(&self) -> String {
        let checkpoint = Checkpoint {
            height: self.head.header.number,
            hash: self.head_hash(),
            unix_ms: self.head.section.unix_ms,
            sealers: set_of(self.suite, &self.sealers),
            recoveries: Vec::from_iter(self.recovery),
        };
        let file = CheckpointFile {
            checkpoint: Some(checkpoint),
            ..CheckpointFile::new(self.genesis_hash())
        };
        file.render()
    }

    pub(crate) fn head_hash(&self) -> B256 {
        header_hash(&self.head.header, self.suite.hash_fn())
    }

    /// Appends a block with `count` transactions, each of which emits one event.
    pub(crate) fn add(self, count: u32) -> Self {
        let contents = (0..count).map(|index| (self.transaction(index), receipt(index.to_be_bytes().into())));
        let contents = contents.collect();
        self.add_contents(contents)
    }

    pub(crate) fn add_contents(self, contents: Vec<(Transaction, Receipt)>) -> Self {
        let sealers = self.sealers.clone();
        self.append(contents, sealers)
    }

    /// Appends a block that puts other sealers into office.
    pub(crate) fn change_to(self, sealers: Sealers) -> Self {
        let mut chain = self.append(vec![], sealers.clone());
        let set = set_of(chain.suite, &sealers);
        chain.changes.push(Change {
            block: chain.head.clone(),
            sealers: set.as_slice().iter().flat_map(|node| *node.as_bytes()).collect(),
            recovery: Bytes::new(),
        });
        chain
    }

    /// Appends the first block after a recovery that appoints `sealers`.
    pub(crate) fn recover_with(self, sealers: Sealers) -> Self {
        let genesis = self.genesis_hash();
        self.recover_as(genesis, sealers)
    }

    /// Does the same with a document that names the group with the hash `genesis`.
    pub(crate) fn recover_as(mut self, genesis: B256, sealers: Sealers) -> Self {
        let document = Recovery {
            genesis,
            group: self.genesis.group_id,
            height: self.head.header.number,
            block: self.head_hash(),
            replaces: None,
            earlier: Vec::from_iter(self.recovery),
            sealers: set_of(self.suite, &sealers),
            incarnations: vec![],
            signatures: vec![],
        };
        self.recovery = document.vouched(self.suite.hash_fn()).pop();
        self.sealers = sealers;
        let mut chain = self.add(1);
        chain.changes.push(Change {
            block: chain.head.clone(),
            sealers: Bytes::new(),
            recovery: document.encode().into(),
        });
        chain
    }

    fn append(mut self, contents: Vec<(Transaction, Receipt)>, next_sealers: Sealers) -> Self {
        self.contents = contents;
        let [transactions, receipts] = self.trees().map(|tree| tree.root());
        let section = Section {
            unix_ms: self.head.section.unix_ms + 1_500,
            next_sealers: set_of(self.suite, &next_sealers).hash(self.suite.hash_fn()),
            genesis: None,
            proof_roots: Some(ProofRoots { transactions, receipts }),
            ..self.head.section.clone()
        };
        let block = unsigned(self.suite, self.head.header.number + 1, self.head_hash(), section);
        self.parent = std::mem::replace(&mut self.head, block);
        let quorum = self.sealers.len() - (self.sealers.len() - 1) / 3;
        self.head.certificate = self.certificate(&self.sealers, quorum, Phase::Commit).encode().into();
        self.sealers = next_sealers;
        self
    }

    /// Returns the votes of the first `count` of `sealers` for the newest block.
    pub(crate) fn certificate(&self, sealers: &Sealers, count: usize, phase: Phase) -> CommitCertificate {
        let hash = self.suite.hash_fn();
        let height = self.head.header.number;
        let tag = Tag {
            genesis: Domains::new(self.genesis_hash(), self.recovery).at(height, hash),
            height,
            view: 1,
            phase,
            subject: self.head_hash(),
        };
        let keys = keys_of(self.suite, sealers).into_iter().take(count);
        let signatures = (0..).zip(keys).map(|(sealer, key)| SealerSignature {
            sealer,
            signature: key.sign(&tag.digest(hash)).into(),
        });
        CommitCertificate {
            height,
            view: tag.view,
            block: tag.subject,
            signatures: signatures.collect(),
        }
    }

    pub(crate) fn transaction(&self, index: u32) -> Transaction {
        self.transaction_to(Address::repeat_byte(0xc0), index)
    }

    pub(crate) fn transaction_to(&self, to: Address, index: u32) -> Transaction {
        let request = FiscoRequest {
            random_id: alloy_primitives::U256::from(index + 1),
            block_limit: 500,
            to: TxKind::Call(to),
            input: index.to_be_bytes().into(),
            chain_id: 7,
            group_id: 1,
            ..FiscoRequest::default()
        };
        let hash = self.suite.hash_fn();
        let signed = self
            .suite
            .account_key_of(&SENDER)
            .unwrap()
            .sign(&request.signing_hash(hash));
        let signature = match signed.signer {
            Signer::OddY(odd) => FiscoSignature::recoverable(signed.r, signed.s, odd),
            Signer::PublicKey(key) => FiscoSignature::with_key(signed.r, signed.s, &key),
        };
        Transaction::decode(request.signed(signature).encode(), hash).unwrap()
    }

    /// Returns the trees over the newest block's transactions and receipts.
    pub(crate) fn trees(&self) -> [ProofTree; 2] {
        let hash = self.suite.hash_fn();
        let transactions = || self.contents.iter().map(|(transaction, _)| transaction);
        let receipts: Vec<_> = self.contents.iter().map(|(_, receipt)| receipt.clone()).collect();
        [
            ProofTree::of_transactions(transactions(), hash),
            ProofTree::of_receipts(transactions(), &receipts, B256::ZERO, hash),
        ]
    }

    /// Returns the proof of the newest block.
    pub(crate) fn block_proof(&self) -> BlockProof {
        BlockProof {
            is_sm: self.genesis.cryptography.sm_crypto(),
            genesis: self.genesis_hash(),
            changes: self.changes.clone(),
            parent_header: self.parent.header.clone(),
            parent_section: self.parent.section.clone(),
            block: self.head.clone(),
        }
    }

    /// Returns the proof of a transaction of the newest block.
    pub(crate) fn proof(&self, index: u32) -> ReceiptProof {
        let (transaction, receipt) = &self.contents[index as usize];
        let [transaction_path, receipt_path] = self.trees().map(|tree| MerklePath::of(&tree, index));
        ReceiptProof {
            block: self.block_proof(),
            index,
            transaction: transaction.raw().clone(),
            receipt: alloy_rlp::encode(FiscoReceipt::new(transaction, receipt, B256::ZERO)).into(),
            transaction_path,
            receipt_path,
        }
    }
}

/// Returns a receipt with one event that has this `data`.
pub(crate) fn receipt(data: Bytes) -> Receipt {
    Receipt {
        transaction_type: 0,
        status: 0,
        gas_used: 30_000,
        cumulative_gas_used: 30_000,
        logs: vec![Log::new_unchecked(
            Address::repeat_byte(0xc0),
            vec![B256::repeat_byte(0xe1)],
            data,
        )],
        logs_bloom: Bloom::ZERO,
        contract: Bytes::new(),
        output: Bytes::new(),
    }
}

fn unsigned(suite: &dyn Suite, number: u64, parent_hash: B256, section: Section) -> Certified {
    let header = Header {
        number,
        parent_hash,
        extra_data: section.hash(suite.hash_fn()).into(),
        base_fee_per_gas: Some(0),
        ..Header::default()
    };
    Certified {
        header,
        section,
        certificate: Bytes::new(),
    }
}

/// Returns the keys of `sealers` in the order of their nodeIDs.
pub(crate) fn keys_of(suite: &dyn Suite, sealers: &Sealers) -> Vec<Arc<dyn NodeKey>> {
    let keys = sealers
        .clone()
        .map(|number| suite.node_key_of(&[number + 1; 32]).unwrap());
    let mut keys: Vec<_> = keys.collect();
    keys.sort_by_key(|key| key.public_key());
    keys
}

fn set_of(suite: &dyn Suite, sealers: &Sealers) -> SealerSet {
    let keys = keys_of(suite, sealers);
    SealerSet::new(keys.iter().map(|key| NodeId::new(key.public_key())).collect())
}
