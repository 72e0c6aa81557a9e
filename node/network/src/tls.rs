//! Configures mutually authenticated TLS 1.3 between nodes, with certificates checked by
//! [`verify_peer`](crate::verify_peer).
//!
//! Each handshake gets its own verifier, which keeps the peer's identity or the exact reason for refusing it, because
//! rustls cannot return either to the caller.

use std::net::SocketAddr;
use std::sync::Arc;

use althing_crypto::{CertifiedKey as Certified, is_signature_in_der};
use althing_types::NodeId;
use parking_lot::Mutex;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{NoServerSessionStorage, ServerConfig};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error,
    PeerIncompatible, PeerMisbehaved, SignatureScheme,
};

use crate::api::PeerIdentity;
use crate::edition::TlsEdition;
use crate::lists::Lists;
use crate::refusal::{Direction, Refusal, RefusalReason};
use crate::remote_key::HandshakeKey;
use crate::settings::{Settings, SettingsError, TlsKey};
use crate::trust::{TrustSet, certificates};
use crate::verify::{verify_as_of, verify_peer};

/// This node's certificate and key, with the trusted roots, blacklist and whitelist against which peers are verified,
/// as loaded from the latest settings.
#[derive(Debug)]
pub(crate) struct Credentials {
    pub(crate) identity: PeerIdentity,
    pub(crate) trust: TrustSet,
    pub(crate) lists: Lists,
    pub(crate) edition: TlsEdition,
    /// The certificate and key for inbound handshakes.
    certified: Arc<CertifiedKey>,
    /// The same for outbound handshakes. With a key in an HSM, these do not wait behind the handshakes of strangers.
    certified_outbound: Arc<CertifiedKey>,
}

impl Credentials {
    /// Parses the settings, and verifies this node's own certificate as its peers will. On a reload, `expected` is the
    /// running node's nodeID, which must not change.
    pub(crate) fn load(
        settings: &Settings,
        edition: &TlsEdition,
        expected: Option<NodeId>,
        unix_time: u64,
    ) -> Result<Self, SettingsError> {
        let trust = TrustSet::from_pem(&settings.roots, edition)?;
        let chain = certificates(&settings.certificate)?;
        let own = |direction| {
            verify_peer(&chain, &trust, &Lists::default(), unix_time, direction).map_err(|refusal| {
                SettingsError::OwnCertificate {
                    file: settings.certificate.file().to_owned(),
                    refusal,
                }
            })
        };
        own(Direction::Inbound)?;
        let identity = own(Direction::Outbound)?;
        for expected in [expected, settings.node_id].into_iter().flatten() {
            if expected != identity.node_id {
                let file = settings.certificate.file().to_owned();
                return Err(SettingsError::NodeId {
                    file,
                    found: identity.node_id,
                    expected,
                });
            }
        }
        let key = signing_key(settings, edition)?;
        // Compare the curve points, because the certificate and the key file may use different algorithm identifiers
        // for the same key.
        let public = key.public_key().and_then(|spki| Certified::read(&spki));
        if public.is_none_or(|public| NodeId::new(public.point) != identity.node_id) {
            return Err(SettingsError::KeyMismatch {
                key_file: settings.key.file().to_owned(),
                certificate_file: settings.certificate.file().to_owned(),
                node_id: identity.node_id,
            });
        }
        Ok(Self {
            identity,
            trust,
            lists: settings.lists.clone(),
            edition: edition.clone(),
            certified: Arc::new(CertifiedKey::new(chain.clone(), key)),
            certified_outbound: Arc::new(CertifiedKey::new(chain, signing_key(settings, edition)?)),
        })
    }

    /// Returns the certificate chain that this node presents, leaf first.
    pub(crate) fn chain(&self) -> &[CertificateDer<'static>] {
        &self.certified.cert
    }

    /// Verifies a connected peer's certificates again under these settings.
    ///
    /// A certificate that has merely expired since it was presented still passes. Otherwise a reload could turn a
    /// forgotten renewal into a loss of quorum.
    pub(crate) fn recheck(&self, peer: &VerifiedPeer, unix_time: u64, direction: Direction) -> Result<(), Refusal> {
        let Self { trust, lists, .. } = self;
        let as_of = |time| verify_as_of(&peer.chain, trust, lists, unix_time, time, direction).map(|_| ());
        match as_of(unix_time) {
            Err(refusal) if refusal.reason == RefusalReason::Expired => as_of(peer.verified_at),
            other => other,
        }
    }
}

