//! The typed value of a parameter.

use althing_types::{Address, B256, GroupId, NodeId};
use serde_json::{Value, json};

use super::sql::Statement;

/// A parameter that was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Argument {
    /// A nodeID.
    Node(NodeId),
    /// An account or a contract.
    Address(Address),
    Hash(B256),
    Number(u64),
    Group(GroupId),
    /// Yes or no.
    Boolean(bool),
    /// A key, a value or a name.
    Text(String),
    /// A node that can be asked, by its name or its `IP:Port`.
    EndPoint(String),
    /// In place of an address: the contract that was deployed last.
    Latest,
    Sql(Box<Statement>),
}

impl Argument {
    /// As FISCO's RPC takes it.
    pub(crate) fn json(&self) -> Value {
        match self {
            Self::Node(node) => json!(node),
            Self::Address(address) => json!(address),
            Self::Hash(hash) => json!(hash),
            Self::Number(number) => json!(format!("{number:#x}")),
            Self::Group(group) => json!(group),
            Self::Boolean(boolean) => json!(boolean),
            Self::Text(text) | Self::EndPoint(text) => json!(text),
            Self::Latest | Self::Sql(_) => Value::Null,
        }
    }
}

/// The texts among the arguments.
pub(super) fn texts(arguments: &[Argument]) -> Vec<&str> {
    let texts = arguments.iter().filter_map(|argument| match argument {
        Argument::Text(text) => Some(text.as_str()),
        _ => None,
    });
    texts.collect()
}
