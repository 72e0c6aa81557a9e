//! Resolves an argument that names a node, so that every command reports a wrong name in the same way.

use althing_planner::health::status::abridge_list;
use althing_planner::name::{NodeName, suggestion};
use anyhow::Context;

/// Returns the one of `nodes` that is called `wanted`. `which` says what those nodes have in common, such as `with backups`.
///
/// # Errors
///
/// Fails with the nearest name and a list of the nodes if none matches.
pub fn find<'a>(
    wanted: &str,
    which: &str,
    nodes: impl Iterator<Item = &'a NodeName> + Clone,
) -> anyhow::Result<NodeName> {
    let found = nodes.clone().find(|node| node.as_str() == wanted);
    found.cloned().with_context(|| {
        let suggestion = suggestion(wanted, nodes.clone());
        let listed = abridge_list(Vec::from_iter(nodes).iter());
        let listed = if listed.is_empty() {
            "none".to_owned()
        } else {
            listed.join(", ")
        };
        format!("there is no node {wanted} {which}{suggestion}; there are: {listed}")
    })
}
