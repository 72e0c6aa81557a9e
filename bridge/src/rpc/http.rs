//! The transport that sends JSON-RPC requests to one endpoint over HTTP or HTTPS. It limits the time and size of
//! responses, and redacts parts of the URL from errors.

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use althing_bridge_types::ClientTls;
use anyhow::{Context, ensure};
use base64::Engine as _;
use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderValue, Request, Uri};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use super::error::Error;

const TIMEOUT: Duration = Duration::from_secs(15);
const ANSWER_BYTES_MAX: usize = 8 << 20;
/// The minimum length of a URL component that is redacted from error messages. Shorter components are not API keys, and
/// redacting them would garble ordinary words.
const SECRET_BYTES_MIN: usize = 8;

static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

/// A transport that carries requests to one JSON-RPC server.
pub trait Transport: Send + Sync {
    /// Returns the name by which error messages refer to the server.
    fn name(&self) -> &str;

    /// Sends a request, and returns the whole answer.
    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>>;
}

/// A JSON-RPC transport over HTTP or HTTPS. It does not implement `Debug`, because the URL may contain an API key.
pub struct Http {
    name: String,
    uri: Uri,
    authorization: Option<HeaderValue>,
    /// The components of the URL to redact from error messages, since TLS and server errors may quote them.
    secrets: Vec<String>,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
    timeout: Duration,
}

impl Http {
    /// Creates a transport for `url`, which error messages call `name`. `USER:PASSWORD@` in the URL is sent as basic
    /// authentication. Without `tls`, HTTPS trusts the system's root certificates.
    ///
    /// # Errors
    ///
    /// Fails if `url` is not an HTTP or HTTPS URL, or the TLS files cannot be used.
    pub fn new(name: &str, url: &str, tls: Option<&ClientTls>) -> anyhow::Result<Self> {
        let uri = url.parse::<Uri>().ok();
        let uri = uri.filter(|it| matches!(it.scheme_str(), Some("http" | "https")) && it.host().is_some());
        let uri = uri.with_context(|| format!("{name} is no URL that begins with http:// or https://"))?;
        let user = uri.authority().and_then(|it| it.as_str().rsplit_once('@'));
        let basic = user.map(|(user, _)| format!("Basic {}", base64::engine::general_purpose::STANDARD.encode(user)));
        let config = tls_config(tls, uri.scheme_str() == Some("https"))?;
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        let connector = HttpsConnectorBuilder::new().with_tls_config(config).https_or_http();
        let connector = connector.enable_http1().wrap_connector(tcp);
        let parts = url.split(['/', '?', '&', '=', ':', '@', '.']);
        Ok(Self {
            name: name.to_owned(),
            authorization: basic.map(HeaderValue::try_from).transpose()?,
            secrets: parts
                .filter(|it| it.len() >= SECRET_BYTES_MIN)
                .map(str::to_owned)
                .collect(),
            client: Client::builder(TokioExecutor::new())
                .pool_timer(TokioTimer::new())
                .build(connector),
            timeout: TIMEOUT,
            uri,
        })
    }

    /// Sends a node's admin token as a bearer token with each request. Fails if the token is not a valid header value.
    pub fn with_token(self, token: &str) -> anyhow::Result<Self> {
        let authorization = Some(format!("Bearer {}", token.trim()).try_into()?);
        Ok(Self { authorization, ..self })
    }

    /// Sets the timeout for a request, including reading its whole response. The default is 15 s.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    fn hidden(&self, text: &str) -> String {
        let hide = |text: String, secret: &String| text.replace(secret, "***");
        self.secrets.iter().fold(text.to_owned(), hide)
    }

    async fn exchange(&self, body: &Value) -> anyhow::Result<Value> {
        let mut request = Request::post(&self.uri).header(CONTENT_TYPE, "application/json");
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        let response = self.client.request(request.body(body.to_string().into())?).await?;
        let status = response.status();
        let body = Limited::new(response.into_body(), ANSWER_BYTES_MAX).collect().await;
        let body = body.map_err(|error| match error.downcast::<LengthLimitError>() {
            Ok(too_long) => anyhow::Error::new(*too_long),
            Err(other) => anyhow::Error::from_boxed(other),
        })?;
        let mut answer: Value = serde_json::from_slice(&body.to_bytes()).unwrap_or_default();
        ensure!(
            answer.get("result").is_some() || answer["error"].is_object(),
            "HTTP status {status} without JSON-RPC"
        );
        if let Some(Value::String(message)) = answer.pointer_mut("/error/message") {
            *message = self.hidden(message);
        }
        Ok(answer)
    }
}

impl Transport for Http {
    fn name(&self) -> &str {
        &self.name
    }

    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>> {
        Box::pin(async move {
            let endpoint = self.name.clone();
            let why = match tokio::time::timeout(self.timeout, self.exchange(request)).await {
                Ok(Ok(answer)) => return Ok(answer),
                Ok(Err(error)) if error.is::<LengthLimitError>() => return Err(Error::TooLong { endpoint }),
                Ok(Err(error)) => super::printable(&self.hidden(&error.root_cause().to_string())),
                Err(_) => format!("none within {:?}", self.timeout),
            };
            Err(Error::Unreachable { endpoint, why })
        })
    }
}

#[expect(deprecated, reason = "ring stays the provider of our connections")]
fn tls_config(tls: Option<&ClientTls>, is_needed: bool) -> anyhow::Result<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let builder = builder.with_safe_default_protocol_versions()?;
    let mut roots = RootCertStore::empty();
    let Some(tls) = tls else {
        let roots = if is_needed {
            Arc::clone(&SYSTEM_ROOTS)
        } else {
            Arc::new(roots)
        };
        return Ok(builder.with_root_certificates(roots).with_no_client_auth());
    };
    roots.add_parsable_certificates(certificates(&tls.ca_file)?);
    let key = PrivateKeyDer::from_pem_file(&tls.key_file);
    let key = key.with_context(|| format!("read the key in {}", tls.key_file.display()))?;
    let config = builder.with_root_certificates(roots);
    let config = config.with_client_auth_cert(certificates(&tls.certificate_file)?, key);
    config.with_context(|| format!("use the certificate in {}", tls.certificate_file.display()))
}

fn certificates(file: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    read.with_context(|| format!("read the certificates in {}", file.display()))
}
