//! TLS for the client ports, with support for TLS 1.2 and optional client certificates. The JSON-RPC and channel ports
//! share this code, and differ in their [`Port`].
//!
//! It is independent of the TLS between peers, and uses standard algorithms even in the SM edition (spec/ledger.md 6).
//! All files are reloaded without a restart. A client's certificate must have a key that the node's [`Access`] lists.

use std::sync::Arc;

use althing_network::{
    CertificateDer, PemText, Refusal, RefusalReason, TlsEdition, TrustSet, not_after, verify_client,
};
use althing_rpc::{Client, ClientRefusal, ListenerTls};
use althing_types::config::{ClientAuth, RpcTls};
use arc_swap::ArcSwap;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{PrivateKeyDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{NoServerSessionStorage, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, ServerConfig, SignatureScheme,
};

use crate::files::{FilesError, NodeFiles};
use crate::os::clock::unix_seconds;
use crate::tls::access::Access;

/// The listener's TLS files cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RpcTlsError {
    #[error(transparent)]
    Files(#[from] FilesError),
    /// A file has invalid contents.
    #[error("config.ini [rpc] TLS: {file}: {what}")]
    Content {
        file: String,
        /// Describes the value found and the accepted values.
        what: String,
    },
}

/// The TLS behaviour that differs between the JSON-RPC port and the channel port of FISCO's SDKs. The default methods
/// are those for JSON-RPC.
pub(crate) trait Port: std::fmt::Debug + Send + Sync {
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    fn provider(&self) -> CryptoProvider {
        rustls::crypto::ring::default_provider()
    }

    /// Reads the port's alternative certificate and key, if it has any. The port for FISCO's SDKs uses one for clients
    /// that support only secp256k1.
    fn second_pair(&self, _: &NodeFiles) -> Result<Option<Arc<CertifiedKey>>, RpcTlsError> {
        Ok(None)
    }

    /// Returns the resolver that selects the server certificate for each client, given the usual and the alternative
    /// one.
    fn resolver(
        &self,
        usual: Arc<dyn ResolvesServerCert>,
        _: Option<Arc<CertifiedKey>>,
    ) -> Arc<dyn ResolvesServerCert> {
        usual
    }

    /// Reports a certificate that was refused in a handshake, in addition to the audit log.
    fn refused(&self, _: &Refusal) {}
}

/// The TLS behaviour of the port for JSON-RPC over HTTP and WebSocket.
#[derive(Debug)]
pub(crate) struct JsonRpc;

impl Port for JsonRpc {}

/// The server certificates and keys of a listener. A reload replaces each independently, and only with a valid one.
#[derive(Debug)]
struct Shown {
    usual: Arc<CertifiedKey>,
    second: Option<Arc<CertifiedKey>>,
}

/// Verifies client certificates against the CAs that were last loaded, and against the present access policy.
#[derive(Debug)]
struct ClientPolicy {
    roots: TrustSet,
    access: Arc<Access>,
}

impl ClientPolicy {
    fn client(&self, chain: &[CertificateDer<'_>], unix_seconds: u64) -> Result<Client, Refusal> {
        self.access.client(verify_client(chain, &self.roots, unix_seconds)?)
    }
}

/// A listener's TLS configuration and client policy, as built from one reading of the files.
#[derive(Debug)]
struct LoadedTls {
    config: Arc<ServerConfig>,
    policy: Option<Arc<ClientPolicy>>,
    shown: Shown,
}

/// A client port's reloadable TLS configuration. It always holds the last valid one.
#[derive(Debug)]
pub(crate) struct RpcListenerTls {
    current: ArcSwap<LoadedTls>,
    /// The paths of the TLS files, which are fixed at start-up. Only their contents are reloaded.
    names: RpcTls,
    port: Arc<dyn Port>,
    access: Arc<Access>,
}

impl RpcListenerTls {
    /// Builds a listener's TLS configuration from the files in `names`. Fails if one is unreadable or invalid.
    pub(crate) fn load(
        files: &NodeFiles,
        access: Arc<Access>,
        names: RpcTls,
        port: Arc<dyn Port>,
    ) -> Result<Self, RpcTlsError> {
        let shown = Shown {
            usual: usual_pair(files, &names, &*port)?,
            second: port.second_pair(files)?,
        };
        let current = ArcSwap::from_pointee(LoadedTls::load(files, &access, &names, &port, shown)?);
        Ok(Self {
            current,
            names,
            port,
            access,
        })
    }

    /// Reloads the TLS files, and returns any errors.
    ///
    /// If a certificate or key is invalid, its old pair stays in use and the rest is still applied. Any other error
    /// keeps the whole old configuration.
    pub(crate) fn reload(&self, files: &NodeFiles) -> Vec<RpcTlsError> {
        let current = self.current.load_full();
        let old = &current.shown;
        let mut faults = Vec::new();
        let shown = Shown {
            usual: or_keep(usual_pair(files, &self.names, &*self.port), &old.usual, &mut faults),
            second: or_keep(self.port.second_pair(files), &old.second, &mut faults),
        };
        match LoadedTls::load(files, &self.access, &self.names, &self.port, shown) {
            Ok(loaded) => self.current.store(Arc::new(loaded)),
            Err(fault) => faults.push(fault),
        }
        faults
    }

    /// Returns the earliest expiry time among the listener's certificates, in seconds since 1970.
    pub(crate) fn not_after(&self) -> u64 {
        let current = self.current.load();
        let pairs = current.shown.second.iter().chain([&current.shown.usual]);
        pairs
            .filter_map(|pair| pair.cert.first())
            .map(not_after)
            .min()
            .unwrap_or(0)
    }
}

fn or_keep<T: Clone>(read: Result<T, RpcTlsError>, old: &T, faults: &mut Vec<RpcTlsError>) -> T {
    read.unwrap_or_else(|fault| {
        faults.push(fault);
        old.clone()
    })
}

fn usual_pair(files: &NodeFiles, tls: &RpcTls, port: &dyn Port) -> Result<Arc<CertifiedKey>, RpcTlsError> {
    let certificate = files.pem(&tls.certificate)?;
    let key = files.key_pem(&tls.key)?;
    let chain = certificates(&certificate)?;
    let unreadable = |e| content(&key, format!("{e}; accepted is one private key in PEM, unencrypted"));
    let secret = PrivateKeyDer::from_pem_slice(key.bytes()).map_err(unreadable)?;
    let pair = CertifiedKey::from_der(chain, secret, &port.provider());
    pair.map(Arc::new).map_err(|e| content(&certificate, e))
}

impl ListenerTls for RpcListenerTls {
    fn server_config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.current.load().config)
    }

    fn client(&self, chain: &[CertificateDer<'static>]) -> Result<Client, ClientRefusal> {
        let current = self.current.load();
        let policy = current.policy.as_ref().ok_or(ClientRefusal::UnexpectedCertificate)?;
        policy
            .client(chain, unix_seconds())
            .map_err(|refusal| ClientRefusal::Certificate(refusal.into()))
    }
}

impl LoadedTls {
    /// Reads the client CAs, and builds a TLS configuration that presents the certificates in `shown`.
    fn load(
        files: &NodeFiles,
        access: &Arc<Access>,
        tls: &RpcTls,
        port: &Arc<dyn Port>,
        shown: Shown,
    ) -> Result<Self, RpcTlsError> {
        let provider = Arc::new(port.provider());
        let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|e| RpcTlsError::Content {
                file: tls.certificate.clone(),
                what: e.to_string(),
            })?;
        let (builder, policy) = match &tls.client_ca {
            None => (builder.with_no_client_auth(), None),
            Some(file) => {
                let file = files.pem(file)?;
                let roots = TrustSet::from_pem(std::slice::from_ref(&file), &TlsEdition::standard());
                let policy = Arc::new(ClientPolicy {
                    roots: roots.map_err(|e| content(&file, e))?,
                    access: Arc::clone(access),
                });
                let verifier =
                    ClientVerifier::new(&file, Arc::clone(&policy), tls.client_auth, provider, Arc::clone(port))?;
                (builder.with_client_cert_verifier(Arc::new(verifier)), Some(policy))
            }
        };
        let usual = Arc::new(SingleCertAndKey::from(Arc::clone(&shown.usual)));
        let mut config = builder.with_cert_resolver(port.resolver(usual, shown.second.clone()));
        // A resumed session presents no certificate, so it would bypass the access policy.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(Self {
            config: Arc::new(config),
            policy,
            shown,
        })
    }
}

