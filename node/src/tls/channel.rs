//! TLS for the channel, the port of FISCO's SDKs (ADR 0072). It builds on [`crate::tls::rpc`], requires a client
//! certificate, and selects the curve and certificate that each SDK supports:
//!
//! | client | key exchange | certificate |
//! | --- | --- | --- |
//! | java-sdk, web3sdk | its first choice other than X25519 | `channel_cert` |
//! | Python and Node.js SDKs, Caliper | secp256k1 | `channel_secp256k1_cert` |

use std::sync::Arc;

use althing_crypto::{StandardSuite, Suite};
use althing_network::{Refusal, RefusalReason};
use althing_types::config::{ClientAuth, NodeConfig, RpcTls};
use anyhow::Context;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use rustls::crypto::ring::{self, kx_group};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{CipherSuite, NamedGroup, SignatureAlgorithm, SupportedCipherSuite};
use tracing::{info, warn};

use crate::files::NodeFiles;
use crate::tls::access::Access;
use crate::tls::rpc::{Port, RpcListenerTls, RpcTlsError, certificates, content};
use crate::tls::secp256k1::{HandshakeKey, KeyExchange, KeyPair};

/// The private cipher suite of FISCO's option `sm_crypto_channel`, which is not implemented.
const FISCO_SM_SUITE: CipherSuite = CipherSuite::Unknown(0xE011);

/// Loads the TLS settings of the channel port, which FISCO's SDKs use. Returns `None`, which disables the port, if no
/// files are configured for it.
pub(crate) fn load(
    files: &NodeFiles,
    config: &NodeConfig,
    access: &Arc<Access>,
    registry: &mut Registry,
) -> anyhow::Result<Option<Arc<RpcListenerTls>>> {
    let named = &config.rpc.channel_tls;
    let secp256k1 = named.secp256k1_certificate.clone().zip(named.secp256k1_key.clone());
    anyhow::ensure!(
        named.secp256k1_certificate.is_some() == named.secp256k1_key.is_some(),
        "config.ini [rpc]: channel_secp256k1_cert and channel_secp256k1_key go together; give both or none"
    );
    let names = match (&named.certificate, &named.key, &named.client_ca) {
        (None, None, None) => {
            info!("the channel stays closed to FISCO's SDKs, because config.ini [rpc] names no channel_cert");
            return Ok(None);
        }
        (Some(certificate), Some(key), Some(client_ca)) => RpcTls {
            certificate: certificate.clone(),
            key: key.clone(),
            client_ca: Some(client_ca.clone()),
            client_auth: ClientAuth::Required,
        },
        _ => anyhow::bail!(
            "config.ini [rpc]: channel_cert, channel_key and channel_client_ca go together; give all three or none"
        ),
    };
    let port = ChannelPort {
        secp256k1,
        refusals: Refusals::register(registry),
    };
    let tls = RpcListenerTls::load(files, Arc::clone(access), names, Arc::new(port));
    Ok(Some(Arc::new(tls.context("the channel")?)))
}

#[derive(Debug)]
struct ChannelPort {
    /// The paths of the secp256k1 certificate and its key, if configured.
    secp256k1: Option<(String, String)>,
    refusals: Refusals,
}

impl Port for ChannelPort {
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    fn provider(&self) -> CryptoProvider {
        CryptoProvider {
            // rustls takes the client's first choice. FISCO's Java SDK up to 2.9.3 offers X25519 first but cannot
            // complete it, so it is left out.
            kx_groups: vec![kx_group::SECP256R1, kx_group::SECP384R1, &KeyExchange],
            ..ring::default_provider()
        }
    }

    fn second_pair(&self, files: &NodeFiles) -> Result<Option<Arc<CertifiedKey>>, RpcTlsError> {
        let named = self.secp256k1.as_ref();
        named
            .map(|(certificate, key)| certified(files, certificate, key).map(Arc::new))
            .transpose()
    }

    fn resolver(
        &self,
        usual: Arc<dyn ResolvesServerCert>,
        secp256k1: Option<Arc<CertifiedKey>>,
    ) -> Arc<dyn ResolvesServerCert> {
        Arc::new(ByCurve {
            usual,
            secp256k1,
            refusals: self.refusals.clone(),
        })
    }

    fn refused(&self, refusal: &Refusal) {
        self.refusals.count(refusal.reason.as_str());
        warn!(
            reason = refusal.reason.as_str(),
            "the channel refused an application: {}; give it a current SDK folder of this node's agency (althing sdk)",
            refusal.detail
        );
    }
}

fn certified(files: &NodeFiles, certificate: &str, key: &str) -> Result<CertifiedKey, RpcTlsError> {
    let certificate = files.pem(certificate)?;
    let key = files.key_pem(key)?;
    let accepted = "accepted is one secp256k1 key in PEM, unencrypted";
    let scalar = StandardSuite.account_secret(std::str::from_utf8(key.bytes()).unwrap_or_default());
    let scalar = scalar.map_err(|e| content(&key, format!("{e}; {accepted}")))?;
    let pair = KeyPair::of(&scalar).ok_or_else(|| content(&key, accepted))?;
    let certified = CertifiedKey::new(certificates(&certificate)?, Arc::new(HandshakeKey(Arc::new(pair))));
    let mismatch = |e| {
        content(
            &certificate,
            format!("it is not a certificate for a key on {}: {e}", key.file()),
        )
    };
    certified.keys_match().map_err(mismatch)?;
    Ok(certified)
}

