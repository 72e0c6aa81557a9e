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
use rustls::{CipherSuite, NamedGroup};
use tracing::{info, warn};

use crate::files::NodeFiles;
use crate::tls::access::Access;
use crate::tls::rpc::{Port, RpcListenerTls, RpcTlsError, certificates, content};
use crate::tls::secp256k1::{HandshakeKey, KeyExchange, KeyPair};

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
        self.refusals.count(refusal.reason);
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
        let offers = |group| hello.named_groups().unwrap_or_default().contains(&group);
        // rustls does not expose the TLS version here, but every TLS 1.3 client must offer this suite.
        let has_tls13 = hello.cipher_suites().contains(&CipherSuite::TLS13_AES_128_GCM_SHA256);
        if has_tls13 || offers(NamedGroup::secp256r1) || !offers(KeyExchange.name()) {
            return self.usual.resolve(hello);
        }
        if self.secp256k1.is_none() {
            self.refusals.count(RefusalReason::OtherCurve);
            warn!(
                "the channel refused an application that knows only secp256k1; config.ini [rpc] needs channel_secp256k1_cert and channel_secp256k1_key"
            );
        }
        self.secp256k1.clone()
    }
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

    fn count(&self, reason: RefusalReason) {
        self.0.get_or_create(&[("reason", reason.as_str())]).inc();
    }
}
