//! Formats the proposals that are open to a vote, in lines of at most 80 columns. Only a command to copy is longer.

use althing_governance::ChangeRequest;

use super::verification::{instructions, warning};
use crate::status::{Approval, ApprovalChange, NamespaceStatus, Platform};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{COLUMNS, field};

/// Formats each proposal that is open to a vote, and each offer, as a paragraph, with blank lines between them.
pub(super) fn text(status: &NamespaceStatus, paint: Painter) -> String {
    let approvals = status.approvals.iter();
    let blocks = approvals.map(|it| card(it, paint) + &progress(it, status.platform, paint));
    let offers = status.offers.iter();
    let offers = offers.map(|it| super::offer::card(it, status.platform, paint));
    blocks.chain(offers).collect::<Vec<_>>().join("\n")
}

/// Formats what a proposal would do: its id, its title, every change, and their effects and risks.
pub(crate) fn card(approval: &Approval, paint: Painter) -> String {
    let field = |label, text: &str| field(paint, label, text, COLUMNS);
    let id = paint.paint(Style::Strong, &approval.id.to_string());
    let mut text = format!("{id} in {}\n", approval.group);
    match (&approval.title, &approval.decision) {
        (Some(title), _) => text += &field("title", title),
        (None, Some(claimed)) if approval.newcomer.is_some() => {
            text += &field("title", &format!("{claimed} (unverified)"))
        }
        (None, _) => {}
    }
    for it in &approval.changes {
        let force = if it.force { ", by force" } else { "" };
        text += &field("change", &format!("{}{force}", change(it)));
    }
    if !approval.unverified.is_empty() && approval.newcomer.is_none() {
        text += &field("risk", &warning(&approval.unverified));
    }
    for effect in &approval.effects {
        text += &field("effect", effect);
    }
    if let Some(tolerance) = &approval.tolerance {
        text += &field("effect", &tolerance.to_string());
    }
    for risk in approval.risks.iter().chain(&approval.excess) {
        text += &field("risk", risk);
    }
    text
}

/// Formats the votes of a proposal, and what the user can do about it.
fn progress(approval: &Approval, platform: Platform, paint: Painter) -> String {
    let unwrapped = |label, text: &str| field(paint, label, text, usize::MAX);
    let field = |label, text: &str| field(paint, label, text, COLUMNS);
    let listed = |before: &str, names: &[String]| match names {
        [] => String::new(),
        names => format!("{before}{}", names.join(", ")),
    };
    let mut text = String::new();
    if let Some(agency) = &approval.asked_by {
        text += &field("asked", &format!("by {agency}"));
    }
    if approval.passed {
        text += &field(
            "votes",
            "it has passed without you, and your manifests do not have it yet",
        );
    } else {
        let Approval { votes, needed, .. } = approval;
        let voted = listed(" by ", &approval.voted);
        let missing = listed("; still to vote: ", &approval.missing);
        text += &field(
            "votes",
            &format!("{votes} of {needed}{voted} ({needed} needed to pass){missing}"),
        );
    }
    for sealer in &approval.awaited {
        text += &field("waits", &sealer.to_string());
    }
    let vote = format!("{} vote {}", platform.program(), approval.id);
    let more = approval.excess.as_ref().map_or("", |_| " --allow-more");
    if let Some(refusal) = &approval.refusal {
        text += &field("void", refusal);
    } else if let Some(agency) = &approval.newcomer {
        text += &field("verify", &format!("Call {agency}, and have it read out its phrase."));
        text += &unwrapped("do", &format!("{vote} --phrase \"PHRASE OF {agency}\"{more}"));
    } else if !approval.unverified.is_empty() {
        text += &field(
            "verify",
            &instructions(&approval.unverified, platform, approval.group_id),
        );
    } else if approval.passed {
        text += &unwrapped("do", &vote);
    } else if let Some(agency) = approval.may_vote.first() {
        text += &unwrapped("do", &format!("{vote} --as {agency}{more}"));
    }
    text
}

fn change(change: &ApprovalChange) -> String {
    let ApprovalChange { subject, from, to, .. } = change;
    if let Some(owner) = &change.owner {
        return format!("{subject} of {owner}: {} → {}", role(from), role(to));
    }
    match &change.request {
        Some(ChangeRequest::Weight(..)) => format!("the seat of {subject} in the committee: weight {from} → {to}"),
        // Without spaces, a long list would be wrapped in the middle of an entry.
        Some(ChangeRequest::Permission(..)) => {
            format!("{subject}: {} → {}", from.replace(',', ", "), to.replace(',', ", "))
        }
        Some(ChangeRequest::Threshold(_)) => format!("the threshold of the committee: {from}% → {to}%"),
        Some(ChangeRequest::Role(node, _)) if *subject == node.to_string() => {
            format!(
                "node {}… of an unknown owner: {} → {}",
                node.short(),
                role(from),
                role(to)
            )
        }
        Some(ChangeRequest::Role(..)) => format!("{subject}: {} → {}", role(from), role(to)),
        _ => format!("{subject}: {from} → {to}"),
    }
}

/// Explains the one role whose name does not explain itself.
fn role(name: &str) -> &str {
    if name == "Free" { "Free (not a member)" } else { name }
}
