//! `althing doctor`: reports each problem with its location, cause and remedy.
//!
//! Each check examines one kind of cause and returns findings; nothing is changed.

pub(crate) mod backup;
pub(crate) mod bridge;
mod certificate;
mod conditions;
mod disk;
pub(crate) mod encryption;
mod finding;
mod genesis;
mod group;
pub(crate) mod history;
mod local;
pub(crate) mod log;
mod manifests;
mod network;
mod process;
mod remote;
mod snapshot;
pub(crate) mod store;
mod symptom;
#[cfg(test)]
mod testing;
mod undeclared;

use std::io::{IsTerminal, stdout};

use althing_local_edge::LocalView;
use althing_operator::severity::Severity;
use futures::future::try_join_all;

pub use finding::Finding;
pub(crate) use local::examine_local;
pub use remote::examine_remote;
pub use symptom::Symptom;

use crate::args::GlobalArgs;
use crate::state;
use crate::status::StatusClient;
use crate::status::command;
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::terminal::wrap::COLUMNS;

/// Examines every node; false when a problem was found.
pub(crate) async fn run(global: &GlobalArgs) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let lookouts = command::lookouts(&LocalView::new(&directory))?;
    let scenes = try_join_all(lookouts.iter().map(StatusClient::look)).await?;
    let otherwise = match command::own_nodes(&scenes).count() {
        0 => format!(
            "no node runs from {}; start nodes with althing up -f DIR",
            directory.display()
        ),
        nodes => format!("{nodes} nodes examined; nothing is wrong"),
    };
    let small: Vec<_> = scenes.iter().flat_map(conditions::without_spare).collect();
    let findings = scenes.into_iter().flat_map(|scene| scene.findings).chain(small);
    show(findings.collect(), &otherwise, global.output)
}

/// Prints the findings, the problems first, or else the line `otherwise`; false when there is a problem.
pub fn show(mut findings: Vec<Finding>, otherwise: &str, format: Format) -> anyhow::Result<bool> {
    findings.sort_by_key(|finding| finding.severity);
    match format {
        Format::Json => output::json(&findings)?,
        Format::Table if findings.is_empty() => output::text(&format!("{otherwise}\n"))?,
        Format::Table => {
            // In a pipe a sentence stays on one line, for grep.
            let width = if stdout().is_terminal() { COLUMNS } else { usize::MAX };
            let texts = findings.iter().map(|it| it.text(width, Painter::for_stdout()));
            output::text(&texts.collect::<Vec<_>>().join("\n"))?;
        }
    }
    Ok(findings.iter().all(|finding| finding.severity != Severity::Problem))
}
