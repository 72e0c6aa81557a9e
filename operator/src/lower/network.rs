//! Builds a node's NetworkPolicy. The peer-to-peer port is open to everyone, because TLS authenticates peers. The other
//! ports are open only to labelled clients and to the operator.

use std::collections::BTreeMap;

use althing_planner::plan::Ports;
use k8s_openapi::api::networking::v1::{
    NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde_json::Value;

use super::egress;
use super::node::{NodeContext, spec};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, label};
use crate::settings::Settings;

/// Builds a node's NetworkPolicy. It covers both the current ports and those after the next restart. Ports are given by
/// number, which every network plugin supports.
pub(super) fn policy(node: &NodeContext<'_>) -> Child {
    let wanted = node.process.ports;
    let running = node.lowering.live.ports.get(&node.process.node).copied();
    let ports = |of: fn(Ports) -> Vec<u16>| {
        let running = running.map(of).unwrap_or_default();
        let mut all = of(wanted);
        all.extend(running.into_iter().filter(|port| !of(wanted).contains(port)));
        Some(all.into_iter().map(tcp).collect())
    };
    let elsewhere = node
        .spec
        .rpc
        .as_ref()
        .and_then(|rpc| clients_in(&rpc.client_namespaces));
    let elsewhere = elsewhere.map(|clients| NetworkPolicyIngressRule {
        ports: ports(|it| vec![it.rpc, it.channel]),
        from: Some(vec![clients]),
    });
    let mut policy = NetworkPolicySpec {
        pod_selector: Some(matching(names::pod_selector(&node.process.node))),
        policy_types: Some(vec!["Ingress".to_owned(), "Egress".to_owned()]),
        ingress: Some(vec![
            NetworkPolicyIngressRule {
                ports: ports(|it| vec![it.p2p]),
                from: None,
            },
            NetworkPolicyIngressRule {
                ports: ports(|it| vec![it.rpc, it.channel, it.metrics]),
                from: Some(vec![clients(), operators(node.lowering.settings)]),
            },
        ]),
        egress: Some(egress::with_backup(
            node.lowering,
            node.builder.template.egress.as_ref(),
            egress::ports_of(node),
            node.backup().map(|access| access.config).as_ref(),
        )),
    };
    policy.ingress.get_or_insert_default().extend(elsewhere);
    node.builder.child(
        ChildKind::NetworkPolicy,
        names::node(&node.process.node),
        Retention::Owned,
        spec(&policy),
    )
}

/// Returns a NetworkPolicy peer that matches the pods of the same namespace that are labelled as clients.
pub(super) fn clients() -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: Some(matching(one(label::CLIENT, "true"))),
        ..NetworkPolicyPeer::default()
    }
}

/// Returns a NetworkPolicy peer that matches the pods in `namespaces` that are labelled as clients, or `None` if
/// `namespaces` is empty.
pub(super) fn clients_in(namespaces: &[String]) -> Option<NetworkPolicyPeer> {
    (!namespaces.is_empty()).then(|| NetworkPolicyPeer {
        namespace_selector: Some(named(namespaces.to_vec())),
        ..clients()
    })
}

/// Returns a NetworkPolicy peer that matches the operator's pods. It also selects the operator's namespace: any pod can
/// carry the operator's label, but only the API server sets the label with a namespace's name.
pub(super) fn operators(settings: &Settings) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        namespace_selector: Some(named(vec![settings.operator_namespace.clone()])),
        pod_selector: Some(matching(one(label::NAME, label::ALTHING_OPERATOR))),
        ..NetworkPolicyPeer::default()
    }
}

/// Returns the namespace from which a node's NetworkPolicy admits the operator.
pub(crate) fn admitted_operator(policy: &Value) -> Option<String> {
    let name = policy.pointer("/spec/ingress/1/from/1/namespaceSelector/matchExpressions/0/values/0");
    Some(name?.as_str()?.to_owned())
}

pub(super) fn named(namespaces: Vec<String>) -> LabelSelector {
    LabelSelector {
        match_labels: None,
        match_expressions: Some(vec![LabelSelectorRequirement {
            key: "kubernetes.io/metadata.name".to_owned(),
            operator: "In".to_owned(),
            values: Some(namespaces),
        }]),
    }
}

fn one(key: &str, value: &str) -> BTreeMap<String, String> {
    BTreeMap::from([(key.to_owned(), value.to_owned())])
}

pub(super) fn matching(labels: BTreeMap<String, String>) -> LabelSelector {
    LabelSelector {
        match_labels: Some(labels),
        match_expressions: None,
    }
}

pub(super) fn tcp(port: u16) -> NetworkPolicyPort {
    NetworkPolicyPort {
        port: Some(IntOrString::Int(i32::from(port))),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    }
}
