//! Checks blocks that this node will not execute: by the hash that their child names, their certificates and their roots.

use std::sync::Arc;

use althing_execution::recover;
use althing_ledger::OldBlock;
use althing_replication::snapshot::{BLOCKS_MAX, WholeBlock, list};
use althing_types::{Address, B256, Block, CommitCertificate, Receipt, RecoveredTransaction, Transaction};
use rayon::prelude::*;

use crate::block::blocks::read;
use crate::block::roots::Roots;
use crate::context::Context;

pub(super) struct Descent<'a> {
    pub(super) context: &'a Context,
    /// The height and the hash of the block that is due.
    pub(super) next: (u64, B256),
    /// The lowest height that is wanted; at least 1.
    pub(super) first: u64,
    /// Verifies the signatures of a block's certificate. Peers are given it later, and would blame this node for a false one.
    pub(super) certified: &'a dyn Fn(&Block, &CommitCertificate) -> Result<(), String>,
    /// Whether signatures may take all cores, which a group that makes blocks needs for them.
    pub(super) is_urgent: bool,
}

impl Descent<'_> {
    /// The blocks of one answer, descending. The error says what is false in it, and then nothing is taken.
    pub(super) fn take(&mut self, bytes: &[u8]) -> Result<Vec<OldBlock>, String> {
        let sent: Vec<WholeBlock> = list(bytes, BLOCKS_MAX).map_err(|error| error.to_string())?;
        if sent.is_empty() || sent.len() as u64 > self.next.0 + 1 - self.first {
            return Err(format!("it has {} blocks", sent.len()));
        }
        let (mut next, mut blocks) = (self.next, Vec::new());
        for whole in sent {
            let old = self
                .check(whole, next)
                .map_err(|why| format!("block {}: {why}", next.0))?;
            next = (next.0 - 1, old.block.header.parent_hash);
            blocks.push(old);
        }
        self.next = next;
        Ok(blocks)
    }

    fn check(&self, whole: WholeBlock, (height, hash): (u64, B256)) -> Result<OldBlock, String> {
        let suite = &*self.context.suite;
        let block = read(&whole.block, suite).map_err(|error| error.to_string())?;
        let certificate = CommitCertificate::decode(&whole.certificate).map_err(|error| error.to_string())?;
        if block.hash(suite.hash_fn()) != hash || (certificate.height, certificate.block) != (height, hash) {
            return Err("it is not the one that the chain names".to_owned());
        }
        (self.certified)(&block, &certificate)?;
        let (chain_id, receipts) = (self.context.ledger.genesis().evm_chain_id, whole.receipts);
        let sender = |transaction: &Arc<Transaction>| recover(suite, chain_id, Arc::clone(transaction));
        let recovered: Result<Vec<RecoveredTransaction>, _> = if self.is_urgent {
            block.transactions.par_iter().map(sender).collect()
        } else {
            block.transactions.iter().map(sender).collect()
        };
        let (recovered, header) = (recovered.map_err(|error| error.to_string())?, &block.header);
        let has_roots = || {
            let roots = Roots::of(
                &*self.context.clock,
                suite,
                &recovered,
                &receipts,
                header.state_root,
                Some(header.transactions_root),
            );
            (roots.receipts, Some(roots.proofs)) == (header.receipts_root, block.section.proof_roots)
        };
        if receipts.len() != recovered.len() || !receipts.iter().all(is_canonical) || !has_roots() {
            return Err("its receipts are not those of its header".to_owned());
        }
        Ok(OldBlock {
            hash,
            block: Arc::new(block),
            certificate,
            receipts,
            senders: recovered.iter().map(|recovered| recovered.sender).collect(),
        })
    }
}

/// The roots take an unknown type for 0, and an address that is malformed or zero for none.
fn is_canonical(receipt: &Receipt) -> bool {
    let is_address = receipt
        .contract_address()
        .is_some_and(|created| created != Address::ZERO);
    matches!(receipt.transaction_type, 0 | 1 | 2 | 4) && (receipt.contract.is_empty() || is_address)
}
