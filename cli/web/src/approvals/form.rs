//! The form with which the user confirms a vote, a withdrawal or an adoption, and the check of what it posts. This module
//! performs no I/O.

use althing_cli::phrase::InvalidPhrase;
use althing_cli::vote::Choice;
use althing_crds::v1alpha1::Approval as Policy;
use althing_planner::governance::needs_manual_vote;
use althing_planner::name::AgencyName;
use maud::{Markup, html};

use super::offer::{Offer, Open};
use crate::address::Fields;
use crate::context::Context;
use crate::ui::{self, Tone};
use crate::{t, words};

pub(super) fn confirmation(cx: &Context, open: &Open<'_>, offer: Offer<'_>) -> Markup {
    let name = open.name_to_type(cx, offer);
    let folder = cx.folder.as_ref().filter(|_| open.edits_manifests(offer));
    let body = html! {
        p.strong { (open.title) }
        p { (outlook(cx, open, offer)) }
        @if let Some(folder) = folder {
            p.wrap { (t!(cx, "The console edits your manifests accordingly, and applies the whole folder: ", "控制台将相应修改您的清单，并应用整个目录：")) code { (folder.display()) } }
        } @else if let Offer::Withdrawal(agency) = offer && is_voted_by_manifest(cx, open, agency) {
            (ui::callout(Tone::Warning, t!(cx, "The vote will come back", "该投票会被重新投出"), html! {
                p { (t!(cx, "{agency} automatically votes for every change that its manifests declare. Remove the entry from the Group's manifest first.", "{agency} 会为清单中声明的变更自动投票。请先从群组清单中删除该条目。")) }
            }))
        }
        form.stack.needs-script method="post" {
            input type="hidden" name="footing" value=(open.footing(cx, offer));
            @if let Some(agency) = open.phrase_of(offer) {
                label.field {
                    span { (t!(cx, "The phrase of {agency}", "{agency} 的校验码")) }
                    input name="phrase" required inputmode="numeric" autocomplete="off" spellcheck="false";
                    small { (t!(cx, "Call {agency}, and type the 35 digits that it reads out.", "请致电 {agency}，输入对方读出的 35 位数字。")) }
                }
            }
            @if open.needs_allowance(offer) {
                div.choices {
                    label { input type="checkbox" name="allow-more" value="yes" required; (t!(cx, "Let it have more nodes than we have, or a weight above 1", "同意其节点多于我方，或权重大于 1")) }
                }
            }
            @if let Some(name) = &name {
                label.field {
                    span { (t!(cx, "To confirm, type ", "请输入以下名称以确认：")) code { (name) } }
                    input name="name" required autocomplete="off" autocapitalize="none" spellcheck="false";
                }
            }
            div.row {
                button.button.danger[name.is_some()].primary[name.is_none()] { (offer.label(cx)) }
                a.button href="/approvals" { (t!(cx, "Cancel", "取消")) }
            }
        }
        p.muted.small {
            @if offer != Offer::Adoption {
                span.needs-script { (t!(cx, "This program signs it; the key never reaches the browser. ", "由本程序签名，密钥不会进入浏览器。")) }
            }
            span.no-script { (t!(cx, "This form needs JavaScript. ", "此表单需要启用脚本。")) }
            (t!(cx, "At the command line:", "等效的命令："))
        }
        (ui::command(cx, &open.command(cx, offer)))
    };
    let title = match offer {
        Offer::Vote(_) => t!(cx, "Approve this proposal?", "批准该提案？"),
        Offer::Withdrawal(_) => t!(cx, "Take the vote back?", "撤回投票？"),
        Offer::Adoption => t!(cx, "Update the manifests?", "更新清单？"),
    };
    ui::card("confirm", title, body)
}

