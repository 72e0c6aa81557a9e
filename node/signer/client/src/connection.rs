//! One connection to the signer, on which every operation has a deadline.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::B512;
use althing_signer_types::protocol::{self, Failure, LINE_BYTES_MAX, Reply};
use althing_signer_types::public_key_info;
use althing_types::text::printable;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{ring, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, SignatureScheme, StreamOwned};
use serde::Serialize;

/// The number of characters of a signer's message that are passed on.
const MESSAGE_CHARACTERS_MAX: usize = 500;

/// An authenticated connection to one replica of a signer.
#[derive(Debug)]
pub(crate) struct Connection(StreamOwned<ClientConnection, Socket>);

impl Connection {
    /// Connects to the signer at one of its `addresses`. The first request fails unless the signer has the key `signer_key`.
    pub(crate) fn open(addresses: &[SocketAddr], signer_key: &B512, deadline: Instant) -> Result<Self, Failure> {
        let connect = || {
            let mut result = Err(io::Error::other("its name has no address"));
            for address in addresses {
                result = result.or_else(|_| TcpStream::connect_timeout(address, time_left(deadline)?));
            }
            let stream = result?;
            stream.set_nodelay(true)?;
            let session = tls_session(signer_key).map_err(io::Error::other)?;
            Ok(Self(StreamOwned::new(session, Socket { stream, deadline })))
        };
        connect().map_err(|error| unavailable(&error))
    }

    /// Sends a message, and returns the signer's answer.
    pub(crate) fn ask(&mut self, message: &impl Serialize, deadline: Instant) -> Reply {
        self.0.sock.deadline = deadline;
        let mut exchange = || {
            self.0.write_all(protocol::line(message).as_bytes())?;
            let mut line = Vec::new();
            BufReader::new((&mut self.0).take(LINE_BYTES_MAX)).read_until(b'\n', &mut line)?;
            Ok(serde_json::from_slice::<Reply>(&line)?)
        };
        // The text ends up in statuses and on terminals.
        let clean = |text: String| printable(&text.chars().take(MESSAGE_CHARACTERS_MAX).collect::<String>());
        match exchange().map_err(|error| unavailable(&error))? {
            Ok(answer) => Ok(answer),
            Err(Failure::Unavailable(text)) => Err(Failure::Unavailable(clean(text))),
            Err(Failure::Refused(text)) => Err(Failure::Refused(clean(text))),
        }
    }
}

/// Looks up the addresses of a signer's `host:port`.
pub(crate) fn resolve(address: &str) -> Result<Vec<SocketAddr>, Failure> {
    let found = address.to_socket_addrs().map_err(|error| unavailable(&error))?;
    Ok(found.collect())
}

fn unavailable(error: &io::Error) -> Failure {
    let of_tls = error.get_ref().and_then(|it| it.downcast_ref());
    Failure::Unavailable(match (error.kind(), of_tls) {
        (_, Some(rustls::Error::InvalidCertificate(_))) => {
            "the signer has another key for TLS than the one named in the file that refers to this HSM key".to_owned()
        }
        (io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock, _) => {
            "the signer or its HSM does not answer in time".to_owned()
        }
        (io::ErrorKind::UnexpectedEof, _) => "the signer has closed the connection".to_owned(),
        (io::ErrorKind::InvalidData, None) => "the signer's answer is malformed".to_owned(),
        _ => format!("the signer cannot be reached: {error}"),
    })
}

fn time_left(deadline: Instant) -> io::Result<Duration> {
    let left = deadline.saturating_duration_since(Instant::now());
    Some(left)
        .filter(|it| !it.is_zero())
        .ok_or_else(|| io::ErrorKind::TimedOut.into())
}

/// A socket whose reads and writes end at a deadline. A timeout for each read would let a peer that sends byte by byte
/// hold the caller for hours.
#[derive(Debug)]
struct Socket {
    stream: TcpStream,
    deadline: Instant,
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(Some(time_left(self.deadline)?))?;
        self.stream.read(buffer)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.set_write_timeout(Some(time_left(self.deadline)?))?;
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

#[expect(deprecated, reason = "ring stays the provider of our connections")]
fn tls_session(signer_key: &B512) -> Result<ClientConnection, rustls::Error> {
    let verifier = PinnedKey(public_key_info(signer_key).into());
    let mut config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = vec![protocol::NAME.to_vec()];
    // The signer is known by its key alone. An address as the name keeps it out of the handshake.
    let name = ServerName::from(IpAddr::from(Ipv4Addr::UNSPECIFIED));
    ClientConnection::new(Arc::new(config), name)
}

/// Accepts only a server that has this public key.
#[derive(Debug)]
struct PinnedKey(SubjectPublicKeyInfoDer<'static>);

impl ServerCertVerifier for PinnedKey {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if presented.as_ref() != self.0.as_ref() {
            return Err(CertificateError::UnknownIssuer.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(CertificateError::BadSignature.into())
    }

    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    fn verify_tls13_signature(
        &self,
        message: &[u8],
        _: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = ring::default_provider().signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &self.0, signature, &algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ECDSA_NISTP256_SHA256]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}
