//! The costs of table operations, in addition to those of storage access. Each is charged as both gas and work.
//! spec/ledger.md 12 lists them.

use super::row::{Fields, text_bytes};

pub(crate) const HANDLE_GAS: u64 = 300;
/// The gas for each field of a row, entry or schema that is decoded, checked or copied.
pub(crate) const FIELD_GAS: u64 = 64;
/// The gas for each row of a page that a search examines or a change copies. The page's bytes are charged separately.
pub(crate) const SCANNED_ROW_GAS: u64 = 16;
/// The gas for creating a table, which covers validating the longest allowed list of fields and recording the creator.
pub(crate) const CREATION_GAS: u64 = 24_000;
pub(crate) const PARSED_BYTE_GAS: u64 = 24;
/// The gas per byte of JSON output. A receipt drops output that cost less than `OUTPUT_BYTE_WORK` per byte, so exactly
/// that much is charged.
pub(crate) const PRINTED_BYTE_GAS: u64 = crate::prices::OUTPUT_BYTE_WORK;

/// The memory counted for a table object or a selected row, excluding its fields, in bytes. It is a protocol constant,
/// not a measured size.
pub(crate) const HANDLE_BYTES: usize = 1_024;
/// The memory counted for each field of a row, excluding its name and value, in bytes.
pub(crate) const FIELD_BYTES: usize = 192;

pub(crate) const fn fields_gas(fields: usize) -> u64 {
    (fields as u64).saturating_mul(FIELD_GAS)
}

pub(crate) fn held_bytes(fields: &Fields) -> usize {
    fields.len() * FIELD_BYTES + text_bytes(fields)
}
