//! The page of one node: its identity, groups, peers and certificates.

use althing_cli::status::NodeState;
use maud::{Markup, html};

use super::signers;
use crate::context::Context;
use crate::page::{Page, Section};
use crate::ui::{self, Column, ROWS_MAX, Table, Tone};
use crate::{certificates, findings, states, t};

pub(super) fn page(cx: &Context, node: &NodeState) -> Page {
    let name = node.name.as_str();
    let found: Vec<_> = cx
        .status
        .findings
        .iter()
        .filter(|it| it.location.subject.node_name() == Some(name))
        .collect();
    let said = node
        .unreachable
        .as_ref()
        .map(|it| it.message())
        .or(node.not_ready.as_deref());
    let state = states::node(cx, node);
    let body = html! {
        @if !found.is_empty() {
            (ui::card("findings", t!(cx, "Needs attention", "需要处理"), findings::list(cx, &found)))
        } @else if let Some(said) = said {
            (ui::callout(Tone::Warning, &state.text, html! { p { (ui::foreign(said)) } }))
        }
        (ui::card("groups", t!(cx, "Groups", "群组"), groups(cx, node)))
        div.halves {
            (ui::card("identity", t!(cx, "Identity", "身份"), identity(cx, node)))
            div.stack.filling {
                (ui::card("certificates", t!(cx, "Certificates", "证书"), own_certificates(cx, node)))
                (ui::card("peers", t!(cx, "Connected to", "已连接的对端"), peers(cx, node)))
            }
        }
    };
    let place = if !states::is_external(node) {
        t!(cx, "Own node", "自有节点")
    } else {
        t!(cx, "External node", "外部节点")
    };
    Page::new(Section::Network, name, body)
        .under(t!(cx, "Network", "网络"), "/network")
        .lead(html! { span.row { (state) (place) } })
}

fn identity(cx: &Context, node: &NodeState) -> Markup {
    let address = |it: &Option<String>| it.as_ref().map(|it| html! { code { (it) } (ui::copy(cx, it)) });
    let agency = node
        .agency
        .as_ref()
        .map(|it| html! { a href={ "/network#agency-" (it) } { (ui::name(it.as_str())) } });
    let rows = [
        (t!(cx, "Agency", "机构"), agency),
        (
            "nodeID".to_owned(),
            node.node_id.map(|it| ui::hash(cx, &it.to_string(), None, None)),
        ),
        (t!(cx, "Address for peers", "对端地址"), address(&node.listeners.p2p)),
        ("RPC".to_owned(), address(&node.listeners.rpc)),
        (t!(cx, "Metrics", "监控指标"), address(&node.listeners.metrics)),
        (t!(cx, "Version", "版本"), node.version.as_ref().map(ui::name)),
        (t!(cx, "Process", "进程"), node.pid.map(|it| html! { (it) })),
    ];
    ui::facts(rows.into_iter().filter_map(|(label, value)| Some((label, value?))))
}

fn groups(cx: &Context, node: &NodeState) -> Markup {
    let mut table = Table::new([
        Column::text(t!(cx, "Group", "群组")),
        Column::text(t!(cx, "Role", "角色")),
        Column::number(t!(cx, "Height", "块高")),
        Column::number(t!(cx, "View", "视图")),
        Column::text(t!(cx, "State", "状态")),
    ]);
    for (member, group) in node
        .groups
        .iter()
        .filter_map(|it| Some((it, cx.status.group(it.group)?)))
    {
        let view = html! { @if let Some(view) = member.view { (view) } @else { "?" } };
        let state =
            html! { (states::member(cx, member)) @if let Some(said) = &member.message { " " (ui::foreign(said)) } };
        let link = states::group_link(cx, group);
        table.row(
            group.id,
            [link, signers::role(cx, member), signers::height(member), view, state],
        );
    }
    let help = html! { p { (t!(cx, "To give it a role, add an entry to this list of a Group: ", "如要为其分配角色，请在群组的以下列表中添加条目：")) code { "spec.agreed.members" } } };
    html! { @if table.is_empty() { (ui::empty(t!(cx, "A free node, in no group", "游离节点，不属于任何群组"), help)) } @else { (table) } }
}

fn own_certificates(cx: &Context, node: &NodeState) -> Markup {
    let all = cx.status.certificates.iter();
    let rows = all
        .filter(|it| certificates::is_of_node(it) && it.holder == node.name.as_str())
        .map(|it| {
            let until = html! { span { (t!(cx, "until ", "有效期至 ")) (ui::date(cx, it.not_after)) } };
            (
                certificates::kind(cx, it.kind),
                html! { span.spread { (until) (certificates::state(cx, it)) } },
            )
        });
    let rows: Vec<_> = rows.collect();
    html! { @if rows.is_empty() { p.muted { (t!(cx, "None is known here.", "此处没有其证书的记录。")) } } @else { (ui::facts(rows)) } }
}

fn peers(cx: &Context, node: &NodeState) -> Markup {
    let Some(peers) = &node.peers else {
        return html! { p.muted { (t!(cx, "Only the node itself can report this.", "只有节点自己的报告才包含此信息。")) } };
    };
    let mut peers: Vec<_> = peers.iter().collect();
    peers.sort_by_cached_key(|id| cx.status.node_label(id));
    html! {
        div.row {
            @for id in peers.iter().take(ROWS_MAX) { span.badge.info { (states::node_by_id(cx, id)) } }
            @if peers.len() > ROWS_MAX { (t!(cx, "and {n} more", "另有 {n} 个", n = peers.len() - ROWS_MAX)) }
            @if peers.is_empty() { (ui::badge(Tone::Warning, t!(cx, "No peers", "没有对端"))) }
        }
    }
}
