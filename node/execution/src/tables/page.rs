//! The stored encoding of table rows (ADR 0064).
//!
//! The rows under one key are numbered in insertion order. A row's number is called its *place*, and a *page* holds rows at
//! consecutive places. A page is an RLP list of the table's name, the key, the first place (8 bytes, big-endian) and the rows.
//! A row is a list of each field's name and value in order of name, and a removed row is the empty list. A page can therefore
//! be read without its slot or schema, and no two slots hold the same bytes.

use alloy_rlp::{EMPTY_LIST_CODE, Encodable, Header};
use althing_types::Bytes;

use super::row::Fields;

/// The size of the encoded rows in bytes up to which an insertion adds to the last page. A larger row gets a page of its own.
pub(crate) const PAGE_BYTES: usize = 2 << 10;
/// The maximum size of an encoded row in bytes. Its page must fit into one transaction, or the state could not be exported.
pub(crate) const ROW_BYTES_MAX: usize = 480 << 10;
/// The encoding of a removed row, which keeps the places of the later rows in its page.
pub(crate) const REMOVED: &[u8] = &[EMPTY_LIST_CODE];

/// A decoded page, which borrows from the stored bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Page<'a> {
    pub(crate) table: &'a [u8],
    pub(crate) key: &'a [u8],
    /// The place of the first row.
    pub(crate) first: u64,
    /// The encoded rows, one after the other.
    pub(crate) rows: &'a [u8],
}

impl<'a> Page<'a> {
    /// Decodes the start of a stored page. Returns `None` if it is malformed.
    pub(crate) fn decode(mut stored: &'a [u8]) -> Option<Self> {
        let mut rest = Header::decode_bytes(&mut stored, true).ok()?;
        let table = Header::decode_bytes(&mut rest, false).ok()?;
        let key = Header::decode_bytes(&mut rest, false).ok()?;
        let first = Header::decode_bytes(&mut rest, false).ok()?;
        Some(Self {
            table,
            key,
            first: u64::from_be_bytes(first.try_into().ok()?),
            rows: rest,
        })
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut payload = Vec::new();
        for part in [self.table, self.key, &self.first.to_be_bytes()] {
            part.encode(&mut payload);
        }
        payload.extend(self.rows);
        let mut stored = Vec::new();
        let header = Header {
            list: true,
            payload_length: payload.len(),
        };
        header.encode(&mut stored);
        stored.extend(payload);
        stored.into()
    }

    /// Returns whether the page consists of one or more complete rows. A row that is appended to it can then be read.
    pub(crate) fn has_whole_rows(&self) -> bool {
        !self.rows.is_empty() && self.encoded_rows().map(<[u8]>::len).sum::<usize>() == self.rows.len()
    }

    /// Iterates over the encoded rows, including the removed ones. The iteration ends at a malformed row.
    pub(crate) fn encoded_rows(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let mut rest = self.rows;
        std::iter::from_fn(move || {
            let start = rest;
            Header::decode_bytes(&mut rest, true).ok()?;
            start.get(..start.len() - rest.len())
        })
    }
}

/// Returns whether an insertion adds the encoded `row` to a page that has the encoded `rows`.
pub(crate) const fn has_room(rows: &[u8], row: &[u8]) -> bool {
    rows.len() + row.len() <= PAGE_BYTES
}

/// Returns the names and values of a row, in the order of their encoding.
fn parts(fields: &Fields) -> Vec<&[u8]> {
    fields
        .iter()
        .flat_map(|(name, value)| [&name[..], &value[..]])
        .collect()
}

pub(crate) fn encode_row(fields: &Fields) -> Vec<u8> {
    alloy_rlp::encode(parts(fields))
}

/// Returns the size in bytes of a row's encoding, and fails if the row is too large to be stored. It copies no value,
/// because a caller pays for a row's bytes only when they are stored.
pub(crate) fn checked_length(fields: &Fields) -> Result<usize, super::Exception> {
    let length = parts(fields).length();
    if length > ROW_BYTES_MAX {
        return Err(super::Exception::LongRow);
    }
    Ok(length)
}

