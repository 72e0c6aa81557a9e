//! Converts between planned statuses and those stored by the API server. Pure.
//!
//! ```text
//! ObjectStatus ──body──▶ status subresource (server-side apply)
//!      ▲                          │
//!      └───────── read_* ─────────┘   tolerant: what cannot be read is left out
//! ```
//!
//! Invariants:
//! - An unchanged status is not written: times are compared to the second, conditions by type.
//! - Invalid data that others wrote into a status never breaks a plan: unknown conditions and malformed nodeIDs or names are ignored.

mod read;
mod write;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub use read::{read_agency, read_consortium, read_group, read_node};

use crate::manifest::NamespaceManifests;
use crate::status::{ObjectRef, ObjectStatus};

/// A status to write.
#[derive(Clone, Debug, PartialEq)]
pub struct StatusWrite {
    pub object: ObjectRef,
    /// The body for server-side apply of the status subresource.
    pub body: Value,
}

/// Copies statuses into their manifests for callers that read both. Values that the kind's schema would refuse are omitted.
pub fn attach(manifests: &mut NamespaceManifests, statuses: &[ObjectStatus]) {
    for status in statuses {
        let written = write::status(status, None);
        match &status.object {
            ObjectRef::Consortium(name) => put(manifests.consortiums.get_mut(name).map(|it| &mut it.status), written),
            ObjectRef::Agency(name) => put(manifests.agencies.get_mut(name).map(|it| &mut it.status), written),
            ObjectRef::Group(name) => put(manifests.groups.get_mut(name).map(|it| &mut it.status), written),
            ObjectRef::Node(name) => put(manifests.nodes.get_mut(name).map(|it| &mut it.status), written),
        }
    }
}

fn put<T: DeserializeOwned>(place: Option<&mut Option<T>>, written: Value) {
    if let Some(place) = place {
        *place = serde_json::from_value(written).ok();
    }
}

/// The statuses that say something else than what is written, in the order given. Objects that are gone have none.
pub fn outdated(manifests: &NamespaceManifests, statuses: &[ObjectStatus]) -> Vec<StatusWrite> {
    let outdated = statuses.iter().filter(|status| !is_current(manifests, status));
    let write = |status: &ObjectStatus| {
        Some(StatusWrite {
            object: status.object.clone(),
            body: status_body(status, LiveStatus::of(manifests, &status.object)?.generation),
        })
    };
    outdated.filter_map(write).collect()
}

/// Whether the object's status says this already, for the generation it has now.
pub fn is_current(manifests: &NamespaceManifests, status: &ObjectStatus) -> bool {
    let Some(live) = LiveStatus::of(manifests, &status.object) else {
        return true;
    };
    write::status(status, live.generation) == live.status
}

/// The body for server-side apply of an object's status, computed from this generation of its spec.
pub fn status_body(status: &ObjectStatus, generation: Option<i64>) -> Value {
    json!({
        "apiVersion": althing_crds::API_VERSION,
        "kind": status.object.kind(),
        "metadata": { "name": status.object.name() },
        "status": write::status(status, generation),
    })
}

/// An object's current status with normalised conditions, and the generation of its spec.
struct LiveStatus {
    generation: Option<i64>,
    status: Value,
}

impl LiveStatus {
    fn of(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<Self> {
        macro_rules! live {
            ($objects:ident, $name:expr) => {{
                let object = manifests.$objects.get($name)?;
                let mut status = object.status.clone().unwrap_or_default();
                normalize(&mut status.conditions);
                Self {
                    generation: object.metadata.generation,
                    status: value(&status),
                }
            }};
        }
        Some(match object {
            ObjectRef::Consortium(name) => live!(consortiums, name),
            ObjectRef::Agency(name) => live!(agencies, name),
            ObjectRef::Group(name) => live!(groups, name),
            ObjectRef::Node(name) => live!(nodes, name),
        })
    }
}

/// Conditions of types this operator knows, in the order it writes them: others are somebody else's.
fn normalize(conditions: &mut Vec<Condition>) {
    conditions.retain(|condition| read::condition_type(&condition.type_).is_some());
    conditions.sort_by_key(|condition| read::condition_type(&condition.type_));
}

/// A status as JSON. It is made of texts, numbers and times: writing it has no failure.
fn value(status: &impl Serialize) -> Value {
    serde_json::to_value(status).unwrap_or_default()
}
