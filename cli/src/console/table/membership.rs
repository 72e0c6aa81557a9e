//! Commands for membership and block limits.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, ResultFormat, RpcQuery, Section};
use crate::console::contract::Function;

const NODE: &[Parameter] = &[Parameter::new("nodeId", Kind::NodeId)];
const KEY: Parameter = Parameter::new("key", Kind::Key);
const VOTES: &str =
    "A vote of this agency. Enough votes carry it out, step by step and only while a quorum proves to live.";

const fn role(name: &'static str, function: Function, summary: &'static str) -> CommandSpec {
    CommandSpec::new(Section::Membership, name, NODE, Action::Send(function), summary).details(VOTES)
}

pub(super) const ROWS: &[CommandSpec] = &[
    role("addSealer", Function::AddSealer, "Votes for a node to seal"),
    role(
        "addObserver",
        Function::AddObserver,
        "Votes for a node to follow without sealing",
    ),
    role(
        "removeNode",
        Function::RemoveNode,
        "Votes for a node to leave the group",
    ),
    CommandSpec::new(
        Section::Configuration,
        "setSystemConfigByKey",
        &[KEY, Parameter::new("value", Kind::Setting)],
        Action::Send(Function::SetConfig),
        "Votes for a value of the system configuration",
    )
    .details("A vote of this agency. The value holds from the block after the one that passed it."),
    CommandSpec::new(
        Section::Configuration,
        "getSystemConfigByKey",
        &[KEY],
        Action::Query(RpcQuery {
            method: "getSystemConfigByKey",
            takes_group: true,
            shape: ResultFormat::Line,
        }),
        "The value that the next block is held to",
    ),
];
