//! The Network page, which shows all agencies, nodes and groups, and its subpages for a single group or node.

mod drawing;
mod group;
mod node;
mod ring;
mod signers;
#[cfg(test)]
pub(crate) mod tests;

use althing_cli::status::{AgencyState, GroupState, NodeState, Verdict, protocol_name};
use maud::{Markup, html};

pub(crate) use drawing::{Size, drawing};

use crate::context::Context;
use crate::page::{Answer, Page, Section};
use crate::ui::{self, Column, ROWS_MAX, Table, Tone};
use crate::{states, t, words};

/// The maximum total number of group members for which the Network page shows the tables of block signers. Above it,
/// only each group's own page does.
const SIGNERS_MAX: usize = 30;

pub(crate) fn route(cx: &Context) -> Answer {
    let found = match cx.path()[1..] {
        [] => Some(page(cx)),
        ["groups", id] => cx.group(id).map(|it| group::page(cx, it)),
        ["nodes", name] => cx.status.node(name).map(|it| node::page(cx, it)),
        _ => None,
    };
    found.map_or(Answer::NotFound, Answer::from)
}

/// Returns a summary of a group's live sealers and its quorum, such as `3 of 4 live, 3 needed`.
pub(crate) fn liveness(cx: &Context, group: &GroupState) -> String {
    let is_unknown = group.height.is_none() && (group.verdict != Verdict::Stalled || group.possible_voters > 0);
    let live = if is_unknown {
        "?".to_owned()
    } else {
        group.live.len().to_string()
    };
    let all = group.sealers.len();
    let quorum = group.quorum;
    t!(
        cx,
        "{live} of {all} live, {quorum} needed",
        "{live} / {all} 在线，需要 {quorum} 个"
    )
}

fn page(cx: &Context) -> Page {
    let status = &cx.status;
    let is_small =
        status.nodes.len() <= ROWS_MAX && status.nodes.iter().map(|it| it.groups.len()).sum::<usize>() <= SIGNERS_MAX;
    let groups = html! { ul.list { @for it in &status.groups { (group_item(cx, it)) } } };
    let agencies = html! { ul.list.tight { @for it in &status.agencies { (agency_item(cx, it)) } } };
    let body = html! {
        div.split {
            (ui::card("drawing", t!(cx, "Agencies, nodes and groups", "机构、节点与群组"), drawing(cx, None, Size::Large)))
            div.stack.filling {
                (ui::card("groups", t!(cx, "Groups", "群组"), groups))
                (ui::card("agencies", t!(cx, "Agencies", "机构"), agencies))
            }
        }
        @if is_small {
            @for it in &status.groups { (signers::card(cx, it, &states::group_link(cx, it))) }
        }
        (ui::card("nodes", t!(cx, "Nodes", "节点"), nodes(cx)))
    };
    let counts = [
        words::count(cx.language, status.agencies.len(), ["agency", "agencies", "家机构"]),
        words::count(cx.language, status.nodes.len(), ["node", "nodes", "个节点"]),
        words::count(cx.language, status.groups.len(), ["group", "groups", "个群组"]),
    ];
    Page::new(Section::Network, t!(cx, "Network", "网络"), body).lead(counts.join(" · "))
}

fn group_item(cx: &Context, group: &GroupState) -> Markup {
    html! {
        li.entry data-key=(group.id) {
            div.spread { span.strong { (states::group_link(cx, group)) } (states::verdict(cx, group.verdict)) }
            div.muted {
                @if let Some(protocol) = group.protocol { (protocol_name(protocol)) " · " }
                (liveness(cx, group))
            }
            @if let Some(leader) = &group.leader { div.muted { (t!(cx, "Led by ", "主节点：")) span.strong { (states::node_by_id(cx, leader)) } } }
        }
    }
}

fn agency_item(cx: &Context, agency: &AgencyState) -> Markup {
    let nodes = || {
        cx.status
            .nodes
            .iter()
            .filter(|it| it.agency.as_ref() == Some(&agency.name))
    };
    let up = nodes().filter(|it| states::node(cx, it).tone == Tone::Good).count();
    let all = nodes().count();
    let seats = agency.seats.keys().filter_map(|id| cx.status.group(*id));
    let seats: Vec<_> = seats.map(|it| states::group_name(cx, it)).collect();
    html! {
        li.entry id={ "agency-" (agency.name) } {
            div.spread {
                span.strong { (ui::name(agency.name.as_str())) @if !agency.is_own { " " (ui::badge(Tone::Neutral, t!(cx, "External", "外部"))) } }
                span.row.muted {
                    (ui::meter(Tone::Good, up as u64, all as u64))
                    (t!(cx, "{up} of {all} ready", "{up} / {all} 就绪"))
                }
            }
            @if !seats.is_empty() { div.muted { (t!(cx, "Seat in ", "席位：")) (ui::name(cx.language.list(&seats))) } }
        }
    }
}

fn nodes(cx: &Context) -> Markup {
    let mut all: Vec<&NodeState> = cx.status.nodes.iter().collect();
    // If the table is paginated, list unhealthy nodes first so that they are not hidden on a later page.
    if all.len() > ROWS_MAX {
        all.sort_by_cached_key(|it| std::cmp::Reverse(states::node(cx, it).tone));
    }
    let (shown, pager) = ui::paged(cx, &all);
    let mut table = Table::new([
        Column::text(t!(cx, "Node", "节点")),
        Column::text(t!(cx, "Agency", "机构")),
        Column::text("nodeID".to_owned()),
        Column::text(t!(cx, "Groups", "群组")),
        Column::number(t!(cx, "Peers", "对端数")),
        Column::text(t!(cx, "State", "状态")),
    ]);
    for node in shown {
        let groups = node
            .groups
            .iter()
            .filter(|it| !it.is_outside())
            .filter_map(|it| cx.status.group(it.group));
        let groups: Vec<_> = groups.map(|it| states::group_name(cx, it)).collect();
        let cells = [
            states::node_link(node),
            ui::name(node.agency.as_ref().map_or("?", |it| it.as_str())),
            html! { @if let Some(id) = node.node_id { (ui::hash(cx, &id.to_string(), None, None)) } },
            html! { @if groups.is_empty() { span.muted { (t!(cx, "Free", "游离节点")) } } @else { (ui::name(groups.join(", "))) } },
            html! { @if let Some(peers) = &node.peers { (peers.len()) } @else { "?" } },
            html! { (states::node(cx, node)) },
        ];
        table.row(&node.name, cells);
    }
    html! { (table) (pager) }
}
