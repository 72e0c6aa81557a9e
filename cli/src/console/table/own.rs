//! Commands that control the console itself.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, Section};

pub(super) const ROWS: &[CommandSpec] = &[
    CommandSpec::new(
        Section::Accounts,
        "getCurrentAccount",
        &[],
        Action::CurrentAccount,
        "The governance account that signs; --as chooses it",
    ),
    CommandSpec::new(
        Section::Accounts,
        "listAccount",
        &[],
        Action::Accounts,
        "The agencies whose governance key is here",
    ),
    CommandSpec::new(
        Section::Console,
        "switch",
        &[Parameter::new("groupId", Kind::Group)],
        Action::Switch,
        "Switches to another group",
    )
    .with_aliases(&["s"]),
    CommandSpec::new(
        Section::Console,
        "help",
        &[Parameter::optional("command", Kind::Command)],
        Action::Help,
        "Lists the commands, or explains one",
    )
    .with_aliases(&["h"]),
    CommandSpec::new(Section::Console, "quit", &[], Action::Quit, "Ends the console").with_aliases(&["q", "exit"]),
];
