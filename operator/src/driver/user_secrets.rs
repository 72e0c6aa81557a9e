//! Checks that the Secrets and ServiceAccounts which manifests name exist and are labelled for them. Only their labels are read.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use althing_planner::backup::access::BackupAccess;
use althing_planner::backup::target;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::bridge::recorded_agents;
use althing_planner::kinds::{console, template};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use althing_planner::plan::{self, SecretFaults, SecretLabel, UserSecret, UserServiceAccount};
use serde_json::Value;

use super::snapshot::NamespaceSnapshot;
use crate::apply::{WriteError, Writer};
use crate::cache::NamespaceObjects;
use crate::child::ChildKind;
use crate::lower::pod_identity::bound_account;
use crate::lower::{has_variable, mounts_secret};
use crate::names::{self, annotation, label};
use crate::observe::child;

/// Finds the Secrets that a manifest names but that are missing, or lack the label that lets that manifest use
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
    let mut known = BTreeMap::new();
    for (user, secret) in unmounted(objects, manifests) {
        let labels = match known.entry(secret.name.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let labels = writer.secret_labels(manifests.namespace.as_str(), &secret.name).await?;
                entry.insert(labels)
            }
        };
        if let Some(fault) = label_fault(manifests, &user, &secret, labels.as_ref()) {
            faults.insert((user, secret), fault);
        }
    }
    Ok(faults)
}

/// Lists the user-provided Secrets that the StatefulSet of a node, bridge agent or signer should use and does not,
/// each with the manifest that uses it. Those of a Consortium's `spec.backup` are also listed for the Consortium, until any
/// node mounts them.
fn unmounted(objects: &NamespaceObjects, manifests: &NamespaceManifests) -> BTreeSet<(ObjectRef, UserSecret)> {
    let mut unmounted = BTreeSet::new();
    let is_mounted = |set: &str, secret: &UserSecret| {
        child(objects, ChildKind::StatefulSet, set).is_some_and(|set| mounts_secret(&set, secret))
    };
    if let Some((name, declared)) = target::declared(manifests) {
        for secret in target::of_keys(declared).into_iter().flat_map(|access| access.secrets) {
            if !manifests
                .nodes
                .keys()
                .any(|node| is_mounted(&names::node(node), &secret))
            {
                unmounted.insert((ObjectRef::Consortium(name.clone()), secret));
            }
        }
    }
    for name in manifests.nodes.keys() {
        for (variable, secret) in template::secret_variables(manifests, name) {
            let set = child(objects, ChildKind::StatefulSet, &names::node(name));
            if !set.is_some_and(|set| has_variable(&set, &variable, &secret)) {
                unmounted.insert((ObjectRef::Node(name.clone()), secret));
            }
        }
    }
    let mut add = |user, set: String, secret: UserSecret| {
        if !is_mounted(&set, &secret) {
            unmounted.insert((user, secret));
        }
    };
    if let Some((name, declared)) = console::declared(manifests)
        && let Some(secret) = &declared.provider.client_secret_name
    {
        let user = ObjectRef::Consortium(name.clone());
        add(user, plan::console::NAME.to_owned(), UserSecret::client_secret(secret));
    }
    for (group, relayer) in manifests.relayers() {
        if let Some(secret) = &relayer.endpoints_secret_name {
            let set = names::relayer(group, relayer.chain_id.unsigned_abs());
            add(ObjectRef::Group(group.clone()), set, UserSecret::peer_endpoints(secret));
        }
    }
    for (name, hsm) in manifests.signers() {
        add((&name).into(), names::signer(&name), UserSecret::hsm(&hsm.secret_name));
    }
    // The operator generates this key only after it has read the target. Until then, `lacking` holds back restarts.
    let generated = target::generated_key();
    for name in manifests.nodes.keys() {
        let secrets = target::node_secrets(manifests, name, true);
        for secret in secrets.into_iter().filter(|it| *it != generated) {
            add(ObjectRef::Node(name.clone()), names::node(name), secret);
        }
    }
    for (name, bridge) in manifests.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some()) {
        // The agent of a removed signer keeps running with the shared Secret until the contracts drop it. Only the status lists it.
        let signers = bridge.status.as_ref().map_or(&[][..], |status| &status.signers);
        let recorded = recorded_agents(name, signers).map(|(agent, _)| agent);
        for agent in manifests.agents_of(name).chain(recorded).collect::<BTreeSet<_>>() {
            let secret = UserSecret::endpoints(bridge.spec.endpoints_secret(agent.agency().as_str()));
            add(ObjectRef::Bridge(name.clone()), names::agent(&agent), secret);
        }
    }
    unmounted
}

