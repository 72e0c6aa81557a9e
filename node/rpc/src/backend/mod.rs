//! The traits through which the RPC server accesses the node and its groups. The crate `althing-node` implements them.
//!
//! Every method is synchronous. A method marked "must not block" is called on the async runtime's threads, and must
//! return within microseconds. The others are called on blocking threads, a limited number at a time. No method may
//! panic; failures are reported as a [`BackendError`].

mod bundles;
mod call;
mod chain;
mod lifecycle;
mod pool;
mod simulation;
mod status;
mod trace;

use std::collections::BTreeSet;
use std::sync::Arc;

use althing_proof::BlockProof;
use althing_types::call::{AccessListOutcome, CallRequest, Simulation};
use althing_types::permissions::Grantees;
use althing_types::query::{AccountProof, LogEntry, LogFilter, LogPage, LogQuery, TransactionPage, TransactionQuery};
use althing_types::state_transfer::{ExportPage, LoadStatus};
use althing_types::status::NodeStatus;
use althing_types::{
    Account, Address, B256, Bytes, CommitCertificate, GroupId, HashFn, NodeId, Oldest, Receipt, RecoveredTransaction,
    U256,
};
use tokio::sync::broadcast;

pub use althing_types::events::{Dropped, GroupEvent};
pub use bundles::{BundleExchange, SignedBundle};
pub use call::{CallContext, CallFailure, CallOutcome, Cancel, EstimateOutcome};
pub use chain::{BlockView, Head, HeaderView, LogCursor, MinedReceipt, MinedTransaction};
pub use lifecycle::{GroupLifecycle, Lifecycle, LifecycleAnswer, LifecycleCode};
pub use pool::{PoolContent, PoolStatus, SubmitError};
pub use simulation::{SimulatedBlock, SimulatedCall, SimulationFault, SimulationOutcome};
pub use status::{
    ClientVersion, ConsensusStatus, Fork, GroupInfo, PeerHead, PeerInfo, SyncStatus, SyntheticViews, Totals,
};
pub use trace::{GethDebugTracingOptions, GethTrace, TraceError, TraceOptions, TransactionTrace};

/// The reason why the node cannot answer a query.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackendError {
    /// The requested data is older than what this node keeps. The message starts with go-ethereum's wording, which
    /// tools recognise.
    #[error(
        "{}: block {height} is too old for this node, which has {part} from block {oldest} on; {}",
        if *part == althing_types::Part::State { "missing state" } else { "pruned history unavailable" },
        whom_to_ask(holders)
    )]
    Pruned {
        part: althing_types::Part,
        /// The names of members that still have the data.
        holders: Vec<String>,
        /// The height of the requested block.
        height: u64,
        /// The oldest block for which the node has this kind of data.
        oldest: u64,
    },
    /// The block is below the genesis block of a group that continues another chain, so no node of the group has it.
    #[error(
        "pruned history unavailable: block {height} is on the source chain, which has the history up to block {}; ask a node of \
         that chain. This group took over its state, and begins at block {genesis_height}",
        genesis_height - 1
    )]
    OnSourceChain { height: u64, genesis_height: u64 },
    /// The node does not know a hash, which may belong to one of the old blocks that it lacks.
    #[error(
        "pruned history unavailable: this node does not know {hash}, but it {} the blocks before {oldest}; {}",
        if *is_fetching { "is still fetching" } else { "lacks" },
        whom_to_ask(holders)
    )]
    MaybeOlder {
        /// The hash of the transaction or block that was asked for.
        hash: B256,
        /// The oldest block that the node has searched.
        oldest: u64,
        /// Whether the node is fetching the older blocks.
        is_fetching: bool,
        /// The names of members that have older blocks.
        holders: Vec<String>,
    },
    /// The node is joining its group or is far behind, and the answer may be in a block that it does not have yet.
    #[error(
        "this node is syncing, and does not have the blocks after {head} yet; {}",
        whom_to_ask(holders)
    )]
    Syncing {
        /// The newest block of this node.
        head: u64,
        /// The names of nodes that have later blocks.
        holders: Vec<String>,
    },
    /// The block is at or above an unsettled fork, so its branch may be abandoned.
    #[error(
        "group {group} has forked at block {height}. This node gives no receipts or logs from that block on until its \
         administrators have settled the fork. Do not send the transaction again meanwhile, because it may have been executed"
    )]
    Forked {
        group: althing_types::GroupId,
        /// The first height at which the branches differ.
        height: u64,
    },
    /// The chain has no block at this height.
    #[error("block {0} not found")]
    UnknownBlock(u64),
    /// The group does not support this query, for example a state proof if the state is not stored in a trie.
    #[error("{0}")]
    Unsupported(String),
    /// The caller cancelled the request (see [`Cancel`]).
    #[error("the request was cancelled")]
    Cancelled,
    /// The group is starting, stopping or halted; the text says which and why.
    #[error("{0}")]
    NotReady(String),
    /// An internal failure, such as corrupt or missing data or a failing disk.
    #[error("{0}")]
    Internal(String),
}

