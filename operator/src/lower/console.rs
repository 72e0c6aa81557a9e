//! Builds the Kubernetes objects of the shared web console.
//!
//! The pod gets no key. It reads the namespace with the ClusterRole `althing-console`, and the ledgers with projected
//! tokens of its ServiceAccount, which have the role `read` (ADR 0107). Users publish its Service with an Ingress or
//! HTTPRoute of their own.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::agency::tokens::audience;
use althing_planner::plan::console::{CONFIG_VARIABLE, Console, FOLDER, HEALTH_PATH, NAME, PORT, token_file};
use althing_types::backup::endpoint_port;
use serde_json::{Map, Value, json};

use super::context::LoweringContext;
use super::network::{matching, tcp};
use super::node::spec;
use super::stateless::Stateless;
use super::{egress, identity, pod, user_secrets};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names::label;

/// The name of the container that runs the shared web console.
pub(crate) const CONSOLE_CONTAINER: &str = NAME;
/// The name of the console's port, in its container and in its Service.
const HTTP: &str = "http";
const SERVICE_PORT: u16 = 80;
/// The usual ports of API servers. A NetworkPolicy cannot name the API server itself.
const API_SERVER_PORTS: [u16; 2] = [443, 6443];

/// Builds the objects of the planned console. Returns none if the namespace should have no console.
pub(super) fn children(lowering: &LoweringContext<'_>) -> Vec<Child> {
    let Some(console) = &lowering.desired.console else {
        return vec![];
    };
    let Some(builder) = lowering.builder(&ObjectRef::Consortium(console.consortium.clone())) else {
        return vec![];
    };
    vec![
        identity::account(&builder, NAME.to_owned()),
        child(&builder, ChildKind::RoleBinding, role_binding(&builder)),
        child(&builder, ChildKind::Service, spec(&service())),
        child(
            &builder,
            ChildKind::NetworkPolicy,
            spec(&policy(lowering, &builder, console)),
        ),
        child(
            &builder,
            ChildKind::StatefulSet,
            spec(&stateful_set(lowering, &builder, console)),
        ),
    ]
}

fn child(builder: &ChildBuilder<'_>, kind: ChildKind, content: Map<String, Value>) -> Child {
    builder.child(kind, NAME.to_owned(), Retention::Owned, content)
}

fn selector() -> BTreeMap<String, String> {
    BTreeMap::from([(label::NAME.to_owned(), NAME.to_owned())])
}

fn role_binding(builder: &ChildBuilder<'_>) -> Map<String, Value> {
    let role = json!({"apiGroup": ChildKind::RoleBinding.group(), "kind": "ClusterRole", "name": NAME});
    let subjects = json!([{"kind": "ServiceAccount", "name": NAME, "namespace": builder.namespace}]);
    Map::from_iter([("roleRef".to_owned(), role), ("subjects".to_owned(), subjects)])
}

fn service() -> Value {
    json!({
        "type": "ClusterIP",
        "sessionAffinity": "None",
        "selector": selector(),
        "ports": [{"name": HTTP, "port": SERVICE_PORT, "targetPort": HTTP, "protocol": "TCP"}],
    })
}

/// Builds the spec of the console's NetworkPolicy. Its port is open to everybody, which includes any ingress controller,
/// because it demands a sign-in itself.
fn policy(lowering: &LoweringContext<'_>, builder: &ChildBuilder<'_>, console: &Console) -> Value {
    let mut ports = BTreeSet::from(API_SERVER_PORTS);
    ports.insert(endpoint_port(&console.config.provider.url));
    if !lowering.desired.agents.is_empty() {
        ports.insert(althing_bridge_types::PORT);
    }
    json!({
        "podSelector": matching(selector()),
        "policyTypes": ["Ingress", "Egress"],
        "ingress": [{"ports": [tcp(PORT)]}],
        "egress": egress::rules(builder.template.egress.as_ref(), &ports, None),
    })
}

fn stateful_set(lowering: &LoweringContext<'_>, builder: &ChildBuilder<'_>, console: &Console) -> Value {
    // The settings are part of the pod, so a new pod can never start with older grants, as it could from a ConfigMap that
    // the kubelet has cached. The escape keeps the kubelet from expanding `$(NAME)`.
    let config = json!(console.config).to_string().replace('$', "\\u0024");
    let probe = |period, failures| {
        let mut probe = json!(pod::probe(HEALTH_PATH, period, failures));
        probe["httpGet"]["port"] = json!(HTTP);
        probe
    };
    let mut files: Vec<_> = console.client_secret.iter().map(user_secrets::projection).collect();
    files.extend(console.agencies.iter().map(|agency| {
        user_secrets::token_projection(&audience(builder.namespace, agency), &token_file(agency.as_str()))
    }));
    let mut labels = selector();
    labels.insert(label::CLIENT.to_owned(), "true".to_owned());
    let workload = Stateless {
        name: NAME.to_owned(),
        labels,
        selector: selector(),
        has_api_token: true,
        container: json!({
            "name": CONSOLE_CONTAINER,
            "image": lowering.settings.console_image,
            "env": [{"name": CONFIG_VARIABLE, "value": config}],
            "ports": [{"name": HTTP, "containerPort": PORT, "protocol": "TCP"}],
            "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "512Mi"}},
            "readinessProbe": probe(2, 15),
            "livenessProbe": probe(10, 6),
        }),
        folder: FOLDER,
        files: files.iter().map(|it| json!(it)).collect(),
    };
    workload.stateful_set(builder, lowering.settings)
}
