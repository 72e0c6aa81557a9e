//! The load client for FISCO's channel (spec/channel.md).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use althing_client::jsonrpc;
use althing_e2e::{Consortium, Member, SdkFolder};
use anyhow::{Context, ensure};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::json;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::chain::GROUP;
use crate::load::Body;
use crate::token::Signed;

const HEADER_BYTES: usize = 42;
const RPC: u16 = 0x12;
const HANDSHAKE: u16 = 0x14;
const RECEIPT: u16 = 0x1000;
/// Longest wait for the receipts that make room for a batch.
const PATIENCE: Duration = Duration::from_secs(60);

/// A request for each transaction.
pub(crate) fn frames(batch: &[&Signed]) -> Vec<u8> {
    let one = |signed: &&Signed| {
        let call = jsonrpc::request("sendRawTransaction", json!([GROUP, signed.raw]));
        frame(RPC, signed.hash.0, &call.to_string())
    };
    batch.iter().flat_map(one).collect()
}

fn frame(kind: u16, seq: [u8; 32], body: &str) -> Vec<u8> {
    let length = (HEADER_BYTES + body.len()) as u32;
    [
        &length.to_be_bytes()[..],
        &kind.to_be_bytes(),
        &seq,
        &[0; 4],
        body.as_bytes(),
    ]
    .concat()
}

/// The kind and the body of the next frame.
async fn read_frame(stream: &mut (impl AsyncRead + Unpin)) -> anyhow::Result<(u16, String)> {
    let length = stream.read_u32().await? as usize;
    let kind = stream.read_u16().await?;
    stream.read_exact(&mut [0; HEADER_BYTES - 6]).await?;
    let mut body = vec![0; length.saturating_sub(HEADER_BYTES)];
    stream.read_exact(&mut body).await?;
    Ok((kind, String::from_utf8(body)?))
}

/// Connects with the folder that `althing sdk` writes.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
pub(crate) async fn connect(consortium: &Consortium, node: &Member) -> anyhow::Result<TlsStream<TcpStream>> {
    let SdkFolder(folder) = SdkFolder::write(consortium, "agency-a", node).await?;
    let certificates = |name| CertificateDer::pem_file_iter(folder.join(name))?.collect::<Result<Vec<_>, _>>();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates("ca.crt")?);
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_client_auth_cert(
            certificates("sdk.crt")?,
            PrivateKeyDer::from_pem_file(folder.join("sdk.key"))?,
        )?;
    let socket = TcpStream::connect(("127.0.0.1", node.channel_port)).await?;
    socket.set_nodelay(true)?;
    let mut stream = TlsConnector::from(Arc::new(config))
        .connect(node.name.clone().try_into()?, socket)
        .await?;
    let offer = r#"{"minimumSupport":1,"maximumSupport":3,"clientType":"java-sdk"}"#;
    stream.write_all(&frame(HANDSHAKE, [b'1'; 32], offer)).await?;
    stream.flush().await?;
    read_frame(&mut stream).await?;
    Ok(stream)
}

/// The sender of one connection.
pub(crate) struct Sender {
    pub(crate) stream: TlsStream<TcpStream>,
    /// Transactions that may lack their receipts, so that slow receipts lower the figure.
    pub(crate) under_way_max: u64,
    pub(crate) stop: Arc<AtomicBool>,
    pub(crate) refused: Arc<AtomicU64>,
}

impl Sender {
    pub(crate) async fn run(self, queue: Vec<Body>) -> anyhow::Result<()> {
        let (read, mut write) = tokio::io::split(self.stream);
        let room = Semaphore::new(self.under_way_max as usize);
        let sending = async {
            for body in queue.iter().take_while(|_| !self.stop.load(Ordering::Relaxed)) {
                let places = tokio::time::timeout(PATIENCE, room.acquire_many(body.transactions as u32)).await;
                places.context("the receipts do not come")??.forget();
                write.write_all(&body.bytes).await?;
                write.flush().await?;
            }
            Ok(())
        };
        tokio::select! {
            sent = sending => sent,
            failed = read_receipts(BufReader::new(read), &room, &self.refused) => failed,
        }
    }
}

/// Ends only with an error. As over HTTP, an answer is told by a word, and not parsed.
async fn read_receipts(
    mut stream: impl AsyncRead + Unpin,
    room: &Semaphore,
    refused: &AtomicU64,
) -> anyhow::Result<()> {
    loop {
        let (kind, body) = read_frame(&mut stream).await.context("the channel")?;
        if kind == RECEIPT {
            room.add_permits(1);
            if !body.contains(r#""status":"0x0""#) && refused.fetch_add(1, Ordering::Relaxed) == 0 {
                crate::report::line(&format!("first refusal: {body}"))?;
            }
        } else {
            ensure!(!body.contains(r#""error""#), "a transaction gets no receipt: {body}");
        }
    }
}