/// Selects the server certificate by the curves that the client offers. A TLS 1.2 client rejects a certificate on a
/// curve that it has not offered.
#[derive(Debug)]
struct ByCurve {
    usual: Arc<dyn ResolvesServerCert>,
    secp256k1: Option<Arc<CertifiedKey>>,
    refusals: Refusals,
}

impl ResolvesServerCert for ByCurve {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if needs_sm_suite(hello.cipher_suites()) {
            self.refusals.count("sm_tls");
            warn!(
                "the channel refused an application that offers FISCO's SM TLS (sm_crypto_channel); it can still sign with SM2, but must \
                 connect with standard TLS: give it ca.crt, sdk.crt and sdk.key from `althing sdk` in place of its folder gm"
            );
            return None;
        }
        let offers = |group| hello.named_groups().unwrap_or_default().contains(&group);
        // rustls does not expose the TLS version here, but every TLS 1.3 client must offer this suite.
        let has_tls13 = hello.cipher_suites().contains(&CipherSuite::TLS13_AES_128_GCM_SHA256);
        if has_tls13 || offers(NamedGroup::secp256r1) || !offers(KeyExchange.name()) {
            return self.usual.resolve(hello);
        }
        if self.secp256k1.is_none() {
            self.refusals.count(RefusalReason::OtherCurve.as_str());
            warn!(
                "the channel refused an application that knows only secp256k1; config.ini [rpc] needs channel_secp256k1_cert and channel_secp256k1_key"
            );
        }
        self.secp256k1.clone()
    }
}

/// Returns whether a client offers FISCO's SM suite, and no suite that works with the channel's ECDSA certificates.
#[allow(deprecated, reason = "ring stays the provider of our connections")]
fn needs_sm_suite(offered: &[CipherSuite]) -> bool {
    let is_usable = |suite: &SupportedCipherSuite| {
        offered.contains(&suite.suite()) && suite.usable_for_signature_algorithm(SignatureAlgorithm::ECDSA)
    };
    offered.contains(&FISCO_SM_SUITE) && !ring::ALL_CIPHER_SUITES.iter().any(is_usable)
}

#[derive(Clone, Debug, Default)]
struct Refusals(Family<[(&'static str, &'static str); 1], Counter>);

impl Refusals {
    fn register(registry: &mut Registry) -> Self {
        let refusals = Self::default();
        let help = "Applications that the channel refused in the TLS handshake, by reason";
        registry.register("althing_channel_tls_refused", help, refusals.0.clone());
        refusals
    }

    fn count(&self, reason: &'static str) {
        self.0.get_or_create(&[("reason", reason)]).inc();
    }
}

#[cfg(test)]
mod tests {
    use rustls::server::ResolvesServerCertUsingSni;
    use rustls::{ServerConfig, ServerConnection};

    use super::*;

    /// Returns the record with a ClientHello of TLS 1.2 that offers `suites`.
    fn client_hello(suites: [u16; 2]) -> Vec<u8> {
        let suites = suites.map(u16::to_be_bytes).concat();
        // One extension, with the signature algorithm of FISCO's SM suite.
        let extensions = [0, 8, 0, 13, 0, 4, 0, 2, 7, 3];
        let body = [&[3, 3][..], &[7; 32], &[0, 0, 4], &suites, &[1, 0], &extensions].concat();
        let length = body.len() as u8;
        [&[22, 3, 1, 0, length + 4, 1, 0, 0, length][..], &body].concat()
    }

    #[test]
    fn client_that_needs_fiscos_sm_suite_is_logged_with_the_remedy() {
        let rsa = 0x003C;
        let ecdsa = 0xC02B;
        for (suites, expected) in [([0xE011, rsa], 1), ([0xE011, ecdsa], 0), ([rsa, rsa], 0)] {
            let port = ChannelPort {
                secp256k1: None,
                refusals: Refusals::default(),
            };
            let config = ServerConfig::builder_with_provider(Arc::new(port.provider()))
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_no_client_auth()
                .with_cert_resolver(port.resolver(Arc::new(ResolvesServerCertUsingSni::new()), None));
            let mut server = ServerConnection::new(Arc::new(config)).unwrap();
            server.read_tls(&mut client_hello(suites).as_slice()).unwrap();

            let file = tempfile::NamedTempFile::new().unwrap();
            let log = tracing_subscriber::fmt().with_writer(file.reopen().unwrap()).finish();
            tracing::subscriber::with_default(log, || server.process_new_packets().unwrap_err());
            let text = std::fs::read_to_string(file).unwrap();
            assert_eq!(text.matches("althing sdk").count(), expected, "{suites:x?}: {text}");
            let counted = port.refusals.0.get_or_create(&[("reason", "sm_tls")]).get();
            assert_eq!(counted, expected as u64);
        }
    }
}
