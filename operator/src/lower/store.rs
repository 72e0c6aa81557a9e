//! Builds the parts of a pod that are specific to a node with an external database.
//!
//! The disk and the tolerations depend on the phase of the migration to the database. They are not part of
//! [`PodProcess`](super::PodProcess), so they cause no restart: a node that has migrated keeps running, and only its
//! next pod does without the persistent volume.

use althing_crds::v1alpha1::StorePhase;
use althing_planner::plan::DesiredStore;
use k8s_openapi::api::core::v1::{EmptyDirVolumeSource, ResourceRequirements, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

/// The taints that Kubernetes puts on a machine that has failed.
const FAILED: [&str; 2] = ["node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready"];
/// How long the pod of a node with an external database stays on a failed machine before it fails over. Kubernetes'
/// default of five minutes suits pods that could not start elsewhere.
const FAILED_SECONDS: i64 = 20;
/// The annotation that lists the `emptyDir` volumes which must not keep the Cluster Autoscaler from evicting a pod.
pub(super) const SAFE_TO_EVICT: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
const EPHEMERAL_STORAGE: &str = "ephemeral-storage";

/// Returns an `emptyDir` of the given size for a node whose ledgers are in an external database. Returns `None` if the
/// node needs a persistent volume.
pub(super) fn disposable_disk(store: Option<&DesiredStore>, size: &str) -> Option<EmptyDirVolumeSource> {
    is_stored(store).then(|| EmptyDirVolumeSource {
        size_limit: Some(Quantity(size.to_owned())),
        ..EmptyDirVolumeSource::default()
    })
}

/// Adds a request for `size` of ephemeral storage to `given` if the node's data volume is an `emptyDir`, which the
/// scheduler does not count by itself. A request or limit in the manifest takes precedence.
pub(super) fn resources(store: Option<&DesiredStore>, size: &str, given: ResourceRequirements) -> ResourceRequirements {
    if is_stored(store) {
        with_ephemeral_storage(given, size)
    } else {
        given
    }
}

/// Adds a request for `size` of ephemeral storage, unless `given` has a request or limit for it.
pub(crate) fn with_ephemeral_storage(mut given: ResourceRequirements, size: &str) -> ResourceRequirements {
    let is_given = given
        .requests
        .iter()
        .chain(&given.limits)
        .any(|it| it.contains_key(EPHEMERAL_STORAGE));
    if !is_given {
        let requests = given.requests.get_or_insert_default();
        requests.insert(EPHEMERAL_STORAGE.to_owned(), Quantity(size.to_owned()));
    }
    given
}

fn is_stored(store: Option<&DesiredStore>) -> bool {
    store.is_some_and(|store| store.phase == StorePhase::Stored)
}

/// Adds tolerations to `given` that make a node with an external database leave a failed machine after
/// `FAILED_SECONDS`. The manifest's own tolerations for the same taints take precedence.
pub(super) fn tolerations(store: Option<&DesiredStore>, given: Option<Vec<Toleration>>) -> Option<Vec<Toleration>> {
    if !is_stored(store) {
        return given;
    }
    let mut given = given.unwrap_or_default();
    for key in FAILED {
        if given.iter().all(|it| it.key.as_deref() != Some(key)) {
            given.push(Toleration {
                key: Some(key.to_owned()),
                operator: Some("Exists".to_owned()),
                effect: Some("NoExecute".to_owned()),
                toleration_seconds: Some(FAILED_SECONDS),
                value: None,
            });
        }
    }
    Some(given)
}
