//! Handles a vote from the browser: renders the confirmation form, signs and submits the vote, and shows the result.

use std::sync::Arc;
use std::time::Duration;

use althing_client::jsonrpc;
use althing_crds::v1alpha1::Approval as Policy;
use althing_governance::ChangeId;
use althing_planner::governance::Entry;
use althing_types::B256;
use anyhow::Context as _;
use axum::http::StatusCode;
use maud::{Markup, html};
use serde_json::json;

use super::offer::{Offer, Open};
use super::{card, onwards, page, single};
use crate::address::Fields;
use crate::backend::Backend;
use crate::context::Context;
use crate::history::{self, GovernanceEvent, Record};
use crate::page::{Answer, Page};
use crate::ui::{self, Tone};
use crate::{t, words};

/// How long to wait for a vote's transaction to be included in a block.
const TIMEOUT: Duration = Duration::from_secs(25);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn confirmation(cx: &Context, open: &Open<'_>, offer: &Offer<'_>) -> Markup {
    let agency = offer.agency;
    let approval = open.approval;
    let name = open.name_to_type(cx, offer);
    let seats = cx
        .status
        .agencies
        .iter()
        .find(|it| it.name == *agency)
        .map(|it| &it.seats);
    let weight = seats.and_then(|it| it.get(&approval.group_id)).copied().unwrap_or(1);
    let lacking = approval.needed.saturating_sub(approval.votes + u64::from(weight));
    let outlook = match (offer.is_withdrawal, lacking) {
        (true, _) => t!(
            cx,
            "The vote of {agency} will no longer count.",
            "{agency} 的投票将不再计入。"
        ),
        (false, 0) => t!(
            cx,
            "With this vote the change passes. It cannot be taken back then.",
            "此票投出后变更即获通过，之后无法撤回。"
        ),
        (false, _) => t!(
            cx,
            "After this vote, the change still needs {it}. You can take the vote back until it passes.",
            "此后还差 {it}。变更通过之前可以撤回投票。",
            it = words::count(cx.language, lacking, ["vote", "votes", "票"])
        ),
    };
    let body = html! {
        p.strong { (open.title) }
        p { (outlook) }
        @if offer.is_withdrawal && is_voted_by_manifest(cx, open, offer) {
            (ui::callout(Tone::Warning, t!(cx, "The vote will come back", "该投票会被重新投出"), html! {
                p { (t!(cx, "{agency} automatically votes for every change that its manifests declare. Remove the entry from the Group's manifest first.", "{agency} 会为清单中声明的变更自动投票。请先从群组清单中删除该条目。")) }
            }))
        }
        form.stack.needs-script method="post" {
            input type="hidden" name="footing" value=(open.footing(cx, offer));
            @if let Some(name) = &name {
                label.field {
                    span { (t!(cx, "To confirm, type ", "请输入以下名称以确认：")) code { (name) } }
                    input name="name" required autocomplete="off" autocapitalize="none" spellcheck="false";
                }
            }
            div.row {
                button.button.danger[name.is_some()].primary[name.is_none()] { (offer.label(cx)) }
                a.button href="/approvals" { (t!(cx, "Cancel", "取消")) }
            }
        }
        p.muted.small {
            span.needs-script { (t!(cx, "This program signs it; the key never reaches the browser. ", "由本程序签名，密钥不会进入浏览器。")) }
            span.no-script { (t!(cx, "A vote from this page needs JavaScript. ", "在页面上投票需要启用脚本。")) }
            (t!(cx, "At the command line:", "等效的命令："))
        }
        (ui::command(cx, &open.command(cx, offer)))
    };
    let title = if offer.is_withdrawal {
        t!(cx, "Take the vote back?", "撤回投票？")
    } else {
        t!(cx, "Approve this change?", "批准该变更？")
    };
    ui::card("confirm", title, body)
}

/// Returns whether the operator or `althing up` casts this vote automatically, because the manifests declare the
/// change.
fn is_voted_by_manifest(cx: &Context, open: &Open<'_>, offer: &Offer<'_>) -> bool {
    let agency = cx
        .status
        .manifests
        .as_ref()
        .and_then(|it| it.agencies.get(offer.agency));
    let entry = open.approval.ballot.as_ref().map(|it| Entry {
        field: String::new(),
        request: it.request.clone(),
        number: it.number,
        force: it.force,
    });
    open.approval.declared
        && agency.is_some_and(|it| it.spec.approval != Some(Policy::Manual))
        && entry.is_some_and(|it| !it.needs_manual_approval())
}

