//! A client for one key of Vault's transit engine.

use std::cell::OnceCell;
use std::time::Duration;

use althing_client::http::{Client, Limits};
use althing_types::config::KeyProviderConfig;
use althing_types::encryption::{ADDRESS_FILE, CA_FILE, JWT_FILE, TOKEN_FILE, vault_audience};
use althing_types::text::{printable, shortened};
use anyhow::{Context, anyhow, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::HeaderValue;
use hyper::{Request, StatusCode, Uri};
use rustls::ClientConfig;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::entries::Entries;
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
    auth: Auth,
    tls: ClientConfig,
}

/// The way in which the client authenticates to Vault.
enum Auth {
    Token(HeaderValue),
    /// A login with a ServiceAccount token. Each client logs in anew, so a check of the key shows that a restarted
    /// node could log in too.
    Kubernetes {
        path: String,
        role: String,
        jwt: Zeroizing<String>,
        /// The Vault token from the login, which is revoked when the client is dropped.
        token: OnceCell<HeaderValue>,
    },
}

impl Auth {
    /// Reads the credentials, and refuses those that are not meant for `server`. Otherwise whoever can set the address
    /// could collect them without the right to read them.
    fn new(server: &str, config: &KeyProviderConfig, entries: &Entries) -> anyhow::Result<Self> {
        let Some(role) = &config.vault_role else {
            let token = entries.get(TOKEN_FILE).and_then(token_header);
            let token = token.with_context(|| format!("Vault needs a token in the entry {TOKEN_FILE}, on one line"))?;
            ensure!(
                entries.get(ADDRESS_FILE).map(|it| it.trim_end_matches('/')) == Some(server),
                "the token is not sent to {server}; if it is meant for that server, put that URL into the entry {ADDRESS_FILE} next to \
                 the token"
            );
            return Ok(Self::Token(token));
        };
        // A container that restarts in an outdated pod reads the new address, but has the token for the old one.
        let audience = vault_audience(server);
        let jwt = entries.get(JWT_FILE);
        let jwt = jwt.filter(|jwt| claims(jwt).is_some_and(|it| it["aud"] == json!([audience])));
        let jwt = jwt.with_context(|| {
            format!("the file {JWT_FILE} has no ServiceAccount token for the audience {audience}; replace the pod")
        })?;
        Ok(Self::Kubernetes {
            path: config
                .vault_auth_path
                .as_deref()
                .unwrap_or("auth/kubernetes")
                .to_owned(),
            role: role.clone(),
            jwt: Zeroizing::new(jwt.to_owned()),
            token: OnceCell::new(),
        })
    }
}

fn token_header(token: &str) -> Option<HeaderValue> {
    let mut header = HeaderValue::from_str(token).ok()?;
    header.set_sensitive(true);
    Some(header)
}

/// Returns the claims of a JSON Web Token, without verifying its signature.
fn claims(jwt: &str) -> Option<Value> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(jwt.split('.').nth(1)?).ok()?).ok()
}

/// Returns the reason that Vault gives for a refusal, as one short and printable line.
fn reason(answer: &Value) -> String {
    let said = answer["errors"][0].as_str().unwrap_or("no reason given");
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    printable(&shortened(&said, ERROR_CHARS_MAX))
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
    /// could be a token in the wrong place.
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
        parts.context("vault_key is not the URL of a transit key, such as https://vault:8200/v1/transit/keys/althing")
    }
}

impl Vault {
    pub(super) fn new(url: &str, config: &KeyProviderConfig, entries: &Entries) -> anyhow::Result<Self> {
        let key = TransitKey::parse(url)?;
        let auth = Auth::new(&key.server, config, entries)?;
        let tls = trusting(CA_FILE, entries.get(CA_FILE).unwrap_or_default())?;
        Ok(Self { key, auth, tls })
    }

    /// Returns the URL of the transit key.
    pub(super) fn url(&self) -> String {
        let TransitKey { server, mount, name } = &self.key;
        format!("{server}/v1/{mount}/keys/{name}")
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
        if let Auth::Token(token) = &self.auth {
            let _ = self.post("auth/token/renew-self", Some(token), &json!({}));
        }
    }

