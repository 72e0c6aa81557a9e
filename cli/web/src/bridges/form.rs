//! Renders the form for deposits and withdrawals. Its values are kept in the URL, so the page can show the equivalent
//! command even without JavaScript.

use althing_bridge_types::Side;
use althing_cli::bridge::amount;
use maud::{Markup, html};

use super::plan::{self, Order};
use super::view::{View, direction};
use crate::t;
use crate::ui::{self, Tone};

pub(super) fn card(view: View<'_>) -> Markup {
    let cx = view.cx;
    let origin = plan::origin(view);
    let account = view.account();
    let field = |name| cx.address.query.get(name).unwrap_or_default();
    let order = plan::order(view);
    // Show no validation error until an amount has been entered.
    let mistake = match &order {
        Err(mistake) if !field("amount").is_empty() => Some(mistake.sentence(view)),
        _ => None,
    };
    let body = html! {
        form #transfer .stack.roomy action={ "/bridges/" (view.bridge.name) } data-preview
            data-balance=[account.map(|it| plan::balance(view, it).to_string())] {
            input type="hidden" name="account" value=(field("account")) data-keep;
            (directions(view, origin))
            (holder(view, origin))
            label.field data-key="amount" {
                span { (t!(cx, "Amount in ", "数量，单位为 ")) (ui::name(&view.token.symbol)) }
                input name="amount" value=(field("amount")) inputmode="decimal" maxlength="100" autocomplete="off" required;
                small { (limits(view, origin)) }
            }
            label.field data-key="recipient" {
                span { (t!(cx, "Recipient on ", "收款地址，位于 ")) (ui::name(view.chain_name(origin.other()))) }
                input name="recipient" value=(field("recipient")) placeholder="0x…" maxlength="64" autocomplete="off" spellcheck="false";
                small {
                    (t!(cx, "Leave it empty to send to your own account.", "留空则转入您自己的账户。"))
                    @if view.chains[origin].has_allow_list { (t!(cx, " It must be on the allow-list.", "该地址必须在白名单中。")) }
                }
            }
            @if let Some(sentence) = plan::closure(view).or(mistake) {
                div #mistake { (ui::callout(Tone::Warning, ui::name(sentence), html! {})) }
            }
            button #send .button.primary.needs-wallet data-plan=[account.map(|it| plan::transfer(view, it).to_string())] {
                @match origin {
                    Side::Foreign => (t!(cx, "Deposit with the wallet", "用钱包存入")),
                    Side::Home => (t!(cx, "Withdraw with the wallet", "用钱包提取")),
                }
            }
            button.button.no-script { (t!(cx, "Show the command", "显示命令")) }
            div #progress role="status" data-keep data-words=(plan::words(cx.language)) {}
            div.stack.tight {
                p.muted.small.no-wallet { (t!(cx, "This browser has no wallet. A command does the same:", "此浏览器没有钱包。可以使用以下命令：")) }
                p.muted.small.needs-wallet { (t!(cx, "Or with a key in a file:", "或使用文件中的密钥：")) }
                (ui::command(cx, &command(view, origin, order.as_ref().ok())))
            }
        }
    };
    ui::card("form", t!(cx, "Send tokens", "发送代币"), body)
}

fn directions(view: View<'_>, chosen: Side) -> Markup {
    html! {
        fieldset {
            legend.unseen { (t!(view, "Direction", "方向")) }
            div.choices {
                @for side in Side::BOTH {
                    label data-key=(side.name()) {
                        input type="radio" name="direction" value=(verb(side)) checked[side == chosen];
                        span {
                            strong { (direction(view.language(), side)) }
                            small { (ui::name(view.chain_name(side))) " → " (ui::name(view.chain_name(side.other()))) }
                        }
                    }
                }
            }
        }
    }
}

/// Renders the connected wallet's account, or a button to connect one. The browser script fills in the balance, and a
/// choice of wallets if there are several.
fn holder(view: View<'_>, origin: Side) -> Markup {
    html! {
        div.holder.stack.tight.needs-wallet {
            label.field hidden data-keep { span { (t!(view, "Wallet", "钱包")) } select #wallets translate="no" {} }
            @if let Some(account) = view.account() {
                div #holder .spread { span.muted { (t!(view, "Your account", "您的账户")) } (view.address(origin, account)) }
                div.spread { span.muted { (t!(view, "Balance", "余额")) } bdi #balance .amount translate="no" data-keep { "…" } }
            } @else {
                div #stranger .spread {
                    span.muted { (t!(view, "No wallet is connected", "尚未连接钱包")) }
                    button #connect .button type="button" { (t!(view, "Connect", "连接")) }
                }
            }
        }
    }
}

fn limits(view: View<'_>, origin: Side) -> String {
    let limits = view.chains[origin].limits;
    let [least, most] = [limits.minimum, limits.maximum].map(|it| view.digits(it));
    let left = view.rest(view.chains[origin.other()].left_today);
    let mut text = t!(
        view,
        "From {least} to {most}. Left of the daily limit: {left}.",
        "单笔 {least} 至 {most}。今日剩余限额：{left}。"
    );
    if origin == Side::Home {
        let fee = amount::fee(view.token, view.chains.home.fee);
        text += &t!(view, " A fee of {fee} comes on top.", "另收手续费 {fee}。");
    }
    text
}

const fn verb(origin: Side) -> &'static str {
    match origin {
        Side::Foreign => "deposit",
        Side::Home => "withdraw",
    }
}

/// Returns the command line that is equivalent to the form. It is built only from parsed values, so that a form field
/// cannot inject anything into it.
fn command(view: View<'_>, origin: Side, order: Option<&Order>) -> String {
    let amount = order.map_or_else(
        || "AMOUNT".to_owned(),
        |it| amount::number(it.amount, view.token.decimals),
    );
    let to = order.and_then(|it| it.recipient).map(|it| format!(" --to {it}"));
    let verb = verb(origin);
    let name = &view.bridge.name;
    let program = view.cx.status.platform.program();
    let to = to.unwrap_or_default();
    format!("{program} bridge {verb} {amount} --bridge {name} --key FILE{to}")
}
