//! The traits by which this crate reads a group and the node. The shell implements them, with the types of
//! `althing_types`.
//!
//! Every method is synchronous. *Cheap* methods are called on the runtime's own threads
//! and must answer within microseconds; the others are called on blocking threads, a bounded number at a time. Nothing
//! here may panic; what cannot be answered is a [`BackendError`].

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

use althing_types::call::{AccessListOutcome, CallRequest, Simulation};
use althing_types::permissions::Grantees;
use althing_types::query::{AccountProof, LogEntry, LogFilter, LogPage, LogQuery, TransactionPage, TransactionQuery};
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
pub use trace::{GethDebugTracingOptions, GethTrace, TraceError, TraceOptions};

/// Why the node cannot answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackendError {
    /// The node lacks a part of that block. Tools know the first words from go-ethereum.
    #[error(
        "{}: block {height} is too old for this node, which has {part} from block {oldest} on; {}",
        if *part == althing_types::Part::State { "missing state" } else { "pruned history unavailable" },
        whom_to_ask(holders)
    )]
    Pruned {
        part: althing_types::Part,
        /// The names of members that have it.
        holders: Vec<String>,
        /// The block asked for.
        height: u64,
        /// The oldest block of which the node has that part.
        oldest: u64,
    },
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
    /// A block above the head, or one this chain does not have.
    #[error("block {0} not found")]
    UnknownBlock(u64),
    /// This group cannot answer that question at all, for instance a proof where the state is no trie.
    #[error("{0}")]
    Unsupported(String),
    /// The caller gave up (see [`Cancel`]).
    #[error("the request was cancelled")]
    Cancelled,
    /// The group is starting, stopping or halted; the text says which and why.
    #[error("{0}")]
    NotReady(String),
    /// Corrupt or missing data, a failing disk.
    #[error("{0}")]
    Internal(String),
}

/// Returns the last clause of an error about data that this node lacks.
fn whom_to_ask(holders: &[String]) -> String {
    if holders.is_empty() {
        "no connected member has them".to_owned()
    } else {
        format!("ask {}", holders.join(" or "))
    }
}

/// Why a group of the node cannot be reached.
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
    /// The group's permission read does not admit the client.
    #[error("permission read of group {0} does not admit this client; {HOW_TO_READ}")]
    NotPermitted(GroupId),
}

/// The remedy for a client without the permission read.
pub(crate) const HOW_TO_READ: &str = "show a client certificate that it names, or on a plain loopback port the node's admin token \
    (`Authorization: Bearer TOKEN`); a vote of the committee can add an agency or a certificate";

