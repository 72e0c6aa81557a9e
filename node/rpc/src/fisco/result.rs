//! FISCO's transaction status codes and their names. Receipts use 0 to 32, and rejections by the pool also use codes
//! from 10000.

use crate::backend::SubmitError;

const NAMES: [&str; 33] = [
    "None",
    "Unknown",
    "BadRLP",
    "InvalidFormat",
    "OutOfGasIntrinsic",
    "InvalidSignature",
    "InvalidNonce",
    "NotEnoughCash",
    "OutOfGasBase",
    "BlockGasLimitReached",
    "BadInstruction",
    "BadJumpDestination",
    "OutOfGas",
    "OutOfStack",
    "StackUnderflow",
    "NonceCheckFail",
    "BlockLimitCheckFail",
    "FilterCheckFail",
    "NoDeployPermission",
    "NoCallPermission",
    "NoTxPermission",
    "PrecompiledError",
    "RevertInstruction",
    "InvalidZeroSignature",
    "AddressAlreadyUsed",
    "PermissionDenied",
    "CallAddressError",
    "GasOverflow",
    "TxPoolIsFull",
    "TransactionRefused",
    "ContractFrozen",
    "AccountFrozen",
    "NotEnoughRemainGas",
];

/// The names of FISCO's status codes for rejections by the pool, starting at the code [`ALREADY_KNOWN`].
const POOL_NAMES: [&str; 6] = [
    "AlreadyKnown",
    "AlreadyInChain",
    "InvalidChainId",
    "InvalidGroupId",
    "RequestNotBelongToTheGroup",
    "MalformedTx",
];
const ALREADY_KNOWN: u32 = 10_000;

/// Returns FISCO's name for a transaction status code, or `Unknown`.
pub(super) fn status_name(status: u32) -> &'static str {
    let named = |names: &[&'static str], index: u32| names.get(usize::try_from(index).ok()?).copied();
    let found = match status.checked_sub(ALREADY_KNOWN) {
        None => named(&NAMES, status),
        Some(index) => named(&POOL_NAMES, index),
    };
    found.unwrap_or("Unknown")
}

/// Returns FISCO's status code for a rejection by the pool, or `None` for a group that is not ready, which has no code.
pub(super) const fn refusal_status(error: &SubmitError) -> Option<u32> {
    Some(match error {
        SubmitError::IntrinsicGas { .. } => 4,
        SubmitError::Signature(_) => 5,
        SubmitError::NonceTooLow { .. } | SubmitError::NonceTooHigh { .. } | SubmitError::ReplacementUnderpriced => 6,
        SubmitError::InsufficientFunds { .. } => 7,
        SubmitError::GasOverLimit { .. } => 9,
        SubmitError::RandomIdUsed(_) => 15,
        SubmitError::BlockLimit { .. } => 16,
        SubmitError::NotPermitted(_) => 25,
        SubmitError::PoolFull => 28,
        SubmitError::Invalid(_) => 29,
        SubmitError::AlreadyKnown => ALREADY_KNOWN,
        SubmitError::ChainId { .. } => 10_002,
        SubmitError::GroupId { .. } => 10_003,
        SubmitError::Malformed(_) => 10_005,
        SubmitError::NotReady(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use althing_types::U256;

    use super::*;

    #[test]
    fn a_status_has_fiscos_number_and_name() {
        for (status, name) in [
            (0, "None"),
            (12, "OutOfGas"),
            (22, "RevertInstruction"),
            (32, "NotEnoughRemainGas"),
            (10_000, "AlreadyKnown"),
            (10_005, "MalformedTx"),
        ] {
            assert_eq!(status_name(status), name);
        }
        for unknown in [33, 9_999, 10_006, u32::MAX] {
            assert_eq!(status_name(unknown), "Unknown");
        }
    }

    #[test]
    fn a_refusal_has_fiscos_number_and_name() {
        let found = 1;
        let accepted = 2;
        for (error, name) in [
            (SubmitError::ChainId { found, accepted }, "InvalidChainId"),
            (SubmitError::GroupId { found, accepted }, "InvalidGroupId"),
            (SubmitError::RandomIdUsed(U256::from(1)), "NonceCheckFail"),
            (
                SubmitError::BlockLimit {
                    found,
                    first: 2,
                    last: 3,
                },
                "BlockLimitCheckFail",
            ),
            (SubmitError::PoolFull, "TxPoolIsFull"),
            (SubmitError::Signature(String::new()), "InvalidSignature"),
            (SubmitError::Malformed(String::new()), "MalformedTx"),
        ] {
            assert_eq!(refusal_status(&error).map(status_name), Some(name));
        }
        assert_eq!(refusal_status(&SubmitError::NotReady(String::new())), None);
    }
}