/// The rustls verifier for client certificates. [`ClientPolicy`] checks the chain and the key, and rustls' own
/// verifier checks the handshake signature.
#[derive(Debug)]
struct ClientVerifier {
    policy: Arc<ClientPolicy>,
    signatures: Arc<dyn ClientCertVerifier>,
    mandatory: bool,
    port: Arc<dyn Port>,
}

impl ClientVerifier {
    fn new(
        client_ca: &PemText,
        policy: Arc<ClientPolicy>,
        auth: ClientAuth,
        provider: Arc<CryptoProvider>,
        port: Arc<dyn Port>,
    ) -> Result<Self, RpcTlsError> {
        let mut roots = RootCertStore::empty();
        for root in certificates(client_ca)? {
            roots.add(root).map_err(|e| content(client_ca, e))?;
        }
        let signatures = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider)
            .build()
            .map_err(|e| content(client_ca, e))?;
        Ok(Self {
            policy,
            signatures,
            mandatory: auth == ClientAuth::Required,
            port,
        })
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.signatures.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let chain: Vec<_> = [end_entity].into_iter().chain(intermediates).cloned().collect();
        match self.policy.client(&chain, now.as_secs()) {
            Ok(_) => Ok(ClientCertVerified::assertion()),
            Err(refusal) => {
                althing_rpc::audit::refused_certificate(refusal.reason.as_str(), &refusal.detail);
                self.port.refused(&refusal);
                Err(Error::InvalidCertificate(alert(refusal.reason)))
            }
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signatures.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signatures.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.signatures.supported_verify_schemes()
    }
}

/// Returns the rustls error, and thus the TLS alert, that best matches the reason for refusing a certificate.
const fn alert(reason: RefusalReason) -> CertificateError {
    match reason {
        RefusalReason::Expired => CertificateError::Expired,
        RefusalReason::NotYetValid => CertificateError::NotValidYet,
        RefusalReason::NotWhitelisted => CertificateError::Revoked,
        RefusalReason::WrongUsage => CertificateError::InvalidPurpose,
        RefusalReason::Malformed => CertificateError::BadEncoding,
        _ => CertificateError::UnknownIssuer,
    }
}

pub(crate) fn certificates(file: &PemText) -> Result<Vec<CertificateDer<'static>>, RpcTlsError> {
    let read = CertificateDer::pem_slice_iter(file.bytes());
    let chain: Vec<_> = read.collect::<Result<_, _>>().map_err(|e| content(file, e))?;
    if chain.is_empty() {
        Err(content(file, "found no certificate; accepted is PEM"))
    } else {
        Ok(chain)
    }
}

pub(crate) fn content(file: &PemText, what: impl ToString) -> RpcTlsError {
    RpcTlsError::Content {
        file: file.file().to_owned(),
        what: what.to_string(),
    }
}
