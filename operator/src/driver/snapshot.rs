//! The state of a namespace at one moment, with the plan that follows from it.

use std::collections::BTreeMap;

use althing_planner::plan::{Identity, NamespacePlan, Observed, Placement};
use jiff::Timestamp;

use crate::cache::NamespaceObjects;
use crate::diff::LiveChildren;
use crate::lower::LiveValues;
use crate::observe::CachedManifests;
use crate::secrets::{KeyLocation, SecretContents};

/// The state of a namespace at one moment and the plan computed from it. A reconciliation takes a new snapshot after
/// each set of writes.
pub(super) struct NamespaceSnapshot {
    pub(super) objects: NamespaceObjects,
    /// The namespace's manifests as they are in effect. For example, an invalid spec is replaced by the last accepted
    /// one.
    pub(super) cached: CachedManifests,
    pub(super) state: ObservedState,
    pub(super) plan: NamespacePlan,
    /// Whether running nodes have not been polled since the operator started. Existing statuses are then more accurate than new ones.
    pub(super) awaits_first_poll: bool,
    pub(super) now: Timestamp,
}

/// The observed state of the objects that manifests refer to.
pub(super) struct ObservedState {
    pub(super) contents: SecretContents,
    pub(super) locations: BTreeMap<Identity, KeyLocation>,
    pub(super) observed: Observed,
    pub(super) live: LiveChildren,
    pub(super) live_values: LiveValues,
    pub(super) placement: Placement,
}
