//! The Approvals pages, which show one card for each proposal and let the user adopt it and vote on it.
//!
//! ```text
//! list ─▶ confirmation form (?as=AGENCY&do=approve) ─▶ POST ─▶ check against a fresh status ─▶ the code of `vote`
//! ```
//!
//! `offer` determines what the user can do, `card` renders a proposal with its `consequences`, `form` asks for the
//! confirmation and checks it, and `vote` carries it out. `private_group` does all of this for the offers of private groups.

mod card;
mod consequences;
mod form;
mod offer;
pub(crate) mod private_group;
#[cfg(test)]
mod tests;
mod vote;

use althing_cli::status::{Approval, GroupState};
use althing_governance::{BlockedReason, ChangeRequest, PendingChange, ProposalId};
use althing_planner::governance::Majority;
use axum::http::StatusCode;
use maud::{Markup, html};

pub(crate) use vote::{Voting, post};

use crate::context::Context;
use crate::page::{Answer, Page, Section};
use crate::ui::{self, Tone};
use crate::{change, findings, t};
use offer::Open;

/// The maximum number of proposals on one page of the list. It is low because each has a row for every
/// committee member.
const CARDS_MAX: usize = 12;

pub(crate) fn route(cx: &Context) -> Answer {
    match cx.path()[..] {
        ["approvals"] => list(cx).into(),
        ["approvals", "offers", id] => id
            .parse()
            .map_or(Answer::NotFound, |id| private_group::single(cx, id).into()),
        ["approvals", id] => id.parse().map_or(Answer::NotFound, |id| single(cx, id).into()),
        _ => Answer::NotFound,
    }
}

/// Returns whether a local agency has yet to vote for an acceptable proposal, or to adopt a decision that has passed.
pub(crate) const fn waits_for_user(approval: &Approval) -> bool {
    approval.passed || (!approval.may_vote.is_empty() && approval.refusal.is_none())
}

fn list(cx: &Context) -> Page {
    let all = &cx.status.approvals;
    let from = cx
        .address
        .query
        .parsed("from")
        .unwrap_or(0)
        .min(all.len().saturating_sub(1));
    let link = |from: usize| cx.address.with("from", Some(&from.to_string()));
    let previous = (from > 0).then(|| link(from.saturating_sub(CARDS_MAX)));
    let next = (from + CARDS_MAX < all.len()).then(|| link(from + CARDS_MAX));
    let shown = all.iter().skip(from).take(CARDS_MAX);
    let body = html! {
        div.split.level {
            div.stack {
                @if let Some(hidden) = findings::hidden_votes(cx) { (hidden) }
                @for open in shown.filter_map(|it: &Approval| Open::of(cx, it)) { (card::card(cx, &open, true)) }
                (ui::pager(cx, previous, next))
                @for offer in cx.status.offers.iter().take(ui::ROWS_MAX) { (private_group::card(cx, offer, true)) }
                (under_way(cx))
                @if all.is_empty() && cx.status.offers.is_empty() { (nothing(cx)) }
            }
            (committees(cx))
        }
    };
    let lead = t!(
        cx,
        "Proposals that wait for a committee. There is no vote against: not voting is a no.",
        "等待委员会表决的提案。没有反对票：不投票即为不同意。"
    );
    Page::new(Section::Approvals, t!(cx, "Approvals", "审批"), body).lead(lead)
}

fn nothing(cx: &Context) -> Markup {
    let is_unknown = |group: &&GroupState| group.chain.is_none();
    let unknown: Vec<_> = cx
        .status
        .groups
        .iter()
        .filter(is_unknown)
        .map(GroupState::label)
        .collect();
    let help = html! {
        p {
            (t!(
                cx,
                "A proposal appears here when a manifest declares it, or when an agency votes for it. These commands lead to one:",
                "当清单声明了提案，或有机构为其投票时，它会显示在这里。以下命令可用于发起提案："
            ))
        }
        @for words in ["invite AGENCY", "expel AGENCY", "leave", "open-group NAME --with AGENCY"] {
            (ui::command(cx, &format!("{} {words}", cx.status.platform.program())))
        }
        @if !unknown.is_empty() {
            p { (t!(cx, "The votes of {it} cannot be read now.", "目前无法读取 {it} 的投票。", it = cx.language.list(&unknown))) }
        }
    };
    let empty = ui::empty(
        t!(cx, "No proposal is known to wait for a vote", "没有已知的待表决提案"),
        help,
    );
    ui::card("open", t!(cx, "Open proposals", "未决提案"), empty)
}

/// Renders the card of membership changes that have passed their vote but are not fully applied yet, with what each is
/// waiting for.
fn under_way(cx: &Context) -> Markup {
    let pending = |group: &GroupState| group.chain.as_ref().map(|it| it.governance.pending(it.now));
    let groups = cx.status.groups.iter();
    let all = groups.flat_map(|group| pending(group).into_iter().flatten().map(move |it| (group, it)));
    let all: Vec<_> = all.take(ui::ROWS_MAX).collect();
    let list = html! {
        ul.list {
            @for (group, it) in &all {
                li data-key={ (it.id) "-" (it.node) } {
                    div.spread {
                        strong { (change::title(cx, &ChangeRequest::Role(it.node, it.to))) }
                        (ui::badge(Tone::Neutral, ui::name(group.label())))
                    }
                    p.muted { (obstacle(cx, it)) }
                }
            }
        }
    };
    html! { @if !all.is_empty() { (ui::card("under-way", t!(cx, "Approved, and being carried out", "已通过，正在执行"), list)) } }
}