fn signing_key(settings: &Settings, edition: &TlsEdition) -> Result<Arc<dyn rustls::sign::SigningKey>, SettingsError> {
    let pem = match &settings.key {
        TlsKey::Pem(pem) => pem,
        TlsKey::Remote { key, .. } => return Ok(Arc::new(HandshakeKey::new(key))),
    };
    let bad = |found: String| SettingsError::Key {
        file: settings.key.file().to_owned(),
        found,
        curve: edition.curve,
    };
    let der = PrivateKeyDer::from_pem_slice(pem.bytes()).map_err(|_| bad("no private key in PEM".to_owned()))?;
    edition
        .provider
        .key_provider
        .load_private_key(der)
        .map_err(|error| bad(error.to_string()))
}

/// A peer's verified identity and certificate chain. The chain is kept so that it can be verified again when the
/// settings are reloaded.
#[derive(Debug, Clone)]
pub(crate) struct VerifiedPeer {
    pub(crate) identity: PeerIdentity,
    pub(crate) chain: Vec<CertificateDer<'static>>,
    /// The time at which the certificate chain was accepted, in seconds since the Unix epoch.
    pub(crate) verified_at: u64,
}

/// The rustls certificate verifier for a single handshake. It keeps the peer's identity, or the reason for refusing it,
/// for the caller.
#[derive(Debug)]
pub(crate) struct Verifier {
    credentials: Arc<Credentials>,
    direction: Direction,
    expected: Option<NodeId>,
    outcome: Mutex<Option<Result<VerifiedPeer, Refusal>>>,
}

impl Verifier {
    fn new(credentials: Arc<Credentials>, direction: Direction, expected: Option<NodeId>) -> Arc<Self> {
        Arc::new(Self {
            credentials,
            direction,
            expected,
            outcome: Mutex::new(None),
        })
    }

    /// Takes the verification result; `None` if the handshake ended before a certificate arrived.
    pub(crate) fn outcome(&self) -> Option<Result<VerifiedPeer, Refusal>> {
        self.outcome.lock().take()
    }

    fn verify(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let chain: Vec<_> = [end_entity]
            .into_iter()
            .chain(intermediates)
            .map(|der| der.clone().into_owned())
            .collect();
        let Credentials { trust, lists, .. } = self.credentials.as_ref();
        let outcome = verify_peer(&chain, trust, lists, now.as_secs(), self.direction)
            .and_then(|identity| self.check_identity(identity))
            .map(|identity| VerifiedPeer {
                identity,
                chain,
                verified_at: now.as_secs(),
            });
        let answer = match &outcome {
            Ok(_) => Ok(()),
            Err(refusal) => Err(Error::InvalidCertificate(certificate_error(refusal.reason))),
        };
        *self.outcome.lock() = Some(outcome);
        answer
    }

    /// Returns the signature schemes to offer in the handshake. All verifiable schemes are offered, not only those of
    /// node keys, so that a peer with the wrong key type gets a precise refusal.
    fn schemes(&self) -> Vec<SignatureScheme> {
        self.credentials.edition.algorithms().supported_schemes()
    }

    /// Rejects a peer that does not have the expected nodeID, or that has this node's own. The latter means that the
    /// node has dialled itself or that its key was copied.
    fn check_identity(&self, identity: PeerIdentity) -> Result<PeerIdentity, Refusal> {
        let found = identity.node_id;
        let mismatch = |detail| Err(Refusal::new(RefusalReason::IdentityMismatch, detail).of(found));
        if found == self.credentials.identity.node_id {
            return mismatch(
                "the peer holds our own key; two processes must not run with the same node key".to_owned(),
            );
        }
        match self.expected {
            Some(expected) if expected != found => mismatch(format!(
                "nodeID {expected} is configured for this address, {found} answered"
            )),
            _ => Ok(identity),
        }
    }

    fn verify_key(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let edition = &self.credentials.edition;
        (edition.verify_handshake)(message, cert, dss, edition.algorithms()).inspect_err(|_| {
            let mut outcome = self.outcome.lock();
            if let Some(Ok(peer)) = outcome.as_ref() {
                let node_id = peer.identity.node_id;
                *outcome = Some(Err(refuse_signature(edition, &node_id, message, dss.signature())));
            }
        })
    }
}

