//! `althing down`: stops every node of the state directory, and keeps them stopped until the next `up`.

use std::collections::BTreeSet;
use std::io::{IsTerminal, stdin};
use std::num::NonZeroUsize;
use std::path::Path;

use althing_cli::status::{GroupState, NamespaceStatus, StatusClient};
use althing_cli::terminal::output::{self, Format};
use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::name::AgentName;
use anyhow::{Context, bail};
use clap::Args;
use serde::Serialize;

use crate::args::GlobalArgs;
use crate::{namespace, state};

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Also delete keys, genesis and data; anything stored only on this machine is lost
    #[arg(long)]
    delete: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
}

#[derive(Serialize)]
struct Report {
    stopped: Vec<String>,
    /// The number of bridge agents that were stopped, or `None` if there were none.
    #[serde(skip_serializing_if = "Option::is_none")]
    agents: Option<NonZeroUsize>,
    unreaped: Vec<u32>,
    deleted: bool,
    /// The deleted nodes whose external databases still exist, as `NAMESPACE/NAME`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    stores: Vec<String>,
}

/// Stops every node and bridge agent of the state directory. With `--delete`, also removes that directory with all keys
/// and data. Returns true on success.
pub(crate) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    if !LocalView::new(&directory).layout().format().is_file() {
        output::line_to_stderr(&format!(
            "{} holds no state of althing; nothing to stop",
            directory.display()
        ));
        return Ok(true);
    }
    if !options.yes && !(confirm_stall(&directory).await? && (!options.delete || confirm(&directory)?)) {
        bail!("nothing was done");
    }
    let mut progress = Progress::new();
    progress.waiting("stopping nodes");
    // No node is started here, so the path of the executable does not matter.
    let mut edge = LocalEdge::open_even_a_copy(LocalSettings::new(&directory, althing_local_edge::NODE_BINARY))?;
    let marked = edge.set_down(true);
    let stopped = edge.stop_all()?;
    // On a full disk, the marker may fit only once the processes' records are gone.
    marked.or_else(|_| edge.set_down(true))?;
    let mut stores = vec![];
    if options.delete {
        stores = nodes_with_stores(&LocalView::new(&directory));
        // A service's user may empty its state directory, but not remove it.
        let is_empty = || directory.read_dir().is_ok_and(|mut it| it.next().is_none());
        let removed = std::fs::remove_dir_all(&directory).or_else(|error| if is_empty() { Ok(()) } else { Err(error) });
        removed.with_context(|| format!("remove {}", directory.display()))?;
    }
    progress.finish();
    let names = stopped.nodes.iter();
    let report = Report {
        stopped: names.map(|(namespace, node)| format!("{namespace}/{node}")).collect(),
        agents: NonZeroUsize::new(stopped.agents),
        unreaped: stopped.unreaped,
        deleted: options.delete,
        stores,
    };
    if !report.unreaped.is_empty() {
        output::line_to_stderr(&format!(
            "process 1 of this machine does not remove ended processes; these are still listed, as zombies: {:?}",
            report.unreaped
        ));
    }
    match global.output {
        Format::Json => output::json(&report)?,
        Format::Table => output::text(&summary(&report, &directory))?,
    }
    Ok(true)
}

/// Returns the nodes that use an external database, as `NAMESPACE/NAME`. Read errors are ignored, so that a damaged
/// state directory can still be deleted.
fn nodes_with_stores(view: &LocalView) -> Vec<String> {
    let mut nodes = vec![];
    for namespace in view.namespaces().unwrap_or_default() {
        let statuses = view.statuses(&namespace).unwrap_or_default();
        let stored = statuses.iter().filter(|status| status.details.store.is_some());
        nodes.extend(stored.map(|status| status.object.name().to_owned()));
    }
    nodes
}

fn summary(report: &Report, directory: &Path) -> String {
    let rest = if report.deleted {
        format!("{} is removed", directory.display())
    } else {
        format!("keys and data stay in {}", directory.display())
    };
    let stores = if report.stores.is_empty() {
        String::new()
    } else {
        let nodes = report.stores.join(", ");
        format!(
            "The databases of {nodes} are left. New nodes refuse a database that holds another node's data, so drop these databases or \
         configure empty ones\n"
        )
    };
    let agents = report.agents.map(|it| format!(" and {it} agents")).unwrap_or_default();
    let count = report.stopped.len();
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} node{plural}{agents} stopped; {rest}\n{stores}")
}

/// Returns a warning for each deployed bridge whose agent keys would be deleted with the state directory. Bridges are
/// found by their agents' folders, which are created at deployment and remain even if the Bridge's manifest is removed.
fn bridge_warnings(view: &LocalView) -> String {
    let mut lines = BTreeSet::new();
    for namespace in view.namespaces().unwrap_or_default() {
        let folders = std::fs::read_dir(view.layout().agents(&namespace));
        for folder in folders.into_iter().flatten().flatten() {
            if let Ok(agent) = AgentName::try_from(folder.file_name().to_string_lossy().into_owned()) {
                lines.insert(format!(
                    "Bridge {} is deployed, and its agents' keys are deleted too. Without enough of them, \
                     the tokens that it has locked on the other chain are lost for ever.\n",
                    agent.bridge()
                ));
            }
        }
    }
    lines.into_iter().collect()
}

fn confirm(directory: &Path) -> anyhow::Result<bool> {
    output::to_stderr(&bridge_warnings(&LocalView::new(directory)));
    ask(
        &format!(
            "Remove {} with all keys and data? This cannot be undone.",
            directory.display()
        ),
        "--delete removes keys and data permanently",
    )
}

/// Asks for confirmation if a group that has other agencies' sealers cannot make blocks without this machine.
async fn confirm_stall(directory: &Path) -> anyhow::Result<bool> {
    // A damaged state directory must not keep its nodes from being stopped.
    let clients = namespace::clients(&LocalView::new(directory)).unwrap_or_default();
    let statuses = StatusClient::fetch_all(&clients).await.unwrap_or_default();
    let groups = statuses.iter().flat_map(|status| {
        let needing = status.groups.iter().filter(|it| would_stall_partners(status, it));
        needing.map(GroupState::label)
    });
    let groups = groups.collect::<Vec<_>>().join(", ");
    if groups.is_empty() {
        return Ok(true);
    }
    let effect = format!("without the sealers on this machine, the other agencies cannot make blocks in {groups}");
    ask(&format!("Warning: {effect}.\nStop the nodes all the same?"), &effect)
}

fn would_stall_partners(status: &NamespaceStatus, group: &GroupState) -> bool {
    let is_elsewhere = |id: &&_| status.node_by_id(id).is_none_or(|node| !node.is_own);
    let remaining = group.live.iter().filter(is_elsewhere).count();
    group.live.len() >= group.quorum && (1..group.quorum).contains(&remaining)
}

/// Asks a yes-or-no `question` on the terminal. Without one, fails with a message that begins with `risk`.
fn ask(question: &str, risk: &str) -> anyhow::Result<bool> {
    if !stdin().is_terminal() {
        bail!("{risk}, and there is no terminal to confirm it; add --yes");
    }
    output::ask(question)
}