/// One node, as a server of its groups.
pub trait NodeBackend: Send + Sync {
    /// The node's groups, ascending. Cheap.
    fn groups(&self) -> Vec<GroupId>;
    /// A group by its id. Cheap: asked for at every request.
    fn group(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable>;
    /// The group served at `/`. Cheap.
    fn default_group(&self) -> Option<GroupId>;
    /// Facts of the binary. Cheap.
    fn client_version(&self) -> ClientVersion;
    /// This node's identity and where it listens for peers. Cheap.
    fn own(&self) -> PeerInfo;
    /// The connected peers, whatever their groups. Cheap.
    fn peers(&self) -> Vec<PeerInfo>;
    /// The `host:port` of every peer that the node dials, ascending. Cheap.
    fn configured_peers(&self) -> Vec<String>;
    /// Whether the p2p listener is up. Cheap.
    fn listening(&self) -> bool;
    /// How the node and its groups fare. Cheap.
    fn status(&self) -> NodeStatus;
    /// `None` if group administration is disabled. Cheap.
    fn lifecycle(&self) -> Option<&dyn GroupLifecycle>;
    /// The exchange of messages between applications. Cheap.
    fn amop(&self) -> &Arc<crate::amop::Amop>;
    /// Takes bundles from the operator, and returns those of peers whose digests it does not know.
    fn exchange_bundles(&self, _given: Vec<SignedBundle>, _known: &BTreeSet<B256>) -> BundleExchange {
        BundleExchange::default()
    }
}

/// One group of the node. `height` is always that of a committed block; state questions mean the state after it.
///
/// [`Self::height_of`], [`Self::transaction`] and [`Self::receipt`] fail, instead of returning `None`, if the hash may belong to a block that
/// this node lacks. A transaction that is in the pool, or was dropped from it lately, always gives `None`.
pub trait GroupBackend: Send + Sync {
    /// The group's immutable properties. Cheap.
    fn info(&self) -> &GroupInfo;
    /// The rules of its EVM. Cheap.
    fn fork(&self) -> Fork;
    /// The edition's hash. Cheap.
    fn hash_fn(&self) -> HashFn;
    /// Whether this node gets the group's blocks: as a sealer, as an observer, or where free nodes are allowed. Cheap.
    fn is_member(&self) -> bool {
        true
    }
    /// Whether `sdk_allowlist` is empty or has this key of a client's certificate. Cheap.
    fn allows(&self, _public_key: Option<&NodeId>) -> bool {
        true
    }
    /// `flow_control.limit_req` of the group. Cheap.
    fn requests_per_second(&self) -> Option<u32> {
        None
    }
    /// The grantees of the permission read after the last committed block. Cheap.
    fn readers(&self) -> Grantees;
    /// The last committed block. Cheap.
    fn head(&self) -> Head;
    /// The heights from which this node has each part of the ledger. Cheap.
    fn oldest(&self) -> Oldest {
        Oldest::default()
    }
    /// Fails with [`BackendError::Syncing`] while the node is joining or far behind. Call it before telling a client that a block above the
    /// head does not exist. Cheap.
    fn require_caught_up(&self) -> Result<(), BackendError> {
        Ok(())
    }
    /// The header of a block. Cheap.
    fn header(&self, height: u64) -> Result<Option<HeaderView>, BackendError>;
    /// The height of a committed block. Cheap.
    fn height_of(&self, hash: &B256) -> Result<Option<u64>, BackendError>;
    /// A block with its senders.
    fn block(&self, height: u64) -> Result<Option<BlockView>, BackendError>;
    /// The receipts of a block, in the order of its transactions.
    fn receipts(&self, height: u64) -> Result<Option<Arc<Vec<Receipt>>>, BackendError>;
    /// The certificate beside a block; none for block 0.
    fn certificate(&self, height: u64) -> Result<Option<CommitCertificate>, BackendError>;
    /// The sealers of a height, ascending.
    fn sealers_at(&self, height: u64) -> Result<Vec<NodeId>, BackendError>;
    /// The height of the block that has a transaction. Cheap: clients poll it.
    fn height_of_transaction(&self, hash: &B256) -> Result<Option<u64>, BackendError>;
    /// A mined transaction.
    fn transaction(&self, hash: &B256) -> Result<Option<MinedTransaction>, BackendError>;
    /// A mined transaction and its receipt.
    fn receipt(&self, hash: &B256) -> Result<Option<MinedReceipt>, BackendError>;
    /// The newest mined transactions that a search wants, as far as its limits allow.
    fn transactions(&self, search: &TransactionQuery, cancel: &Cancel) -> Result<TransactionPage, BackendError>;
    /// The events that pass, in order, of as many whole blocks as the search's limits allow.
    fn logs(&self, search: &LogQuery, cancel: &Cancel) -> Result<LogPage, BackendError>;
    /// The events that pass in one block from a cursor on, and the cursor after them. They are limited like [`LogQuery::limit`], but
    /// the first is taken whatever its size.
    fn block_logs(
        &self,
        from: LogCursor,
        filter: &LogFilter,
        results: usize,
    ) -> Result<(Vec<LogEntry>, LogCursor), BackendError>;

