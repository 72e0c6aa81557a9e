//! Carries out a posted confirmation form with the code of the command `vote`, and shows the result.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use althing_cli::command::{Program, Selection};
use althing_cli::describe_error;
use althing_cli::founding::{Common, Workspace};
use althing_cli::vote::{Outcome, Supported, support};
use althing_governance::ProposalId;
use anyhow::{Context as _, anyhow};
use axum::http::StatusCode;
use clap::{Args, FromArgMatches};
use futures::future::LocalBoxFuture;
use maud::{Markup, html};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::offer::{Offer, Open};
use super::{card, form, onwards, page, page_title, single};
use crate::address::Fields;
use crate::backend::Backend;
use crate::context::Context;
use crate::page::{Answer, Page};
use crate::t;
use crate::ui::{self, Tone};

/// How long a vote waits for the data of a joining agency. It is short, so that the browser still gets the reason.
const DATA_WAIT: Duration = Duration::from_secs(15);

type OpenFolder = dyn Fn(PathBuf) -> LocalBoxFuture<'static, anyhow::Result<Workspace>>;

/// The means to vote and to edit manifests. Only a personal console has them.
pub(crate) struct Voting {
    /// The folder of manifests that the user has named, if any.
    named: Option<PathBuf>,
    /// Opens a folder anew for each vote, because an `up` may have changed the nodes' settings since the last one.
    open: Box<OpenFolder>,
    /// Held during a vote, so that two of them never edit the folder at once.
    turn: Arc<Mutex<()>>,
}

impl Voting {
    pub(crate) fn new(program: impl Program + 'static, named: Option<PathBuf>) -> Self {
        let program = Rc::new(program);
        Self {
            named,
            open: Box::new(move |folder| {
                let program = Rc::clone(&program);
                Box::pin(async move { workspace(&*program, &folder).await })
            }),
            turn: Arc::default(),
        }
    }

    /// Waits until no other vote is under way. The next one waits until the returned guard is dropped.
    pub(super) async fn turn(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.turn).lock_owned().await
    }

    /// Opens `folder` for editing and applying.
    pub(super) async fn open(&self, folder: PathBuf) -> anyhow::Result<Workspace> {
        (self.open)(folder).await
    }

    /// Returns the folder of manifests: the named one, or else `last`, the path that `up` was last given.
    pub(crate) fn folder(&self, last: Option<&Path>) -> Option<PathBuf> {
        let last = last.filter(|it| it.is_dir());
        self.named.as_deref().or(last).map(Path::to_owned)
    }
}

/// Opens `folder` as `vote -f` does.
async fn workspace<P: Program>(program: &P, folder: &Path) -> anyhow::Result<Workspace> {
    let mut option = OsString::from("--manifests=");
    option.push(folder);
    // Parsing gives the program's other options their defaults and their values from the environment.
    let command = Common::<P::FoundingOptions>::augment_args(clap::Command::new("vote").no_binary_name(true));
    let common = Common::from_arg_matches(&command.try_get_matches_from([option])?)?;
    let backend = program.open(Selection::Founding(&common)).await?;
    Ok(Workspace {
        timeout: DATA_WAIT,
        ..Workspace::new(backend, &common)
    })
}

