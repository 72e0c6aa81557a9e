//! Table schemas, and FISCO's limits on names, keys and values.

use std::collections::BTreeSet;

use althing_governance::fisco_abi::{TABLE_NAME_BYTES, has_only_name_characters};
use althing_types::Bytes;

use super::exception::Exception;
use super::row::{Fields, field, fields_of};

const FIELD_NAME_BYTES: usize = 64;
const FIELD_LIST_BYTES: usize = 1_024;
const KEY_BYTES: usize = 255;
const VALUE_BYTES: usize = (16 << 20) - 1;

/// The name and fields of a user table, as recorded in the system table `_sys_tables_`.
#[derive(Debug)]
pub(crate) struct Schema {
    /// The table's name with its `u_` prefix, as returned by [`stored_name`].
    pub(crate) name: String,
    pub(crate) key_field: Bytes,
    /// The names of the fields other than the key, separated by commas.
    pub(crate) value_fields: Bytes,
    pub(crate) all_fields: BTreeSet<Bytes>,
}

impl Schema {
    /// Checks the arguments of `createTable`, and returns the row that describes the table.
    pub(crate) fn row_of(name: &str, key_field: &[u8], value_fields: &[u8]) -> Result<Fields, Exception> {
        let key_field = field_name(key_field)?;
        let mut known = BTreeSet::from([key_field]);
        let mut list = Vec::new();
        for name in value_fields.split(|byte| *byte == b',') {
            let name = field_name(name)?;
            if !known.insert(name) {
                return Err(Exception::DuplicateField(name.into()));
            }
            if !list.is_empty() {
                list.push(b',');
            }
            list.extend(name);
            if list.len() > FIELD_LIST_BYTES {
                return Err(Exception::LongFieldList);
            }
        }
        Ok(fields_of([
            ("table_name", name.as_bytes()),
            ("key_field", key_field),
            ("value_field", &list),
        ]))
    }

    pub(crate) fn of_row(name: String, row: &Fields) -> Self {
        let key_field = Bytes::copy_from_slice(field(row, b"key_field"));
        let value_fields = Bytes::copy_from_slice(field(row, b"value_field"));
        let others = value_fields.split(|byte| *byte == b',');
        let others = others.map(|name| value_fields.slice_ref(name));
        Self {
            name,
            all_fields: others.chain([key_field.clone()]).collect(),
            key_field,
            value_fields,
        }
    }

    /// Fails if `entry` has a field that this table lacks, or a value that is too long.
    pub(crate) fn check(&self, entry: &Fields) -> Result<(), Exception> {
        entry.iter().try_for_each(|(name, value)| {
            if !self.all_fields.contains(name) {
                return Err(Exception::UnknownField(name[..].into()));
            }
            check_value(value)
        })
    }
}

/// Validates the name of a user table, and returns it with the prefix `u_`, which distinguishes it from system tables.
pub(crate) fn stored_name(name: &[u8]) -> Result<String, Exception> {
    if name.len() > TABLE_NAME_BYTES {
        return Err(Exception::LongTableName);
    }
    if !has_only_name_characters(name) {
        return Err(Exception::InvalidTableName(name.into()));
    }
    Ok(b"u_".iter().chain(name).copied().map(char::from).collect())
}

fn field_name(text: &[u8]) -> Result<&[u8], Exception> {
    let name = text.trim_ascii();
    if name.len() > FIELD_NAME_BYTES {
        return Err(Exception::LongFieldName);
    }
    if matches!(name.first(), None | Some(b'_')) || !has_only_name_characters(name) {
        return Err(Exception::InvalidFieldName(name.into()));
    }
    Ok(name)
}

pub(crate) const fn check_key(key: &[u8]) -> Result<(), Exception> {
    if key.len() > KEY_BYTES {
        Err(Exception::LongKey(KEY_BYTES))
    } else {
        Ok(())
    }
}

pub(crate) const fn check_value(value: &[u8]) -> Result<(), Exception> {
    if value.len() > VALUE_BYTES {
        Err(Exception::LongValue)
    } else {
        Ok(())
    }
}
