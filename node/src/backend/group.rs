//! The RPC backend of one group, which delegates to the sibling modules.

use std::sync::Arc;

use alloy_eips::eip2124::ForkHash;
use althing_execution::governance;
use althing_network::NetworkHandle;
use althing_proof::BlockProof;
use althing_rpc::backend::{
    BackendError, BlockView, CallContext, CallOutcome, Cancel, ConsensusStatus, Dropped, EstimateOutcome, Fork,
    GethTrace, GroupBackend, GroupEvent, GroupInfo, GroupUnavailable, Head, HeaderView, LogCursor, MinedReceipt,
    MinedTransaction, PeerHead, PoolContent, PoolStatus, SimulationOutcome, SubmitError, SyncStatus, Totals,
    TraceError, TraceOptions, TransactionTrace,
};
use althing_types::call::{AccessListOutcome, CallRequest, Simulation};
use althing_types::genesis::ConsensusKind;
use althing_types::permissions::Grantees;
use althing_types::query::{AccountProof, LogEntry, LogFilter, LogPage, LogQuery, TransactionPage, TransactionQuery};
use althing_types::state_transfer::{ExportPage, LoadStatus};
use althing_types::{
    Account, Address, B256, Bytes, CommitCertificate, HashFn, NodeId, Oldest, Part, Receipt, RecoveredTransaction,
    StateReader, U256,
};
use tokio::sync::broadcast;

use super::{calls, gaps, reads, simulation, state_transfer, submit, traces};
use crate::group::Group;

/// The maximum number of other nodes that an error about missing data suggests asking.
const HOLDERS_MAX: usize = 4;

/// The implementation of the RPC server's `GroupBackend` for one running group.
#[derive(Debug)]
pub struct GroupRpc {
    pub(super) group: Arc<Group>,
    /// The node's connections to its peers, or `None` on a read-only node.
    network: Option<NetworkHandle>,
    info: GroupInfo,
}

impl GroupRpc {
    /// Creates the RPC backend of a running group. Without a `network`, the group is a restored backup on a read-only node:
    /// it refuses transactions, and every client that the listener admits may read it.
    pub fn new(group: Arc<Group>, network: Option<NetworkHandle>) -> Self {
        let genesis = group.ledger().genesis();
        let info = GroupInfo {
            group: genesis.group_id,
            chain_id: genesis.chain_id,
            evm_chain_id: genesis.evm_chain_id,
            genesis_hash: group.served().genesis_hash,
            genesis_height: genesis.height(),
            own: group.own(),
            consensus: genesis.consensus.kind,
            steps: genesis.consensus.steps(),
            state: genesis.state,
            gas_limit: genesis.gas_limit,
        };
        Self { group, network, info }
    }

    const fn is_read_only(&self) -> bool {
        self.network.is_none()
    }

    /// Passes a result through, adding to an error about pruned data the names of members that still have it.
    fn with_holders<T>(&self, read: Result<T, BackendError>) -> Result<T, BackendError> {
        read.map_err(|error| self.name_holders(error))
    }

    fn trace_with_holders(&self, error: TraceError) -> TraceError {
        match error {
            TraceError::Backend(error) => TraceError::Backend(self.name_holders(error)),
            other => other,
        }
    }

    fn name_holders(&self, mut error: BackendError) -> BackendError {
        if let BackendError::Pruned {
            part, height, holders, ..
        } = &mut error
        {
            *holders = self.holder_names(*part, *height, *height);
        }
        error
    }

    /// Returns the names of connected nodes that have `part` of block `last`, preferring those that also have block
    /// `first`. If none has `last`, returns those with `first`.
    fn holder_names(&self, part: Part, first: u64, last: u64) -> Vec<String> {
        let with_first = self.group.holders(part, first);
        let mut found = self.group.holders(part, last);
        found.sort_by_key(|id| !with_first.contains(id));
        if found.is_empty() {
            found = with_first;
        }
        let name = |id: &NodeId| {
            Some(format!(
                "{} ({})",
                self.network.as_ref()?.identity_of(id)?.name,
                id.short()
            ))
        };
        found.iter().filter_map(name).take(HOLDERS_MAX).collect()
    }

