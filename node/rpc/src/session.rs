//! A handler's context: the node, the group of the path, the connection and the parameters.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;

use althing_types::GroupId;
use althing_types::rpc_code::{INTERNAL, NOT_FOUND, UNAVAILABLE};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::backend::{Cancel, GroupBackend, GroupUnavailable, NodeBackend};
use crate::client::Access;
use crate::error::RpcError;
use crate::eth::{FilterStore, NonceQueries, ReceiptWaits};
use crate::fisco::proof_trees::ProofTrees;
use crate::http::origins::Origins;
use crate::http::transport::{Transport, WebSocket};
use crate::limits::Limits;
use crate::limits::decode_queue::DecodeQueues;
use crate::limits::flow_control::FlowControl;
use crate::limits::permits::{ClientId, PermitPool};
use crate::limits::request_limit::RequestRates;
use crate::limits::unread::ClientBacklogs;
use crate::metrics::Metrics;
use crate::result_buffer::ResultBuffers;
use crate::token::AdminToken;
use crate::types::{Arguments, check_shape};

/// A result, already JSON.
pub(crate) type Answer = Result<Box<RawValue>, RpcError>;

/// State common to all connections of a listener.
pub(crate) struct ListenerContext {
    pub(crate) node: Arc<dyn NodeBackend>,
    /// The bounds.
    pub(crate) limits: Limits,
    /// Which web pages may ask.
    pub(crate) origins: Origins,
    /// The secret of local administrators.
    pub(crate) token: AdminToken,
    pub(crate) filters: FilterStore,
    /// Requests for receipts that are about to exist.
    pub(crate) receipt_waits: ReceiptWaits,
    /// The trees behind FISCO's proofs.
    pub(crate) proof_trees: ProofTrees,
    /// Accounts whose nonces were queried recently.
    pub(crate) nonce_queries: NonceQueries,
    /// Permits for calls, estimates, searches and proofs.
    pub(crate) computations: PermitPool,
    /// Permits for traces, which therefore never make a call wait.
    pub(crate) traces: PermitPool,
    /// Permits for reads of blocks, transactions, receipts and code.
    pub(crate) reads: PermitPool,
    /// Permits for transactions on their way into a pool.
    pub(crate) submissions: PermitPool,
    /// Memory for the answers of batches under way.
    pub(crate) batches: PermitPool,
    /// Memory for long bodies of requests.
    pub(crate) bodies: PermitPool,
    /// Permits for subscriptions.
    pub(crate) subscriptions: PermitPool,
    /// The remaining allowance of `flow_control.limit_req`.
    pub(crate) request_rates: RequestRates,
    /// Answers that clients have not taken yet.
    pub(crate) unread: ClientBacklogs,
    /// The buffers in which results are written.
    pub(crate) results: ResultBuffers,
    /// The order in which requests are decoded.
    pub(crate) decode_queues: DecodeQueues,
    /// Numbers the clients for the pool. Peers see these numbers, so the random key hides the addresses.
    pub(crate) client_hasher: RandomState,
    /// The counters.
    pub(crate) metrics: Metrics,
}

/// One client on one connection.
pub(crate) struct Session {
    pub(crate) context: Arc<ListenerContext>,
    /// The number of the connection.
    pub(crate) connection: u64,
    /// The client whose share is charged.
    pub(crate) client_id: ClientId,
    pub(crate) access: Access,
    /// The connection's backlog, and the means to end it.
    pub(crate) flow: Arc<FlowControl>,
    /// None on the channel.
    pub(crate) transport: Option<Transport>,
}

impl Session {
    /// The group that Ethereum's methods mean. Looked up each time: groups start and stop.
    pub(crate) fn group(&self) -> Result<Arc<dyn GroupBackend>, RpcError> {
        self.group_of(self.group_id()?)
            .map_err(|why| self.explain(why, RpcError::from))
    }

