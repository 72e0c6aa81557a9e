//! Decodes a value of FISCO's database, which holds all rows that a table has under one key.
//!
//! A value is a binary archive of the C++ library Boost: a list of maps from the names of fields to their values. Integers
//! are little-endian, and a string is its length in 8 bytes followed by its bytes.

use anyhow::{Context, ensure};

/// The string with which every archive begins, after its length.
const SIGNATURE: &[u8] = b"\x16\0\0\0\0\0\0\0serialization::archive";
/// The size of the rest of the header, which has Boost's version and the sizes of C's types.
const HEADER_REST_BYTES: usize = 10;
/// The size of the description of a C++ class, which precedes the first list, the first map and the first pair.
const CLASS_BYTES: usize = 5;
/// The size of the version that follows the length of a list or a map.
const ITEM_VERSION_BYTES: usize = 4;

/// A row of a table: the names and values of its fields.
#[derive(Debug)]
pub(super) struct Row<'a>(Vec<(&'a [u8], &'a [u8])>);

impl<'a> Row<'a> {
    /// Returns the value of a field, which is empty if the row does not have that field.
    pub(super) fn get(&self, name: impl AsRef<[u8]>) -> &'a [u8] {
        let found = self.0.iter().find(|(other, _)| *other == name.as_ref());
        found.map_or(&[], |(_, value)| value)
    }

    /// Returns the value of a field that must be UTF-8.
    pub(super) fn text(&self, name: &str) -> anyhow::Result<&'a str> {
        str::from_utf8(self.get(name)).with_context(|| format!("the field {name} is not text"))
    }

    /// Returns the fields without those that FISCO adds to every row, whose names begin with an underscore.
    pub(super) fn own_fields(&self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        self.0.iter().copied().filter(|(name, _)| !name.starts_with(b"_"))
    }
}

/// Returns the rows in `value` that have not been removed, in the order of their insertion.
pub(super) fn rows(value: &[u8]) -> anyhow::Result<Vec<Row<'_>>> {
    let rest = value.strip_prefix(SIGNATURE).context(
        "the value is not in the format of FISCO BCOS 2.x, so the database is encrypted or damaged; import the database of a \
         node without disk encryption",
    )?;
    let mut reader = Reader(rest);
    let all = reader.rows().filter(|_| reader.0.is_empty());
    let mut rows = all.context("the value is truncated or damaged; copy the database from the stopped node again")?;
    rows.retain(|row| matches!(row.get("_status_"), b"" | b"0"));
    if rows.len() > 1 {
        let id = |row: &Row<'_>| row.text("_id_").ok()?.parse::<u64>().ok();
        ensure!(rows.iter().all(|row| id(row).is_some()), "a row has no number in _id_");
        rows.sort_by_cached_key(id);
    }
    Ok(rows)
}

/// The unread bytes of an archive. Each method returns `None` if they end too early.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    /// Reads the list. Its counts are untrusted, so nothing is allocated for an item before it has been read.
    fn rows(&mut self) -> Option<Vec<Row<'a>>> {
        self.take(HEADER_REST_BYTES + CLASS_BYTES)?;
        let mut before_map = CLASS_BYTES;
        let mut before_pair = CLASS_BYTES;
        let mut rows = Vec::new();
        for _ in 0..self.count()? {
            self.take(std::mem::take(&mut before_map))?;
            let mut fields = Vec::new();
            for _ in 0..self.count()? {
                self.take(std::mem::take(&mut before_pair))?;
                fields.push((self.string()?, self.string()?));
            }
            rows.push(Row(fields));
        }
        Some(rows)
    }

    fn count(&mut self) -> Option<usize> {
        let count = self.number()?;
        self.take(ITEM_VERSION_BYTES)?;
        Some(count)
    }

    fn string(&mut self) -> Option<&'a [u8]> {
        let length = self.number()?;
        self.take(length)
    }

    fn number(&mut self) -> Option<usize> {
        let bytes = self.take(8)?.try_into().ok()?;
        u64::from_le_bytes(bytes).try_into().ok()
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two rows under the key `top`: `tea` with the id 10, and before it in the order of ids `milk` with the id 9.
    const VALUE: &[u8] = include_bytes!("../../../../fuzz/corpus/fisco_rows/two-rows");

    #[test]
    fn rows_are_ordered_by_the_numbers_in_their_ids() {
        let names: Vec<_> = rows(VALUE).unwrap().iter().map(|row| row.get("name")).collect();
        assert_eq!(names, [&b"milk"[..], b"tea"]);
    }

    #[test]
    fn value_of_any_other_length_is_refused() {
        for length in 0..VALUE.len() {
            assert!(rows(&VALUE[..length]).is_err(), "{length}");
        }
        assert!(rows(&[VALUE, &[0]].concat()).is_err());
    }

    #[test]
    fn huge_count_is_refused() {
        let mut value = VALUE.to_vec();
        value[SIGNATURE.len() + HEADER_REST_BYTES + CLASS_BYTES..][..8].fill(0xff);
        assert!(rows(&value).is_err());
    }
}
