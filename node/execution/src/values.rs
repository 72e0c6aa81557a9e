//! Byte values in the state. A word holds the hash of a value, and the value is stored under that hash, as contract code is (ADR 0064).

use althing_governance::fisco_abi::CRUD;
use althing_types::Address;

/// The accounts in which every word is the hash of a value. A copy of the state finds the live values through them.
pub const VALUE_ACCOUNTS: [Address; 1] = [CRUD];

/// Gas and work of reading or writing a value, beside its word and its bytes: one more access to the ledger.
pub(crate) const VALUE_GAS: u64 = 3_000;
pub(crate) const READ_BYTE_GAS: u64 = 4;
/// As for a byte of an event: it stays on the disk of every node.
pub(crate) const WRITTEN_BYTE_GAS: u64 = 32;