/// Encodes a row that is to be stored, and fails if it is too large.
pub(crate) fn checked_row(fields: &Fields) -> Result<Vec<u8>, super::Exception> {
    checked_length(fields)?;
    Ok(encode_row(fields))
}

/// Iterates over the names and values of an encoded row, in order of name. The iteration ends at a malformed field.
pub(crate) fn fields_in(mut row: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut rest = Header::decode_bytes(&mut row, true).unwrap_or_default();
    std::iter::from_fn(move || {
        let name = Header::decode_bytes(&mut rest, false).ok()?;
        Some((name, Header::decode_bytes(&mut rest, false).ok()?))
    })
}

/// Decodes an encoded `row`, which must be a part of the stored `page`, without copying it.
pub(crate) fn decode_row(page: &Bytes, row: &[u8]) -> Fields {
    fields_in(row)
        .map(|(name, value)| (page.slice_ref(name), page.slice_ref(value)))
        .collect()
}

/// Divides the encoded rows of a page into those of one or more pages, each with the index of its first row.
///
/// A page stays whole up to twice [`PAGE_BYTES`]. Otherwise the first growth of a row would split every full page.
pub(crate) fn split(rows: &[&[u8]]) -> Vec<(u64, Vec<u8>)> {
    if rows.iter().map(|row| row.len()).sum::<usize>() <= 2 * PAGE_BYTES {
        return vec![(0, rows.concat())];
    }
    let mut pages = Vec::new();
    let mut page = (0, Vec::new());
    let mut has_row = false;
    for (index, row) in (0..).zip(rows) {
        // Every page must keep a row that is not removed.
        if *row != REMOVED && std::mem::replace(&mut has_row, true) && !has_room(&page.1, row) {
            pages.push(std::mem::replace(&mut page, (index, Vec::new())));
        }
        page.1.extend(*row);
    }
    pages.push(page);
    pages
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;
    use proptest::prelude::*;

    use super::*;
    use crate::tables::row::fields_of;

    fn page(first: u64, rows: &[u8]) -> Bytes {
        let page = Page {
            table: b"u_t",
            key: b"k",
            first,
            rows,
        };
        page.encode()
    }

    /// Nodes with another encoding compute other roots.
    #[test]
    fn encoding_is_that_of_protocol_version_1() {
        let row = encode_row(&fields_of([("id", b"k"), ("a", b"")]));
        assert_eq!(
            page(2, &[REMOVED, &row].concat())[..],
            hex!("d6 83755f74 6b 880000000000000002 c0 c6 61 80 826964 6b")
        );
    }

    #[test]
    fn grown_page_is_split_before_rows_that_exist() {
        let large = encode_row(&fields_of([("a", &[7; 3_000])]));
        let small = encode_row(&fields_of([("a", b"")]));
        assert_eq!(split(&[&small, &large]).len(), 1);
        let pages = split(&[REMOVED, &large, REMOVED, &small, &small, &large]);
        assert_eq!(pages.iter().map(|page| page.0).collect::<Vec<_>>(), [0, 3, 5]);
    }

    proptest! {
        #[test]
        fn rows_survive_and_other_bytes_do_no_harm(other: Vec<u8>, pairs: Vec<(Vec<u8>, Vec<u8>)>) {
            let fields: Fields = pairs.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
            let stored = page(7, &encode_row(&fields).repeat(2));
            let rows = Page::decode(&stored).unwrap().encoded_rows().map(|row| decode_row(&stored, row));
            prop_assert_eq!(rows.collect::<Vec<_>>(), [fields.clone(), fields]);
            for row in Page::decode(&page(7, &other)).unwrap().encoded_rows() {
                fields_in(row).for_each(drop);
            }
            Page::decode(&other);
        }
    }
}
