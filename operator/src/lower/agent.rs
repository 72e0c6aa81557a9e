//! Builds the Kubernetes objects of a bridge agent: a StatefulSet, ServiceAccount, ConfigMap and two NetworkPolicies.
//!
//! A StatefulSet is used because it never has two pods with the same name. Two agents with one key would take each
//! other's transaction nonces.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv6Addr, SocketAddr};

use althing_bridge_types::{CONFIG_FILE, PORT};
use althing_planner::health::status::ObjectRef;
use althing_planner::name::AgentName;
use althing_planner::plan::agent::{Agent, KEY_FILE};
use althing_planner::plan::{Identity, UserSecret};
use althing_planner::sdk;
use serde_json::{Map, Value, json};

use super::context::LoweringContext;
use super::network::{clients, matching, operators, tcp};
use super::node::spec;
use super::pod::{self, port};
use super::stateless::Stateless;
use super::{egress, user_secrets};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names::{self, label};

/// The name of the container that runs a bridge agent.
pub const AGENT_CONTAINER: &str = althing_bridge_types::PROGRAM;
const FOLDER: &str = "/etc/althing";
/// The label of an agent's pod whose key is in an HSM.
const KEY_PLACE_LABEL: &str = "althing.dev/key";
/// The pod label with the account of the agent's key.
const ACCOUNT_LABEL: &str = "althing.dev/account";

impl LoweringContext<'_> {
    /// Builds the objects of all planned bridge agents. An agent that cannot be planned at present is skipped, and
    /// keeps its existing objects.
    pub(super) fn agents(&self) -> impl Iterator<Item = Child> {
        let planned = self.desired.agents.iter().filter_map(|(name, agent)| {
            Some(AgentContext {
                lowering: self,
                builder: self.builder(&ObjectRef::Bridge(name.bridge().clone()))?,
                name,
                agent: agent.as_ref()?,
            })
        });
        planned.flat_map(|agent| agent.children())
    }
}

struct AgentContext<'a> {
    lowering: &'a LoweringContext<'a>,
    builder: ChildBuilder<'a>,
    name: &'a AgentName,
    agent: &'a Agent,
}