/// Handles a posted confirmation form by carrying out the action that the URL names. Responds with 409 if the form is
/// outdated or incomplete, or if the action fails.
pub(crate) async fn post(cx: &Context, backend: &Backend, voting: &Voting, fields: &Fields) -> anyhow::Result<Answer> {
    if let ["approvals", "offers", id] = cx.path()[..]
        && let Ok(id) = id.parse()
    {
        return Box::pin(super::private_group::post(cx, backend, voting, id, fields)).await;
    }
    let ["approvals", id] = cx.path()[..] else {
        return Ok(Answer::NotFound);
    };
    let Ok(id) = id.parse::<ProposalId>() else {
        return Ok(Answer::NotFound);
    };
    let turn = voting.turn().await;
    // Fetch the status again, because the shared copy may predate a vote from another tab.
    let cx = &fetch_again(cx, backend, voting).await?;
    let refuse = |cx: &Context, title: String, why: Markup| {
        let notice = ui::callout(Tone::Bad, title, html! { p { (why) } });
        Ok(single(cx, id)
            .notice(notice)
            .status(StatusCode::CONFLICT)
            .still()
            .into())
    };
    let unsent = t!(cx, "Nothing was sent", "未发送任何交易");
    let Some(open) = Open::find(cx, id) else {
        return refuse(cx, unsent, html! { (form::outdated(cx)) });
    };
    let (offer, choice) = match form::read(cx, &open, fields) {
        Ok(read) => read,
        Err(why) => return refuse(cx, unsent, html! { (why) }),
    };
    let workspace = match cx.folder.clone().filter(|_| !choice.no_adopt) {
        Some(folder) => voting.open(folder).await,
        None => Err(anyhow!("this vote edits no manifests")),
    };
    let voter = backend.clone();
    let vote = async move || support(voter.client(), &workspace, id, &choice, &|_, _| {}).await;
    let supported = on_own_thread(turn, vote).await;
    let after = &fetch_again(cx, backend, voting).await.unwrap_or_else(|_| cx.clone());
    match supported {
        Ok(supported) => Ok(result(after, &open, offer, &supported).into()),
        Err(error) => refuse(
            after,
            t!(cx, "The request failed", "请求失败"),
            ui::foreign(describe_error(&error)),
        ),
    }
}

/// Runs `action` on a thread of its own. Applying manifests blocks that thread, and must not stop halfway when the browser
/// disconnects.
pub(super) async fn on_own_thread<T: Send + 'static>(
    turn: OwnedMutexGuard<()>,
    action: impl AsyncFnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    // The program's runtime is used, because the pages go on using the connections that the action opens.
    let runtime = Handle::current();
    let thread = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        runtime.block_on(Box::pin(action()))
    });
    thread.await?
}

pub(super) async fn fetch_again(cx: &Context, backend: &Backend, voting: &Voting) -> anyhow::Result<Context> {
    let status = Arc::new(backend.client().fetch().await.context("read the namespace")?);
    let folder = voting.folder(status.source.as_deref());
    Ok(Context {
        status,
        folder,
        ..cx.clone()
    })
}

/// Renders the page that reports the result. `cx` holds the status afterwards, and `before` is the proposal that the user saw.
fn result(cx: &Context, before: &Open<'_>, offer: Offer<'_>, supported: &Supported) -> Page {
    // A phrase may have verified the title in the meantime.
    let heading = crate::change::heading(cx, &supported.approval);
    let (tone, title) = match (offer, supported.outcome) {
        (Offer::Adoption, _) => (Tone::Good, t!(cx, "The manifests are up to date", "清单已更新")),
        (_, Some(Outcome::Passed)) => (Tone::Good, t!(cx, "Passed: {heading}", "已通过：{heading}")),
        (_, Some(Outcome::Overtaken)) => (
            Tone::Bad,
            t!(
                cx,
                "It had no effect: another proposal passed first, and made this one void",
                "未生效：其他提案先一步通过，本提案已作废"
            ),
        ),
        (Offer::Vote(agency), _) => (
            Tone::Good,
            t!(cx, "The vote of {agency} is recorded", "{agency} 的投票已记录"),
        ),
        (Offer::Withdrawal(agency), _) => (
            Tone::Good,
            t!(cx, "The vote of {agency} is taken back", "{agency} 的投票已撤回"),
        ),
    };
    let written = html! {
        @for file in &supported.written { p.wrap { (t!(cx, "Written, for Git: ", "已写入，请提交到 Git：")) code { (file.display()) } } }
    };
    let body = html! {
        @if let Some(open) = &Open::find(cx, before.approval.id) {
            div.split.level { (card::card(cx, open, true)) (card::identity(cx, open)) }
        } @else if supported.outcome == Some(Outcome::Passed) && offer != Offer::Adoption {
            (ui::card("passed", &heading, card::changes(cx, &supported.approval)))
        }
        (onwards(cx, Some(before.group)))
    };
    // Disable live updates: the URL is still that of the confirmation form, which a refresh would show again.
    let page = page(cx, page_title(cx, before), body);
    page.notice(ui::callout(tone, title, written)).still()
}
