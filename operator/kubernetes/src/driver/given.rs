//! Whether nodes may have the Secrets that their manifests name.

use std::collections::BTreeMap;

use althing_operator::controller::node::secrets::{GivenSecret, given_secrets};
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::NodeName;

use super::snapshot::NamespaceSnapshot;
use crate::apply::{WriteError, Writer};
use crate::cache::NamespaceObjects;
use crate::child::ChildKind;
use crate::lower::is_given;
use crate::names::{self, label};
use crate::observe::child;

/// The Secrets that nodes cannot be given. Only labels are read, and only until a StatefulSet mounts the Secret: it is not watched.
///
/// The writer of a Node chooses the Secret's name, and may have no right to Secrets. So the Secret names its user in return (ADR 0041).
pub(super) async fn secret_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<(NodeName, GivenSecret), String>, WriteError> {
    let mut faults = BTreeMap::new();
    for (name, node) in &manifests.nodes {
        for secret in given_secrets(&node.spec) {
            if child(objects, ChildKind::StatefulSet, &names::node(name)).is_some_and(|set| is_given(&set, &secret)) {
                continue;
            }
            let fault = fault(writer, manifests, name, &secret.name).await?;
            faults.extend(fault.map(|fault| ((name.clone(), secret), fault)));
        }
    }
    Ok(faults)
}

/// Why a node's next pod would lack a Secret, if it would.
pub(super) async fn lacking(writer: &Writer, snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<String> {
    for secret in snapshot.plan.desired.secrets.get(node)? {
        match fault(writer, &snapshot.cached.manifests, node, &secret.name).await {
            Ok(None) => {}
            Ok(Some(fault)) => {
                return Some(format!(
                    "its next pod would lack the Secret of {}: {fault}",
                    secret.field
                ));
            }
            Err(error) => return Some(format!("the Secret of {} cannot be checked: {error}", secret.field)),
        }
    }
    None
}

async fn fault(
    writer: &Writer,
    manifests: &NamespaceManifests,
    node: &NodeName,
    secret: &str,
) -> Result<Option<String>, WriteError> {
    let namespace = manifests.namespace.as_str();
    let agency = manifests.nodes.get(node).map(|it| it.spec.agency.as_str());
    let labels = writer.secret_labels(namespace, secret).await?;
    Ok(label_fault(namespace, node.as_str(), agency, secret, labels.as_ref()))
}

/// `labels` are none for a missing Secret.
fn label_fault(
    namespace: &str,
    node: &str,
    agency: Option<&str>,
    secret: &str,
    labels: Option<&BTreeMap<String, String>>,
) -> Option<String> {
    let is_user = |user: &String| user == node || Some(user.as_str()) == agency;
    match labels {
        None => Some(format!("Secret {secret} is not in this namespace")),
        Some(labels) if labels.get(label::SECRET_OF).is_some_and(is_user) => None,
        Some(_) => Some(format!(
            "Secret {secret} is not labelled for this node or its agency; if it is meant for it, run kubectl -n {namespace} label --overwrite secret {secret} {}={node}",
            label::SECRET_OF
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_is_given_only_to_the_node_or_agency_it_names() {
        let fault = |labels| label_fault("trade", "node-0", Some("a"), "keys", Option::as_ref(&labels));
        let of = |user: &str| Some([(label::SECRET_OF.to_owned(), user.to_owned())].into());
        assert_eq!([of("node-0"), of("a")].map(fault), [None, None]);
        let refused = [of("node-1"), of("b"), of(""), Some([].into()), None];
        assert!(refused.map(fault).iter().all(Option::is_some));
    }
}
