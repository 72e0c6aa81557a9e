//! Nodes that answer: what a real one says to `althing_status`, over TLS with its own certificate, at the address of its pod.
//!
//! The operator asks every node every few seconds, and a Group is Ready only while a quorum of its sealers answers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret};
use kube::api::{ListParams, WatchEvent, WatchParams};
use kube::core::DynamicObject;
use kube::{Api, Client, ResourceExt};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::shape::resource;
use crate::report;

/// Selects the children of Nodes.
const OF_NODES: &str = "althing.dev/kind=Node";
/// The label with the name of a child's Node.
const OWNER: &str = "althing.dev/owner";
/// The RPC port of every node in a cluster.
const PORT: u16 = 8545;
/// Bytes of a question.
const QUESTION_BYTES_MAX: usize = 64 * 1024;

/// A played node.
struct Node {
    acceptor: TlsAcceptor,
    status: String,
}

/// Lets each node answer as soon as its pod has an address, until the task is ended.
pub(super) async fn answer(client: Client) {
    let mut listeners = Listeners::default();
    loop {
        if let Err(error) = listeners.watch(&client).await {
            let _ = report::line(&format!("    nodes: {error:#}"));
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}

#[derive(Default)]
struct Listeners {
    addresses: BTreeSet<IpAddr>,
    tasks: JoinSet<()>,
}

impl Listeners {
    async fn watch(&mut self, client: &Client) -> anyhow::Result<()> {
        let running = WatchParams::default().labels(OF_NODES).fields("status.phase=Running");
        let mut events = Api::<Pod>::all(client.clone()).watch(&running, "0").await?.boxed();
        while let Some(event) = events.try_next().await? {
            let (WatchEvent::Added(pod) | WatchEvent::Modified(pod)) = event else {
                continue;
            };
            let address = pod
                .status
                .as_ref()
                .and_then(|status| status.pod_ip.as_ref()?.parse().ok());
            if let Some(address) = address.filter(|address| !self.addresses.contains(address)) {
                let listener = TcpListener::bind((address, PORT)).await?;
                self.addresses.insert(address);
                self.tasks.spawn(listen(listener, client.clone(), pod));
            }
        }
        Ok(())
    }
}

/// Reads the objects that the operator made for the pod's node. Fails while one of its groups is not among them.
async fn read(client: &Client, pod: &Pod) -> anyhow::Result<Node> {
    let namespace = pod.namespace().context("a pod without a namespace")?;
    let name = pod.labels().get(OWNER).context("a pod without an owner")?;
    let all = ListParams::default().match_any();
    let own = all.clone().labels(&format!("{OF_NODES},{OWNER}={name}"));
    let secrets = Api::<Secret>::namespaced(client.clone(), &namespace).list(&own).await?;
    // The node's other Secrets have the same file names.
    let of_listener = [format!("{name}-tls"), format!("{name}-tls-key")];
    let of_listener = secrets.into_iter().filter(|it| of_listener.contains(&it.name_any()));
    let files = of_listener.filter_map(|secret| secret.data).flatten();
    let files = files.map(|(file, bytes)| (file, bytes.0)).collect();
    let configs = Api::<ConfigMap>::namespaced(client.clone(), &namespace)
        .list(&own)
        .await?;
    let configs: BTreeMap<_, _> = configs.into_iter().filter_map(|config| config.data).flatten().collect();
    let groups = Api::<DynamicObject>::namespaced_with(client.clone(), &namespace, &resource("Group", "ledgergroups"));
    let mut reports = serde_json::Map::new();
    for group in groups.list(&all).await? {
        let spec = &group.data["spec"];
        let status = &group.data["status"];
        let mut sealers = spec["genesis"]["sealers"].as_array().into_iter().flatten();
        if !sealers.any(|sealer| sealer == name) {
            continue;
        }
        let number = spec["groupId"].to_string();
        let settings = configs.get(&format!("group.{number}.ini")).context("no settings yet")?;
        let report = json!({
            "genesisHash": status.get("genesisHash").context("no genesis yet")?,
            "height": 7, "view": 1, "leader": status["sealers"][0],
            "sealers": status["sealers"], "live": status["sealers"], "role": "sealer", "inSync": true,
            "settingsDigest": alloy_primitives::keccak256(settings),
        });
        reports.insert(number, report);
    }
    Ok(Node {
        acceptor: TlsAcceptor::from(Arc::new(tls(&files)?)),
        status: json!({"jsonrpc": "2.0", "id": 1, "result": {"version": "0.1.0", "groups": reports}}).to_string(),
    })
}

/// Like the RPC port of a node: its own certificate, and clients' certificates verified when they show one.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
fn tls(files: &BTreeMap<String, Vec<u8>>) -> anyhow::Result<ServerConfig> {
    let file = |name: &str| files.get(name).with_context(|| format!("no file {name}"));
    let certificates = |pem: &[u8]| {
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
        read.map_err(|error| anyhow!("{error}"))
    };
    let mut roots = RootCertStore::empty();
    for root in certificates(file("ca.crt")?)? {
        roots.add(root)?;
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let clients = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider));
    let key = PrivateKeyDer::from_pem_slice(file("key.pem")?).map_err(|error| anyhow!("{error}"))?;
    Ok(ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(clients.allow_unauthenticated().build()?)
        .with_single_cert(certificates(file("node.crt")?)?, key)?)
}

async fn listen(listener: TcpListener, client: Client, pod: Pod) {
    let mut node = read(&client, &pod).await;
    while let Ok((stream, _)) = listener.accept().await {
        if node.is_err() {
            node = read(&client, &pod).await;
        }
        // The operator asks again after a broken connection.
        let _ = match &node {
            Ok(node) => exchange(stream, &node.acceptor, &node.status).await,
            Err(error) => report::line(&format!("    {} does not answer: {error:#}", pod.name_any())),
        };
    }
}

/// One question, whatever it is, and one answer.
async fn exchange(stream: TcpStream, acceptor: &TlsAcceptor, said: &str) -> anyhow::Result<()> {
    let mut stream = acceptor.accept(stream).await?;
    let mut question = vec![];
    while !is_whole(&question) && question.len() < QUESTION_BYTES_MAX {
        if stream.read_buf(&mut question).await? == 0 {
            return Ok(());
        }
    }
    let head = "HTTP/1.1 200 OK\r\ncontent-type: application/json\r\nconnection: close\r\ncontent-length:";
    let answer = format!("{head} {}\r\n\r\n{said}", said.len());
    stream.write_all(answer.as_bytes()).await?;
    Ok(stream.shutdown().await?)
}

/// Whether the body is as long as the head says.
fn is_whole(question: &[u8]) -> bool {
    let text = String::from_utf8_lossy(question);
    let Some((head, body)) = text.split_once("\r\n\r\n") else {
        return false;
    };
    let length = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length")
            .then(|| value.trim().parse().ok())?
    });
    body.len() >= length.unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_is_whole_when_its_body_is() {
        assert!(!is_whole(b"POST / HTTP/1.1\r\nContent-Length: 2\r\n"));
        assert!(!is_whole(b"POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n{"));
        assert!(is_whole(b"POST / HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}"));
    }
}
