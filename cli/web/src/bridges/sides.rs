//! Renders the cards that show a bridge's current settings on each of its two chains, and the state of its agents.

use althing_bridge_types::{Finality, Side};
use althing_cli::bridge::amount;
use althing_cli::status::{AgentHealth, BridgeState, BridgeVerdict, SignerState};
use maud::{Markup, html};

use super::view::View;
use crate::context::Context;
use crate::ui::{self, Column, Table, Tone};
use crate::words::number;
use crate::{findings, states, t};

pub(super) fn side(view: View<'_>, side: Side) -> Markup {
    let cx = view.cx;
    let chain = &view.chains[side];
    let address = |it| view.address(side, it);
    let finality = match chain.finality {
        Finality::Depth(0) => html! { (t!(cx, "At once", "立即")) },
        Finality::Depth(depth) => html! { (t!(cx, "After {depth} blocks", "{depth} 个区块之后")) },
        Finality::Finalized => html! { (t!(cx, "By the tag ", "依据标签 ")) code { "finalized" } },
        Finality::Safe => html! { (t!(cx, "By the tag ", "依据标签 ")) code { "safe" } },
    };
    let agency = |account| view.bridge.signers.iter().find(|it| it.account == Some(account));
    let named = (chain.validators.iter()).map(|it| (agency(*it).map(|it| it.agency.as_str()), it));
    let mut named: Vec<_> = named.collect();
    named.sort_unstable();
    let validators = html! {
        div { (t!(cx, "{needed} of these {all} must sign", "以下 {all} 个中需 {needed} 个签名", needed = chain.threshold, all = chain.validators.len())) }
        div.row {
            @for (agency, account) in named { (ui::hash(cx, &account.to_string(), agency, None)) }
        }
    };
    let daily = html! {
        (view.amount(chain.limits.daily))
        div.muted.small { (t!(cx, "{left} may still arrive here", "还可转入 {left}", left = view.rest(chain.left_today))) }
    };
    let senders = if chain.has_allow_list {
        t!(cx, "Only to accounts on the allow-list", "仅限白名单中的收款地址")
    } else {
        t!(cx, "To any account", "任何收款地址")
    };
    let mut rows = vec![
        (t!(cx, "Chain id", "链 ID"), html! { (chain.chain_id) }),
        (t!(cx, "Height", "块高"), html! { (number(chain.head)) }),
        (t!(cx, "Final", "最终确认"), finality),
        (t!(cx, "Validators", "验证者"), validators),
        (
            t!(cx, "Smallest transfer", "单笔最小数量"),
            view.amount(chain.limits.minimum),
        ),
        (
            t!(cx, "Largest transfer", "单笔限额"),
            view.amount(chain.limits.maximum),
        ),
        (t!(cx, "Daily limit", "每日限额"), daily),
        (t!(cx, "Fee", "手续费"), html! { (amount::fee(view.token, chain.fee)) }),
        (t!(cx, "Transfers from here", "从此链转出"), html! { (senders) }),
        (t!(cx, "Token", "代币"), address(view.token_on(side))),
    ];
    if side == Side::Foreign {
        rows.push((t!(cx, "Lock", "锁仓合约"), address(chain.router)));
    }
    rows.extend([
        (t!(cx, "Mailbox", "消息合约"), address(chain.mailbox)),
        (t!(cx, "Hook", "检查合约"), address(chain.hook)),
        (t!(cx, "The owners' Safe", "所有者的多签合约"), address(chain.safe)),
    ]);
    let title = match side {
        Side::Foreign => t!(cx, "Foreign chain", "外部链"),
        Side::Home => t!(cx, "Group", "群组"),
    };
    let aside = html! {
        @if chain.paused { (ui::badge(Tone::Warning, t!(cx, "Paused", "已暂停"))) }
        @if let Some(group) = view.group(side) { (states::group_link(cx, group)) }
    };
    ui::card_with(side.name(), title, aside, ui::facts(rows))
}

pub(super) fn agents(cx: &Context, bridge: &BridgeState) -> Markup {
    let mut table = Table::new([
        Column::text(t!(cx, "Agency", "机构")),
        Column::text(t!(cx, "Account", "账户")),
        Column::text(t!(cx, "State", "状态")),
        Column::text(t!(cx, "Remarks", "说明")),
    ]);
    for it in &bridge.signers {
        let (tone, state) = match it.state {
            AgentHealth::External => (Tone::Neutral, t!(cx, "External", "外部")),
            _ if bridge.verdict == BridgeVerdict::NotDeployed => (Tone::Neutral, t!(cx, "Not started", "未启动")),
            AgentHealth::Works => (Tone::Good, t!(cx, "Works", "运行正常")),
            AgentHealth::Starting => (Tone::Warning, t!(cx, "Starting", "正在启动")),
            AgentHealth::Impaired => (Tone::Warning, t!(cx, "Not ready", "未就绪")),
            AgentHealth::Halted => (Tone::Bad, t!(cx, "Signs nothing", "已停止签名")),
            AgentHealth::Down => (Tone::Bad, t!(cx, "Does not run", "未运行")),
            AgentHealth::Suspended => (Tone::Neutral, t!(cx, "Suspended", "已暂停")),
            AgentHealth::Unknown => (Tone::Unknown, t!(cx, "No report", "无报告")),
        };
        let account = html! { @if let Some(it) = it.account { (ui::hash(cx, &it.to_string(), None, None)) } };
        let cells = [
            ui::name(it.agency.as_str()),
            account,
            ui::badge(tone, state),
            remarks(cx, it),
        ];
        table.row(&it.agency, cells);
    }
    let needed = bridge.threshold;
    let all = bridge.signers.len();
    let aside = html! { (t!(cx, "{needed} of {all} must sign", "{all} 个中需 {needed} 个签名")) };
    ui::card_with("agents", t!(cx, "Agents", "代理"), aside, html! { (table) })
}

fn remarks(cx: &Context, signer: &SignerState) -> Markup {
    html! {
        @for it in &signer.problems {
            details data-key=(it.cause.name()) {
                summary { (findings::headline(cx.language, it.cause.into())) }
                p.muted.wrap lang="en" { (it.message) }
                p.wrap lang="en" { (it.remedy) }
            }
        }
        @if let Some(message) = &signer.message { (ui::foreign(message)) }
    }
}
