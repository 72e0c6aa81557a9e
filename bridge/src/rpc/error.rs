//! Errors of JSON-RPC requests. They never include a URL, because it may contain an API key.

use alloy_primitives::{Address, B256, Bytes, U64};
use alloy_sol_types::{Revert, SolError};
use althing_client::jsonrpc::ErrorObject;
use althing_types::rpc_code::{LIMIT_EXCEEDED, PRUNED, REVERTED};
use serde::Deserialize;

const TEXT_CHARACTERS_MAX: usize = 400;

/// The failure of a JSON-RPC request, contract call or transaction.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The endpoint did not answer in time, or its response was not JSON-RPC.
    #[error("{endpoint} gives no answer: {why}")]
    Unreachable { endpoint: String, why: String },
    #[error("{endpoint} serves the chain {found} instead of {expected}")]
    WrongChain {
        endpoint: String,
        found: u64,
        expected: u64,
    },
    #[error("the answer of {endpoint} is too long")]
    TooLong { endpoint: String },
    /// The endpoint returned a JSON-RPC error other than a contract revert.
    #[error("{endpoint} refuses: {message}")]
    Refused {
        endpoint: String,
        code: i64,
        message: String,
    },
    /// The node has pruned the requested blocks. `oldest` is the first block that it has.
    #[error("{endpoint} has no blocks before {oldest}")]
    Pruned { endpoint: String, oldest: u64 },
    #[error("no answer has a majority of the endpoints; if this lasts, replace the one that is wrong, or add a third")]
    Disagreement,
    /// The endpoint lacks a block, or has replaced it while it was read.
    #[error("the blocks have changed while they were read")]
    Moved,
    /// The result does not have the type expected for the method.
    #[error("the result of {method} is malformed")]
    Malformed { method: String },
    /// The contract call reverted, with the given reason.
    #[error("{0}")]
    Reverted(String),
    #[error("{contract} has no function {function}")]
    OtherContract { contract: Address, function: &'static str },
    #[error("transaction {0} is in a block, but has failed")]
    Failed(B256),
    #[error("{0} still waits for a block; try again later")]
    Waiting(String),
    /// The sender's key is in a hardware security module that cannot be used.
    #[error(transparent)]
    Signing(#[from] althing_crypto::SignError),
}

impl Error {
    /// Returns whether the query failed because its results do not fit in one response.
    pub(crate) fn is_too_much(&self) -> bool {
        match self {
            Self::TooLong { .. } => true,
            Self::Refused { code, .. } => *code == i64::from(LIMIT_EXCEEDED),
            _ => false,
        }
    }

    /// Converts the `error` member of a JSON-RPC response into `Reverted`, `Pruned` or `Refused`.
    pub(super) fn of(endpoint: &str, error: &ErrorObject) -> Self {
        let message = error.message.as_str();
        // Some third-party servers mark a revert only by this text.
        if error.code == i64::from(REVERTED) || message.contains("execution reverted") {
            let data = error.data.as_str().and_then(|data| data.parse::<Bytes>().ok());
            let revert = data.and_then(|data| Revert::abi_decode(&data).ok());
            return Self::Reverted(printable(revert.as_ref().map_or(message, Revert::reason)));
        }
        if error.code == i64::from(PRUNED)
            && let Ok(oldest) = U64::deserialize(&error.data)
        {
            return Self::Pruned {
                endpoint: endpoint.to_owned(),
                oldest: oldest.to(),
            };
        }
        Self::Refused {
            endpoint: endpoint.to_owned(),
            code: error.code,
            message: printable(message),
        }
    }
}

/// Makes untrusted text from a server or contract safe for a log or terminal. Truncates it, and replaces everything but
/// printable ASCII, letters and digits with `?`.
pub fn printable(text: &str) -> String {
    let plain = |it: char| {
        if it == ' ' || it.is_ascii_graphic() || it.is_alphanumeric() {
            it
        } else {
            '?'
        }
    };
    text.chars().take(TEXT_CHARACTERS_MAX).map(plain).collect()
}
