//! A client for one key of Vault's transit engine.

use std::time::Duration;

use althing_client::http::{Client, Limits};
use althing_types::encryption::{CA_FILE, TOKEN_FILE, VAULT_FILE};
use althing_types::text::{printable, shortened};
use anyhow::{Context, anyhow, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::HeaderValue;
use hyper::{Request, StatusCode, Uri};
use rustls::ClientConfig;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::tls::client::trusting;

const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(5),
    connect_timeout: None,
    response_bytes_max: 64 << 10,
};
/// The maximum number of characters that an error quotes from Vault's response.
const ERROR_CHARS_MAX: usize = 200;

/// A blocking client that encrypts and decrypts with one key of Vault's transit engine.
pub(super) struct Vault {
    key: TransitKey,
    token: HeaderValue,
    tls: ClientConfig,
}

#[derive(Debug, PartialEq, Eq)]
struct TransitKey {
    /// The Vault server's base URL: scheme, host and port.
    server: String,
    /// The mount path of Vault's transit engine, which may begin with a namespace.
    mount: String,
    name: String,
}

impl TransitKey {
    /// Parses a URL such as `https://vault:8200/v1/transit/keys/althing`. The error does not quote the input, which
    /// could be a token in the wrong file.
    fn parse(url: &str) -> anyhow::Result<Self> {
        let parts = url.parse::<Uri>().ok().and_then(|uri| {
            let scheme = uri.scheme_str().filter(|it| ["http", "https"].contains(it))?;
            let authority = uri.authority().filter(|it| !it.as_str().contains('@'))?;
            let (mount, name) = uri.path().strip_prefix("/v1/")?.rsplit_once("/keys/")?;
            (!name.is_empty() && !name.contains('/')).then(|| Self {
                server: format!("{scheme}://{authority}"),
                mount: mount.to_owned(),
                name: name.to_owned(),
            })
        });
        parts.with_context(|| {
            format!("the entry {VAULT_FILE} is not the URL of a transit key, such as https://vault:8200/v1/transit/keys/althing")
        })
    }
}

impl Vault {
    pub(super) fn new(url: &str, token: Option<&str>, authorities: Option<&str>) -> anyhow::Result<Self> {
        let key = TransitKey::parse(url)?;
        let token = token.and_then(|token| HeaderValue::from_str(token).ok());
        let mut token = token.with_context(|| format!("Vault needs a token in the entry {TOKEN_FILE}, on one line"))?;
        token.set_sensitive(true);
        let tls = trusting(CA_FILE, authorities.unwrap_or_default())?;
        Ok(Self { key, token, tls })
    }

    /// Encrypts `plain` with the newest version of the transit key, and returns `vault:v<version>:<base64>`.
    pub(super) fn encrypt(&self, plain: &[u8]) -> anyhow::Result<String> {
        self.transit("encrypt", &json!({"plaintext": STANDARD.encode(plain)}), "ciphertext")
    }

    pub(super) fn decrypt(&self, wrapped: &str) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        let plain = Zeroizing::new(self.transit("decrypt", &json!({"ciphertext": wrapped}), "plaintext")?);
        let plain = STANDARD.decode(plain.as_bytes()).ok();
        Ok(Zeroizing::new(plain.context("Vault's answer is not base64")?))
    }

    /// Renews the Vault token, which keeps a periodic token from expiring. Errors are ignored: not every token is
    /// renewable, and the next request reports an expired one.
    pub(super) fn renew_token(&self) {
        let _ = self.post("auth/token/renew-self", &json!({}));
    }

    fn transit(&self, action: &str, body: &Value, field: &str) -> anyhow::Result<String> {
        let TransitKey { server, mount, name } = &self.key;
        let path = format!("{mount}/{action}/{name}");
        let (status, answer) = self.post(&path, body).map_err(|error| {
            anyhow!("Vault at {server} cannot be reached: {error:#}; bring it back, or correct the entries {VAULT_FILE} and {CA_FILE}")
        })?;
        if let Some(text) = answer["data"][field].as_str().filter(|_| status.is_success()) {
            return Ok(text.to_owned());
        }
        let advice = match status {
            StatusCode::FORBIDDEN => {
                format!("the entry {TOKEN_FILE} needs a valid token that may update {path}, and the key must exist")
            }
            StatusCode::BAD_REQUEST if action == "decrypt" => {
                "name the key that wrapped the data key, and lower its min_decryption_version if that was raised"
                    .to_owned()
            }
            StatusCode::SERVICE_UNAVAILABLE => "unseal it".to_owned(),
            _ => format!("check that the entry {VAULT_FILE} names a transit key of an active server"),
        };
        let said = answer["errors"][0].as_str().unwrap_or("no reason given");
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        let said = printable(&shortened(&said, ERROR_CHARS_MAX));
        bail!("Vault at {server} does not {action} with the key {name} ({status}: {said}); {advice}")
    }

    /// Sends a POST request to Vault, and returns the status and the JSON body. It blocks, and may be called inside an
    /// async runtime. Redirects are not followed, because they would disclose the token.
    fn post(&self, path: &str, body: &Value) -> anyhow::Result<(StatusCode, Value)> {
        let request = Request::post(format!("{}/v1/{path}", self.key.server))
            .header("x-vault-token", &self.token)
            .body(Full::new(Bytes::from(body.to_string())))?;
        let https = Client::new(self.tls.clone(), LIMITS);
        let run = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let answer = runtime.block_on(https.send(request));
            // Dropping the runtime would wait for a pending DNS lookup.
            runtime.shutdown_background();
            let answer = answer?;
            anyhow::Ok((
                answer.status(),
                serde_json::from_slice(answer.body()).unwrap_or_default(),
            ))
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, run)?;
            thread.join().map_err(|_| anyhow!("the client has failed"))?
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_url_of_a_transit_key_is_accepted() {
        let key = TransitKey::parse("https://vault:8200/v1/bank/transit/keys/althing").unwrap();
        assert_eq!(
            [key.server, key.mount, key.name],
            ["https://vault:8200", "bank/transit", "althing"]
        );
        for wrong in [
            "hvs.hunter",
            "https://vault:8200",
            "https://vault/v1/transit/keys/",
            "https://vault/v1/transit/keys/a/rotate",
            "https://me:hunter@vault/v1/transit/keys/a",
            "ftp://vault/v1/transit/keys/a",
        ] {
            let refusal = TransitKey::parse(wrong).unwrap_err().to_string();
            assert!(!refusal.contains("hunter"), "{refusal}");
        }
    }
}
