//! Builds the Services of a node: one for its peers, one for clients, and optionally one for peers in other clusters.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::ServiceType;
use althing_planner::name::NodeName;
use k8s_openapi::api::core::v1::{ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::context::LoweringContext;
use super::node::{NodeContext, spec};
use super::pod::port;
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names;

const CLUSTER_IP: &str = "ClusterIP";

/// Builds the headless Service that peers connect to. It publishes the pod's address before the pod is ready, because a
/// node needs peers to become ready.
pub(super) fn p2p(node: &NodeContext<'_>) -> Child {
    let service = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        publish_not_ready_addresses: Some(true),
        ports: Some(vec![service_port(port::P2P, node.process.ports.p2p)]),
        ..common(node, CLUSTER_IP)
    };
    // Without an external Service, this is the one through which other agencies reach the node.
    let wanted = node.spec.p2p.as_ref().and_then(|p2p| p2p.service.as_ref());
    let wanted = wanted.filter(|it| matches!(it.type_, None | Some(ServiceType::ClusterIP)));
    let annotations = wanted.map(|it| &it.annotations);
    child(
        &node.builder,
        names::p2p_service(&node.process.node),
        annotations,
        &service,
    )
}

/// Builds the Service for a node's RPC, channel and metrics ports. It routes traffic while the node serves at least one
/// group.
pub(super) fn clients(node: &NodeContext<'_>) -> Child {
    let ports = node.process.ports;
    let service = ServiceSpec {
        ports: Some(vec![
            service_port(port::RPC, ports.rpc),
            service_port(port::CHANNEL, ports.channel),
            service_port(port::METRICS, ports.metrics),
        ]),
        ..common(node, CLUSTER_IP)
    };
    child(&node.builder, names::node(&node.process.node), None, &service)
}

/// Builds the Service through which peers in other clusters reach the node, or returns `None` if the manifest requests
/// none.
///
/// A load balancer uses the traffic policy `Local` to preserve the peers' IP addresses, by which the node shares
/// out its handshake slots. A node port cannot use it, because peers connect to a fixed machine and the pod may run on any.
pub(super) fn external(node: &NodeContext<'_>) -> Option<Child> {
    let wanted = node.spec.p2p.as_ref()?.service.as_ref()?;
    let (kind, traffic) = match wanted.type_? {
        ServiceType::ClusterIP => return None,
        ServiceType::NodePort => ("NodePort", "Cluster"),
        ServiceType::LoadBalancer => ("LoadBalancer", "Local"),
    };
    let service = ServiceSpec {
        external_traffic_policy: Some(traffic.to_owned()),
        load_balancer_source_ranges: source_ranges(kind, &wanted.source_ranges),
        publish_not_ready_addresses: Some(true),
        ports: Some(vec![service_port(port::P2P, node.process.ports.p2p)]),
        ..common(node, kind)
    };
    let name = names::external_service(&node.process.node);
    Some(child(&node.builder, name, Some(&wanted.annotations), &service))
}

impl LoweringContext<'_> {
    /// Returns a status note if the node advertises a port other than the `nodePort` of its external Service. This is
    /// not an error, because a firewall may forward the advertised port.
    pub fn node_port_difference(&self, node: &NodeName) -> Option<String> {
        let p2p = self.manifests.nodes.get(node)?.spec.p2p.as_ref()?;
        let advertised = p2p.advertise.as_ref()?;
        let port = self.live.node_ports.get(node)?;
        (p2p.service_type() == Some(ServiceType::NodePort) && !advertised.ends_with(&format!(":{port}"))).then(|| {
            format!(
                "spec.p2p.advertise is {advertised}, and Service {} has the node port {port}: advertise that port, or forward to it",
                names::external_service(node)
            )
        })
    }
}

fn common(node: &NodeContext<'_>, kind: &str) -> ServiceSpec {
    ServiceSpec {
        type_: Some(kind.to_owned()),
        selector: Some(names::pod_selector(&node.process.node)),
        session_affinity: Some("None".to_owned()),
        ip_family_policy: families(kind),
        ..ServiceSpec::default()
    }
}

/// Returns the `ipFamilyPolicy` for a Service of type `kind`, which is `PreferDualStack`. For a load balancer it
/// returns `None` and leaves the choice to an administrator, because some clouds offer no dual-stack load balancers.
pub(super) fn families(kind: &str) -> Option<String> {
    (kind != "LoadBalancer").then(|| "PreferDualStack".to_owned())
}

/// Builds a Service port that targets the pod's port by name. It therefore keeps working for a pod that still listens
/// on an old port number while it waits for its restart.
pub(super) fn service_port(name: &str, number: u16) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port: i32::from(number),
        protocol: Some("TCP".to_owned()),
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}

/// Returns the `loadBalancerSourceRanges` of a Service of type `kind`. The API server refuses them on other types.
pub(super) fn source_ranges(kind: &str, networks: &[String]) -> Option<Vec<String>> {
    (kind == "LoadBalancer" && !networks.is_empty()).then(|| networks.to_vec())
}

/// Builds a Service. Its own `annotations` are treated like inherited ones, so that they are removed from it when the
/// manifest drops them.
pub(super) fn child(
    builder: &ChildBuilder<'_>,
    name: String,
    annotations: Option<&BTreeMap<String, String>>,
    service: &ServiceSpec,
) -> Child {
    let mut builder = builder.clone();
    builder
        .template
        .annotations
        .extend(annotations.cloned().unwrap_or_default());
    builder.child(ChildKind::Service, name, Retention::Owned, spec(service))
}
