//! `kubectl althing status`: consortium → agencies → nodes → groups.

mod build;
mod model;
mod render;

use althing_cli::output::{self, Format};
use althing_cli::paint::Painter;
use futures::future::join_all;

use crate::reports;
use crate::snapshot;
use crate::target::Target;
use crate::warnings;

pub(crate) use build::at_risk;
use model::Tree;

/// Prints the trees of the scope; false when something of it is not as it should be.
pub(crate) async fn run(target: &Target, output: Format) -> anyhow::Result<bool> {
    let (client, scope) = target.connect().await?;
    let snapshot = snapshot::read(&client, &scope).await?;
    let reports = join_all(snapshot.iter().map(|snapshot| reports::fetch_all(&client, snapshot))).await;
    let trees: Vec<Tree> = snapshot
        .iter()
        .zip(&reports)
        .map(|(snapshot, reports)| build::tree(snapshot, reports))
        .collect();
    match output {
        Format::Json => output::json(&trees)?,
        Format::Table if trees.is_empty() => {
            output::line_to_stderr(&format!("no consortium, agency, group or node in {scope}"));
        }
        Format::Table => {
            let texts: Vec<String> = trees
                .iter()
                .map(|tree| render::text(tree, Painter::for_stdout()))
                .collect();
            output::text(&texts.join("\n"))?;
        }
    }
    let is_current = warnings::print(&client, &snapshot).await;
    Ok(is_current && trees.iter().all(Tree::is_healthy))
}
