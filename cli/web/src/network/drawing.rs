//! Renders the SVG diagram of agencies, nodes, groups and their connections. In a large network it omits node names and
//! healthy connections, so that faults stand out.

use std::collections::BTreeMap;
use std::fmt::Write;

use althing_cli::status::{ChainRole, GroupState, MemberState, NamespaceStatus, NodeState};
use maud::{Markup, html};

use super::ring::{Point, Ring, Sector, hubs};
use crate::context::Context;
use crate::ui::Tone;
use crate::{states, t};

/// The maximum number of nodes for which the diagram shows node names.
const NAMED_MAX: usize = 20;
/// The maximum number of lines of one kind in the diagram. Above it, healthy lines are omitted entirely, and broken
/// ones are limited to this number.
const LINES_MAX: usize = 400;

/// The size at which the network diagram is displayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    /// The compact diagram for the Overview page, with relatively larger text and no legend.
    Small,
    Large,
}

/// The working and broken peer connections among a list of nodes, each as a pair of indices into that list.
#[derive(Debug, Default)]
pub(super) struct Links {
    pub up: Vec<(usize, usize)>,
    /// The broken connections: pairs of nodes that share a group, but are reported as not connected.
    pub down: Vec<(usize, usize)>,
}

impl Links {
    /// Derives the connections among `nodes` from the peers that they report. A pair is omitted if neither node
    /// reports, as with two external nodes.
    pub(super) fn among(nodes: &[&NodeState]) -> Self {
        let positions: BTreeMap<_, _> = nodes
            .iter()
            .enumerate()
            .filter_map(|(at, it)| Some((it.node_id?, at)))
            .collect();
        let mut is_up = vec![vec![false; nodes.len()]; nodes.len()];
        for (a, node) in nodes.iter().enumerate() {
            for b in node.peers.iter().flatten().filter_map(|id| positions.get(id)) {
                is_up[a.max(*b)][a.min(*b)] = true;
            }
        }
        let mut links = Self::default();
        for (a, b) in (0..nodes.len()).flat_map(|a| (0..a).map(move |b| (a, b))) {
            let is_shared =
                |it: &MemberState| !it.is_outside() && nodes[b].member(it.group).is_some_and(|it| !it.is_outside());
            if is_up[a][b] {
                links.up.push((a, b));
            } else if (nodes[a].peers.is_some() || nodes[b].peers.is_some()) && nodes[a].groups.iter().any(is_shared) {
                links.down.push((a, b));
            }
        }
        links
    }
}

/// Groups the nodes by agency name. If `only` is given, the result has only that group's members and their agencies.
fn by_agency<'a>(status: &'a NamespaceStatus, only: Option<&GroupState>) -> BTreeMap<&'a str, Vec<&'a NodeState>> {
    let mut agencies: BTreeMap<_, Vec<_>> = BTreeMap::new();
    if only.is_none() {
        agencies.extend(status.agencies.iter().map(|it| (it.name.as_str(), vec![])));
    }
    for node in status
        .nodes
        .iter()
        .filter(|it| only.is_none_or(|group| it.member(group.id).is_some()))
    {
        agencies
            .entry(node.agency.as_ref().map_or("?", |it| it.as_str()))
            .or_default()
            .push(node);
    }
    agencies
}

/// Renders the network diagram of the whole consortium, or of the group `only`.
pub(crate) fn drawing(cx: &Context, only: Option<&GroupState>, size: Size) -> Markup {
    let agencies = by_agency(&cx.status, only);
    let ring = Ring::new(&agencies.values().map(Vec::len).collect::<Vec<_>>());
    let nodes: Vec<_> = agencies.values().flatten().copied().collect();
    let placed = || nodes.iter().copied().zip(ring.nodes.iter().copied());
    let groups: Vec<_> = cx
        .status
        .groups
        .iter()
        .filter(|it| only.is_none_or(|only| only.id == it.id))
        .collect();
    let members = |group: &&GroupState| {
        placed()
            .filter(|(it, _)| it.member(group.id).is_some())
            .map(|it| it.1)
            .collect()
    };
    let (centres, hub_radius) = hubs(&groups.iter().map(members).collect::<Vec<_>>());

    let links = Links::among(&nodes);
    let chords = |pairs: &[(usize, usize)]| {
        let mut path = String::new();
        for (a, b) in pairs
            .iter()
            .take(LINES_MAX)
            .map(|(a, b)| (ring.nodes[*a], ring.nodes[*b]))
        {
            let x = (a.x + b.x) * 0.28;
            let y = (a.y + b.y) * 0.28;
            let _ = write!(path, "M{a}Q{} {b}", Point { x, y });
        }
        path
    };
    let mut spokes: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (group, centre) in groups.iter().zip(&centres) {
        for (node, at) in placed() {
            if let Some(member) = node.member(group.id) {
                spokes
                    .entry(spoke(cx, group, node, member))
                    .or_default()
                    .push(format!("M{centre}L{at}"));
            }
        }
    }
    spokes.retain(|class, lines| lines.len() <= LINES_MAX || *class == "troubled");
    let is_crowded = nodes.len() > NAMED_MAX;
    html! {
        svg.ring.compact[size == Size::Small].crowded[is_crowded] viewBox="-350 -350 700 700" role="group"
            aria-label=(t!(cx, "Drawing of agencies, nodes and groups", "机构、节点和群组的关系图")) {
            @for (position, (name, sector)) in agencies.keys().zip(&ring.sectors).enumerate() { (agency(position, name, *sector, is_crowded)) }
            path.link d=[(links.up.len() <= LINES_MAX).then(|| chords(&links.up))] {}
            path.broken d=(chords(&links.down)) {}
            @for (class, lines) in &spokes { path.(class) d=(lines[..lines.len().min(LINES_MAX)].concat()) {} }
            @for (group, at) in groups.iter().zip(&centres) { (hub(cx, group, *at, hub_radius)) }
            @for (node, at) in placed() { (dot(cx, node, at, ring.node_radius, is_crowded)) }
        }
        @if size == Size::Large { (legend(cx, &links)) }
    }
}

