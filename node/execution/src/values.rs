//! Byte strings of any length in the state, such as table rows. A storage slot holds the string's hash, and the string
//! is stored under that hash, like contract code (ADR 0064).

/// The base cost, as both gas and work (metered execution time), of reading or writing a byte string. It covers one
/// database access; the slot and the bytes are charged separately.
pub(crate) const VALUE_GAS: u64 = 3_000;
pub(crate) const READ_BYTE_GAS: u64 = 4;
/// The gas per byte of a stored byte string. It matches the cost of log data, because both stay on every node's disk.
pub(crate) const WRITTEN_BYTE_GAS: u64 = 32;
