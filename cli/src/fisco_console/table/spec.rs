//! The types with which the command table defines a console command.

use super::parameter::{Arity, Parameter};
use crate::fisco_console::contract::{Function, View};

/// The definition of a console command, which drives its parsing, tab completion, help and execution.
#[derive(Clone, Copy, Debug)]
pub(in crate::fisco_console) struct CommandSpec {
    /// The name that the user types to run the command.
    pub name: &'static str,
    /// Alternative names for the command, such as `q` for `quit`.
    pub aliases: &'static [&'static str],
    /// The heading under which `help` lists the command.
    pub section: Section,
    /// The command's parameters, in positional order.
    pub parameters: &'static [Parameter],
    /// A one-line description of the command, shown by `help`.
    pub summary: &'static str,
    /// Additional help text; may be empty.
    pub details: &'static str,
    /// The operation that the session performs for this command.
    pub action: Action,
}

/// The headings under which `help` groups the commands, in display order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::fisco_console) enum Section {
    /// Commands that query nodes and ledgers.
    Chain,
    /// Commands that deploy and call contracts, or use the contract name service.
    Contracts,
    /// SQL statements on tables.
    Tables,
    /// Commands that add and remove a group's sealers and observers.
    Membership,
    /// Commands that control which groups a node runs.
    Groups,
    /// Commands for the group's system configuration, such as block limits.
    Configuration,
    /// Commands for the governance committee's members, weights and threshold.
    Governance,
    Permissions,
    /// Commands that freeze and unfreeze contracts and accounts.
    LifeCycle,
    /// Commands that create and select the account that signs transactions.
    Accounts,
    /// Commands that control the console itself, such as `help` and `quit`.
    Console,
}

impl Section {
    /// All categories of console commands, in the order in which `help` prints them.
    pub(in crate::fisco_console) const ALL: [Self; 11] = [
        Self::Chain,
        Self::Contracts,
        Self::Tables,
        Self::Membership,
        Self::Groups,
        Self::Configuration,
        Self::Governance,
        Self::Permissions,
        Self::LifeCycle,
        Self::Accounts,
        Self::Console,
    ];

    /// Returns the heading that `help` prints for this category of commands.
    pub(in crate::fisco_console) const fn title(self) -> &'static str {
        match self {
            Self::Chain => "Chain and nodes",
            Self::Contracts => "Contracts and their names",
            Self::Tables => "Tables",
            Self::Membership => "Membership of the group",
            Self::Groups => "Groups of one node",
            Self::Configuration => "System configuration",
            Self::Governance => "Committee",
            Self::Permissions => "Permissions",
            Self::LifeCycle => "Freezing of contracts and accounts",
            Self::Accounts => "Signing accounts",
            Self::Console => "Console",
        }
    }
}

/// The operation that the session performs to execute a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fisco_console) enum Action {
    /// Sends a JSON-RPC query to a node.
    Query(RpcQuery),
    /// Calls the named administrative JSON-RPC method, which changes or queries one group on one node.
    Group(&'static str),
    /// Sends a transaction that calls a system contract.
    Send(Function),
    /// Makes a read-only call of a system contract.
    Read(View),
    /// Deploys, calls, registers or looks up a user's contract.
    Contract(ContractAction),
    /// Shows or changes the `read`, `send` or `deploy` permission.
    Permission(PermissionAction),
    /// Executes the line as an SQL statement.
    Sql,
    /// Shows the tree of calls that a transaction made.
    Trace,
    /// Lists the running nodes that can be given as an `endPoint` argument.
    Connections,
    /// Shows whether the consortium uses standard (ECDSA) or SM cryptography.
    CryptoType,
    /// Shows the account that currently signs transactions.
    CurrentAccount,
    /// Lists the accounts that are available for signing.
    Accounts,
    /// Generates an account and writes its key to a new file.
    NewAccount,
    /// Changes the account that signs.
    LoadAccount,
    /// Switches to another group.
    Switch,
    /// Lists the commands, or prints the help of one command.
    Help,
    /// Ends the console.
    Quit,
}

/// An operation on a user's contract. `DeployNamed`, `CallNamed`, `Register` and `Query` use the contract name service
/// (CNS).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fisco_console) enum ContractAction {
    Deploy,
    Call,
    ListAbi,
    DeployNamed,
    CallNamed,
    Register,
    Query,
}

/// An operation on a group's permissions. `Grant` and `Revoke` are committee votes. The variants ending in `Accounts`
/// work on the list of accounts that an administrator maintains without votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fisco_console) enum PermissionAction {
    List,
    AddAccounts,
    RemoveAccounts,
    ListAccounts,
}

/// The JSON-RPC method behind a query command, and the format of its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fisco_console) struct RpcQuery {
    /// The name of the JSON-RPC method.
    pub method: &'static str,
    /// Whether the method takes the current group's id as its first parameter.
    pub takes_group: bool,
    /// The format in which the method's result is printed.
    pub shape: ResultFormat,
}

/// The format in which the result of a JSON-RPC query is printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::fisco_console) enum ResultFormat {
    /// Prints the result as indented JSON.
    Json,
    /// Prints a string or a short list on one line.
    Line,
    /// Prints a hex quantity as a decimal number.
    Number,
    /// Prints the counters of `getTotalTransactionCount` as decimal numbers.
    Totals,
    /// Prints the result, or the given message if the result is null or `0x`.
    OrNothing(&'static str),
}

impl CommandSpec {
    pub(super) const fn new(
        section: Section,
        name: &'static str,
        parameters: &'static [Parameter],
        action: Action,
        summary: &'static str,
    ) -> Self {
        Self {
            name,
            aliases: &[],
            section,
            parameters,
            summary,
            details: "",
            action,
        }
    }

    pub(super) const fn with_aliases(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(super) const fn details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    /// Returns the command's usage line: its name followed by its parameters, with optional ones in brackets.
    pub(in crate::fisco_console) fn usage(&self) -> String {
        let mut text = self.name.to_owned();
        for parameter in self.parameters {
            let name = parameter.name;
            text += &match parameter.arity {
                Arity::One => format!(" {name}"),
                Arity::Optional => format!(" [{name}]"),
                Arity::Several => format!(" {name} ..."),
                Arity::Any => format!(" [{name} ...]"),
            };
        }
        text
    }
}
