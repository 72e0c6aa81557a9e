//! The parsed arguments of console commands.

use althing_types::{Address, B256, GroupId, NodeId};
use serde_json::{Value, json};

use super::sql::Statement;

/// One parsed argument of a console command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Argument {
    /// A node's identifier (nodeID), which is its public key.
    Node(NodeId),
    /// The address of an account or a contract.
    Address(Address),
    Hash(B256),
    Number(u64),
    Group(GroupId),
    /// A flag, given as `true` or `false`.
    Boolean(bool),
    /// Free text, such as a configuration key, a value or a name.
    Text(String),
    /// The node to send a request to, given by its name or its `IP:Port`.
    EndPoint(String),
    /// The keyword `latest`, which stands for the address of the most recently deployed contract.
    Latest,
    Sql(Box<Statement>),
}

impl Argument {
    /// Converts the argument to a parameter of FISCO's JSON-RPC, with numbers in hex. `Latest` and `Sql` have no such
    /// form and become null.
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

/// Returns the values of all `Argument::Text` arguments, in order.
pub(super) fn texts(arguments: &[Argument]) -> Vec<&str> {
    let texts = arguments.iter().filter_map(|argument| match argument {
        Argument::Text(text) => Some(text.as_str()),
        _ => None,
    });
    texts.collect()
}