    /// Returns whether the ledger may lack recent blocks: the node is joining, is far behind, has lost blocks, or has a
    /// ledger that is not yet linked to its trusted checkpoint.
    fn lacks_new_blocks(&self) -> bool {
        self.group.join_progress().is_some()
            || self.group.lost_height().is_some()
            || self.group.may_be_forged()
            || gaps::is_far_behind(self.head().height, self.info.genesis_height, &self.group.sync())
    }

    /// Returns the highest block that this node knows of: that of its peers, of its checkpoint or of its own ledger.
    fn highest(&self) -> Head {
        let announced = self.group.sync().highest.map(|it| Head {
            height: it.height,
            hash: it.hash,
        });
        let awaited = self
            .group
            .awaited_checkpoint()
            .and_then(|_| self.group.history().trusted_checkpoint);
        let awaited = awaited.map(|it| Head {
            height: it.height,
            hash: it.hash,
        });
        let higher = |best: Head, other: Head| if other.height > best.height { other } else { best };
        let lost = self.group.lost_height().map(|height| Head {
            height,
            hash: B256::ZERO,
        });
        announced
            .into_iter()
            .chain(awaited)
            .chain(lost)
            .fold(self.head(), higher)
    }

    /// Checks that the node can report an unknown `hash` as nonexistent. Fails if the hash may belong to a block for
    /// which the node lacks `part`.
    fn may_deny(&self, part: Part, hash: &B256) -> Result<(), BackendError> {
        self.require_caught_up()?;
        match self.oldest().of(part) {
            0 | 1 => Ok(()),
            oldest => Err(BackendError::MaybeOlder {
                hash: *hash,
                oldest,
                is_fetching: self.group.fetches_old_blocks(),
                holders: self.holder_names(part, self.info.genesis_height + 1, oldest - 1),
            }),
        }
    }

    /// Checks that the node can report a transaction as not committed, like [`Self::may_deny`]. It always can if its
    /// pool has or recently dropped the transaction, whose sender is then polling for the receipt.
    fn may_deny_transaction(&self, hash: &B256) -> Result<(), BackendError> {
        let is_known_to_pool = || self.pending_transaction(hash).is_some() || self.dropped(hash).is_some();
        self.may_deny(Part::Receipt, hash)
            .or_else(|error| if is_known_to_pool() { Ok(()) } else { Err(error) })
    }

    /// Fails if the block at `height` may be on a branch that will be abandoned, so that its receipts and logs prove nothing
    /// (ADR 0055).
    fn require_undisputed(&self, height: u64) -> Result<(), BackendError> {
        match self.group.forked_at().filter(|fork| *fork <= height) {
            None => Ok(()),
            Some(height) => Err(BackendError::Forked {
                group: self.info.group,
                height,
            }),
        }
    }

    fn require_loaded(&self, address: Option<Address>, height: u64) -> Result<(), BackendError> {
        self.with_holders(state_transfer::require_loaded(self.group.ledger(), address, height))
    }

    fn ready(&self) -> Result<(), BackendError> {
        match self.group.halted() {
            _ if self.is_read_only() => Err(BackendError::Unsupported(
                "this node is read-only: it serves a restored backup, and accepts no transactions".to_owned(),
            )),
            // This also applies to administrators, because no member would accept the transaction from this node.
            None if !self.group.is_member() => Err(BackendError::NotReady(
                GroupUnavailable::NotMember(self.info.group).to_string(),
            )),
            None => Ok(()),
            Some(why) => Err(BackendError::NotReady(format!(
                "group {} has halted: {why}",
                self.info.group
            ))),
        }
    }
}

impl GroupBackend for GroupRpc {
    fn info(&self) -> &GroupInfo {
        &self.info
    }

    fn fork(&self) -> Fork {
        let assembler = self.group.assembler();
        let rules = assembler.rules_after(self.group.ledger().head().height);
        let rules = rules.as_ref().unwrap_or_else(|_| assembler.genesis_rules());
        Fork {
            id: ForkHash::from(self.info.genesis_hash).0,
            precompiles: rules.precompiles().collect(),
        }
    }

    fn hash_fn(&self) -> HashFn {
        self.group.hash_fn()
    }

