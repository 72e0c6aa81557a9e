//! The context in which RPC handlers run: the server's shared state (`ListenerContext`), one client's connection
//! (`Session`), and one request (`Call`).

use std::hash::{BuildHasher as _, RandomState};
use std::net::SocketAddr;
use std::sync::Arc;

use althing_tokens::Authenticator;
use althing_types::rpc_code::{INTERNAL, NOT_FOUND, UNAVAILABLE};
use althing_types::{B256, GroupId};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::audit::quotas::AccessQuotas;
use crate::backend::{Cancel, GroupBackend, GroupUnavailable, NodeBackend};
use crate::client::Access;
use crate::error::RpcError;
use crate::eth::{FilterStore, NonceQueries, ReceiptWaits};
use crate::http::transport::{Transport, WebSocket};
use crate::limits::Limits;
use crate::limits::decode_queue::DecodeQueues;
use crate::limits::flow_control::FlowControl;
use crate::limits::permits::{ClientId, PermitPool};
use crate::limits::request_limit::RequestRates;
use crate::limits::response_budget::Account;
use crate::limits::unread::ClientBacklogs;
use crate::metrics::Metrics;
use crate::proof_trees::ProofTrees;
use crate::response_writer::ResponseWriter;
use crate::token::AdminToken;
use crate::types::{Arguments, check_shape};

/// A handler's return value: the result as serialised JSON, or an error.
pub(crate) type Answer = Result<Box<RawValue>, RpcError>;

/// State common to all connections of the RPC server.
pub(crate) struct ListenerContext {
    pub(crate) node: Arc<dyn NodeBackend>,
    /// The server's limits on size, time and concurrency.
    pub(crate) limits: Limits,
    /// The bearer token that authorises administrators on a loopback port.
    pub(crate) token: AdminToken,
    /// Checks the bearer tokens of applications and people.
    pub(crate) tokens: Arc<Authenticator>,
    /// The hash of the password that every HTTP request must present, if there is one.
    pub(crate) password_hash: Option<althing_types::B256>,
    /// The quotas of the access log, or `None` if that log is disabled.
    pub(crate) access_quotas: Option<Arc<AccessQuotas>>,
    pub(crate) filters: FilterStore,
    /// The requests that are waiting for the receipts of pending transactions.
    pub(crate) receipt_waits: ReceiptWaits,
    /// The cache of Merkle trees for FISCO's transaction and receipt proofs.
    pub(crate) proof_trees: ProofTrees,
    /// The accounts whose nonces were queried recently, by which ethers.js is recognised.
    pub(crate) nonce_queries: NonceQueries,
    /// Limits the concurrent calls, gas estimates, log searches and proofs.
    pub(crate) computations: PermitPool,
    /// Limits the concurrent traces. They have their own pool, so that they never delay an `eth_call`.
    pub(crate) traces: PermitPool,
    /// Limits the concurrent reads of blocks, transactions, receipts and code.
    pub(crate) reads: PermitPool,
    /// Limits the concurrent submissions to transaction pools.
    pub(crate) submissions: PermitPool,
    /// The memory budget for large request bodies.
    pub(crate) bodies: PermitPool,
    /// Limits the number of WebSocket subscriptions and channel event filters.
    pub(crate) subscriptions: PermitPool,
    /// The token buckets of the request rate limit, `flow_control.limit_req`.
    pub(crate) request_rates: RequestRates,
    /// The memory budgets for responses and for AMOP messages that have not been sent yet.
    pub(crate) unread: ClientBacklogs,
    /// The queues in which clients take turns to have their requests decoded.
    pub(crate) decode_queues: DecodeQueues,
    /// Hashes client identities into the numbers that the transaction pool uses. Peers see these numbers, so the random
    /// key hides the clients' addresses.
    pub(crate) client_hasher: RandomState,
    /// The server's Prometheus metrics.
    pub(crate) metrics: Metrics,
}

/// The identity, access level and connection state of the client that sent a request.
pub(crate) struct Session {
    pub(crate) context: Arc<ListenerContext>,
    /// The number that identifies the connection within this server.
    pub(crate) connection: u64,
    /// The identity to which per-client limits are charged.
    pub(crate) client_id: ClientId,
    /// The address from which the client has connected, for the audit log.
    pub(crate) peer: Option<SocketAddr>,
    pub(crate) access: Access,
    /// The connection's back-pressure state, through which it can also be closed.
    pub(crate) flow: Arc<FlowControl>,
    /// The connection's account in the node's memory budget for responses.
    pub(crate) account: Arc<Account>,
    /// The details of an HTTP or WebSocket request, or `None` on a FISCO SDK connection.
    pub(crate) transport: Option<Transport>,
}

impl Session {
    /// Returns the group for Ethereum's methods: the one in the URL path, or the default group. It is looked up on each
    /// call, because groups start and stop.
    pub(crate) fn group(&self) -> Result<Arc<dyn GroupBackend>, RpcError> {
        self.group_of(self.group_id()?)
            .map_err(|why| self.explain(why, RpcError::from))
    }

