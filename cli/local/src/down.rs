//! `althing down`: stops every node of the state directory.

use std::collections::BTreeSet;
use std::io::{BufRead, IsTerminal, Write, stderr, stdin};
use std::num::NonZeroUsize;
use std::path::Path;

use althing_cli::terminal::output::{self, Format};
use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::name::AgentName;
use anyhow::{Context, bail};
use clap::Args;
use serde::Serialize;

use crate::args::GlobalArgs;
use crate::state;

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
pub(crate) fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    if !LocalView::new(&directory).layout().format().is_file() {
        output::line_to_stderr(&format!(
            "{} holds no state of althing; nothing to stop",
            directory.display()
        ));
        return Ok(true);
    }
    if options.delete && !options.yes && !confirm(&directory)? {
        bail!("nothing was done");
    }
    let mut progress = Progress::new();
    progress.waiting("stopping nodes");
    // No node is started here, so the path of the executable does not matter.
    let mut edge = LocalEdge::open(LocalSettings::new(&directory, althing_local_edge::NODE_BINARY))?;
    let stopped = edge.stop_all()?;
    let mut stores = vec![];
    if options.delete {
        stores = nodes_with_stores(&LocalView::new(&directory));
        std::fs::remove_dir_all(&directory).with_context(|| format!("remove {}", directory.display()))?;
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
        nodes.extend(stored.map(|status| format!("{namespace}/{}", status.object.name())));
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
                    "Bridge {namespace}/{} is deployed, and its agents' keys are deleted too. Without enough of them, \
                     the tokens that it has locked on the other chain are lost for ever.\n",
                    agent.bridge()
                ));
            }
        }
    }
    lines.into_iter().collect()
}

fn confirm(directory: &Path) -> anyhow::Result<bool> {
    write!(stderr(), "{}", bridge_warnings(&LocalView::new(directory)))?;
    if !stdin().is_terminal() {
        bail!("--delete removes keys and data permanently, and there is no terminal to confirm it; add --yes");
    }
    write!(
        stderr(),
        "Remove {} with all keys and data? This cannot be undone. [y/N] ",
        directory.display()
    )?;
    let mut answer = String::new();
    stdin().lock().read_line(&mut answer)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{AgencyName, BridgeName, Namespace};

    use super::*;

    #[test]
    fn question_names_each_deployed_bridge_once() {
        let directory = tempfile::tempdir().unwrap();
        let view = LocalView::new(directory.path());
        let namespace = Namespace::new("default").unwrap();
        assert_eq!(bridge_warnings(&view), "");
        for agency in ["a", "b"] {
            let agent = AgentName::new(BridgeName::new("rlc").unwrap(), AgencyName::new(agency).unwrap());
            std::fs::create_dir_all(view.layout().agent(&namespace, &agent)).unwrap();
        }
        assert_eq!(
            bridge_warnings(&view).matches("Bridge default/rlc is deployed").count(),
            1
        );
    }
}
