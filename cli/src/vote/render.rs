//! Formats the changes that are open to a vote for `approvals`, in lines of at most 80 columns.

use althing_governance::ChangeRequest;
use althing_planner::governance::short;

use super::verification::{instructions, warning};
use crate::status::{Approval, NamespaceStatus, Platform};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{COLUMNS, field};

/// The length of an account address in hex, including `0x`. If the subject of a change is longer, it is a nodeID and is
/// abbreviated.
const SUBJECT_LETTERS: usize = 42;

/// Formats each change that is open to a vote as a paragraph, with blank lines between them.
pub(super) fn text(status: &NamespaceStatus, paint: Painter) -> String {
    let blocks = status.approvals.iter().map(|it| block(it, status.platform, paint));
    blocks.collect::<Vec<_>>().join("\n")
}

fn block(approval: &Approval, platform: Platform, paint: Painter) -> String {
    let program = platform.program();
    let id = short(&approval.id);
    let field = |label, text: &str| field(paint, label, text, COLUMNS);
    let mut text = format!("{} in {}\n", paint.paint(Style::Strong, &id), approval.group);
    let force = if approval.force { ", by force" } else { "" };
    text += &field("change", &format!("{}{force}", change(approval)));
    if !approval.unverified.is_empty() {
        text += &field("risk", &warning(&approval.unverified));
    }
    if let Some(effect) = &approval.effect {
        text += &field("effect", approval.effect_text.as_deref().unwrap_or_default());
        if effect.lowers_tolerance() {
            text += &field("risk", "the group will tolerate fewer failed sealers afterwards");
        }
    }
    if let Some(tolerance) = &approval.tolerance {
        text += &field("effect", &tolerance.to_string());
    }
    let listed = |before: &str, names: &[String]| match names {
        [] => String::new(),
        names => format!("{before}{}", names.join(", ")),
    };
    text += &field("asked", &listed("by ", &approval.asked_by));
    let voted = listed(" by ", &approval.voted);
    let missing = listed("; still to vote: ", &approval.missing);
    text += &field(
        "votes",
        &format!(
            "{} of {}{voted} ({1} needed to pass){missing}",
            approval.votes, approval.needed
        ),
    );
    for sealer in &approval.awaited {
        text += &field("waits", &sealer.to_string());
    }
    if !approval.unverified.is_empty() {
        text += &field(
            "verify",
            &instructions(&approval.unverified, platform, approval.group_id),
        );
    } else if let Some(agency) = approval.may_vote.first() {
        text += &field("do", &format!("{program} vote {id} --as {agency}"));
    }
    text
}

fn change(approval: &Approval) -> String {
    let Approval { subject, from, to, .. } = approval;
    if let Some(owner) = &approval.owner {
        return format!("{subject} of {owner}: {} → {}", role(from), role(to));
    }
    match approval.ballot.as_ref().map(|ballot| &ballot.request) {
        Some(ChangeRequest::Weight(..)) => format!("the seat of {subject} in the committee: weight {from} → {to}"),
        Some(ChangeRequest::Threshold(_)) => format!("the threshold of the committee: {from}% → {to}%"),
        Some(ChangeRequest::Role(node, _)) if subject.len() > SUBJECT_LETTERS => {
            format!("node {}…: {} → {}", node.short(), role(from), role(to))
        }
        Some(ChangeRequest::Role(..)) => format!("{subject}: {} → {}", role(from), role(to)),
        _ => format!("{subject}: {from} → {to}"),
    }
}

/// Explains the one role whose name does not explain itself.
fn role(name: &str) -> &str {
    if name == "Free" { "Free (not a member)" } else { name }
}
