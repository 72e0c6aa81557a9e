//! The prices of tables beside those of words and values. Each counts as gas and as work. docs/tables.md lists them.

use super::row::{Fields, text_bytes};

pub(crate) const HANDLE_GAS: u64 = 300;
/// For each field of a row, an entry or a schema that is decoded, checked or copied.
pub(crate) const FIELD_GAS: u64 = 64;
/// It pays for checking the longest list of fields.
pub(crate) const CREATION_GAS: u64 = 24_000;
pub(crate) const PARSED_BYTE_GAS: u64 = 24;
/// Enough for a receipt to keep the output.
pub(crate) const PRINTED_BYTE_GAS: u64 = crate::prices::OUTPUT_BYTE_WORK;

/// The memory that a handle or a selected row counts as, beside its fields. These are numbers of the protocol, not of an allocator.
pub(crate) const HANDLE_BYTES: usize = 1_024;
/// Likewise for a field, beside its name and value.
pub(crate) const FIELD_BYTES: usize = 192;

pub(crate) const fn fields_gas(fields: usize) -> u64 {
    (fields as u64).saturating_mul(FIELD_GAS)
}

pub(crate) fn held_bytes(fields: &Fields) -> usize {
    fields.len() * FIELD_BYTES + text_bytes(fields)
}
