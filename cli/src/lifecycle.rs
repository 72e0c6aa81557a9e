//! The parts of `restart` and `stop` that both programs share. Both commands only make a request. The planner decides when the
//! node may go down, by the rules of a rolling restart.

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use anyhow::ensure;
use clap::Args;

use crate::status::{NamespaceStatus, NodeHealth, NodeState, Platform};
use crate::terminal::output::{self, Format};

/// The arguments of `restart` and `stop`.
#[derive(Debug, Args)]
pub struct LifecycleArgs {
    /// The name of the Node
    node: String,
    /// How long to wait, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 180)]
    pub timeout: u64,
}

/// What the user has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Restart the node, or start it if it is stopped.
    Restart,
    Stop,
}

impl LifecycleArgs {
    /// Returns the name of the node.
    ///
    /// # Errors
    ///
    /// Fails if `manifests` have no such Node, or if another agency runs it.
    pub fn node(&self, manifests: &NamespaceManifests) -> anyhow::Result<NodeName> {
        let name = crate::node_arg::find(&self.node, "in the manifests", manifests.nodes.keys())?;
        let node = &manifests.nodes[&name];
        ensure!(
            node.spec.external.is_none(),
            "{name} runs elsewhere, so only its agency {} can stop or restart it",
            node.spec.agency
        );
        Ok(name)
    }
}

/// Fails if the Agency or the Consortium of `node` has `spec.suspend`, which keeps the node from starting.
pub fn check_parents_run(manifests: &NamespaceManifests, node: &NodeName) -> anyhow::Result<()> {
    let agency = manifests
        .nodes
        .get(node)
        .and_then(|it| manifests.agencies.get(it.spec.agency.as_str()));
    let consortium = agency.and_then(|it| manifests.consortiums.get(it.spec.consortium.as_str()));
    for (kind, is_suspended) in [
        ("Agency", agency.is_some_and(|it| it.spec.suspend)),
        ("Consortium", consortium.is_some_and(|it| it.spec.suspend)),
    ] {
        ensure!(
            !is_suspended,
            "the {kind} of {node} has spec.suspend; to start its nodes, remove that field and apply the manifest"
        );
    }
    Ok(())
}

/// Fails if all other sealers of one of the groups of `node` are suspended. The planner would take the stop for the
/// suspension of that whole group, and carry it out at once, along with any stops that are still waiting.
pub fn check_not_last_sealer(status: &NamespaceStatus, node: &NodeName) -> anyhow::Result<()> {
    let is_suspended = |it: &NodeState| {
        let manifest = status.manifests.as_ref().and_then(|all| all.nodes.get(&it.name));
        it.state == NodeHealth::Suspended || manifest.is_some_and(|it| it.spec.suspend)
    };
    let Some(own) = status.node(node.as_str()).filter(|it| it.state.is_running()) else {
        return Ok(());
    };
    for group in status
        .groups
        .iter()
        .filter(|it| own.node_id.is_some_and(|id| it.sealers.contains(&id)))
    {
        let mut others = group.sealers.iter().filter(|id| own.node_id != Some(**id));
        let instead = match status.platform {
            Platform::Machine => "run althing down",
            Platform::Cluster => "set spec.suspend of the Consortium",
        };
        ensure!(
            !others.all(|id| status.node_by_id(id).is_some_and(is_suspended)),
            "{node} was left running: it is the last sealer of the group {} that is not stopped. To stop everything, {instead}",
            group.label()
        );
    }
    Ok(())
}

/// Prints that `request` has been carried out. `restart` is the command line that starts the node again.
pub fn report(request: Request, node: &NodeName, restart: &str, format: Format) -> anyhow::Result<bool> {
    let (state, text) = match request {
        Request::Restart => ("ready", format!("{node} has started and is ready\n")),
        Request::Stop => (
            "suspended",
            format!("{node} is stopped, and keeps its keys and data. To start it: {restart}\n"),
        ),
    };
    match format {
        Format::Json => output::json(&serde_json::json!({"node": node, "state": state}))?,
        Format::Table => output::text(&text)?,
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, status_of};

    #[test]
    fn last_running_sealer_is_not_stopped() {
        let mut status = status_of(vec![node("a", Some(7), &["a", "b"]), node("b", Some(7), &["a", "b"])]);
        let name = status.nodes[0].name.clone();
        check_not_last_sealer(&status, &name).unwrap();
        status.nodes[1].state = NodeHealth::Suspended;
        let refusal = check_not_last_sealer(&status, &name).unwrap_err().to_string();
        assert!(refusal.contains("the last sealer"), "{refusal}");
    }
}
