//! The facts about a store that node, operator and command line share. A store is the database server that holds a group's ledger and
//! vote log.

use serde::{Deserialize, Serialize};

/// In the folder of `[storage] connection`, and as a key of its Secret: the address with user and password.
pub const URI_FILE: &str = "uri";
/// Optional, beside [`URI_FILE`]: the certificates (PEM) against which the server's is verified.
pub const CA_FILE: &str = "ca.crt";

/// A group's store as its node sees it: `stores.<group>` in the answer of `althing_status`, also for a group that has not started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoreStatus {
    /// `postgresql` or `mongodb`.
    pub engine: String,
    /// Hosts and ports, without credentials.
    pub address: String,
    /// Equal for nodes whose stores fail together, whatever address each uses; none before the first connection.
    pub server_id: Option<String>,
    pub state: StoreState,
    /// How much is copied, from 0 to 100, while that goes on.
    pub percent: Option<u8>,
    /// The fault and its remedy, in words.
    pub message: Option<String>,
}

/// The state of a node's relation to its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StoreState {
    /// The store holds ledger and vote log.
    Ready,
    /// As `Ready`, but writes take a good part of a round.
    Slow,
    /// The node builds its local copy from the store. The group has not started.
    TakingOver,
    /// The disk's ledger is copied into the store. The group has not started, and the disk is still needed.
    MovingIn,
    /// The node builds a whole ledger on its disk from the store, which is still needed. The group has not started.
    MovingOut,
    /// The local disk holds everything again, and the connection can be removed.
    MovedOut,
    /// The server does not answer, or is full.
    Unreachable,
    /// Credentials, settings or contents are not accepted.
    Refused,
    /// Another process has claimed the store.
    Fenced,
}
