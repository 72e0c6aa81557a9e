//! Builds the Kubernetes objects of a link's relayer: a StatefulSet, a ServiceAccount, a ConfigMap and a NetworkPolicy.
//!
//! The pod runs the kubectl plugin's command `link relay`, from the image of the shared web console. It has no token for the API server.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::ObjectRef;
use althing_planner::name::GroupName;
use althing_planner::plan::Identity;
use althing_planner::plan::relayer::{Access, FOLDERS, Relayer, URLS_FILE, urls};
use althing_planner::sdk;
use serde_json::{Map, Value, json};

use super::context::LoweringContext;
use super::network::matching;
use super::node::spec;
use super::stateless::Stateless;
use super::{egress, identity, user_secrets};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, label};

/// The name of the container that runs a relayer.
pub(crate) const RELAYER_CONTAINER: &str = label::ALTHING_RELAYER;
const FOLDER: &str = "/etc/althing";
/// The pod label with the chain id of the link's peer.
const PEER_LABEL: &str = "althing.dev/peer";
/// The pod label with a hash of the relayer's plan. The relayer reads its keys only when it starts.
const PLAN_LABEL: &str = "althing.dev/plan";
/// The ports at which the peer's nodes are assumed to be if egress is restricted. The operator does not read their Secret.
const PEER_PORTS: [u16; 2] = [443, 8545];

/// Builds the objects of all planned relayers.
pub(super) fn children(lowering: &LoweringContext<'_>) -> Vec<Child> {
    let groups = lowering.desired.relayers.iter();
    let relayers = groups.flat_map(|(group, all)| all.iter().map(move |(peer, relayer)| (group, *peer, relayer)));
    let children = relayers.filter_map(|(group, peer, relayer)| of_one(lowering, group, peer, relayer));
    children.flatten().collect()
}

fn of_one(lowering: &LoweringContext<'_>, group: &GroupName, peer: u64, relayer: &Relayer) -> Option<[Child; 4]> {
    let mut builder = lowering.builder(&ObjectRef::Group(group.clone()))?;
    // A relayer belongs to its agency, so the agency's template decides which machines it may run on.
    builder.template = lowering.builder(&ObjectRef::Agency(relayer.agency.clone()))?.template;
    let name = names::relayer(group, peer);
    let selector = [
        (label::NAME, label::ALTHING_RELAYER.to_owned()),
        (label::OWNER, group.to_string()),
        (PEER_LABEL, peer.to_string()),
    ];
    let selector = BTreeMap::from(selector.map(|(key, value)| (key.to_owned(), value)));
    let mut labels = selector.clone();
    labels.insert(label::CLIENT.to_owned(), "true".to_owned());
    let digest = format!("{:x}", alloy_primitives::keccak256(json!(relayer).to_string()));
    labels.insert(PLAN_LABEL.to_owned(), format!("{digest:.16}"));

    let has_secret = relayer.sides.iter().any(|it| matches!(it, Access::Secret(_)));
    let ports = BTreeSet::from_iter(PEER_PORTS.into_iter().filter(|_| has_secret));
    let policy = json!({
        "podSelector": matching(selector.clone()),
        "policyTypes": ["Ingress", "Egress"],
        "egress": egress::rules(builder.template.egress.as_ref(), &ports, None),
    });
    let (files, lists) = files(&name, relayer);
    let workload = Stateless {
        name: name.clone(),
        labels,
        selector,
        has_api_token: false,
        container: json!({
            "name": RELAYER_CONTAINER,
            "image": lowering.settings.console_image,
            "command": ["/althing-console"],
            "args": relayer.arguments(FOLDER),
            "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "256Mi"}},
        }),
        folder: FOLDER,
        files,
    };
    let child = |kind, content| builder.child(kind, name.clone(), Retention::Owned, content);
    Some([
        identity::account(&builder, name.clone()),
        child(
            ChildKind::ConfigMap,
            Map::from_iter([("data".to_owned(), json!(lists))]),
        ),
        child(ChildKind::NetworkPolicy, spec(&policy)),
        child(
            ChildKind::StatefulSet,
            spec(&workload.stateful_set(&builder, lowering.settings)),
        ),
    ])
}

/// Returns the sources of the pod's projected volume, and the data of its ConfigMap `name`.
///
/// The agency's client certificate is only in the folder of a group that it reaches through its own nodes.
fn files(name: &str, relayer: &Relayer) -> (Vec<Value>, BTreeMap<&'static str, String>) {
    let mut sources = vec![];
    let mut lists = BTreeMap::new();
    for (folder, access) in FOLDERS.into_iter().zip(&relayer.sides) {
        let item = |key: &str, file: &str| json!({"key": key, "path": format!("{folder}/{file}")});
        let secret = |identity: &Identity, items: Value| json!({"secret": {"name": names::key_secret(identity), "items": items}});
        sources.extend(
            relayer
                .keys()
                .map(|(identity, file)| secret(&identity, json!([item(names::KEY_FILE, file)]))),
        );
        match access {
            Access::Secret(given) => sources.push(json!(user_secrets::projection(given))),
            Access::Nodes(nodes) => {
                lists.insert(folder, urls(nodes));
                sources.push(json!({"configMap": {"name": name, "items": [item(folder, URLS_FILE)]}}));
                let items = [sdk::KEY, sdk::CERTIFICATE, sdk::TRUST].map(|file| item(file, file));
                sources.push(secret(&Identity::Sdk(relayer.agency.clone()), json!(items)));
            }
        }
    }
    (sources, lists)
}
