//! A caller without a key can find out which node answers at an address.

use std::time::Duration;

use althing_network::presented_node_id;
use tokio::net::TcpListener;

use super::edition;
use super::pki::chain;
use super::running::{PATIENCE, start};

#[tokio::test]
async fn running_node_is_recognised_and_records_no_refusal() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let files = agency.node("node-0");
    let node = start(&files, &root, &[]).await;
    let address = format!("localhost:{}", node.local_address().port());
    let tls = edition().tls();
    assert_eq!(presented_node_id(&address, &tls, PATIENCE).await, Some(files.node_id));

    // By the time a later peer is connected, the node has read the end of the probe's handshake.
    let peer = start(&agency.node("node-1"), &root, &[&node]).await;
    peer.is_connected_to(&files.node_id).await;
    assert!(node.refusals().is_empty(), "{:?}", node.refusals());

    node.shutdown().await;
    assert_ne!(presented_node_id(&address, &tls, PATIENCE).await, Some(files.node_id));
}

#[tokio::test]
async fn silent_server_has_no_node_id() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let found = presented_node_id(&address, &edition().tls(), Duration::from_millis(100)).await;
    assert_eq!(found, None);
}
