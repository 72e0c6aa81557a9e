//! The Overview page, which is the home page. It shows the problems found, with commands that fix them, the health of each
//! group, recent transactions, and the changes that await the user's vote.

mod charts;

use althing_cli::status::{Approval, Gap, GroupState, Verdict, protocol_name};
use althing_planner::health::severity::Severity;
use althing_planner::links;
use althing_types::genesis::Cryptography;
use althing_types::status::LinkStatus;
use jiff::Timestamp;
use maud::{Markup, html};

use crate::approvals::private_group;
use crate::context::Context;
use crate::page::{Page, Section};
use crate::recent::Recent;
use crate::ui::{self, Tone};
use crate::{approvals, bridges, certificates, change, findings, network, states, t, words};

/// The maximum number of pending governance changes that the Overview page lists. The Approvals page shows all of them.
const WAITING_MAX: usize = 4;

/// Renders the page. `latest` is the card of recent transactions, which has to be read from the nodes.
pub(crate) fn page(cx: &Context, latest: &Markup) -> Page {
    let status = &cx.status;
    let (groups, pager) = ui::paged(cx, &status.groups);
    let whole = html! { a href="/network" { (t!(cx, "Open", "查看")) span.unseen { " " (t!(cx, "the network", "网络")) } " →" } };
    // A warning can last for months, so only a problem displaces the groups.
    let has_problem = status.findings.iter().any(|it| it.severity == Severity::Problem);
    let body = html! {
        (figures(cx))
        @if has_problem { (wrong(cx)) }
        div.split.glance {
            div.stack.filling {
                @for it in groups { (group(cx, it)) }
                (pager)
                @if groups.is_empty() { (no_groups(cx)) }
                (bridges::overview_card(cx))
                (latest)
            }
            div.stack.filling {
                (waiting(cx))
                (ui::card_with("network", t!(cx, "Network", "网络"), whole, network::drawing(cx, None, network::Size::Small)))
            }
            @if !has_problem { (wrong(cx)) }
        }
    };
    let edition = match status.edition {
        Cryptography::Standard => t!(cx, "standard cryptography", "标准密码算法"),
        Cryptography::Sm => t!(cx, "SM cryptography", "国密算法"),
    };
    let agencies = words::count(cx.language, status.agencies.len(), ["agency", "agencies", "家机构"]);
    let lead = html! { (t!(cx, "Consortium of {agencies}", "由 {agencies}组成的联盟")) " · " (edition) };
    Page::new(Section::Overview, consortium_name(cx), body).lead(lead)
}

/// Returns the names of the namespace's Consortiums, or the name of the namespace if the manifests have none or are unknown.
fn consortium_name(cx: &Context) -> String {
    let consortiums = cx.status.manifests.iter().flat_map(|it| it.consortiums.keys());
    let names: Vec<_> = consortiums.map(ToString::to_string).collect();
    if names.is_empty() {
        cx.status.namespace.to_string()
    } else {
        cx.language.list(&names)
    }
}

fn figures(cx: &Context) -> Markup {
    let status = &cx.status;
    let with = |verdict| status.groups.iter().filter(|it| it.verdict == verdict).count();
    let all = status.groups.len();
    let stopped = with(Verdict::Stalled);
    let unknown = with(Verdict::Unknown);
    let (tone, headline) = match (stopped, unknown) {
        _ if with(Verdict::Forked) > 0 => (Tone::Bad, t!(cx, "A group has forked", "有群组已分叉")),
        (1, _) => (Tone::Bad, t!(cx, "1 group is stalled", "1 个群组已停止出块")),
        (2.., _) => (
            Tone::Bad,
            t!(cx, "{stopped} groups are stalled", "{stopped} 个群组已停止出块"),
        ),
        _ if all == 0 => (Tone::Neutral, t!(cx, "No group yet", "尚无群组")),
        _ if unknown == all => (Tone::Unknown, t!(cx, "Unknown", "状态未知")),
        (0, 1..) => (Tone::Unknown, t!(cx, "Partly unknown", "部分状态未知")),
        _ if with(Verdict::Suspended) == all => (Tone::Neutral, t!(cx, "Suspended", "已暂停")),
        _ if with(Verdict::Suspended) > 0 => (Tone::Neutral, t!(cx, "Partly suspended", "部分群组已暂停")),
        (0, 0) => (Tone::Good, t!(cx, "All groups run", "所有群组均在运行")),
    };
    let remark = match (status.findings.len(), with(Verdict::AtRisk)) {
        (0, _) if unknown > 0 => {
            html! { (t!(cx, "No report on {unknown} of {all} groups", "{all} 个群组中有 {unknown} 个没有报告")) }
        }
        (0, 0) if !cx.is_unrestricted() => {
            html! { (t!(cx, "No finding about your groups", "未发现与您的群组有关的问题")) }
        }
        (0, 0) => html! { (t!(cx, "No check finds a fault", "各项检查均未发现故障")) },
        (0, tight) => {
            html! { (t!(cx, "{tight} of {all} without a spare sealer", "{all} 个中有 {tight} 个没有冗余的共识节点")) }
        }
        (count, _) => {
            html! { a href="#findings" { (words::count(cx.language, count, ["finding", "findings", "项待处理"])) } }
        }
    };
    let up = status
        .nodes
        .iter()
        .filter(|it| states::node(cx, it).tone == Tone::Good)
        .count();
    let own = status.nodes.iter().filter(|it| !states::is_external(it)).count();
    let total = cx.recent.values().fold(0_u64, |sum, it| sum.saturating_add(it.total));
    let total = if cx.recent.is_empty() {
        "?".to_owned()
    } else {
        words::number(total)
    };
    html! {
        div.figures.summary.(tone.class()) {
            (ui::figure(t!(cx, "Health", "运行状况"), html! { (ui::icon(tone)) " " (headline) }, remark))
            (ui::figure(
                t!(cx, "Nodes ready", "就绪节点"),
                html! { (up) small { " / " (status.nodes.len()) } },
                t!(cx, "{own} own, {others} external", "自有 {own} 个，外部 {others} 个", others = status.nodes.len() - own),
            ))
            (ui::figure(t!(cx, "Transactions", "交易总数"), total, t!(cx, "in all groups", "所有群组合计")))
            (certificates::next(cx))
        }
    }
}

