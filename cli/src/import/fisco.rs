//! `althing import fisco`, which writes the manifests and snapshots for a new consortium with the same agencies, nodes,
//! groups, settings and state as a FISCO BCOS 2.x chain.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::ops::Range;
use std::path::{Path, PathBuf};

use althing_planner::manifest::{self, SourceFile};
use althing_planner::name::{ConsortiumName, Namespace};
use althing_types::GroupId;
use althing_types::genesis::CHAIN_IDS;
use anyhow::{Context, anyhow, ensure};
use clap::Args;

use super::chain::Chain;
use super::created::Created;
use super::databases::{self, Moved, Open};
use super::{render, scan};
use crate::terminal::output::{self, Format};

/// The range of the default chain id. It is drawn at random, so that a transaction that was signed for a trial migration is
/// invalid after the real one.
const DEFAULT_CHAIN_IDS: Range<u64> = 100_000_000..1_000_000_000;
/// The number of a note's items that its warning names.
const NAMED_MAX: usize = 3;

/// The arguments of `import fisco`.
#[derive(Debug, Args)]
pub struct FiscoArgs {
    /// A folder with the folders of all nodes below it; the nodes must be stopped
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The folder for the manifests, which must be new or empty
    #[arg(short = 'f', long = "manifests", value_name = "DIR", default_value = "manifests")]
    out: PathBuf,
    /// The folder for the groups' snapshots. It also needs room for temporary files, about three times their size
    #[arg(long, value_name = "DIR", default_value = "snapshots")]
    snapshots: PathBuf,
    /// The name of the consortium and its namespace
    #[arg(long, default_value = "fisco")]
    name: String,
    /// The new chain id. It must be neither the old one nor that of a trial, whose transactions would be valid again [default: a
    /// random one]
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u64).range(CHAIN_IDS))]
    chain_id: Option<u64>,
    /// Read no database, so that every group starts empty, with the members and limits of its old genesis
    #[arg(long, conflicts_with = "snapshots")]
    without_state: bool,
    /// Let this group start empty if no node has its database; can be repeated
    #[arg(long, value_name = "GROUP_ID", conflicts_with = "without_state")]
    start_empty: Vec<u32>,
}

/// Runs `althing import fisco`. After a failure, nothing that it has written is left.
pub(super) fn run(args: &FiscoArgs, open: Open, format: Format) -> anyhow::Result<bool> {
    let name = ConsortiumName::new(&args.name).context("--name")?;
    let found = scan::scan(&args.folder)?;
    let mut warnings = found.warnings.clone();
    let ledgers = if args.without_state {
        BTreeMap::new()
    } else {
        databases::find(&found, open, &mut warnings)?
    };
    let heads = ledgers.iter().map(|(id, ledger)| (*id, &ledger.head)).collect();
    let chain = Chain::of(&found, &heads)?;
    warnings.extend_from_slice(&chain.warnings);
    let old_id = chain.config.id;
    let chain_id = args.chain_id.map_or_else(random_chain_id, Ok)?;
    ensure!(
        chain_id != old_id,
        "with the old chain id {old_id}, anybody who has read the old ledger could have its transactions executed again; choose \
         another --chain-id"
    );
    let without_ledger = chain.groups.iter().filter(|it| !it.is_current && !args.without_state);
    for id in without_ledger.map(|group| group.genesis.group_id) {
        ensure!(
            args.start_empty.contains(&id.get()),
            "no node has a database in data/group{id}/block. Copy the whole folder of a stopped node that uses RocksDB, which a node \
             with MySQL does not (docs/add-ons/fisco.md#if-the-database-cannot-be-read). To give up the state of group {id}, add \
             --start-empty {id}"
        );
    }

    let mut moved = BTreeMap::new();
    let rendered = |moved: &BTreeMap<GroupId, Moved>| {
        let files = render::files(&chain, name.as_str(), chain_id, moved);
        check(&files, name.as_str(), &args.folder).map(|()| files)
    };
    // The conversion can take long, so everything else that can fail comes first.
    rendered(&moved)?;
    let mut created = Created::default();
    prepare(&args.out, &mut created)?;
    for (id, ledger) in ledgers.iter().filter(|(_, ledger)| ledger.head.number > 0) {
        let folder = created.folder(&args.snapshots);
        folder.with_context(|| format!("create {}", args.snapshots.display()))?;
        let file = args.snapshots.join(format!("group-{id}.snapshot"));
        moved.insert(*id, ledger.convert(chain.config, *id, &file, open)?);
        created.file(&file);
    }
    write(&args.out, &rendered(&moved)?, &mut created)?;
    created.keep();

    warnings.extend(moved.iter().flat_map(|(id, moved)| warnings_about(*id, moved)));
    report(&args.out, &chain, chain_id, &moved, &warnings, format)?;
    Ok(true)
}

