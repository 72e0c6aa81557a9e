//! The parts of a pod whose node has a store.
//!
//! Disk and tolerations follow the phase, and are not among the pod's [`PodProcess`](super::PodProcess): a node that has moved in runs on,
//! and only its next pod leaves the volume behind.

use althing_crds::v1alpha1::StorePhase;
use althing_operator::plan::DesiredStore;
use k8s_openapi::api::core::v1::{EmptyDirVolumeSource, ResourceRequirements, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

/// The taints of a machine that has failed.
const FAILED: [&str; 2] = ["node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready"];
/// How long a pod stays on such a machine. Kubernetes' five minutes suit a pod that could not start anywhere else.
const FAILED_SECONDS: i64 = 20;
/// Names the `emptyDir` volumes that do not keep the cluster autoscaler from emptying a machine.
pub(super) const SAFE_TO_EVICT: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
const EPHEMERAL_STORAGE: &str = "ephemeral-storage";

/// The disk of a node that needs no volume.
pub(super) fn disposable_disk(store: Option<&DesiredStore>, size: &str) -> Option<EmptyDirVolumeSource> {
    is_stored(store).then(|| EmptyDirVolumeSource {
        size_limit: Some(Quantity(size.to_owned())),
        ..EmptyDirVolumeSource::default()
    })
}

/// Requests room for that disk, which the scheduler does not count by itself. A manifest's own request or limit holds.
pub(super) fn resources(
    store: Option<&DesiredStore>,
    size: &str,
    mut given: ResourceRequirements,
) -> ResourceRequirements {
    let is_given = given
        .requests
        .iter()
        .chain(&given.limits)
        .any(|it| it.contains_key(EPHEMERAL_STORAGE));
    if is_stored(store) && !is_given {
        let requests = given.requests.get_or_insert_default();
        requests.insert(EPHEMERAL_STORAGE.to_owned(), Quantity(size.to_owned()));
    }
    given
}

fn is_stored(store: Option<&DesiredStore>) -> bool {
    store.is_some_and(|store| store.phase == StorePhase::Stored)
}

/// Lets such a node leave a failed machine soon, unless its manifest says how long it stays.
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