/// Returns the advice that ends an error about missing data: which of the `holders` to ask instead, or that nobody has
/// the data.
fn whom_to_ask(holders: &[String]) -> String {
    if holders.is_empty() {
        "no connected member has them".to_owned()
    } else {
        format!("ask {}", holders.join(" or "))
    }
}

/// The reason why a client cannot use a group on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum GroupUnavailable {
    /// The node has no such group.
    #[error("group {0} does not exist on this node")]
    Missing(GroupId),
    /// The node has the group and is neither sealer nor observer of it.
    #[error("this node is not a member of group {0}; ask one of its sealers or observers")]
    NotMember(GroupId),
    /// The group exists and is not running yet or any more.
    #[error("group {0} is not ready")]
    NotReady(GroupId),
    /// The group's `sdk_allowlist` lacks the client's key, or the client showed no certificate.
    #[error(
        "this client is not allowed to access group {0}: show a certificate whose public key is in the group's sdk_allowlist on this node"
    )]
    NotOnAllowlist(GroupId),
    /// The client does not have the group's read permission.
    #[error("permission read of group {0} does not admit this client; {HOW_TO_READ}")]
    NotPermitted(GroupId),
    /// The client's bearer token is valid, but the group's read permission does not name the node's whole agency.
    #[error("the token is valid, but the permission read of group {0} {AGENCY_MISSING}")]
    AgencyNotPermitted(GroupId),
    /// The client's bearer token is for other groups.
    #[error("the token is not for group {0}; request one that is (`althing app admit`)")]
    NotInToken(GroupId),
}

/// The advice in the error message for a client that lacks the read permission.
pub(crate) const HOW_TO_READ: &str = "send a token (`althing app admit`) of an agency that the permission names to a node of that \
    agency, or show a client certificate that the permission names; a vote of the committee can add an agency or a certificate";

/// The end of the message for a token whose agency may not read a group.
pub(crate) const AGENCY_MISSING: &str = "does not name this node's agency, so no token can read it here; `althing app admit` \
    proposes to add agency/NAME to the permission Read in spec.agreed.permissions of the Group";

