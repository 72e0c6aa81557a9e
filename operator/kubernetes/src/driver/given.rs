//! Checks that the Secrets which Nodes and Bridges name exist and are labelled for them. Only the labels of these Secrets are read.

use std::collections::{BTreeMap, BTreeSet};

use althing_operator::controller::bridge::recorded_agents;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::NodeName;
use althing_operator::plan::{GivenSecret, SecretFaults, SecretLabel};
use althing_operator::status::ObjectRef;

use super::snapshot::NamespaceSnapshot;
use crate::apply::{WriteError, Writer};
use crate::cache::NamespaceObjects;
use crate::child::ChildKind;
use crate::lower::is_given;
use crate::names::{self, label};
use crate::observe::child;

/// Finds the Secrets that a Node or Bridge names but that are missing, or lack the label that lets that manifest use
/// them.
///
/// These Secrets are not watched, so each check costs a request. A Secret is therefore checked only until a StatefulSet
/// mounts it.
pub(super) async fn secret_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<SecretFaults, WriteError> {
    let mut faults = SecretFaults::new();
    for (user, secret) in unmounted(objects, manifests) {
        let labels = writer.secret_labels(manifests.namespace.as_str(), &secret.name).await?;
        if let Some(fault) = label_fault(manifests, &user, &secret, labels.as_ref()) {
            faults.insert((user, secret), fault);
        }
    }
    Ok(faults)
}

/// Lists the user-provided Secrets that the StatefulSet of a node or bridge agent (relayer) should mount and does not,
/// each with the manifest that names it.
fn unmounted(objects: &NamespaceObjects, manifests: &NamespaceManifests) -> BTreeSet<(ObjectRef, GivenSecret)> {
    let mut unmounted = BTreeSet::new();
    let mut add = |user, set: String, secret| {
        if child(objects, ChildKind::StatefulSet, &set).is_none_or(|set| !is_given(&set, &secret)) {
            unmounted.insert((user, secret));
        }
    };
    for (name, node) in &manifests.nodes {
        for secret in GivenSecret::of_node(&node.spec, true) {
            add(ObjectRef::Node(name.clone()), names::node(name), secret);
        }
    }
    for (name, bridge) in manifests.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some()) {
        // The agent of a removed signer keeps running with the shared Secret until the contracts drop it. Only the status lists it.
        let signers = bridge.status.as_ref().map_or(&[][..], |status| &status.signers);
        let recorded = recorded_agents(name, signers).map(|(agent, _)| agent);
        for agent in manifests.agents_of(name).chain(recorded).collect::<BTreeSet<_>>() {
            if let Some(secret) = bridge.spec.endpoints_secret(agent.agency().as_str()) {
                add(
                    ObjectRef::Bridge(name.clone()),
                    names::agent(&agent),
                    GivenSecret::endpoints(secret),
                );
            }
        }
    }
    unmounted
}

