//! Converts between planned statuses and those stored by the API server. Pure.
//!
//! ```text
//! ObjectStatus ──body──▶ status subresource (server-side apply)
//!      ▲                          │
//!      └───────── read ───────────┘   tolerant: what cannot be read is left out
//! ```
//!
//! Invariants:
//! - An unchanged status is not written: times are compared to the second, conditions by type.
//! - Invalid data that others wrote into a status never breaks a plan: unknown conditions and malformed nodeIDs or names are ignored.

mod read;
mod write;

use serde_json::{Value, json};

pub use read::{read, read_all};

use crate::health::status::{ObjectRef, ObjectStatus};
use crate::manifest::NamespaceManifests;

/// A pending update of one object's status subresource.
#[derive(Clone, Debug, PartialEq)]
pub struct StatusWrite {
    pub object: ObjectRef,
    /// The body for server-side apply of the status subresource.
    pub body: Value,
}

/// Copies statuses into their manifests for callers that read both. Values that the kind's schema would refuse are omitted.
pub fn attach(manifests: &mut NamespaceManifests, statuses: &[ObjectStatus]) {
    for status in statuses {
        if let Some(object) = manifests.get_mut(&status.object) {
            object.set_status(write::status(status, None));
        }
    }
}

/// Returns an update for each of `statuses` that differs from the stored status, in the given order. Objects that no
/// longer exist are skipped.
pub fn outdated(manifests: &NamespaceManifests, statuses: &[ObjectStatus]) -> Vec<StatusWrite> {
    let outdated = statuses.iter().filter(|status| !is_current(manifests, status));
    let write = |status: &ObjectStatus| {
        Some(StatusWrite {
            object: status.object.clone(),
            body: status_body(status, manifests.metadata(&status.object)?.generation),
        })
    };
    outdated.filter_map(write).collect()
}

/// Returns whether `status` needs no writing: the object already has it for its current generation, or no longer
/// exists.
pub fn is_current(manifests: &NamespaceManifests, status: &ObjectStatus) -> bool {
    manifests.get(&status.object).is_none_or(|object| {
        // Compare only the condition types that this operator writes, in its order. Others belong to other controllers.
        let mut conditions = object.conditions().to_vec();
        conditions.retain(|condition| read::condition_type(&condition.type_).is_some());
        conditions.sort_by_key(|condition| read::condition_type(&condition.type_));
        write::status(status, object.metadata().generation) == object.status_with(conditions)
    })
}

/// Builds the server-side apply body that writes `status`, with `generation` as its `observedGeneration`.
pub fn status_body(status: &ObjectStatus, generation: Option<i64>) -> Value {
    json!({
        "apiVersion": althing_crds::API_VERSION,
        "kind": status.object.kind(),
        "metadata": { "name": status.object.name() },
        "status": write::status(status, generation),
    })
}
