//! The page of a token bridge, with its state, transfers, agents and a form for sending tokens.
//!
//! All data comes from the reports of this namespace's bridge agents, so the page needs no endpoint of the foreign
//! chain (ADR 0088).

mod form;
mod plan;
mod sides;
#[cfg(test)]
mod tests;
mod transfers;
mod view;

use althing_bridge_types::Side;
use althing_cli::status::{AgentHealth, BridgeState, BridgeVerdict};
use maud::{Markup, html};

use self::view::View;
use crate::context::Context;
use crate::page::{Answer, Page, Section};
use crate::states::State;
use crate::ui::{self, Tone};
use crate::{t, words};

pub(crate) fn route(cx: &Context) -> Answer {
    let bridges = &cx.status.bridges;
    let found = match cx.path()[1..] {
        [] if bridges.is_empty() => return none(cx).into(),
        [] => bridges.first(),
        [name] => bridges.iter().find(|it| it.name.as_str() == name),
        _ => None,
    };
    found.map_or(Answer::NotFound, |bridge| page(cx, bridge).into())
}

pub(crate) fn verdict(cx: &Context, verdict: BridgeVerdict) -> State {
    let (tone, text) = match verdict {
        BridgeVerdict::Healthy => (Tone::Good, t!(cx, "Healthy", "运行正常")),
        BridgeVerdict::Impaired => (Tone::Warning, t!(cx, "An agent fails", "有代理故障")),
        BridgeVerdict::Starting => (Tone::Unknown, t!(cx, "Starting", "正在启动")),
        BridgeVerdict::Paused => (Tone::Warning, t!(cx, "Paused", "已暂停")),
        BridgeVerdict::Stopped => (Tone::Bad, t!(cx, "Stopped", "已停止")),
        BridgeVerdict::Deficit => (Tone::Bad, t!(cx, "Deficit", "储备不足")),
        BridgeVerdict::NotDeployed => (Tone::Neutral, t!(cx, "Not deployed", "尚未部署")),
        BridgeVerdict::Suspended => (Tone::Neutral, t!(cx, "Suspended", "已暂停")),
        BridgeVerdict::Unknown => (Tone::Unknown, t!(cx, "Unknown", "状态未知")),
    };
    State { tone, text }
}

fn none(cx: &Context) -> Page {
    let help = t!(
        cx,
        "A bridge locks a token on another chain, and gives a wrapped token on a group.",
        "跨链桥在另一条链上锁定代币，并在群组中发行对应的映射代币。"
    );
    let body = ui::empty(
        t!(cx, "No bridge is declared", "尚未声明跨链桥"),
        html! { p { (help) } },
    );
    Page::new(Section::Bridges, t!(cx, "Bridges", "跨链桥"), body)
}

fn page(cx: &Context, bridge: &BridgeState) -> Page {
    let view = View::of(cx, bridge);
    let body = html! {
        (figures(cx, bridge))
        @if let Some(view) = view {
            div.workbench { (form::card(view)) (transfers::card(view)) }
        } @else { (unread(cx, bridge)) }
        (sides::agents(cx, bridge))
        @if let Some(view) = view { div.halves { @for side in Side::BOTH { (sides::side(view, side)) } } }
    };
    let lead = html! {
        @if let Some(view) = view {
            (ui::name(&view.token.name)) " (" (ui::name(&view.token.symbol)) ") · "
            (ui::name(view.chain_name(Side::Foreign))) " ⇄ " (ui::name(view.chain_name(Side::Home)))
        }
    };
    let others = cx.status.bridges.iter().map(|it| {
        let href = format!("/bridges/{}", it.name);
        (ui::name(it.name.as_str()), href, it.name == bridge.name)
    });
    let tabs = html! { @if cx.status.bridges.len() > 1 { (ui::tabs(&t!(cx, "Bridges", "跨链桥"), others)) } };
    let title = t!(cx, "Bridge {name}", "跨链桥 {name}", name = bridge.name);
    Page::new(Section::Bridges, title, body).lead(lead).actions(tabs)
}

