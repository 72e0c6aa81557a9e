//! Watches the API server and caches the objects, in one map per namespace, so that a reconciliation reads a consistent
//! snapshot.
//!
//! `watch` starts a `reflector` for each kind, which copies the events of a `list_watch` into the `store` and enqueues
//! the changed namespaces. `item`, `warning`, `machine` and `karpenter` define what is cached. `stall` detects a
//! watch that cannot get past an event.
//!
//! Invariants:
//!
//! - The cache holds no private keys, because only the metadata of Secrets is watched.
//! - An older version of an object never replaces a newer one, so a lagging watch does not hide the operator's writes.
//! - A warning that a pod could not be created is dropped once the pod appears.

mod item;
mod karpenter;
mod list_watch;
mod machine;
mod reflector;
mod stall;
mod store;
mod warning;
mod watch;

pub(crate) use item::STEADY_RUN;
pub use item::{
    Entry, Item, Kind, LogicalTime, NamespaceObjects, ObservedPod, ObservedStatefulSet, SecretMetadata, child_entry,
};
pub use list_watch::StoreRestored;
pub use machine::ObservedMachine;
pub use store::ObjectCache;
pub use warning::{WarningEvent, WarningKind, warning};
pub use watch::{WatchOptions, Watches, start};
