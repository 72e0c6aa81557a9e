//! HTTP/1.1 over TCP or TLS, one connection at a time, as little of it as these tests need.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use serde_json::{Value, json};

use super::pki::Key;
use super::running::PATIENCE;

trait Stream: Read + Write + Send {}
impl<T: Read + Write + Send> Stream for T {}

/// One connection.
pub(crate) struct Client {
    stream: Box<dyn Stream>,
    /// Further header lines of each question.
    headers: String,
}

/// A TLS configuration that trusts this chain and shows a certificate, if any.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
pub(crate) fn config(root: &str, shown: Option<(&str, &Key)>) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_slice(root.as_bytes()).unwrap())
        .unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots);
    Arc::new(match shown {
        None => builder.with_no_client_auth(),
        Some((chain, key)) => {
            let chain = CertificateDer::pem_slice_iter(chain.as_bytes())
                .collect::<Result<_, _>>()
                .unwrap();
            let key = PrivateKeyDer::from_pem_slice(key.serialize_pem().as_bytes()).unwrap();
            builder.with_client_auth_cert(chain, key).unwrap()
        }
    })
}

fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream
}

impl Client {
    pub(crate) fn plain(port: u16) -> Self {
        Self {
            stream: Box::new(connect(port)),
            headers: String::new(),
        }
    }

    /// A plain connection that shows an admin token.
    pub(crate) fn with_token(port: u16, token: &str) -> Self {
        Self {
            headers: format!("authorization: Bearer {token}\r\n"),
            ..Self::plain(port)
        }
    }

    /// The same connection as a browser uses it for a page of this origin.
    pub(crate) fn of_page(self, origin: &str) -> Self {
        let headers = format!("{}origin: {origin}\r\ncontent-type: application/json\r\n", self.headers);
        Self { headers, ..self }
    }

    /// The server has to call itself `localhost`.
    pub(crate) fn tls(port: u16, config: &Arc<ClientConfig>) -> Self {
        let name = ServerName::try_from("localhost").unwrap();
        let session = ClientConnection::new(Arc::clone(config), name).unwrap();
        Self {
            stream: Box::new(StreamOwned::new(session, connect(port))),
            headers: String::new(),
        }
    }

    /// Asks one question over this connection, which stays open.
    pub(crate) fn ask(&mut self, method: &str, params: Value) -> io::Result<Value> {
        self.post(&json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
    }

    /// Sends a question or a batch of them.
    pub(crate) fn post(&mut self, body: &Value) -> io::Result<Value> {
        let body = body.to_string();
        let request = format!(
            "POST / HTTP/1.1\r\nhost: localhost\r\n{}content-length: {}\r\n\r\n{body}",
            self.headers,
            body.len()
        );
        let answer = self.exchange(&request)?;
        serde_json::from_str(&answer).map_err(io::Error::other)
    }

    /// Reads one page.
    pub(crate) fn get(&mut self, path: &str) -> io::Result<String> {
        self.exchange(&format!("GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n"))
    }

    fn exchange(&mut self, request: &str) -> io::Result<String> {
        self.stream.write_all(request.as_bytes())?;
        self.stream.flush()?;
        let mut head = Vec::new();
        let mut byte = [0];
        while !head.ends_with(b"\r\n\r\n") {
            self.stream.read_exact(&mut byte)?;
            head.push(byte[0]);
        }
        let head = String::from_utf8_lossy(&head).to_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.unwrap().trim().parse().unwrap()];
        self.stream.read_exact(&mut body)?;
        Ok(String::from_utf8_lossy(&body).into_owned())
    }
}