fn group(cx: &Context, group: &GroupState) -> Markup {
    let none = Recent::default();
    let recent = cx.recent.get(&group.id).unwrap_or(&none);
    let verdict = states::verdict(cx, group.verdict);
    let title = html! {
        (states::group_link(cx, group))
        @if let Some(protocol) = group.protocol { " " (ui::badge(Tone::Neutral, protocol_name(protocol))) }
    };
    let last = recent.blocks.back();
    let body = html! {
        div.pulse.stale[group.source.is_none()] {
            div.chart {
                span.label { (t!(cx, "Height", "块高")) }
                span.value.height {
                    @match group.height.or_else(|| last.map(|it| it.number)) {
                        Some(height) => a href={ "/groups/" (group.id) "/blocks" } { (words::number(height)) },
                        None => "?",
                    }
                }
                div.sealers { (ui::meter(verdict.tone, group.live.len() as u64, group.sealers.len() as u64)) span { (network::liveness(cx, group)) } }
                span { @if let Some(last) = last { (t!(cx, "last block ", "最新区块：")) (ui::ago(cx, last.at)) } }
            }
            (charts::rate(cx, recent))
            (charts::block_times(cx, recent))
        }
        @for link in &group.links { (link_row(cx, link)) }
        @if !group.unaccepted_powers.is_empty() {
            p.row {
                (ui::icon(Tone::Warning))
                a href={ "/network/groups/" (group.id) } { (t!(cx, "A single agency has too much power", "单个机构的权力过大")) }
            }
        }
    };
    ui::card_with(&format!("group-{}", group.id), title, html! { (verdict) }, body)
}

/// Renders the backlog, age and expiry of a link to another group.
fn link_row(cx: &Context, link: &LinkStatus) -> Markup {
    let tone = match links::trouble(link, Timestamp::now()) {
        Some(_) => Tone::Warning,
        None if link.closed => Tone::Neutral,
        None if link.unexecuted > 0 => Tone::Info,
        None => Tone::Good,
    };
    let LinkStatus {
        chain_id,
        unacknowledged,
        unexecuted,
        ..
    } = link;
    let peer = cx.status.groups.iter().find(|it| it.chain_id == Some(*chain_id));
    let peer = peer.map_or_else(
        || t!(cx, "chain {chain_id}", "链 {chain_id}"),
        |it| states::group_name(cx, it),
    );
    html! {
        p.row.link {
            (ui::icon(tone))
            span {
                (t!(
                    cx,
                    "Link to {peer}: {unacknowledged} sent and unacknowledged, {unexecuted} received and unexecuted. ",
                    "与 {peer} 的链接：{unacknowledged} 条已发送未确认，{unexecuted} 条已接收未执行。"
                ))
                @if link.closed {
                    (t!(cx, "It is closed.", "已关闭。"))
                } @else if link.frozen.is_some() {
                    (t!(cx, "It is frozen.", "已冻结。"))
                } @else {
                    (t!(cx, "Renewed ", "最近续期：")) (ui::ago(cx, links::moment(link.announced_ms)))
                    (t!(cx, ", expiry at {at}.", "，到期时间：{at}。", at = links::moment(link.expires_ms)))
                }
            }
        }
    }
}

/// Renders the advice for a namespace without groups.
pub(crate) fn how_to_open_group(cx: &Context) -> Markup {
    html! {
        p { (t!(cx, "This command says how to open one:", "以下命令说明如何新建群组：")) }
        (ui::command(cx, &format!("{} open-group --help", cx.status.platform.program())))
    }
}

