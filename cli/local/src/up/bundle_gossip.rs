//! Exchanges bundles (agencies' signed certificates and addresses) with this machine's nodes, which relay them to and
//! from their peers.

use std::collections::BTreeSet;

use althing_local_edge::LocalView;
use althing_planner::exchange::bundle_gossip::{Exchange, Received};
use althing_planner::health::status::{ConditionType, ObjectRef, Reason};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::{NamespacePlan, Step};

use crate::rpc::NodeClient;

/// The number of different refusals that are shown. A partner chooses their causes, and a supervisor runs for months.
const REFUSALS_MAX: usize = 1_000;

/// Sends the stored bundles (agencies' signed certificates and addresses) to each running node of a namespace, and
/// returns the bundles that the nodes have received from peers. `before` is the result of the previous call, and `said`
/// holds the messages about rejected bundles already shown to the user.
///
/// A node that does not respond is skipped. It gets the bundles on the next call, or from its peers.
pub(super) async fn exchange(
    view: &LocalView,
    manifests: &NamespaceManifests,
    before: &Received,
    said: &mut BTreeSet<String>,
    say: &mut dyn FnMut(&str),
) -> anyhow::Result<Received> {
    let Some(exchange) = Exchange::new(manifests, &view.bundles(&manifests.namespace)?, before) else {
        return Ok(Received::new());
    };
    for node in view
        .processes(&manifests.namespace)?
        .iter()
        .filter(|it| it.pid.is_some())
    {
        let client = NodeClient::reader(node)?;
        let mut dialogue = exchange.with(&node.process.node);
        while let Some(request) = dialogue.next_request()
            && let Ok(answer) = client.post("/", &request).await
        {
            dialogue.record(answer);
        }
        for why in dialogue.refusals() {
            let line = format!("Node/{} refuses a bundle: {why}", node.process.node);
            if said.len() < REFUSALS_MAX && said.insert(line.clone()) {
                say(&line);
            }
        }
    }
    Ok(exchange.received())
}

/// Returns the Groups that `plan` creates by recording their genesis.
pub(super) fn founded(plan: &NamespacePlan) -> impl Iterator<Item = ObjectRef> {
    plan.steps.iter().filter_map(|step| match step {
        Step::RecordGenesis(record) => Some(ObjectRef::Group(record.group.clone())),
        _ => None,
    })
}

/// Returns a progress message for each of `groups` that still waits for another agency to confirm its genesis by
/// signing the hash. Namespaces without a node are skipped, because confirmations arrive over the nodes' peer
/// connections.
pub(super) fn unconfirmed(plans: &[NamespacePlan], groups: &[ObjectRef]) -> Vec<String> {
    let plans = plans.iter().filter(|plan| !plan.desired.processes.is_empty());
    let statuses = plans
        .flat_map(|plan| &plan.statuses)
        .filter(|it| groups.contains(&it.object));
    let waiting = statuses.filter(|it| {
        it.condition(ConditionType::Reconciling)
            .is_some_and(|it| it.reason == Reason::GenesisUnconfirmed)
    });
    waiting
        .map(|it| format!("{} waits until its other members apply it", it.object))
        .collect()
}
