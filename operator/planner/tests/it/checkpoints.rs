//! spec/manifests.md 11: the checkpoints of one namespace. Those that partners sign are tested in `bundle_gossip`.
//!
//! In group 1 of the sample, node-0 to node-2 belong to agency-a, and node-3 belongs to agency-b.

use althing_planner::health::status::{ConditionType, StatusDetails};
use althing_planner::manifest::Manifests;
use althing_planner::plan::Platform;
use althing_types::{B256, Checkpoint, CheckpointFile, NodeId};
use serde_json::json;

use crate::support::{MemoryEdge, changed, now, running, running_in_cluster, sample};

/// Returns a checkpoint of a chain with one block a minute.
pub(crate) fn checkpoint(height: u64) -> Checkpoint {
    Checkpoint {
        height,
        hash: B256::repeat_byte(1),
        unix_ms: height * 60_000,
        sealers: vec![NodeId::new([1; 64])].into(),
        recoveries: vec![],
    }
}

/// Sets the heights that node-0 to node-3 report. With 0, a node is not in sync, and reports a block that must be ignored.
fn report(edge: &mut MemoryEdge, heights: [u64; 4]) {
    for (number, height) in heights.into_iter().enumerate() {
        let report = edge.group_report(&format!("node-{number}"), 1);
        report.in_sync = height > 0;
        report.history.latest_checkpoint = Some(checkpoint(if height > 0 { height } else { 99_999 }));
    }
}

/// Converges, which must write nothing but checkpoints. Returns the checkpoint's height and the seen height in each file of group 1.
fn settle(edge: &mut MemoryEdge, all: &Manifests) -> Vec<(u64, u64)> {
    let (steps, plan) = edge.converge(all, "trade", now());
    assert!(
        steps.iter().all(|it| it == "--" || it.contains(".checkpoint")),
        "{steps:?}"
    );
    assert_eq!(plan.disruptions, []);
    let files = edge
        .observed
        .folders
        .checkpoints
        .iter()
        .filter(|(at, _)| at.path.ends_with("group.1.checkpoint"));
    files
        .map(|(_, file)| (file.checkpoint.as_ref().map_or(0, |it| it.height), file.seen_height))
        .collect()
}

fn with_pin(all: &Manifests, genesis: B256, height: u64) -> Manifests {
    let file = CheckpointFile {
        genesis,
        checkpoint: Some(checkpoint(height)),
        seen_height: height,
    };
    changed(all, "trade", |namespace| {
        let spec = &mut namespace.groups.get_mut("group-1").unwrap().spec;
        spec.local.get_or_insert_default().checkpoint = Some(file.render());
    })
}

#[test]
fn checkpoints_advance_hourly_and_only_from_the_own_agency() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [11, 11, 0, 12]);
    let first = [(11, 11), (11, 11), (11, 0), (12, 12)];
    assert_eq!(settle(&mut edge, &all), first);
    report(&mut edge, [50, 50, 0, 50]);
    assert_eq!(settle(&mut edge, &all), first);
    report(&mut edge, [100, 0, 100, 0]);
    let statuses = edge.plan(&all, "trade", now()).statuses;
    assert!(
        statuses
            .iter()
            .any(|it| it.object.name() == "node-0" && it.is(ConditionType::Ready))
    );
    let later = [(100, 100), (100, 11), (100, 100), (12, 12)];
    assert_eq!(settle(&mut edge, &all), later);
    edge.observed.answers.reports.clear();
    assert_eq!(settle(&mut edge, &all), later);
}

#[test]
fn checkpoint_of_another_agency_lasts_only_until_an_own_node_is_in_sync() {
    let (all, mut edge) = running_in_cluster();
    for height in [900, 901] {
        report(&mut edge, [height, height, height, 0]);
        assert_eq!(settle(&mut edge, &all)[3], (900, 0));
    }
    report(&mut edge, [901, 901, 901, 10]);
    assert_eq!(settle(&mut edge, &all), [(900, 900), (900, 900), (900, 900), (10, 10)]);
}

#[test]
fn copies_remain_the_agencys_own_when_the_nodes_that_confirmed_them_lose_everything() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [10, 10, 0, 900]);
    assert_eq!(settle(&mut edge, &all), [(10, 10), (10, 10), (10, 0), (900, 900)]);
    let checkpoints = &mut edge.observed.folders.checkpoints;
    checkpoints.retain(|at, _| !["node-0", "node-1"].contains(&at.node.as_str()));
    report(&mut edge, [0, 0, 0, 901]);
    assert_eq!(settle(&mut edge, &all), [(10, 0), (10, 0), (10, 0), (900, 900)]);
}