    /// An account; none when it does not exist. Cheap.
    fn account(&self, address: &Address, height: u64) -> Result<Option<Account>, BackendError>;
    /// A storage slot. Cheap.
    fn storage(&self, address: &Address, slot: &U256, height: u64) -> Result<U256, BackendError>;
    /// The code of an account, empty without.
    fn code(&self, address: &Address, height: u64) -> Result<Bytes, BackendError>;
    /// The EIP-1186 proof; [`BackendError::Unsupported`] where the state is no trie.
    fn proof(&self, address: &Address, slots: &[U256], height: u64) -> Result<AccountProof, BackendError>;

    /// Runs a call on the state after a block, in that block's environment, and forgets its changes.
    fn call(&self, request: &CallRequest, context: &CallContext) -> Result<CallOutcome, BackendError>;
    /// The least gas with which a call succeeds.
    fn estimate(&self, request: &CallRequest, context: &CallContext) -> Result<EstimateOutcome, BackendError>;
    /// The accounts and slots a call touches, and its outcome with that list.
    fn access_list(&self, request: &CallRequest, context: &CallContext) -> Result<AccessListOutcome, BackendError>;
    /// Runs blocks of calls after the block of `context`, whose overrides are not used, and forgets their changes.
    fn simulate(&self, asked: &Simulation, context: &CallContext) -> Result<SimulationOutcome, BackendError>;

    /// Runs a block again and traces its transactions, or only the one with this index. Each trace is beside its transaction's hash.
    fn trace_block(
        &self,
        height: u64,
        only: Option<usize>,
        options: &TraceOptions,
        cancel: &Cancel,
    ) -> Result<Vec<(B256, GethTrace)>, TraceError>;
    /// Traces what [`Self::call`] runs.
    fn trace_call(
        &self,
        request: &CallRequest,
        context: &CallContext,
        options: &TraceOptions,
    ) -> Result<GethTrace, TraceError>;

    /// Hands raw transactions to the pool, all of one request body at once.
    /// Answers in the order given, once each is in the pool or refused. A hash promises nothing about inclusion. Clients with different
    /// numbers take turns.
    fn submit(&self, client: u64, transactions: Vec<Bytes>) -> Vec<Result<B256, SubmitError>>;
    /// A transaction of the pool; visible as soon as [`Self::submit`] returned its hash. Cheap.
    fn pending_transaction(&self, hash: &B256) -> Option<RecoveredTransaction>;
    /// The reason, if the pool dropped this transaction lately. Cheap.
    fn dropped(&self, _hash: &B256) -> Option<Dropped> {
        None
    }
    /// The nonce after an account's transactions in the pool, its state nonce without any. Cheap.
    fn pending_nonce(&self, address: &Address) -> Result<u64, BackendError>;
    /// How much is in the pool. Cheap.
    fn pool_status(&self) -> PoolStatus;
    /// The pooled transactions of one sender or of all, at most `limit` per list.
    fn pool_content(&self, sender: Option<&Address>, limit: usize) -> PoolContent;

    /// Subscribes to future events. A lagging receiver loses the oldest and must read the chain instead.
    fn events(&self) -> broadcast::Receiver<GroupEvent>;

    /// The consensus as this node sees it. Cheap.
    fn consensus_status(&self) -> ConsensusStatus;
    /// The block sync as this node sees it. Cheap.
    fn sync_status(&self) -> SyncStatus;
    /// The sealers of the next block, ascending. Cheap.
    fn sealers(&self) -> Vec<NodeId>;
    /// The observers, ascending. Cheap.
    fn observers(&self) -> Vec<NodeId>;
    /// The connected members of the group, without this node. Cheap.
    fn group_peers(&self) -> Vec<NodeId>;
    /// Transactions since block 0. Cheap.
    fn totals(&self) -> Totals;
    /// The value in force of a system configuration key; none for a key the ledger does not know. Cheap.
    fn system_config(&self, key: &str) -> Result<Option<String>, BackendError>;
}
