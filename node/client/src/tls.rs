//! Client TLS for ordinary servers. Connections between nodes have their own verifier, in `althing-network`.

use std::io;
use std::sync::Arc;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
pub use tokio_rustls::client::TlsStream;

/// The credentials with which a client authenticates itself.
#[derive(Debug)]
pub struct ClientCertificate {
    /// The client's certificate, followed by those of its issuers.
    pub chain: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
}

/// Builds a configuration that trusts servers certified by `roots`, and presents `certificate` if a server asks for one.
///
/// # Errors
///
/// Fails if the client's key is unusable or does not match its certificate.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
pub fn config(
    roots: impl Into<Arc<RootCertStore>>,
    certificate: Option<ClientCertificate>,
) -> Result<ClientConfig, rustls::Error> {
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    match certificate {
        Some(ClientCertificate { chain, key }) => builder.with_client_auth_cert(chain, key),
        None => Ok(builder.with_no_client_auth()),
    }
}

/// Builds a configuration that trusts the certificate authorities in `pem`, or the operating system's if `pem` is empty.
///
/// # Errors
///
/// Fails if `pem` has text but no certificate.
pub fn trusting(pem: &str) -> Result<ClientConfig, TrustError> {
    trusting_as(pem, None)
}

/// Like [`trusting`], but presents the certificates and uses the private key in `own`, both in PEM, if a server asks for them.
///
/// # Errors
///
/// Also fails if the key is unusable or does not match the first certificate.
pub fn trusting_as(pem: &str, own: Option<(&str, &str)>) -> Result<ClientConfig, TrustError> {
    let certificates = |pem: &str| Vec::from_iter(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
    let own = own.map(|(chain, key)| {
        let chain = certificates(chain);
        PrivateKeyDer::from_pem_slice(key.as_bytes()).map(|key| ClientCertificate { chain, key })
    });
    let own = own.transpose().map_err(|_| TrustError::NoKey)?;
    if pem.is_empty() {
        return Ok(config(system_roots(), own)?);
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(pem));
    if roots.is_empty() {
        return Err(TrustError::NoCertificate);
    }
    Ok(config(roots, own)?)
}

/// The reason why [`trusting`] has failed.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("it has no certificate in PEM")]
    NoCertificate,
    #[error("the client's key is not a private key in PEM")]
    NoKey,
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// Reads the operating system's root certificates from disk, and skips those that cannot be parsed.
pub fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
}

/// Performs the TLS handshake over an open stream, without a timeout. The server's certificate must name `host`.
pub async fn connect<S>(stream: S, config: Arc<ClientConfig>, host: &str) -> io::Result<TlsStream<S>>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    TlsConnector::from(config).connect(name, stream).await
}