#[test]
fn one_sealer_gives_no_checkpoint_to_another_agency() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [0, 0, 0, 1_000_000]);
    assert_eq!(settle(&mut edge, &all)[..3], [(0, 0); 3]);

    // A true height does not confirm a false hash.
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [10, 10, 0, 0]);
    let lie = edge.group_report("node-0", 1).history.latest_checkpoint.as_mut();
    lie.unwrap().hash = B256::repeat_byte(0xab);
    assert_eq!(settle(&mut edge, &all), [(10, 10), (10, 10), (0, 0), (0, 0)]);
}

#[test]
fn one_sealer_gives_no_checkpoint_to_the_other_sealers_of_its_agency() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [10; 4]);
    settle(&mut edge, &all);
    report(&mut edge, [1_000_000, 0, 0, 0]);
    assert_eq!(settle(&mut edge, &all)[1..], [(10, 10); 3]);
    report(&mut edge, [1_000_000, 100, 0, 100]);
    assert_eq!(settle(&mut edge, &all)[2], (10, 10));
}

#[test]
fn one_sealer_keeps_no_other_from_starting_a_group() {
    for liar in ["node-0", "node-3"] {
        let all = sample();
        let mut edge = MemoryEdge {
            in_cluster: true,
            ..MemoryEdge::default()
        };
        edge.converge(&all, "trade", now());
        edge.report_healthy(&all);
        for group in edge
            .observed
            .answers
            .reports
            .values_mut()
            .flat_map(|it| it.groups.values_mut())
        {
            group.height = 0;
        }
        let lie = edge.group_report(liar, 1);
        lie.height = 900;
        lie.history.latest_checkpoint = Some(checkpoint(900));
        edge.converge(&all, "trade", now());
        let marked: Vec<_> = edge
            .observed
            .folders
            .checkpoints
            .keys()
            .map(|at| at.node.as_str())
            .collect();
        assert_eq!(marked, [liar]);
    }
}

#[test]
fn one_sealer_below_its_checkpoint_does_not_freeze_the_members() {
    let (all, mut edge) = running_in_cluster();
    let mut sealers = group_details(&mut edge, &all).sealers;
    sealers.pop();
    for number in 0..3 {
        edge.group_report(&format!("node-{number}"), 1)
            .sealers
            .clone_from(&sealers);
    }
    let lie = edge.group_report("node-3", 1);
    lie.height = 1_000_000;
    lie.history.trusted_checkpoint = Some(checkpoint(2_000_000));
    assert_eq!(group_details(&mut edge, &all).sealers, sealers);
}

#[test]
fn one_sealer_reports_no_other_out_of_the_group() {
    let (all, mut edge) = running_in_cluster();
    let sealers = group_details(&mut edge, &all).sealers;
    let liar = edge.observed.nodes.processes[&crate::support::node("node-3")]
        .process
        .node_id;
    let report = edge.group_report("node-3", 1);
    report.height = 1_000_000;
    report.sealers = vec![liar];
    let details = group_details(&mut edge, &all);
    assert_eq!(details.sealers, sealers);
    assert!(details.voted_out.is_empty());
}

#[test]
fn leaving_node_keeps_its_checkpoint_and_gives_none_to_another_agency() {
    let (all, mut edge) = running_in_cluster();
    let all = changed(&all, "trade", |namespace| {
        let members = ["node-2", "node-3"].map(|node| json!({"node": node, "role": "Free", "change": 1}));
        namespace.groups.get_mut("group-1").unwrap().spec.agreed =
            serde_json::from_value(json!({"members": members})).unwrap();
    });
    report(&mut edge, [0, 0, 0, 900]);
    assert_eq!(settle(&mut edge, &all), [(0, 0); 4]);
    report(&mut edge, [10, 10, 0, 900]);
    assert_eq!(settle(&mut edge, &all), [(10, 10), (10, 10), (0, 0), (0, 0)]);
}

