//! Finds the databases of the scanned FISCO nodes, checks that they agree, and writes a snapshot of each group.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use althing_execution::genesis_snapshot::{Entry, Options, SourceIds};
use althing_types::config::ChainConfig;
use althing_types::genesis::{EvmHash, GenesisSnapshot, StateKind};
use althing_types::{Genesis, GroupId, NodeId};
use anyhow::{Context, bail, ensure};

use super::ledger::{self, Database, Head, Layout, Note};
use super::scan::{Found, NodeFolder};
use crate::state::builder::{Builder, Summary};
use crate::state::{folder_for, write};
use crate::terminal::output;

/// What to do about a node whose database cannot be read.
const OTHER_NODE: &str = "let a node with RocksDB and without encryption synchronise, and leave the folder data of the others out of \
                          the copy; or import only the configuration with --without-state";

/// What to do about two databases that differ although they end with the same block.
const ALTERED: &str = "one of the databases is damaged or has been altered, so have their agencies copy them again, and compare them \
                       with a third node's";

/// A function that opens the RocksDB in a folder without changing it.
pub type Open = fn(&Path) -> anyhow::Result<Box<dyn Database>>;

/// A group's ledger, with the databases of its members.
#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) head: Head,
    /// At least one database. All of them end with `head`.
    copies: Vec<NodeDatabase>,
}

/// One node's database of a group.
#[derive(Debug)]
struct NodeDatabase {
    folder: PathBuf,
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

/// Returns the ledger of each group of which some node has a database, and adds a warning for each database that it ignores.
///
/// # Errors
///
/// Fails if a database cannot be read, or two members of a group have different last blocks.
pub(super) fn find(found: &Found, open: Open, warnings: &mut Vec<String>) -> anyhow::Result<BTreeMap<GroupId, Ledger>> {
    let mut copies: BTreeMap<GroupId, Vec<(NodeId, Head, NodeDatabase)>> = BTreeMap::new();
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
                .push((node.identity.node_id, head, NodeDatabase { folder, layout }));
        }
    }
    let mut ledgers = BTreeMap::new();
    for (group, mut copies) in copies {
        // A node that has left the group keeps the ledger that it had then. No single database may decide who has left, because
        // it could then exclude all those that contradict it.
        let members = copies
            .iter()
            .flat_map(|(_, head, _)| head.sealers.union(&head.observers));
        let members: BTreeSet<NodeId> = members.copied().collect();
        if copies.iter().any(|(node, ..)| members.contains(node)) {
            for (_, _, copy) in copies.extract_if(.., |(node, ..)| !members.contains(node)) {
                let folder = copy.folder.display();
                warnings.push(format!(
                    "{folder} is ignored, because its node is no member of group {group}"
                ));
            }
        }
        let (_, head, first) = copies.remove(0);
        if let Some((_, other_head, other)) = copies.iter().find(|(_, other, _)| *other != head) {
            let [first, second] = [(&first, &head), (other, other_head)].map(|(copy, head)| {
                format!(
                    "{} ends with block {} ({})",
                    copy.folder.display(),
                    head.number,
                    head.hash
                )
            });
            let is_same_block = (head.number, head.hash) == (other_head.number, other_head.hash);
            ensure!(
                !is_same_block,
                "the nodes of group {group} have different members or limits: {first}, and {second}; {ALTERED}"
            );
            bail!(
                "the nodes of group {group} disagree: {first}, but {second}; stop the applications, let the nodes reach the same block, \
                 and then stop and copy them again. If one of these nodes has left the group, leave its folder data out of the copy"
            );
        }
        let others = copies.into_iter().map(|(_, _, copy)| copy);
        let copies = std::iter::once(first).chain(others).collect();
        ledgers.insert(group, Ledger { head, copies });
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
    ///
    /// # Errors
    ///
    /// Fails if a database cannot be converted, or two of them have different states. No file is left then.
    pub(super) fn convert(
        &self,
        chain: &ChainConfig,
        group: GroupId,
        file: &Path,
        open: Open,
    ) -> anyhow::Result<Moved> {
        let folder = folder_for(file)?;
        let work = tempfile::tempdir_in(&folder).with_context(|| format!("write in {}", folder.display()))?;
        let scratch = work.path().join("snapshot");
        let convert = |copy: &NodeDatabase| {
            let shown = copy.folder.display();
            output::line_to_stderr(&format!(
                "Reading group {group} at block {} from {shown}",
                self.head.number
            ));
            copy.convert(&self.head, chain, &scratch, open)
                .with_context(|| shown.to_string())
        };
        let mut moved = convert(&self.copies[0])?;
        // The hash of a FISCO block does not cover the whole state, so only a comparison shows that a database was altered.
        for copy in &self.copies[1..] {
            fs::remove_file(&scratch)?;
            ensure!(
                convert(copy)?.snapshot == moved.snapshot,
                "{} and {} end with the same block, but have different states; {ALTERED}",
                self.copies[0].folder.display(),
                copy.folder.display()
            );
        }
        fs::rename(&scratch, file).with_context(|| format!("write {}", file.display()))?;
        file.clone_into(&mut moved.file);
        Ok(moved)
    }
}

impl NodeDatabase {
    /// Writes the state of this database, which must still end with `head`, to the snapshot `file`.
    fn convert(&self, head: &Head, chain: &ChainConfig, file: &Path, open: Open) -> anyhow::Result<Moved> {
        let database = open(&self.folder)?;
        ensure!(
            Head::read(&*database)? == *head,
            "the database has changed during the import; stop the node, and import again"
        );
        let folder = folder_for(file)?;
        let mut builder = Builder::new(&folder, &[]);
        builder.record_source(SourceIds::FiscoChain(chain.id))?;
        builder.record_block(head.number, head.hash)?;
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
