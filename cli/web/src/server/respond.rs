//! Handles one HTTP request: authenticates it, applies the language and theme preferences, calls the route, and adds
//! the security headers.

use std::convert::Infallible;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use althing_cli::describe_error;
use anyhow::anyhow;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, LOCATION, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, Request, StatusCode};
use axum::response::sse::{Event, Sse};
use axum::response::{Html, IntoResponse, Response};
use futures::StreamExt;
use futures::stream::BoxStream;
use hyper::body::Incoming;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use maud::html;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, timeout, timeout_at};

use super::assets;
use super::guard::{Admission, Keys, Refusal, cookies, header, random_secret};
use super::quota::{Quota, Usage};
use super::shared::{Session, SignIn};
use super::watch::{LatestStatus, TICK, Watch};
use crate::address::{Address, Fields, encode};
use crate::approvals::{self, Voting};
use crate::backend::Backend;
use crate::context::Context;
use crate::layout::{self, Frame, Theme, troubles};
use crate::page::Answer;
use crate::ui::Tone;
use crate::words::Language;
use crate::{routes, t};

/// The maximum number of pages that are rendered at the same time, which bounds the memory for the nodes' responses.
/// Further requests wait.
const RENDERED_MAX: usize = 32;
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

/// Decides who may use the console.
pub(super) enum Gate {
    /// The owner of a personal console, who has the key that was printed at its start.
    Personal(Keys, Arc<Quota>, Voting),
    /// The people who sign in with OpenID Connect.
    Shared(Box<SignIn>),
}

impl Gate {
    pub(super) fn personal(keys: Keys, voting: Voting) -> Self {
        Self::Personal(keys, Arc::new(Quota::of_owner()), voting)
    }

    fn origin(&self) -> Option<&str> {
        match self {
            Self::Personal(..) => None,
            Self::Shared(sign_in) => Some(sign_in.origin()),
        }
    }

    const fn voting(&self) -> Option<&Voting> {
        match self {
            Self::Personal(.., voting) => Some(voting),
            Self::Shared(_) => None,
        }
    }
}

/// The sender of an admitted request.
#[derive(Clone)]
enum Reader {
    Owner(Arc<Quota>),
    Viewer(Arc<Session>),
}

impl Reader {
    fn take(&self, usage: Usage) -> Result<OwnedSemaphorePermit, Refusal> {
        match self {
            Self::Owner(quota) => quota.take(usage),
            Self::Viewer(session) => session.quota.take(usage),
        }
    }

    fn session(&self) -> Option<&Session> {
        match self {
            Self::Owner(_) => None,
            Self::Viewer(session) => Some(session),
        }
    }

    fn is_admitted(&self) -> bool {
        self.session().is_none_or(Session::is_valid)
    }

    /// Returns what this reader may see of `latest`. Every page and every event is derived from the result alone.
    fn view(&self, latest: LatestStatus) -> LatestStatus {
        match self.session() {
            Some(session) => latest.view(session.viewer.groups.as_ref(), session.rpc_url.as_deref()),
            None => latest,
        }
    }
}

/// The state that all HTTP requests share: secrets, the latest status, access to nodes, caches and concurrency limits.
pub(super) struct Server {
    gate: Gate,
    /// A secret that identifies this server process. It is sent in every page and event but never in a request, so the
    /// script can detect that another process has taken over the port.
    run: String,
    watch: Arc<Watch>,
    backend: Backend,
    selectors: Vec<String>,
    explorer: crate::explorer::Memory,
    rendering: Semaphore,
}

impl Server {
    pub(super) fn new(gate: Gate, watch: Arc<Watch>, backend: Backend, selectors: Vec<String>) -> anyhow::Result<Self> {
        Ok(Self {
            gate,
            run: random_secret()?,
            watch,
            backend,
            selectors,
            explorer: Default::default(),
            rendering: Semaphore::new(RENDERED_MAX),
        })
    }

