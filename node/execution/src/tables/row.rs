//! The fields of a table row.

use std::collections::BTreeMap;

use althing_types::Bytes;

/// The fields of a table row, from name to value. Both are bytes, because Solidity's strings need not be UTF-8.
pub(crate) type Fields = BTreeMap<Bytes, Bytes>;

pub(crate) fn fields_of<const N: usize>(fields: [(&'static str, &[u8]); N]) -> Fields {
    Fields::from(fields.map(|(name, value)| (Bytes::from_static(name.as_bytes()), Bytes::copy_from_slice(value))))
}

/// Returns the value of the field `name`, or an empty slice if it is missing.
pub(crate) fn field<'f>(fields: &'f Fields, name: &[u8]) -> &'f [u8] {
    fields.get(name).map_or(&[], |value| value)
}

pub(crate) fn text_bytes(fields: &Fields) -> usize {
    fields.iter().map(|(name, value)| name.len() + value.len()).sum()
}
