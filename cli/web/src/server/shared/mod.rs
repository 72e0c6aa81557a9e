//! Admits the requests to a shared console, and signs people in with OpenID Connect: the authorization code flow with PKCE
//! (ADR 0107).
//!
//! ```text
//! any page, without a session ─▶ provider ─▶ /sign-in?code&state ─▶ session cookie ─▶ that page
//! ```
//!
//! `attempt` ties the provider's answer to the browser that asked, `provider` exchanges the code for a person, `sessions`
//! remembers who has signed in, and `failure` explains why somebody could not.

mod attempt;
mod failure;
mod provider;
mod sessions;

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use althing_planner::plan::console::{Config, HEALTH_PATH};
use althing_tokens::Provider;
use anyhow::Context;
use axum::http::header::{LOCATION, ORIGIN, SET_COOKIE};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use jiff::Timestamp;
use maud::html;

pub(super) use sessions::Session;

use self::attempt::Attempts;
use self::failure::{Failure, FailureLog};
use self::provider::RelyingParty;
use self::sessions::Sessions;
use super::guard::{cookies, header, random_secret};
use crate::address::Address;
use crate::ui::Tone;
use crate::words::Language;
use crate::{layout, t};

/// The path to which the provider sends a browser back.
const CALLBACK_PATH: &str = "/sign-in";
/// The cookie with the secret of a session.
const SESSION_COOKIE: &str = "althing-session";
/// The cookie with a secret that identifies a browser before it has a session.
const BROWSER_COOKIE: &str = "althing-browser";

/// The gate of a shared console.
pub(super) struct SignIn {
    /// The console's origin, as a browser writes it in the header `Origin`.
    origin: String,
    provider: RelyingParty,
    attempts: Attempts,
    sessions: Sessions,
    log: FailureLog,
}

impl SignIn {
    /// Creates the gate. Fails if the provider cannot be used, because nobody could sign in. The pod then ends, and the
    /// Consortium's status shows why.
    pub(super) async fn start(config: Config, client_secret: PathBuf) -> anyhow::Result<Self> {
        Provider::discover(&config.provider)
            .await
            .context("spec.console.provider")?;
        let default_port = if config.url.starts_with("https://") {
            ":443"
        } else {
            ":80"
        };
        Ok(Self {
            origin: config.url.strip_suffix(default_port).unwrap_or(&config.url).to_owned(),
            provider: RelyingParty::new(&config, client_secret)?,
            attempts: Attempts::new()?,
            sessions: Sessions::new(config.rpc_url),
            log: FailureLog::default(),
        })
    }

    /// Returns the URL at which people open the console, without a path.
    pub(super) fn origin(&self) -> &str {
        &self.origin
    }

    /// Returns the session of a request for a page or for events. Any other request is answered here.
    pub(super) async fn admit(
        &self,
        head: &Parts,
        address: &Address,
        language: Language,
    ) -> ControlFlow<Response, Arc<Session>> {
        let headers = &head.headers;
        let session = self
            .cookie(headers, SESSION_COOKIE)
            .and_then(|it| self.sessions.find(it));
        // Old browsers and other programs send neither header.
        let is_navigation = matches!(header(headers, "sec-fetch-mode"), None | Some("navigate"));
        let is_foreign = !matches!(header(headers, "sec-fetch-site"), None | Some("same-origin" | "none"));
        let outcome = match (&head.method, head.uri.path(), session) {
            (&Method::GET, HEALTH_PATH, _) => Ok("live\n".into_response()),
            (&Method::POST, "/sign-out", session) => self.sign_out(headers, session.as_deref(), language),
            (method, ..) if method != Method::GET => Err(Failure::ReadOnly),
            // Another site may link to a page, and do nothing else.
            _ if is_foreign && !is_navigation => Err(Failure::ForeignOrigin),
            (_, CALLBACK_PATH, _) => self.finish(headers, address).await,
            (_, "/session", Some(_)) => Ok(StatusCode::NO_CONTENT.into_response()),
            (_, _, Some(session)) => return ControlFlow::Continue(session),
            (_, _, None) if is_navigation => self.begin(headers, address, language).await,
            (_, _, None) => Err(Failure::NoSession),
        };
        ControlFlow::Break(outcome.unwrap_or_else(|failure| {
            self.log.record(&failure);
            failure.response(language, &self.origin)
        }))
    }

