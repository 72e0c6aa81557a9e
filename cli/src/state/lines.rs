//! Reads a state in the project's own format, JSON Lines with one record in each line (docs/reference/state-format.md).

use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::path::Path;

use althing_execution::genesis_snapshot::{Entry, KeyRows, TableSchema, frozen_count, managers, name_version};
use althing_types::{Address, Bytes};
use anyhow::{Context, anyhow, bail, ensure};
use serde::Deserialize;

use super::builder::Builder;
use super::json::{self, Position, VALUE_BYTES_MAX};
use super::sorter::Sorter;

/// The value of `format` in the first line.
pub(super) const FORMAT: &str = "althing-state/1";
/// The maximum number of tables, whose fields are kept in memory.
const TABLES_MAX: usize = 100_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    format: String,
}

#[derive(Deserialize)]
#[serde(
    tag = "type",
    rename_all = "camelCase",
    rename_all_fields = "camelCase",
    deny_unknown_fields
)]
enum Record {
    Account {
        address: String,
        balance: Option<String>,
        nonce: Option<u64>,
        code: Option<String>,
        #[serde(default)]
        managers: Vec<String>,
        #[serde(default)]
        writers: Vec<String>,
        #[serde(default)]
        frozen: bool,
    },
    Slot {
        address: String,
        slot: String,
        value: String,
    },
    Table {
        name: String,
        key_field: String,
        value_fields: Vec<String>,
        creator: Option<String>,
        #[serde(default)]
        writers: Vec<String>,
    },
    Row {
        table: String,
        key: Text,
        /// A list of pairs, because a map would hide a repeated name.
        #[serde(deserialize_with = "pairs")]
        fields: Vec<(String, Text)>,
    },
    Name {
        name: String,
        version: String,
        address: String,
        #[serde(default)]
        abi: String,
    },
    End {
        records: u64,
    },
}

/// The bytes of a key or value in a table, which need not be UTF-8.
#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "a key or value of a row must be a string, or {\"hex\": \"0x…\"}"
)]
enum Text {
    Plain(String),
    Binary { hex: Bytes },
}

impl From<Text> for Bytes {
    fn from(text: Text) -> Self {
        match text {
            Text::Plain(text) => text.into_bytes().into(),
            Text::Binary { hex } => hex,
        }
    }
}

fn pairs<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<(String, Text)>, D::Error> {
    struct InOrder;
    impl<'de> serde::de::Visitor<'de> for InOrder {
        type Value = Vec<(String, Text)>;

        fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("an object from names to values")
        }

        fn visit_map<A: serde::de::MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| map.next_entry().transpose()).collect()
        }
    }
    deserializer.deserialize_map(InOrder)
}

/// Reads the records of a file into `builder`, with temporary files in `folder`.
pub(super) fn read(source: &mut dyn BufRead, builder: &mut Builder, folder: &Path) -> anyhow::Result<()> {
    let position = Position::default();
    let mut file = File {
        builder,
        tables: BTreeMap::new(),
        rows: Sorter::new(folder),
        records: 0,
        frozen: 0,
        has_ended: false,
    };
    let mut text = Vec::new();
    loop {
        let line = position.line();
        text.clear();
        if source.take(VALUE_BYTES_MAX + 1).read_until(b'\n', &mut text)? == 0 {
            ensure!(
                file.has_ended,
                "the file is truncated: it ends at line {line} without a record of the type end"
            );
            return file.finish();
        }
        position.advance(&text);
        file.read_line(line, &text).with_context(|| format!("line {line}"))?;
    }
}

struct File<'a> {
    builder: &'a mut Builder,
    tables: BTreeMap<String, TableSchema>,
    /// The encoded rows by the key that `row_key` gives.
    rows: Sorter,
    /// The number of records after the first line.
    records: u64,
    /// The number of frozen contracts.
    frozen: u64,
    has_ended: bool,
}

fn addresses(texts: &[String]) -> anyhow::Result<Vec<Address>> {
    texts.iter().map(|text| json::address(text)).collect()
}

/// Returns the key that sorts a row: its table, or `None` for the contract names, and then its own key.
fn row_key(table: Option<&str>, key: &[u8]) -> Vec<u8> {
    let table = table.map_or_else(|| vec![0], |name| [&[1 + name.len() as u8], name.as_bytes()].concat());
    [&table[..], &[key.len() as u8], key].concat()
}

/// Takes a result of [`row_key`] apart.
fn parts_of(sort_key: &[u8]) -> Option<(Option<&str>, &[u8])> {
    let (length, rest) = sort_key.split_first()?;
    let (table, rest) = rest.split_at_checked(usize::from(length.saturating_sub(1)))?;
    let table = if *length > 0 { str::from_utf8(table).ok() } else { None };
    Some((table, rest.get(1..)?))
}

