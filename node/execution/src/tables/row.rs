//! The stored encoding of a table row (ADR 0064).
//!
//! A row is an RLP list of the table's name, the key, the row's position (8 bytes, big-endian), and each field's name
//! and value in order of name. It can therefore be read without its slot or schema, and no two slots hold the same
//! bytes.

use std::collections::BTreeMap;

use alloy_rlp::Header;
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

pub(crate) fn encode(table: &str, key: &[u8], place: u64, fields: &Fields) -> Bytes {
    let place = place.to_be_bytes();
    let mut parts: Vec<&[u8]> = vec![table.as_bytes(), key, &place];
    parts.extend(fields.iter().flat_map(|(name, value)| [&name[..], &value[..]]));
    alloy_rlp::encode(parts).into()
}

/// Decodes the fields of a stored row without copying them. Returns `None` if the row is malformed.
pub(crate) fn decode(row: &Bytes) -> Option<Fields> {
    let mut rest = Header::decode_bytes(&mut &row[..], true).ok()?;
    for _table_key_and_place in 0..3 {
        Header::decode_bytes(&mut rest, false).ok()?;
    }
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let name = Header::decode_bytes(&mut rest, false).ok()?;
        let value = Header::decode_bytes(&mut rest, false).ok()?;
        fields.push((row.slice_ref(name), row.slice_ref(value)));
    }
    Some(fields.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;
    use proptest::prelude::*;

    use super::*;

    /// Nodes with another encoding compute other roots.
    #[test]
    fn encoding_is_that_of_protocol_version_1() {
        let row = encode("u_t", b"k", 2, &fields_of([("id", b"k"), ("a", b"")]));
        assert_eq!(row[..], hex!("d4 83755f74 6b 880000000000000002 61 80 826964 6b"));
    }

    proptest! {
        #[test]
        fn rows_survive_and_other_bytes_do_no_harm(key: Vec<u8>, pairs: Vec<(Vec<u8>, Vec<u8>)>) {
            let fields = pairs.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
            prop_assert_eq!(decode(&encode("u_t", &key, 7, &fields)), Some(fields));
            decode(&key.into());
        }
    }
}