impl AgentContext<'_> {
    fn children(mut self) -> [Child; 5] {
        // An agent belongs to its agency, so the agency's template decides which machines it may run on.
        let agency = self.lowering.builder(&ObjectRef::Agency(self.name.agency().clone()));
        self.builder.template = agency.map(|it| it.template).unwrap_or_default();
        let child = |kind, suffix: &str, content| {
            let mut child = self
                .builder
                .child(kind, names::agent(self.name) + suffix, Retention::Owned, content);
            child.body["metadata"]["labels"][label::AGENCY] = json!(self.name.agency());
            child
        };
        let field = |key: &str, value| Map::from_iter([(key.to_owned(), value)]);
        [
            child(
                ChildKind::ServiceAccount,
                "",
                field("automountServiceAccountToken", json!(false)),
            ),
            child(
                ChildKind::ConfigMap,
                "",
                field("data", json!({CONFIG_FILE: self.agent.config.render()})),
            ),
            child(ChildKind::NetworkPolicy, "", spec(&self.policy())),
            child(ChildKind::NetworkPolicy, "-rpc", spec(&self.policy_of_nodes())),
            child(ChildKind::StatefulSet, "", spec(&self.stateful_set())),
        ]
    }

    fn selector(&self) -> BTreeMap<String, String> {
        let labels = [
            (label::NAME, label::ALTHING_BRIDGE),
            (label::OWNER, self.name.bridge().as_str()),
            (label::AGENCY, self.name.agency().as_str()),
        ];
        labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
    }

    /// Builds the spec of the NetworkPolicy for the pod of a bridge agent. If egress is restricted, it
    /// assumes port 443 for the foreign chain, whose endpoints are in a Secret that the operator does not read.
    fn policy(&self) -> Value {
        let ports = BTreeSet::from([443]);
        json!({
            "podSelector": matching(self.selector()),
            "policyTypes": ["Ingress", "Egress"],
            "ingress": [{"ports": [tcp(PORT)], "from": [clients(), operators(self.lowering.settings)]}],
            "egress": egress::rules(self.builder.template.egress.as_ref(), &ports, None),
        })
    }

    /// Builds the spec of a NetworkPolicy that lets a bridge agent reach the RPC port of its nodes. Policies
    /// are additive, so the nodes' own policies need no change.
    fn policy_of_nodes(&self) -> Value {
        let ports = self.agent.nodes.iter().flat_map(|node| {
            let wanted = self.lowering.manifests.nodes.get(node).map(crate::placement::ports);
            wanted.into_iter().chain(self.lowering.live.ports.get(node).copied())
        });
        let ports: BTreeSet<u16> = ports.map(|it| it.rpc).collect();
        json!({
            "podSelector": {
                "matchLabels": {label::NAME: label::ALTHING_NODE},
                "matchExpressions": [{"key": label::NODE, "operator": "In", "values": self.agent.nodes}],
            },
            "policyTypes": ["Ingress"],
            "ingress": [{"ports": Vec::from_iter(ports.into_iter().map(tcp)), "from": [{"podSelector": matching(self.selector())}]}],
        })
    }

    /// Builds the spec of the StatefulSet of a bridge agent. Unlike for nodes, Kubernetes replaces the pod by
    /// itself: an agent needs no coordinated restart, because transfers merely wait while it is down.
    fn stateful_set(&self) -> Value {
        let listen = SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), PORT);
        let mut labels = self.selector();
        // The kubelet never rereads the immutable Secret of a private key, so the pod must be replaced when that key is
        // replaced or has moved into an HSM.
        let config = &self.agent.config;
        let own = config.settings.signers.iter().find(|it| it.agency == config.agency);
        labels.extend(own.map(|it| (ACCOUNT_LABEL.to_owned(), format!("{:#x}", it.account))));
        let key = self.lowering.identities.get(&Identity::Agent(self.name.clone()));
        if key.is_some_and(|it| it.reference.is_some()) {
            labels.insert(KEY_PLACE_LABEL.to_owned(), "hsm".to_owned());
        }
        let workload = Stateless {
            name: names::agent(self.name),
            labels,
            selector: self.selector(),
            has_api_token: false,
            container: json!({
                "name": AGENT_CONTAINER,
                "image": self.lowering.settings.bridge_image,
                "args": althing_bridge_types::arguments(&format!("{FOLDER}/{CONFIG_FILE}"), listen),
                "ports": [{"name": port::METRICS, "containerPort": PORT, "protocol": "TCP"}],
                "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"cpu": "1", "memory": "256Mi"}},
                "livenessProbe": pod::probe("/livez", 10, 6),
            }),
            folder: FOLDER,
            files: self.files(),
        };
        workload.stateful_set(&self.builder, self.lowering.settings)
    }

    /// Returns the sources of the projected volume with the configuration, keys and JSON-RPC endpoints of a bridge
    /// agent.
    ///
    /// Only named entries of each Secret are mounted, so a manifest cannot bring another private key into the pod by
    /// giving that key's Secret as `endpointsSecretName`.
    fn files(&self) -> Vec<Value> {
        let item = |key: &str, path: &str| json!({"key": key, "path": path});
        let own = names::key_secret(&Identity::Agent(self.name.clone()));
        let client = names::key_secret(&Identity::Sdk(self.name.agency().clone()));
        vec![
            json!({"configMap": {"name": names::agent(self.name)}}),
            json!({"secret": {"name": own, "items": [item(names::KEY_FILE, KEY_FILE)]}}),
            json!({"secret": {"name": client, "items": ([sdk::KEY, sdk::CERTIFICATE, sdk::TRUST].map(|it| item(it, it)))}}),
            json!(user_secrets::projection(&UserSecret::endpoints(
                &self.agent.endpoints_secret
            ))),
        ]
    }
}