impl File<'_> {
    fn read_line(&mut self, line: u64, text: &[u8]) -> anyhow::Result<()> {
        ensure!(
            text.len() as u64 <= VALUE_BYTES_MAX,
            "it exceeds {} MiB",
            VALUE_BYTES_MAX >> 20
        );
        // The parser has seen only this line, so its own line number would mislead.
        let explain = |error: serde_json::Error| {
            anyhow!(
                "{}",
                error.to_string().replace(" line 1 ", " ").replace(" line 2 ", " ")
            )
        };
        if line == 1 {
            let header: Header = serde_json::from_slice(text).map_err(explain)?;
            ensure!(header.format == FORMAT, "its format is not {FORMAT}");
        } else if !text.trim_ascii().is_empty() {
            ensure!(!self.has_ended, "it follows the record of the type end");
            self.add(line, serde_json::from_slice(text).map_err(explain)?)?;
            self.records += 1;
        }
        Ok(())
    }

    fn add(&mut self, line: u64, record: Record) -> anyhow::Result<()> {
        let mut entries = Vec::new();
        match record {
            Record::Account {
                address,
                balance,
                nonce,
                code,
                managers: accounts,
                writers,
                frozen,
            } => {
                let address = json::address(&address)?;
                let accounts = addresses(&accounts).context("its managers")?;
                let writers = addresses(&writers).context("its writers")?;
                let code = json::bytes("code", code.as_deref().unwrap_or_default())?;
                ensure!(
                    !code.is_empty() || (accounts.is_empty() && writers.is_empty() && !frozen),
                    "only an account with code has managers and writers, and can be frozen in a snapshot"
                );
                if frozen || !accounts.is_empty() {
                    entries.extend(managers(address, &accounts, frozen)?);
                }
                self.frozen += u64::from(frozen);
                entries.extend((!writers.is_empty()).then_some(Entry::ContractWriters {
                    contract: address,
                    accounts: writers,
                }));
                entries.push(Entry::Account {
                    address,
                    nonce: nonce.unwrap_or(0),
                    balance: json::quantity("balance", balance.as_deref().unwrap_or_default())?,
                    code,
                });
            }
            Record::Slot { address, slot, value } => {
                // Without the prefix, "10" could be ten or sixteen.
                ensure!(
                    slot.starts_with("0x") && value.starts_with("0x"),
                    "a slot and its value must begin with 0x"
                );
                let entry = Entry::Slot {
                    address: json::address(&address)?,
                    slot: json::hex_word(&slot)?,
                    value: json::hex_word(&value)?,
                };
                self.builder.add_foreign(line, &entry)?;
            }
            Record::Table {
                name,
                key_field,
                value_fields,
                creator,
                writers,
            } => {
                ensure!(self.tables.len() < TABLES_MAX, "a file may have {TABLES_MAX} tables");
                ensure!(
                    value_fields.iter().all(|it| !it.contains(',')),
                    "the name of a field cannot have a comma"
                );
                let creator = creator
                    .as_deref()
                    .map(json::address)
                    .transpose()
                    .context("its creator")?;
                let writers = addresses(&writers).context("its writers")?;
                let schema;
                (schema, entries) = TableSchema::new(&name, &key_field, &value_fields.join(","), creator)?;
                ensure!(
                    self.tables.insert(name.clone(), schema).is_none(),
                    "the table {name} is listed twice; remove one"
                );
                entries.extend((!writers.is_empty()).then_some(Entry::TableWriters {
                    table: name,
                    accounts: writers,
                }));
            }
            Record::Row { table, key, fields } => {
                let schema = self
                    .tables
                    .get(&table)
                    .context("no earlier line declares the row's table")?;
                let count = fields.len();
                let fields: BTreeMap<_, _> = fields
                    .into_iter()
                    .map(|(name, value)| (name.into_bytes().into(), value.into()))
                    .collect();
                ensure!(fields.len() == count, "the row has a field twice; remove one");
                let key = Bytes::from(key);
                let row = schema.row(&key, fields)?;
                self.rows.add(&row_key(Some(&table), &key), line, &row)?;
            }
            Record::Name {
                name,
                version,
                address,
                abi,
            } => {
                let row = name_version(&name, &version, json::address(&address)?, &abi)?;
                self.rows.add(&row_key(None, name.as_bytes()), line, &row)?;
            }
            Record::End { records } if records == self.records => {
                self.has_ended = true;
                entries.push(frozen_count(self.frozen));
            }
            Record::End { records } => bail!(
                "the end record counts {records} records, but the file has {} before it",
                self.records
            ),
        }
        entries.iter().try_for_each(|entry| self.builder.add(line, entry))
    }

    /// Puts the rows of each key into pages, in the order of their lines.
    fn finish(self) -> anyhow::Result<()> {
        let Self {
            builder, tables, rows, ..
        } = self;
        let mut add = |line: u64, entries: Vec<Entry>| {
            let added = entries.iter().try_for_each(|entry| builder.add(line, entry));
            added.with_context(|| format!("line {line}"))
        };
        // The sort key, the line of the last row, and the rows of the key that is being collected.
        let mut open: Option<(Vec<u8>, u64, KeyRows)> = None;
        rows.finish(|sort_key, line, row| {
            if let Some((_, last_line, rows)) = open.take_if(|(other, ..)| other != sort_key) {
                add(last_line, rows.finish())?;
            }
            let (table, key) = parts_of(sort_key).context("a temporary file is damaged")?;
            let begin = || match table.and_then(|table| tables.get(table)) {
                Some(schema) => schema.rows(key),
                None => KeyRows::of_name(&String::from_utf8_lossy(key)),
            };
            let (_, last_line, rows) = open.get_or_insert_with(|| (sort_key.to_vec(), line, begin()));
            let previous = std::mem::replace(last_line, line);
            match table {
                Some(_) => add(previous, Vec::from_iter(rows.push(row))),
                None => add(line, rows.push_version(row)),
            }
        })?;
        open.map_or(Ok(()), |(_, line, rows)| add(line, rows.finish()))
    }
}