/// Handles a posted confirmation form by casting or withdrawing the vote that the URL names. Sends nothing and responds
/// with 409 if the form is outdated, the change is for an unverified key, or the typed confirmation is wrong.
pub(crate) async fn post(cx: &Context, backend: &Backend, form: &Fields) -> anyhow::Result<Answer> {
    let ["approvals", id] = cx.path()[..] else {
        return Ok(Answer::NotFound);
    };
    let Ok(id) = id.parse::<ChangeId>() else {
        return Ok(Answer::NotFound);
    };
    // Fetch the status again, because the shared copy may predate a vote from another tab.
    let cx = &fetch_again(cx, backend).await?;
    let refuse = |why: String| {
        let notice = ui::callout(
            Tone::Bad,
            t!(cx, "Nothing was sent", "未发送任何交易"),
            html! { p { (why) } },
        );
        Ok(single(cx, id)
            .notice(notice)
            .status(StatusCode::CONFLICT)
            .still()
            .into())
    };
    let outdated = t!(
        cx,
        "Your page was out of date: the change, your vote on it or the group is no longer as it showed. This is the state now.",
        "您的页面已过时：该变更、您的投票或群组的状态已与页面所示不同。以下是当前状态。"
    );
    let Some(open) = Open::find(cx, id) else {
        return refuse(outdated);
    };
    let offer = open.offer_asked_for(cx);
    if offer.is_none() && !open.approval.unverified.is_empty() {
        return refuse(t!(
            cx,
            "This change is for an unverified key. Verify it first, as described below.",
            "该变更涉及未经验证的密钥。请先按下方说明进行验证。"
        ));
    }
    let Some(offer) = offer.filter(|it| form.get("footing") == Some(&open.footing(cx, it))) else {
        return refuse(outdated);
    };
    if let Some(name) = open.name_to_type(cx, &offer).filter(|it| form.get("name") != Some(it)) {
        return refuse(t!(
            cx,
            "This change is dangerous. To approve it, type {name}.",
            "该变更风险较高。如要批准，请输入 {name}。"
        ));
    }
    // The call names the block that was just read, so the chain rejects it if the vote or the committee changes before
    // it is executed (ADR 0030).
    let voter = althing_cli::vote::Voter::agency(&cx.status, offer.agency)?;
    let transaction = althing_cli::vote::build_transaction(&cx.status, open.approval, &voter, offer.is_withdrawal)?;
    let hash = backend.client().submit(&cx.status, &transaction).await?;
    let receipt = tokio::time::timeout(TIMEOUT, receipt(cx, backend, &open, hash))
        .await
        .ok();
    let after = fetch_again(cx, backend).await.unwrap_or_else(|_| cx.clone());
    Ok(result(&after, &open, &offer, hash, receipt.as_ref()).into())
}

async fn fetch_again(cx: &Context, backend: &Backend) -> anyhow::Result<Context> {
    let status = Arc::new(backend.client().fetch().await.context("read the namespace")?);
    Ok(Context { status, ..cx.clone() })
}

/// The height of the block that included a vote, and the governance events that the vote emitted. A rejected vote has
/// no events.
struct Receipt {
    height: u64,
    records: Vec<Record>,
}

/// Polls until the transaction has a receipt; the caller applies the timeout. Request errors are ignored, because they
/// do not mean that the submitted vote has failed.
async fn receipt(cx: &Context, backend: &Backend, open: &Open<'_>, hash: B256) -> Receipt {
    let request = jsonrpc::request("eth_getTransactionReceipt", json!([hash]));
    loop {
        let answer = backend
            .read(&cx.status, open.group.id, &request)
            .await
            .unwrap_or_default();
        let receipt: serde_json::Value = jsonrpc::result(&answer).unwrap_or_default();
        if let Some(height) = history::quantity(&receipt["blockNumber"]) {
            let records = history::records(&receipt["logs"]);
            return Receipt { height, records };
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Renders the page that reports a vote's outcome. `cx` holds the status after the vote, `before` is the change as it
/// was voted on, and `receipt` is `None` if the wait timed out.
fn result(cx: &Context, before: &Open<'_>, offer: &Offer<'_>, hash: B256, receipt: Option<&Receipt>) -> Page {
    let agency = offer.agency;
    let id = before.approval.id;
    let has = |is_it: &dyn Fn(&GovernanceEvent) -> bool| {
        receipt.is_some_and(|it| it.records.iter().any(|it| is_it(&it.event)))
    };
    let (tone, title) = if receipt.is_none() {
        (
            Tone::Warning,
            t!(
                cx,
                "The vote was sent, but is not in a block yet. It may still be recorded.",
                "已发送，但尚未入块，之后仍可能被记录。"
            ),
        )
    } else if has(&|it| *it == GovernanceEvent::Passed(id)) {
        (Tone::Good, t!(cx, "Passed: {it}", "已通过：{it}", it = before.title))
    } else if has(&|it| matches!(it, GovernanceEvent::Voted(..))) {
        (
            Tone::Good,
            t!(cx, "The vote of {agency} is recorded", "{agency} 的投票已记录"),
        )
    } else if has(&|it| matches!(it, GovernanceEvent::Withdrawn(..))) {
        (
            Tone::Good,
            t!(cx, "The vote of {agency} is taken back", "{agency} 的投票已撤回"),
        )
    } else {
        (
            Tone::Bad,
            t!(
                cx,
                "The chain refused it: another vote or change took effect first",
                "链已拒绝：其他操作先一步生效"
            ),
        )
    };
    let transaction = hash.to_string();
    let place = html! {
        div.row {
            @if let Some(Receipt { height, .. }) = receipt {
                a href={ "/groups/" (before.group.id) "/blocks/" (height) } { (t!(cx, "Block {it}", "区块 {it}", it = words::number(height))) }
            }
            span { (t!(cx, "Transaction ", "交易 ")) (ui::hash(cx, &transaction, None, Some(&format!("/groups/{}/tx/{transaction}", before.group.id)))) }
        }
    };
    let still_open = Open::find(cx, id);
    let body = html! {
        @if let Some(open) = &still_open {
            div.split.level { (card::card(cx, open, true)) (card::identity(cx, open)) }
        } @else if has(&|it| *it == GovernanceEvent::Passed(id)) {
            (ui::card("passed", &before.title, before.consequences.render(cx)))
        }
        (onwards(cx, Some(before.group)))
    };
    let heading = t!(
        cx,
        "A change of {group}",
        "{group} 的变更",
        group = before.approval.group
    );
    // Disable live updates: the URL is still that of the confirmation form, which a refresh would show again.
    page(cx, heading, body).notice(ui::callout(tone, title, place)).still()
}
