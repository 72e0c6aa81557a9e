//! Reads the last block of a FISCO ledger, and the members and limits that apply after it.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{B256, NodeId};
use anyhow::{Context, bail, ensure};

use super::database::{Database, Tables};

/// The key under which FISCO BCOS 3.x stores its height.
const HEIGHT_OF_VERSION_3: &[u8] = b"s_current_state:current_number";

/// The last block of a FISCO ledger, with the members and limits that apply after it.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::import) struct Head {
    pub(in crate::import) number: u64,
    pub(in crate::import) hash: B256,
    pub(in crate::import) sealers: BTreeSet<NodeId>,
    pub(in crate::import) observers: BTreeSet<NodeId>,
    /// The system configuration, such as `tx_gas_limit`.
    pub(in crate::import) config: BTreeMap<String, String>,
}

impl Head {
    pub(in crate::import) fn read(database: &dyn Database) -> anyhow::Result<Self> {
        ensure!(
            database.get(HEIGHT_OF_VERSION_3)?.is_none(),
            "it is a database of FISCO BCOS 3.x; only versions 2.0 to 2.11 can be imported"
        );
        let tables = Tables::new(database);
        let text = |key: &str| -> anyhow::Result<String> {
            let value = tables.value(key)?.with_context(|| {
                format!("the key {key} is missing, so the database is incomplete; copy it from the stopped node again")
            })?;
            Ok(String::from_utf8_lossy(&value).into_owned())
        };
        let number = text("_sys_current_state__current_number")?.parse();
        let number: u64 = number.context("the height of the ledger is not a number")?;
        let hash = text(&format!("_sys_number_2_hash__{number}"))?.parse();
        let mut head = Self {
            number,
            hash: hash.with_context(|| format!("the hash of block {number} is malformed"))?,
            sealers: BTreeSet::new(),
            observers: BTreeSet::new(),
            config: BTreeMap::new(),
        };
        tables.scan("_sys_consensus__", |_, rows| {
            for row in rows {
                let id = row.text("node_id")?.parse()?;
                match row.text("type")? {
                    // Under rPBFT, the sealers that vote in the current epoch have a type of their own.
                    "sealer" | "wSealer" => head.sealers.insert(id),
                    "observer" => head.observers.insert(id),
                    other => bail!("a member has the unknown type {other:?}"),
                };
            }
            Ok(())
        })?;
        tables.scan("_sys_config__", |key, rows| {
            let key = String::from_utf8_lossy(key).into_owned();
            head.config.insert(key, rows[0].text("value")?.to_owned());
            Ok(())
        })?;
        Ok(head)
    }
}
