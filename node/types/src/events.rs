//! What a group tells its clients about blocks and transactions.

use crate::B256;

/// A notification for the clients of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    /// A block is committed and durable.
    Committed { height: u64, hash: B256 },
    /// A transaction entered the pool.
    Pending(B256),
    /// The group has stopped on this node; nothing follows.
    Stopped,
}

/// Why the pool dropped a transaction that it had accepted. The texts answer a request for the receipt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Dropped {
    /// It waited longer than `txs_expiration_time`.
    #[error(
        "the transaction waited too long and was dropped from this node's pool; another node may still include it, so check the account's \
         nonce, and send the same bytes again"
    )]
    Expired,
    /// Something other than a transaction with that nonce used it.
    #[error(
        "the transaction was dropped: its nonce was used by an authorisation (EIP-7702), or by a contract's creation in the account's \
         name; sign it again with the next nonce"
    )]
    NonceUsed,
    /// It, or an earlier one of its account, has become invalid.
    #[error(
        "the transaction was dropped from this node's pool: it or an earlier one of its account has become invalid, usually because the \
         balance no longer covers its value; check the account's nonce and balance, and send the same bytes again"
    )]
    Unusable,
}
