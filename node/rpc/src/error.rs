//! RPC errors, with the codes and texts that Ethereum's and FISCO's tools expect.

use althing_types::Part;
use althing_types::rpc_code::{
    DUPLICATE, FORKED, INTERNAL, INVALID_PARAMS, LIMIT_EXCEEDED, METHOD_NOT_FOUND, NO_STATE, NOT_FOUND,
    NOT_ON_ALLOWLIST, PRUNED, RESPONSE_TOO_LARGE, REVERTED, SERVER, SYNCING, UNAUTHORIZED, UNAVAILABLE, UNSUPPORTED,
};
use althing_types::text::{shortened, with_ellipsis};
use jsonrpsee::types::ErrorObjectOwned;
use jsonrpsee::types::error::{OVERSIZED_RESPONSE_MSG, TOO_BIG_BATCH_RESPONSE_CODE};

use crate::backend::{BackendError, CallFailure, Dropped, GroupUnavailable, SubmitError};

/// The maximum length of an error's message, in characters. Some messages quote a request, whose characters JSON can
/// escape to several times their size.
const MESSAGE_CHARS_MAX: usize = 2_048;

/// A JSON-RPC error to return to the client.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message} ({code})")]
pub(crate) struct RpcError {
    /// The JSON-RPC error code.
    pub(crate) code: i32,
    /// The human-readable error message.
    pub(crate) message: String,
    /// The error's optional `data` member. It is always a string, because some clients fail on an object.
    pub(crate) data: Option<String>,
    /// Whether the request timed out. Metrics need this flag, because timeouts share their code with other errors.
    pub(crate) is_timeout: bool,
}

impl RpcError {
    /// Creates an error without a `data` member. A long message is cut.
    pub(crate) fn new(code: i32, message: impl Into<String>) -> Self {
        Self {
            code,
            message: with_ellipsis(&message.into(), MESSAGE_CHARS_MAX),
            data: None,
            is_timeout: false,
        }
    }

    /// Creates an error for invalid parameters.
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(INVALID_PARAMS, message)
    }

    /// Creates an error for a request that exceeds a limit.
    pub(crate) fn limit(message: impl Into<String>) -> Self {
        Self::new(LIMIT_EXCEEDED, message)
    }

    /// Creates the error for a response of more than `limit` bytes, in jsonrpsee's words.
    pub(crate) fn response_too_large(limit: usize) -> Self {
        Self {
            data: Some(format!("Exceeded max limit of {limit}")),
            ..Self::new(RESPONSE_TOO_LARGE, OVERSIZED_RESPONSE_MSG)
        }
    }

    /// Creates the error for a response that does not fit into what its batch has left of `limit` bytes.
    pub(crate) fn batch_full(limit: usize) -> Self {
        Self::new(
            TOO_BIG_BATCH_RESPONSE_CODE,
            format!("the responses of this batch together exceed {limit} bytes; send this request alone"),
        )
    }

    /// Creates the error for a response for which the node has no memory at the moment.
    pub(crate) fn no_memory() -> Self {
        let message =
            "too many large responses are waiting to be sent; try again, or ask for less in one request or batch";
        Self::new(UNAVAILABLE, message)
    }

    /// Returns whether the answer is withheld because of an unsettled fork.
    pub(crate) fn is_forked(&self) -> bool {
        self.data.as_deref() == Some(FORKED)
    }

    /// Creates the error for an unknown method.
    pub(crate) fn no_method(name: &str) -> Self {
        let name = shortened(name, 64);
        Self::new(
            METHOD_NOT_FOUND,
            format!("the method {name} does not exist/is not available"),
        )
    }

    /// Creates the error for a receipt request whose transaction was dropped from the pool.
    pub(crate) fn dropped(reason: Dropped) -> Self {
        Self::new(SERVER, reason.to_string())
    }

    /// Creates the "header not found" error for a block that does not exist. `what` describes the requested block.
    pub(crate) fn no_block(what: impl std::fmt::Display) -> Self {
        Self::new(SERVER, format!("header not found: {what}"))
    }
}