/// Diagnoses an invalid handshake signature. It runs only after a failure, so valid handshakes do not pay for it.
fn refuse_signature(edition: &TlsEdition, node_id: &NodeId, message: &[u8], signature: &[u8]) -> Refusal {
    let point = [&[4], node_id.as_bytes().as_slice()].concat();
    // In the standard edition, certificates and handshakes are signed alike, so only an SM2 signature is expected to
    // pass this second check.
    let mut as_certificates = edition.algorithms().all.iter();
    let (reason, what) = if !is_signature_in_der(signature) {
        (
            RefusalReason::MalformedSignature,
            "and its handshake signature is not a DER-encoded pair (r, s)",
        )
    } else if as_certificates.any(|algorithm| algorithm.verify_signature(&point, message, signature).is_ok()) {
        (
            RefusalReason::WrongIdentifier,
            "and signs the handshake with the SM2 identifier that is meant for certificates, not the one for TLS 1.3 (RFC 8998, section 3.2.1)",
        )
    } else {
        (RefusalReason::IdentityMismatch, "and does not hold its key")
    };
    Refusal::new(reason, format!("the peer shows the certificate of {node_id} {what}"))
}

/// Maps a refusal reason to the rustls error whose TLS alert describes it best, so that the peer can log why it was
/// refused.
const fn certificate_error(reason: RefusalReason) -> CertificateError {
    match reason {
        RefusalReason::Expired => CertificateError::Expired,
        RefusalReason::NotYetValid => CertificateError::NotValidYet,
        RefusalReason::ForeignChain | RefusalReason::SelfSigned => CertificateError::UnknownIssuer,
        RefusalReason::Blacklisted => CertificateError::Revoked,
        RefusalReason::WrongUsage | RefusalReason::OtherCurve | RefusalReason::UnsupportedAlgorithm => {
            CertificateError::InvalidPurpose
        }
        RefusalReason::Malformed | RefusalReason::MalformedSignature | RefusalReason::KeyOffCurve => {
            CertificateError::BadEncoding
        }
        _ => CertificateError::ApplicationVerificationFailure,
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(end_entity, intermediates, now)
            .map(|()| ServerCertVerified::assertion())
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
        self.verify_key(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(end_entity, intermediates, now)
            .map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::Tls12NotOfferedOrEnabled.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_key(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.schemes()
    }
}

/// Creates the TLS configuration and the verifier for one inbound connection. Session resumption and early data are
/// disabled, because a resumed session would bypass the blacklist and whitelist.
pub(crate) fn server(credentials: &Arc<Credentials>) -> Result<(Arc<ServerConfig>, Arc<Verifier>), Error> {
    let verifier = Verifier::new(Arc::clone(credentials), Direction::Inbound, None);
    let mut config = ServerConfig::builder_with_provider(Arc::clone(&credentials.edition.provider))
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(Arc::clone(&verifier) as Arc<dyn ClientCertVerifier>)
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(&credentials.certified))));
    config.send_tls13_tickets = 0;
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.max_early_data_size = 0;
    Ok((Arc::new(config), verifier))
}

/// Creates the TLS configuration and the verifier for one outbound connection. If `expected` is given, the peer must
/// have that nodeID.
pub(crate) fn client(
    credentials: &Arc<Credentials>,
    expected: Option<NodeId>,
) -> Result<(Arc<ClientConfig>, Arc<Verifier>), Error> {
    let verifier = Verifier::new(Arc::clone(credentials), Direction::Outbound, expected);
    let mut config = ClientConfig::builder_with_provider(Arc::clone(&credentials.edition.provider))
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::clone(&verifier) as Arc<dyn ServerCertVerifier>)
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(
            &credentials.certified_outbound,
        ))));
    config.resumption = Resumption::disabled();
    config.enable_early_data = false;
    Ok((Arc::new(config), verifier))
}

/// Returns the server name (SNI) to send to the peer at `host_and_port`, which has resolved to `resolved`.
///
/// The name only lets a proxy choose among the nodes behind it, and is never compared with a certificate. If the host
/// is not a DNS name, the result is an IP address, for which rustls sends no name.
pub(crate) fn server_name(host_and_port: &str, resolved: SocketAddr) -> ServerName<'static> {
    let name = host_and_port
        .rsplit_once(':')
        .and_then(|(host, _)| ServerName::try_from(host.to_owned()).ok());
    name.unwrap_or_else(|| resolved.ip().into())
}

