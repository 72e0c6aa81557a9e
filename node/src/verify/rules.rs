//! The checks of a stored block that the ledger cannot make by itself.

use std::cell::Cell;
use std::sync::Arc;

use alloy_eips::Typed2718;
use althing_consensus::{Domains, RecoveredHeight, protocol_of};
use althing_crypto::Suite;
use althing_execution::{carried_recovery, recover};
use althing_ledger::BlockRules;
use althing_replica::RecoveryFile;
use althing_types::genesis::genesis_hash;
use althing_types::{Address, Block, CommitCertificate, Genesis, ProofTree, Receipt, Recovery, SealerSet};
use rayon::prelude::*;

pub(super) struct Rules<'a> {
    pub(super) suite: &'a dyn Suite,
    pub(super) genesis: &'a Genesis,
    pub(super) installed: RecoveryFile,
    /// The last recovery in the blocks so far, which come in order.
    pub(super) crossed: Cell<Option<RecoveredHeight>>,
}

impl Rules<'_> {
    /// A forged block could name any sealers, so only a recovery that the administrator has installed counts (ADR 0056).
    fn recovery(&self, block: &Block) -> Result<Option<(Recovery, RecoveredHeight)>, String> {
        let Some(carried) = carried_recovery(block.transactions.first()).map_err(|error| error.to_string())? else {
            return Ok(None);
        };
        let (hash, height) = (self.suite.hash_fn(), block.height());
        let digest = carried.digest(hash);
        let recovered = RecoveredHeight { height, digest };
        match &self.installed {
            RecoveryFile::Document(it) if it.digest(hash) == digest || it.earlier.contains(&recovered) => {
                Ok(Some((carried, recovered)))
            }
            _ => Err(format!(
                "it carries recovery {digest}, which is not installed on this node; if it is the group's, put the newest document into spec.recovery"
            )),
        }
    }
}

impl BlockRules for Rules<'_> {
    fn senders(&self, block: &Block) -> Result<Vec<Address>, String> {
        let raw: Vec<_> = block.transactions.iter().map(|it| it.raw().to_vec()).collect();
        // Block 0 has Ethereum's empty roots in both editions.
        let is_empty_genesis = block.height() == 0 && raw.is_empty();
        if !is_empty_genesis && self.suite.ordered_root(&raw) != block.header.transactions_root {
            return Err("its transactions are not those of its header".into());
        }
        let (suite, chain_id) = (self.suite, self.genesis.evm_chain_id);
        let recovered = block
            .transactions
            .par_iter()
            .map(|it| recover(suite, chain_id, Arc::clone(it)));
        recovered
            .map(|it| it.map(|it| it.sender).map_err(|error| error.to_string()))
            .collect()
    }

    fn recovered_sealers(&self, block: &Block) -> Result<Option<SealerSet>, String> {
        Ok(self.recovery(block)?.map(|(recovery, _)| recovery.sealers))
    }

    fn certificate(&self, block: &Block, certificate: &CommitCertificate, sealers: &SealerSet) -> Result<(), String> {
        let recovered = self
            .recovery(block)?
            .map(|(_, recovered)| recovered)
            .or_else(|| self.crossed.get());
        self.crossed.set(recovered);
        let domains = Domains::new(genesis_hash(self.genesis, self.suite.hash_fn()), recovered);
        let verified =
            protocol_of(self.genesis.consensus.kind).verify_certificate(certificate, self.suite, domains, sealers);
        verified.map_err(|error| error.to_string())
    }

    fn receipts(&self, block: &Block, receipts: &[Receipt]) -> Result<(), String> {
        let Some(roots) = &block.section.proof_roots else {
            return Ok(());
        };
        let transactions = || block.transactions.iter().map(|it| &**it);
        let bytes: Vec<_> = receipts.iter().map(Receipt::consensus_bytes).collect();
        let proofs = ProofTree::of_receipts(transactions(), receipts, block.header.state_root, self.suite.hash_fn());
        // Neither root tells an unknown type from type 0, or a malformed contract from none.
        let are_well_formed = transactions().zip(receipts).all(|(transaction, receipt)| {
            receipt.transaction_type == transaction.ethereum().map_or(0, Typed2718::ty)
                && receipt
                    .contract_address()
                    .map_or(receipt.contract.is_empty(), |it| !it.is_zero())
        });
        let match_roots =
            self.suite.ordered_root(&bytes) == block.header.receipts_root && proofs.root() == roots.receipts;
        (are_well_formed && match_roots)
            .then_some(())
            .ok_or_else(|| "the block's header names other receipts".into())
    }
}
