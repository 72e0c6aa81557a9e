//! The reasons for which a shared console does not admit a request, as pages and as lines of the audit log.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_cli::describe_error;
use althing_tokens::{Reason, Refusal};
use althing_types::text::{printable, shortened};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use maud::html;
use tracing::info;

use crate::ui::{self, Tone};
use crate::words::Language;
use crate::{layout, t};

/// The maximum number of lines that each kind of failure may add to the log in one minute. Anybody can cause most of them.
const LINES_MAX: u32 = 120;

/// Why a request is not admitted.
#[derive(Debug)]
pub(super) enum Failure {
    /// A script asked for a page without a session. Only a navigation can lead to the provider.
    NoSession,
    /// The request could change something.
    ReadOnly,
    /// A page of another site made the request.
    ForeignOrigin,
    /// The parameter `state` is forged, has expired, or belongs to another browser or an earlier run of the console.
    UnknownAttempt,
    /// The provider's answer has been presented before.
    Replayed,
    /// The provider has refused the person, the client or the code. Holds its OAuth error code.
    Denied(String),
    Token(Refusal),
    /// The provider cannot be used. The error may name internal addresses, so only the log has it.
    Unavailable(anyhow::Error),
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::Unavailable(error)
    }
}

impl Failure {
    /// Returns the failure as one word, for the log.
    pub(super) fn label(&self) -> &'static str {
        match self {
            Self::NoSession => "no_session",
            Self::ReadOnly => "read_only",
            Self::ForeignOrigin => "foreign_origin",
            Self::UnknownAttempt => "unknown_attempt",
            Self::Replayed => "replayed",
            Self::Denied(_) => "denied",
            Self::Token(refusal) => refusal.reason.label(),
            Self::Unavailable(_) => "unavailable",
        }
    }

    /// Returns the words of the provider or of the token's check, which may be shown to the sender.
    fn detail(&self) -> Option<String> {
        match self {
            Self::Denied(code) => Some(printable(&shortened(code, 40))),
            Self::Token(Refusal {
                reason: Reason::NoGrant { absent },
                ..
            }) => absent
                .as_ref()
                .map(|claim| format!("the ID token lacks the claim {claim}")),
            Self::Token(Refusal {
                reason: Reason::Claim(name),
                ..
            }) => Some(format!("claim {name}")),
            Self::Token(refusal) => Some(refusal.reason.label().to_owned()),
            _ => None,
        }
    }

    /// Returns the page that explains the failure, with a link to the console's home page at `origin`.
    pub(super) fn response(&self, cx: Language, origin: &str) -> Response {
        let again = t!(cx, "Sign in again.", "请重新登录。");
        let ask = t!(
            cx,
            "Try again. If it happens again, ask the console's administrator, whose log has the cause.",
            "请重试。如果问题仍然存在，请联系控制台管理员，日志中记录了原因。"
        );
        let (status, title, advice) = match self {
            Self::NoSession => (
                StatusCode::UNAUTHORIZED,
                t!(cx, "Your session has ended", "您的会话已结束"),
                again,
            ),
            Self::ReadOnly => (
                StatusCode::METHOD_NOT_ALLOWED,
                t!(cx, "This console is read-only", "此控制台为只读"),
                t!(
                    cx,
                    "Its pages show the commands that make changes.",
                    "其页面会给出用于变更的命令。"
                ),
            ),
            Self::ForeignOrigin => (
                StatusCode::FORBIDDEN,
                t!(cx, "The request came from another site", "该请求来自其他网站"),
                t!(
                    cx,
                    "Open the console at its own address.",
                    "请通过控制台自己的地址打开。"
                ),
            ),
            Self::UnknownAttempt => (
                StatusCode::BAD_REQUEST,
                t!(cx, "This sign-in is not valid", "此次登录无效"),
                t!(
                    cx,
                    "It took too long, or began in another browser or at another address. Allow cookies, and sign in again.",
                    "登录耗时过长，或是从其他浏览器或其他地址发起的。请允许使用 Cookie，然后重新登录。"
                ),
            ),
            Self::Replayed => (
                StatusCode::BAD_REQUEST,
                t!(cx, "This sign-in has been used", "此次登录已被使用"),
                again,
            ),
            Self::Denied(_) => (
                StatusCode::FORBIDDEN,
                t!(cx, "The provider has refused the sign-in", "身份提供方拒绝了此次登录"),
                ask,
            ),
            Self::Token(Refusal {
                reason: Reason::NoGrant { .. },
                ..
            }) => (
                StatusCode::FORBIDDEN,
                t!(cx, "You may not use this console", "您无权使用此控制台"),
                t!(
                    cx,
                    "None of the console's grants matches the claims of your sign-in. Ask its administrator for access.",
                    "控制台的授权规则均与您的身份声明不符。请向其管理员申请访问权限。"
                ),
            ),
            Self::Token(_) => (
                StatusCode::FORBIDDEN,
                t!(
                    cx,
                    "The provider's ID token is not valid",
                    "身份提供方签发的 ID 令牌无效"
                ),
                ask,
            ),
            Self::Unavailable(_) => (
                StatusCode::SERVICE_UNAVAILABLE,
                t!(cx, "Signing in is not possible now", "目前无法登录"),
                ask,
            ),
        };
        let body = html! {
            @if let Some(detail) = self.detail() { p { (ui::foreign(detail)) } }
            p { (advice) }
            p { a href={ (origin) "/" } { (t!(cx, "Open the console", "打开控制台")) } }
        };
        (status, Html(layout::notice(cx, Tone::Warning, &title, body).0)).into_response()
    }
}

/// Writes refused sign-ins to the audit log, at a bounded rate.
#[derive(Default)]
pub(super) struct FailureLog(Mutex<Vec<Window>>);

/// The lines of one kind in the current minute.
struct Window {
    label: &'static str,
    began: Instant,
    lines: u32,
}

impl FailureLog {
    pub(super) fn record(&self, failure: &Failure) {
        let (subject, why) = match failure {
            Failure::NoSession | Failure::ReadOnly | Failure::ForeignOrigin => return,
            Failure::Token(refusal) => (refusal.subject.as_deref(), failure.detail()),
            Failure::Unavailable(error) => (None, Some(describe_error(error))),
            Failure::UnknownAttempt | Failure::Replayed | Failure::Denied(_) => (None, failure.detail()),
        };
        let reason = failure.label();
        if self.has_room(reason) {
            info!(audit = "sign_in_refused", subject, reason, why, "a sign-in was refused");
        }
    }

    fn has_room(&self, label: &'static str) -> bool {
        let mut windows = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        windows.retain(|window| window.began.elapsed() < Duration::from_secs(60));
        let Some(window) = windows.iter_mut().find(|window| window.label == label) else {
            let began = Instant::now();
            windows.push(Window { label, began, lines: 1 });
            return true;
        };
        window.lines = window.lines.saturating_add(1);
        window.lines <= LINES_MAX
    }
}
