//! The History page, which lists a group's past votes and changes. It reads them from the events of the governance
//! contract, which are the only audit trail.

mod events;
mod read;

use std::collections::BTreeSet;

use alloy_sol_types::SolEvent;
use althing_cli::status::GroupState;
use althing_governance::{AccessRule, ChangeId, ChangeRequest, Subject, logs};
use althing_types::B256;
use maud::{Markup, html};

pub(crate) use events::{GovernanceEvent, Record, quantity, records};

use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::{Chain, Position};
use crate::page::{Answer, Page, Section};
use crate::ui::{self, Column, Table, Tone};
use crate::{change, t, words};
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
    let passed = events::hashes(logs::Passed::SIGNATURE).into();
    let mut excerpt = excerpt(cx, backend, group, passed).await?.unwrap_or_default();
    // A change that cannot be decoded stays, because it may concern a permission.
    excerpt.records.retain(|record| match &record.event {
        GovernanceEvent::Passed(id) => !matches!(
            excerpt.requests.get(id),
            Some(ChangeRequest::Role(..) | ChangeRequest::Config(..))
        ),
        _ => false,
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
                        div.row { a.button href={ "/make/role?group=" (group.label()) } { (t!(cx, "Propose a change", "提出变更")) } }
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

fn table(cx: &Context, group: &GroupState, excerpt: &Excerpt) -> Table {
    let mut table = Table::new([
        Column::text(t!(cx, "Time", "时间")),
        Column::text(t!(cx, "Event", "事件")),
        Column::text(t!(cx, "Subject", "事项")),
        Column::text(t!(cx, "Agency", "机构")),
        Column::text(t!(cx, "Transaction", "交易")),
        Column::number(t!(cx, "Block", "区块")),
    ]);
    for record in &excerpt.records {
        let Position { height, index } = record.position;
        let hash = record.transaction.to_string();
        let (tone, event, subject) = describe(cx, excerpt, &record.event);
        let agency = match &record.event {
            GovernanceEvent::Voted(account, _) | GovernanceEvent::Withdrawn(account, _) => {
                let href = format!("/groups/{}/accounts/{account}", group.id);
                html! { a href=(href) title=(account) { (ui::name(change::account(cx, account))) } }
            }
            _ => html! {},
        };
        table.row(
            format!("{height}-{index}"),
            [
                html! { @if let Some(time) = record.time { span.muted { (ui::time(cx, time)) } } },
                ui::badge(tone, event),
                subject,
                agency,
                ui::hash(cx, &hash, None, Some(&format!("/groups/{}/tx/{hash}", group.id))),
                html! { a href={ "/groups/" (group.id) "/blocks/" (height) } { (words::number(height)) } },
            ],
        );
    }
    table
}

fn describe(cx: &Context, excerpt: &Excerpt, event: &GovernanceEvent) -> (Tone, String, Markup) {
    let named = |id: &ChangeId| match excerpt.requests.get(id) {
        Some(request @ ChangeRequest::Permission(_, entries)) => {
            html! { (change::title(cx, request)) br; code.muted { (cx.status.index.names().grantees(entries)) } }
        }
        Some(request) => html! { (change::title(cx, request)) },
        None => html! { (t!(cx, "Change ", "变更 ")) (ui::hash(cx, &id.to_string(), None, None)) },
    };
    let node = |id| cx.status.node_label(id);
    match event {
        GovernanceEvent::Voted(_, id) => (Tone::Info, t!(cx, "Vote", "投票"), named(id)),
        GovernanceEvent::Withdrawn(_, subject) => (Tone::Neutral, t!(cx, "Taken back", "撤回"), withdrawn(cx, subject)),
        GovernanceEvent::Passed(id) => (
            Tone::Good,
            t!(cx, "Passed", "通过"),
            html! { span.strong { (named(id)) } },
        ),
        GovernanceEvent::Stepped { node: id, from, to } => {
            let [from, to] = [from, to].map(|it| change::role(cx, *it).to_lowercase());
            let text = t!(
                cx,
                "{it} went from {from} to {to}",
                "{it} 由{from}变为{to}",
                it = node(id)
            );
            (Tone::Good, t!(cx, "Carried out", "已执行"), html! { (text) })
        }
        GovernanceEvent::Lapsed(id, reason) => {
            let why = match reason.as_str() {
                "Expired" => t!(cx, "It could not be carried out within seven days.", "七天内未能执行。"),
                "Superseded" => t!(cx, "A later change replaced it.", "已被之后的变更取代。"),
                "Recovered" => t!(cx, "The group was recovered since.", "此后群组经历了恢复。"),
                _ => t!(
                    cx,
                    "The change could not proceed for ten minutes, so it has expired. It can be resumed.",
                    "受阻超过十分钟，之后可以继续执行。"
                ),
            };
            (
                Tone::Warning,
                t!(cx, "Set aside", "搁置"),
                html! { (named(id)) p.muted.small title=(reason) { (why) } },
            )
        }
        GovernanceEvent::Recovered(height) => {
            let text = t!(
                cx,
                "The committee named new sealers after block {height}",
                "委员会在区块 {height} 之后指定了新的共识节点"
            );
            (Tone::Bad, t!(cx, "Recovery", "恢复"), html! { (text) })
        }
        GovernanceEvent::LeaseGranted(id, until) => {
            let text = t!(cx, "{it} may be restarted", "允许重启 {it}", it = node(id));
            let until = html! { @if let Some(it) = until { (t!(cx, " until ", "，截至 ")) (ui::time(cx, *it)) } };
            (Tone::Neutral, t!(cx, "Lease", "租约"), html! { (text) (until) })
        }
        GovernanceEvent::LeaseEnded(id) => {
            let text = t!(cx, "The lease for {it} has ended", "{it} 的租约已结束", it = node(id));
            (Tone::Neutral, t!(cx, "Lease", "租约"), html! { (text) })
        }
    }
}

/// Describes the subject of a withdrawn vote. A subject that this version does not know is shown as the chain wrote it.
fn withdrawn(cx: &Context, name: &str) -> Markup {
    let Some(subject) = logs::parse_subject(name) else {
        return html! { code { (name) } };
    };
    let named = |it| change::account(cx, &it);
    let text = match subject {
        Subject::Node(id) => t!(cx, "The role of {it}", "{it} 的角色", it = cx.status.node_label(&id)),
        Subject::Seat(it) => t!(cx, "The seat of {it}", "{it} 的席位", it = named(it)),
        Subject::Threshold => t!(cx, "The voting threshold", "投票阈值"),
        Subject::Config(key) => t!(cx, "The setting {key}", "配置项 {key}"),
        Subject::Operator(it) => t!(cx, "Whether {it} is an operator", "{it} 是否为运维账户", it = named(it)),
        Subject::Account(it) => t!(
            cx,
            "Whether account {it} is frozen",
            "是否冻结账户 {it}",
            it = named(it)
        ),
        Subject::Permission(permission) => t!(cx, "The permission {permission}", "{permission} 权限"),
        Subject::Access(AccessRule::Frozen { contract }) => {
            t!(cx, "Whether contract {contract} is frozen", "是否冻结合约 {contract}")
        }
        Subject::Access(AccessRule::Manager { contract, account }) => t!(
            cx,
            "Whether {it} manages contract {contract}",
            "{it} 是否为合约 {contract} 的管理员",
            it = named(account)
        ),
        Subject::Access(AccessRule::Writer { table, account }) => t!(
            cx,
            "Whether {it} is a writer of table {table}",
            "{it} 对表 {table} 的写权限",
            it = named(account)
        ),
    };
    html! { (text) }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::AgencyName;
    use althing_types::Address;

    use super::*;
    use crate::network::tests::consortium;

    #[test]
    fn withdrawn_vote_names_the_agency_and_is_translated() {
        let account = Address::repeat_byte(0x77);
        let mut status = consortium(3);
        status
            .index
            .accounts
            .insert(AgencyName::new("bank-z".to_owned()).unwrap(), account);
        let mut cx = Context::of(status, "/history");
        cx.language = words::Language::Chinese;
        for subject in [
            format!("access manager/{:#x}/{account:#x}", Address::ZERO),
            format!("access writer/goods/{account:#x}"),
            format!("operator {account:#x}"),
            format!("account {account:#x}"),
        ] {
            let html = withdrawn(&cx, &subject).0;
            assert!(html.contains("bank-z") && !html.is_ascii(), "{html}");
        }
    }
}
