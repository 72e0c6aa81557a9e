//! The storage settings of a Node: volume and external database.

use kube_derive::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A CEL rule that refuses a `maxSize` below the volume's first size. Malformed sizes have a message of their own.
const MAX_SIZE_COVERS_SIZE: &str = "!has(self.maxSize) || !isQuantity(self.maxSize) || (has(self.size) && !isQuantity(self.size)) \
    || quantity(self.maxSize).compareTo(quantity(has(self.size) ? self.size : '10Gi')) >= 0";

/// Where a node keeps its ledgers: on a volume, or in an external database with a disposable copy on the local disk.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[x_kube(
    validation = Rule::new("!has(self.engine) || self.engine == 'RocksDB' || has(self.connection)")
        .message("spec.storage.engine: PostgreSQL and MongoDB need spec.storage.connection.secretName, a Secret with the key uri"),
    validation = Rule::new(MAX_SIZE_COVERS_SIZE)
        .message("spec.storage.maxSize must be at least spec.storage.size (10Gi unless given): raise maxSize, or remove it")
)]
#[serde(rename_all = "camelCase")]
pub struct NodeStorage {
    /// The size of the volume, such as `20Gi`. Defaults to `10Gi`. It can be increased but not decreased. With an
    /// external database, it limits the local copy instead, and a change applies when the pod is next recreated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        transform = super::schemas::size
    )]
    pub size: Option<String>,
    /// The size up to which the operator enlarges the volume when it runs short of space, such as `200Gi`. It must be at
    /// least `size`. By default the volume grows only with `size`. It has no effect with an external database or with
    /// `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        transform = super::schemas::size
    )]
    pub max_size: Option<String>,
    /// The storage class of the volume. Defaults to the cluster's default class. An existing volume keeps its class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// The storage engine. Defaults to `RocksDB`. A change causes a rolling restart, and each group is down on this node until its
    /// ledger is copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "RocksDB"))]
    pub engine: Option<StorageEngine>,
    /// The connection to the external database. If it is set while `engine` is `RocksDB`, the node migrates its ledgers
    /// from the database to its volume; remove the field once `status.store.phase` is `MovedOut`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<StoreConnection>,
    /// The number of times that the external database was restored from a backup. Raise it by one before the node uses
    /// a restored database, so that the node treats its log of consensus votes as lost and does not vote twice.
    /// Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_000_000))]
    #[schemars(extend("default" = 0))]
    pub restored: Option<i64>,
}

/// The database in which a node stores its ledgers: `RocksDB` (the default) on its volume, or an external `PostgreSQL`
/// or `MongoDB` server. A change causes a rolling restart, and each group is down on this node until its ledger is
/// copied.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorageEngine {
    /// RocksDB, one database per group.
    RocksDB,
    /// A PostgreSQL server, or one that speaks its protocol.
    PostgreSQL,
    /// A replica set or a sharded cluster of MongoDB.
    MongoDB,
}

/// The Secrets with which a node connects to its external database.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "camelCase")]
pub struct StoreConnection {
    /// The name of the Secret whose key `uri` holds the database's connection URI, including user and password. The
    /// optional key `client.pem` holds a client certificate and its private key. On Kubernetes the Secret needs the
    /// label `althing.dev/secret-of` with the value `node.NAME`. `althing up` reads it from the manifests.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: String,
    /// The name of the Secret whose key `ca.crt` holds the CA certificates for verifying the database server. Defaults
    /// to `secretName`, in which `ca.crt` is optional.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub ca_secret_name: Option<String>,
}

/// The state of a node's migration to or from an external database. The last known state is kept while the node is
/// unreachable.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeStoreStatus {
    /// The engine of the external database, if the operator has observed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<StorageEngine>,
    pub phase: StorePhase,
}

/// Where the node's ledgers are. During `MovingIn` (to the external database) and `MovingOut` (back to the volume),
/// both the volume and the database are needed. With `Stored` the database holds everything, and with `MovedOut` the
/// volume does.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum StorePhase {
    /// The ledgers are being copied into the external database.
    MovingIn,
    /// The external database holds the ledger and the vote log of every group.
    Stored,
    /// The ledgers are being copied from the external database to the volume.
    MovingOut,
    /// The migration from the external database has finished, and the node's volume holds all its data again.
    MovedOut,
}