fn random_chain_id() -> anyhow::Result<u64> {
    let random = getrandom::u64().map_err(|error| anyhow!("draw a chain id: {error}"))?;
    let Range { start, end } = DEFAULT_CHAIN_IDS;
    Ok(start + random % (end - start))
}

/// Validates the manifests as `althing up` does.
fn check(files: &[SourceFile], name: &str, source: &Path) -> anyhow::Result<()> {
    manifest::read(files, &Namespace::new(name)?).map_err(|errors| {
        let errors: Vec<_> = errors.iter().map(ToString::to_string).collect();
        let folder = source.display();
        let errors = errors.join("; ");
        anyhow!("the chain in {folder} does not fit into manifests: {errors}; change that value in a copy of its files, and import the copy")
    })?;
    Ok(())
}

/// Creates the folder for the manifests, which must be new or empty. `althing up` reads a whole folder, so any existing
/// files would be mixed with them.
fn prepare(out: &Path, created: &mut Created) -> anyhow::Result<()> {
    let remedy = "name a new or empty folder with -f";
    let listed = created.folder(out).and_then(|()| fs::read_dir(out));
    let mut listed = listed.map_err(|error| anyhow!("{}: {error}; {remedy}", out.display()))?;
    ensure!(
        listed.next().is_none(),
        "{} is not empty, and nothing is overwritten; {remedy}",
        out.display()
    );
    Ok(())
}

fn write(out: &Path, files: &[SourceFile], created: &mut Created) -> anyhow::Result<()> {
    for file in files {
        let path = out.join(&file.name);
        let failed = || format!("write {}", path.display());
        let mut new = File::create_new(&path).with_context(failed)?;
        created.file(&path);
        new.write_all(file.text.as_bytes()).with_context(failed)?;
    }
    Ok(())
}

/// Returns the warnings about the snapshot of a group.
fn warnings_about(group: GroupId, moved: &Moved) -> Vec<String> {
    let notes = moved.notes.iter().map(|note| {
        let mut text = format!(
            "{}: {}",
            note.heading,
            note.items[..note.count.min(NAMED_MAX)].join(", ")
        );
        if note.count > NAMED_MAX {
            let _ = write!(text, " and {} more (see groups.yaml)", note.count - NAMED_MAX);
        }
        text
    });
    let others = moved
        .summary
        .warnings
        .iter()
        .cloned()
        .chain(moved.summary.size_warning());
    notes
        .chain(others)
        .map(|text| format!("group {group}: {text}"))
        .collect()
}

fn report(
    out: &Path,
    chain: &Chain<'_>,
    chain_id: u64,
    moved: &BTreeMap<GroupId, Moved>,
    warnings: &[String],
    format: Format,
) -> anyhow::Result<()> {
    for warning in warnings {
        output::warning(render::escaped(warning));
    }
    let agencies = chain.agencies.len();
    let nodes = chain.nodes.len();
    let groups = chain.groups.len();
    let out = out.display().to_string();
    if format == Format::Json {
        return output::json(&serde_json::json!({
            "out": out, "chainId": chain_id, "agencies": agencies, "nodes": nodes, "groups": groups, "snapshots": moved,
            "warnings": warnings,
        }));
    }
    let mut text = format!("Wrote {out} (agencies: {agencies}, nodes: {nodes}, groups: {groups}).\n");
    let mut commands = format!("  althing up -f {out}\n");
    for (id, moved) in moved {
        let file = moved.file.display();
        let summary = &moved.summary;
        let _ = writeln!(
            text,
            "Wrote {file} (block: {}, accounts: {}, slots: {}, pages of tables and names: {}).",
            moved.snapshot.source_block.unwrap_or_default(),
            summary.accounts,
            summary.slots,
            summary.pages_of_rows
        );
        let _ = writeln!(commands, "  althing state load {file} --group group-{id}");
    }
    output::text(&format!(
        "{text}The chain id is {chain_id}. Every node and agency gets new keys; blocks, receipts and events are not moved.\n\
         The comments in the manifests name everything without a counterpart. Read them, then run:\n{commands}"
    ))
}