/// Finds the ServiceAccounts that Nodes name or inherit but may not use. Like a Secret, an account is checked only until the
/// node's StatefulSet has it.
pub(super) async fn account_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<(NodeName, UserServiceAccount), String>, WriteError> {
    let mut faults = BTreeMap::new();
    for name in manifests.nodes.keys() {
        let Some(account) = target::account_of(manifests, name) else {
            continue;
        };
        if child(objects, ChildKind::StatefulSet, &names::node(name)).is_some_and(|set| runs_as(&set, &account)) {
            continue;
        }
        if let Some(fault) = check_account(writer, manifests, &ObjectRef::Node(name.clone()), &account).await? {
            faults.insert((name.clone(), account), fault);
        }
    }
    Ok(faults)
}

/// Reads the UID of each ServiceAccount that Nodes name or inherit, by name. A deleted account keeps the UID that a StatefulSet
/// has for it, so that its node can still be stopped.
pub(super) async fn account_uids(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<String, String>, WriteError> {
    let mut uids: BTreeMap<String, Option<String>> = BTreeMap::new();
    for node in manifests.nodes.keys() {
        let Some(account) = target::account_of(manifests, node) else {
            continue;
        };
        let uid = match uids.entry(account.name.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let found = writer.account(manifests.namespace.as_str(), &account.name).await?;
                entry.insert(found.and_then(|it| it.uid))
            }
        };
        if uid.is_none()
            && let Some(set) = child(objects, ChildKind::StatefulSet, &names::node(node))
        {
            let bound = bound_account(&set).filter(|(name, _)| *name == account.name);
            *uid = bound.map(|(_, uid)| uid.to_owned());
        }
    }
    Ok(uids.into_iter().filter_map(|(name, uid)| Some((name, uid?))).collect())
}

/// Returns whether the StatefulSet `set` already has this account, by the same label. A Node that has inherited an account
/// must not keep it for a target of its own by naming it.
fn runs_as(set: &Value, account: &UserServiceAccount) -> bool {
    let pod = &set["spec"]["template"];
    let is_inherited = pod["metadata"]["annotations"][annotation::INHERITED_ACCOUNT].is_string();
    pod["spec"]["serviceAccountName"] == account.name && is_inherited == (account.label == SecretLabel::Consortium)
}

/// Explains why a backup pod of the Consortium or Node `user` must not get the Secrets and the ServiceAccount of `access`,
/// or returns `None` if it may.
pub(super) async fn backup_fault(
    writer: &Writer,
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    access: &BackupAccess,
) -> Result<Option<String>, WriteError> {
    for secret in &access.secrets {
        let labels = writer.secret_labels(manifests.namespace.as_str(), &secret.name).await?;
        if let Some(fault) = label_fault(manifests, user, secret, labels.as_ref()) {
            return Ok(Some(format!("{}: {fault}", secret.field)));
        }
    }
    let Some(name) = access.service_account.clone() else {
        return Ok(None);
    };
    let label = match user {
        ObjectRef::Node(node) => target::account_of(manifests, node).map_or(SecretLabel::UserOrAgency, |it| it.label),
        _ => SecretLabel::Consortium,
    };
    let account = UserServiceAccount { name, label };
    let fault = check_account(writer, manifests, user, &account).await?;
    Ok(fault.map(|fault| format!("{}: {fault}", account.field())))
}