    fn is_member(&self) -> bool {
        // A forged ledger can list any members.
        self.is_read_only() || (self.group.is_member() && !self.group.may_be_forged())
    }

    fn allows(&self, public_key: Option<&NodeId>) -> bool {
        self.group.clients.allows(public_key)
    }

    fn requests_per_second(&self) -> Option<u32> {
        self.group.clients.requests_per_second
    }

    fn readers(&self) -> Grantees {
        if self.is_read_only() {
            return Grantees::default();
        }
        self.group.assembler().active_config().readers()
    }

    fn head(&self) -> Head {
        let head = self.group.ledger().head();
        Head {
            height: head.height,
            hash: head.hash,
        }
    }

    fn oldest(&self) -> Oldest {
        self.group.ledger().oldest()
    }

    fn require_caught_up(&self) -> Result<(), BackendError> {
        if !self.lacks_new_blocks() {
            return Ok(());
        }
        let head = self.head().height;
        let holders = self.holder_names(Part::Receipt, head + 1, self.highest().height.max(head + 1));
        Err(BackendError::Syncing { head, holders })
    }

    fn header(&self, height: u64) -> Result<Option<HeaderView>, BackendError> {
        self.with_holders(reads::header(self.group.ledger(), height))
    }

    fn height_of(&self, hash: &B256) -> Result<Option<u64>, BackendError> {
        // A client that follows parent hashes arrives at the source chain's last block.
        if !hash.is_zero() && *hash == self.group.ledger().genesis().parent_hash() {
            self.info.require_own(self.info.genesis_height - 1)?;
        }
        let read = || self.group.ledger().height_of(hash).map_err(reads::error);
        gaps::find(read, || self.may_deny(Part::Header, hash))
    }

    fn block(&self, height: u64) -> Result<Option<BlockView>, BackendError> {
        self.with_holders(reads::block(self.group.ledger(), height))
    }

    fn receipts(&self, height: u64) -> Result<Option<Arc<Vec<Receipt>>>, BackendError> {
        self.require_undisputed(height)?;
        self.with_holders(reads::receipts(self.group.ledger(), height))
    }

    fn certificate(&self, height: u64) -> Result<Option<CommitCertificate>, BackendError> {
        self.with_holders(self.group.ledger().certificate(height).map_err(reads::error))
    }

    fn block_proof(&self, height: u64, after: u64) -> Result<BlockProof, BackendError> {
        self.require_undisputed(height)?;
        self.with_holders(reads::block_proof(self.group.ledger(), height, after))
    }

    fn sealers_at(&self, height: u64) -> Result<Vec<NodeId>, BackendError> {
        let sealers = self.group.ledger().sealers(height).map_err(reads::error)?;
        Ok(sealers.map(|set| set.as_slice().to_vec()).unwrap_or_default())
    }

    fn height_of_transaction(&self, hash: &B256) -> Result<Option<u64>, BackendError> {
        self.group
            .ledger()
            .recent_transaction_height(hash)
            .map_err(reads::error)
    }

    fn transaction(&self, hash: &B256) -> Result<Option<MinedTransaction>, BackendError> {
        let read = || self.with_holders(reads::transaction(self.group.ledger(), hash));
        gaps::find(read, || self.may_deny_transaction(hash))
    }

    fn receipt(&self, hash: &B256) -> Result<Option<MinedReceipt>, BackendError> {
        let read = || self.with_holders(reads::receipt(self.group.ledger(), hash));
        let found = gaps::find(read, || self.may_deny_transaction(hash))?;
        if let Some(receipt) = &found {
            self.require_undisputed(receipt.mined.location.height)?;
        }
        Ok(found)
    }

    fn transactions(&self, search: &TransactionQuery, cancel: &Cancel) -> Result<TransactionPage, BackendError> {
        if search.before.0 > self.head().height {
            self.require_caught_up()?;
        }
        // The entries have the status of their receipts.
        self.require_undisputed(search.before.0.min(self.head().height))?;
        self.with_holders(reads::transactions(self.group.ledger(), search, cancel))
    }

