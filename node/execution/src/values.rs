//! Byte strings of any length in the state, such as table rows. A storage slot holds the string's hash, and the string
//! is stored under that hash, like contract code (ADR 0064).

use althing_governance::fisco_abi::CRUD;
use althing_link::abi::GATEWAY;
use althing_types::Address;

/// The system accounts in which every storage slot holds the hash of a byte string, such as a table row. Code that
/// copies a state scans them to find the strings in use.
pub const VALUE_ACCOUNTS: [Address; 2] = [CRUD, GATEWAY];

/// The base cost, as both gas and work (metered execution time), of reading or writing a byte string. It covers one
/// database access; the slot and the bytes are charged separately.
pub(crate) const VALUE_GAS: u64 = 3_000;
pub(crate) const READ_BYTE_GAS: u64 = 4;
/// The gas per byte of a stored byte string. It matches the cost of log data, because both stay on every node's disk.
pub(crate) const WRITTEN_BYTE_GAS: u64 = 32;
