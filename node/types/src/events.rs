//! The notifications about blocks and transactions that a group sends to its clients.

use crate::B256;

/// A notification for the clients of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    /// A block is committed and durable.
    Committed { height: u64, hash: B256 },
    /// A transaction entered the pool.
    Pending(B256),
    /// The group has stopped on this node. This is the last event.
    Stopped,
}

/// Why the pool dropped a transaction that it had accepted. A client that requests the receipt gets the variant's
/// message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Dropped {
    /// The transaction waited in the pool for longer than `txs_expiration_time`.
    #[error(
        "the transaction waited too long and was dropped from this node's pool; another node may still include it, so check the account's \
         nonce, and send the same bytes again"
    )]
    Expired,
    /// The transaction's nonce was consumed by an EIP-7702 authorisation or a contract creation, rather than by a
    /// transaction.
    #[error(
        "the transaction was dropped: its nonce was used by an authorisation (EIP-7702), or by a contract's creation in the account's \
         name; sign it again with the next nonce"
    )]
    NonceUsed,
    /// The transaction, or an earlier one from the same account, has become invalid.
    #[error(
        "the transaction was dropped from this node's pool: it or an earlier one of its account has become invalid, usually because the \
         balance no longer covers its value; check the account's nonce and balance, and send the same bytes again"
    )]
    Unusable,
    /// Executing the transaction, or an earlier one from the same account, triggered a bug in the node.
    #[error(
        "the transaction was dropped from this node's pool: it or an earlier one of its account triggers a fault in block execution; \
         tell the node's administrator. Other nodes may still hold the account's later transactions, and include them once the nonce is \
         used, so look for their receipts before you send them again under other nonces"
    )]
    Faulty,
}
