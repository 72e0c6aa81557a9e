//! Builds the Kubernetes objects of the signer of an HSM (ADR 0108).
//!
//! Only the signer's pods mount the PIN. Only the operator and the pods of the signer's own agency can reach them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv6Addr, SocketAddr};

use althing_planner::health::status::ObjectRef;
use althing_planner::name::{SignerName, SignerOwner};
use althing_planner::plan::Identity;
use althing_planner::plan::signer::Signer;
use althing_signer_types::{HEALTH_PORT, KEY_FILE, PORT};
use serde_json::{Value, json};

use super::context::LoweringContext;
use super::network::{matching, operators, tcp};
use super::node::spec;
use super::pod::{self, CONFIG_FOLDER, DATA_FOLDER};
use super::stateless::Stateless;
use super::{egress, identity, user_secrets};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names::{self, label};

/// The name of the container that runs a signer.
pub(crate) const SIGNER_CONTAINER: &str = althing_signer_types::PROGRAM;
/// The writable folder of the signer and the vendor's library.
const SCRATCH_FOLDER: &str = "/tmp";
const HEALTH: &str = "health";

/// Builds the objects of all signers. A signer that cannot be planned at present keeps its StatefulSet as it is.
pub(super) fn children(lowering: &LoweringContext<'_>) -> Vec<Child> {
    let mut children = vec![];
    for (name, signer) in &lowering.desired.signers {
        let Some(builder) = lowering.builder(&name.into()) else {
            continue;
        };
        let child = |kind, suffix: &str, content: Value| {
            builder.child(kind, names::signer(name) + suffix, Retention::Owned, spec(&content))
        };
        children.extend([
            identity::account(&builder, names::signer(name)),
            child(ChildKind::Service, "", service(name)),
            child(ChildKind::NetworkPolicy, "", policy(lowering, &builder, name)),
            child(ChildKind::PodDisruptionBudget, "", budget(name)),
        ]);
        children.extend(policy_of_callers(name).map(|policy| child(ChildKind::NetworkPolicy, "-callers", policy)));
        let set = signer
            .as_ref()
            .map(|signer| stateful_set(lowering, &builder, name, signer));
        children.extend(set.map(|set| child(ChildKind::StatefulSet, "", set)));
    }
    children
}

fn selector(name: &SignerName) -> BTreeMap<String, String> {
    let owner = ObjectRef::from(name);
    let labels = [
        (label::NAME, label::ALTHING_SIGNER),
        (label::KIND, owner.kind()),
        (label::OWNER, owner.name()),
    ];
    labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
}

/// Returns the selector of the nodes and bridge agents that use the signer. A consortium's signer has none.
fn callers(name: &SignerName) -> Option<Value> {
    let SignerOwner::Agency(agency) = name.owner() else {
        return None;
    };
    Some(json!({
        "matchLabels": {label::AGENCY: agency},
        "matchExpressions": [{"key": label::NAME, "operator": "In", "values": [label::ALTHING_NODE, label::ALTHING_BRIDGE]}],
    }))
}

/// Builds the spec of the Service. It also leads to pods that are not ready, because only those can tell a node why the
/// HSM cannot be used. Callers try other pods by themselves.
fn service(name: &SignerName) -> Value {
    json!({
        "type": "ClusterIP",
        "sessionAffinity": "None",
        "publishNotReadyAddresses": true,
        "selector": selector(name),
        "ports": [{"name": "signer", "port": PORT, "targetPort": PORT, "protocol": "TCP"}],
    })
}

fn policy(lowering: &LoweringContext<'_>, builder: &ChildBuilder<'_>, name: &SignerName) -> Value {
    let mut from = vec![json!(operators(lowering.settings))];
    from.extend(callers(name).map(|pods| json!({"podSelector": pods})));
    json!({
        "podSelector": matching(selector(name)),
        "policyTypes": ["Ingress", "Egress"],
        "ingress": [{"ports": [tcp(PORT)], "from": from}],
        // The operator does not know the HSM's address. A template that restricts egress must list it.
        "egress": egress::rules(builder.template.egress.as_ref(), &BTreeSet::new(), None),
    })
}