/// Returns the CSS class of the line from a group to a node, which shows the node's role and health.
fn spoke(cx: &Context, group: &GroupState, node: &NodeState, member: &MemberState) -> &'static str {
    let is_lost = states::node(cx, node).tone == Tone::Bad && states::member(cx, member).tone != Tone::Good;
    match member.role {
        _ if member.is_outside() => "outside",
        _ if is_lost || matches!(states::member(cx, member).tone, Tone::Warning | Tone::Bad) => "troubled",
        ChainRole::Sealer if group.leader == node.node_id => "leader",
        ChainRole::Sealer => "sealer",
        _ => "observer",
    }
}

/// Shortens a name to `letters` characters with an ellipsis. The last three are kept, because similar names often
/// differ only in a trailing number.
fn clipped(name: &str, letters: usize) -> String {
    let all: Vec<char> = name.chars().collect();
    if all.len() <= letters {
        return name.to_owned();
    }
    let head = &all[..letters.saturating_sub(4)];
    let tail = &all[all.len().saturating_sub(3)..];
    head.iter().chain(&['…']).chain(tail).collect()
}

fn agency(position: usize, name: &str, sector: Sector, is_crowded: bool) -> Markup {
    let (baseline, length) = sector.baseline();
    let letters = (length / if is_crowded { 7.5 } else { 11.0 }) as usize;
    html! {
        g.agency translate="no" {
            path.band d=(sector.outline()) { title { (name) } }
            @if letters > 4 {
                path id={ "arc-" (position) } d=(baseline) {}
                text { textPath href={ "#arc-" (position) } startOffset="50%" { (clipped(name, letters)) } }
            }
        }
    }
}

fn shape(tone: Tone, side: f64, above: f64) -> Markup {
    let x = (-side / 2.0).round();
    let y = (-side / 2.0 - above).round();
    let side = side.round();
    html! { use href=(tone.symbol()) x=(x) y=(y) width=(side) height=(side) {} }
}

fn hub(cx: &Context, group: &GroupState, at: Point, radius: f64) -> Markup {
    let state = states::verdict(cx, group.verdict);
    let name = states::group_name(cx, group);
    html! {
        a.hub.(state.tone.class()) href={ "/network/groups/" (group.id) } transform={ "translate(" (at) ")" } translate="no" {
            title { (name) ": " (state.text) }
            circle r=(radius.round()) {}
            @if radius > 44.0 {
                (shape(state.tone, 26.0, 17.0))
                text y="20" { (clipped(&name, 9)) }
            } @else if radius > 24.0 {
                (shape(state.tone, 20.0, 11.0))
                text y="18" { (group.id) }
            } @else { (shape(state.tone, radius * 1.4, 0.0)) }
        }
    }
}

fn dot(cx: &Context, node: &NodeState, at: Point, radius: f64, is_crowded: bool) -> Markup {
    let state = states::node(cx, node);
    html! {
        // In a crowded diagram, nodes are removed from the tab order. The table of nodes has the same links.
        a.dot.(state.tone.class()) href={ "/network/nodes/" (node.name) } transform={ "translate(" (at) ")" }
            tabindex=[is_crowded.then_some("-1")] translate="no" {
            title { (node.name) ": " (state.text) }
            circle r=(format!("{radius:.1}")) {}
            @if !is_crowded || state.tone != Tone::Good { (shape(state.tone, radius * 1.4, 0.0)) }
            // Put the name on the side that faces away from the lines.
            @if !is_crowded { text y=(if at.y < -60.0 { -22 } else { 36 }) { (clipped(node.name.as_str(), 10)) } }
        }
    }
}

fn legend(cx: &Context, links: &Links) -> Markup {
    let lines = [
        ("leader", t!(cx, "Leader", "主节点")),
        ("sealer", t!(cx, "Sealer", "共识节点")),
        ("observer", t!(cx, "Observer", "观察节点")),
        ("outside", t!(cx, "Not on the chain", "不在链上")),
        ("troubled", t!(cx, "Does not take part", "未参与")),
        ("link", t!(cx, "Links up: {n}", "正常连接：{n}", n = links.up.len())),
        (
            "broken",
            t!(cx, "Links down: {n}", "中断连接：{n}", n = links.down.len()),
        ),
    ];
    html! {
        ul.legend {
            @for (class, text) in lines { li { svg.line viewBox="0 0 24 8" aria-hidden="true" { path.(class) d="M1 4H23" {} } (text) } }
        }
    }
}