/// The RPC server's interface to the node as a whole: its groups, peers and status.
pub trait NodeBackend: Send + Sync {
    /// Returns the ids of the running groups in ascending order. Must not block.
    fn groups(&self) -> Vec<GroupId>;
    /// Returns the backend of a group, or the reason why it is unavailable. It is called for every request, and must
    /// not block.
    fn group(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable>;
    /// Returns the group with this name, even if it is not running. Returns `None` if no group or several have it. Must not block.
    fn group_named(&self, name: &str) -> Option<GroupId>;
    /// Returns the group that is served at the path `/`, if any. Must not block.
    fn default_group(&self) -> Option<GroupId>;
    /// Returns the program's version and build information. Must not block.
    fn client_version(&self) -> ClientVersion;
    /// Returns this node's identity and the address on which it listens for peers. Must not block.
    fn own(&self) -> PeerInfo;
    /// Returns all connected peers, regardless of their groups. Must not block.
    fn peers(&self) -> Vec<PeerInfo>;
    /// Returns the sorted `host:port` addresses of the peers that the node is configured to connect to. Must not block.
    fn configured_peers(&self) -> Vec<String>;
    /// Returns whether the node accepts connections from peers. Must not block.
    fn listening(&self) -> bool;
    /// Returns the status of the node and its groups, for `althing_status`. Must not block.
    fn status(&self) -> NodeStatus;
    /// Returns the interface for creating, starting and stopping groups, or `None` if that is disabled. Must not block.
    fn lifecycle(&self) -> Option<&dyn GroupLifecycle>;
    /// Returns the broker for AMOP messages between applications. Must not block.
    fn amop(&self) -> &Arc<crate::amop::Amop>;
    /// Accepts agencies' signed bundles of certificates and addresses from the operator, and returns stored bundles
    /// whose digests the operator does not know yet.
    fn exchange_bundles(&self, _given: Vec<SignedBundle>, _known: &BTreeSet<B256>) -> BundleExchange {
        BundleExchange::default()
    }
}

/// The RPC server's interface to one group. A `height` always refers to a committed block, and state queries read the
/// state after that block.
///
/// [`Self::height_of`], [`Self::transaction`] and [`Self::receipt`] fail, instead of returning `None`, if the hash may
/// belong to a block that this node lacks. A transaction that is in the pool, or was recently dropped from it, always
/// gives `None`.
pub trait GroupBackend: Send + Sync {
    /// Returns the group's immutable properties. Must not block.
    fn info(&self) -> &GroupInfo;
    /// Returns the EVM's fork id and precompiled contracts, for `eth_config`. Must not block.
    fn fork(&self) -> Fork;
    /// Returns the group's hash function, Keccak-256 or SM3. Must not block.
    fn hash_fn(&self) -> HashFn;
    /// Returns whether this node receives the group's blocks: as a sealer, as an observer, or because non-members are
    /// allowed to. Must not block.
    fn is_member(&self) -> bool {
        true
    }
    /// Returns whether `sdk_allowlist` admits a client whose certificate has this public key. An empty list admits
    /// everyone. Must not block.
    fn allows(&self, _public_key: Option<&NodeId>) -> bool {
        true
    }
    /// Returns the group's request rate limit (`flow_control.limit_req`), if set. Must not block.
    fn requests_per_second(&self) -> Option<u32> {
        None
    }
    /// Returns who has the read permission as of the last committed block. Must not block.
    fn readers(&self) -> Grantees;
    /// Returns the height and hash of the last committed block. Must not block.
    fn head(&self) -> Head;
    /// Returns the oldest heights for which this node has headers, transactions, receipts and state. Must not block.
    fn oldest(&self) -> Oldest {
        Oldest::default()
    }
    /// Fails with [`BackendError::Syncing`] while the node is joining or far behind. Call it before reporting that a
    /// block above the head does not exist. Must not block.
    fn require_caught_up(&self) -> Result<(), BackendError> {
        Ok(())
    }
    /// Returns the header at `height`, or `None` if there is no such block. Must not block.
    fn header(&self, height: u64) -> Result<Option<HeaderView>, BackendError>;
    /// Returns the height of the committed block with this hash, if any. Must not block.
    fn height_of(&self, hash: &B256) -> Result<Option<u64>, BackendError>;
    /// Returns the block at `height` with the senders of its transactions, or `None` if there is no such block.
    fn block(&self, height: u64) -> Result<Option<BlockView>, BackendError>;
    /// Returns a block's receipts in transaction order, or `None` if there is no such block.
    fn receipts(&self, height: u64) -> Result<Option<Arc<Vec<Receipt>>>, BackendError>;
    /// Returns the commit certificate of the block at `height`. Block 0 has none.
    fn certificate(&self, height: u64) -> Result<Option<CommitCertificate>, BackendError>;
    /// Returns the proof that the block at `height` is in the group's chain, without the changes of sealers up to block `after`.
    fn block_proof(&self, height: u64, after: u64) -> Result<BlockProof, BackendError>;
    /// Returns the sealers that decide the block at `height`, in ascending order.
    fn sealers_at(&self, height: u64) -> Result<Vec<NodeId>, BackendError>;
    /// Returns the height of the block that contains this transaction, if the node's own disk has it. Waiting clients poll it, so
    /// it must not block or query an external database.
    fn height_of_transaction(&self, hash: &B256) -> Result<Option<u64>, BackendError>;
    /// Returns the committed transaction with this hash, if any.
    fn transaction(&self, hash: &B256) -> Result<Option<MinedTransaction>, BackendError>;
    /// Returns the committed transaction with this hash together with its receipt, if any.
    fn receipt(&self, hash: &B256) -> Result<Option<MinedReceipt>, BackendError>;
    /// Returns one page of the committed transactions that match `search`, newest first.
    fn transactions(&self, search: &TransactionQuery, cancel: &Cancel) -> Result<TransactionPage, BackendError>;
    /// Returns the logs that match `search` in chain order, for as many whole blocks as its limits allow.
    fn logs(&self, search: &LogQuery, cancel: &Cancel) -> Result<LogPage, BackendError>;
    /// Returns the matching logs of one block, starting at `from`, and the cursor at which to continue. `bytes_max`
    /// limits them like [`LogQuery::bytes_max`], but the first log is returned whatever its size.
    fn block_logs(
        &self,
        from: LogCursor,
        filter: &LogFilter,
        bytes_max: usize,
    ) -> Result<(Vec<LogEntry>, LogCursor), BackendError>;

    /// Returns an account as of `height`, or `None` if it does not exist. Must not block.
    fn account(&self, address: &Address, height: u64) -> Result<Option<Account>, BackendError>;
    /// Returns the value of a storage slot as of `height`. Must not block.
    fn storage(&self, address: &Address, slot: &U256, height: u64) -> Result<U256, BackendError>;
    /// Returns an account's code as of `height`, which is empty if it has none.
    fn code(&self, address: &Address, height: u64) -> Result<Bytes, BackendError>;
    /// Returns the EIP-1186 Merkle proof of an account and its `slots`. Fails with [`BackendError::Unsupported`] if the
    /// group has no state trie.
    fn proof(&self, address: &Address, slots: &[U256], height: u64) -> Result<AccountProof, BackendError>;

