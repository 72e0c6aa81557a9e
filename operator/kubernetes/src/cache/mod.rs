//! The cache of watched objects: one map per namespace, so that a reconciliation reads a consistent snapshot.
//!
//! Invariants: it holds no private keys (Secrets are watched as metadata); an older version of an object never replaces a newer one, so a
//! lagging watch does not hide the operator's writes; warnings about a pod are dropped once the pod appears.

mod budget;
mod item;
mod karpenter;
mod list_throttle;
mod list_watch;
mod machine;
mod paging;
mod reflector;
mod stall;
mod store;
mod traffic;
mod warning;
mod watch;

pub use budget::{BudgetExceeded, MemoryBudget};
pub(crate) use item::STEADY_RUN;
pub use item::{
    Entry, Item, Kind, LogicalTime, NamespaceObjects, ObservedPod, ObservedStatefulSet, SecretMetadata, child_entry,
};
pub use list_watch::StoreRestored;
pub use machine::ObservedMachine;
pub use store::ObjectCache;
pub use warning::{WarningEvent, WarningKind, warning};
pub use watch::{WatchOptions, Watches, start};
