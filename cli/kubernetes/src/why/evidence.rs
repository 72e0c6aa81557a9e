//! Collects evidence about an unhealthy object. Only the names of Secrets are read, never their contents.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::StorePhase;
use althing_kubernetes::names;
use althing_kubernetes::secrets::key_locations;
use althing_operator::status::ObjectRef;
use futures::future::join_all;
use kube::Client;

use super::subject::Subject;
use crate::snapshot::{self, NamespaceSnapshot, Presence};

/// Warnings shown of one object.
const WARNINGS_MAX: usize = 3;

/// The Secrets, claim and warnings related to one object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RelatedObjects {
    /// The Secrets with its keys, by name.
    pub secrets: BTreeMap<String, Presence>,
    /// Of a node: its volume claim.
    pub claim: Option<(String, Presence)>,
    /// The newest warnings of Kubernetes about its children.
    pub warnings: Vec<String>,
}

/// Fetches the related objects by their names.
pub(crate) async fn fetch(client: &Client, snapshot: &NamespaceSnapshot, subject: &Subject) -> RelatedObjects {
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
