//! Defines the commands that change a group's members, and that read and change its system configuration.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, ResultFormat, RpcQuery, Section};
use crate::fisco_console::contract::Function;

const NODE: &[Parameter] = &[Parameter::new("nodeId", Kind::NodeId)];
const KEY: Parameter = Parameter::new("key", Kind::Key);
const VOTES: &str = "A vote of this agency. Once passed, the change is applied in steps that each need a live quorum.";

const fn role(name: &'static str, function: Function, summary: &'static str) -> CommandSpec {
    CommandSpec::new(Section::Membership, name, NODE, Action::Send(function), summary).details(VOTES)
}

pub(super) const ROWS: &[CommandSpec] = &[
    role("addSealer", Function::AddSealer, "Votes to make a node a sealer"),
    role("addObserver", Function::AddObserver, "Votes to make a node an observer"),
    role(
        "removeNode",
        Function::RemoveNode,
        "Votes to remove a node from the group",
    ),
    CommandSpec::new(
        Section::Configuration,
        "setSystemConfigByKey",
        &[KEY, Parameter::new("value", Kind::Setting)],
        Action::Send(Function::SetConfig),
        "Votes to set a value of the system configuration",
    )
    .details("A vote of this agency. The value applies from the block after the one that passed it."),
    CommandSpec::new(
        Section::Configuration,
        "getSystemConfigByKey",
        &[KEY],
        Action::Query(RpcQuery {
            method: "getSystemConfigByKey",
            takes_group: true,
            shape: ResultFormat::Line,
        }),
        "The value that applies to the next block",
    ),
];