    fn logs(&self, search: &LogQuery, cancel: &Cancel) -> Result<LogPage, BackendError> {
        self.info.require_own_events(search.from, search.to)?;
        self.require_undisputed(search.to)?;
        self.with_holders(reads::logs(self.group.ledger(), search, cancel))
    }

    fn block_logs(
        &self,
        from: LogCursor,
        filter: &LogFilter,
        bytes_max: usize,
    ) -> Result<(Vec<LogEntry>, LogCursor), BackendError> {
        self.require_undisputed(from.height)?;
        self.with_holders(reads::block_logs(self.group.ledger(), from, filter, bytes_max))
    }

    fn account(&self, address: &Address, height: u64) -> Result<Option<Account>, BackendError> {
        self.require_loaded(Some(*address), height)?;
        let state = self.with_holders(self.group.ledger().state_at(height).map_err(reads::error))?;
        state.account(address).map_err(reads::state_error)
    }

    fn storage(&self, address: &Address, slot: &U256, height: u64) -> Result<U256, BackendError> {
        self.require_loaded(Some(*address), height)?;
        let state = self.with_holders(self.group.ledger().state_at(height).map_err(reads::error))?;
        state.storage(address, slot).map_err(reads::state_error)
    }

    fn code(&self, address: &Address, height: u64) -> Result<Bytes, BackendError> {
        self.require_loaded(Some(*address), height)?;
        self.with_holders(reads::code(self.group.ledger(), address, height))
    }

    fn proof(&self, address: &Address, slots: &[U256], height: u64) -> Result<AccountProof, BackendError> {
        self.require_loaded(Some(*address), height)?;
        self.with_holders(reads::proof(self.group.ledger(), address, slots, height))
    }

    fn call(&self, request: &CallRequest, context: &CallContext) -> Result<CallOutcome, BackendError> {
        self.require_loaded(request.to, context.height)?;
        self.with_holders(calls::call(&self.group, request, context))
    }

    fn estimate(&self, request: &CallRequest, context: &CallContext) -> Result<EstimateOutcome, BackendError> {
        self.require_loaded(request.to, context.height)?;
        self.with_holders(calls::estimate(&self.group, request, context))
    }

    fn access_list(&self, request: &CallRequest, context: &CallContext) -> Result<AccessListOutcome, BackendError> {
        self.require_loaded(request.to, context.height)?;
        self.with_holders(calls::access_list(&self.group, request, context))
    }

    fn export_state(&self, height: u64, cursor: &[u8]) -> Result<ExportPage, BackendError> {
        self.with_holders(state_transfer::export(self.group.ledger(), height, cursor))
    }

    fn load_snapshot(&self, count: u64, chunk: Option<Bytes>) -> Result<LoadStatus, SubmitError> {
        let not_ready = |error: &dyn std::fmt::Display| SubmitError::NotReady(error.to_string());
        self.ready().map_err(|error| not_ready(&error))?;
        if let Some(chunk) = chunk {
            self.group.submit_chunk(chunk).map_err(submit::refusal)?;
        }
        self.group.load_status(0, count).map_err(|error| not_ready(&error))
    }

    fn trace_block(
        &self,
        height: u64,
        only: Option<usize>,
        options: &TraceOptions,
        cancel: &Cancel,
    ) -> Result<Vec<TransactionTrace>, TraceError> {
        self.require_undisputed(height)?;
        traces::block(&self.group, height, only, options, cancel).map_err(|error| self.trace_with_holders(error))
    }

    fn trace_call(
        &self,
        request: &CallRequest,
        context: &CallContext,
        options: &TraceOptions,
    ) -> Result<GethTrace, TraceError> {
        self.require_loaded(request.to, context.height)?;
        traces::call(&self.group, request, context, options).map_err(|error| self.trace_with_holders(error))
    }

    fn simulate(&self, asked: &Simulation, context: &CallContext) -> Result<SimulationOutcome, BackendError> {
        self.require_loaded(None, context.height)?;
        self.with_holders(simulation::simulate(&self.group, asked, context))
    }

