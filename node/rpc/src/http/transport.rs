//! The part of a session that only HTTP and WebSocket have.

use althing_types::GroupId;

use crate::eth::MissedHeads;

/// The properties of an HTTP request, or of the WebSocket that it opened.
pub(crate) struct Transport {
    /// The group of the path; none for `/`.
    pub(crate) path: Option<GroupId>,
    /// Whether the client may be ethers, by its headers.
    pub(crate) may_cache: bool,
    pub(crate) websocket: Option<WebSocket>,
}

/// The state behind a connection's subscriptions.
pub(crate) struct WebSocket {
    /// Blocks that came while it waited for receipts.
    pub(crate) missed_heads: MissedHeads,
    /// Held while a subscription is accepted. The library sends the id before it registers it, and would not find it for a quick
    /// `eth_unsubscribe`.
    pub(crate) accepting: tokio::sync::Mutex<()>,
}
