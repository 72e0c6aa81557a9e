//! Renders the table of a group's members, which shows who proposed and signed each recent block.

use std::fmt::Write;

use althing_cli::status::{ChainRole, GroupState, MemberState};
use althing_governance::Role;
use althing_types::NodeId;
use maud::{Markup, html};

use crate::context::Context;
use crate::recent::{BLOCKS, Recent};
use crate::ui::{self, Column, Table, Tone};
use crate::{states, t, words};

/// The SVG path of the symbol for a block that a node proposed, relative to the top left corner of a 10 × 10 cell.
const LED: &str = "m5 0l5 5-5 5-5-5z";
const SIGNED: &str = "m1.5 1.5h7v7h-7z";
const MISSED: &str = "m3 3h4v4h-4z";
const NO_PART: &str = "m4.5 4.5h1v1h-1z";

pub(super) fn card(cx: &Context, group: &GroupState, title: &Markup) -> Markup {
    let none = Recent::default();
    let recent = cx.recent.get(&group.id).unwrap_or(&none);
    let named = cx
        .status
        .members(group.id)
        .map(|(node, member)| (states::node_link(node), node.node_id, Some(member)));
    // Another agency's sealer may have no manifest in this namespace.
    let unnamed = group.sealers.iter().filter(|id| cx.status.node_by_id(id).is_none());
    let all: Vec<_> = named
        .chain(unnamed.map(|id| (states::node_by_id(cx, id), Some(*id), None)))
        .collect();
    let (shown, pager) = ui::paged(cx, &all);
    let range = match (recent.blocks.front(), recent.blocks.back()) {
        (Some(first), Some(last)) => t!(
            cx,
            "Blocks {a} to {b}",
            "区块 {a} 至 {b}",
            a = words::number(first.number),
            b = words::number(last.number)
        ),
        _ => t!(cx, "Last blocks", "最近的区块"),
    };
    let mut table = Table::new([
        Column::text(t!(cx, "Node", "节点")),
        Column::text(t!(cx, "Role", "角色")),
        Column::text(range),
        Column::number(t!(cx, "Signed", "签名率")),
        Column::number(t!(cx, "Height", "块高")),
        Column::text(t!(cx, "State", "状态")),
    ]);
    for (position, (link, id, member)) in shown.iter().enumerate() {
        let (strip, share) = strip(cx, recent, id.as_ref());
        let role = html! {
            @if id.is_some() && *id == group.leader { span.badge.leads { (t!(cx, "Leader", "主节点")) } }
            @else if let Some(member) = member { (role(cx, member)) }
            @else { (states::role(cx, ChainRole::Sealer)) }
        };
        let height = member.map_or_else(|| html! { "?" }, height);
        let state = html! { @if let Some(member) = member { (states::member(cx, member)) } };
        table.row(position, [link.clone(), role, strip, html! { (share) }, height, state]);
    }
    let marks = [
        ("led", LED, t!(cx, "Proposed it", "提出区块")),
        ("signed", SIGNED, t!(cx, "Signed it", "已签名")),
        (
            "missed",
            MISSED,
            t!(
                cx,
                "Not among the block's signatures: a block keeps only enough for a quorum",
                "不在签名之列：区块只保留达到法定人数的签名"
            ),
        ),
    ];
    let body = html! {
        (table)
        ul.legend { @for (class, mark, text) in marks { li { svg.mark viewBox="0 0 10 10" aria-hidden="true" { path.(class) d={ "M0 0" (mark) } {} } (text) } } }
        (pager)
    };
    let aside = html! { span { (super::liveness(cx, group)) } (states::verdict(cx, group.verdict)) };
    ui::card_with(&format!("signers-{}", group.id), title, aside, body)
}

/// Renders a member's role on the chain, with a warning badge if the manifests declare a different role.
pub(super) fn role(cx: &Context, member: &MemberState) -> Markup {
    let declared = member.declared_role.map(|role| match role {
        Role::Sealer => ChainRole::Sealer,
        Role::Observer => ChainRole::Observer,
        Role::Free => ChainRole::Free,
    });
    let in_force = if member.is_outside() {
        ChainRole::Free
    } else {
        member.role
    };
    html! {
        (states::role(cx, member.role))
        @if let Some(declared) = declared.filter(|it| *it != in_force && in_force != ChainRole::Unknown) {
            " " (ui::badge(Tone::Warning, t!(cx, "Manifest: {role}", "清单：{role}", role = states::role(cx, declared))))
        }
    }
}

pub(super) fn height(member: &MemberState) -> Markup {
    html! {
        (member.height.map_or_else(|| "?".to_owned(), words::number))
        // A lag of one block is normal between two polls, so it is not shown.
        @if let Some(lag @ 2..) = member.lag { " " span.toned.warning { "−" (words::number(lag)) } }
    }
}

/// Renders one symbol for each recent block, newest on the right, showing whether the node `id` proposed, signed or
/// missed it. Also returns the percentage that it signed of the blocks for which it was a sealer.
fn strip(cx: &Context, recent: &Recent, id: Option<&NodeId>) -> (Markup, String) {
    let [mut led, mut signed, mut missed, mut no_part] = [const { String::new() }; 4];
    let mut asked = 0;
    let mut given = 0;
    for place in 0..BLOCKS {
        let block = (place + recent.blocks.len())
            .checked_sub(BLOCKS)
            .and_then(|it| recent.blocks.get(it));
        let has_signed = block.and_then(|block| block.signed.get(id?).copied());
        asked += u32::from(has_signed.is_some());
        let has_led = block.is_some_and(|it| it.leader.as_ref() == id);
        given += u32::from(has_signed.is_some_and(|it| it || has_led));
        let (path, mark) = match has_signed {
            None => (&mut no_part, NO_PART),
            Some(_) if has_led => (&mut led, LED),
            Some(true) => (&mut signed, SIGNED),
            Some(false) => (&mut missed, MISSED),
        };
        let _ = write!(path, "M{} 0{mark}", place * 10);
    }
    let proposed = led.matches('M').count();
    let label = t!(
        cx,
        "proposed {proposed} and signed {given} of {asked}",
        "{asked} 个区块中提出 {proposed} 个，签名 {given} 个"
    );
    let strip = html! {
        svg.strip viewBox={ "0 0 " (BLOCKS * 10) " 10" } role="img" aria-label=(label) {
            path.absent d=(no_part) {} path.missed d=(missed) {} path.signed d=(signed) {} path.led d=(led) {}
        }
    };
    let share = (given * 100).checked_div(asked);
    (
        strip,
        share.map_or_else(|| "–".to_owned(), |share| format!("{share} %")),
    )
}