/// Builds the spec of a NetworkPolicy that lets the callers reach the signer if their egress is restricted.
fn policy_of_callers(name: &SignerName) -> Option<Value> {
    Some(json!({
        "podSelector": callers(name)?,
        "policyTypes": ["Egress"],
        "egress": [{"ports": [tcp(PORT)], "to": [{"podSelector": matching(selector(name))}]}],
    }))
}

/// Builds the spec of a PodDisruptionBudget that lets a drain evict one pod at a time. It is a percentage, which
/// Kubernetes rounds up, so that it cannot be taken for the open budget of a node.
fn budget(name: &SignerName) -> Value {
    json!({
        "maxUnavailable": "1%",
        "unhealthyPodEvictionPolicy": "AlwaysAllow",
        "selector": matching(selector(name)),
    })
}

fn stateful_set(
    lowering: &LoweringContext<'_>,
    builder: &ChildBuilder<'_>,
    name: &SignerName,
    signer: &Signer,
) -> Value {
    let address = |port| SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), port);
    let mut arguments = althing_signer_types::arguments(&signer.token, CONFIG_FOLDER, SCRATCH_FOLDER, address(PORT));
    arguments.push(format!("--health={}", address(HEALTH_PORT)));
    let probe = |path, period, failures| {
        let mut probe = json!(pod::probe(path, period, failures));
        probe["httpGet"]["port"] = json!(HEALTH);
        probe
    };
    let key_secret = names::key_secret(&Identity::Signer(name.clone()));
    let workload = Stateless {
        name: names::signer(name),
        labels: selector(name),
        selector: selector(name),
        has_api_token: false,
        container: json!({
            "name": SIGNER_CONTAINER,
            "image": signer.image,
            "args": arguments,
            "env": [{"name": names::SIGNER_KEY_VARIABLE, "value": signer.key}],
            "ports": [
                {"name": "signer", "containerPort": PORT, "protocol": "TCP"},
                {"name": HEALTH, "containerPort": HEALTH_PORT, "protocol": "TCP"},
            ],
            "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "512Mi"}},
            "readinessProbe": probe("/readyz", 2, 2),
            "livenessProbe": probe("/livez", 5, 3),
        }),
        folder: CONFIG_FOLDER,
        files: vec![
            json!({"secret": {"name": key_secret, "items": [{"key": names::KEY_FILE, "path": KEY_FILE}]}}),
            json!(user_secrets::projection(&signer.secret)),
        ],
    };
    let mut set = workload.stateful_set(builder, lowering.settings);
    set["replicas"] = json!(signer.replicas);
    let pod = &mut set["template"]["spec"];
    let apart = json!({"topologyKey": pod::HOSTNAME, "labelSelector": matching(selector(name))});
    let apart = json!([{"weight": 100, "podAffinityTerm": apart}]);
    pod["affinity"]["podAntiAffinity"] = json!({"preferredDuringSchedulingIgnoredDuringExecution": apart});
    mount(
        pod,
        SCRATCH_FOLDER,
        json!({"name": "scratch", "emptyDir": {"sizeLimit": "256Mi"}}),
    );
    if let Some(claim) = &signer.volume_claim {
        let volume = json!({"name": "vendor", "persistentVolumeClaim": {"claimName": claim}});
        mount(pod, DATA_FOLDER, volume);
    }
    set
}

/// Adds `volume` to a pod's spec, and mounts it at `folder` in its only container.
fn mount(pod: &mut Value, folder: &str, volume: Value) {
    let mount = json!({"name": volume["name"], "mountPath": folder});
    for (list, item) in [("/containers/0/volumeMounts", mount), ("/volumes", volume)] {
        if let Some(Value::Array(items)) = pod.pointer_mut(list) {
            items.push(item);
        }
    }
}
