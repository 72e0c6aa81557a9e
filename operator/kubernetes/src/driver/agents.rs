//! The agents of bridges: their polling, and whether they may have their Secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::BridgeName;

use super::context::Context;
use crate::apply::{WriteError, Writer};
use crate::cache::NamespaceObjects;
use crate::child::ChildKind;
use crate::lower::mounts_urls;
use crate::names::{self, label};
use crate::node_client::ask_agents;
use crate::observe::{child, running_agents};

/// Asks the agents of a namespace, apart from its nodes, whose answers must not wait for theirs.
pub(super) async fn poll(context: Arc<Context>, namespace: String) {
    let agents = running_agents(&context.cache.objects(&namespace));
    let before = context.reports.agents(&namespace);
    if (agents.is_empty() && before.is_none()) || context.foreign.lock().contains_key(&namespace) {
        return;
    }
    let answers = ask_agents(agents, &before.unwrap_or_default()).await;
    if context.reports.set_agents(&namespace, answers) {
        context.queue.push(&namespace);
    }
}

/// The Secrets that agents cannot be given. Only labels are read, and only until a StatefulSet mounts the Secret: they are not watched.
///
/// The writer of a Bridge chooses the Secret's name, and may have no right to Secrets. So the Secret names its user in return (ADR 0041).
pub(super) async fn endpoint_faults(
    writer: &Writer,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<BTreeMap<(BridgeName, String), String>, WriteError> {
    let namespace = manifests.namespace.as_str();
    let mut faults = BTreeMap::new();
    for (name, bridge) in manifests.bridges.iter().filter(|(_, it)| it.spec.contracts.is_some()) {
        let unmounted = manifests.agents_of(name).filter_map(|agent| {
            let secret = bridge.spec.endpoints_secret(agent.agency().as_str())?;
            let set = child(objects, ChildKind::StatefulSet, &names::agent(&agent));
            set.is_none_or(|set| !mounts_urls(&set, secret)).then_some(secret)
        });
        for secret in unmounted.collect::<BTreeSet<_>>() {
            let fault = match writer.secret_labels(namespace, secret).await? {
                Some(labels) if labels.get(label::ENDPOINTS_OF).is_some_and(|it| it == name.as_str()) => continue,
                Some(_) => format!(
                    "Secret {secret} is not labelled for this bridge; if it is meant for it, run kubectl -n {namespace} label --overwrite secret {secret} {}={name}",
                    label::ENDPOINTS_OF
                ),
                None => format!(
                    "Secret {secret} is not in this namespace; make it, with the key urls and the label {}={name}",
                    label::ENDPOINTS_OF
                ),
            };
            faults.insert((name.clone(), secret.clone()), fault);
        }
    }
    Ok(faults)
}