/// Says what `offer` does to the proposal's votes.
fn outlook(cx: &Context, open: &Open<'_>, offer: Offer<'_>) -> String {
    let approval = open.approval;
    let agency = match offer {
        Offer::Vote(agency) => cx.status.agencies.iter().find(|it| it.name == *agency),
        Offer::Withdrawal(agency) => {
            return t!(
                cx,
                "The vote of {agency} will no longer count.",
                "{agency} 的投票将不再计入。"
            );
        }
        Offer::Adoption => {
            return t!(
                cx,
                "It has passed already, so no vote is sent.",
                "它已获通过，因此不会发送投票。"
            );
        }
    };
    let weight = agency
        .and_then(|it| it.seats.get(&approval.group_id))
        .copied()
        .unwrap_or(1);
    match approval.needed.saturating_sub(approval.votes + u64::from(weight)) {
        0 => t!(
            cx,
            "With this vote the proposal passes. It cannot be taken back then.",
            "此票投出后提案即获通过，之后无法撤回。"
        ),
        lacking => t!(
            cx,
            "After this vote, the proposal still needs {it}. You can take the vote back until it passes.",
            "此后还差 {it}。提案通过之前可以撤回投票。",
            it = words::count(cx.language, lacking, ["vote", "votes", "票"])
        ),
    }
}

/// Returns whether the operator or `althing up` casts the vote of `agency` automatically, because the manifests declare the
/// proposal.
fn is_voted_by_manifest(cx: &Context, open: &Open<'_>, agency: &AgencyName) -> bool {
    let agency = cx.status.manifests.as_ref().and_then(|it| it.agencies.get(agency));
    open.approval.declared
        && agency.is_some_and(|it| it.spec.approval != Some(Policy::Manual))
        && open.approval.proposal.as_ref().is_some_and(|it| !needs_manual_vote(it))
}

/// Returns the message for a form that no longer fits the proposal.
pub(super) fn outdated(cx: &Context) -> String {
    t!(
        cx,
        "Your page was out of date: the proposal, your vote on it or the group is no longer as it showed. This is the state now.",
        "您的页面已过时：该提案、您的投票或群组的状态已与页面所示不同。以下是当前状态。"
    )
}

/// Checks a posted `form`, and returns the action that the URL names with the options for `vote`.
///
/// # Errors
///
/// Returns the message for the user if the action is not possible, or if the form is outdated or incomplete.
pub(super) fn read<'a>(cx: &Context, open: &Open<'a>, form: &Fields) -> Result<(Offer<'a>, Choice), String> {
    let offer = open.offer_asked_for(cx);
    if offer.is_none() && open.has_unverifiable_keys() {
        return Err(t!(
            cx,
            "This proposal is for an unverified key. Verify it first, as described below.",
            "该提案涉及未经验证的密钥。请先按下方说明进行验证。"
        ));
    }
    let offer = offer.filter(|it| form.get("footing") == Some(&open.footing(cx, *it)));
    let offer = offer.ok_or_else(|| outdated(cx))?;
    let phrase = open
        .phrase_of(offer)
        .map(|_| form.get("phrase").unwrap_or_default().parse());
    let phrase = phrase.transpose().map_err(|error| match error {
        InvalidPhrase::Form(digits) => t!(
            cx,
            "The phrase of an agency has {digits} digits.",
            "机构的校验码为 {digits} 位数字。"
        ),
        InvalidPhrase::CheckDigits => t!(
            cx,
            "The phrase has a typing error. Have it read out again.",
            "校验码输入有误，请让对方再读一遍。"
        ),
    })?;
    let allow_more = form.get("allow-more").is_some();
    if open.needs_allowance(offer) && !allow_more {
        return Err(t!(
            cx,
            "The agency asks for more than an equal share. If you agree, tick the box.",
            "该机构要求的份额高于平等份额。如同意，请勾选复选框。"
        ));
    }
    if let Some(name) = open.name_to_type(cx, offer).filter(|it| form.get("name") != Some(it)) {
        return Err(t!(
            cx,
            "This proposal is dangerous. To approve it, type {name}.",
            "该提案风险较高。如要批准，请输入 {name}。"
        ));
    }
    let choice = Choice {
        agency: offer.agency().map(ToString::to_string),
        phrase,
        allow_more,
        withdraw: offer.is_withdrawal(),
        no_adopt: !open.edits_manifests(offer),
        ..Choice::default()
    };
    Ok((offer, choice))
}