    /// Answers a request, and sets `is_admitted` if it has a valid key or session.
    pub(super) async fn respond(&self, request: Request<Incoming>, is_admitted: &AtomicBool) -> Response {
        let language = language(request.headers());
        let mut response = self
            .admitted(request, is_admitted)
            .await
            .unwrap_or_else(|it| refuse(language, it));
        for (name, value) in HEADERS {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        response
    }

    async fn admitted(&self, request: Request<Incoming>, is_admitted: &AtomicBool) -> Result<Response, Refusal> {
        let (head, body) = request.into_parts();
        let language = language(&head.headers);
        let address = Address::parse(head.uri.path_and_query().map_or("/", |it| it.as_str()));
        let asset = head.uri.path().strip_prefix("/assets/").and_then(assets::find);
        let asset = asset.map(|(kind, text)| ([(CONTENT_TYPE, kind)], text).into_response());
        let (reader, form) = match &self.gate {
            Gate::Personal(keys, quota, _) => {
                let admission = keys.admit(&head.method, &head.headers, address.query.get("key"))?;
                if let Some(asset) = asset {
                    return Ok(asset);
                }
                let form = match admission {
                    Admission::Stranger => return Err(Refusal::Key),
                    Admission::Enter => return Ok(enter(keys, language, &address)),
                    Admission::Read => None,
                    Admission::Change => Some(read_form(body).await?),
                };
                (Reader::Owner(Arc::clone(quota)), form)
            }
            Gate::Shared(sign_in) => {
                if let Some(asset) = asset {
                    return Ok(asset);
                }
                // No form is ever read here, so nothing can reach the code that votes.
                match sign_in.admit(&head, &address, language).await {
                    ControlFlow::Continue(session) => (Reader::Viewer(session), None),
                    ControlFlow::Break(response) => return Ok(response),
                }
            }
        };
        is_admitted.store(true, Ordering::Relaxed);
        if form.is_none() {
            if head.uri.path() == "/events" {
                return self.events(reader);
            }
            if let Some(response) = remember(&address) {
                return Ok(response);
            }
        }
        let _permit = reader.take(Usage::Page)?;
        let _turn = self.rendering.acquire().await;
        self.page(reader, &head.headers, address, form).await
    }

    /// Opens the stream of server-sent events that tells a page to refresh. One event is sent immediately, to cover
    /// changes since the page was rendered. Events carry only the identifier of this server process.
    fn events(&self, reader: Reader) -> Result<Response, Refusal> {
        let stream = EventStream {
            _permit: reader.take(Usage::Stream)?,
            reader,
            updates: self.watch.subscribe(),
            shown: None,
        };
        let event = Event::default().data(self.run.as_str());
        let events =
            futures::stream::unfold(stream, EventStream::next).map(move |()| Ok::<_, Infallible>(event.clone()));
        // The header keeps nginx, in front of a shared console, from holding the events back.
        Ok(([("x-accel-buffering", "no")], Sse::new(events)).into_response())
    }

    async fn page(
        &self,
        reader: Reader,
        headers: &HeaderMap,
        address: Address,
        form: Option<Fields>,
    ) -> Result<Response, Refusal> {
        // A download cannot reload itself, as the page does that stands in until the status is known.
        let must_wait = form.is_some() || address.query.get("format").is_some();
        let patience = if must_wait { ROUTE_TIME_MAX } else { LOADING_AFTER };
        let latest = reader.view(self.watch.latest(patience).await);
        let voting = self.gate.voting();
        let cx = Context {
            folder: voting.and_then(|it| it.folder(latest.status.source.as_deref())),
            status: latest.status,
            recent: latest.recent,
            address,
            language: language(headers),
            now: Timestamp::now(),
            zone: TimeZone::system(),
            selectors: self.selectors.clone(),
            viewer: reader.session().map(|session| session.viewer.clone()),
            origin: self.gate.origin().map(str::to_owned),
        };
        let route = async {
            match form.as_ref().zip(voting) {
                _ if !latest.is_current => Ok(troubles::loading(&cx).into()),
                Some((form, voting)) => approvals::post(&cx, &self.backend, voting, form).await,
                None => routes::get(&cx, &self.backend, &self.explorer).await,
            }
        };
        let late = |_| Err(anyhow!("no answer within {} s", ROUTE_TIME_MAX.as_secs()));
        let page = match timeout(ROUTE_TIME_MAX, Box::pin(route)).await.unwrap_or_else(late) {
            Ok(Answer::Page(page)) => *page,
            Ok(Answer::Redirect(path)) => return Ok((StatusCode::SEE_OTHER, [(LOCATION, path)]).into_response()),
            Ok(Answer::Stream {
                name,
                media_type,
                chunks,
            }) => {
                let headers = [
                    (CONTENT_DISPOSITION, attachment(&name)),
                    (CONTENT_TYPE, media_type.to_owned()),
                ];
                return Ok((headers, export(reader, &cx.address, chunks)?).into_response());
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
            run: self.run.clone(),
        };
        Ok((page.status, Html(layout::document(&cx, &frame, &page).0)).into_response())
    }
}

/// The state of one tab's stream of events.
struct EventStream {
    reader: Reader,
    updates: watch::Receiver<LatestStatus>,
    /// What the reader could see when the last event was sent.
    shown: Option<LatestStatus>,
    _permit: OwnedSemaphorePermit,
}

impl EventStream {
    /// Waits until the reader's view has changed, or [`TICK`] has passed. Returns `None` once the session has ended.
    ///
    /// An event for every update would reveal when a hidden group makes blocks.
    async fn next(mut self) -> Option<((), Self)> {
        let deadline = Instant::now() + TICK;
        loop {
            let latest = self.updates.borrow_and_update().clone();
            let view = Some(self.reader.view(latest));
            if view != self.shown {
                self.shown = view;
                break;
            }
            match timeout_at(deadline, self.updates.changed()).await {
                Ok(changed) => changed.ok()?,
                Err(_) => break,
            }
        }
        self.reader.is_admitted().then_some(((), self))
    }
}

/// Returns the body of an export, which counts against the reader's quota while it is sent.
fn export(reader: Reader, address: &Address, chunks: BoxStream<'static, Vec<u8>>) -> Result<Body, Refusal> {
    let permit = reader.take(Usage::Export)?;
    if let Some(session) = reader.session() {
        session.record_export(address);
    }
    Ok(Body::from_stream(chunks.map(move |chunk| {
        let _counted = &permit;
        // An error breaks the connection, so the browser does not take the part for the whole.
        reader.is_admitted().then_some(chunk).ok_or("the session has ended")
    })))
}

fn attachment(name: &str) -> String {
    format!("attachment; filename=\"{}\"", encode(name))
}

async fn read_form(body: Incoming) -> Result<Fields, Refusal> {
    let bytes = to_bytes(Body::new(body), FORM_BYTES_MAX).await;
    Ok(Fields::parse(&String::from_utf8_lossy(
        &bytes.map_err(|_| Refusal::TooLarge)?,
    )))
}

/// Answers the request that has the access key of a personal console in its URL. It responds with a page instead of an
/// HTTP redirect, after which a browser that came from another site would withhold the `SameSite=Strict` cookie.
fn enter(keys: &Keys, language: Language, address: &Address) -> Response {
    let target = format!("{}#key={}", address.with("key", None), keys.key);
    let page = layout::entrance(language, &target, &t!(language, "Open the console", "打开控制台"));
    ([(SET_COOKIE, keys.set_cookie())], Html(page.0)).into_response()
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
    let cookie = format!("althing-{name}={value}; Path=/; Max-Age=31536000; HttpOnly; SameSite=Lax");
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
    let retry = t!(
        cx,
        "Close some tabs, or wait for your exports to end, and try again.",
        "请关闭一些标签页，或等待导出结束后重试。"
    );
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
        Refusal::Busy => (
            t!(cx, "You have too many requests under way", "您正在进行的请求过多"),
            retry,
        ),
        Refusal::TooLarge => (
            t!(cx, "The form is too large", "表单过大"),
            t!(
                cx,
                "At most {FORM_BYTES_MAX} bytes are accepted.",
                "最多接受 {FORM_BYTES_MAX} 字节。"
            ),
        ),
    };
    let page = layout::notice(cx, Tone::Warning, &title, html! { p { (advice) } });
    (refusal.status(), Html(page.0)).into_response()
}
