//! The part of a session that only HTTP and WebSocket have.

use althing_types::GroupId;
use tokio_util::task::AbortOnDropHandle;

use crate::eth::MissedHeads;

/// The properties of an HTTP request, or of the WebSocket that it opened.
pub(crate) struct Transport {
    /// The group that the URL path selects, or `None` for `/`.
    pub(crate) path: Option<GroupId>,
    /// Whether the headers suggest that the client is ethers.js, which caches responses.
    pub(crate) may_cache: bool,
    pub(crate) websocket: Option<WebSocket>,
}

/// The state that a WebSocket connection keeps for its subscriptions.
pub(crate) struct WebSocket {
    /// The blocks that were committed while the client waited for a receipt, to replay if it then subscribes to
    /// `newHeads`.
    pub(crate) missed_heads: MissedHeads,
    /// A lock that is held while a subscription is accepted. jsonrpsee sends the id before registering it, so an
    /// immediate `eth_unsubscribe` must wait for this lock to find it.
    pub(crate) accepting: tokio::sync::Mutex<()>,
    /// The task that closes the connection when its bearer token is no longer valid.
    pub(crate) _token_watch: Option<AbortOnDropHandle<()>>,
}
