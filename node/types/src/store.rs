//! The file names and status of a *store*: an external database that holds a group's ledger and vote log. The node, the
//! operator and the command lines share them.

use serde::{Deserialize, Serialize};

/// The name of the file with the database's URI, including user and password. It is in the `[storage] connection`
/// folder, and is also the key in the Kubernetes Secret.
pub const URI_FILE: &str = "uri";
/// The name of an optional PEM file, beside [`URI_FILE`], with the CA certificates that verify the database server.
pub const CA_FILE: &str = "ca.crt";
/// The name of an optional PEM file, beside [`URI_FILE`], with the node's TLS client certificate and private key.
pub const CLIENT_FILE: &str = "client.pem";

/// The end of the message with which the node and `althing up` refuse MongoDB. It follows the name of the node's program.
pub const BUILT_WITHOUT_MONGODB: &str = "was built without MongoDB; use the program or image of a release, or build it with \
    `cargo build --locked -p althing-node --features mongodb`";

/// The status of a group's external database as one node sees it. `althing_status` reports it as `stores.<group>`, even
/// before the group has started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoreStatus {
    /// The database engine: `postgresql` or `mongodb`.
    pub engine: String,
    /// The database's hosts and ports, without credentials.
    pub address: String,
    /// Identifies the database server regardless of its address, so that nodes which depend on the same server can be
    /// detected. `None` before the first connection.
    pub server_id: Option<String>,
    pub state: StoreState,
    /// The progress from 0 to 100 while the ledger is being copied to or from the database, otherwise `None`.
    pub percent: Option<u8>,
    /// A human-readable description of the current fault and how to fix it, if any.
    pub message: Option<String>,
}

/// The state of a node's use of its external database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum StoreState {
    /// The database is healthy, and holds the ledger and the vote log.
    Ready,
    /// The database works, but writes take a significant part of a consensus round.
    Slow,
    /// The node is building its local copy from the database. The group has not started.
    TakingOver,
    /// The ledger is being copied from the disk into the database. The group has not started, and the disk is still
    /// needed.
    MovingIn,
    /// The ledger is being moved from the database to the local disk. The group has not started, and the database is
    /// still needed.
    MovingOut,
    /// The ledger has been moved back to the local disk, and the database connection can be removed.
    MovedOut,
    /// The database server does not respond, or is full.
    Unreachable,
    /// The database rejects the credentials, or the node rejects the database's settings or contents.
    Refused,
    /// Another process has taken ownership of the database, so this node no longer writes to it.
    Fenced,
}
