//! Commands for the committee's seats, weights and threshold.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, Section};
use crate::fisco_console::contract::{Function, View};

const ACCOUNT: Parameter = Parameter::new("account", Kind::Account);
const VOTES: &str = "A vote of this agency. When it passes, all open votes of the group are void.";

const fn vote(
    name: &'static str,
    parameters: &'static [Parameter],
    function: Function,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec::new(Section::Governance, name, parameters, Action::Send(function), summary).details(VOTES)
}

const fn read(name: &'static str, parameters: &'static [Parameter], view: View, summary: &'static str) -> CommandSpec {
    CommandSpec::new(Section::Governance, name, parameters, Action::Read(view), summary)
}

pub(super) const ROWS: &[CommandSpec] = &[
    vote(
        "grantCommitteeMember",
        &[ACCOUNT],
        Function::GrantMember,
        "Votes to give an account a seat of weight 1",
    ),
    vote(
        "revokeCommitteeMember",
        &[ACCOUNT],
        Function::RevokeMember,
        "Votes to remove a seat",
    ),
    vote(
        "updateCommitteeMemberWeight",
        &[ACCOUNT, Parameter::new("weight", Kind::Weight)],
        Function::UpdateWeight,
        "Votes to change the weight of a seat",
    ),
    vote(
        "updateThreshold",
        &[Parameter::new("threshold", Kind::Percent)],
        Function::UpdateThreshold,
        "Votes to set the percentage of weight above which changes pass",
    ),
    read(
        "listCommitteeMembers",
        &[],
        View::Members,
        "The accounts that have a seat",
    ),
    read(
        "queryCommitteeMemberWeight",
        &[ACCOUNT],
        View::MemberWeight,
        "The weight of a seat",
    ),
    read(
        "queryThreshold",
        &[],
        View::Threshold,
        "The percentage above which changes pass",
    ),
    read(
        "queryVotesOfMember",
        &[ACCOUNT],
        View::VotesOfMember,
        "The open votes on an account's seat",
    ),
    read(
        "queryVotesOfThreshold",
        &[],
        View::VotesOfThreshold,
        "The open votes on the threshold",
    ),
];
