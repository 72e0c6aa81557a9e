//! Finds differences in immutable fields. The API server would reject every write that changes them, so they are
//! reported to the user instead.

use std::cmp::Ordering;

use althing_planner::quantity;
use serde_json::Value;

use crate::child::{Child, ChildKind};

const RECREATE: &str = "delete it, and it is made again";
const RECREATE_SET: &str = "delete it with --cascade=orphan, and it is made again around the running pod";
const RECORD: &str = "it is a record and is kept as it is; restore it from a backup if somebody replaced it";
const CLASS: &str = "the storage class and the modes of a volume cannot change; undo the change to the manifest, or move the data to a new node";
const SIZE: &str = "a volume never shrinks; restore the previous size in the manifest";

/// Returns the path of each immutable field in which `live` differs from the desired `child`, with advice for the user.
pub(super) fn conflicts(child: &Child, live: &Value) -> Vec<(String, &'static str)> {
    let desired = &child.body;
    match child.kind {
        ChildKind::StatefulSet => ["/spec/serviceName", "/spec/podManagementPolicy", "/spec/selector"]
            .into_iter()
            .filter(|field| differs(desired, live, field))
            .map(|field| (dotted(field), RECREATE_SET))
            .collect(),
        ChildKind::Service => service(desired, live),
        ChildKind::PersistentVolumeClaim => volume_claim(desired, live),
        ChildKind::ConfigMap => immutable_data(desired, live),
        ChildKind::Secret => {
            let other_type = differs(desired, live, "/type").then(|| ("type".to_owned(), RECREATE));
            other_type.into_iter().chain(immutable_data(desired, live)).collect()
        }
        ChildKind::RoleBinding if differs(desired, live, "/roleRef") => vec![("roleRef".to_owned(), RECREATE)],
        ChildKind::RoleBinding
        | ChildKind::ServiceAccount
        | ChildKind::NetworkPolicy
        | ChildKind::PodDisruptionBudget => vec![],
    }
}

fn differs(desired: &Value, live: &Value, field: &str) -> bool {
    desired
        .pointer(field)
        .is_some_and(|wanted| live.pointer(field) != Some(wanted))
}

fn dotted(pointer: &str) -> String {
    pointer.trim_start_matches('/').replace('/', ".")
}

/// Returns a conflict if a Service would change between headless and having a cluster IP, which Kubernetes does not
/// allow.
fn service(desired: &Value, live: &Value) -> Vec<(String, &'static str)> {
    let is_headless = |service: &Value| service.pointer("/spec/clusterIP").and_then(Value::as_str) == Some("None");
    if is_headless(desired) == is_headless(live) {
        vec![]
    } else {
        vec![("spec.clusterIP".to_owned(), RECREATE)]
    }
}

fn volume_claim(desired: &Value, live: &Value) -> Vec<(String, &'static str)> {
    let mut found: Vec<_> = ["/spec/accessModes", "/spec/storageClassName"]
        .into_iter()
        .filter(|field| differs(desired, live, field))
        .map(|field| (dotted(field), CLASS))
        .collect();
    let field = "/spec/resources/requests/storage";
    let size = |claim: &Value, field: &str| claim.pointer(field).and_then(Value::as_str).map(str::to_owned);
    // Compare with the volume's actual capacity if it is known, because a request that was never fulfilled may be
    // lowered. An unchanged request may be below the capacity, because providers round sizes up.
    let has = size(live, "/status/capacity/storage").or_else(|| size(live, field));
    if let (Some(wanted), Some(has)) = (size(desired, field), has)
        && quantity::compare(&wanted, &has) == Some(Ordering::Less)
        && size(live, field).is_none_or(|request| !quantity::is_same(&wanted, &request))
    {
        found.push((dotted(field), SIZE));
    }
    found
}

/// Returns a conflict if the live ConfigMap or Secret is immutable, and the desired one is mutable or has different
/// data.
fn immutable_data(desired: &Value, live: &Value) -> Vec<(String, &'static str)> {
    let is_immutable = |object: &Value| object.get("immutable").and_then(Value::as_bool) == Some(true);
    match (is_immutable(desired), is_immutable(live)) {
        (_, false) => vec![],
        // A third party made the object immutable, so later changes could not be applied.
        (false, true) => vec![("immutable".to_owned(), RECREATE)],
        (true, true) if desired.get("data") == live.get("data") => vec![],
        (true, true) => vec![("data".to_owned(), RECORD)],
    }
}
