//! Looks for the nodes of the state directory from which keys were taken.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use althing_cli::peer_probe::answering_nodes;
use althing_local_edge::{Archive, listener_on};
use althing_planner::manifest::NamespaceManifests;

/// Describes the nodes that answer with a key of `archive`, at their advertised addresses or on this machine. Deleting a state
/// directory does not end its processes.
pub(crate) async fn running_nodes(archive: &Archive, manifests: &NamespaceManifests) -> Vec<String> {
    let probes = archive.nodes().into_iter().map(async |(name, key, port)| {
        let manifest = manifests.nodes.get(&name);
        let p2p = manifest.and_then(|it| it.spec.p2p.clone()).unwrap_or_default();
        let listen = p2p.listen.and_then(|it| it.parse::<IpAddr>().ok());
        let host = listen.filter(|it| !it.is_unspecified());
        let host = host.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
        let port = p2p.port.and_then(|it| u16::try_from(it).ok()).or(port);
        let here = port.map(|port| SocketAddr::new(host, port).to_string());
        let addresses: BTreeSet<_> = p2p.advertise.into_iter().chain(here).collect();
        let answering = answering_nodes(addresses.into_iter().map(|it| (name.clone(), key, it))).await;
        let first = answering.into_iter().next()?;
        Some(match port.and_then(listener_on) {
            Some(process) => format!("{first} ({process} on this machine, which kill ends)"),
            None => first,
        })
    });
    futures::future::join_all(probes).await.into_iter().flatten().collect()
}
