//! The History page, which lists a group's past votes and changes. It reads them from the events of the governance
//! contract, which are the only audit trail.

mod entries;
mod events;
mod read;

use std::collections::BTreeSet;

use alloy_sol_types::SolEvent;
use althing_cli::status::GroupState;
use althing_governance::{ChangeRequest, logs};
use althing_types::B256;
use maud::{Markup, html};

use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::page::{Answer, Page, Section};
use crate::ui;
use crate::{t, words};
use entries::table;
use events::GovernanceEvent;
use read::Excerpt;

pub(crate) async fn route(cx: &Context, backend: &Backend) -> anyhow::Result<Answer> {
    let status = &*cx.status;
    let query = &cx.address.query;
    let group = match query.get("group") {
        None => status
            .groups
            .iter()
            .find(|it| it.source.is_some())
            .or_else(|| status.groups.first()),
        Some(number) if cx.group(number).is_none() => return Ok(Answer::NotFound),
        Some(number) => cx.group(number),
    };
    let excerpt = match group {
        Some(group) => excerpt(cx, backend, group, BTreeSet::new()).await?,
        None => None,
    };
    let is_newest = query.get("before").is_none();
    let page = page(cx, group, excerpt.as_ref(), is_newest);
    Ok(if is_newest { page } else { page.still() }.into())
}

/// Reads the page of events that the URL asks for, of these `kinds` or of all. Returns `None` if no member of the group
/// answers.
async fn excerpt(
    cx: &Context,
    backend: &Backend,
    group: &GroupState,
    kinds: BTreeSet<B256>,
) -> anyhow::Result<Option<Excerpt>> {
    if group.source.is_none() {
        return Ok(None);
    }
    let chain = Chain {
        backend,
        status: &cx.status,
        group,
    };
    read::excerpt(chain, cx.address.query.parsed("before"), kinds)
        .await
        .map(Some)
}

/// Renders the card with the changes of a group's permissions and committee that have passed a vote.
pub(crate) async fn of_permissions(cx: &Context, backend: &Backend, group: &GroupState) -> anyhow::Result<Markup> {
    // The events that open proposals are read too, because they have the changes.
    let kinds = [logs::Proposed::SIGNATURE, logs::Passed::SIGNATURE]
        .into_iter()
        .flat_map(events::hashes);
    let mut excerpt = excerpt(cx, backend, group, kinds.collect()).await?.unwrap_or_default();
    let is_right = |request: &ChangeRequest| !matches!(request, ChangeRequest::Role(..) | ChangeRequest::Config(..));
    // A proposal that cannot be read stays, because it may concern a permission.
    excerpt.records.retain(|record| {
        let GovernanceEvent::Passed(id) = record.event else {
            return false;
        };
        excerpt.proposals.get(&id).is_none_or(|it| it.requests().any(is_right))
    });
    let is_newest = cx.address.query.get("before").is_none();
    let body = html! {
        @if !excerpt.records.is_empty() {
            (table(cx, group, &excerpt))
        } @else if is_newest && excerpt.next.is_none() && excerpt.unread.is_none() {
            (ui::empty(t!(cx, "No vote has changed a permission", "尚无投票变更过权限"), html! {}))
        } @else {
            (ui::empty(t!(cx, "No vote in these blocks has changed a permission", "这些区块中没有变更权限的投票"), html! {}))
        }
        (pager(cx, &format!("/groups/{}/permissions?", group.id), &excerpt, is_newest))
    };
    let all = html! { a href={ "/history?group=" (group.id) } { (t!(cx, "Who voted", "查看投票记录")) " →" } };
    Ok(ui::card_with(
        "changes",
        t!(cx, "Changes by vote, newest first", "经投票的变更（由新到旧）"),
        all,
        body,
    ))
}

/// Renders the links to the newest page, whose URL is `first`, and to the page after `excerpt`.
fn pager(cx: &Context, first: &str, excerpt: &Excerpt, is_newest: bool) -> Markup {
    let next = excerpt.next.map(|position| format!("{first}&before={position}"));
    html! {
        @if let Some(height) = excerpt.unread {
            p { (t!(cx, "The history is incomplete: no reachable node can provide the events of block {n}.", "历史记录不完整：可访问的节点都无法提供区块 {n} 的事件。", n = words::number(height))) }
        }
        @if !is_newest || next.is_some() {
            div.pager {
                @if !is_newest { a.button href=(first) { (t!(cx, "Newest", "最新")) } }
                @if let Some(href) = next { a.button rel="next" href=(href) { (t!(cx, "Older", "更早")) " →" } }
            }
        }
    }
}

fn page(cx: &Context, group: Option<&GroupState>, excerpt: Option<&Excerpt>, is_newest: bool) -> Page {
    let title = t!(cx, "Votes and changes", "投票与变更");
    let card = match (group, excerpt) {
        (Some(group), Some(excerpt)) => {
            let body = html! {
                @if !excerpt.records.is_empty() {
                    (table(cx, group, excerpt))
                } @else if is_newest && excerpt.next.is_none() && excerpt.unread.is_none() {
                    (ui::empty(t!(cx, "No vote has been cast in this group", "该群组尚无投票"), html! {
                        p { (t!(cx, "Its members and its committee are those of its genesis.", "其成员和委员会与创世配置一致。")) }
                    }))
                } @else {
                    (ui::empty(t!(cx, "These blocks have no votes", "这些区块中没有投票"), html! {}))
                }
                (pager(cx, &format!("/history?group={}", group.id), excerpt, is_newest))
            };
            ui::card_with("events", title, ui::name(group.label()), body)
        }
        _ => {
            let help = html! { p { (t!(cx, "The history is read from the chain, and no member of the group answers.", "历史记录读取自链上，但该群组没有成员应答。")) } };
            ui::card(
                "events",
                title,
                ui::empty(t!(cx, "The history cannot be read now", "目前无法读取历史记录"), help),
            )
        }
    };
    let tabs = cx.status.groups.iter().map(|it| {
        let is_shown = group.is_some_and(|shown| shown.id == it.id);
        (ui::name(it.label()), format!("/history?group={}", it.id), is_shown)
    });
    Page::new(Section::History, t!(cx, "History", "历史"), card)
        .lead(t!(
            cx,
            "Every vote and every change, as the group's chain has recorded it.",
            "群组链上记录的每一次投票和变更。"
        ))
        .actions(html! { @if group.is_some() { (ui::tabs(&t!(cx, "Groups", "群组"), tabs)) } })
}
