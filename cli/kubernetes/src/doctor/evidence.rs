//! Collects evidence about an unhealthy object. Only the names of Secrets are read, never their contents.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::StorePhase;
use althing_operator::names;
use althing_operator::secrets::key_locations;
use althing_planner::health::status::ObjectRef;
use futures::future::join_all;
use kube::Client;

use crate::snapshot::{self, NamespaceSnapshot, Presence};

/// The maximum number of Kubernetes warning events that `doctor` shows for one object.
const WARNINGS_MAX: usize = 3;

/// The Secrets, volume claim and Kubernetes warning events that may explain why an object is unhealthy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RelatedObjects {
    /// Whether each Secret that should hold one of the object's keys exists, by the Secret's name.
    pub secrets: BTreeMap<String, Presence>,
    /// The name and state of the PersistentVolumeClaim, if the object is a Node that needs a volume in this namespace.
    pub claim: Option<(String, Presence)>,
    /// The newest Kubernetes warning events about the resources that were generated for the object, such as its pod.
    pub warnings: Vec<String>,
}

/// Looks up the key Secrets of `subject` and, for a Node of this namespace, its volume claim and warning events.
pub(crate) async fn fetch(client: &Client, snapshot: &NamespaceSnapshot, subject: &ObjectRef) -> RelatedObjects {
    let namespace = snapshot.manifests.namespace.as_str();
    let secrets = key_locations(&snapshot.manifests);
    let own = secrets
        .into_iter()
        .filter(|(identity, _)| names::owner_of(identity) == *subject);
    let secrets = own.map(|(_, location)| async move {
        let found = snapshot::secret(client, namespace, &location.secret).await;
        (location.secret, found)
    });
    let secrets = join_all(secrets).await.into_iter().collect();
    let mut related = RelatedObjects {
        secrets,
        ..RelatedObjects::default()
    };
    if let ObjectRef::Node(node) = subject
        && snapshot
            .manifests
            .nodes
            .get(node)
            .is_some_and(|object| object.spec.external.is_none())
    {
        let claim = names::data(node);
        let store = snapshot
            .manifests
            .nodes
            .get(node)
            .and_then(|it| it.status.as_ref()?.store);
        if store.is_none_or(|store| store.phase != StorePhase::Stored) {
            related.claim = Some((claim.clone(), snapshot::claim(client, namespace, &claim).await));
        }
        let about = [names::node(node), names::pod(node), claim];
        related.warnings = snapshot::warnings(client, namespace, &about, snapshot.pods.get(node), WARNINGS_MAX).await;
    }
    related
}
