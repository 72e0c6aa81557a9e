//! Lets Karpenter replace *drifted* machines, which no longer match their configuration (ADR 0091).
//!
//! Karpenter taints a machine only once all its pods may be evicted. The operator therefore cannot wait for the taint,
//! and has to allow the eviction first.

use std::collections::BTreeMap;

use althing_planner::name::NodeName;
use jiff::Timestamp;

use crate::cache::ObservedMachine;

/// How long one node's eviction is offered to Karpenter before the next node's is. Karpenter checks every ten seconds,
/// but may have other reasons to leave a machine alone.
const OFFER_SECONDS: i64 = 300;

/// Returns the node whose eviction should be allowed now, so that Karpenter can replace its machine. The choice rotates
/// over time among the nodes that are alone on a drifted machine.
///
/// Machines with several nodes are skipped, because two evictions are never allowed at once.
pub(super) fn offered(
    machine_of: &BTreeMap<NodeName, String>,
    machines: &BTreeMap<String, ObservedMachine>,
    now: Timestamp,
) -> Option<NodeName> {
    let is_drifted = |name: &String| machines.get(name).is_some_and(|machine| machine.is_drifted);
    let has_one_node = |name: &String| machine_of.values().filter(|other| *other == name).count() == 1;
    let wanted: Vec<_> = machine_of
        .iter()
        .filter(|(_, it)| is_drifted(it) && has_one_node(it))
        .collect();
    let turn = usize::try_from(now.as_second() / OFFER_SECONDS).ok()?;
    wanted
        .get(turn.checked_rem(wanted.len())?)
        .map(|(node, _)| (*node).clone())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use althing_planner::plan::ProcessState;
    use althing_planner::plan_namespace;
    use althing_planner::restarts::{DisruptionReason, Verdict};

    use super::*;
    use crate::child::ChildKind;
    use crate::lower::is_open;
    use crate::placement::placement;
    use crate::testing::{Fixture, node};

    /// The machines that Karpenter would pick in the course of all turns, when every one has drifted. Node-N is on `places[N]`.
    fn replaced(fixture: &mut Fixture, machine_of: [&str; 6]) -> BTreeSet<String> {
        let machine_of: BTreeMap<_, _> = (0..)
            .zip(machine_of)
            .map(|(i, it)| (node(&format!("node-{i}")), it.to_owned()))
            .collect();
        let drifted = ObservedMachine {
            is_drifted: true,
            ..ObservedMachine::default()
        };
        let machines = machine_of
            .values()
            .map(|name| (name.clone(), drifted.clone()))
            .collect();
        let start: Timestamp = "2026-06-01T12:00:00Z".parse().unwrap();
        let placement = placement(&fixture.manifests, &fixture.settings, &fixture.live_values);
        let mut picked = BTreeSet::new();
        for turn in 0..6 {
            let now = start + jiff::SignedDuration::from_secs(turn * OFFER_SECONDS);
            let offer = offered(&machine_of, &machines, now).map(|node| (node, DisruptionReason::MachineDrained));
            fixture.observed.nodes.evictions = offer.into_iter().collect();
            let plan = plan_namespace(&fixture.manifests, &fixture.observed, &placement, now);
            let allowed = plan.disruptions.into_iter().filter(|it| it.verdict == Verdict::Allowed);
            fixture.open_budgets = allowed.map(|it| it.node).collect();
            // Its check: no pod of the machine has a budget that allows no disruption.
            let children = fixture.children();
            let closed = children
                .iter()
                .filter(|it| it.kind == ChildKind::PodDisruptionBudget && !is_open(&it.body));
            let blocked: BTreeSet<_> = closed.map(|budget| &machine_of[budget.name.as_str()]).collect();
            let candidates: Vec<_> = machines
                .keys()
                .filter(|name| !blocked.contains(name))
                .cloned()
                .collect();
            assert!(candidates.len() <= 1, "{candidates:?}");
            picked.extend(candidates);
        }
        picked
    }

    #[test]
    fn karpenter_finds_each_machine_that_the_quorum_can_spare() {
        let names = |all: &[&str]| all.iter().map(|it| (*it).to_owned()).collect::<BTreeSet<_>>();
        let mut fixture = Fixture::four_agencies();
        let apart = ["a", "b", "c", "d", "e", "f"];
        // Node-3 and node-4 are the only sealers of group-2.
        assert_eq!(replaced(&mut fixture, apart), names(&["a", "b", "c", "f"]));
        assert_eq!(
            replaced(&mut fixture, ["a", "a", "c", "d", "e", "f"]),
            names(&["c", "f"])
        );
        fixture.observed.nodes.processes.get_mut("node-0").unwrap().state = ProcessState::Stopped;
        assert_eq!(replaced(&mut fixture, apart), names(&["a", "f"]));
    }
}
