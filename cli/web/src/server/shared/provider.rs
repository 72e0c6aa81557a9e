//! The console's side of the exchange with its OpenID Connect provider.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use althing_cli::describe_error;
use althing_planner::plan::console::Config;
use althing_tokens::{Authenticator, Person, Provider};
use althing_types::Address;
use althing_types::tokens::{Issuer, TokenPolicy};
use anyhow::{Context, anyhow};
use jiff::Timestamp;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, ExtraTokenFields, HttpRequest,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope, StandardRevocableToken,
    StandardTokenResponse, TokenUrl,
};
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, timeout};

use super::CALLBACK_PATH;
use super::attempt::Attempt;
use super::failure::Failure;

/// How long the provider's metadata is used before it is fetched again.
const METADATA_AGE_MAX: Duration = Duration::from_secs(300);
/// The least time between two fetches of the metadata, however many strangers ask to sign in.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// The maximum number of codes that are being exchanged at the same time, and how long a further one waits for its turn.
/// Anybody can present a false code, which the provider must then look at.
const EXCHANGES_MAX: usize = 8;
const EXCHANGE_WAIT: Duration = Duration::from_secs(10);

/// The field that OpenID Connect adds to the response of the token endpoint.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct IdToken {
    id_token: String,
}

impl ExtraTokenFields for IdToken {}

type OAuthClient = oauth2::Client<
    BasicErrorResponse,
    StandardTokenResponse<IdToken, BasicTokenType>,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
>;

/// The last result of fetching the provider's metadata, and the time at which to fetch it again.
type Discovered = (Result<Arc<Provider>, String>, Instant);

/// The console as a client of its provider.
pub(super) struct RelyingParty {
    issuer: Issuer,
    client: OAuthClient,
    client_secret: PathBuf,
    scopes: Vec<String>,
    authenticator: Authenticator,
    discovered: Mutex<Option<Discovered>>,
    exchanges: Semaphore,
}

impl RelyingParty {
    pub(super) fn new(config: &Config, client_secret: PathBuf) -> anyhow::Result<Self> {
        let callback = RedirectUrl::new(format!("{}{CALLBACK_PATH}", config.url)).context("spec.console.url")?;
        let authenticator = Authenticator::default();
        // The console is no agency, so it trusts the provider alone.
        let policy = TokenPolicy {
            agency: String::new(),
            account: Address::ZERO,
            key: None,
            issuers: vec![config.provider.clone()],
            revoked: Default::default(),
        };
        authenticator.set_policy(Some(policy), &Handle::current());
        Ok(Self {
            issuer: config.provider.clone(),
            client: OAuthClient::new(ClientId::new(config.provider.audience.clone())).set_redirect_uri(callback),
            client_secret,
            scopes: config.scopes.clone(),
            authenticator,
            discovered: Mutex::default(),
            exchanges: Semaphore::new(EXCHANGES_MAX),
        })
    }

    /// Returns the URL at the provider to which a browser is sent for `attempt`.
    pub(super) async fn authorization_url(&self, attempt: &Attempt) -> anyhow::Result<String> {
        let endpoint = AuthUrl::new(self.provider().await?.endpoint("authorization_endpoint")?.to_owned())?;
        let verifier = PkceCodeVerifier::new(attempt.verifier.clone());
        let client = self.client.clone().set_auth_uri(endpoint);
        let (url, _) = client
            .authorize_url(|| CsrfToken::new(attempt.state.clone()))
            .add_scope(Scope::new("openid".to_owned()))
            .add_scopes(self.scopes.iter().cloned().map(Scope::new))
            .add_extra_param("nonce", &attempt.nonce)
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&verifier))
            .url();
        Ok(url.into())
    }

    /// Exchanges an authorization code for an ID token, and returns the person that it names. The access token is dropped.
    pub(super) async fn redeem(&self, code: &str, attempt: &Attempt) -> Result<Person, Failure> {
        let turn = timeout(EXCHANGE_WAIT, self.exchanges.acquire()).await;
        let _turn = turn.map_err(|_| anyhow!("too many people are signing in at the same time"))?;
        let provider = self.provider().await?;
        let endpoint = TokenUrl::new(provider.endpoint("token_endpoint")?.to_owned()).context("token_endpoint")?;
        let client = self.with_secret(&provider)?.set_token_uri(endpoint);
        let send = |request: HttpRequest| {
            let client = provider.client.clone();
            async move { client.send(request.map(Into::into)).await.map(|it| it.map(Vec::from)) }
        };
        let exchange = client.exchange_code(AuthorizationCode::new(code.to_owned()));
        let exchange = exchange.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier.clone()));
        let tokens = exchange.request_async(&send).await.map_err(|error| match error {
            RequestTokenError::ServerResponse(refusal) => Failure::Denied(refusal.error().to_string()),
            // The text of a parse error can quote the response, which may hold a token.
            RequestTokenError::Parse(..) => anyhow!("the provider's answer has no ID token").into(),
            other => anyhow!(other).context("ask the provider for an ID token").into(),
        })?;
        let id_token = &tokens.extra_fields().id_token;
        let person = self
            .authenticator
            .identify(id_token, &self.issuer.audience, &attempt.nonce, Timestamp::now());
        person.await.map_err(Failure::Token)
    }

    /// Returns the client with its secret, if it has one. The file is read each time, so a new secret needs no restart.
    fn with_secret(&self, provider: &Provider) -> anyhow::Result<OAuthClient> {
        let secret = match std::fs::read_to_string(&self.client_secret) {
            Ok(secret) => ClientSecret::new(secret.trim().to_owned()),
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(self.client.clone()),
            Err(error) => return Err(error).context("read the client secret"),
        };
        let methods = provider.metadata["token_endpoint_auth_methods_supported"].as_array();
        let has_basic = methods.is_none_or(|all| all.iter().any(|it| it == "client_secret_basic"));
        let method = if has_basic {
            AuthType::BasicAuth
        } else {
            AuthType::RequestBody
        };
        Ok(self.client.clone().set_client_secret(secret).set_auth_type(method))
    }

    async fn provider(&self) -> anyhow::Result<Arc<Provider>> {
        let mut discovered = self.discovered.lock().await;
        let (result, due) = match discovered.clone().filter(|(_, due)| Instant::now() < *due) {
            Some(fresh) => fresh,
            None => match Provider::discover(&self.issuer).await {
                Ok(provider) => (Ok(Arc::new(provider)), Instant::now() + METADATA_AGE_MAX),
                Err(error) => (Err(describe_error(&error)), Instant::now() + RETRY_AFTER),
            },
        };
        *discovered = Some((result.clone(), due));
        result.map_err(|error| anyhow!(error))
    }
}
