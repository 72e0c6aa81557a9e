//! Converts tables, rows, contract names and contract managers to the entries of a genesis snapshot. The entries are what the
//! system contracts would have stored, and the same rules apply.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::fisco_abi::{CNS, CNS_TABLE, DEPLOY_TABLE, LIFE_CYCLE, TABLE_FACTORY};
use althing_types::{Address, Bytes, U256};

use super::entry::Entry;
use crate::system::{FROZEN_COUNT, MANAGERS_MAX, NAME_BYTES, Rows, creator_slot, manager_words, version_slot};
use crate::tables::{Exception, Schema, check_key, page, row, stored_name};

/// The reason why a table, a row, a name or a list of managers is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("{0}")]
    Table(String),
    #[error("a name and its version may each have {NAME_BYTES} bytes")]
    LongName,
    #[error("a list of managers may have up to {MANAGERS_MAX} different accounts")]
    Managers,
}

impl From<Exception> for RecordError {
    fn from(exception: Exception) -> Self {
        Self::Table(match exception {
            Exception::UnknownField(name) => format!("the table has no field \"{name}\"; add it to valueFields"),
            other => other.to_string(),
        })
    }
}

/// The name and fields of a user's table.
#[derive(Debug)]
pub struct TableSchema(Schema);

impl TableSchema {
    /// Checks the arguments of `createTable`, and returns the table with the entries that describe it. `creator` is the contract
    /// that created it, which may write to it for the table's writers.
    pub fn new(
        name: &str,
        key_field: &str,
        value_fields: &str,
        creator: Option<Address>,
    ) -> Result<(Self, Vec<Entry>), RecordError> {
        let name = stored_name(name.as_bytes())?;
        let row = Schema::row_of(&name, key_field.as_bytes(), value_fields.as_bytes())?;
        let mut rows = KeyRows::new(DEPLOY_TABLE, name.as_bytes());
        rows.push(&page::encode_row(&row));
        let mut entries = rows.finish();
        entries.extend(creator.map(|creator| Entry::Slot {
            address: TABLE_FACTORY,
            slot: creator_slot(&name),
            value: creator.into_word().into(),
        }));
        Ok((Self(Schema::of_row(name, &row)), entries))
    }

    /// Checks a row as `insert` does, and encodes it for [`KeyRows::push`].
    pub fn row(&self, key: &[u8], mut fields: BTreeMap<Bytes, Bytes>) -> Result<Vec<u8>, RecordError> {
        check_key(key)?;
        self.0.check(&fields)?;
        let given = fields.insert(self.0.key_field.clone(), Bytes::copy_from_slice(key));
        if given.is_some_and(|given| given[..] != *key) {
            return Err(RecordError::Table(
                "the row's key field differs from its key".to_owned(),
            ));
        }
        Ok(page::checked_row(&fields)?)
    }

    /// Begins the rows under one key of this table.
    pub fn rows(&self, key: &[u8]) -> KeyRows {
        KeyRows::new(&self.0.name, key)
    }
}

/// Collects the rows under one key of a table into pages, in the order of their insertion.
#[derive(Debug)]
pub struct KeyRows {
    table: String,
    key: Vec<u8>,
    /// The places of the last page, and its encoded rows.
    places: std::ops::Range<u64>,
    rows: Vec<u8>,
}

impl KeyRows {
    fn new(table: &str, key: &[u8]) -> Self {
        Self {
            table: table.to_owned(),
            key: key.to_vec(),
            places: 0..0,
            rows: Vec::new(),
        }
    }

    /// Begins the versions of a contract's name. Add them with [`Self::push_version`].
    pub fn of_name(name: &str) -> Self {
        Self::new(CNS_TABLE, name.as_bytes())
    }

    /// Appends an encoded row, and returns the page that it has completed, if any.
    pub fn push(&mut self, row: &[u8]) -> Option<Entry> {
        let full = (!page::has_room(&self.rows, row)).then(|| self.end_page());
        self.rows.extend(row);
        self.places.end += 1;
        full.flatten()
    }

    /// Appends a row from [`name_version`], and returns the entries that it has completed.
    pub fn push_version(&mut self, row: &[u8]) -> Vec<Entry> {
        let mut entries = Vec::from_iter(self.end_page());
        self.push(row);
        let version = page::fields_in(row).find(|(name, _)| *name == b"version");
        entries.push(Entry::Slot {
            address: CNS,
            slot: version_slot(&self.key, version.unwrap_or_default().1),
            value: U256::from(self.places.end),
        });
        entries
    }

    fn end_page(&mut self) -> Option<Entry> {
        if self.places.is_empty() {
            return None;
        }
        let stored = Rows::new(&self.table, &self.key).page(self.places.start, &std::mem::take(&mut self.rows));
        self.places.start = self.places.end;
        Some(Entry::Page(stored))
    }

    /// Returns the last page, and the slot that points to it.
    pub fn finish(mut self) -> Vec<Entry> {
        let index = Entry::Slot {
            address: TABLE_FACTORY,
            slot: Rows::new(&self.table, &self.key).slot(0),
            value: Rows::last_page_word(&self.places),
        };
        self.end_page().map(|page| vec![page, index]).unwrap_or_default()
    }
}

/// Checks one version of a contract's name, and encodes its row for [`KeyRows::push_version`].
pub fn name_version(name: &str, version: &str, address: Address, abi: &str) -> Result<Vec<u8>, RecordError> {
    if name.len().max(version.len()) > NAME_BYTES {
        return Err(RecordError::LongName);
    }
    let address = format!("{address:#x}");
    let fields = [
        ("name", name),
        ("version", version),
        ("address", &address),
        ("abi", abi),
    ];
    let fields = row::fields_of(fields.map(|(name, value)| (name, value.as_bytes())));
    Ok(page::checked_row(&fields)?)
}

/// Returns the entries that make `accounts` the managers of `contract`, and that freeze it if `is_frozen`. A snapshot with frozen
/// contracts also needs the entry of [`frozen_count`].
pub fn managers(contract: Address, accounts: &[Address], is_frozen: bool) -> Result<Vec<Entry>, RecordError> {
    let different = BTreeSet::from_iter(accounts).len();
    if different != accounts.len() || different as u64 > MANAGERS_MAX {
        return Err(RecordError::Managers);
    }
    Ok(manager_words(contract, accounts, is_frozen)
        .map(life_cycle_slot)
        .collect())
}

/// Returns the entry that records how many contracts are frozen.
pub fn frozen_count(count: u64) -> Entry {
    life_cycle_slot((FROZEN_COUNT, U256::from(count)))
}

const fn life_cycle_slot((slot, value): (U256, U256)) -> Entry {
    Entry::Slot {
        address: LIFE_CYCLE,
        slot,
        value,
    }
}