    /// Returns the token for requests, and logs in first if that is needed.
    fn token(&self) -> anyhow::Result<&HeaderValue> {
        match &self.auth {
            Auth::Token(token) => Ok(token),
            Auth::Kubernetes { path, role, jwt, token } => match token.get() {
                Some(token) => Ok(token),
                None => self.log_in(path, role, jwt).map(|new| token.get_or_init(|| new)),
            },
        }
    }

    fn log_in(&self, path: &str, role: &str, jwt: &str) -> anyhow::Result<HeaderValue> {
        let server = &self.key.server;
        let (status, answer) = self.post(&format!("{path}/login"), None, &json!({"role": role, "jwt": jwt}))?;
        let token = if status.is_success() {
            answer["auth"]["client_token"].as_str()
        } else {
            None
        };
        token.and_then(token_header).with_context(|| {
            let advice = if status == StatusCode::SERVICE_UNAVAILABLE {
                "unseal it".to_owned()
            } else {
                let audience = vault_audience(server);
                format!("bind that role in {path} to the pod's ServiceAccount and the audience {audience}")
            };
            let said = reason(&answer);
            format!("Vault at {server} refuses the login as {role} ({status}: {said}); {advice}")
        })
    }

    fn transit(&self, action: &str, body: &Value, field: &str) -> anyhow::Result<String> {
        let TransitKey { server, mount, name } = &self.key;
        let path = format!("{mount}/{action}/{name}");
        let (status, answer) = self.post(&path, Some(self.token()?), body)?;
        if status.is_success()
            && let Some(text) = answer["data"][field].as_str()
        {
            return Ok(text.to_owned());
        }
        let advice = match status {
            StatusCode::FORBIDDEN => {
                format!("the node needs a valid token or a role that may update {path}, and the key must exist")
            }
            StatusCode::BAD_REQUEST if action == "decrypt" => {
                "name the key that wrapped the data key, and lower its min_decryption_version if that was raised"
                    .to_owned()
            }
            StatusCode::SERVICE_UNAVAILABLE => "unseal it".to_owned(),
            _ => "check that the node is configured with a transit key of an active server".to_owned(),
        };
        let said = reason(&answer);
        bail!("Vault at {server} does not {action} with the key {name} ({status}: {said}); {advice}")
    }

    /// Sends a POST request to Vault, and returns the status and the JSON body. It blocks, and may be called inside an
    /// async runtime. Redirects are not followed, because they would disclose the token.
    fn post(&self, path: &str, token: Option<&HeaderValue>, body: &Value) -> anyhow::Result<(StatusCode, Value)> {
        let server = &self.key.server;
        let mut request = Request::post(format!("{server}/v1/{path}"));
        if let Some(token) = token {
            request = request.header("x-vault-token", token);
        }
        let request = request.body(Full::new(Bytes::from(body.to_string())))?;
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
        let answer: anyhow::Result<_> = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, run)?;
            thread.join().map_err(|_| anyhow!("the client has failed"))?
        });
        answer.map_err(|error| {
            anyhow!(
                "Vault at {server} cannot be reached: {error:#}; bring it back, or correct its address or {CA_FILE}"
            )
        })
    }
}

impl Drop for Vault {
    fn drop(&mut self) {
        // Vault would otherwise store one token for every check until it expires, by default after 32 days.
        if let Auth::Kubernetes { token, .. } = &self.auth
            && let Some(token) = token.get()
        {
            let _ = self.post("auth/token/revoke-self", Some(token), &json!({}));
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::config::EncryptionConfig;

    use super::*;

    #[test]
    fn credentials_are_used_only_for_the_server_that_they_name() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        let is_used = |server: &str, role: Option<&str>| {
            let mut config = EncryptionConfig::default().current;
            config.vault_role = role.map(str::to_owned);
            Auth::new(server, &config, &Entries::read(folder.path()).unwrap()).is_ok()
        };
        write("token", "t");
        assert!(!is_used("https://vault", None));
        write("address", "https://vault/\n");
        let payload = URL_SAFE_NO_PAD.encode(r#"{"aud":["vault:https://vault"]}"#);
        write("jwt", &format!("header.{payload}.signature"));
        for role in [None, Some("node")] {
            assert!(is_used("https://vault", role));
            for other in ["http://vault", "https://vault:1", "https://vault.example"] {
                assert!(!is_used(other, role), "{other}");
            }
        }
    }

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
