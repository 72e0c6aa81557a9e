//! Converts the tables of FISCO's users, the contract names, and the lists of writers.

use std::collections::{BTreeMap, BTreeSet};

use althing_execution::genesis_snapshot::{Entry, EntryError, KeyRows, TableSchema, name_version};
use althing_types::{Address, Bytes};
use anyhow::{Context, ensure};

use super::accounts::Accounts;
use super::archive::Row;
use super::database::Tables;
use super::layout::{LAYOUTS, Layout};
use super::notes::{Notes, Topic};
use crate::state::builder::Builder;

/// The maximum number of users' tables, whose fields are kept in memory.
const TABLES_MAX: usize = 100_000;
/// The prefixes of the tables that need no conversion or have their own: the system's, and the hints for parallel execution,
/// which Althing finds by itself.
const UNLISTED: [&str; 3] = ["_sys_", "cp_", "_contract_parafunc_"];
/// The table in which FISCO's benchmark contract keeps its balances.
const DAG_TRANSFER: &str = "dag_transfer";

/// A user's table.
struct Table {
    key_field: Vec<u8>,
    /// `None` if the table is left out.
    schema: Option<TableSchema>,
}

/// The users' tables of a ledger.
pub(super) struct Catalogue {
    layout: &'static Layout,
    /// The tables by their names without the prefix.
    tables: BTreeMap<Vec<u8>, Table>,
}

impl Catalogue {
    /// Reads `_sys_tables_`, and adds the definitions of the users' tables to `builder`.
    pub(super) fn read(
        source: &Tables<'_>,
        layout: &'static Layout,
        builder: &mut Builder,
        notes: &mut Notes,
    ) -> anyhow::Result<Self> {
        let mut tables = BTreeMap::new();
        source.scan("_sys_tables__", |name, rows| {
            let name = String::from_utf8_lossy(name);
            if let Some(name) = name.strip_prefix(layout.user_prefix) {
                ensure!(tables.len() < TABLES_MAX, "a ledger may have {TABLES_MAX} tables");
                tables.insert(name.into(), Table::define(name, &rows[0], builder, notes)?);
            } else if layout.account_of(&name).is_none() && !UNLISTED.iter().any(|prefix| name.starts_with(prefix)) {
                ensure!(
                    LAYOUTS.iter().all(|other| other.account_of(&name).is_none()),
                    "this account was stored under another supported_version than config.ini has; copy that file from the node again"
                );
                notes.add(Topic::Table, format!("{name} (it belongs to a precompiled contract)"));
            }
            Ok(())
        })?;
        Ok(Self { layout, tables })
    }

    /// Adds the rows of all users' tables to `builder`.
    pub(super) fn rows(&self, source: &Tables<'_>, builder: &mut Builder, notes: &mut Notes) -> anyhow::Result<()> {
        source.scan(self.layout.user_prefix, |stored_key, rows| {
            // Names and keys may have underscores, so `a_b_c` can hold rows of both `a` and `a_b`. The key field tells them apart.
            let splits = (0..stored_key.len()).filter(|at| stored_key[*at] == b'_');
            let candidates: Vec<_> = splits
                .filter_map(|at| Some((self.tables.get(&stored_key[..at])?, &stored_key[at + 1..])))
                .collect();
            let mut pages: BTreeMap<&[u8], KeyRows> = BTreeMap::new();
            let mut entries = Vec::new();
            for row in rows {
                let mut outcome = Err("no table has such a key".to_owned());
                for (table, key) in candidates.iter().filter(|(it, key)| row.get(&it.key_field) == *key) {
                    outcome = table.encode(key, row).map(|encoded| (*key, encoded));
                    if outcome.is_ok() {
                        break;
                    }
                }
                match outcome {
                    Ok((key, (schema, encoded))) => {
                        entries.extend(pages.entry(key).or_insert_with(|| schema.rows(key)).push(&encoded));
                    }
                    Err(why) => notes.add(Topic::Row, format!("{} ({why})", stored_key.escape_ascii())),
                }
            }
            entries.extend(pages.into_values().flat_map(KeyRows::finish));
            entries.iter().try_for_each(|entry| builder.add(0, entry))
        })
    }

