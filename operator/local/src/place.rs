//! Assigns listen addresses and ports to the nodes on this machine. Nodes listen on loopback unless `spec.p2p.listen`
//! or `spec.rpc.listen` is set, and each gets the base ports plus its own offset.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use althing_crds::v1alpha1::{Node, NodeSpec};

use super::layout::Layout;
use super::ports::{PortAllocation, PortRequest, PortRequests};
use super::process::port::is_free;
use super::{LocalError, durable};
use crate::durable::Mode;
use althing_planner::manifest::Manifests;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::{Endpoint, Placement, Ports};

/// The default address on which the nodes of one machine listen and connect to each other.
pub(super) const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// Returns the addresses and ports of a namespace's local nodes, counting up from the base ports `first`. New
/// assignments are written to disk before they are returned.
pub(super) fn place(
    layout: &Layout,
    first: Ports,
    all: &Manifests,
    namespace: &Namespace,
) -> Result<Placement, LocalError> {
    let requests = requests(all);
    let path = layout.placement();
    let mut allocation: PortAllocation = durable::read_json(&path)?.unwrap_or_default();
    let before = allocation.clone();
    allocation.allocate(&requests, first, |port| !is_free(LOOPBACK, port))?;
    let ports = allocation.all(&requests)?;
    check_remote_rpc(all, &ports)?;
    if allocation != before {
        durable::write_json(&path, &allocation, Mode::Public)?;
    }
    let own = ports.into_iter().filter(|((of, _), _)| of == namespace);
    let spec = |node: &NodeName| Some(&all.namespaces.get(namespace)?.nodes.get(node)?.spec);
    Ok(own
        .filter_map(|((_, node), ports)| Some((node.clone(), endpoint(spec(&node)?, ports))))
        .collect())
}

/// Fails if the port in a `spec.rpc.listen` is also that of another listener at the same address.
fn check_remote_rpc(all: &Manifests, ports: &BTreeMap<(Namespace, NodeName), Ports>) -> Result<(), LocalError> {
    let mut listeners: Vec<(SocketAddr, String)> = vec![];
    let mut remote = vec![];
    for ((namespace, node), ports) in ports {
        let endpoint = endpoint(&all.namespaces[namespace].nodes[node].spec, *ports);
        let p2p = endpoint.p2p_listen.parse().unwrap_or(LOOPBACK);
        let channel = endpoint.remote_rpc.map_or(LOOPBACK, |it| it.ip());
        for (purpose, address, port) in [
            ("p2p", p2p, ports.p2p),
            ("channel", channel, ports.channel),
            ("local JSON-RPC", LOOPBACK, ports.rpc),
            ("metrics", LOOPBACK, ports.metrics),
        ] {
            listeners.push((SocketAddr::new(address, port), format!("the {purpose} port of {node}")));
        }
        remote.extend(endpoint.remote_rpc.map(|it| (it, node)));
    }
    for (address, node) in remote {
        let collides = |other: &SocketAddr| {
            let is_same_host =
                other.ip() == address.ip() || other.ip().is_unspecified() || address.ip().is_unspecified();
            is_same_host && other.port() == address.port()
        };
        if let Some((_, user)) = listeners.iter().find(|(other, _)| collides(other)) {
            return Err(LocalError::RpcListenTaken {
                node: node.clone(),
                port: address.port(),
                user: user.clone(),
            });
        }
        listeners.push((address, format!("in spec.rpc.listen of {node}")));
    }
    Ok(())
}

/// Builds the endpoint of a node. The ports without TLS always stay on loopback. An invalid address is ignored here, because
/// planning reports it.
fn endpoint(spec: &NodeSpec, ports: Ports) -> Endpoint {
    let listen = spec.p2p.as_ref().and_then(|it| it.listen.as_ref()?.parse().ok());
    let listen = listen.unwrap_or(LOOPBACK);
    let dialled = match listen {
        IpAddr::V4(address) if address.is_unspecified() => LOOPBACK,
        IpAddr::V6(address) if address.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        address => address,
    };
    let rpc = spec.rpc.clone().unwrap_or_default();
    Endpoint {
        p2p_listen: listen.to_string(),
        advertise: dialled.to_string(),
        remote_rpc: rpc.listen.and_then(|it| it.parse().ok()),
        dns_names: rpc.dns_names,
        ..Endpoint::on_machine(LOOPBACK.to_string(), ports)
    }
}

/// Collects the local nodes of all namespaces, with the ports that their manifests request.
fn requests(all: &Manifests) -> PortRequests {
    let own = all.namespaces.values().flat_map(|manifests| {
        let nodes = manifests.nodes.iter().filter(|(_, node)| node.spec.external.is_none());
        nodes.map(|(name, node)| ((manifests.namespace.clone(), name.clone()), request(node)))
    });
    own.collect()
}

fn request(node: &Node) -> PortRequest {
    let spec = &node.spec;
    let ports = [
        spec.p2p.as_ref().and_then(|p2p| p2p.port),
        spec.channel.as_ref().and_then(|listener| listener.port),
        spec.rpc.as_ref().and_then(|listener| listener.port),
        spec.metrics.as_ref().and_then(|listener| listener.port),
    ];
    // The schema already restricts ports to the range 1 to 65535.
    PortRequest(ports.map(|port| port.and_then(|number| u16::try_from(number).ok())))
}
