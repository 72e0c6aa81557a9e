//! `althing adopt`: declares that a copy of a state directory replaces its original.

use althing_cli::terminal::output;
use althing_local_edge::{Archive, LocalEdge, LocalSettings, LocalView, NODE_BINARY};
use anyhow::ensure;
use clap::Args;

use crate::args::GlobalArgs;
use crate::machine::original::running_nodes;
use crate::state;
use crate::up::Declaration;

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Declare that the nodes of the original state directory are stopped, and will never run again
    #[arg(long)]
    original_stopped: bool,
    /// Start the nodes on the copied ledgers. That is safe only if the original has not run since the copy was made
    #[arg(long)]
    keep_data: bool,
}

/// Records the state directory as the original, and leaves its nodes stopped until the next `up`.
///
/// # Errors
///
/// Fails without the declaration, and if a node of the original still answers.
pub(crate) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    state::namespace(&view)?;
    if view.require_original().is_ok() {
        output::line_to_stderr(&format!("{} is not a copy; nothing was changed", directory.display()));
        return Ok(true);
    }
    ensure!(
        options.original_stopped,
        "two copies of a node that both run can sign conflicting blocks, which forks the ledger. Stop the original's nodes, make \
         sure that nothing starts them again, not even a reboot, and then repeat this command with --original-stopped"
    );
    if let Some(declaration) = Declaration::applied(&view)? {
        let manifests = declaration.manifests();
        let keys = Archive::of(view.layout(), &declaration.all, &manifests.namespace)?;
        let running = running_nodes(&keys, manifests).await;
        ensure!(
            running.is_empty(),
            "the original still runs: {}. Nothing was changed; stop it with althing down first",
            running.join(", ")
        );
    }
    LocalEdge::open_even_a_copy(LocalSettings::new(&directory, NODE_BINARY))?.adopt(options.keep_data)?;
    output::text(&format!(
        "{} now replaces its original. Its nodes are stopped; start them with althing up\n",
        directory.display()
    ))?;
    Ok(true)
}
