//! Where nodes listen: loopback unless `spec.p2p.listen` is given, the first ports of the machine, one step up per node.

use std::net::{IpAddr, Ipv6Addr};

use althing_crds::v1alpha1::Node;

use super::layout::Layout;
use super::ports::{PortAllocation, PortRequest, PortRequests};
use super::process::port::is_free;
use super::{LOOPBACK, LocalError, durable};
use crate::durable::Mode;
use althing_operator::manifest::Manifests;
use althing_operator::name::{Namespace, NodeName};
use althing_operator::plan::{Endpoint, Placement, Ports};

/// The endpoints of a namespace's own nodes. New allocations are on disk before they are returned.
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
    if allocation != before {
        durable::write_json(&path, &allocation, Mode::Public)?;
    }
    let own = ports.into_iter().filter(|((of, _), _)| of == namespace);
    let listen = |node: &NodeName| {
        let p2p = all.namespaces.get(namespace)?.nodes.get(node)?.spec.p2p.as_ref()?;
        // Planning reports one that is no address.
        p2p.listen.as_ref()?.parse().ok()
    };
    Ok(own
        .map(|((_, node), ports)| (node.clone(), endpoint(listen(&node).unwrap_or(LOOPBACK), ports)))
        .collect())
}

/// Only the peers' port leaves loopback: it alone demands a certificate.
fn endpoint(listen: IpAddr, ports: Ports) -> Endpoint {
    let dialled = match listen {
        IpAddr::V4(address) if address.is_unspecified() => LOOPBACK,
        IpAddr::V6(address) if address.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        address => address,
    };
    Endpoint {
        p2p_listen: listen.to_string(),
        advertise: dialled.to_string(),
        ..Endpoint::on_machine(LOOPBACK.to_string(), ports)
    }
}

/// The own nodes of all namespaces, and the ports their manifests name.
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
    // The schema holds ports to 1 to 65535 already.
    PortRequest(ports.map(|port| port.and_then(|number| u16::try_from(number).ok())))
}
