//! The channel port, with a client that writes frames by hand.

mod access_log;
mod admission;
mod events;
mod hostile;
mod readers;
mod requests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_rpc::{ChannelConfig, Client, ClientRefusal, Limits, ListenerTls, ServeConfig};
use althing_types::AgencyKeyHash;
use rustls::pki_types::CertificateDer;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::chain::MemoryGroup;
use super::node::MemoryNode;
use super::server::{TestServer, config, node, soon, start_with};
use super::transport::tls;

const RPC: u16 = 0x12;
const HEARTBEAT: u16 = 0x13;
const HANDSHAKE: u16 = 0x14;
const TOPICS: u16 = 0x32;

/// Takes every client for the same application, until that is revoked.
#[derive(Debug)]
struct OneClient {
    config: Arc<rustls::ServerConfig>,
    is_revoked: AtomicBool,
}

impl ListenerTls for OneClient {
    fn server_config(&self) -> Arc<rustls::ServerConfig> {
        Arc::clone(&self.config)
    }

    fn client(&self, _chain: &[CertificateDer<'static>]) -> Result<Client, ClientRefusal> {
        if self.is_revoked.load(Ordering::Relaxed) {
            return Err(ClientRefusal::Certificate("revoked".into()));
        }
        Ok(Client {
            name: "sdk".into(),
            key: AgencyKeyHash::default(),
            public_key: None,
            account: Default::default(),
            is_administrator: false,
        })
    }
}

struct Channel {
    server: TestServer,
    groups: Vec<Arc<MemoryGroup>>,
    tls: Arc<OneClient>,
    connector: TlsConnector,
}

impl Channel {
    async fn start(limits: Limits) -> Self {
        let (first, node) = node();
        Self::start_on(limits, first, node).await
    }

    async fn start_on(limits: Limits, first: Arc<MemoryGroup>, node: MemoryNode) -> Self {
        let (server, client) = tls(&[&rustls::version::TLS12]);
        let tls = Arc::new(OneClient {
            config: Arc::new(server),
            is_revoked: AtomicBool::new(false),
        });
        let channel = Some(ChannelConfig {
            listen: "127.0.0.1:0".parse().unwrap(),
            tls: Arc::clone(&tls) as _,
        });
        let groups = node.groups.values().cloned().collect();
        let config = ServeConfig {
            channel,
            ..config(limits)
        };
        let server = start_with(config, first, node).await.unwrap();
        let connector = TlsConnector::from(Arc::new(client));
        Self {
            server,
            groups,
            tls,
            connector,
        }
    }

    /// An application that has agreed on this version; at 1 it has sent nothing.
    async fn connect(&self, version: u32) -> Application {
        let stream = TcpStream::connect(self.server.handle.channel_addr().unwrap())
            .await
            .unwrap();
        let connecting = self.connector.connect("localhost".try_into().unwrap(), stream);
        let mut application = Application(Box::new(Box::pin(connecting).await.unwrap()));
        if version > 1 {
            let offer = json!({"minimumSupport": 1, "maximumSupport": version, "clientType": "raw"});
            let answer = application.ask(HANDSHAKE, offer.to_string()).await.json();
            assert_eq!(answer, json!({"protocol": version.min(3), "nodeVersion": "2.11.0"}));
        }
        application
    }

    /// Waits until the node has ended so many connections for this reason, and no other is open.
    async fn until_closed(&self, reason: &str, count: i64) {
        self.server.until("althing_rpc_connections", 0).await;
        let name = format!("althing_rpc_channel_closed_total{{reason=\"{reason}\"}}");
        assert_eq!(self.server.metric(&name), count);
    }
}

struct Application(Box<TlsStream<TcpStream>>);

#[derive(Debug, PartialEq)]
struct Frame {
    kind: u16,
    seq: u32,
    body: Vec<u8>,
}

impl Frame {
    fn json(&self) -> Value {
        serde_json::from_slice(self.body.strip_prefix(&[1]).unwrap_or(&self.body)).unwrap()
    }
}

fn header(length: u32, kind: u16, seq: u32) -> Vec<u8> {
    [
        &length.to_be_bytes()[..],
        &kind.to_be_bytes(),
        format!("{seq:032}").as_bytes(),
        &[0; 4],
    ]
    .concat()
}

fn request(method: &str, params: Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).to_string()
}

impl Application {
    async fn write(&mut self, bytes: &[u8]) {
        soon(self.0.write_all(bytes)).await.unwrap();
        soon(self.0.flush()).await.unwrap();
    }

    async fn send(&mut self, kind: u16, seq: u32, body: impl AsRef<[u8]>) {
        let body = body.as_ref();
        self.write(&[&header(42 + body.len() as u32, kind, seq), body].concat())
            .await;
    }

    /// None when the connection has ended.
    async fn try_next(&mut self) -> Option<Frame> {
        let mut head = [0; 42];
        soon(self.0.read_exact(&mut head)).await.ok()?;
        assert_eq!(head[38..], [0; 4], "the result");
        let mut body = vec![0; u32::from_be_bytes(head[..4].try_into().unwrap()) as usize - 42];
        soon(self.0.read_exact(&mut body)).await.ok()?;
        Some(Frame {
            kind: u16::from_be_bytes([head[4], head[5]]),
            seq: str::from_utf8(&head[6..38]).unwrap().parse().unwrap(),
            body,
        })
    }

    async fn next(&mut self) -> Frame {
        self.try_next().await.expect("the connection ended")
    }

    /// Sends a frame, whose answer must be the next one.
    async fn ask(&mut self, kind: u16, body: impl AsRef<[u8]>) -> Frame {
        self.send(kind, 77, body).await;
        let answer = self.next().await;
        assert_eq!(
            (answer.kind, answer.seq),
            (kind, 77),
            "{}",
            String::from_utf8_lossy(&answer.body)
        );
        answer
    }

    /// The node has handled all earlier frames, and has queued no other frame before this answer.
    async fn is_served(&mut self) {
        let answer = self.ask(RPC, request("getGroupList", json!([]))).await;
        assert_eq!(answer.json()["result"], json!([1, 2]));
    }
}
