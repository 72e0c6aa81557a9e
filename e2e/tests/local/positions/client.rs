//! JSON-RPC with a client certificate, over each of a node's three transports.

use std::sync::Arc;

use althing_client::http::Connection;
use althing_client::tls::{self, TlsStream};
use althing_e2e::{Member, PATIENCE};
use rustls::ClientConfig;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::socket::Socket;

/// The length of a channel frame's header: its length, kind, sequence number and result (spec/channel.md 2).
const HEADER_BYTES: usize = 42;
/// The kind of the channel frames that carry JSON-RPC.
const RPC_FRAME: [u8; 2] = [0, 0x12];
const RESPONSE_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub(super) enum Transport {
    Http,
    WebSocket,
    Channel,
}

impl Transport {
    pub(super) const ALL: [Self; 3] = [Self::Http, Self::WebSocket, Self::Channel];
}

/// A client of one node, which opens a connection for each request.
pub(super) struct Client<'a> {
    pub(super) node: &'a Member,
    pub(super) certificate: &'a Arc<ClientConfig>,
    pub(super) transport: Transport,
}

impl Client<'_> {
    /// Calls a method, and returns its result, the node's JSON-RPC error, or the TLS alert with which the node has refused
    /// the certificate.
    ///
    /// Any other failure panics, so that a closed port or a mistake of the test cannot pass for a refusal.
    pub(super) async fn call(&self, method: &str, params: &Value) -> Result<Value, Value> {
        let exchange = tokio::time::timeout(PATIENCE, Box::pin(self.exchange(method, params)));
        let response = exchange.await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        let mut response = response
            .unwrap_or_else(|error| panic!("{method} at {} over {:?}: {error:#}", self.node.name, self.transport));
        match response["error"].take() {
            Value::Null => Ok(response["result"].take()),
            error => Err(error),
        }
    }

    async fn exchange(&self, method: &str, params: &Value) -> anyhow::Result<Value> {
        let port = match self.transport {
            Transport::Http | Transport::WebSocket => self.node.rpc_port,
            Transport::Channel => self.node.channel_port,
        };
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.set_nodelay(true)?;
        let stream = match tls::connect(stream, Arc::clone(self.certificate), &self.node.name).await {
            Ok(stream) => stream,
            Err(error) => match error.get_ref().and_then(|cause| cause.downcast_ref()) {
                Some(rustls::Error::AlertReceived(alert)) => return Ok(json!({"error": format!("{alert:?}")})),
                _ => return Err(error.into()),
            },
        };
        let request = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        match self.transport {
            Transport::Http => {
                let mut connection = Connection::over(stream, "localhost", ()).await?;
                let body = connection.send("/", Some(&request), RESPONSE_BYTES_MAX).await?;
                Ok(serde_json::from_slice(&body)?)
            }
            Transport::WebSocket => {
                let mut socket = Socket::over(stream, "ws://localhost/").await;
                Ok(socket.ask(method, params.clone()).await)
            }
            Transport::Channel => exchange_frames(stream, &request).await,
        }
    }
}

/// Sends a request in a channel frame, and returns the response. Frames of other kinds, such as receipts, are skipped.
async fn exchange_frames(mut stream: TlsStream<TcpStream>, request: &Value) -> anyhow::Result<Value> {
    let body = request.to_string();
    let length = u32::try_from(HEADER_BYTES + body.len())?.to_be_bytes();
    let frame = [&length[..], &RPC_FRAME, &[b'1'; 32], &[0; 4], body.as_bytes()].concat();
    stream.write_all(&frame).await?;
    stream.flush().await?;
    loop {
        let mut frame = vec![0; usize::try_from(stream.read_u32().await?)?];
        stream.read_exact(&mut frame[4..]).await?;
        if frame[4..6] == RPC_FRAME {
            return Ok(serde_json::from_slice(&frame[HEADER_BYTES..])?);
        }
    }
}
