//! Access rules of single contracts and tables as subjects of votes (spec/governance.md 1).
//!
//! There can be any number of such rules, and a contract's managers change some of them without a vote. They are
//! therefore stored by the system contracts, which check each vote against them and apply a change that has passed. The
//! governance state holds only the open votes, and one counter for all rules.

use std::fmt;
use std::str::FromStr;

use althing_types::Address;

use crate::fisco_abi::{TABLE_NAME_BYTES, has_only_name_characters};

/// A statement about a contract or a table, which a vote makes true (*sets*) or false (*clears*).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AccessRule {
    /// The contract is frozen. The text form is `frozen/CONTRACT`.
    Frozen { contract: Address },
    /// The account is a manager of the contract. The text form is `manager/CONTRACT/ACCOUNT`.
    Manager { contract: Address, account: Address },
    /// The account is on the table's list of writers. The text form is `writer/TABLE/ACCOUNT`.
    Writer { table: TableName, account: Address },
}

/// A valid name of a user table or a system table, which is short and safe to print.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableName(String);

/// The reason why a text is not an [`AccessRule`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccessRuleError {
    #[error("an access rule is frozen/CONTRACT, manager/CONTRACT/ACCOUNT or writer/TABLE/ACCOUNT")]
    Form,
    #[error("the name of a table consists of at most {TABLE_NAME_BYTES} letters, digits, $, _ and @")]
    TableName,
}

impl AccessRule {
    /// Returns the rule that `contract` is frozen.
    pub const fn frozen(contract: Address) -> Self {
        Self::Frozen { contract }
    }

    /// Returns the rule that `account` is a manager of `contract`.
    pub const fn manager(contract: Address, account: Address) -> Self {
        Self::Manager { contract, account }
    }

    /// Returns the rule that `account` may write to `table`, or `None` if no table can have this name.
    pub fn writer(table: &str, account: Address) -> Option<Self> {
        let is_valid = table.len() <= TABLE_NAME_BYTES && has_only_name_characters(table.as_bytes());
        is_valid.then(|| Self::Writer {
            table: TableName(table.to_owned()),
            account,
        })
    }

    /// Returns the contract that the rule is about, or `None` if it is about a table.
    pub const fn contract(&self) -> Option<Address> {
        match self {
            Self::Frozen { contract } | Self::Manager { contract, .. } => Some(*contract),
            Self::Writer { .. } => None,
        }
    }
}

/// The text form is stored and hashed, so it must never change.
impl fmt::Display for AccessRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Frozen { contract } => write!(f, "frozen/{contract:#x}"),
            Self::Manager { contract, account } => write!(f, "manager/{contract:#x}/{account:#x}"),
            Self::Writer { table, account } => write!(f, "writer/{table}/{account:#x}"),
        }
    }
}

impl FromStr for AccessRule {
    type Err = AccessRuleError;

    fn from_str(text: &str) -> Result<Self, AccessRuleError> {
        let address = |text: &str| text.parse().map_err(|_| AccessRuleError::Form);
        match *text.splitn(3, '/').collect::<Vec<_>>() {
            ["frozen", contract] => Ok(Self::frozen(address(contract)?)),
            ["manager", contract, account] => Ok(Self::manager(address(contract)?, address(account)?)),
            ["writer", table, account] => Self::writer(table, address(account)?).ok_or(AccessRuleError::TableName),
            _ => Err(AccessRuleError::Form),
        }
    }
}

impl TableName {
    /// Returns the name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for TableName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
