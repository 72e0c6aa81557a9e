//! TLS of the channel port: the node's own certificate, and a client certificate under the chain certificate.

use std::sync::Arc;

use althing_network::CertificateDer;
use althing_rpc::{Client, ListenerTls};
use althing_types::config::{ClientAuth, NodeConfig, RpcTls};
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{NamedGroup, RootCertStore, ServerConfig};

use crate::files::NodeFiles;
use crate::rpc_tls::RpcListenerTls;

#[derive(Debug)]
pub(crate) struct ChannelTls {
    config: Arc<ServerConfig>,
    clients: RpcListenerTls,
}

impl ChannelTls {
    /// None in the SM edition, whose nodes have no standard certificate.
    pub(crate) fn load(files: &NodeFiles, config: &NodeConfig) -> anyhow::Result<Option<Self>> {
        if config.chain.cryptography.sm_crypto() {
            return Ok(None);
        }
        let security = &config.security;
        let path = |file: &str| format!("{}/{file}", security.data_path);
        let names = RpcTls {
            certificate: path(&security.certificate),
            key: path(&security.key),
            client_ca: Some(path(&security.chain_certificates)),
            client_auth: ClientAuth::Required,
        };
        let clients = RpcListenerTls::load(files, config, &names)?;
        let mut provider = rustls::crypto::ring::default_provider();
        // java-sdk up to 2.9.3 offers X25519 first and cannot do it.
        provider.kx_groups.retain(|group| group.name() != NamedGroup::X25519);
        let (provider, mut roots) = (Arc::new(provider), RootCertStore::empty());
        roots.add_parsable_certificates(
            CertificateDer::pem_slice_iter(files.chain_certificates(config)?.bytes()).flatten(),
        );
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build()?;
        let chain = CertificateDer::pem_slice_iter(files.own_certificate(config)?.bytes())
            .flatten()
            .collect();
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, PrivateKeyDer::from_pem_slice(files.pem(&names.key)?.bytes())?)?;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        let config = Arc::new(config);
        Ok(Some(Self { config, clients }))
    }
}

impl ListenerTls for ChannelTls {
    fn server_config(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.config)
    }

    fn client(&self, chain: &[CertificateDer<'static>]) -> Result<Client, String> {
        self.clients.client(chain)
    }
}
