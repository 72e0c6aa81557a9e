//! Tests that a condition and `doctor` name the same problem for the same reports.

#[path = "../../../../operator/planner/tests/it/support.rs"]
#[allow(dead_code, reason = "this test uses only some of the planner's fixtures")]
mod support;

use std::collections::BTreeSet;

use althing_cli::status::{Answer, NamespaceStatus, Observation};
use althing_planner::health::status::Reason;
use althing_types::HaltCause;
use althing_types::backup::BackupStatus;
use althing_types::status::{GroupRole, GroupStatus, NodeStatus};
use althing_types::store::{StoreState, StoreStatus};

use self::support::{MemoryEdge, now, running_in_cluster};
use crate::testing::backend::FakeBackend;
use crate::testing::status::{first_group, node, observation};

const SEALERS: [&str; 4] = ["node-0", "node-1", "node-2", "node-3"];

/// A change to the report of each of the first few sealers.
type Fault = (usize, fn(&mut NodeStatus));

fn group(report: &mut NodeStatus) -> &mut GroupStatus {
    report.groups.get_mut(&first_group()).unwrap()
}

fn store(report: &mut NodeStatus, state: StoreState) {
    let store = StoreStatus {
        engine: "postgresql".to_owned(),
        address: "db:5432".to_owned(),
        server_id: Some("db".to_owned()),
        state,
        percent: None,
        message: None,
    };
    report.stores.insert(first_group(), store);
}

/// Returns what the commands observe of the sealers whose reports the planner has.
fn observation_of(edge: &MemoryEdge) -> Observation {
    let mut seen = observation(SEALERS.map(|name| node(name, Some(3), &SEALERS)).into());
    for (name, answer) in &mut seen.answers {
        let mut report = edge.observed.answers.reports[name].clone();
        report.groups.retain(|id, _| *id == first_group());
        *answer = Answer { report: Ok(report) };
        seen.index
            .nodes
            .insert(name.clone(), edge.observed.nodes.processes[name].process.node_id);
    }
    seen
}

#[tokio::test]
async fn condition_and_doctor_name_the_same_problem() {
    let table: [(Reason, Fault); 17] = [
        (
            Reason::SignerUnavailable,
            (1, |it| it.signer_problem = Some("no token".into())),
        ),
        (
            Reason::ReloadFailed,
            (1, |it| it.reload_failure = Some("node.crt".into())),
        ),
        (Reason::ClockSkew, (1, |it| group(it).clock_offset_ms = 20_000)),
        (Reason::RecoveryRefused, (1, |it| group(it).recovery_refused = true)),
        (Reason::Forked, (1, |it| group(it).forked_at = Some(2))),
        (Reason::SealersDown, (1, |it| group(it).in_sync = false)),
        (Reason::NoQuorum, (2, |it| group(it).in_sync = false)),
        (Reason::ConsensusStalled, (4, |it| group(it).stalled = true)),
        (
            Reason::SnapshotNotLoaded,
            (4, |it| group(it).loading = Some("0 of 9".into())),
        ),
        (Reason::StoreUnavailable, (1, |it| store(it, StoreState::Unreachable))),
        (Reason::StoreRefused, (1, |it| store(it, StoreState::Refused))),
        (Reason::Fenced, (1, |it| store(it, StoreState::Fenced))),
        (Reason::TakingOver, (1, |it| store(it, StoreState::TakingOver))),
        (Reason::SealersShareStore, (2, |it| store(it, StoreState::Ready))),
        (
            Reason::Halted,
            (1, |it| {
                group(it).halted = Some("no space".into());
                group(it).halt_cause = Some(HaltCause::DiskFull);
            }),
        ),
        (
            Reason::GroupStopped,
            (1, |it| {
                *group(it) = GroupStatus::default();
                group(it).halted = Some("stopped".into());
                group(it).stopped = true;
            }),
        ),
        (
            Reason::RestoreFailed,
            (1, |it| {
                *group(it) = GroupStatus::default();
                group(it).not_ready = Some("restoring".into());
                let failed = BackupStatus {
                    error: Some("no bucket".into()),
                    ..BackupStatus::default()
                };
                it.backups.insert(first_group(), failed);
            }),
        ),
    ];
    let (all, mut edge) = running_in_cluster();
    for name in SEALERS {
        edge.group_report(name, 1).role = Some(GroupRole::Sealer);
    }
    let healthy = edge.observed.answers.reports.clone();
    let in_table: BTreeSet<Reason> = table.iter().map(|(reason, _)| *reason).collect();
    for (reason, (count, fault)) in table {
        edge.observed.answers.reports = healthy.clone();
        for name in &SEALERS[..count] {
            fault(edge.observed.answers.reports.get_mut(*name).unwrap());
        }
        let statuses = edge.plan(&all, "trade", now()).statuses;
        let conditions = statuses.iter().flat_map(|it| it.unhealthy_conditions(false));
        let of_conditions: BTreeSet<_> = conditions.map(|(_, it)| it.reason).collect();

        let seen = observation_of(&edge);
        let status = NamespaceStatus::of(&seen);
        let findings = althing_cli::doctor::examine(&FakeBackend::default(), &seen, &status).await;
        let of_doctor: BTreeSet<_> = findings.unwrap().iter().map(|it| it.reason).collect();

        assert!(of_conditions.contains(&reason), "{reason:?}: {of_conditions:?}");
        // `QuorumAtRisk` goes on counting the sealers that are down when `doctor` has graver news.
        let comparable = |reasons: &BTreeSet<Reason>| {
            let mut reasons = reasons & &in_table;
            reasons.retain(|it| *it != Reason::SealersDown || reason == Reason::SealersDown);
            reasons
        };
        assert_eq!(comparable(&of_doctor), comparable(&of_conditions), "{reason:?}");
    }
}