    /// Runs a read-only call at the block of `context`, and discards its state changes.
    fn call(&self, request: &CallRequest, context: &CallContext) -> Result<CallOutcome, BackendError>;
    /// Estimates the lowest gas limit with which a call succeeds.
    fn estimate(&self, request: &CallRequest, context: &CallContext) -> Result<EstimateOutcome, BackendError>;
    /// Returns the accounts and slots that a call accesses, and its outcome with that access list.
    fn access_list(&self, request: &CallRequest, context: &CallContext) -> Result<AccessListOutcome, BackendError>;
    /// Simulates blocks of calls on top of the block of `context`, and discards their state changes. The overrides in
    /// `context` are ignored.
    fn simulate(&self, asked: &Simulation, context: &CallContext) -> Result<SimulationOutcome, BackendError>;

    /// Returns the page of the state after block `height` that begins at `cursor`. An empty cursor selects the first page.
    fn export_state(&self, height: u64, cursor: &[u8]) -> Result<ExportPage, BackendError>;
    /// Submits a `chunk` of the genesis snapshot, if one is given, and returns which of its `count` chunks to send next.
    fn load_snapshot(&self, count: u64, chunk: Option<Bytes>) -> Result<LoadStatus, SubmitError>;

    /// Re-executes a block and traces all its transactions, or just the one at index `only`. If the traces
    /// together exceed [`TraceOptions::bytes_max`], the largest ones are incomplete.
    fn trace_block(
        &self,
        height: u64,
        only: Option<usize>,
        options: &TraceOptions,
        cancel: &Cancel,
    ) -> Result<Vec<TransactionTrace>, TraceError>;
    /// Runs a read-only call like [`Self::call`], and returns its trace.
    fn trace_call(
        &self,
        request: &CallRequest,
        context: &CallContext,
        options: &TraceOptions,
    ) -> Result<GethTrace, TraceError>;

    /// Submits encoded transactions to the pool, and returns the hash or the rejection of each, in order. A hash does
    /// not guarantee inclusion in a block. `client` identifies the submitter, so that the pool can serve clients in
    /// turn.
    fn submit(&self, client: u64, transactions: Vec<Bytes>) -> Vec<Result<B256, SubmitError>>;
    /// Returns the pooled transaction with this hash, if any. It is visible as soon as [`Self::submit`] has returned
    /// the hash. Must not block.
    fn pending_transaction(&self, hash: &B256) -> Option<RecoveredTransaction>;
    /// Returns the pooled transaction in Ethereum's format with this sender and nonce, if any. Must not block.
    fn pending_with_nonce(&self, sender: &Address, nonce: u64) -> Option<RecoveredTransaction>;
    /// Returns why the pool dropped this transaction, if it did so recently. Must not block.
    fn dropped(&self, _hash: &B256) -> Option<Dropped> {
        None
    }
    /// Returns an account's next nonce, taking its pooled transactions into account. Must not block.
    fn pending_nonce(&self, address: &Address) -> Result<u64, BackendError>;
    /// Returns the numbers of transactions in the pool. Must not block.
    fn pool_status(&self) -> PoolStatus;
    /// Returns the pooled transactions of one sender, or of all if `None`. Each list has at most `limit` entries.
    fn pool_content(&self, sender: Option<&Address>, limit: usize) -> PoolContent;

    /// Subscribes to notifications of new blocks and pending transactions. A receiver that lags loses the oldest ones,
    /// and must read the chain instead.
    fn events(&self) -> broadcast::Receiver<GroupEvent>;

    /// Returns the state of the consensus on this node. Must not block.
    fn consensus_status(&self) -> ConsensusStatus;
    /// Returns the progress of block synchronisation on this node. Must not block.
    fn sync_status(&self) -> SyncStatus;
    /// Returns the sealers of the next block, in ascending order. Must not block.
    fn sealers(&self) -> Vec<NodeId>;
    /// Returns the observers (non-voting members), in ascending order. Must not block.
    fn observers(&self) -> Vec<NodeId>;
    /// Returns the group's members that are connected to this node. Must not block.
    fn group_peers(&self) -> Vec<NodeId>;
    /// Returns the total and failed numbers of transactions since block 0. Must not block.
    fn totals(&self) -> Totals;
    /// Returns the current value of an on-chain setting such as `tx_gas_limit`, or `None` for an unknown key. Must not
    /// block.
    fn system_config(&self, key: &str) -> Result<Option<String>, BackendError>;
}