/// Checks a node's Secrets again before its pod is replaced, and explains why the next pod would lack one.
///
/// A dry run of the pod does not check mounts, and no watch reports that such a Secret has been deleted.
pub(super) async fn lacking(writer: &Writer, snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<String> {
    let manifests = &snapshot.cached.manifests;
    for secret in snapshot.plan.desired.secrets.get(node)? {
        let field = secret.field;
        let labels = match writer.secret_labels(manifests.namespace.as_str(), &secret.name).await {
            Ok(labels) => labels,
            Err(error) => return Some(format!("the Secret of {field} cannot be checked: {error}")),
        };
        if let Some(fault) = label_fault(manifests, &ObjectRef::Node(node.clone()), secret, labels.as_ref()) {
            return Some(format!("its next pod would lack the Secret of {field}: {fault}"));
        }
    }
    None
}

/// Explains why `user` cannot use a Secret with these labels, or returns `None` if it can. `labels` is `None` for a missing Secret.
fn label_fault(
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    secret: &GivenSecret,
    labels: Option<&BTreeMap<String, String>>,
) -> Option<String> {
    let name = &secret.name;
    let user = user.name();
    let missing = format!("Secret {name} is not in this namespace");
    let (label, users, agency) = match secret.label {
        None => return labels.is_none().then_some(missing),
        Some(SecretLabel::StoreOf) => (label::STORE_OF, "this node", None),
        Some(SecretLabel::EndpointsOf) => (label::ENDPOINTS_OF, "this bridge", None),
        Some(SecretLabel::SecretOf) => {
            let agency = manifests.nodes.get(user).map(|it| &it.spec.agency);
            (label::SECRET_OF, "this node or its agency", agency)
        }
    };
    match (labels, secret.required_key) {
        (None, None) => Some(missing),
        (None, Some(key)) => Some(format!(
            "{missing}; make it, with the key {key} and the label {label}={user}"
        )),
        (Some(labels), _) if labels.get(label).is_some_and(|it| it == user || Some(it) == agency) => None,
        (Some(_), _) => Some(format!(
            "Secret {name} is not labelled for {users}; if it is meant for it, run kubectl -n {} label --overwrite secret {name} {label}={user}",
            manifests.namespace
        )),
    }
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::Bridge;
    use althing_operator::name::BridgeName;
    use serde_json::{from_value, json};

    use super::*;
    use crate::testing::{Fixture, node};

    #[test]
    fn secret_is_given_only_to_the_node_or_agency_it_names() {
        let manifests = Fixture::four_agencies().manifests;
        let spec = json!({
            "agency": "agency-a", "encryption": {"secretName": "keys"},
            "storage": {"connection": {"secretName": "database", "caSecretName": "authority"}},
        });
        let secrets = GivenSecret::of_node(&from_value(spec).unwrap(), true);
        let usable = |labels: Option<BTreeMap<String, String>>| {
            let user = ObjectRef::Node(node("node-0"));
            let usable = secrets
                .iter()
                .filter(|it| label_fault(&manifests, &user, it, labels.as_ref()).is_none());
            usable.map(|it| it.name.as_str()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(usable(None), "");
        assert_eq!(usable(Some([].into())), "authority");
        for (label, value, expected) in [
            (label::SECRET_OF, "node-0", "authority keys"),
            (label::SECRET_OF, "agency-a", "authority keys"),
            (label::SECRET_OF, "node-1", "authority"),
            (label::SECRET_OF, "agency-b", "authority"),
            (label::SECRET_OF, "", "authority"),
            (label::STORE_OF, "node-0", "database authority"),
            (label::STORE_OF, "agency-a", "authority"),
            (label::ENDPOINTS_OF, "node-0", "authority"),
        ] {
            let labels = [(label.to_owned(), value.to_owned())];
            assert_eq!(usable(Some(labels.into())), expected, "{label}={value}");
        }
    }

    #[test]
    fn shared_endpoints_are_checked_for_the_agent_of_a_removed_signer() {
        let address = format!("0x{}", "1".repeat(40));
        let spec = json!({
            "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "shared"}, "token": {"address": address},
            "signers": [{"agency": "agency-b", "endpointsSecretName": "own"}], "threshold": 1,
            "contracts": {"foreign": address, "home": address},
        });
        let mut manifests = Fixture::four_agencies().manifests;
        let mut checked = |recorded: &str| {
            let mut bridge = Bridge::new("rlc", from_value(spec.clone()).unwrap());
            bridge.status =
                from_value(json!({"signers": [{"agency": recorded, "account": address, "reason": "Ready"}]})).unwrap();
            manifests.bridges.insert(BridgeName::new("rlc").unwrap(), bridge);
            let secrets = unmounted(&NamespaceObjects::new(), &manifests).into_iter();
            secrets.map(|(_, secret)| secret.name).collect::<Vec<_>>()
        };
        assert_eq!(checked("agency-b"), ["own"]);
        assert_eq!(checked("agency-a"), ["own", "shared"]);
    }
}
