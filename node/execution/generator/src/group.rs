//! A group with one node, which commits blocks to a real ledger in memory.
//!
//! Blocks are sealed as a replica seals them, except that they have no signatures and no roots of transactions and
//! receipts. A [`MemoryState`] follows the ledger, because the checks need states that are cheap to copy.

use std::path::Path;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockContext, BlockLimits, ChainIds, ExecutedBlock, RandomId, RandomIds, Rules, Versions, beneficiary,
    changed_governance, genesis_changes,
};
use althing_governance::{Governance, SystemConfig};
use althing_ledger::storage::InMemory;
use althing_ledger::{BlockCommit, Ledger, OpenOptions};
use althing_types::genesis::genesis_hash;
use althing_types::{B256, Block, Bytes, CommitCertificate, Genesis, Header, NodeId, RecoveredTransaction, Section};

use crate::failure::{Checked, Failure, require};

/// The work that a transaction or call may do. It is far below a real group's limit, so that endless loops end soon.
const WORK_MAX: u64 = 1_000_000;
/// The same limit for a group with the privacy contracts, one of which needs more for a single call.
const WORK_MAX_WITH_PRIVACY: u64 = 3_000_000;

const VERSIONS: Versions = Versions {
    extensions: &[crate::extension::TALLY],
    ..Versions::RELEASED
};

pub(crate) struct Group {
    pub(crate) genesis_hash: B256,
    pub(crate) rules: Rules,
    pub(crate) ledger: Ledger,
    /// The state after the newest block.
    pub(crate) state: MemoryState,
    pub(crate) used: RandomIds,
    pub(crate) governance: Governance,
    suite: Arc<dyn Suite>,
    proposer: NodeId,
}

impl Group {
    pub(crate) fn new(genesis: &Genesis, suite: &Arc<dyn Suite>) -> Checked<Self> {
        let genesis_hash = genesis_hash(genesis, suite.hash_fn());
        let changes = genesis_changes(genesis, genesis_hash);
        let proposer = genesis.sealers.as_slice()[0];
        let options = OpenOptions {
            state_cache_bytes: 64 << 10,
            topic_salt: Some([0; 16]),
            hashes_in_background: false,
            ..OpenOptions::default()
        };
        let storage = Arc::new(InMemory::new());
        let folder = Path::new("memory");
        let opened = Ledger::open_storage(storage, folder, genesis, &changes, proposer, suite.clone(), options);
        let ledger = opened.map_err(Failure::fatal)?.ledger;
        let mut state = MemoryState::new(&changes);
        state.set_block(0, ledger.head().hash, genesis.timestamp_ms);
        Ok(Self {
            genesis_hash,
            rules: Rules::among(VERSIONS, genesis, suite.clone()).map_err(Failure::fatal)?,
            ledger,
            state,
            used: RandomIds::after(0),
            governance: Governance::new(genesis, genesis_hash),
            suite: suite.clone(),
            proposer,
        })
    }

    /// Returns the context of the next block, which is `delay_ms` later than its parent.
    pub(crate) fn next_block(&self, delay_ms: u64) -> BlockContext {
        let genesis = self.ledger.genesis();
        let head = self.ledger.head();
        let config = self.governance.system_config(&SystemConfig::from(genesis));
        let mut limits = BlockLimits::new(&config, genesis.block_bytes);
        let work = if genesis.evm_options.privacy_contracts {
            WORK_MAX_WITH_PRIVACY
        } else {
            WORK_MAX
        };
        limits.resources.transaction_work = work;
        limits.resources.call_work = work;
        BlockContext {
            number: head.height + 1,
            unix_ms: head.unix_ms() + delay_ms,
            beneficiary: beneficiary(Some(&self.proposer), self.suite.hash_fn()),
            ids: ChainIds::of(genesis),
            limits,
        }
    }

    /// Seals an executed block on the newest one. Returns it with the governance state after it.
    pub(crate) fn seal(
        &self,
        context: &BlockContext,
        transactions: &[RecoveredTransaction],
        executed: &ExecutedBlock,
    ) -> Checked<(BlockCommit, Governance)> {
        let hash_fn = self.suite.hash_fn();
        let tip = self.ledger.tip();
        let prepared = tip.prepare(self.rules.version(), &executed.changes);
        let prepared = prepared.map_err(Failure::fatal)?;
        let changed = changed_governance(tip.state(), &executed.changes).map_err(Failure::fatal)?;
        let governance = changed.unwrap_or_else(|| self.governance.clone());
        require(
            governance.is_plausible(),
            "a system contract can read back what it stored",
            "the governance state is not plausible",
        )?;
        let next_sealers = governance.sealers();
        let section = Section {
            protocol_version: self.rules.version(),
            unix_ms: context.unix_ms,
            proposer: Bytes::copy_from_slice(self.proposer.as_bytes()),
            next_sealers: next_sealers.hash(hash_fn),
            genesis: None,
            proof_roots: None,
            totals: tip.next_totals(&executed.receipts),
            snapshot: prepared.snapshot(),
            snapshot_schedule: None,
        };
        let header = Header {
            parent_hash: tip.head().hash,
            beneficiary: context.beneficiary,
            state_root: prepared.state_root(),
            logs_bloom: executed.logs_bloom,
            number: context.number,
            gas_limit: context.limits.gas,
            gas_used: executed.gas_used,
            timestamp: context.timestamp(),
            extra_data: section.hash(hash_fn).into(),
            base_fee_per_gas: Some(0),
            ..Header::default()
        };
        let block = Block {
            header,
            section,
            transactions: transactions.iter().map(|it| it.transaction.clone()).collect(),
        };
        let hash = block.hash(hash_fn);
        let commit = BlockCommit {
            block: Arc::new(block),
            hash,
            receipts: executed.receipts.clone(),
            senders: transactions.iter().map(|it| it.sender).collect(),
            prepared,
            certificate: CommitCertificate {
                height: context.number,
                view: 0,
                block: hash,
                signatures: Vec::new(),
            },
            next_sealers,
            recovered_sealers: None,
        };
        Ok((commit, governance))
    }

    /// Seals an executed block, and makes it the newest one.
    pub(crate) fn commit(
        &mut self,
        context: &BlockContext,
        transactions: &[RecoveredTransaction],
        executed: &ExecutedBlock,
    ) -> Checked {
        let (commit, governance) = self.seal(context, transactions, executed)?;
        let head = self.ledger.commit(commit).map_err(Failure::fatal)?;
        self.governance = governance;
        self.state.apply(&executed.changes);
        self.state.set_block(head.height, head.hash, context.unix_ms);
        let hash_fn = self.suite.hash_fn();
        self.used.follow(transactions.iter().filter_map(|recovered| {
            let request = &recovered.transaction.fisco()?.request;
            Some(RandomId::new(&recovered.sender, &request.random_id, hash_fn))
        }));
        Ok(())
    }
}