    /// Returns the group `id` if it is running and this client may read it. If the node is not a member, only
    /// administrators may read its outdated ledger, from which the operator learns that the node has left.
    pub(crate) fn group_of(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        let group = self.context.node.group(id)?;
        self.access.authorize(&*group)?;
        if group.is_member() || self.access.is_administrator() {
            Ok(group)
        } else {
            Err(GroupUnavailable::NotMember(id))
        }
    }

    /// Returns a group like [`Self::group_of`], but also while the node is still syncing and its ledger does not list
    /// it as a member yet. Used by the methods that report sync progress.
    pub(crate) fn group_even_if_joining(&self, id: GroupId) -> Result<Arc<dyn GroupBackend>, GroupUnavailable> {
        self.group_of(id).or_else(|why| self.joining(why).ok_or(why))
    }

    /// Converts a failure of [`Self::group_of`] to an RPC error with `convert`. If the node is still joining, the
    /// message also names other nodes to ask.
    pub(crate) fn explain(&self, why: GroupUnavailable, convert: fn(GroupUnavailable) -> RpcError) -> RpcError {
        let mut error = convert(why);
        if let Some(Err(syncing)) = self.joining(why).map(|group| group.require_caught_up()) {
            error.message = format!("{why} ({syncing})");
        }
        error
    }

    /// Returns the group that the error `why` names, if this node is still joining it: the error is `NotMember`, and
    /// the node is syncing the group's blocks.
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

    /// Returns the id of the group in the URL path, or else of the default group. Fails if there is neither.
    pub(crate) fn group_id(&self) -> Result<GroupId, RpcError> {
        let path = self.transport.as_ref().and_then(|transport| transport.path);
        path.or_else(|| self.context.node.default_group())
            .ok_or_else(|| RpcError::new(NOT_FOUND, "this node has no default group; ask at /group/<id>"))
    }

    /// Returns whether the headers suggest that the client is ethers.js, which caches responses.
    pub(crate) fn may_cache(&self) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.may_cache)
    }

    /// Returns the connection's subscription state, or `None` if it is not a WebSocket.
    pub(crate) fn websocket(&self) -> Option<&WebSocket> {
        self.transport.as_ref()?.websocket.as_ref()
    }

    /// Returns an anonymous number for the client, which is stable for as long as the server runs.
    pub(crate) fn client_number(&self) -> u64 {
        self.context.client_hasher.hash_one(&self.client_id)
    }

    /// Creates the error for a request that missed its deadline.
    pub(crate) fn timed_out(&self) -> RpcError {
        let seconds = self.limits().request_timeout.as_secs_f64();
        RpcError {
            is_timeout: true,
            ..RpcError::new(UNAVAILABLE, format!("request timed out after {seconds} s"))
        }
    }

    /// Creates the writer for one response or batch on this connection.
    pub(crate) fn writer(&self) -> Arc<ResponseWriter> {
        ResponseWriter::new(&self.account, self.limits().response_bytes)
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.context.limits
    }
}

/// One JSON-RPC request as a handler receives it.
pub(crate) struct Call<'a> {
    /// The session of the client that sent the request.
    pub(crate) session: &'a Session,
    /// The request's positional parameters.
    pub(crate) arguments: Arguments<'a>,
    /// The flag that is set when the request times out or is dropped.
    pub(crate) cancel: Cancel,
    /// The writer of the response or batch that the result becomes part of.
    pub(crate) writer: Arc<ResponseWriter>,
}

impl<'a> Call<'a> {
    /// Creates a call with a writer of its own. See [`Self::with_writer`].
    pub(crate) fn new(session: &'a Session, raw: Option<&'a str>, cancel: Cancel) -> Result<Self, RpcError> {
        Self::with_writer(session, raw, cancel, session.writer())
    }

    /// Creates a call from the raw JSON parameters. Fails if they are not an array, nest too deeply or have too many
    /// values.
    pub(crate) fn with_writer(
        session: &'a Session,
        raw: Option<&'a str>,
        cancel: Cancel,
        writer: Arc<ResponseWriter>,
    ) -> Result<Self, RpcError> {
        check_shape(raw.unwrap_or_default(), session.limits())?;
        Ok(Self {
            session,
            arguments: Arguments::parse(raw)?,
            cancel,
            writer,
        })
    }

    /// Returns the group in the URL path, or the default group. See [`Session::group`].
    pub(crate) fn group(&self) -> Result<Arc<dyn GroupBackend>, RpcError> {
        self.session.group()
    }

    /// Returns the server's limits.
    pub(crate) fn limits(&self) -> &Limits {
        self.session.limits()
    }

    /// Serialises `value` as the result of this call. Fails if it exceeds the response size limit.
    ///
    /// It also fails if the node has no memory for the result now. A handler on a blocking thread is then run again
    /// later, so it must change nothing before this has succeeded.
    pub(crate) fn answer(&self, value: &(impl Serialize + ?Sized)) -> Answer {
        self.writer.write(value)
    }
}

/// Serialises a transaction's hash as the result of its submission. Unlike [`Call::answer`], this cannot fail for lack
/// of memory.
pub(crate) fn hash_answer(hash: &B256) -> Answer {
    serde_json::value::to_raw_value(hash).map_err(|e| RpcError::new(INTERNAL, format!("serialise the result: {e}")))
}
