//! Reads the metadata of an OpenID Connect provider (OpenID Connect Discovery 1.0), and checks the URLs in it.

use std::time::Duration;

use althing_client::http::{Client, Limits, Request, json_request};
use althing_client::tls;
use althing_types::text::shortened;
use althing_types::tokens::{Issuer, is_secure_url};
use anyhow::{Context, ensure};
use serde_json::Value;

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(5),
    connect_timeout: None,
    response_bytes_max: 256 << 10,
};

/// An OpenID Connect provider whose metadata has been read.
#[derive(Debug)]
pub struct Provider {
    /// A client that trusts the provider's certificate authorities, and bounds the time and size of its responses.
    pub client: Client,
    /// The provider's metadata. Take URLs from [`Self::endpoint`] instead.
    pub metadata: Value,
    uses_tls: bool,
}

impl Provider {
    /// Fetches the metadata of `issuer`.
    ///
    /// # Errors
    ///
    /// Fails if the provider does not answer within five seconds, or calls itself by another URL.
    pub async fn discover(issuer: &Issuer) -> anyhow::Result<Self> {
        let authorities = issuer.ca_certificates.as_deref().unwrap_or_default();
        let mut provider = Self {
            client: Client::new(tls::trusting(authorities).context("caCertificates")?, LIMITS),
            metadata: Value::Null,
            uses_tls: !issuer.url.starts_with("http://"),
        };
        let url = format!("{}/.well-known/openid-configuration", issuer.url.trim_end_matches('/'));
        provider.check(&url)?;
        provider.metadata =
            serde_json::from_slice(&provider.get(&url).await?).with_context(|| format!("read {url}"))?;
        let name = provider.metadata["issuer"].as_str().unwrap_or_default();
        ensure!(
            name == issuer.url,
            "the provider calls itself {:?} in its metadata; set the issuer's url to exactly that text",
            shortened(name, 200)
        );
        Ok(provider)
    }

    /// Returns the URL in the field `name` of the metadata, such as `token_endpoint`.
    ///
    /// # Errors
    ///
    /// Fails if the field is missing, or its URL is less secure than the provider's own.
    pub fn endpoint(&self, name: &str) -> anyhow::Result<&str> {
        let url = self.metadata[name].as_str();
        let url = url.with_context(|| format!("the provider's metadata has no {name}"))?;
        self.check(url)?;
        Ok(url)
    }

    fn check(&self, url: &str) -> anyhow::Result<()> {
        ensure!(
            is_secure_url(url) && (url.starts_with("https://") || !self.uses_tls),
            "the provider offers {:?} without HTTPS",
            shortened(url, 200)
        );
        Ok(())
    }

    pub(crate) async fn get(&self, url: &str) -> anyhow::Result<Vec<u8>> {
        let shown = shortened(url, 200);
        let response = async { self.client.send(json_request(Request::builder().uri(url), None)?).await };
        let response = response.await.with_context(|| format!("get {shown:?}"))?;
        ensure!(response.status().is_success(), "get {shown:?}: {}", response.status());
        Ok(response.into_body().into())
    }
}