impl From<RpcError> for ErrorObjectOwned {
    fn from(error: RpcError) -> Self {
        Self::owned(error.code, error.message, error.data)
    }
}

impl From<BackendError> for RpcError {
    fn from(error: BackendError) -> Self {
        let (code, data) = match &error {
            BackendError::Pruned { part: Part::State, .. } => (SERVER, Some(NO_STATE.to_owned())),
            BackendError::Pruned { oldest, .. } | BackendError::MaybeOlder { oldest, .. } => {
                (PRUNED, Some(format!("{oldest:#x}")))
            }
            BackendError::OnSourceChain { genesis_height, .. } => (PRUNED, Some(format!("{genesis_height:#x}"))),
            BackendError::Syncing { .. } => (UNAVAILABLE, Some(SYNCING.to_owned())),
            BackendError::Forked { .. } => (UNAVAILABLE, Some(FORKED.to_owned())),
            BackendError::UnknownBlock(_) => (SERVER, None),
            BackendError::Unsupported(_) => (UNSUPPORTED, None),
            BackendError::Cancelled | BackendError::NotReady(_) => (UNAVAILABLE, None),
            BackendError::Internal(_) => (INTERNAL, None),
        };
        Self {
            data,
            ..Self::new(code, error.to_string())
        }
    }
}

impl From<SubmitError> for RpcError {
    fn from(error: SubmitError) -> Self {
        let code = match &error {
            SubmitError::NotReady(_) => UNAVAILABLE,
            _ => SERVER,
        };
        let is_duplicate = matches!(error, SubmitError::AlreadyKnown | SubmitError::RandomIdUsed(_));
        Self {
            data: is_duplicate.then(|| DUPLICATE.to_owned()),
            ..Self::new(code, error.to_string())
        }
    }
}

impl From<GroupUnavailable> for RpcError {
    fn from(error: GroupUnavailable) -> Self {
        let code = match error {
            GroupUnavailable::Missing(_) | GroupUnavailable::NotMember(_) => NOT_FOUND,
            GroupUnavailable::NotReady(_) => UNAVAILABLE,
            GroupUnavailable::NotOnAllowlist(_) => NOT_ON_ALLOWLIST,
            GroupUnavailable::NotPermitted(_)
            | GroupUnavailable::AgencyNotPermitted(_)
            | GroupUnavailable::NotInToken(_) => UNAUTHORIZED,
        };
        Self::new(code, error.to_string())
    }
}

impl From<CallFailure> for RpcError {
    /// Converts a failed call to go-ethereum's error format, the only one that ethers, viem, web3.js and web3.py all
    /// decode.
    fn from(failure: CallFailure) -> Self {
        match failure {
            CallFailure::Reverted { output, reason, .. } => Self {
                code: REVERTED,
                message: match reason {
                    Some(reason) => format!("execution reverted: {reason}"),
                    None => "execution reverted".to_owned(),
                },
                data: Some(output.to_string()),
                is_timeout: false,
            },
            CallFailure::Halted { reason, .. } | CallFailure::Refused(reason) => Self::new(SERVER, reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::Bytes;

    use super::*;

    #[test]
    fn refusal_has_an_identifier_only_for_a_duplicate() {
        let data = |error: SubmitError| RpcError::from(error).data;
        assert_eq!(data(SubmitError::AlreadyKnown).unwrap(), "Duplicate");
        assert_eq!(
            data(SubmitError::RandomIdUsed(Default::default())).unwrap(),
            "Duplicate"
        );
        assert_eq!(data(SubmitError::PoolFull), None);
    }

    #[test]
    fn revert_carries_text_reason_and_hex_data() {
        let output = Bytes::from_static(&[1, 2, 3]);
        for (reason, message) in [
            (Some("too little".to_owned()), "execution reverted: too little"),
            (None, "execution reverted"),
        ] {
            let error = RpcError::from(CallFailure::Reverted {
                output: output.clone(),
                reason,
                gas_used: 1,
                status: 22,
            });
            assert_eq!((error.code, error.message.as_str()), (3, message));
            assert_eq!(error.data, Some(output.to_string()));
        }
    }
}
