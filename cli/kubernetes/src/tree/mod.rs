//! `kubectl althing status`: consortium → agencies → nodes → groups.

mod build;
mod model;
mod render;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use althing_cli::status::command;
use althing_cli::terminal::output::{self, Format};
use althing_cli::terminal::paint::Painter;
use futures::future::join_all;

use crate::snapshot::{self, NamespaceSnapshot};
use crate::target::Target;
use crate::tunnels::Tunnels;
use crate::warnings;
use crate::{agents, reports};

use model::Tree;

/// Prints the trees of the scope; false when something of it is not as it should be.
pub(crate) async fn run(target: &Target, watch: bool, output: Format) -> anyhow::Result<bool> {
    let (client, scope) = target.connect().await?;
    let first = snapshot::read(&client, &scope).await?;
    if first.is_empty() && output == Format::Table {
        output::line_to_stderr(&format!("no consortium, agency, group or node in {scope}"));
    }
    // `--watch` keeps its connections.
    let tunnels = RefCell::new(BTreeMap::<_, Rc<Tunnels>>::new());
    let tree_of = async |snapshot: &NamespaceSnapshot| {
        let namespace = &snapshot.manifests.namespace;
        let new = || Rc::new(Tunnels::new(&client, namespace.as_str()));
        let tunnels = Rc::clone(tunnels.borrow_mut().entry(namespace.clone()).or_insert_with(new));
        let (answers, seen) = tokio::join!(
            reports::fetch_through(&tunnels, snapshot, reports::TIMEOUT),
            agents::bridges(&tunnels, snapshot)
        );
        Tree {
            bridges: build::bridges(snapshot, seen),
            ..build::tree(snapshot, &answers)
        }
    };
    let look = async || {
        let fresh = if watch {
            Some(snapshot::read(&client, &scope).await?)
        } else {
            None
        };
        let trees: Vec<Tree> = join_all(fresh.as_ref().unwrap_or(&first).iter().map(&tree_of)).await;
        let texts = trees.iter().map(|tree| render::text(tree, Painter::for_stdout()));
        let text = match output {
            Format::Json => serde_json::to_string_pretty(&trees)? + "\n",
            Format::Table => texts.collect::<Vec<_>>().join("\n"),
        };
        Ok((text, trees.iter().all(Tree::is_healthy)))
    };
    let is_healthy = command::show(watch, look).await?;
    Ok(warnings::print(&client, &first).await && is_healthy)
}
