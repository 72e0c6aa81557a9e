//! The transport that sends JSON-RPC requests to one endpoint over HTTP or HTTPS. It limits the time and size of
//! responses, and redacts parts of the URL from errors.

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use althing_bridge_types::ClientTls;
use althing_client::http::{Client, Error as HttpError, Limits, json_request};
use althing_client::tls::{self, ClientCertificate};
use anyhow::{Context, ensure};
use base64::Engine as _;
use futures::future::BoxFuture;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Request, Uri};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use super::error::Error;

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(15),
    connect_timeout: None,
    response_bytes_max: 8 << 20,
};
/// The minimum length of a URL component that is redacted from error messages. Shorter components are not API keys, and
/// redacting them would garble ordinary words.
const SECRET_BYTES_MIN: usize = 8;

static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| Arc::new(tls::system_roots()));

/// A transport that carries requests to one JSON-RPC server.
pub trait Transport: Send + Sync {
    /// Returns the name by which error messages refer to the server.
    fn name(&self) -> &str;

    /// Sends a request or a batch, and returns the whole answer.
    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>>;
}

/// A JSON-RPC transport over HTTP or HTTPS. It does not implement `Debug`, because the URL may contain an API key.
pub struct Http {
    name: String,
    uri: Uri,
    authorization: Option<HeaderValue>,
    /// The components of the URL to redact from error messages, since TLS and server errors may quote them.
    secrets: Vec<String>,
    client: Client,
}

impl Http {
    /// Creates a transport for `url`, which error messages call `name`. `USER:PASSWORD@` in the URL is sent as basic
    /// authentication. Without `tls`, HTTPS trusts the system's root certificates.
    ///
    /// # Errors
    ///
    /// Fails if `url` is not an HTTP or HTTPS URL, or the TLS files cannot be used.
    pub fn new(name: &str, url: &str, tls: Option<&ClientTls>) -> anyhow::Result<Self> {
        Self::with_limits(name, url, tls, LIMITS)
    }

    /// Like [`Http::new`], but with other limits than 15 s and 8 MiB for each request.
    pub fn with_limits(name: &str, url: &str, tls: Option<&ClientTls>, limits: Limits) -> anyhow::Result<Self> {
        let uri = url.parse::<Uri>().ok();
        let uri = uri.filter(|it| matches!(it.scheme_str(), Some("http" | "https")) && it.host().is_some());
        let uri = uri.with_context(|| format!("{name} is no URL that begins with http:// or https://"))?;
        let user = uri.authority().and_then(|it| it.as_str().rsplit_once('@'));
        let encoded = user.map(|(user, _)| base64::engine::general_purpose::STANDARD.encode(user));
        let basic = encoded.as_ref().map(|it| format!("Basic {it}"));
        let password = user.and_then(|(user, _)| user.split_once(':')).map(|(_, it)| it);
        let config = tls_config(tls, uri.scheme_str() == Some("https"))?;
        let parts = url.split(['/', '?', '&', '=', ':', '@', '.']);
        // A password is secret however short it is.
        let credentials = encoded.as_deref().into_iter().chain(password);
        Ok(Self {
            name: name.to_owned(),
            authorization: basic.map(HeaderValue::try_from).transpose()?,
            secrets: credentials
                .filter(|it| !it.is_empty())
                .chain(parts.filter(|it| it.len() >= SECRET_BYTES_MIN))
                .map(str::to_owned)
                .collect(),
            client: Client::new(config, limits),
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
        Self {
            client: self.client.with_timeout(timeout),
            ..self
        }
    }

    fn hidden(&self, text: &str) -> String {
        let hide = |text: String, secret: &String| text.replace(secret, "***");
        self.secrets.iter().fold(text.to_owned(), hide)
    }

    async fn exchange(&self, body: &Value) -> anyhow::Result<Value> {
        let mut request = Request::builder().uri(&self.uri);
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        let response = self.client.send(json_request(request, Some(body))?).await?;
        let status = response.status();
        let mut answer: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        ensure!(
            answer.get("result").is_some() || answer["error"].is_object() || (body.is_array() && answer.is_array()),
            "HTTP status {status} without JSON-RPC"
        );
        let responses = match &mut answer {
            Value::Array(batch) => batch.as_mut_slice(),
            single => std::slice::from_mut(single),
        };
        for response in responses {
            if let Some(Value::String(message)) = response.pointer_mut("/error/message") {
                *message = self.hidden(message);
            }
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
            self.exchange(request).await.map_err(|error| {
                let endpoint = self.name.clone();
                let why = match error.downcast_ref() {
                    Some(HttpError::TooLarge { .. }) => return Error::TooLong { endpoint },
                    Some(HttpError::TimedOut(timeout)) => format!("none within {timeout:?}"),
                    _ => super::printable(&self.hidden(&error.root_cause().to_string())),
                };
                Error::Unreachable { endpoint, why }
            })
        })
    }
}

fn tls_config(files: Option<&ClientTls>, is_needed: bool) -> anyhow::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    let Some(files) = files else {
        let roots = if is_needed {
            Arc::clone(&SYSTEM_ROOTS)
        } else {
            Arc::new(roots)
        };
        return Ok(tls::config(roots, None)?);
    };
    roots.add_parsable_certificates(certificates(&files.ca_file)?);
    let key = PrivateKeyDer::from_pem_file(&files.key_file);
    let key = key.with_context(|| format!("read the key in {}", files.key_file.display()))?;
    let chain = certificates(&files.certificate_file)?;
    tls::config(roots, Some(ClientCertificate { chain, key }))
        .with_context(|| format!("use the certificate in {}", files.certificate_file.display()))
}

fn certificates(file: &Path) -> anyhow::Result<Vec<CertificateDer<'static>>> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    read.with_context(|| format!("read the certificates in {}", file.display()))
}