    fn submit(&self, client: u64, transactions: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
        match self.ready() {
            Ok(()) => submit::submit(&self.group, client, transactions),
            // Clients must not take this for a passing condition, and retry.
            Err(BackendError::Unsupported(why)) => vec![Err(SubmitError::Invalid(why)); transactions.len()],
            Err(why) => vec![Err(SubmitError::NotReady(why.to_string())); transactions.len()],
        }
    }

    fn pending_transaction(&self, hash: &B256) -> Option<RecoveredTransaction> {
        self.group.pool().get(hash)
    }

    fn pending_with_nonce(&self, sender: &Address, nonce: u64) -> Option<RecoveredTransaction> {
        self.group.pool().with(|pool| pool.with_nonce(sender, nonce).cloned())
    }

    fn dropped(&self, hash: &B256) -> Option<Dropped> {
        self.group.pool().with(|pool| pool.dropped(hash))
    }

    fn pending_nonce(&self, address: &Address) -> Result<u64, BackendError> {
        if let Some(nonce) = self.group.pool().with(|pool| pool.pending_nonce(address)) {
            return Ok(nonce);
        }
        let account = self
            .group
            .ledger()
            .state_latest()
            .account(address)
            .map_err(reads::state_error)?;
        Ok(account.map_or(0, |account| account.nonce))
    }

    fn pool_status(&self) -> PoolStatus {
        let size = self.group.pool().size();
        PoolStatus {
            pending: size.executable as u64,
            queued: size.queued as u64,
        }
    }

    fn pool_content(&self, sender: Option<&Address>, limit: usize) -> PoolContent {
        let wanted = |recovered: &&RecoveredTransaction| sender.is_none_or(|sender| recovered.sender == *sender);
        self.group.pool().with(|pool| PoolContent {
            pending: pool.pending().filter(wanted).take(limit).cloned().collect(),
            queued: pool.queued().filter(wanted).take(limit).cloned().collect(),
        })
    }

    fn events(&self) -> broadcast::Receiver<GroupEvent> {
        self.group.subscribe()
    }

    fn consensus_status(&self) -> ConsensusStatus {
        let status = self.group.consensus();
        let connected = status
            .connected
            .iter()
            .filter(|peer| status.sealers.contains(peer))
            .count();
        // FISCO shows no views for Raft.
        let view = if self.info.consensus == ConsensusKind::Raft {
            None
        } else {
            Some(status.view)
        };
        ConsensusStatus {
            view,
            leader: status.leader,
            leader_failed: view.map_or_else(
                || status.leader.is_none() && status.view > 0,
                |_| status.failed_rounds > 0,
            ),
            sealers: status.sealers.as_slice().to_vec(),
            connected: connected as u64,
            synthetic_views: self.group.synthetic_views(),
        }
    }

    fn sync_status(&self) -> SyncStatus {
        let view = self.group.sync();
        let peer = |(node_id, status): &(NodeId, althing_replication::sync::Status)| PeerHead {
            node_id: *node_id,
            head: Head {
                height: status.height,
                hash: status.hash,
            },
            genesis_hash: self.info.genesis_hash,
        };
        SyncStatus {
            syncing: view.syncing || self.lacks_new_blocks() || self.group.fetches_old_blocks(),
            starting_height: if view.syncing {
                view.starting_height
            } else {
                self.head().height
            },
            highest: self.highest(),
            peers: view.peers.iter().map(peer).collect(),
        }
    }

    fn sealers(&self) -> Vec<NodeId> {
        self.group.ledger().head().next_sealers.as_slice().to_vec()
    }

    fn observers(&self) -> Vec<NodeId> {
        let found = governance(&self.group.ledger().state_latest()).ok().flatten();
        found.map(|found| found.observers()).unwrap_or_default()
    }

    fn group_peers(&self) -> Vec<NodeId> {
        let peers = self.network.as_ref().map(|network| network.peers_of(self.info.group));
        peers.unwrap_or_default()
    }

    fn totals(&self) -> Totals {
        let head = self.group.ledger().head();
        Totals {
            transactions: head.transactions_total,
            failed: head.failed_total,
            height: head.height,
        }
    }

    fn system_config(&self, key: &str) -> Result<Option<String>, BackendError> {
        let active_config = self.group.assembler().active_config().config();
        Ok(active_config.text(&key.to_lowercase()))
    }
}