    /// Adds the lists of writers of tables and contracts to `builder`, and notes the lists that a snapshot cannot hold.
    pub(super) fn writers(
        &self,
        accounts: &Accounts<'_>,
        builder: &mut Builder,
        notes: &mut Notes,
    ) -> anyhow::Result<()> {
        accounts.tables.scan("_sys_table_access__", |name, rows| {
            let name = String::from_utf8_lossy(name);
            let parse = |row: &Row<'_>| row.text("address")?.parse().context("a writer is no address");
            let writers = rows.iter().map(parse).collect::<anyhow::Result<BTreeSet<Address>>>()?;
            let is_moved = |table: &&str| self.tables.get(table.as_bytes()).is_some_and(|it| it.schema.is_some());
            if let Some(table) = name.strip_prefix(self.layout.user_prefix).filter(is_moved) {
                notes.add(Topic::RestrictedTable, table.to_owned());
                let table = table.to_owned();
                let entry = Entry::TableWriters {
                    table,
                    accounts: Vec::from_iter(writers),
                };
                return builder.add(0, &without_surplus(entry, &name, notes));
            }
            if let Some(contract) = self.layout.account_of(&name)
                && accounts.is_contract(contract)?
            {
                let accounts = Vec::from_iter(writers);
                let entry = Entry::ContractWriters { contract, accounts };
                return builder.add(0, &without_surplus(entry, &name, notes));
            }
            for writer in writers {
                match &*name {
                    "_sys_tables_" => notes.add(Topic::Deployer, format!("{writer:#x}")),
                    _ if name.starts_with("_sys_") => notes.add(Topic::Governor, format!("{writer:#x} ({name})")),
                    _ => notes.add(Topic::Writers, format!("{writer:#x} ({name})")),
                }
            }
            Ok(())
        })
    }
}

/// Shortens the list of writers of the table `name` to Althing's limit. FISCO has none, so any deployer could otherwise block the move.
fn without_surplus(mut entry: Entry, name: &str, notes: &mut Notes) -> Entry {
    if let Err(EntryError::Writers(limit)) = entry.check()
        && let Entry::TableWriters { accounts, .. } | Entry::ContractWriters { accounts, .. } = &mut entry
    {
        for writer in accounts.split_off(accounts.len().min(limit as usize)) {
            notes.add(Topic::Surplus, format!("{writer:#x} (a writer of {name})"));
        }
    }
    entry
}

impl Table {
    /// Adds the definition of a table to `builder`. Before 2.2, FISCO allowed names that Althing refuses.
    fn define(name: &str, row: &Row<'_>, builder: &mut Builder, notes: &mut Notes) -> anyhow::Result<Self> {
        let [key_field, value_fields] = ["key_field", "value_field"].map(|it| String::from_utf8_lossy(row.get(it)));
        if name == DAG_TRANSFER {
            let why = "only the balances of the benchmark contract 0x5002; the rows are moved";
            notes.add(Topic::Table, format!("{name} ({why})"));
        }
        let schema = match TableSchema::new(name, &key_field, &value_fields, None) {
            Ok((schema, entries)) => {
                entries.iter().try_for_each(|entry| builder.add(0, entry))?;
                Some(schema)
            }
            Err(why) => {
                notes.add(Topic::Table, format!("{name} ({why})"));
                None
            }
        };
        Ok(Self {
            key_field: key_field.trim().into(),
            schema,
        })
    }

    /// Returns the schema with the encoded row, or the reason why the table cannot have this row.
    fn encode(&self, key: &[u8], row: &Row<'_>) -> Result<(&TableSchema, Vec<u8>), String> {
        let schema = self.schema.as_ref().ok_or("its table is left out")?;
        let fields = row.own_fields();
        let fields = fields.map(|(name, value)| (Bytes::copy_from_slice(name), Bytes::copy_from_slice(value)));
        let encoded = schema.row(key, fields.collect()).map_err(|why| why.to_string())?;
        Ok((schema, encoded))
    }
}

/// Adds the versions of all contract names to `builder`.
pub(super) fn names(source: &Tables<'_>, builder: &mut Builder, notes: &mut Notes) -> anyhow::Result<()> {
    source.scan("_sys_cns__", |name, rows| {
        // Before 2.7, FISCO accepted any text as an address.
        let encode = |row: &Row<'_>| -> anyhow::Result<Vec<u8>> {
            let address = row.text("address")?.parse().context("its address is malformed")?;
            Ok(name_version(
                str::from_utf8(name)?,
                row.text("version")?,
                address,
                row.text("abi")?,
            )?)
        };
        let mut versions = KeyRows::of_name(&String::from_utf8_lossy(name));
        let mut entries = Vec::new();
        for row in rows {
            match encode(row) {
                Ok(encoded) => entries.extend(versions.push_version(&encoded)),
                Err(why) => {
                    let version = row.get("version").escape_ascii();
                    notes.add(Topic::Name, format!("{}:{version} ({why})", name.escape_ascii()));
                }
            }
        }
        entries.extend(versions.finish());
        entries.iter().try_for_each(|entry| builder.add(0, entry))
    })
}
