//! The page of one group: its consensus, its members and its committee.

use althing_cli::status::{GroupState, protocol_name};
use althing_types::genesis::ConsensusKind;
use maud::{Markup, html};

use super::{Size, drawing, signers};
use crate::context::Context;
use crate::page::{Page, Section};
use crate::ui::{self, ROWS_MAX};
use crate::{states, t, tolerance, words};

pub(super) fn page(cx: &Context, group: &GroupState) -> Page {
    let known = |value: Option<u64>| value.map_or_else(|| "?".to_owned(), words::number);
    let (round, rule) = match group.protocol {
        Some(ConsensusKind::Raft) => (t!(cx, "Term", "任期"), t!(cx, "leads until it fails", "故障前一直担任")),
        Some(ConsensusKind::Aura) => (
            t!(cx, "View", "视图"),
            t!(cx, "changes with every step", "每个时隙轮换"),
        ),
        Some(ConsensusKind::Pbft) | None => (t!(cx, "View", "视图"), t!(cx, "of the next block", "负责下一个区块")),
    };
    let leader = html! { @if let Some(id) = &group.leader { (states::node_by_id(cx, id)) } @else { "?" } };
    let live = html! { (known(group.live_sealers.map(|it| it as u64))) small { " / " (group.sealers.len()) } };
    let last = cx.recent.get(&group.id).and_then(|it| it.blocks.back());
    let body = html! {
        div.figures {
            (ui::figure(t!(cx, "Height", "块高"), known(group.height), html! { @if let Some(it) = last { (ui::ago(cx, it.at)) } }))
            (ui::figure(t!(cx, "Leader", "主节点"), leader, rule))
            (ui::figure(t!(cx, "Live sealers", "在线共识节点"), live, t!(cx, "{n} must sign a block", "出块需要 {n} 个签名", n = group.quorum)))
            (ui::figure(round, known(group.view), t!(cx, "rises when a leader fails", "主节点故障时递增")))
        }
        @if !group.silent.is_empty() { (silent_sealers(cx, group)) }
        (ui::card("tolerance", t!(cx, "What one agency can do alone", "单个机构的控制力"), tolerance::list(cx, group)))
        (signers::card(cx, group, &html! { (t!(cx, "Members and signatures", "成员与签名")) }))
        div.halves {
            (ui::card("drawing", t!(cx, "Links", "连接"), drawing(cx, Some(group), Size::Large)))
            div.stack.filling {
                (ui::card("committee", t!(cx, "Committee", "委员会"), committee(cx, group)))
                (ui::card("facts", t!(cx, "Ledger", "账本"), ledger(cx, group)))
            }
        }
    };
    let blocks =
        html! { a.button href={ "/groups/" (group.id) "/blocks" } { (t!(cx, "Browse its blocks", "浏览区块")) } };
    Page::new(Section::Network, states::group_name(cx, group), body)
        .under(t!(cx, "Network", "网络"), "/network")
        .lead(html! { span.row { (states::verdict(cx, group.verdict)) (group.protocol.map_or("", protocol_name)) } })
        .actions(blocks)
}

/// Renders the sealers that the group is waiting for, each with its agency.
fn silent_sealers(cx: &Context, group: &GroupState) -> Markup {
    let list = html! {
        ul.list {
            @for id in &group.silent {
                li.spread {
                    (states::node_by_id(cx, id))
                    @if let Some(agency) = cx.status.owners.of_node(id) { (ui::name(agency)) }
                }
            }
        }
    };
    ui::card("silent", t!(cx, "Silent sealers", "无响应的共识节点"), list)
}

fn committee(cx: &Context, group: &GroupState) -> Markup {
    let Some(chain) = &group.chain else {
        return html! { p.muted { (t!(cx, "No node reports the state of this group.", "没有节点提供该群组的状态。")) } };
    };
    let governance = &chain.governance;
    let all: u64 = governance.seats().values().copied().map(u64::from).sum();
    html! {
        p.muted { (t!(cx, "A change needs {needed} of {all} votes.", "变更需要 {all} 票中的 {needed} 票。", needed = governance.required_weight())) }
        ul.list {
            @for (account, weight) in governance.seats().iter().take(ROWS_MAX) {
                @let agency = cx.status.agencies.iter().find(|it| it.account == Some(*account));
                li.spread {
                    (ui::hash(cx, &account.to_string(), agency.map(|it| it.name.as_str()), None))
                    span.row { (ui::meter(ui::Tone::Info, (*weight).into(), all)) (words::count(cx.language, weight, ["vote", "votes", "票"])) }
                }
            }
        }
    }
}

fn ledger(cx: &Context, group: &GroupState) -> Markup {
    let endpoint = group
        .endpoint
        .as_ref()
        .map(|it| html! { code { (it) } (ui::copy(cx, it)) });
    let source = group.source.as_ref().and_then(|it| cx.status.node(it.as_str()));
    let rows = [
        (t!(cx, "Number", "编号"), Some(html! { (group.id) })),
        (
            t!(cx, "Faults tolerated", "可容忍的故障数"),
            Some(html! { (group.faults_tolerated) }),
        ),
        (t!(cx, "Observers", "观察节点"), Some(html! { (group.observers.len()) })),
        (
            t!(cx, "Transactions", "交易总数"),
            cx.recent.get(&group.id).map(|it| html! { (words::number(it.total)) }),
        ),
        (t!(cx, "Address for clients", "客户端地址"), endpoint),
        (
            t!(cx, "Read from", "数据来源"),
            source.map(|it| html! { span #source { (states::node_link(it)) } }),
        ),
    ];
    ui::facts(rows.into_iter().filter_map(|(label, value)| Some((label, value?))))
}