/// The reason why a handshake with a peer failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HandshakeFailure {
    /// This node refused the peer.
    #[error("{0}")]
    Refused(Refusal),
    /// The peer refused this node.
    #[error("the peer refused us: {0}")]
    RefusedByPeer(Refusal),
    /// The connection broke or timed out without either side refusing it.
    #[error("{0}")]
    Lost(String),
}

/// Determines from a TLS error which side refused the handshake, and why.
pub(crate) fn classify(error: &std::io::Error, verifier: &Verifier) -> HandshakeFailure {
    if let Some(Err(refusal)) = verifier.outcome() {
        return HandshakeFailure::Refused(refusal);
    }
    let Some(tls) = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) else {
        return HandshakeFailure::Lost(error.to_string());
    };
    let refused = |reason, detail: String| HandshakeFailure::Refused(Refusal::new(reason, detail));
    match tls {
        Error::AlertReceived(alert) => HandshakeFailure::RefusedByPeer(refusal_of_alert(*alert)),
        Error::PeerIncompatible(what) if has_nothing_in_common(what) => refused(
            RefusalReason::OtherEdition,
            format!(
                "the peer has no TLS cipher suite, key exchange group or signature scheme of this edition ({what:?}); {EDITIONS}"
            ),
        ),
        Error::PeerIncompatible(what) => refused(
            RefusalReason::ProtocolVersion,
            format!("the peer is incompatible with our TLS 1.3 ({what:?})"),
        ),
        Error::NoCertificatesPresented => refused(RefusalReason::NoCertificate, NO_CERTIFICATE.to_owned()),
        Error::PeerMisbehaved(PeerMisbehaved::InvalidKeyShare) => refused(
            RefusalReason::KeyOffCurve,
            "the peer's TLS key share is not a point on the curve".to_owned(),
        ),
        other => refused(RefusalReason::Malformed, format!("TLS: {other}")),
    }
}

/// The message for a handshake without common TLS parameters.
const EDITIONS: &str = "nodes of the standard and of the SM edition cannot connect to each other";
/// The message for a peer that presents no certificate, as happens when its key type was not requested.
pub(crate) const NO_CERTIFICATE: &str =
    "no certificate presented, or one with a key that this edition does not sign with";

const fn has_nothing_in_common(what: &PeerIncompatible) -> bool {
    matches!(
        what,
        PeerIncompatible::NoCipherSuitesInCommon
            | PeerIncompatible::NoKxGroupsInCommon
            | PeerIncompatible::NoSignatureSchemesInCommon
            | PeerIncompatible::NoCertificateRequestSignatureSchemesInCommon
    )
}

fn refusal_of_alert(alert: AlertDescription) -> Refusal {
    let (reason, meaning) = match alert {
        AlertDescription::CertificateExpired => (
            RefusalReason::Expired,
            "our certificate is expired or not yet valid by the peer's clock",
        ),
        AlertDescription::UnknownCA => (RefusalReason::ForeignChain, "it does not trust our chain certificate"),
        AlertDescription::CertificateRevoked => (RefusalReason::Blacklisted, "we are on its blacklist"),
        AlertDescription::UnsupportedCertificate => (
            RefusalReason::WrongUsage,
            "it does not accept the key usage of our certificate",
        ),
        AlertDescription::BadCertificate => (RefusalReason::Malformed, "it cannot read our certificate"),
        AlertDescription::AccessDenied | AlertDescription::CertificateUnknown => {
            (RefusalReason::NotWhitelisted, "it does not accept our identity")
        }
        AlertDescription::ProtocolVersion => (RefusalReason::ProtocolVersion, "it does not support TLS 1.3"),
        AlertDescription::CertificateRequired => (RefusalReason::NoCertificate, "it got no certificate from us"),
        AlertDescription::HandshakeFailure => (
            RefusalReason::OtherEdition,
            "it has no cipher suite, key exchange group or signature scheme in common with us; it may be a node of the other edition",
        ),
        _ => (RefusalReason::Malformed, "it ended the handshake"),
    };
    Refusal::new(reason, format!("{meaning} (TLS alert {alert:?})"))
}