#[test]
fn person_replaces_a_newer_checkpoint_of_the_same_genesis() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [900; 4]);
    assert_eq!(settle(&mut edge, &with_pin(&all, B256::ZERO, 10)), [(900, 900); 4]);
    let genesis = edge.group_report("node-0", 1).genesis_hash.unwrap();
    assert_eq!(settle(&mut edge, &with_pin(&all, genesis, 10)), [(10, 10); 4]);
    report(&mut edge, [100; 4]);
    for node in ["node-0", "node-3"] {
        edge.group_report(node, 1).history.trusted_checkpoint = Some(checkpoint(10));
    }
    settle(&mut edge, &with_pin(&all, genesis, 10));
    report(&mut edge, [0; 4]);
    assert_eq!(settle(&mut edge, &all), [(10, 10); 4], "the confirmation is remembered");
    report(&mut edge, [100; 4]);
    assert_eq!(settle(&mut edge, &all), [(100, 100); 4]);
}

#[test]
fn on_one_machine_a_node_in_sync_writes_its_own_file() {
    let (all, mut edge) = running();
    edge.observed.platform = Platform::Machine;
    edge.report_healthy(&all);
    report(&mut edge, [100, 100, 0, 100]);
    let genesis = edge.group_report("node-0", 1).genesis_hash.unwrap();
    assert_eq!(settle(&mut edge, &all), [(100, 0)]);
    let pinned = with_pin(&all, genesis, 10);
    assert_eq!(settle(&mut edge, &pinned), [(10, 0); 4]);
    for (at, file) in &mut edge.observed.folders.checkpoints {
        file.refresh_from_own_node(&checkpoint(500));
        edge.observed
            .folders
            .files
            .insert(at.clone(), althing_planner::plan::ObservedFile::Other);
    }
    assert_eq!(settle(&mut edge, &pinned), [(500, 500); 4]);
    assert_eq!(settle(&mut edge, &all), [(500, 500); 4]);
}

#[test]
fn removing_an_unconfirmed_pin_brings_back_the_former_checkpoint() {
    for is_one_machine in [false, true] {
        let (all, mut edge) = running_in_cluster();
        report(&mut edge, [900; 4]);
        settle(&mut edge, &all);
        edge.observed.platform = if is_one_machine {
            Platform::Machine
        } else {
            Platform::Cluster
        };
        let genesis = edge.group_report("node-0", 1).genesis_hash.unwrap();
        for heights in [[10, 5_000], [5_000, 10]] {
            for height in heights {
                assert_eq!(
                    settle(&mut edge, &with_pin(&all, genesis, height)),
                    [(height, height.min(900)); 4]
                );
            }
            report(&mut edge, [0; 4]);
            assert_eq!(settle(&mut edge, &all), [(900, 900); 4]);
        }
    }
}

#[test]
fn malformed_file_of_a_node_in_sync_is_repaired_on_one_machine() {
    let (all, mut edge) = running_in_cluster();
    report(&mut edge, [900; 4]);
    settle(&mut edge, &all);
    edge.observed.platform = Platform::Machine;
    let (at, _) = edge.observed.folders.checkpoints.pop_first().unwrap();
    edge.observed
        .folders
        .files
        .insert(at, althing_planner::plan::ObservedFile::Other);
    assert_eq!(settle(&mut edge, &all), [(900, 900); 4]);
}

fn group_details(edge: &mut MemoryEdge, all: &Manifests) -> StatusDetails {
    let (_, plan) = edge.converge(all, "trade", now());
    plan.statuses
        .into_iter()
        .find(|it| it.object.name() == "group-1")
        .unwrap()
        .details
}

#[test]
fn ledger_below_its_checkpoint_removes_no_member() {
    for (height, removed) in [(5, 0), (900, 1)] {
        let (all, mut edge) = running_in_cluster();
        let sealers = group_details(&mut edge, &all).sealers;
        for number in 0..4 {
            let report = edge.group_report(&format!("node-{number}"), 1);
            report.height = height;
            report.sealers = sealers[1..].to_vec();
            report.history.trusted_checkpoint = Some(checkpoint(900));
        }
        assert_eq!(group_details(&mut edge, &all).voted_out.len(), removed);
    }
}

#[test]
fn archive_node_is_remembered_until_a_person_dismisses_it() {
    let (all, mut edge) = running_in_cluster();
    assert!(!group_details(&mut edge, &all).had_archive_node);
    for nodes in [vec![NodeId::new([7; 64])], vec![]] {
        edge.group_report("node-0", 1).history.archive_nodes = nodes;
        assert!(group_details(&mut edge, &all).had_archive_node);
    }
    let dismissed = changed(&all, "trade", |namespace| {
        let spec = &mut namespace.groups.get_mut("group-1").unwrap().spec;
        spec.local.get_or_insert_default().allow_no_archive = true;
    });
    assert!(!group_details(&mut edge, &dismissed).had_archive_node);
}
