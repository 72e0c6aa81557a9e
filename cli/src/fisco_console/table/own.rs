//! Commands that control the console itself.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, Section};

pub(super) const ROWS: &[CommandSpec] = &[
    CommandSpec::new(
        Section::Accounts,
        "getCurrentAccount",
        &[],
        Action::CurrentAccount,
        "The account that signs; --as, --key and loadAccount choose it",
    ),
    CommandSpec::new(
        Section::Accounts,
        "listAccount",
        &[],
        Action::Accounts,
        "The local agencies' accounts and the stored accounts",
    ),
    CommandSpec::new(
        Section::Accounts,
        "newAccount",
        &[Parameter::optional("file", Kind::KeyFile)],
        Action::NewAccount,
        "Creates an account and writes its key to a new file",
    )
    .details("Without a file, the key is stored beside the console's history. The console keeps signing with the current account."),
    CommandSpec::new(
        Section::Accounts,
        "loadAccount",
        &[Parameter::new("account", Kind::Signer)],
        Action::LoadAccount,
        "Signs with another account until the console ends",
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