/// Renders the placeholder that replaces the transfer cards while the bridge is not deployed or no agent has reported
/// on both chains.
fn unread(cx: &Context, bridge: &BridgeState) -> Markup {
    let (title, line) = if bridge.verdict == BridgeVerdict::NotDeployed {
        let title = t!(cx, "The contracts are not deployed", "合约尚未部署");
        let program = cx.status.platform.program();
        (
            title,
            format!("{program} bridge deploy --bridge {} --key FILE", bridge.name),
        )
    } else {
        let title = t!(cx, "No agent reports both chains", "没有代理报告两条链的状态");
        (title, format!("{} doctor", cx.status.platform.program()))
    };
    let help = html! { @if let Some(why) = &bridge.obstacle { p { (ui::foreign(why)) } } (ui::command(cx, &line)) };
    ui::card("unread", t!(cx, "Transfers", "转账记录"), ui::empty(title, help))
}

fn liveness(cx: &Context, bridge: &BridgeState) -> String {
    let working = bridge.count(AgentHealth::Works);
    let own = bridge.own_signers().count();
    t!(
        cx,
        "{working} of {own} own agents work",
        "{own} 个自有代理中 {working} 个正常"
    )
}

fn figures(cx: &Context, bridge: &BridgeState) -> Markup {
    let state = verdict(cx, bridge.verdict);
    let known = View::of(cx, bridge).zip(bridge.sums);
    let sum = |pick: fn(&althing_bridge_types::Sums) -> _| {
        html! { @if let Some((view, sums)) = known { (view.digits(pick(&sums))) " " small { (ui::name(&view.token.symbol)) } } @else { "?" } }
    };
    let cover = match known {
        Some((view, sums)) if !sums.deficit().is_zero() && bridge.verdict == BridgeVerdict::Deficit => {
            t!(cx, "{lack} too few", "缺少 {lack}", lack = view.digits(sums.deficit()))
        }
        _ => t!(cx, "on the foreign chain", "位于外部链"),
    };
    let count = (bridge.chains.as_ref()).map(|it| it.foreign.under_way.saturating_add(it.home.under_way));
    let count = count.map(|it| words::count(cx.language, it, ["transfer", "transfers", "笔转账"]));
    html! {
        div #sums .figures.summary.sums.(state.tone.class()) {
            (ui::figure(t!(cx, "State", "状态"), html! { (ui::icon(state.tone)) " " (state.text) }, liveness(cx, bridge)))
            (ui::figure(t!(cx, "Locked", "已锁定"), sum(|it| it.locked), cover))
            (ui::figure(t!(cx, "Supply of the wrapped token", "映射代币总量"), sum(|it| it.supply), t!(cx, "on the group", "位于群组")))
            (ui::figure(t!(cx, "Under way", "在途"), sum(|it| it.under_way), count.unwrap_or_default()))
        }
    }
}

/// Renders the summary of all bridges for the Overview page. The markup is empty if there is no bridge.
pub(crate) fn overview_card(cx: &Context) -> Markup {
    let item = |bridge: &BridgeState| {
        let locked = View::of(cx, bridge).zip(bridge.sums);
        html! {
            li.entry data-key=(bridge.name) {
                div.spread { a.strong href={ "/bridges/" (bridge.name) } { (ui::name(bridge.name.as_str())) } (verdict(cx, bridge.verdict)) }
                div.spread.muted {
                    span { (liveness(cx, bridge)) }
                    @if let Some((view, sums)) = locked { span { (t!(cx, "Locked: ", "已锁定：")) (view.amount(sums.locked)) } }
                }
            }
        }
    };
    let list = html! { ul.list { @for it in cx.status.bridges.iter().take(ui::ROWS_MAX) { (item(it)) } } };
    html! { @if !cx.status.bridges.is_empty() { (ui::card("bridges", t!(cx, "Bridges", "跨链桥"), list)) } }
}
