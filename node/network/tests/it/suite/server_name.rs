//! A proxy can route connections by the host name that was dialled (SNI).

use althing_network::{DialTarget, presented_node_id};
use rustls::server::Acceptor;
use tokio::net::TcpListener;
use tokio_rustls::LazyConfigAcceptor;

use super::edition;
use super::pki::chain;
use super::running::{PATIENCE, config, settings, start_with, within};

/// Accepts one connection, and returns the server name in its first message.
async fn name_sent_to(listener: &TcpListener) -> Option<String> {
    let (tcp, _) = within("a connection", listener.accept()).await.unwrap();
    let started = LazyConfigAcceptor::new(Acceptor::default(), tcp).await.unwrap();
    started.client_hello().server_name().map(str::to_owned)
}

#[tokio::test]
async fn host_name_is_sent_and_ip_address_is_not() {
    let root = chain("trade");
    let files = root.agency("agency-a").node("node-0");
    for (host, expected) in [("localhost", Some("localhost")), ("127.0.0.1", None)] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("{host}:{}", listener.local_addr().unwrap().port());

        let tls = edition().tls();
        let (_, name) = tokio::join!(presented_node_id(&address, &tls, PATIENCE), name_sent_to(&listener));
        assert_eq!(name.as_deref(), expected, "the probe");

        let mut wanted = settings(&files, &root, &[]);
        wanted.peers = vec![DialTarget { address, node_id: None }];
        let node = start_with(config(), wanted).await;
        assert_eq!(name_sent_to(&listener).await.as_deref(), expected, "the node");
        node.shutdown().await;
    }
}
