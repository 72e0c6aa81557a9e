//! The place of a node's ledgers.

use kube_derive::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The place of the node's ledgers: a volume, or a database server (a store) and a disposable copy on the local disk.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("!has(self.engine) || self.engine == 'RocksDB' || has(self.connection)")
        .message("spec.storage.engine: PostgreSQL and MongoDB need spec.storage.connection.secretName, a Secret with the key uri"),
    validation = Rule::new("!has(self.retention) || !has(self.connection)")
        .message("spec.storage.retention: a store keeps all blocks; remove the retention, and limit the local copy with spec.storage.localBlocks")
)]
#[serde(rename_all = "camelCase")]
pub struct NodeStorage {
    /// The size of the volume, such as `20Gi`; `10Gi` by default. It can be increased but not decreased. With a store, the limit of the local
    /// copy, which applies from the next pod on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        regex(pattern = "^[0-9]{1,15}(Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$")
    )]
    pub size: Option<String>,
    /// The storage class of the volume. Defaults to the cluster's default class. An existing volume keeps its class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// The storage engine. Defaults to `RocksDB`. A change causes a rolling restart, and each group is down on this node until its
    /// ledger is copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<StorageEngine>,
    /// The store. With `RocksDB`, the ledgers move out of it; remove the field when `status.store.phase` is `MovedOut`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<StoreConnection>,
    /// With a store, the number of newest blocks of each group that the local disk keeps. Defaults to 10000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 16, max = 1_000_000_000))]
    pub local_blocks: Option<i64>,
    /// How often the store was restored from a backup. Raise it by one before the node uses a restored store: the node then treats its vote
    /// log as lost. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    pub restored: Option<i64>,
    /// Makes the node an archive node, which keeps all blocks, receipts and states, and rebuilds them on an empty disk. It cannot have a
    /// retention. Overrides `storage.archive` in the `spec.local.settings` of its groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<bool>,
    /// How much of each ledger's past the node keeps. Defaults to everything. Overrides `retention.*` in the `spec.local.settings` of its groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention: Option<Retention>,
    /// Whether the node indexes the transactions of new blocks by sender and recipient. Overrides `storage.index_accounts` in the
    /// `spec.local.settings` of its groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_accounts: Option<bool>,
}

/// The blocks whose transactions, receipts and states a node keeps. With both limits, the longer one applies. With neither, it keeps everything.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The number of newest blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1_000, max = 1_000_000_000))]
    pub blocks: Option<i64>,
    /// The days before the newest block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 36_500))]
    pub days: Option<i32>,
    /// How many members without a retention must have a block before the node drops it. One of the own agency with a store is always enough.
    /// With 0, blocks may be lost to all members. Defaults to 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 256))]
    pub copies: Option<i32>,
}

/// The database in which a node stores its ledgers. Defaults to `RocksDB`.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorageEngine {
    /// RocksDB, one database per group.
    RocksDB,
    /// A PostgreSQL server, or one that speaks its protocol.
    PostgreSQL,
    /// A replica set or a sharded cluster of MongoDB.
    MongoDB,
}

/// The Secrets with which a node reaches its store. With `RocksDB`, the ledgers move out of that store.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "camelCase")]
pub struct StoreConnection {
    /// The Secret whose key `uri` holds the address, with user and password. On Kubernetes it needs the label `althing.dev/store-of`, whose
    /// value is the name of the Node. `althing up` reads it from the manifests. An optional key `client.pem` holds a client certificate and its key.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: String,
    /// The Secret whose key `ca.crt` holds the certificates against which the server's is verified. Defaults to `secretName`, which need not
    /// have that key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub ca_secret_name: Option<String>,
}

/// The key under which a node encrypts the ledgers and vote logs on its disk.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct NodeEncryption {
    /// The Secret with the wrapping key: either `key`, 64 hex digits, and during a rotation `previous`; or `vault`, the URL of a transit
    /// key, with `token` and optionally `ca.crt`. On Kubernetes it needs the label `althing.dev/secret-of`, whose value is the name of the
    /// Node or of its Agency. `althing up` reads it from the manifests.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: String,
}

/// The node's relation to its store. It is kept while the node does not answer.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeStoreStatus {
    /// The engine of the store, if the operator has seen it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<StorageEngine>,
    pub phase: StorePhase,
}

/// `MovingIn` and `MovingOut`: both volume and store are needed. `Stored`: the store suffices. `MovedOut`: the volume suffices.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorePhase {
    /// The ledgers are copied into the store.
    MovingIn,
    /// The store holds the ledger and the vote log of every group.
    Stored,
    /// The ledgers are copied out of the store.
    MovingOut,
    /// The volume holds everything again.
    MovedOut,
}
