//! Renders the notices and fallback pages that can appear at any URL: loading, unreachable nodes, missing permissions
//! and errors.

use althing_cli::status::{BridgeVerdict, Gap, NodeState, Platform, Unreachable};
use axum::http::StatusCode;
use maud::{Markup, html};

use super::Frame;
use crate::context::Context;
use crate::page::{Page, Section};
use crate::ui::{self, Tone};
use crate::{findings, states, t, words};

/// The maximum number of unreachable nodes that a banner lists for each reason. The Network page shows all of them.
const NAMED_MAX: usize = 8;

pub(crate) fn loading(cx: &Context) -> Page {
    let nodes = words::count(cx.language, cx.status.own_nodes().count(), ["node", "nodes", "个节点"]);
    let help = html! { p { (t!(cx, "The page appears by itself.", "页面将自动显示。")) } };
    let body = ui::empty(t!(cx, "Asking {nodes}…", "正在询问 {nodes}…"), help);
    Page::new(Section::Other, t!(cx, "One moment", "请稍候"), body)
}

pub(crate) fn not_found(cx: &Context) -> Page {
    let help = html! {
        p { (t!(cx, "It may name a node or a group that no longer exists.", "其中的节点或群组可能已不存在。")) }
        a.button href="/" { (t!(cx, "Go to the overview", "返回总览")) }
    };
    let body = ui::empty(t!(cx, "No page has this address", "此地址没有对应的页面"), help);
    Page::new(Section::Other, t!(cx, "Not found", "未找到"), body).status(StatusCode::NOT_FOUND)
}

/// Builds the error page for a failed request. For a POST (`is_change`), the error goes into the notice area, because
/// the next live update replaces the page's content.
pub(crate) fn failed(cx: &Context, error: &str, is_change: bool) -> Page {
    let (title, advice) = if is_change {
        (
            t!(cx, "The request failed", "请求失败"),
            t!(
                cx,
                "Check whether the request took effect before you repeat it.",
                "重试之前，请先确认它是否已生效。"
            ),
        )
    } else {
        (
            t!(cx, "The data of this page cannot be read", "无法读取此页面的数据"),
            t!(
                cx,
                "The page tries again by itself. This command looks for the cause:",
                "页面会自动重试。以下命令可查找原因："
            ),
        )
    };
    let doctor = ui::command(cx, &format!("{} doctor", cx.status.platform.program()));
    let callout = ui::callout(
        Tone::Bad,
        title,
        html! { p { (ui::foreign(error)) } p { (advice) } @if !is_change { (doctor) } },
    );
    let page =
        |body| Page::new(Section::Other, t!(cx, "Not available", "暂不可用"), body).status(StatusCode::BAD_GATEWAY);
    if is_change {
        page(html! {}).notice(callout)
    } else {
        page(callout)
    }
}

/// Renders the warning that the browser script shows when it has lost its connection to the server.
pub(super) fn ended(cx: &Context) -> Markup {
    let advice = match cx.viewer {
        Some(_) => t!(
            cx,
            "Your session has ended. Load the page again to sign in.",
            "您的会话已结束。请重新加载页面以再次登录。"
        ),
        None => t!(
            cx,
            "If the console still runs, load the page again. If it has ended, close this tab: another program may have its port.",
            "若控制台仍在运行，请重新加载页面。若已结束，请关闭此标签页：其端口可能已被其他程序占用。"
        ),
    };
    let title = t!(cx, "This page no longer updates", "此页面已停止更新");
    ui::callout(Tone::Warning, title, html! { p { (advice) } })
}

pub(super) fn banners(cx: &Context, frame: &Frame) -> Markup {
    let last_known = html! {
        @if let Some(at) = frame.last_heard {
            p { (t!(cx, "Grey parts show the last known state, as of ", "灰色部分为最后已知的状态，时间为 ")) (ui::time(cx, at)) }
        }
    };
    if let Some(failure) = &frame.failure {
        let body = html! { p { (ui::foreign(failure)) } (last_known) };
        let title = t!(cx, "The namespace cannot be read", "无法读取命名空间");
        return html! { div #unreadable { (ui::callout(Tone::Bad, title, body)) } };
    }
    let is_silent = |node: &&NodeState| !matches!(node.unreachable, None | Some(Unreachable::Forbidden(_)));
    let silent: Vec<_> = cx.status.own_nodes().filter(is_silent).collect();
    let own = cx.status.own_nodes().count();
    let callout = if silent.len() == own {
        let mut commands = cx.status.findings.iter().flat_map(|finding| &finding.commands);
        // If no node process is recorded, the nodes were stopped deliberately, so suggest `up`.
        let fallback = format!(
            "{} {}",
            cx.status.platform.program(),
            if own == 0 { "up" } else { "doctor" }
        );
        let command = ui::command(cx, commands.next().unwrap_or(&fallback));
        let body = html! { (reasons(cx, &silent)) (last_known) (command) };
        ui::callout(Tone::Bad, t!(cx, "No node answers", "没有节点响应"), body)
    } else {
        let title = match silent.len() {
            1 => t!(cx, "1 of {own} nodes does not answer", "{own} 个节点中有 1 个没有响应"),
            count => t!(
                cx,
                "{count} of {own} nodes do not answer",
                "{own} 个节点中有 {count} 个没有响应"
            ),
        };
        ui::callout(Tone::Warning, title, reasons(cx, &silent))
    };
    html! {
        @if !silent.is_empty() || (own == 0 && cx.status.platform == Platform::Machine) { div #silence { (callout) } }
        @if cx.status.gaps.contains(&Gap::PortForward) { div #no-right { (findings::gap(cx, &Gap::PortForward)) } }
        (deficits(cx))
    }
}

/// Renders a banner for each bridge that has minted more wrapped tokens than it has locked. It appears on every page,
/// because unbacked tokens are still accepted in payment.
fn deficits(cx: &Context) -> Markup {
    let title = t!(
        cx,
        "A bridge has locked fewer tokens than it has issued",
        "跨链桥锁定的代币少于已发行的数量"
    );
    html! {
        @for it in cx.status.bridges.iter().filter(|it| it.verdict == BridgeVerdict::Deficit) {
            @let link = html! { p { a href={ "/bridges/" (it.name) "#agents" } { (ui::name(it.name.as_str())) } } };
            div id={ "deficit-" (it.name) } { (ui::callout(Tone::Bad, &title, link)) }
        }
    }
}

/// Renders the unreachable nodes, grouped into one line for each cause.
fn reasons(cx: &Context, silent: &[&NodeState]) -> Markup {
    let mut lines = std::collections::BTreeMap::<_, Vec<_>>::new();
    for node in silent {
        let reason = match node.unreachable {
            Some(Unreachable::Stopped(_)) => t!(cx, "Stopped: ", "已停止："),
            Some(Unreachable::NoTunnel(_)) => t!(cx, "Kubernetes opened no tunnel: ", "Kubernetes 未能建立隧道："),
            _ => t!(cx, "Running, without an answer in time: ", "正在运行，但未及时响应："),
        };
        lines.entry(reason).or_default().push(*node);
    }
    html! {
        @for (reason, nodes) in lines {
            p {
                (reason)
                @for (position, node) in nodes.iter().take(NAMED_MAX).enumerate() {
                    @if position > 0 { (t!(cx, ", ", "、")) } (states::node_link(node))
                }
                @if nodes.len() > NAMED_MAX { (t!(cx, " and {n} more", "，另有 {n} 个", n = nodes.len() - NAMED_MAX)) }
            }
        }
    }
}
