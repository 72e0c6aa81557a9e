//! `althing store verify`. The node's program does the work, because only it has the ledger's code and the servers' drivers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use althing_local_edge::LocalView;
use althing_operator::name::{Namespace, NodeName};
use althing_types::backup::{KEY_FILE, SECRET_FOLDER};
use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::Value;

use crate::args::GlobalArgs;
use crate::terminal::output::{self, Format};
use crate::{binary, state};

/// The options of `store verify`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// The node [default: each that has a store]
    node: Option<String>,
    /// The group's number [default: each group of the node]
    #[arg(long, value_name = "NUMBER")]
    group: Option<u32>,
    #[command(flatten)]
    scratch: Scratch,
}

/// The option `--scratch` of the commands that verify a ledger by rebuilding it.
#[derive(Debug, Args)]
pub struct Scratch {
    /// A folder of the node's machine with room for one ledger [default: that of the group's data]
    #[arg(long, value_name = "FOLDER")]
    scratch: Option<PathBuf>,
}

impl Scratch {
    /// Returns the option for the node's program. The path is made absolute, because that program runs in another folder.
    pub(crate) fn argument(&self) -> std::io::Result<Option<String>> {
        let folder = self.scratch.as_ref().map(std::path::absolute).transpose()?;
        Ok(folder.map(|folder| format!("--scratch={}", folder.display())))
    }
}

/// Runs the node's program beside a node.
pub trait StoreBackend {
    /// The nodes that are configured with a database server.
    fn nodes_with_store(&self) -> anyhow::Result<Vec<NodeName>>;

    /// The nodes that are configured with a target for backups.
    fn nodes_with_backups(&self) -> anyhow::Result<Vec<NodeName>>;

    /// Returns whether the program succeeded, and its standard output. Its standard error is passed on as it comes.
    fn run_node(&self, node: &NodeName, arguments: &[String]) -> impl Future<Output = anyhow::Result<(bool, String)>>;
}

/// Verifies the stores one after the other, and returns whether all are intact.
pub async fn verify(backend: &impl StoreBackend, args: &VerifyArgs, format: Format) -> anyhow::Result<bool> {
    let mut nodes = backend.nodes_with_store()?;
    ensure!(
        !nodes.is_empty(),
        "no node has a store; spec.storage.engine gives it one"
    );
    if let Some(wanted) = &args.node {
        let names = nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(", ");
        nodes.retain(|node| node.as_str() == wanted);
        ensure!(
            !nodes.is_empty(),
            "{wanted} is no node with a store; there are: {names}"
        );
    }
    let mut arguments = vec!["verify-store".to_owned()];
    arguments.extend(args.group.map(|group| format!("--group={group}")));
    arguments.extend(args.scratch.argument()?);
    run_on_nodes(backend, &nodes, arguments, "verifying the store of", format).await
}

/// Runs the node's program for one node after the other, prints its reports, and returns whether all runs succeeded.
pub(crate) async fn run_on_nodes(
    backend: &impl StoreBackend,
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
            // A program that could not begin has told why on standard error.
            Format::Json => drop(reports.insert(node.as_str(), serde_json::from_str::<Value>(&report).ok())),
        }
    }
    if format == Format::Json {
        output::json(&reports)?;
    }
    Ok(are_intact)
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Check every row of a store against the certified headers; the node may run meanwhile
    Verify {
        #[command(flatten)]
        args: VerifyArgs,
        #[command(flatten)]
        machine: MachineArgs,
    },
}

#[derive(Debug, Args)]
pub(crate) struct MachineArgs {
    /// The namespace [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE", global = true)]
    namespace: Option<String>,
    /// The node's binary [default: beside this program, else on PATH]
    #[arg(long, value_name = "FILE", env = "ALTHING_NODE_BINARY", global = true)]
    node_binary: Option<PathBuf>,
}

pub(crate) async fn run(global: &GlobalArgs, Command::Verify { args, machine }: &Command) -> anyhow::Result<bool> {
    verify(&Machine::open(global, machine)?, args, global.output).await
}

pub(crate) struct Machine {
    local: LocalView,
    namespace: Namespace,
    program: PathBuf,
}

impl Machine {
    pub(crate) fn open(global: &GlobalArgs, args: &MachineArgs) -> anyhow::Result<Self> {
        let local = LocalView::new(&state::directory(global)?);
        Ok(Self {
            namespace: state::namespace(&local, args.namespace.as_deref())?,
            program: binary::find(args.node_binary.as_deref())?,
            local,
        })
    }

    /// By their folders, so that stopped nodes count too.
    fn nodes_with(&self, path: &Path) -> anyhow::Result<Vec<NodeName>> {
        let folder = self.local.layout().nodes(&self.namespace);
        ensure!(
            folder.exists(),
            "no node has been started here; run althing up -f DIR first. A node with spec.backup then restores its ledgers by itself \
             (docs/operations/ledger-backups.md)"
        );
        let entries = std::fs::read_dir(&folder).with_context(|| format!("list {}", folder.display()))?;
        let found = entries.flatten().filter(|entry| entry.path().join(path).exists());
        let mut nodes: Vec<NodeName> = found
            .filter_map(|entry| NodeName::new(entry.file_name().to_str()?).ok())
            .collect();
        nodes.sort();
        Ok(nodes)
    }
}

impl StoreBackend for Machine {
    fn nodes_with_store(&self) -> anyhow::Result<Vec<NodeName>> {
        self.nodes_with(Path::new("store"))
    }

    fn nodes_with_backups(&self) -> anyhow::Result<Vec<NodeName>> {
        self.nodes_with(&Path::new(SECRET_FOLDER).join(KEY_FILE))
    }

    async fn run_node(&self, node: &NodeName, arguments: &[String]) -> anyhow::Result<(bool, String)> {
        let ended = std::process::Command::new(&self.program)
            .args(arguments)
            .current_dir(self.local.layout().node(&self.namespace, node))
            .stderr(Stdio::inherit())
            .output()
            .with_context(|| format!("start {}", self.program.display()))?;
        if ended.status.code().is_none() {
            bail!("the program of {node} was ended: {}", ended.status);
        }
        Ok((
            ended.status.success(),
            String::from_utf8_lossy(&ended.stdout).into_owned(),
        ))
    }
}