fn obstacle(cx: &Context, pending: &PendingChange) -> String {
    match pending.blocked_by {
        Some(BlockedReason::NotLive(node)) => t!(
            cx,
            "It waits until {node} runs the group, has caught up and has sent a liveness attestation.",
            "等待 {node} 运行该群组、完成同步并证明在线。",
            node = cx.status.node_label(&node)
        ),
        Some(BlockedReason::Quorum { live, needed }) => t!(
            cx,
            "It waits for liveness attestations: {live} of the {needed} that are needed are there.",
            "等待在线证明：需要 {needed} 个，已有 {live} 个。"
        ),
        Some(BlockedReason::LastSealer) => t!(
            cx,
            "It waits, because no sealer would remain.",
            "执行后将没有共识节点，因此暂缓。"
        ),
        Some(BlockedReason::SealersAlreadyChanged) | None => t!(cx, "Its next step follows.", "即将执行下一步。"),
    }
}

fn committees(cx: &Context) -> Markup {
    let committee = |group: &GroupState| {
        let Some(state) = group.chain.as_ref().map(|it| &it.governance) else {
            return html! { p.muted { (t!(cx, "Its committee cannot be read now.", "目前无法读取其委员会。")) } };
        };
        if state.seats().is_empty() {
            return html! { p.muted { (t!(cx, "No committee: one vote of any account decides.", "没有委员会：任何账户的一票即可决定。")) } };
        }
        let mut seats: Vec<_> = state
            .seats()
            .iter()
            .map(|(it, weight)| (change::account(cx, it), *weight))
            .collect();
        seats.sort();
        let Majority { needed, all } = consequences::majority(state);
        html! {
            div.row {
                @for (name, weight) in &seats {
                    (ui::badge(Tone::Neutral, html! { (ui::name(name)) @if *weight != 1 { " × " (weight) } }))
                }
            }
            p.muted.small { (t!(cx, "A proposal needs {needed} of {all} votes.", "提案需要 {all} 票中的 {needed} 票。")) }
        }
    };
    let list = html! {
        ul.list {
            @for group in cx.status.groups.iter().take(ui::ROWS_MAX) {
                li.stack.tight {
                    div.spread {
                        h3 { (ui::name(group.label())) }
                        a.small href={ "/history?group=" (group.id) } { (t!(cx, "History", "历史")) }
                    }
                    (committee(group))
                }
            }
        }
    };
    ui::card("committees", t!(cx, "Committees", "委员会"), list)
}

/// Renders the page of one proposal. If the URL requests an action that the user can take, the page
/// includes the confirmation form.
fn single(cx: &Context, id: ProposalId) -> Page {
    let Some(open) = Open::find(cx, id) else {
        let help = html! {
            p { (t!(cx, "It has passed, expired or was taken back, or another proposal has made it void.", "它已通过、已过期、已被撤回，或因其他提案而作废。")) }
            (onwards(cx, None))
        };
        let empty = ui::empty(t!(cx, "This proposal is not open", "该提案不在表决中"), help);
        let card = ui::card("closed", html! { code { (ui::short(&id.to_string())) } }, empty);
        return page(cx, t!(cx, "Proposal", "提案"), card).status(StatusCode::NOT_FOUND);
    };
    let offer = open.offer_asked_for(cx);
    let body = html! {
        div.split.level {
            (card::card(cx, &open, offer.is_none()))
            @if let Some(offer) = offer { (form::confirmation(cx, &open, offer)) }
            (card::identity(cx, &open))
        }
    };
    let page = page(cx, page_title(cx, &open), body);
    // Disable live updates, so that the confirmation form cannot change after the user has read it.
    if offer.is_some() { page.still() } else { page }
}

fn page_title(cx: &Context, open: &Open<'_>) -> String {
    t!(
        cx,
        "A proposal in {group}",
        "{group} 的提案",
        group = open.approval.group
    )
}

fn page(cx: &Context, title: String, body: Markup) -> Page {
    Page::new(Section::Approvals, title, body).under(t!(cx, "Approvals", "审批"), "/approvals")
}

fn onwards(cx: &Context, group: Option<&GroupState>) -> Markup {
    let history = group.map_or_else(|| "/history".to_owned(), |it| format!("/history?group={}", it.id));
    html! {
        div.row {
            a.button href="/approvals" { (t!(cx, "All open proposals", "全部未决提案")) }
            a.button href=(history) { (t!(cx, "History", "历史")) }
            @if let Some(group) = group {
                a.button href={ "/network/groups/" (group.id) } { (t!(cx, "The group", "查看群组")) }
            }
        }
    }
}
