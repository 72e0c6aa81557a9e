//! Checks that the Secrets and ServiceAccounts which Nodes and Bridges name exist and are labelled for them. Only their labels are read.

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

/// Finds the ServiceAccounts that Nodes name but may not use. Like a Secret, an account is checked only until the
/// node's StatefulSet has it.
pub(super) async fn account_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<(NodeName, String), String>, WriteError> {
    let mut faults = BTreeMap::new();
    for (name, node) in &manifests.nodes {
        let Some(account) = &node.spec.service_account_name else {
            continue;
        };
        let is_in_use = child(objects, ChildKind::StatefulSet, &names::node(name)).is_some_and(|set| {
            set.pointer("/spec/template/spec/serviceAccountName")
                .is_some_and(|it| it == account)
        });
        if is_in_use {
            continue;
        }
        let labels = writer.account_labels(manifests.namespace.as_str(), account).await?;
        if let Some(fault) = account_fault(manifests, name, account, labels.as_ref()) {
            faults.insert((name.clone(), account.clone()), fault);
        }
    }
    Ok(faults)
}

/// Explains why `node` cannot use the ServiceAccount `name`, or returns `None` if it can. `labels` is `None` for a
/// missing account.
fn account_fault(
    manifests: &NamespaceManifests,
    node: &NodeName,
    name: &str,
    labels: Option<&BTreeMap<String, String>>,
) -> Option<String> {
    let user = ObjectRef::Node(node.clone());
    let Some(labels) = labels else {
        return Some(format!(
            "ServiceAccount {name} is not in this namespace; make it, with the label {}={}",
            label::SECRET_OF,
            label_value(&user)
        ));
    };
    if labels.get(label::NAME).is_some_and(|it| it == label::ALTHING_OPERATOR) {
        return Some(format!(
            "ServiceAccount {name} belongs to the operator; make another one for the node"
        ));
    }
    unlabelled(
        manifests,
        &user,
        ("ServiceAccount", name),
        SecretLabel::UserOrAgency,
        labels,
    )
}

/// Checks a node's Secrets and ServiceAccount again before its pod is replaced, and explains why the next pod would lack one.
///
/// A dry run of the pod does not check mounts, and no watch reports that such a Secret has been deleted.
pub(super) async fn lacking(writer: &Writer, snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<String> {
    let manifests = &snapshot.cached.manifests;
    let spec = manifests.nodes.get(node).map(|it| &it.spec);
    if let Some(account) = spec.and_then(|it| it.service_account_name.as_ref()) {
        let fault = match writer.account_labels(manifests.namespace.as_str(), account).await {
            Ok(labels) => account_fault(manifests, node, account, labels.as_ref()),
            Err(error) => Some(error.to_string()),
        };
        if let Some(fault) = fault {
            return Some(format!("its next pod cannot use spec.serviceAccountName: {fault}"));
        }
    }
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
    let missing = format!("Secret {name} is not in this namespace");
    match (labels, secret.label.and(secret.required_key)) {
        (Some(labels), _) => unlabelled(manifests, user, ("Secret", name.as_str()), secret.label?, labels),
        (None, None) => Some(missing),
        (None, Some(key)) => Some(format!(
            "{missing}; make it, with the key {key} and the label {}={}",
            label::SECRET_OF,
            label_value(user)
        )),
    }
}

/// Returns the value of the label that marks an object for `user`. It includes the kind, because whoever writes a Node
/// can give it the name of a Bridge or an Agency.
fn label_value(user: &ObjectRef) -> String {
    format!("{}.{}", user.kind().to_ascii_lowercase(), user.name())
}

/// Explains how to label an existing object for the Node or Bridge `user`, or returns `None` if it has the label.
fn unlabelled(
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    (kind, name): (&str, &str),
    needed: SecretLabel,
    labels: &BTreeMap<String, String>,
) -> Option<String> {
    let node = match (needed, user) {
        (SecretLabel::UserOrAgency, ObjectRef::Node(node)) => manifests.nodes.get(node),
        _ => None,
    };
    let value = label_value(user);
    let agency = node.map(|it| format!("agency.{}", it.spec.agency));
    let is_allowed = |found: &String| *found == value || Some(found) == agency.as_ref();
    let label = label::SECRET_OF;
    if labels.get(label).is_some_and(is_allowed) {
        return None;
    }
    let or_agency = if agency.is_some() { " or its agency" } else { "" };
    Some(format!(
        "{kind} {name} is not labelled for this {}{or_agency}; if it is meant for it, run kubectl -n {} label --overwrite {} {name} {label}={value}",
        user.kind().to_ascii_lowercase(),
        manifests.namespace,
        kind.to_ascii_lowercase()
    ))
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
        for (value, expected) in [
            ("node.node-0", "database authority keys"),
            ("agency.agency-a", "authority keys"),
            ("node.node-1", "authority"),
            ("agency.agency-b", "authority"),
            ("agency.node-0", "authority"),
            ("bridge.node-0", "authority"),
            ("node.agency-a", "authority"),
            ("node-0", "authority"),
            ("", "authority"),
        ] {
            let labels = [(label::SECRET_OF.to_owned(), value.to_owned())];
            assert_eq!(usable(Some(labels.into())), expected, "{value}");
        }
    }

    #[test]
    fn bridge_gets_no_secret_of_a_node_with_its_name() {
        let manifests = Fixture::four_agencies().manifests;
        let user = ObjectRef::Bridge(BridgeName::new("node-0").unwrap());
        let fault = |value: &str| {
            let labels = BTreeMap::from([(label::SECRET_OF.to_owned(), value.to_owned())]);
            label_fault(&manifests, &user, &GivenSecret::endpoints("foreign"), Some(&labels))
        };
        assert_eq!(fault("bridge.node-0"), None);
        for other in ["node.node-0", "agency.agency-a", "bridge.rlc"] {
            assert!(fault(other).unwrap().ends_with("althing.dev/secret-of=bridge.node-0"));
        }
    }

    #[test]
    fn account_is_given_only_to_the_node_or_agency_it_names_and_is_never_the_operators() {
        let manifests = Fixture::four_agencies().manifests;
        for (labels, is_usable) in [
            (json!(null), false),
            (json!({}), false),
            (json!({label::SECRET_OF: "node.node-0"}), true),
            (json!({label::SECRET_OF: "agency.agency-a"}), true),
            (json!({label::SECRET_OF: "node.node-1"}), false),
            (json!({label::SECRET_OF: "agency.agency-b"}), false),
            (json!({label::SECRET_OF: "node-0"}), false),
            (json!({label::SECRET_OF: "bridge.node-0"}), false),
            (
                json!({label::SECRET_OF: "node.node-0", label::NAME: label::ALTHING_OPERATOR}),
                false,
            ),
        ] {
            let labels: Option<BTreeMap<String, String>> = from_value(labels).unwrap();
            let fault = account_fault(&manifests, &node("node-0"), "cloud", labels.as_ref());
            assert_eq!(fault.is_none(), is_usable, "{labels:?}: {fault:?}");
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
