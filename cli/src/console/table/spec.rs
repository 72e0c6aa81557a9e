//! The type of a row of the table.

use super::parameter::{Arity, Parameter};
use crate::console::contract::{Function, View};

/// Parsing, completion and help of a command follow from this.
#[derive(Clone, Copy, Debug)]
pub(in crate::console) struct CommandSpec {
    /// As it is typed.
    pub name: &'static str,
    /// Other ways to type it.
    pub aliases: &'static [&'static str],
    /// Under which heading `help` lists it.
    pub section: Section,
    /// In positional order.
    pub parameters: &'static [Parameter],
    /// One line for `help`.
    pub summary: &'static str,
    /// Additional help text; may be empty.
    pub details: &'static str,
    /// How it is carried out.
    pub action: Action,
}

/// The headings of `help`, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::console) enum Section {
    /// Queries of nodes and ledgers.
    Chain,
    /// Users' contracts and their names.
    Contracts,
    /// SQL.
    Tables,
    /// Sealers and observers.
    Membership,
    /// Which groups a node runs.
    Groups,
    /// Block limits.
    Configuration,
    /// The committee.
    Governance,
    Permissions,
    /// Freezing and unfreezing of contracts and accounts.
    LifeCycle,
    /// The signing account.
    Accounts,
    /// The console itself.
    Console,
}

impl Section {
    /// All of them.
    pub(in crate::console) const ALL: [Self; 11] = [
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

    /// The heading.
    pub(in crate::console) const fn title(self) -> &'static str {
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

/// How a command is carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console) enum Action {
    /// A node is asked over RPC.
    Query(RpcQuery),
    /// An administrative method that changes or queries one group of a node.
    Group(&'static str),
    /// An account's transaction calls a contract of the ledger.
    Send(Function),
    /// A contract of the ledger is read.
    Read(View),
    /// A user's contract is deployed, called or named.
    Contract(ContractAction),
    /// One of the permissions read, send and deploy is shown or changed.
    Permission(PermissionAction),
    /// The line is an SQL statement.
    Sql,
    /// The calls of a transaction are shown.
    Trace,
    /// The nodes that can be named as endPoint.
    Connections,
    /// The edition of the cryptography.
    CryptoType,
    /// The account that signs.
    CurrentAccount,
    /// All accounts that can sign.
    Accounts,
    /// Writes a new key file.
    NewAccount,
    /// Changes the account that signs.
    LoadAccount,
    /// Switches to another group.
    Switch,
    /// Explains.
    Help,
    /// Ends the console.
    Quit,
}

/// The commands about users' contracts. The last four use the name service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console) enum ContractAction {
    Deploy,
    Call,
    ListAbi,
    DeployNamed,
    CallNamed,
    Register,
    Query,
}

/// The commands about permissions. The last three concern an administrator's list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console) enum PermissionAction {
    List,
    Grant,
    Revoke,
    AddAccounts,
    RemoveAccounts,
    ListAccounts,
}

/// A method of a node's RPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console) struct RpcQuery {
    /// Its name.
    pub method: &'static str,
    /// Whether the group is its first parameter.
    pub takes_group: bool,
    /// How its result is shown.
    pub shape: ResultFormat,
}

/// How a result is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console) enum ResultFormat {
    /// As JSON.
    Json,
    /// A text or a short list on one line.
    Line,
    /// A quantity, as a decimal number.
    Number,
    /// The totals of a ledger, as decimal numbers.
    Totals,
    /// As JSON; this text replaces null and empty code.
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

    /// How it is typed.
    pub(in crate::console) fn usage(&self) -> String {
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
