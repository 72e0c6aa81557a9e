//! Derives the state of bridge agents from their pods and their status responses.

use std::collections::BTreeMap;
use std::net::IpAddr;

use althing_planner::kinds::bridge::recorded_agents;
use althing_planner::manifest::Manifest;
use althing_planner::name::{AgentName, BridgeName};
use althing_planner::plan::agent::{AGENTS_MAX, ObservedAgent};

use super::stateless;
use crate::cache::{Item, NamespaceObjects, ObservedPod};
use crate::names;
use crate::node_client::AgentAnswers;

/// Returns the bridge agents that belong to this namespace, from the statuses of its Bridges. None is missed, because a
/// status records an agent's key before the agent gets a pod.
fn own(objects: &NamespaceObjects) -> Vec<AgentName> {
    let mut own = vec![];
    for entry in objects.values() {
        if let Item::Manifest(Manifest::Bridge(bridge)) = &entry.item
            && let (Ok(name), Some(status)) = (BridgeName::new(&*entry.name), &bridge.status)
        {
            own.extend(recorded_agents(&name, &status.signers).map(|(agent, _)| agent));
        }
    }
    own
}

fn pod<'a>(objects: &'a NamespaceObjects, agent: &AgentName) -> Option<&'a ObservedPod> {
    stateless::pod(objects, &names::agent(agent))
}

/// Returns the running bridge agents with the IP addresses of their pods, up to `AGENTS_MAX`.
pub(crate) fn running_agents(objects: &NamespaceObjects) -> BTreeMap<AgentName, IpAddr> {
    let running = own(objects).into_iter().filter_map(|agent| {
        let address = pod(objects, &agent).filter(|it| it.is_running)?.address?;
        Some((agent, address))
    });
    running.take(AGENTS_MAX).collect()
}

/// Returns the state of each bridge agent of this namespace: reporting, running without responding, or stopped.
pub(crate) fn agents(objects: &NamespaceObjects, answers: &AgentAnswers) -> BTreeMap<AgentName, ObservedAgent> {
    let observe = |agent: &AgentName| match (pod(objects, agent), answers.get(agent)) {
        (Some(pod), Some(answer)) if pod.is_running => ObservedAgent::Reports(answer.report.clone()),
        (Some(pod), None) if pod.is_running => ObservedAgent::Silent,
        _ => ObservedAgent::Stopped(stateless::problem(objects, &names::agent(agent))),
    };
    own(objects)
        .into_iter()
        .map(|agent| (agent.clone(), observe(&agent)))
        .collect()
}