/// Reads the labels of a ServiceAccount, and returns its [`account_fault`].
async fn check_account(
    writer: &Writer,
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    account: &UserServiceAccount,
) -> Result<Option<String>, WriteError> {
    let found = writer.account(manifests.namespace.as_str(), &account.name).await?;
    let labels = found.map(|it| it.labels.unwrap_or_default());
    Ok(account_fault(manifests, user, account, labels.as_ref()))
}

/// Explains why `user` cannot use a ServiceAccount, or returns `None` if it can. `labels` is `None` for a missing account.
fn account_fault(
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    account: &UserServiceAccount,
    labels: Option<&BTreeMap<String, String>>,
) -> Option<String> {
    let name = account.name.as_str();
    let Some(labels) = labels else {
        return Some(format!(
            "ServiceAccount {name} is not in this namespace; make it, with the label {}={}",
            label::SECRET_OF,
            label_value(&labelled_for(manifests, user, account.label))
        ));
    };
    if labels.get(label::NAME).is_some_and(|it| it == label::ALTHING_OPERATOR) {
        return Some(format!(
            "ServiceAccount {name} belongs to the operator; make another one"
        ));
    }
    unlabelled(manifests, user, ("ServiceAccount", name), account.label, labels)
}

/// Checks a node's Secrets and ServiceAccount again before its pod is replaced, and explains why the next pod would lack one.
///
/// A dry run of the pod does not check mounts, and no watch reports that such a Secret has been deleted.
pub(super) async fn lacking(writer: &Writer, snapshot: &NamespaceSnapshot, node: &NodeName) -> Option<String> {
    let manifests = &snapshot.cached.manifests;
    if let Some(account) = target::account_of(manifests, node) {
        let checked = check_account(writer, manifests, &ObjectRef::Node(node.clone()), &account).await;
        if let Some(fault) = checked.unwrap_or_else(|error| Some(error.to_string())) {
            return Some(format!("its next pod cannot use {}: {fault}", account.field()));
        }
    }
    let variables = template::secret_variables(manifests, node);
    let mounted = snapshot.plan.desired.secrets.get(node).into_iter().flatten();
    for secret in mounted.chain(variables.values()) {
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
    secret: &UserSecret,
    labels: Option<&BTreeMap<String, String>>,
) -> Option<String> {
    let name = &secret.name;
    let missing = format!("Secret {name} is not in this namespace");
    match (labels, secret.label.and(secret.required_key)) {
        (Some(labels), _) => unlabelled(manifests, user, ("Secret", name.as_str()), secret.label?, labels),
        (None, None) if *secret == target::generated_key() => {
            Some(format!("{missing} yet; see the Consortium's condition KeysBackedUp"))
        }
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

/// Returns the manifest that the label `needed` must name, so that `user` may use an object.
fn labelled_for(manifests: &NamespaceManifests, user: &ObjectRef, needed: SecretLabel) -> ObjectRef {
    let declared = target::declared(manifests).map(|(name, _)| name.clone());
    match declared.or_else(|| manifests.consortium_of(user)) {
        Some(name) if needed == SecretLabel::Consortium => ObjectRef::Consortium(name),
        _ => user.clone(),
    }
}

/// Explains how to label an existing object so that `user` may use it, or returns `None` if it has the label.
fn unlabelled(
    manifests: &NamespaceManifests,
    user: &ObjectRef,
    (kind, name): (&str, &str),
    needed: SecretLabel,
    labels: &BTreeMap<String, String>,
) -> Option<String> {
    let user = &labelled_for(manifests, user, needed);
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
    use althing_planner::name::BridgeName;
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
        let secrets = UserSecret::of_node(&from_value(spec).unwrap(), true);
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
    fn variable_comes_only_from_a_secret_that_is_labelled_for_the_template() {
        let mut manifests = Fixture::four_agencies().manifests;
        let template = |variables| from_value(json!({"secretEnv": variables})).unwrap();
        manifests.consortiums.get_mut("trade").unwrap().spec.template = template(json!({"SHARED": "a", "OWN": "a"}));
        manifests.nodes.get_mut("node-0").unwrap().spec.template = template(json!({"OWN": "a"}));
        let user = ObjectRef::Node(node("node-0"));
        for (value, expected) in [
            ("consortium.trade", vec!["SHARED"]),
            ("agency.agency-a", vec!["OWN"]),
            ("node.node-0", vec!["OWN"]),
            ("node.node-1", vec![]),
        ] {
            let labels = BTreeMap::from([(label::SECRET_OF.to_owned(), value.to_owned())]);
            let mut variables = template::secret_variables(&manifests, &node("node-0"));
            variables.retain(|_, secret| label_fault(&manifests, &user, secret, Some(&labels)).is_none());
            assert_eq!(Vec::from_iter(variables.into_keys()), expected, "{value}");
        }
    }

    #[test]
    fn node_cannot_keep_what_it_inherited_for_a_target_of_its_own() {
        let mut fixture = Fixture::four_agencies();
        let target = json!({"s3": {"bucket": "ledgers"}, "credentialsSecretName": "s3"});
        let shared = json!({"target": target, "recipients": ["age1a"], "serviceAccountName": "cloud"});
        fixture.manifests.consortiums.get_mut("trade").unwrap().spec.backup = from_value(shared).unwrap();
        fixture.converge();
        let set = fixture.child(ChildKind::StatefulSet, "node-0").body;
        let name = node("node-0");
        let user = ObjectRef::Node(name.clone());
        let labels = BTreeMap::from([(label::SECRET_OF.to_owned(), "consortium.trade".to_owned())]);
        // For each Secret and the account: whether it counts as checked already, and whether it passes the check.
        let granted = |manifests: &NamespaceManifests| {
            let mut granted = vec![];
            for secret in target::node_secrets(manifests, &name, true) {
                granted.push(mounts_secret(&set, &secret));
                granted.push(label_fault(manifests, &user, &secret, Some(&labels)).is_none());
            }
            let account = target::account_of(manifests, &name).unwrap();
            granted.push(runs_as(&set, &account));
            granted.push(account_fault(manifests, &user, &account, Some(&labels)).is_none());
            granted
        };
        assert_eq!(granted(&fixture.manifests), [true; 6]);
        let checked = unmounted(&NamespaceObjects::new(), &fixture.manifests);
        assert!(checked.iter().any(|(user, _)| user.kind() == "Consortium"));
        assert!(checked.iter().all(|(_, secret)| secret.name == "s3"));

        let spec = &mut fixture.manifests.nodes.get_mut("node-0").unwrap().spec;
        let own = json!({"target": target, "encryptionKeySecretName": target::generated_key().name});
        spec.backup = from_value(own).unwrap();
        spec.service_account_name = Some("cloud".to_owned());
        assert_eq!(granted(&fixture.manifests), [false; 6]);
    }

    #[test]
    fn bridge_gets_no_secret_of_a_node_with_its_name() {
        let manifests = Fixture::four_agencies().manifests;
        let user = ObjectRef::Bridge(BridgeName::new("node-0").unwrap());
        let fault = |value: &str| {
            let labels = BTreeMap::from([(label::SECRET_OF.to_owned(), value.to_owned())]);
            label_fault(&manifests, &user, &UserSecret::endpoints("foreign"), Some(&labels))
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
            let account = UserServiceAccount {
                name: "cloud".to_owned(),
                label: SecretLabel::UserOrAgency,
            };
            let fault = account_fault(&manifests, &ObjectRef::Node(node("node-0")), &account, labels.as_ref());
            assert_eq!(fault.is_none(), is_usable, "{labels:?}: {fault:?}");
        }
    }

    #[test]
    fn shared_endpoints_are_checked_for_the_agent_of_a_removed_signer() {
        let address = format!("0x{}", "1".repeat(40));
        let spec = json!({
            "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "shared"}, "token": {"address": address},
            "signers": [{"agency": "agency-b", "endpointsSecretName": "own"}], "threshold": 1,
            "limits": {"minimum": "1", "daily": "1000"}, "contracts": {"foreign": address, "home": address},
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
