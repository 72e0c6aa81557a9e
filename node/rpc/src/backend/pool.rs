//! The contents of the transaction pool, and its reasons for rejecting a transaction.

use althing_types::{RecoveredTransaction, U256};

/// Why the pool refused a transaction.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The transaction is already in the pool.
    #[error("already known")]
    AlreadyKnown,
    /// The account has already used the transaction's nonce.
    #[error("nonce too low: next nonce {next}, tx nonce {found}")]
    NonceTooLow {
        /// The account's next nonce.
        next: u64,
        /// The transaction's nonce.
        found: u64,
    },
    /// The transaction's nonce is too far ahead of the account's for the pool to queue it.
    #[error("nonce too high: next nonce {next}, tx nonce {found}")]
    NonceTooHigh {
        /// The account's next nonce.
        next: u64,
        /// The transaction's nonce.
        found: u64,
    },
    /// The pool has another transaction with the same nonce, and this one does not offer a higher tip.
    #[error("replacement transaction underpriced")]
    ReplacementUnderpriced,
    /// The sender's balance does not cover the transferred value.
    #[error("insufficient funds for gas * price + value: balance {balance}, tx cost {cost}")]
    InsufficientFunds {
        /// The sender's balance.
        balance: U256,
        /// The balance that the transaction requires.
        cost: U256,
    },
    /// The gas limit is below the transaction's intrinsic gas, the cost before execution starts.
    #[error("intrinsic gas too low: have {found}, want {needed}")]
    IntrinsicGas {
        /// The transaction's gas limit.
        found: u64,
        /// The transaction's intrinsic gas, which is the minimum gas limit.
        needed: u64,
    },
    /// The transaction's gas limit exceeds the group's maximum.
    #[error("exceeds block gas limit: gas {found}, limit {limit}")]
    GasOverLimit {
        /// The transaction's gas limit.
        found: u64,
        limit: u64,
    },
    /// The transaction was signed for another chain.
    #[error("invalid chain id for signer: have {found}, want {accepted}")]
    ChainId {
        /// The transaction's chain id.
        found: u64,
        /// The chain id that this group requires.
        accepted: u64,
    },
    /// The FISCO transaction was signed for another group.
    #[error("invalid group id for signer: have {found}, want {accepted}")]
    GroupId {
        /// The group id in the transaction.
        found: u64,
        /// The id of the group to which the transaction was submitted.
        accepted: u64,
    },
    /// The FISCO transaction's `blockLimit` (its expiry height) is too low to be met, or too far in the future.
    #[error("block limit out of range: have {found}, {first} to {last} are accepted now")]
    BlockLimit {
        /// The transaction's `blockLimit`, the last height at which it may be included.
        found: u64,
        /// The lowest `blockLimit` that is currently accepted.
        first: u64,
        /// The highest `blockLimit` that is currently accepted.
        last: u64,
    },
    /// The sender has already used this `randomid` (FISCO's replay protection) in a recent block or in the pool.
    #[error("randomid already used: the account has another transaction with randomid {0}")]
    RandomIdUsed(U256),
    /// The sender lacks the permission to send transactions. Holds the error message.
    #[error("{0}")]
    NotPermitted(String),
    /// The pool is full.
    #[error("txpool is full")]
    PoolFull,
    /// The group is not accepting transactions at the moment. Holds the reason.
    #[error("{0}")]
    NotReady(String),
    /// The bytes cannot be decoded as a transaction.
    #[error("{0}")]
    Malformed(String),
    /// The transaction's signature is invalid.
    #[error("{0}")]
    Signature(String),
    /// The transaction is invalid in this group for another reason, which the string gives.
    #[error("{0}")]
    Invalid(String),
}

/// The numbers of transactions in the pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PoolStatus {
    /// The number of transactions that could be included in a block now.
    pub pending: u64,
    /// The number of transactions that wait for an earlier nonce.
    pub queued: u64,
}

/// The transactions in the pool, split by whether they can be executed now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PoolContent {
    /// Transactions that could be included now.
    pub pending: Vec<RecoveredTransaction>,
    /// Transactions that wait for an earlier nonce.
    pub queued: Vec<RecoveredTransaction>,
}
