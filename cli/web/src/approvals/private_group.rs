//! The card of an offer to open a private group, and the form that accepts it with the code of the command `vote`.

use althing_cli::describe_error;
use althing_cli::members::{Acceptance, accept_offer};
use althing_cli::status::GroupOffer;
use althing_types::B256;
use axum::http::StatusCode;
use maud::{Markup, html};

use super::vote::{Voting, fetch_again, on_own_thread};
use super::{onwards, page};
use crate::address::Fields;
use crate::backend::Backend;
use crate::context::Context;
use crate::page::{Answer, Page};
use crate::ui::{self, Column, Table, Tone};
use crate::{t, tolerance};

/// Returns whether a local agency can accept `offer`, and has not done so.
pub(crate) const fn is_open(offer: &GroupOffer) -> bool {
    !offer.is_accepted && offer.obstacle.is_none()
}

pub(crate) fn href(offer: &GroupOffer) -> String {
    format!("/approvals/offers/{}", offer.id)
}

pub(crate) fn title(cx: &Context, offer: &GroupOffer) -> String {
    t!(
        cx,
        "Open the private group {group}",
        "创建私有群组 {group}",
        group = offer.group
    )
}

/// Renders an offer with everything that its id covers. With `has_button`, it links to the form that accepts it.
pub(super) fn card(cx: &Context, offer: &GroupOffer, has_button: bool) -> Markup {
    let id = offer.id.to_string();
    let facts = [
        (t!(cx, "Number", "编号"), html! { (offer.group_id) }),
        (t!(cx, "Block 0", "创世时间"), ui::time(cx, offer.timestamp)),
        (t!(cx, "Expires", "失效日期"), ui::date(cx, offer.expires)),
        (t!(cx, "Id", "标识"), html! { code.wrap { (id) } (ui::copy(cx, &id)) }),
    ];
    let rules = t!(
        cx,
        "It runs PBFT. Each founder has one seat, a change needs more than half of them, and nobody else may read, send or deploy.",
        "该群组使用 PBFT。每家创始机构各有一个席位，变更须过半数同意；其他任何人都不能读取、发送交易或部署合约。"
    );
    let faults = match offer.faults_tolerated {
        0 => t!(
            cx,
            "It makes no blocks while any sealer is down.",
            "任何一个共识节点停止，群组就会停止出块。"
        ),
        count => t!(cx, "Sealers that may fail: {count}.", "可容错的共识节点数：{count}。"),
    };
    let powers = offer.tolerance.iter().flat_map(|it| tolerance::describe(cx, it, &[]));
    let frozen = offer.founders.iter().flat_map(|founder| {
        founder.frozen_in.iter().map(|group| {
            let text = t!(
                cx,
                "{agency} may have been expelled from {group}: its governance account is frozen there.",
                "{agency} 可能已被 {group} 除名：其治理账户在该群组中已被冻结。",
                agency = founder.agency,
                group = group
            );
            (Tone::Bad, text)
        })
    });
    let sentences = frozen.chain([(Tone::Info, rules), (Tone::Info, faults)]).chain(powers);
    let body = html! {
        @if let Some(obstacle) = &offer.obstacle {
            (ui::callout(Tone::Bad, t!(cx, "This offer cannot be accepted", "无法接受该邀请"), html! { p { (ui::foreign(obstacle)) } }))
        }
        (founders(cx, offer))
        ul.consequences { @for (tone, text) in sentences { li { (ui::icon(tone)) span { (text) } } } }
        (ui::facts(facts))
        @if offer.is_accepted {
            p.muted.small { (t!(cx, "The group starts when all founders have accepted it. Until then, this command withdraws it:", "所有创始机构接受后群组即启动。在此之前可用以下命令撤回：")) }
            (command(cx, &format!("open-group {} --withdraw", offer.group)))
        } @else if is_open(offer) && cx.folder.is_none() {
            p.muted.small { (t!(cx, "This console cannot edit your manifests. This command does:", "此控制台不能修改您的清单。请使用以下命令：")) }
            (command(cx, &format!("vote {id}")))
        } @else if is_open(offer) && has_button {
            div.row { a.button.primary href=(href(offer)) { (t!(cx, "Accept", "接受")) } }
        }
    };
    let aside = ui::badge(Tone::Neutral, t!(cx, "Offer", "邀请"));
    ui::card_with(&format!("offer-{id}"), title(cx, offer), aside, body)
}

fn command(cx: &Context, words: &str) -> Markup {
    let folder = cx.folder.as_ref().and_then(|it| shlex::try_quote(it.to_str()?).ok());
    let words = format!("{words} -f {}", folder.as_deref().unwrap_or("DIR"));
    ui::command(cx, &cx.status.platform.command(&cx.status.namespace, &words))
}

fn founders(cx: &Context, offer: &GroupOffer) -> Table {
    let mut table = Table::new(vec![
        Column::text(t!(cx, "Founder", "创始机构")),
        Column::text(t!(cx, "Sealers", "共识节点")),
        Column::text(t!(cx, "Answer", "答复")),
    ]);
    for founder in &offer.founders {
        let agency = html! {
            span.strong { (ui::name(founder.agency.as_str())) }
            @if let Some(account) = founder.account { div.muted.small { code.wrap { (format!("{account:#x}")) } } }
        };
        let sealers = html! {
            @for (node, id) in &founder.sealers {
                div { (ui::name(node.as_str())) @if let Some(id) = id { " " code { (id.short()) "…" } } }
            }
        };
        let answer = if offer.accepted_by.contains(&founder.agency) {
            ui::badge(Tone::Good, t!(cx, "Accepted", "已接受"))
        } else {
            html! { span.muted { (t!(cx, "None seen", "尚未收到")) } }
        };
        table.row(&founder.agency, [agency, sealers, answer]);
    }
    table
}

