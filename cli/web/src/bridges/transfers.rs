//! Renders the table of a bridge's pending and recently delivered transfers, with their progress.

use althing_bridge_types::{Finality, Stage, Transfer};
use maud::{Markup, html};

use super::plan;
use super::view::{View, direction};
use crate::t;
use crate::ui::{self, Column, Table, Tone};

pub(super) fn card(view: View<'_>) -> Markup {
    let cx = view.cx;
    let is_mine = |it: &Transfer| Some(it.recipient) == view.account();
    let only_mine = view.account().is_some() && cx.address.query.get("show") == Some("mine");
    let mut table = Table::new([
        Column::text(t!(cx, "Transfer", "转账")),
        Column::number(t!(cx, "Amount", "数量")),
        Column::text(t!(cx, "Recipient", "收款地址")),
        Column::text(t!(cx, "Progress", "进度")),
    ]);
    let shown = || view.bridge.transfers.iter().filter(|it| !only_mine || is_mine(it));
    for it in shown() {
        let href = |hash| view.group(it.origin).map(|_| format!("/tx/{hash}"));
        let cells = [
            html! {
                div { (direction(cx.language, it.origin)) " " span.muted { "#" (it.nonce) } }
                @if let Some(hash) = it.transaction { (ui::hash(cx, &hash.to_string(), None, href(hash).as_deref())) }
            },
            view.amount(it.amount),
            html! {
                (view.address(it.origin.other(), it.recipient))
                @if is_mine(it) { div { (ui::badge(Tone::Info, t!(cx, "Yours", "您的账户"))) } }
            },
            html! { div.stage { (progress(view, it)) } },
        ];
        table.row(it.id, cells);
    }
    let waiting = shown().filter(|it| it.delivery.is_some()).find_map(|it| it.transaction);
    let body = html! {
        @if table.is_empty() {
            (ui::empty(t!(cx, "No transfer yet", "尚无转账"), html! { p { (t!(cx, "A transfer appears here as soon as it is in a block.", "转账上链后即会显示在这里。")) } }))
        } @else { (table) }
        @if let Some(hash) = waiting {
            div.stack.tight.no-wallet {
                p.muted.small { (t!(cx, "The agents deliver by themselves. If they cannot, anybody can deliver the transfer with this command:", "代理会自动投递。若代理无法投递，任何人都可以代为投递：")) }
                (ui::command(cx, &format!("{} bridge deliver {} --bridge {} --key FILE", cx.status.platform.program(), hash, view.bridge.name)))
            }
        }
    };
    let tab = |text: String, value, is_shown| (html! { (text) }, cx.address.with("show", value), is_shown);
    let tabs = [
        tab(t!(cx, "All", "全部"), None, !only_mine),
        tab(t!(cx, "To me", "转给我的"), Some("mine"), only_mine),
    ];
    let aside = html! { @if view.account().is_some() { (ui::tabs(&t!(cx, "Transfers", "转账记录"), tabs)) } };
    ui::card_with("transfers", t!(cx, "Transfers", "转账记录"), aside, body)
}

fn progress(view: View<'_>, transfer: &Transfer) -> Markup {
    let origin = &view.chains[transfer.origin];
    let measured = |done: u64, all: u64, text: String| html! { span.row { (ui::meter(Tone::Info, done.min(all).saturating_mul(6) / all.max(1), 6)) (text) } };
    let signed = transfer.signers.len();
    let needed = view.chains[transfer.origin.other()].threshold;
    let signatures = html! {
        span.row {
            (ui::meter(Tone::Info, signed as u64, needed.into()))
            (t!(view, "{signed} of {needed} signatures", "{signed} / {needed} 个签名", signed = signed.min(needed.into())))
        }
    };
    match transfer.stage {
        Stage::Confirming => {
            let seen = origin.head.saturating_sub(transfer.block);
            let bar = match origin.finality {
                Finality::Depth(depth) => {
                    let seen = seen.min(depth);
                    measured(
                        seen,
                        depth,
                        t!(view, "{seen} of {depth} blocks", "{seen} / {depth} 个区块"),
                    )
                }
                // The `finalized` and `safe` blocks advance in jumps, so their current distance from the head is only
                // an estimate of the wait.
                Finality::Finalized | Finality::Safe => {
                    let lag = origin.head.saturating_sub(origin.final_height);
                    measured(
                        seen,
                        lag,
                        t!(view, "{seen} of about {lag} blocks", "{seen} / 约 {lag} 个区块"),
                    )
                }
            };
            html! { (ui::badge(Tone::Neutral, t!(view, "Confirming", "等待确认"))) (bar) }
        }
        Stage::Signing => html! { (ui::badge(Tone::Info, t!(view, "Signing", "正在签名"))) (signatures) },
        Stage::Deliverable => html! {
            (ui::badge(Tone::Info, t!(view, "Waits for delivery", "等待投递"))) (signatures)
            @if let Some(plan) = plan::delivery(view, transfer) {
                button.deliver.button.needs-wallet type="button" data-plan=(plan) {
                    (t!(view, "Deliver now", "立即投递"))
                    span.unseen { ": " (direction(view.language(), transfer.origin)) " " (transfer.nonce) }
                }
            }
        },
        Stage::Delivered => ui::badge(Tone::Good, t!(view, "Delivered", "已到账")),
        Stage::Cancelled | Stage::Refunded => ui::badge(Tone::Warning, t!(view, "Cancelled", "已取消")),
    }
}
