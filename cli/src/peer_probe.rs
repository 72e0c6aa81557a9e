//! Finds out which node answers at a peer address.

use std::time::Duration;

use althing_network::TlsEdition;
use althing_planner::name::NodeName;
use althing_planner::plan::PublicKey;
use althing_types::NodeId;
use althing_types::genesis::Cryptography;

const TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the nodeID whose key the server at `address` (`host:port`) proves to hold. It needs no private key.
///
/// `None` means only that no node answered within three seconds: a firewall may hide a running one. Another TLS server,
/// such as a proxy without a route for the host, can yield a nodeID too, so compare the result with the expected one.
pub async fn presented_node_id(address: &str, cryptography: Cryptography) -> Option<NodeId> {
    let edition = match cryptography {
        Cryptography::Standard => TlsEdition::standard(),
        Cryptography::Sm => TlsEdition::sm(),
    };
    althing_network::presented_node_id(address, &edition, TIMEOUT).await
}

/// Probes nodes at their addresses, and describes those that answer with their key, as `NODE at ADDRESS`.
pub async fn answering_nodes(nodes: impl IntoIterator<Item = (NodeName, PublicKey, String)>) -> Vec<String> {
    let probes = nodes.into_iter().map(async |(name, key, address)| {
        let presented = presented_node_id(&address, key.kind().cryptography()).await;
        (presented == Some(key.node_id()?)).then(|| format!("{name} at {address}"))
    });
    futures::future::join_all(probes).await.into_iter().flatten().collect()
}
