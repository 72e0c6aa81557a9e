//! The client for servers that a Secret names: S3 and Vault. It bounds each answer in time and size, and follows no redirection.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::body::Body;
use hyper::{Request, Response};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

const CONNECT_TIME: Duration = Duration::from_secs(10);

/// Trusts the authorities in the text of a Secret's entry, or the system's if that is empty. Other text is refused.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
pub(crate) fn trusting(entry: &str, pem: &str) -> anyhow::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    if pem.is_empty() {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    } else {
        roots.add_parsable_certificates(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
        ensure!(!roots.is_empty(), "the entry {entry} has no certificate in PEM");
    }
    let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let tls = tls.with_safe_default_protocol_versions()?.with_root_certificates(roots);
    Ok(tls.with_no_client_auth())
}

/// It keeps its connections, so it must stay with one runtime. It also speaks plain HTTP, if a URL says so.
#[derive(Clone, Debug)]
pub(crate) struct Https<B> {
    client: Client<HttpsConnector<HttpConnector>, B>,
    time: Duration,
    answer_bytes_max: usize,
}

impl<B> Https<B>
where
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
{
    pub(crate) fn new(tls: ClientConfig, time: Duration, answer_bytes_max: usize) -> Self {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIME));
        let https = HttpsConnectorBuilder::new().with_tls_config(tls);
        let https = https.https_or_http().enable_http1().wrap_connector(tcp);
        Self {
            client: Client::builder(TokioExecutor::new()).build(https),
            time,
            answer_bytes_max,
        }
    }

    pub(crate) async fn exchange(&self, request: Request<B>) -> anyhow::Result<Response<Bytes>> {
        let exchange = async {
            let (head, body) = self.client.request(request).await?.into_parts();
            let body = Limited::new(body, self.answer_bytes_max).collect().await;
            Ok(Response::from_parts(
                head,
                body.map_err(anyhow::Error::from_boxed)?.to_bytes(),
            ))
        };
        let answer = tokio::time::timeout(self.time, exchange).await;
        answer.map_err(|_| anyhow!("no answer in {} s", self.time.as_secs()))?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_of_authorities_is_empty_or_has_a_certificate() {
        assert!(trusting("ca.crt", "").is_ok());
        let refusal = trusting("ca.crt", "a token").unwrap_err();
        assert_eq!(refusal.to_string(), "the entry ca.crt has no certificate in PEM");
    }
}
