//! Finds out which node answers at a peer address.

use std::time::Duration;

use althing_network::TlsEdition;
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
