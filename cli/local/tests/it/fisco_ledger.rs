//! Writes databases as FISCO BCOS 2.x does, in the layout of any `supported_version`. The end-to-end cases use them too.

use std::collections::BTreeMap;
use std::path::Path;

use alloy_primitives::{Address, B256, hex, keccak256};
use althing_types::HashFn;
use rocksdb::{DB, DBCompressionType, Options};

use super::fisco_folders::replace;

/// The names and values of a row's fields.
type Row = BTreeMap<Vec<u8>, Vec<u8>>;

/// The ledger of one group.
#[derive(Clone)]
pub(crate) struct Ledger {
    /// The second number of `supported_version`.
    minor: u32,
    pub(crate) hash: HashFn,
    /// The rows by the key of the database.
    rows: BTreeMap<Vec<u8>, Vec<Row>>,
    last_id: u64,
}

/// Returns the hash of the block at `height`.
pub(crate) fn block_hash(height: u64) -> B256 {
    keccak256(height.to_be_bytes())
}

impl Ledger {
    /// Creates a ledger of version 2.`minor` that ends at `height`. `members` are nodeIDs with their types.
    pub(crate) fn new(minor: u32, height: u64, members: &[(&str, &str)]) -> Self {
        let mut ledger = Self {
            minor,
            hash: |bytes| keccak256(bytes),
            rows: BTreeMap::new(),
            // The ids cross a power of ten, so that they sort differently as text.
            last_id: 90,
        };
        let hash = hex::encode(block_hash(height));
        let height = height.to_string();
        ledger.set("_sys_current_state_", "current_number", &height);
        ledger.insert(
            "_sys_number_2_hash_",
            ("number", &height),
            &[("value", hash.as_bytes())],
        );
        for (id, kind) in members {
            let fields = [("node_id", id.as_bytes()), ("type", kind.as_bytes())];
            ledger.insert("_sys_consensus_", ("name", "node"), &fields);
        }
        ledger
    }

    /// Appends a row under `key`, which is the name of the table's key field with its value. `fields` can replace `_status_`
    /// and `_id_`.
    pub(crate) fn insert(&mut self, table: &str, key: (&str, &str), fields: &[(&str, &[u8])]) {
        self.last_id += 1;
        let id = self.last_id.to_string();
        let usual = [("_id_", id.as_str()), ("_num_", "1"), ("_status_", "0"), key];
        let usual = usual.map(|(name, value)| (name, value.as_bytes()));
        let row = usual.iter().chain(fields);
        let row = row.map(|(name, value)| (name.as_bytes().to_vec(), value.to_vec()));
        let rows = self.rows.entry(format!("{table}_{}", key.1).into()).or_default();
        rows.push(row.collect());
    }

    /// Replaces the rows under `key` of a table with the fields `key` and `value`.
    pub(crate) fn set(&mut self, table: &str, key: &str, value: impl AsRef<[u8]>) {
        self.rows.remove(format!("{table}_{key}").as_bytes());
        self.insert(table, ("key", key), &[("value", value.as_ref())]);
    }

    /// Adds a table with this stored name to the list of tables.
    pub(crate) fn define(&mut self, table: &str, key_field: &str, value_fields: &str) {
        let fields = [
            ("key_field", key_field.as_bytes()),
            ("value_field", value_fields.as_bytes()),
        ];
        self.insert("_sys_tables_", ("table_name", table), &fields);
    }

    /// Creates a user's table, and returns its stored name.
    pub(crate) fn table(&mut self, name: &str, key_field: &str, value_fields: &str) -> String {
        let table = format!("{}{name}", if self.minor < 2 { "_user_" } else { "u_" });
        self.define(&table, key_field, value_fields);
        table
    }

    /// Creates an account, and returns the name of its table.
    pub(crate) fn account(&mut self, address: Address, nonce: u64, balance: u64, code: &[u8]) -> String {
        let table = match self.minor {
            ..2 => format!("_contract_data_{address:x}_"),
            _ => format!("c_{address:x}"),
        };
        self.define(&table, "key", "value");
        for (key, bytes) in [("code", code), ("codeHash", &(self.hash)(code)[..])] {
            match self.minor {
                ..5 => self.set(&table, key, hex::encode(bytes)),
                _ => self.set(&table, key, bytes),
            }
        }
        self.set(&table, "nonce", nonce.to_string());
        self.set(&table, "balance", balance.to_string());
        self.set(&table, "alive", "true");
        table
    }

    /// Adds `writer` to the list of those who may write to `table`.
    pub(crate) fn grant(&mut self, table: &str, writer: Address) {
        let address = format!("{writer:#x}");
        self.insert(
            "_sys_table_access_",
            ("table_name", table),
            &[("address", address.as_bytes())],
        );
    }

    /// Stores this as the ledger of `group` in the folder of a node from `fisco_folders`, and adapts its `config.ini`. Returns
    /// the open database. Every second key is in a compressed file, and the others are only in the write-ahead log.
    pub(crate) fn store(&self, node: &Path, group: u32) -> DB {
        let config = node.join("config.ini");
        replace(&config, "enable=true", "enable=false");
        replace(&config, "=2.9.1", &format!("=2.{}.0", self.minor));
        let mut options = Options::default();
        options.create_if_missing(true);
        options.set_compression_type(DBCompressionType::Snappy);
        let database = DB::open(&options, node.join(format!("data/group{group}/block/RocksDB"))).unwrap();
        for half in 0..2 {
            database.flush().unwrap();
            for (key, rows) in self.rows.iter().skip(half).step_by(2) {
                database.put(key, archive(rows)).unwrap();
            }
        }
        database
    }
}

/// Encodes rows as Boost's binary archive does.
fn archive(rows: &[Row]) -> Vec<u8> {
    let string = |bytes: &[u8]| [&bytes.len().to_le_bytes(), bytes].concat();
    let count = |count: usize| [&count.to_le_bytes()[..], &[0; 4]].concat();
    let class = [0; 5];
    let mut bytes = string(b"serialization::archive");
    bytes.extend([17, 0, 4, 8, 4, 8, 1, 0, 0, 0]);
    bytes.extend(class);
    bytes.extend(count(rows.len()));
    for (index, row) in rows.iter().enumerate() {
        let classes = if index == 0 { &class[..] } else { &[] };
        bytes.extend([classes, &count(row.len()), classes].concat());
        for (name, value) in row {
            bytes.extend([string(name), string(value)].concat());
        }
    }
    bytes
}
