//! `store verify`, which checks the ledgers in the nodes' external databases (stores).
//!
//! The command runs `althing-node` to do the work, because only that program contains the ledger code and the database
//! drivers.

use std::collections::BTreeMap;
use std::path::PathBuf;

use althing_planner::name::NodeName;
use anyhow::ensure;
use clap::{Args, Subcommand};
use serde_json::Value;

use crate::backend::{Backend, ConfiguredNode};
use crate::terminal::output::{self, Format};

/// The options of `store verify`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// The node [default: each that has an external database]
    node: Option<String>,
    /// The group, by name or number [default: each group of the node]
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    #[command(flatten)]
    scratch: Scratch,
}

/// The option `--scratch` of the commands that verify a ledger by rebuilding it.
#[derive(Debug, Default, Args)]
pub struct Scratch {
    /// A folder on the node's machine with room for a temporary copy of one ledger [default: the folder of the group's data]
    #[arg(long, value_name = "DIR")]
    scratch: Option<PathBuf>,
}

impl Scratch {
    /// Returns the `--scratch` argument to pass to `althing-node`, if one was given. The path is made absolute, because
    /// that program runs in another folder.
    pub(crate) fn argument(&self) -> std::io::Result<Option<String>> {
        let folder = self.scratch.as_ref().map(std::path::absolute).transpose()?;
        Ok(folder.map(|folder| format!("--scratch={}", folder.display())))
    }
}

/// Returns the `--group` argument to pass to `althing-node`, which knows groups only by their numbers.
pub(crate) fn group_argument(backend: &dyn Backend, wanted: Option<&str>) -> anyhow::Result<Option<String>> {
    let argument = |wanted| {
        Ok(format!(
            "--group={}",
            crate::group_arg::number(wanted, &backend.inventory()?)?
        ))
    };
    wanted.map(argument).transpose()
}

/// Returns the names of the configured nodes that `is_wanted` selects, including stopped ones.
pub(crate) fn nodes_with(
    backend: &dyn Backend,
    is_wanted: fn(&ConfiguredNode) -> bool,
) -> anyhow::Result<Vec<NodeName>> {
    let nodes = backend.inventory()?.configured;
    ensure!(
        !nodes.is_empty(),
        "no node has been started here; run {} -f DIR first. A node with spec.backup then restores its ledgers by itself \
         (docs/guides/disaster-recovery.md)",
        backend.platform().apply_command()
    );
    Ok(nodes.into_iter().filter(is_wanted).map(|it| it.name).collect())
}

/// Verifies the external databases of the selected nodes in turn, and returns whether all are intact.
///
/// # Errors
///
/// Fails if no selected node has an external database, or if the node's program cannot be run.
pub async fn verify(backend: &dyn Backend, args: &VerifyArgs, format: Format) -> anyhow::Result<bool> {
    let mut nodes = nodes_with(backend, |it| it.has_store)?;
    ensure!(
        !nodes.is_empty(),
        "no node has an external database; spec.storage.engine gives it one"
    );
    if let Some(wanted) = &args.node {
        nodes = vec![crate::node_arg::find(
            wanted,
            "with an external database",
            nodes.iter(),
        )?];
    }
    let mut arguments = vec!["verify-store".to_owned()];
    arguments.extend(group_argument(backend, args.group.as_deref())?);
    arguments.extend(args.scratch.argument()?);
    run_on_nodes(backend, &nodes, arguments, "verifying the database of", format).await
}

/// Runs `althing-node` with `arguments` for each node in turn, prints the reports, and returns whether all runs
/// succeeded. `doing` precedes the node's name in the progress message.
pub(crate) async fn run_on_nodes(
    backend: &dyn Backend,
    nodes: &[NodeName],
    mut arguments: Vec<String>,
    doing: &str,
    format: Format,
) -> anyhow::Result<bool> {
    arguments.extend((format == Format::Json).then(|| "--json".to_owned()));
    let mut are_intact = true;
    let mut reports = BTreeMap::new();
    for node in nodes {
        output::line_to_stderr(&format!("{doing} {node}"));
        let (is_intact, report) = backend.run_node(node, &arguments).await?;
        are_intact &= is_intact;
        match format {
            Format::Table => report
                .lines()
                .try_for_each(|line| output::text(&format!("{node}: {line}\n")))?,
            // If the program failed before it wrote a report, the entry is null. It has printed the reason to standard
            // error.
            Format::Json => drop(reports.insert(node.as_str(), serde_json::from_str::<Value>(&report).ok())),
        }
        if !is_intact {
            output::error(format!("{doing} {node} has failed"));
        }
    }
    if format == Format::Json {
        output::json(&reports)?;
    }
    Ok(are_intact)
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Check every row of an external database against the block headers that the sealers signed; the node may run meanwhile
    Verify(VerifyArgs),
}