/// Renders the page of one offer, with the form that accepts it if the user can.
pub(super) fn single(cx: &Context, id: B256) -> Page {
    let heading = t!(cx, "An offer", "邀请");
    let Some(offer) = cx.status.offers.iter().find(|it| it.id == id) else {
        let help = html! {
            p { (t!(cx, "Its group has started, or it has expired or was withdrawn.", "群组已启动，或邀请已过期、已被撤回。")) }
            (onwards(cx, None))
        };
        let empty = ui::empty(t!(cx, "This offer is not open", "该邀请已失效"), help);
        let card = ui::card("closed", html! { code { (ui::short(&id.to_string())) } }, empty);
        return page(cx, heading, card).status(StatusCode::NOT_FOUND);
    };
    let form = cx.folder.as_ref().filter(|_| is_open(offer)).map(|folder| {
        let body = html! {
            p.wrap { (t!(cx, "The console adds the Group to your manifests, and applies the whole folder: ", "控制台将把该群组加入您的清单，并应用整个目录：")) code { (folder.display()) } }
            form.stack.needs-script method="post" {
                div.choices {
                    label {
                        input type="checkbox" name="pause" value="yes" checked;
                        (t!(cx, "If the group tolerates no fault, let it pause briefly when one of our sealers restarts", "如果群组无法容错，允许其在我方共识节点重启时短暂停止出块"))
                    }
                }
                div.row {
                    button.button.primary { (t!(cx, "Accept", "接受")) }
                    a.button href="/approvals" { (t!(cx, "Cancel", "取消")) }
                }
            }
            p.muted.small { (t!(cx, "At the command line:", "等效的命令：")) }
            (command(cx, &format!("vote {id}")))
        };
        ui::card("confirm", t!(cx, "Accept this offer?", "接受该邀请？"), body)
    });
    let body = html! { div.split.level { (card(cx, offer, false)) @if let Some(form) = form { (form) } } };
    // The id in the URL covers all terms. Live updates are off so that they do not reset the form.
    page(cx, heading, body).still()
}

/// Accepts the offer `id`. Responds with 409 if it is no longer open, or if accepting fails.
pub(super) async fn post(
    cx: &Context,
    backend: &Backend,
    voting: &Voting,
    id: B256,
    fields: &Fields,
) -> anyhow::Result<Answer> {
    let turn = voting.turn().await;
    let cx = &fetch_again(cx, backend, voting).await?;
    let refuse = |why: Markup| {
        let notice = ui::callout(
            Tone::Bad,
            t!(cx, "The request failed", "请求失败"),
            html! { p { (why) } },
        );
        Ok(single(cx, id)
            .notice(notice)
            .status(StatusCode::CONFLICT)
            .still()
            .into())
    };
    let offer = cx.status.offers.iter().find(|it| it.id == id && is_open(it));
    let Some((offer, folder)) = offer.zip(cx.folder.clone()) else {
        return refuse(
            html! { (t!(cx, "Your page was out of date. This is the state now.", "您的页面已过时。以下是当前状态。")) },
        );
    };
    let how = Acceptance {
        no_pause: fields.get("pause").is_none(),
        waits: false,
    };
    let workspace = voting.open(folder).await;
    let accepted = offer.clone();
    let report = on_own_thread(turn, async move || accept_offer(&workspace?, &accepted, how).await).await;
    let report = match report {
        Ok(report) => report,
        Err(error) => return refuse(ui::foreign(describe_error(&error))),
    };
    let written = html! {
        p { (t!(cx, "It starts when all founders have.", "所有创始机构接受后即启动。")) }
        @for file in report.written() { p.wrap { (t!(cx, "Written, for Git: ", "已写入，请提交到 Git：")) code { (file.display()) } } }
    };
    let notice = ui::callout(
        Tone::Good,
        t!(cx, "You have accepted {group}", "您已接受 {group}", group = offer.group),
        written,
    );
    Ok(page(cx, title(cx, offer), onwards(cx, None))
        .notice(notice)
        .still()
        .into())
}

#[cfg(test)]
mod tests {
    use althing_cli::status::NamespaceStatus;
    use serde_json::json;

    use super::*;
    use crate::network::tests::observation;

    #[test]
    fn offer_has_a_button_only_with_a_folder_and_without_an_obstacle() {
        for (folder, obstacle, words) in [
            (Some("git"), None, "/approvals/offers/0x"),
            (None, None, "vote 0x"),
            (Some("git"), Some("the number is taken"), "the number is taken"),
        ] {
            let founders = ["a", "b"].map(|it| json!({"agency": it, "sealers": [format!("{it}-0")]}));
            let terms =
                json!({"group": "deal", "groupId": 700, "timestamp": "2026-06-01T12:00:00Z", "founders": founders});
            let offer = json!({"terms": terms, "genesisHash": B256::ZERO, "obstacle": obstacle});
            let status = json!({"object": {"agency": "b"}, "conditions": [], "facts": {"offers": [offer]}});
            let mut seen = observation(3);
            seen.statuses.push(serde_json::from_value(status).unwrap());
            let mut cx = Context::of(NamespaceStatus::of(&seen), "/approvals");
            cx.folder = folder.map(Into::into);
            let html = card(&cx, &cx.status.offers[0], true).0;
            assert!(html.contains(words) && html.contains("b-0"), "{html}");
            assert_eq!(html.contains("/approvals/offers/"), words.starts_with('/'), "{html}");
        }
    }
}
