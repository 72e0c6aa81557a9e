//! Decoding errors, and the bounds on all untrusted input (spec/safety.md 9).

/// The highest limit that a genesis may set on the bytes of transactions in a block. With its header and consensus
/// proofs, such a block still fits into one 8 MiB network frame.
pub const BLOCK_CONTENT_BYTES_MAX: usize = 7 * 1024 * 1024;
/// The bytes that an encoded block may have in addition to its transactions: the Ethereum header, the consensus
/// metadata (`Section`), and up to four bytes of RLP prefix per transaction.
pub const BLOCK_ENVELOPE_BYTES: usize = 64 * 1024 + 4 * BLOCK_TRANSACTIONS_MAX as usize;
/// The maximum size of an encoded block in bytes, in any group.
pub const BLOCK_BYTES_MAX: usize = BLOCK_CONTENT_BYTES_MAX + BLOCK_ENVELOPE_BYTES;
/// The maximum size of the output that a receipt keeps, in bytes.
pub const OUTPUT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// An upper bound on the size of a block's encoded receipts, in bytes. It follows from the limit on their size in JSON.
pub(crate) const RECEIPTS_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The maximum size of an encoded block with its receipts and its commit certificate, in bytes. Whatever stores or
/// transfers them together must accept this size. The last term covers the certificate and the RLP prefixes.
pub const WHOLE_BLOCK_BYTES_MAX: usize = BLOCK_BYTES_MAX + RECEIPTS_BYTES_MAX + 1024 * 1024;
/// The maximum number of transactions in a block. Neither a genesis nor a vote can exceed it.
pub const BLOCK_TRANSACTIONS_MAX: u32 = 100_000;
/// The maximum size of a transaction in bytes. It is four times the 128 KiB of Ethereum's pools, to fit this ledger's
/// higher limit on code size.
pub const TRANSACTION_BYTES_MAX: usize = 512 * 1024;
/// The maximum number of sealers in a group.
pub const SEALERS_MAX: usize = 256;

/// An error from decoding untrusted bytes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The input exceeds its size limit.
    #[error("{what} has {found} bytes, at most {accepted} are accepted")]
    TooLong {
        /// A description of what was being decoded, such as "a block".
        what: &'static str,
        /// The length of the input, in bytes.
        found: usize,
        /// The maximum accepted length, in bytes.
        accepted: usize,
    },
    /// The input is not a valid encoding.
    #[error("{what} is malformed: {why}")]
    Malformed {
        /// A description of what was being decoded, such as "a block".
        what: &'static str,
        /// The decoder's error message.
        why: String,
    },
    /// The transaction has an EIP-2718 type that this ledger does not support.
    #[error("transaction type {0} is not accepted; 0 (legacy), 1 (EIP-2930), 2 (EIP-1559) and 4 (EIP-7702) are")]
    TransactionType(u8),
}

impl DecodeError {
    /// Creates a `Malformed` error. `what` names the thing being decoded, and `why` describes the fault.
    pub fn malformed(what: &'static str, why: impl ToString) -> Self {
        Self::Malformed {
            what,
            why: why.to_string(),
        }
    }
}

/// Checks the length of untrusted input. Decoders call this before they allocate anything.
///
/// # Errors
///
/// Returns `TooLong`, naming `what`, if there are more than `accepted` bytes.
pub fn bounded(what: &'static str, bytes: &[u8], accepted: usize) -> Result<(), DecodeError> {
    match bytes.len() {
        found if found > accepted => Err(DecodeError::TooLong { what, found, accepted }),
        _ => Ok(()),
    }
}
