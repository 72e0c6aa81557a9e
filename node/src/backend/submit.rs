//! Submits clients' transactions to the pool.

use althing_execution::{InvalidReason, SenderError};
use althing_replica::env::Metrics as _;
use althing_replica::txpool::{Origin, PoolError};
use althing_rpc::backend::SubmitError;
use althing_types::{B256, Bytes};

use crate::group::Group;

/// Submits a client's encoded transactions to the pool, and returns the hash or the rejection of each, in order.
pub(super) fn submit(group: &Group, client: u64, transactions: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
    let answers = group
        .pool()
        .submit(transactions, Origin::client(client), group.ledger());
    let refused = |error: PoolError| {
        group.metrics().pool_refused(error.reason());
        refusal(error)
    };
    answers.into_iter().map(|answer| answer.map_err(refused)).collect()
}

pub(super) fn refusal(error: PoolError) -> SubmitError {
    match error {
        PoolError::AlreadyKnown => SubmitError::AlreadyKnown,
        PoolError::NonceTooFar { next, found, .. } => SubmitError::NonceTooHigh { next, found },
        PoolError::ReplacementUnderpriced => SubmitError::ReplacementUnderpriced,
        PoolError::Full => SubmitError::PoolFull,
        PoolError::NotReady(why) | PoolError::State(why) => SubmitError::NotReady(why),
        PoolError::RandomIdWaits(id) => SubmitError::RandomIdUsed(id),
        PoolError::Invalid(reason) => invalid(reason),
        PoolError::Decode(error) => SubmitError::Malformed(error.to_string()),
        PoolError::Sender(SenderError::ChainId { found, expected }) => SubmitError::ChainId {
            found,
            accepted: expected,
        },
        PoolError::Sender(error @ SenderError::Signature(_)) => SubmitError::Signature(error.to_string()),
        PoolError::Unprotected { .. }
        | PoolError::TipAboveCap
        | PoolError::TooLong
        | PoolError::Faulty
        | PoolError::Recovery => SubmitError::Invalid(error.to_string()),
    }
}

fn invalid(reason: InvalidReason) -> SubmitError {
    match reason {
        InvalidReason::NonceTooLow { transaction, account } => SubmitError::NonceTooLow {
            next: account,
            found: transaction,
        },
        InvalidReason::ChainId { found, expected } => SubmitError::ChainId {
            found,
            accepted: expected,
        },
        InvalidReason::GroupId { found, expected } => SubmitError::GroupId {
            found,
            accepted: expected,
        },
        InvalidReason::BlockLimit { found, first, last } => SubmitError::BlockLimit { found, first, last },
        InvalidReason::RandomIdUsed(id) => SubmitError::RandomIdUsed(id),
        InvalidReason::GasLimit { found, accepted } => SubmitError::GasOverLimit { found, limit: accepted },
        InvalidReason::IntrinsicGas { found, needed } => SubmitError::IntrinsicGas { found, needed },
        InvalidReason::InsufficientFunds { balance, value } => SubmitError::InsufficientFunds { balance, cost: value },
        InvalidReason::NotPermitted(why) => SubmitError::NotPermitted(why),
        InvalidReason::Loading(progress) => SubmitError::NotReady(progress.to_string()),
        other => SubmitError::Invalid(other.to_string()),
    }
}
