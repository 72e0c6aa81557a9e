//! Executes the blocks of a backup on a ledger that no group runs.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_consensus::OtherBranch;
use althing_execution::{Versions, carried_recovery, recover};
use althing_ledger::{BlockCommit, Ledger};
use althing_types::{Block, CommitCertificate};
use rayon::prelude::*;

use crate::block::assemble::{Assembler, Parent};
use crate::bootstrap::certificates::check_certificate;
use crate::env::Clock;
use crate::recovery::{RecoveryFile, facts};

/// Verifies and commits the blocks of a backup, one after another.
pub struct Replay<'a> {
    ledger: &'a Ledger,
    installed: &'a RecoveryFile,
    assembler: Assembler,
}

impl<'a> Replay<'a> {
    /// None if the ledger has blocks that the installed recovery has abandoned.
    pub fn new(
        ledger: &'a Ledger,
        installed: &'a RecoveryFile,
        versions: Versions,
        clock: Arc<dyn Clock>,
    ) -> anyhow::Result<Option<Self>> {
        if installed.has_abandoned(ledger)? {
            return Ok(None);
        }
        Ok(Some(Self {
            ledger,
            installed,
            assembler: Assembler::new(ledger, versions, clock)?,
        }))
    }

    /// Whether the installed recovery has put another block in the place of this next one.
    pub fn is_abandoned(&self, block: &Block) -> anyhow::Result<bool> {
        let carried = carried_recovery(block.transactions.first())?;
        let digest = carried.map(|carried| carried.digest(self.ledger.suite().hash_fn()));
        let verdict = facts(self.installed, None, self.ledger)?.check_import(digest);
        Ok(matches!(verdict, Err(OtherBranch::Without(_))))
    }

    /// After an error the ledger may have a block that no quorum has certified, and must be discarded.
    pub fn execute(&self, block: &Block, certificate: CommitCertificate) -> anyhow::Result<()> {
        let (ledger, head) = (self.ledger, self.ledger.head());
        let (suite, chain_id) = (&**ledger.suite(), ledger.genesis().evm_chain_id);
        let transactions = block.transactions.par_iter();
        let recovered = transactions.map(|it| recover(suite, chain_id, Arc::clone(it)));
        let recovered = recovered.collect::<Result<_, _>>()?;
        let parent = Parent {
            height: head.height,
            hash: head.hash,
            unix_ms: head.unix_ms(),
        };
        let never = AtomicBool::new(false);
        let (sealed, _) = self.assembler.verify(ledger, &parent, block, recovered, &never)?;
        let random_ids = self.assembler.used().of_block(&sealed.block, &sealed.senders);
        ledger.commit(BlockCommit {
            block: sealed.block,
            hash: sealed.hash,
            receipts: sealed.executed.receipts,
            senders: sealed.senders,
            prepared: sealed.prepared,
            certificate,
            next_sealers: sealed.next_sealers,
            recovered_sealers: sealed.carried.map(|carried| carried.sealers),
        })?;
        self.assembler.used().follow(random_ids);
        self.assembler.active_config().set(sealed.next_config);
        check_certificate(ledger, block.height())
    }
}