fn no_groups(cx: &Context) -> Markup {
    let body = if cx.is_unrestricted() {
        ui::empty(t!(cx, "No group is declared", "尚未声明群组"), how_to_open_group(cx))
    } else {
        let help = html! { p { (t!(cx, "Ask the console's administrator.", "请联系控制台管理员。")) } };
        ui::empty(
            t!(cx, "No group is granted to you", "您尚未获得任何群组的访问权限"),
            help,
        )
    };
    ui::card("no-groups", t!(cx, "Groups", "群组"), body)
}

/// Renders the card of findings, each root cause above its consequences, or nothing if all checks have passed.
fn wrong(cx: &Context) -> Markup {
    // Missing Kubernetes permissions are reported on the pages that need them, and unreadable manifests already appear
    // as a finding.
    let is_fault = |gap: &&Gap| {
        !matches!(
            gap,
            Gap::PortForward | Gap::GovernanceKey { .. } | Gap::CertificateSecrets | Gap::Manifests(_)
        )
    };
    let gaps: Vec<_> = cx.status.gaps.iter().filter(is_fault).collect();
    let all: Vec<_> = cx.status.findings.iter().collect();
    let body = html! {
        @for gap in &gaps { (findings::gap(cx, gap)) }
        @if !all.is_empty() { (findings::list(cx, &all)) } @else if cx.status.own_nodes().all(|it| it.unreachable.is_some()) {
            (note(
                Tone::Unknown,
                &t!(cx, "No node could be examined", "无法检查任何节点"),
                &t!(cx, "Their peers, disks and clocks are checked when they answer.", "节点响应后才会检查其对端、磁盘和时钟。"),
            ))
        } @else if gaps.is_empty() && !cx.is_unrestricted() {
            (note(
                Tone::Neutral,
                &t!(cx, "No finding about your groups", "未发现与您的群组有关的问题"),
                &t!(cx, "Most problems of nodes are shown only to people who may see all groups.", "节点的大多数问题只对可查看全部群组的人员显示。"),
            ))
        }
    };
    html! { @if !body.0.is_empty() { (ui::card("findings", t!(cx, "Needs attention", "需要处理"), body)) } }
}

fn note(tone: Tone, title: &str, remark: &str) -> Markup {
    html! { div.finding { (ui::icon(tone)) div { strong { (title) } p.muted { (remark) } } } }
}

fn waiting(cx: &Context) -> Markup {
    let (mine, others): (Vec<_>, Vec<_>) = cx.status.approvals.iter().partition(|it| approvals::waits_for_user(it));
    let remark = match others.len() {
        0 => t!(cx, "No proposal is open to a vote.", "当前没有待表决的提案。"),
        count => t!(
            cx,
            "Proposals that wait for others: {count}",
            "等待其他机构表决的提案：{count} 项"
        ),
    };
    let is_partial = cx.status.groups.iter().any(|it| it.chain.is_none());
    let hidden = findings::hidden_votes(cx);
    let offers: Vec<_> = cx
        .status
        .offers
        .iter()
        .filter(|it| private_group::is_open(it))
        .collect();
    let body = html! {
        @if let Some(hidden) = &hidden { (hidden) }
        @if !mine.is_empty() || !offers.is_empty() {
            ul.list {
                @for it in mine.iter().take(WAITING_MAX) { (approval(cx, it)) }
                @for it in offers.iter().take(WAITING_MAX) { li { a href=(private_group::href(it)) { (private_group::title(cx, it)) } } }
            }
        } @else if is_partial {
            (note(Tone::Unknown, &t!(cx, "Not known", "无法确定"), &t!(cx, "For some groups, no node reports the votes.", "部分群组的投票情况没有节点提供。")))
        } @else if hidden.is_none() { (note(Tone::Good, &t!(cx, "Nothing waits for you", "没有等待您的事项"), &remark)) }
    };
    let aside =
        html! { @if !cx.status.approvals.is_empty() { a href="/approvals" { (t!(cx, "See all", "查看全部")) " →" } } };
    ui::card_with("waiting", t!(cx, "Waits for your vote", "等待您的投票"), aside, body)
}

fn approval(cx: &Context, it: &Approval) -> Markup {
    html! {
        li.approval data-key=(it.id) {
            a.strong.wrap href={ "/approvals/" (it.id) } { (change::heading(cx, it)) }
            div.spread.muted {
                (ui::name(it.group.as_str()))
                @if it.passed {
                    span { (t!(cx, "Passed, but not in your manifests", "已通过，尚未写入您的清单")) }
                } @else {
                    span.row { (ui::meter(Tone::Info, it.votes, it.needed)) (t!(cx, "{votes} of {needed} votes", "{votes} / {needed} 票", votes = it.votes, needed = it.needed)) }
                }
            }
            @if !it.unverified.is_empty() {
                div { (ui::badge(Tone::Bad, t!(cx, "Unverified key", "密钥未经验证"))) }
            }
            @if !it.risks.is_empty() {
                div { (ui::badge(Tone::Warning, t!(cx, "Has risks", "存在风险"))) }
            }
        }
    }
}