    /// Sends a browser without a session to the provider. It stores nothing, so strangers cannot fill any table.
    async fn begin(&self, headers: &HeaderMap, address: &Address, language: Language) -> Result<Response, Failure> {
        // The cookie is kept, so that several tabs can sign in at the same time.
        let browser = match self.cookie(headers, BROWSER_COOKIE).filter(|it| it.len() == 32) {
            Some(known) => known.to_owned(),
            None => random_secret()?,
        };
        let attempt = self.attempts.begin(&browser, address, Timestamp::now())?;
        let url = self.provider.authorization_url(&attempt).await?;
        // The content security policy would stop an HTTP redirect to another site after the submission of a form.
        let page = layout::entrance(language, &url, &t!(language, "Sign in", "登录"));
        let cookie = [(SET_COOKIE, self.set_cookie(BROWSER_COOKIE, &browser))];
        Ok((StatusCode::UNAUTHORIZED, cookie, Html(page.0)).into_response())
    }

    /// Handles the provider's answer, and leads the browser to the page that it first asked for.
    async fn finish(&self, headers: &HeaderMap, address: &Address) -> Result<Response, Failure> {
        let query = &address.query;
        let browser = self.cookie(headers, BROWSER_COOKIE).ok_or(Failure::UnknownAttempt)?;
        let state = query.get("state").unwrap_or_default();
        let attempt = self.attempts.finish(browser, state, Timestamp::now())?;
        let Some(code) = query.get("code") else {
            return Err(Failure::Denied(query.get("error").unwrap_or("no code").to_owned()));
        };
        let person = self.provider.redeem(code, &attempt).await?;
        let secret = self.sessions.begin(&person)?;
        let headers = [
            (SET_COOKIE, self.set_cookie(SESSION_COOKIE, &secret)),
            (LOCATION, attempt.target),
        ];
        Ok((StatusCode::SEE_OTHER, headers).into_response())
    }

    fn sign_out(&self, headers: &HeaderMap, session: Option<&Session>, cx: Language) -> Result<Response, Failure> {
        if header(headers, ORIGIN.as_str()) != Some(&self.origin) {
            return Err(Failure::ForeignOrigin);
        }
        session.into_iter().for_each(Session::end);
        let body = html! {
            p { (t!(cx, "You may still be signed in at your provider. On a shared computer, sign out there too.", "您可能仍处于身份提供方的登录状态。如果使用的是公用计算机，请同时在那里退出登录。")) }
            p { a href="/" { (t!(cx, "Sign in again", "重新登录")) } }
        };
        let page = layout::notice(cx, Tone::Good, &t!(cx, "You have signed out", "您已退出登录"), body);
        Ok(Html(page.0).into_response())
    }

    /// Returns the prefix of the cookies' names. With HTTPS, it keeps other hosts of the domain from setting them.
    fn prefix(&self) -> &'static str {
        if self.origin.starts_with("https://") {
            "__Host-"
        } else {
            ""
        }
    }

    fn cookie<'a>(&self, headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
        cookies(headers, &format!("{}{name}", self.prefix())).next()
    }

    /// Returns a `Set-Cookie` header. The cookie is `Lax`, so that a link on another site finds the session.
    fn set_cookie(&self, name: &str, value: &str) -> String {
        let prefix = self.prefix();
        let secure = if prefix.is_empty() { "" } else { "; Secure" };
        format!("{prefix}{name}={value}; Path=/; HttpOnly; SameSite=Lax{secure}")
    }
}
