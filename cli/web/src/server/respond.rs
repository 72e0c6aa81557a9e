//! Handles one HTTP request: authenticates it, applies the language and theme preferences, calls the route, and adds
//! the security headers.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use althing_cli::describe_error;
use anyhow::anyhow;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, LOCATION, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, Request, StatusCode};
use axum::response::sse::{Event, Sse};
use axum::response::{Html, IntoResponse, Response};
use hyper::body::Incoming;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::assets;
use super::guard::{Admission, Keys, Refusal, cookies, header};
use super::watch::Watch;
use crate::address::{Address, Fields, encode};
use crate::backend::Backend;
use crate::context::Context;
use crate::layout::{self, Frame, Theme, troubles};
use crate::page::Answer;
use crate::words::Language;
use crate::{routes, t};

/// The maximum number of concurrent event streams and, separately, of pages being rendered.
const READERS_MAX: usize = 64;
/// The maximum size in bytes of a posted form.
const FORM_BYTES_MAX: usize = 64 << 10;
/// How long a GET request waits for an up-to-date namespace status before it gets a loading page instead.
const LOADING_AFTER: Duration = Duration::from_secs(2);
/// The timeout for handling one request. It allows for a vote, which waits up to about half a minute for its block.
const ROUTE_TIME_MAX: Duration = Duration::from_secs(60);

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'self'; frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    // With `no-referrer`, a browser posts forms with the origin `null`.
    ("referrer-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// The state that all HTTP requests share: secrets, the latest status, access to nodes, caches and concurrency limits.
pub(super) struct Server {
    keys: Keys,
    watch: Arc<Watch>,
    backend: Arc<Backend>,
    selectors: Vec<String>,
    explorer: crate::explorer::Memory,
    streams: Arc<Semaphore>,
    pages: Semaphore,
}

impl Server {
    pub(super) fn new(keys: Keys, watch: Arc<Watch>, backend: Arc<Backend>, selectors: Vec<String>) -> Self {
        Self {
            keys,
            watch,
            backend,
            selectors,
            explorer: Default::default(),
            streams: Arc::new(Semaphore::new(READERS_MAX)),
            pages: Semaphore::new(READERS_MAX),
        }
    }

    pub(super) async fn respond(&self, request: Request<Incoming>) -> Response {
        let language = language(request.headers());
        let mut response = self.admitted(request).await.unwrap_or_else(|it| refuse(language, it));
        for (name, value) in HEADERS {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        response
    }

    async fn admitted(&self, request: Request<Incoming>) -> Result<Response, Refusal> {
        let (head, body) = request.into_parts();
        let address = Address::parse(head.uri.path_and_query().map_or("/", |it| it.as_str()));
        let admission = self.keys.admit(&head.method, &head.headers, address.query.get("key"))?;
        if let Some((kind, text)) = head.uri.path().strip_prefix("/assets/").and_then(assets::find) {
            return Ok(([(CONTENT_TYPE, kind)], text).into_response());
        }
        let form = match admission {
            Admission::Stranger => return Err(Refusal::Key),
            Admission::Enter => {
                // Respond with a page instead of an HTTP redirect, after which a browser that came from another site
                // would withhold the `SameSite=Strict` cookie.
                let target = format!("{}#key={}", address.with("key", None), self.keys.key);
                let page = layout::entrance(language(&head.headers), &target);
                return Ok(([(SET_COOKIE, self.keys.set_cookie())], Html(page.0)).into_response());
            }
            Admission::Read if head.uri.path() == "/events" => return self.events(),
            Admission::Read => match remember(&address) {
                Some(response) => return Ok(response),
                None => None,
            },
            Admission::Change => {
                let bytes = to_bytes(Body::new(body), FORM_BYTES_MAX).await;
                let bytes = bytes.map_err(|_| Refusal::TooLarge)?;
                Some(Fields::parse(&String::from_utf8_lossy(&bytes)))
            }
        };
        let _permit = self.pages.try_acquire().map_err(|_| Refusal::Busy)?;
        Ok(self.page(&head.headers, address, form).await)
    }

    /// Opens the stream of server-sent events that tells a page to refresh. One event is sent immediately, to cover
    /// changes since the page was rendered, and then one for each status change. Events carry only the identifier of
    /// this server process.
    fn events(&self) -> Result<Response, Refusal> {
        let permit = Arc::clone(&self.streams)
            .try_acquire_owned()
            .map_err(|_| Refusal::Busy)?;
        let mut updates = self.watch.subscribe();
        updates.mark_changed();
        let state = (updates, permit, self.keys.run.clone());
        let events = futures::stream::unfold(state, |(mut updates, permit, run)| async move {
            updates.changed().await.ok()?;
            let event = Event::default().data(run.as_str());
            Some((Ok::<_, Infallible>(event), (updates, permit, run)))
        });
        Ok(Sse::new(events).into_response())
    }

    async fn page(&self, headers: &HeaderMap, address: Address, form: Option<Fields>) -> Response {
        let patience = if form.is_some() { ROUTE_TIME_MAX } else { LOADING_AFTER };
        let latest = self.watch.latest(patience).await;
        let cx = Context {
            status: latest.status,
            recent: latest.recent,
            address,
            language: language(headers),
            now: Timestamp::now(),
            zone: TimeZone::system(),
            selectors: self.selectors.clone(),
        };
        let route = async {
            match &form {
                _ if !latest.is_current => Ok(troubles::loading(&cx).into()),
                Some(form) => routes::post(&cx, &self.backend, form).await,
                None => routes::get(&cx, &self.backend, &self.explorer).await,
            }
        };
        let late = |_| Err(anyhow!("no answer within {} s", ROUTE_TIME_MAX.as_secs()));
        let page = match timeout(ROUTE_TIME_MAX, Box::pin(route)).await.unwrap_or_else(late) {
            Ok(Answer::Page(page)) => *page,
            Ok(Answer::Redirect(path)) => return (StatusCode::SEE_OTHER, [(LOCATION, path)]).into_response(),
            Ok(Answer::Download { name, text }) => {
                let disposition = format!("attachment; filename=\"{}\"", encode(&name));
                return ([(CONTENT_DISPOSITION, disposition)], text).into_response();
            }
            Ok(Answer::NotFound) => troubles::not_found(&cx),
            Err(error) => troubles::failed(&cx, &describe_error(&error), form.is_some()),
        };
        let frame = Frame {
            theme: cookies(headers, "althing-theme")
                .find_map(Theme::named)
                .unwrap_or_default(),
            is_loading: !latest.is_current,
            last_heard: latest.last_heard,
            failure: latest.failure,
            run: self.keys.run.clone(),
        };
        (page.status, Html(layout::document(&cx, &frame, &page).0)).into_response()
    }
}

fn language(headers: &HeaderMap) -> Language {
    let mut preferences = cookies(headers, "althing-lang").chain(header(headers, "accept-language"));
    preferences.find_map(Language::first_of).unwrap_or_default()
}

/// If the URL has a `lang` or `theme` parameter, returns a redirect that stores the choice in a cookie and removes the
/// parameter.
fn remember(address: &Address) -> Option<Response> {
    let field = |name| address.query.get(name);
    let language = field("lang").and_then(Language::first_of).map(|it| ("lang", it.tag()));
    let theme = field("theme").and_then(Theme::named).map(|it| ("theme", it.name()));
    let (name, value) = language.or(theme)?;
    let cookie = format!("althing-{name}={value}; Path=/; Max-Age=31536000; HttpOnly; SameSite=Strict");
    let headers = [(SET_COOKIE, cookie), (LOCATION, address.with(name, None))];
    Some((StatusCode::SEE_OTHER, headers).into_response())
}

/// Builds the error response for a rejected request. It reveals nothing about the consortium.
fn refuse(cx: Language, refusal: Refusal) -> Response {
    let reopen = t!(
        cx,
        "Open the address that the console printed in your terminal. Its key is new at each start.",
        "请打开控制台在终端中打印的地址。每次启动都会生成新的密钥。"
    );
    let retry = t!(cx, "Close some tabs, and try again.", "请关闭一些标签页后重试。");
    let (title, advice) = match refusal {
        Refusal::Key => (t!(cx, "This browser lacks the key", "此浏览器没有访问密钥"), reopen),
        Refusal::Host => (
            t!(
                cx,
                "The console answers only at 127.0.0.1",
                "控制台只在 127.0.0.1 上应答"
            ),
            reopen,
        ),
        Refusal::Origin => (
            t!(cx, "The request came from another page", "该请求来自其他页面"),
            reopen,
        ),
        Refusal::Method => (
            t!(cx, "The console does not take this request", "控制台不接受此类请求"),
            reopen,
        ),
        Refusal::Busy => (t!(cx, "The console has too many readers", "控制台的访问者过多"), retry),
        Refusal::TooLarge => (
            t!(cx, "The form is too large", "表单过大"),
            t!(
                cx,
                "At most {FORM_BYTES_MAX} bytes are accepted.",
                "最多接受 {FORM_BYTES_MAX} 字节。"
            ),
        ),
    };
    (refusal.status(), Html(layout::refusal(cx, &title, &advice).0)).into_response()
}
