//! Finds the databases of the scanned FISCO nodes, checks that they agree, and writes a snapshot from one of each group.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use althing_execution::genesis_snapshot::{Entry, Options, SourceIds};
use althing_types::config::ChainConfig;
use althing_types::genesis::{EvmHash, GenesisSnapshot, StateKind};
use althing_types::{Genesis, GroupId};
use anyhow::{Context, bail, ensure};

use super::ledger::{self, Database, Head, Layout, Note};
use super::scan::{Found, NodeFolder};
use crate::state::builder::{Builder, Summary};
use crate::state::{folder_for, write};
use crate::terminal::output;

/// What to do about a node whose database cannot be read.
const OTHER_NODE: &str = "let a node with RocksDB and without encryption synchronise, and leave the folder data of the others out of \
                          the copy; or import only the configuration with --without-state";

/// A function that opens the RocksDB in a folder without changing it.
pub type Open = fn(&Path) -> anyhow::Result<Box<dyn Database>>;

/// The database from which a group's state is taken.
#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) folder: PathBuf,
    pub(super) head: Head,
    layout: &'static Layout,
}

/// A snapshot that has been written.
#[derive(Debug, serde::Serialize)]
pub(super) struct Moved {
    pub(super) file: PathBuf,
    pub(super) snapshot: GenesisSnapshot,
    pub(super) summary: Summary,
    pub(super) notes: Vec<Note>,
}

/// Returns the ledger of each group of which some node has a database.
///
/// # Errors
///
/// Fails if a database cannot be read, or two members of a group have different last blocks.
pub(super) fn find(found: &Found, open: Open) -> anyhow::Result<BTreeMap<GroupId, Ledger>> {
    let mut copies: BTreeMap<GroupId, Vec<(&NodeFolder, Ledger)>> = BTreeMap::new();
    for node in &found.nodes {
        for (genesis, _) in &node.groups {
            let group = genesis.value.group_id;
            let storage = node.data.join(format!("group{group}/block"));
            let Some(folder) = locate(&storage, node, &genesis.value).with_context(|| storage.display().to_string())?
            else {
                continue;
            };
            let head = open(&folder).and_then(|database| Head::read(&*database));
            let head = head.with_context(|| folder.display().to_string())?;
            let layout = Layout::of(node.supported_version.as_deref());
            copies
                .entry(group)
                .or_default()
                .push((node, Ledger { folder, head, layout }));
        }
    }
    let mut ledgers = BTreeMap::new();
    for (group, mut copies) in copies {
        copies.sort_by_key(|(_, ledger)| std::cmp::Reverse(ledger.head.number));
        let (_, newest) = copies.remove(0);
        // A node that has left the group keeps the ledger that it had then.
        let mut members = copies
            .iter()
            .filter(|(node, _)| newest.head.has_member(&node.identity.node_id));
        if let Some((_, other)) = members.find(|(_, other)| other.head != newest.head) {
            let [first, second] = [&newest, other].map(|Ledger { folder, head, .. }| {
                format!("{} ends with block {} ({})", folder.display(), head.number, head.hash)
            });
            bail!(
                "the nodes of group {group} disagree: {first}, but {second}; stop the applications, let the nodes reach the same block, \
                 and then stop and copy them again"
            );
        }
        ledgers.insert(group, newest);
    }
    Ok(ledgers)
}

/// Returns the folder of the RocksDB below a group's folder `block`, or `None` if the node has stored nothing there.
fn locate(storage: &Path, node: &NodeFolder, genesis: &Genesis) -> anyhow::Result<Option<PathBuf>> {
    if !storage.try_exists()? || fs::read_dir(storage)?.next().is_none() {
        return Ok(None);
    }
    ensure!(
        genesis.state != StateKind::Mpt,
        "the group has the state type mpt, whose accounts cannot be read; import only the configuration with --without-state"
    );
    ensure!(!node.is_encrypted, "the database is encrypted; {OTHER_NODE}");
    ensure!(
        !storage.join("Scalable").exists(),
        "the storage type Scalable cannot be read; {OTHER_NODE}"
    );
    let folder = storage.join("RocksDB");
    ensure!(
        folder.is_dir(),
        "it has no folder RocksDB, so the node has another storage type; {OTHER_NODE}"
    );
    Ok(Some(folder))
}

impl Ledger {
    /// Writes the state of this ledger to the snapshot `file`. `chain` and `group` identify the source.
    pub(super) fn convert(
        &self,
        chain: &ChainConfig,
        group: GroupId,
        file: &Path,
        open: Open,
    ) -> anyhow::Result<Moved> {
        let number = self.head.number;
        output::line_to_stderr(&format!("Reading group {group} at block {number}"));
        let database = open(&self.folder)?;
        ensure!(
            Head::read(&*database)? == self.head,
            "the database has changed during the import; stop the node, and import again"
        );
        let folder = folder_for(file)?;
        let mut builder = Builder::new(&folder, &[]);
        builder.record_source(SourceIds::Fisco { chain: chain.id, group })?;
        builder.record_block(number, self.head.hash)?;
        let is_sm = chain.cryptography.sm_crypto();
        let options = Options {
            fisco_semantics: true,
            evm_hash: if is_sm { EvmHash::Sm3 } else { EvmHash::Keccak256 },
        };
        builder.add(0, &Entry::Options(options))?;
        let hash = althing_planner::suite::of(chain.cryptography).hash_fn();
        let notes = ledger::convert(&*database, self.layout, hash, &mut builder)?;
        drop(database);
        let (snapshot, summary) = write(builder, file, &folder)?;
        Ok(Moved {
            file: file.to_owned(),
            snapshot,
            summary,
            notes,
        })
    }
}