    /// A group that this client may ask. A node outside a group has old blocks only, which administrators may still read: an operator learns
    /// from them that its node has left.
    pub(crate) fn group_of(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        let group = self.context.node.group(id)?;
        self.access.authorize(&*group)?;
        if group.is_member() || self.access.is_administrator() {
            Ok(group)
        } else {
            Err(GroupUnavailable::NotMember(id))
        }
    }

    /// Like [`Self::group_of`], for questions about the progress of a sync. A new member answers them although its ledger does not list it yet.
    pub(crate) fn group_even_if_joining(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        self.group_of(id).or_else(|why| self.joining(why).ok_or(why))
    }

    /// Converts a refusal of [`Self::group_of`] to an error. A node that is still joining adds which nodes to ask.
    pub(crate) fn explain(&self, why: GroupUnavailable, convert: fn(GroupUnavailable) -> RpcError) -> RpcError {
        let mut error = convert(why);
        if let Some(Err(syncing)) = self.joining(why).map(|group| group.require_caught_up()) {
            error.message = format!("{why} ({syncing})");
        }
        error
    }

    /// Returns the refused group if it is syncing, and the only obstacle is that its ledger does not list this node.
    fn joining(&self, why: GroupUnavailable) -> Option<Arc<dyn GroupBackend>> {
        let GroupUnavailable::NotMember(id) = why else {
            return None;
        };
        self.context
            .node
            .group(id)
            .ok()
            .filter(|group| group.sync_status().syncing)
    }

    /// The id of the group that Ethereum's methods mean.
    pub(crate) fn group_id(&self) -> Result<GroupId, RpcError> {
        let path = self.transport.as_ref().and_then(|transport| transport.path);
        path.or_else(|| self.context.node.default_group())
            .ok_or_else(|| RpcError::new(NOT_FOUND, "this node has no default group; ask at /group/<id>"))
    }

    /// Whether the client may be ethers, by its headers.
    pub(crate) fn may_cache(&self) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.may_cache)
    }

    /// None where the client cannot subscribe.
    pub(crate) fn websocket(&self) -> Option<&WebSocket> {
        self.transport.as_ref()?.websocket.as_ref()
    }

    /// The number of the client, which stays the same while the listener lives.
    pub(crate) fn client_number(&self) -> u64 {
        self.context.client_hasher.hash_one(&self.client_id)
    }

    /// The error of a request that missed its deadline.
    pub(crate) fn timed_out(&self) -> RpcError {
        let seconds = self.limits().request_timeout.as_secs_f64();
        RpcError {
            is_timeout: true,
            ..RpcError::new(UNAVAILABLE, format!("request timed out after {seconds} s"))
        }
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.context.limits
    }
}

/// One request.
pub(crate) struct Call<'a> {
    /// Its connection.
    pub(crate) session: &'a Session,
    /// Its parameters.
    pub(crate) arguments: Arguments<'a>,
    /// Set when the answer is no longer needed.
    pub(crate) cancel: Cancel,
}

impl<'a> Call<'a> {
    /// Splits the parameters and holds them to the limits of their shape.
    pub(crate) fn new(session: &'a Session, raw: Option<&'a str>, cancel: Cancel) -> Result<Self, RpcError> {
        check_shape(raw.unwrap_or_default(), session.limits())?;
        Ok(Self {
            session,
            arguments: Arguments::parse(raw)?,
            cancel,
        })
    }

    /// [`Session::group`].
    pub(crate) fn group(&self) -> Result<Arc<dyn GroupBackend>, RpcError> {
        self.session.group()
    }

    /// [`Session::limits`].
    pub(crate) fn limits(&self) -> &Limits {
        self.session.limits()
    }

    /// The JSON of a result.
    pub(crate) fn answer(&self, value: &(impl Serialize + ?Sized)) -> Answer {
        let limit = self.limits().response_bytes as usize;
        self.session.context.results.write(value, limit)
    }
}

/// The JSON of a value.
pub(crate) fn json(value: &(impl Serialize + ?Sized)) -> Answer {
    serde_json::value::to_raw_value(value).map_err(|e| RpcError::new(INTERNAL, format!("serialise the result: {e}")))
}
