//! Defines the commands that create, start, stop and remove groups. Each command acts on a single node.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, Section};

const END_POINT: Parameter = Parameter::new("endPoint", Kind::EndPoint);
const ONE: &[Parameter] = &[END_POINT, Parameter::optional("groupId", Kind::Group)];
const CURRENT: &str = "groupId defaults to the current group.";

const fn change(name: &'static str, summary: &'static str) -> CommandSpec {
    CommandSpec::new(Section::Groups, name, ONE, Action::Group(name), summary).details(CURRENT)
}

pub(super) const ROWS: &[CommandSpec] = &[
    CommandSpec::new(
        Section::Groups,
        "generateGroup",
        &[
            END_POINT,
            Parameter::new("groupId", Kind::Group),
            Parameter::new("timestamp", Kind::Timestamp),
            Parameter::several("sealer", Kind::NodeId),
        ],
        Action::Group("generateGroup"),
        "Creates the files of a group on a node; startGroup starts it",
    )
    .details("The same timestamp and sealers create the same group on every node. It has no committee."),
    change("startGroup", "Starts a new or stopped group"),
    change("stopGroup", "Stops a group on a node; it stays stopped after a restart"),
    change(
        "removeGroup",
        "Marks a stopped group as removed; its files and data are kept",
    ),
    change("recoverGroup", "Undoes removeGroup; the group stays stopped"),
    change("queryGroupStatus", "Whether a group runs on a node"),
];
