//! A pod is taken away on present answers only, and a stopped node says why it is not replaced.

use althing_operator::plan::{DisruptionReason, Obstruction, ObstructionKind, ProcessState, Verdict};
use althing_operator::status::{ConditionType, Reason};

use crate::cluster::{status, with_image};
use crate::support::{MemoryEdge, node, now, running_in_cluster};

#[test]
fn drain_waits_when_another_sealer_has_no_present_answer() {
    let verdict = |change: fn(&mut MemoryEdge)| {
        let (all, mut edge) = running_in_cluster();
        edge.observed.asks = true;
        edge.observed
            .wishes
            .insert(node("node-1"), DisruptionReason::MachineDrained);
        change(&mut edge);
        edge.plan(&all, "trade", now()).disruptions.remove(0).verdict
    };
    assert_eq!(verdict(|_| {}), Verdict::Allowed);
    let unanswered = verdict(|edge| drop(edge.observed.reports.remove(&node("node-2"))));
    let replaced = verdict(|edge| edge.observed.unconfirmed.extend([node("node-2")]));
    for verdict in [unanswered, replaced] {
        assert!(
            matches!(&verdict, Verdict::Blocked { why, .. } if why.starts_with("node-2 is not answering")),
            "{verdict:?}"
        );
    }
}

#[test]
fn stopped_node_names_the_obstruction_when_it_is_outdated() {
    for (kind, reason) in [
        (ObstructionKind::MachineClosed, Reason::Unschedulable),
        (ObstructionKind::PodRefused, Reason::PodRefused),
    ] {
        let (all, mut edge) = running_in_cluster();
        edge.observed.processes.get_mut(&node("node-1")).unwrap().state = ProcessState::Stopped;
        let message = "the cause".to_owned();
        edge.observed
            .obstructed
            .insert(node("node-1"), Obstruction { kind, message });
        let plan = edge.plan(&with_image(&all, "node:2"), "trade", now());
        let ready = status(&plan, "node-1").condition(ConditionType::Ready).unwrap();
        assert_eq!((ready.reason, ready.message.as_str()), (reason, "the cause"));
    }
}
