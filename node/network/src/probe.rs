//! Finds out which node answers at an address, without a certificate or key of one's own.
//!
//! In TLS 1.3, the server shows its certificate and proves that it holds the key before the client identifies itself.
//! The probe ends the handshake at that point, so the node does not record a refused peer.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use althing_types::NodeId;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, PeerIncompatible, SignatureScheme};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;

use crate::dialer::resolve;
use crate::edition::TlsEdition;
use crate::tls::server_name;
use crate::verify::{node_id_of, parse};

/// Returns the nodeID whose key the server at `address` (`host:port`) proves to hold, or `None` if no server does so
/// within `timeout`. If the host has several IP addresses, the first answer counts.
///
/// The certificate's chain is not verified, and any TLS server with a key on the edition's curve has an answer. The
/// result is therefore only good for comparing with a nodeID that the caller knows.
pub async fn presented_node_id(address: &str, edition: &TlsEdition, timeout: Duration) -> Option<NodeId> {
    let first_answer = async {
        // The addresses are tried at once, so that one that drops packets does not use up the time.
        let mut probes = JoinSet::new();
        for resolved in resolve(address, timeout).await.ok()? {
            probes.spawn(probe(resolved, server_name(address, resolved), edition.clone()));
        }
        loop {
            if let Ok(Some(node_id)) = probes.join_next().await? {
                return Some(node_id);
            }
        }
    };
    tokio::time::timeout(timeout, first_answer).await.ok()?
}

async fn probe(address: SocketAddr, name: ServerName<'static>, edition: TlsEdition) -> Option<NodeId> {
    let builder = ClientConfig::builder_with_provider(Arc::clone(&edition.provider));
    let recorder = Arc::new(KeyRecorder {
        edition,
        node_id: OnceLock::new(),
    });
    let config = builder
        .with_protocol_versions(&[&TLS13])
        .ok()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::clone(&recorder) as Arc<dyn ServerCertVerifier>)
        .with_no_client_auth();
    let tcp = TcpStream::connect(address).await.ok()?;
    // The recorder makes every handshake fail.
    drop(TlsConnector::from(Arc::new(config)).connect(name, tcp).await);
    recorder.node_id.get().copied()
}

/// A rustls verifier that records the key with which the server has signed the handshake, and then aborts it.
#[derive(Debug)]
struct KeyRecorder {
    edition: TlsEdition,
    node_id: OnceLock<NodeId>,
}

impl ServerCertVerifier for KeyRecorder {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        (self.edition.verify_handshake)(message, cert, dss, self.edition.algorithms())?;
        if let Ok(node_id) = parse(cert).and_then(|leaf| node_id_of(&leaf, self.edition.curve)) {
            self.node_id.get_or_init(|| node_id);
        }
        Err(CertificateError::ApplicationVerificationFailure.into())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.edition.algorithms().supported_schemes()
    }
}
