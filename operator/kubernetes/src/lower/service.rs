//! Services of a node: one for other nodes, one for clients, and one for other clusters where its manifest asks for it.

use althing_crds::v1alpha1::ServiceType;
use althing_operator::name::NodeName;
use k8s_openapi::api::core::v1::{ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::context::LoweringContext;
use super::node::{NodeContext, spec};
use super::pod::port;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

const CLUSTER_IP: &str = "ClusterIP";

/// The headless Service other nodes dial. It names the pod before it is ready: a node becomes ready by being dialled.
pub(super) fn p2p(node: &NodeContext<'_>) -> Child {
    let service = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        publish_not_ready_addresses: Some(true),
        ports: Some(vec![service_port(port::P2P, node.process.ports.p2p)]),
        ..common(node, CLUSTER_IP)
    };
    child(node, names::p2p_service(&node.process.node), &service)
}

/// The Service of clients: it leads to the node while that serves at least one group.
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
    child(node, names::node(&node.process.node), &service)
}

/// The Service through which other clusters dial the node, where its manifest asks for one.
///
/// A load balancer keeps the addresses of peers (`Local`), by which the node shares its handshakes. A node port cannot: it is dialled at a
/// fixed machine, and the pod may be on any.
pub(super) fn external(node: &NodeContext<'_>) -> Option<Child> {
    let (kind, traffic) = match node.spec.p2p.as_ref()?.service? {
        ServiceType::ClusterIP => return None,
        ServiceType::NodePort => ("NodePort", "Cluster"),
        ServiceType::LoadBalancer => ("LoadBalancer", "Local"),
    };
    let service = ServiceSpec {
        external_traffic_policy: Some(traffic.to_owned()),
        publish_not_ready_addresses: Some(true),
        ports: Some(vec![service_port(port::P2P, node.process.ports.p2p)]),
        ..common(node, kind)
    };
    Some(child(node, names::external_service(&node.process.node), &service))
}

impl LoweringContext<'_> {
    /// A note and no refusal, because a firewall may forward the advertised port.
    pub fn node_port_difference(&self, node: &NodeName) -> Option<String> {
        let p2p = self.manifests.nodes.get(node)?.spec.p2p.as_ref()?;
        let advertised = p2p.advertise.as_ref()?;
        let port = self.live.node_ports.get(node)?;
        (p2p.service == Some(ServiceType::NodePort) && !advertised.ends_with(&format!(":{port}"))).then(|| {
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

/// Every family that the cluster has. Some clouds make no load balancer for two, so there an administrator chooses.
pub(super) fn families(kind: &str) -> Option<String> {
    (kind != "LoadBalancer").then(|| "PreferDualStack".to_owned())
}

/// The pod's port is found by its name: a pod that still waits for its restart listens where its own template says.
pub(super) fn service_port(name: &str, number: u16) -> ServicePort {
    ServicePort {
        name: Some(name.to_owned()),
        port: i32::from(number),
        protocol: Some("TCP".to_owned()),
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}

fn child(node: &NodeContext<'_>, name: String, service: &ServiceSpec) -> Child {
    node.builder
        .child(ChildKind::Service, name, Retention::Owned, spec(service))
}
