//! Renders the health and roles of groups and nodes as translated labels, and builds the links to their pages.

use althing_cli::status::{
    ChainRole, GroupState, MemberHealth, MemberState, NodeHealth, NodeState, Unreachable, Verdict,
};
use althing_types::NodeId;
use maud::{Markup, Render, html};

use crate::context::Context;
use crate::t;
use crate::ui::{self, Tone};

/// A status label with its severity, which renders as a coloured badge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    pub tone: Tone,
    pub text: String,
}

impl Render for State {
    fn render(&self) -> Markup {
        ui::badge(self.tone, &self.text)
    }
}

/// Returns the status badge for a group's overall health.
pub fn verdict(cx: &Context, verdict: Verdict) -> State {
    let (tone, text) = match verdict {
        Verdict::Healthy => (Tone::Good, t!(cx, "Healthy", "运行正常")),
        Verdict::AtRisk => (Tone::Warning, t!(cx, "One more failure stops it", "再有一个故障即停止")),
        Verdict::Stalled => (Tone::Bad, t!(cx, "Stalled", "已停止出块")),
        Verdict::Forked => (Tone::Bad, t!(cx, "Forked", "已分叉")),
        Verdict::Suspended => (Tone::Neutral, t!(cx, "Suspended", "已暂停")),
        Verdict::Unknown => (Tone::Unknown, t!(cx, "Unknown", "状态未知")),
    };
    State { tone, text }
}

/// Returns the status badge for a node's health.
pub fn node(cx: &Context, node: &NodeState) -> State {
    let (tone, text) = match node.state {
        _ if matches!(node.unreachable, Some(Unreachable::NoAnswer(_))) => (Tone::Bad, t!(cx, "No answer", "无响应")),
        NodeHealth::Ready => (Tone::Good, t!(cx, "Ready", "就绪")),
        NodeHealth::Connected => (Tone::Good, t!(cx, "Connected", "已连接")),
        NodeHealth::Running => (Tone::Warning, t!(cx, "Not ready", "未就绪")),
        NodeHealth::Stopped => (Tone::Bad, t!(cx, "Stopped", "已停止")),
        NodeHealth::Suspended => (Tone::Neutral, t!(cx, "Suspended", "已暂停")),
        NodeHealth::Unreached => (Tone::Bad, t!(cx, "Not reached", "无法连接")),
        NodeHealth::Unknown => (Tone::Unknown, t!(cx, "Unknown", "状态未知")),
    };
    State { tone, text }
}

/// Returns whether a node is run outside this namespace. `is_own` alone is not enough, because it is also `false` for a
/// local node that `althing down` has stopped.
pub fn is_external(node: &NodeState) -> bool {
    !node.is_own && node.state != NodeHealth::Stopped
}

/// Returns the status badge for the health of one group on one node.
pub fn member(cx: &Context, member: &MemberState) -> State {
    let (tone, text) = match member.health {
        MemberHealth::InSync => (Tone::Good, t!(cx, "In sync", "已同步")),
        MemberHealth::NotReady => (Tone::Warning, t!(cx, "Not ready", "未就绪")),
        MemberHealth::Stalled => (Tone::Bad, t!(cx, "Stalled", "已停止出块")),
        MemberHealth::Abstains => (Tone::Warning, t!(cx, "Abstains", "暂不投票")),
        MemberHealth::Forked => (Tone::Bad, t!(cx, "Forked", "已分叉")),
        MemberHealth::Halted => (Tone::Bad, t!(cx, "Halted", "已中止")),
        MemberHealth::NotMember => (Tone::Neutral, t!(cx, "No member", "非成员")),
        MemberHealth::NotRunning => (Tone::Warning, t!(cx, "Does not run it", "未运行该群组")),
        MemberHealth::Unknown => (Tone::Unknown, t!(cx, "No report", "无报告")),
    };
    State { tone, text }
}

/// Returns the translated name of a node's role in a group.
pub fn role(cx: &Context, role: ChainRole) -> String {
    match role {
        ChainRole::Sealer => t!(cx, "Sealer", "共识节点"),
        ChainRole::Observer => t!(cx, "Observer", "观察节点"),
        ChainRole::Joining => t!(cx, "Joining", "正在加入"),
        ChainRole::Removed => t!(cx, "Removed", "已移除"),
        ChainRole::Free => t!(cx, "Free", "游离节点"),
        ChainRole::Unknown => t!(cx, "Unknown", "未知"),
    }
}

/// Returns a group's name, or a label such as `group 2` if it has none.
pub fn group_name(cx: &Context, group: &GroupState) -> String {
    let number = || t!(cx, "group {id}", "群组 {id}", id = group.id);
    group.name.as_ref().map_or_else(number, ToString::to_string)
}

/// Renders a link to a group's page.
pub fn group_link(cx: &Context, group: &GroupState) -> Markup {
    html! { a href={ "/network/groups/" (group.id) } { (ui::name(group_name(cx, group))) } }
}

/// Renders a link to a node's page.
pub fn node_link(node: &NodeState) -> Markup {
    html! { a href={ "/network/nodes/" (node.name) } { (ui::name(node.name.as_str())) } }
}

/// Renders a link to the node with this nodeID, or the abbreviated nodeID if no manifest declares the node.
pub fn node_by_id(cx: &Context, id: &NodeId) -> Markup {
    let unnamed = || ui::hash(cx, &id.to_string(), None, None);
    cx.status.node_by_id(id).map_or_else(unnamed, node_link)
}
