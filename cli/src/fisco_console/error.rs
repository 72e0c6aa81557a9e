//! The errors of console commands.

use althing_client::http;
use althing_client::jsonrpc::ErrorObject;
use althing_types::rpc_code::{NO_STATE, PRUNED, RESPONSE_TOO_LARGE, SYNCING};

use super::codes;
use super::contract::Function;
use super::escape::plain;
use super::parse::ParseError;
use crate::outcome::describe_error;
use crate::vote::Unverified;

/// Returns whether a JSON-RPC error object says that the node lacks a block or a state, which another member may have
/// (docs/reference/json-rpc.md, "History that a node lacks").
pub fn is_missing_history(error: &ErrorObject) -> bool {
    error.code == i64::from(PRUNED) || matches!(error.data.as_str(), Some(NO_STATE | SYNCING))
}

/// The reason why a console command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    /// The input could not be parsed as a command with valid arguments.
    #[error(transparent)]
    Parse(#[from] ParseError),
    /// A system contract, or one of the console's own checks, rejected the command with this FISCO error code.
    #[error("{}", codes::meaning(*.0))]
    Code(i64),
    /// The node answered with an error.
    #[error("{message}")]
    Node {
        code: i64,
        /// The text of the node's error.
        message: String,
    },
    /// The node lacks the block or the state. Another node may have it.
    #[error("{message}")]
    MissingHistory { code: i64, message: String },
    /// A contract call ran out of gas.
    #[error("{message}")]
    OutOfGas { message: String },
    /// The system contract that the command needs does not exist on this chain, or lacks the function.
    #[error(
        "{node} does not know {command}: the contract at {contract} has no such function on the chain of group {group}"
    )]
    Unsupported {
        node: String,
        command: &'static str,
        /// The address at which the contract was expected.
        contract: String,
        /// The id of the group whose chain was queried.
        group: u32,
    },
    /// Any other failure, which has a message but no error code.
    #[error("{}", describe_error(.0))]
    Other(#[from] anyhow::Error),
}

impl Refusal {
    /// Returns the message for a terminal. Only the instructions for verifying a key keep their line breaks,
    /// because other messages may quote a node or a contract.
    pub(super) fn printable(&self) -> String {
        match self {
            Self::Other(error) if error.is::<Unverified>() => self.to_string(),
            _ => plain(&self.to_string()),
        }
    }

    /// Returns whether a read failed because its result exceeds the gas limit, or a size limit of the node or the client.
    pub(super) fn is_too_large(&self) -> bool {
        match self {
            Self::OutOfGas { .. } => true,
            Self::Node { code, .. } => *code == i64::from(RESPONSE_TOO_LARGE),
            Self::Other(error) => matches!(error.downcast_ref(), Some(http::Error::TooLarge { .. })),
            _ => false,
        }
    }

    /// Creates the usage error for arguments that do not match a contract's ABI or a table's fields.
    pub(super) fn usage(error: anyhow::Error) -> Self {
        ParseError::Unfit(describe_error(&error)).into()
    }

    /// Rewrites a "permission denied" error to point to the console command `list`, which lists the permitted accounts,
    /// instead of to `listCommitteeMembers`. Other errors are returned unchanged.
    pub(super) fn listed_by(self, list: &str) -> Self {
        match self {
            Self::Code(code @ codes::DENIED) => {
                let message = format!("the account may not do that; {list} shows the accounts that may");
                Self::Node { code, message }
            }
            other => other,
        }
    }

    /// Rewrites a "permission denied" error of a `function` that only a contract's managers may call. Other errors are
    /// returned unchanged.
    pub(super) fn explained_for(self, function: Function) -> Self {
        let limit = match function {
            Function::GrantWrite => ", and only while its list of writers is not full",
            Function::RevokeWrite => "",
            _ => return self,
        };
        match self {
            Self::Code(code @ codes::DENIED) => {
                let message =
                    format!("only a manager of the contract can do that (see listContractStatusManager){limit}");
                Self::Node { code, message }
            }
            other => other,
        }
    }

    /// Returns the FISCO result code or JSON-RPC error code of this error, if it has one.
    pub(super) const fn code(&self) -> Option<i64> {
        match self {
            Self::Parse(parse_error) => parse_error.code(),
            Self::Code(code) | Self::Node { code, .. } | Self::MissingHistory { code, .. } => Some(*code),
            Self::OutOfGas { .. } | Self::Unsupported { .. } | Self::Other(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn a_result_is_too_large_by_its_cause_and_not_by_its_message() {
        let of_node = |code| Refusal::Node {
            code,
            message: "too big".to_owned(),
        };
        assert!(of_node(-32_008).is_too_large());
        assert!(!of_node(-32_000).is_too_large());
        let of_client = anyhow!(http::Error::TooLarge { limit: 1 }).context("ask a node");
        assert!(Refusal::from(of_client).is_too_large());
    }
}
