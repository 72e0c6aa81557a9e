//! Backups of ledgers in manifests and statuses, and the mark of a group that has had blocks.

use althing_crds::v1alpha1::{NodeBackup, NodeSpec};
use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::plan::{FileContent, NamespacePlan};
use althing_types::backup::{BackupConfig, BackupStatus, GoodBackup, Unsaved};
use althing_types::config::parse_node_config;
use althing_types::status::GroupStatus;
use althing_types::{B256, CheckpointFile};
use jiff::SignedDuration;
use serde_json::json;

use crate::support::{MemoryEdge, changed, node, now, running_in_cluster, sample, with_key_backups};

/// node-3 is in groups 1 and 2.
const NODE: &str = "node-3";

fn backup(spec: &mut NodeSpec) -> &mut NodeBackup {
    let own = json!({"target": {"s3": {"bucket": "ledgers"}, "credentialsSecretName": "s3"}, "encryptionKeySecretName": "key"});
    spec.backup.get_or_insert_with(|| serde_json::from_value(own).unwrap())
}

fn with_backup(all: &Manifests, change: impl FnOnce(&mut NodeSpec)) -> Manifests {
    changed(&with_key_backups(all), "trade", |namespace| {
        let spec = &mut namespace.nodes.get_mut(NODE).unwrap().spec;
        spec.backup = None;
        backup(spec);
        change(spec);
    })
}

fn text<'a>(plan: &'a NamespacePlan, file: &str) -> Option<&'a str> {
    match &plan.desired.files.iter().find(|it| it.at.to_string() == file)?.content {
        FileContent::Text(text) => Some(text),
        _ => None,
    }
}

fn config(plan: &NamespacePlan) -> BackupConfig {
    let file = text(plan, "node-3/config.ini").unwrap();
    parse_node_config("config.ini", file).unwrap().backup
}

fn status(plan: &NamespacePlan) -> &ObjectStatus {
    plan.statuses.iter().find(|it| it.object.name() == NODE).unwrap()
}

fn new_cluster() -> MemoryEdge {
    MemoryEdge {
        in_cluster: true,
        ..MemoryEdge::default()
    }
}

#[test]
fn every_field_reaches_a_node_with_a_database() {
    let all = with_backup(&sample(), |spec| {
        let backup = backup(spec);
        let s3 = json!({"bucket": "ledgers", "prefix": "trade", "endpoint": "https://s3:8333", "region": "north"});
        backup.target.as_mut().unwrap().s3 = serde_json::from_value(s3).unwrap();
        backup.schedule = serde_json::from_value(json!({"every": "15m", "fullEvery": "2d", "keep": 5})).unwrap();
        backup.restore_from = Some("0123456789abcdef".to_owned());
        let storage = json!({"engine": "PostgreSQL", "connection": {"secretName": "database"}});
        spec.storage = serde_json::from_value(storage).unwrap();
    });
    let (_, plan) = new_cluster().converge(&all, "trade", now());
    let expected = BackupConfig {
        target: "s3://ledgers/trade".to_owned(),
        endpoint: "https://s3:8333".to_owned(),
        region: "north".to_owned(),
        secret_folder: plan.desired.secrets[&node(NODE)].last().unwrap().folder.to_owned(),
        interval_seconds: 900,
        full_interval_seconds: 172_800,
        keep: 5,
        restore_from: "0123456789abcdef".to_owned(),
        ..BackupConfig::default()
    };
    assert_eq!(config(&plan), expected);
}

#[test]
fn node_stays_as_it_is_when_its_backups_cannot_work() {
    let in_folder: fn(&mut NodeSpec) =
        |spec| backup(spec).target = serde_json::from_value(json!({"folder": "/backups"})).unwrap();
    for (change, words) in [
        (in_folder, "which a pod cannot use"),
        (
            |spec| backup(spec).schedule.get_or_insert_default().every = Some("often".to_owned()),
            "spec.backup.schedule.every",
        ),
        (
            |spec| backup(spec).target.as_mut().unwrap().credentials_secret_name = None,
            "spec.serviceAccountName",
        ),
    ] {
        let (all, mut edge) = running_in_cluster();
        let (_, plan) = edge.converge(&with_backup(&all, change), "trade", now());
        let ready = status(&plan).condition(ConditionType::Ready).unwrap();
        assert!(
            ready.reason == Reason::InvalidSpec && ready.message.contains(words),
            "{ready:?}"
        );
        let target = config(&plan).target;
        assert!(
            !target.starts_with("s3://ledgers") && !target.starts_with("/backups"),
            "{target}"
        );
    }
}

#[test]
fn pod_backs_up_no_ledger_unless_the_keys_are_backed_up_too() {
    let all = changed(&with_backup(&sample(), |_| ()), "trade", |namespace| {
        namespace.consortiums.get_mut("trade").unwrap().spec.backup = None;
    });
    let (_, mut running) = running_in_cluster();
    let (_, plan) = running.converge(&all, "trade", now());
    let ready = status(&plan).condition(ConditionType::Ready).unwrap();
    assert!(ready.message.contains("spec.backup in the Consortium"), "{ready:?}");
    assert!(!config(&plan).is_set());

    let (_, plan) = new_cluster().converge(&all, "trade", now());
    assert!(plan.desired.processes.iter().all(|it| it.node != node(NODE)));

    // On one machine, the keys are in the state folder and no manifest declares their backup.
    let (_, plan) = MemoryEdge::default().converge(&all, "trade", now());
    assert!(config(&plan).is_set());
}

#[test]
fn status_has_the_oldest_good_backup() {
    let all = with_backup(&sample(), |_| ());
    let mut edge = new_cluster();
    edge.converge(&all, "trade", now());
    edge.report_healthy(&all);
    let mut report = |group: u32, taken_at, error: Option<&str>| {
        let backups = BackupStatus {
            last_good: Some(GoodBackup { taken_at, height: 3 }),
            error: error.map(str::to_owned),
            ..BackupStatus::default()
        };
        let report = edge.observed.answers.reports.get_mut(&node(NODE)).unwrap();
        report.backups.insert(group.try_into().unwrap(), backups);
        status(&edge.converge(&all, "trade", now()).1).clone()
    };
    let second = |status: &ObjectStatus| status.details.last_backup_time.map(|it| it.as_second());
    assert_eq!(second(&report(1, 2_000, None)), None, "group 2 has none");
    let failing = report(2, 1_000, Some("the target is full"));
    assert_eq!(second(&failing), Some(1_000));
    assert_eq!(report(2, 3_000, None).notes(), None);
    assert_eq!(second(&report(1, 2_299, None)), Some(2_000), "the step is too small");
    let mut reports = std::mem::take(&mut edge.observed.answers.reports);
    assert_eq!(second(status(&edge.converge(&all, "trade", now()).1)), Some(2_000));
    // As after a change of target.
    let backups = &mut reports.get_mut(&node(NODE)).unwrap().backups;
    backups.insert(2.try_into().unwrap(), BackupStatus::default());
    edge.observed.answers.reports = reports;
    assert_eq!(second(status(&edge.converge(&all, "trade", now()).1)), None);
}

fn running_with_backups() -> (Manifests, MemoryEdge) {
    let all = with_backup(&sample(), |_| ());
    let mut edge = new_cluster();
    edge.converge(&all, "trade", now());
    edge.report_healthy(&all);
    (all, edge)
}

/// Makes the node report a good backup at `now()` for both groups, and `error` for their last attempts.
fn report_backups(edge: &mut MemoryEdge, error: Option<&str>) {
    let taken_at = now().as_second().unsigned_abs();
    let backups = BackupStatus {
        last_good: Some(GoodBackup { taken_at, height: 3 }),
        error: error.map(str::to_owned),
        ..BackupStatus::default()
    };
    let report = edge.observed.answers.reports.get_mut(&node(NODE)).unwrap();
    report.backups = report.groups.keys().map(|id| (*id, backups.clone())).collect();
}

/// Returns the status, reason and message of `LedgersBackedUp` some hours after `now()`, or `absent`.
fn backed_up(edge: &mut MemoryEdge, all: &Manifests, hours: i64) -> String {
    let (_, plan) = edge.converge(all, "trade", now() + SignedDuration::from_hours(hours));
    let mut conditions = status(&plan).conditions.iter();
    match conditions.find(|it| json!(it.kind) == "LedgersBackedUp") {
        Some(it) => format!("{:?} {:?} {}", it.status, it.reason, it.message),
        None => "absent".to_owned(),
    }
}

#[test]
fn failed_backup_is_a_condition_that_outlasts_a_missed_answer() {
    let (all, mut edge) = running_with_backups();
    report_backups(&mut edge, Some("the target is full"));
    let failed = "False BackupFailed group 1: its ledger is not backed up: the target is full";
    assert_eq!(backed_up(&mut edge, &all, 0), failed);
    edge.observed.answers.reports.remove(&node(NODE));
    assert_eq!(backed_up(&mut edge, &all, 0), failed);
    edge.report_healthy(&all);
    report_backups(&mut edge, None);
    assert!(backed_up(&mut edge, &all, 0).starts_with("True BackedUp"));
    assert_eq!(backed_up(&mut edge, &sample(), 0), "absent");
}

#[test]
fn failed_backup_says_what_the_target_lacks() {
    let (all, mut edge) = running_with_backups();
    report_backups(&mut edge, Some("the target is full"));
    let report = edge.observed.answers.reports.get_mut(&node(NODE)).unwrap();
    report.backups.values_mut().next().unwrap().unsaved = Some(Unsaved {
        blocks: 4,
        transactions: 9,
        since: 60,
        is_late: true,
    });
    let said = backed_up(&mut edge, &all, 0);
    let loss = "lacks the blocks after block 3, which date from 1970-01-01T00:01:00Z on";
    assert!(said.ends_with(loss), "{said}");
}

#[test]
fn backups_in_the_former_target_do_not_count() {
    let (all, mut edge) = running_with_backups();
    report_backups(&mut edge, None);
    assert!(backed_up(&mut edge, &all, 0).starts_with("True BackedUp"));
    let moved = with_backup(&all, |spec| {
        backup(spec).target.as_mut().unwrap().s3 = serde_json::from_value(json!({"bucket": "other"})).unwrap();
    });
    let plan = edge.plan(&moved, "trade", now());
    let condition = status(&plan).condition(ConditionType::LedgersBackedUp).unwrap();
    // One of the node's groups tolerates no fault, so the restart waits for a person.
    assert_eq!(condition.reason, Reason::BackupFailed);
    assert!(condition.message.contains("pauseUntil"), "{condition:?}");
    assert_eq!(status(&plan).details.last_backup_time, None);
}

#[test]
fn failed_backup_blocks_no_disruption() {
    let (all, mut edge) = running_with_backups();
    report_backups(&mut edge, Some("the target is full"));
    let failing = edge.observed.answers.reports[&node(NODE)].backups.clone();
    edge.observed.answers.reports.get_mut(&node("node-1")).unwrap().backups = failing;
    assert!(status(&edge.converge(&all, "trade", now()).1).is(ConditionType::Ready));
    crate::gate::assert_disruptions_go_on(&all, &mut edge);
}

#[test]
fn backup_is_overdue_after_two_intervals_also_if_there_never_was_one() {
    for (has_backup, at_first) in [(true, "True BackedUp"), (false, "Unknown BackupPending")] {
        let (all, mut edge) = running_with_backups();
        if has_backup {
            report_backups(&mut edge, None);
        }
        let [first, second, third, fourth] = [0, 0, 1, 2].map(|hours| backed_up(&mut edge, &all, hours));
        assert!(first.starts_with(at_first), "{first}");
        assert!(third.starts_with("False BackupOverdue"), "{third}");
        assert_eq!((first, third), (second, fourth), "time alone changes no message");
    }
}

#[test]
fn node_is_not_ready_while_its_restore_fails() {
    let (all, mut edge) = running_with_backups();
    report_backups(&mut edge, Some("it cannot read its backups"));
    *edge.group_report(NODE, 2) = GroupStatus {
        not_ready: Some("group 2 is restored from its backup".to_owned()),
        ..GroupStatus::default()
    };
    let plan = edge.plan(&all, "trade", now());
    let ready = status(&plan).condition(ConditionType::Ready).unwrap();
    assert!(!status(&plan).is(ConditionType::Ready), "{ready:?}");
    assert_eq!(ready.reason.as_str(), "RestoreFailed");
}

#[test]
fn group_is_marked_for_good_by_the_first_block_of_its_genesis() {
    let all = sample();
    let mut edge = new_cluster();
    edge.converge(&all, "trade", now());
    edge.report_healthy(&all);
    let reports = edge.observed.answers.reports.values_mut();
    reports
        .flat_map(|it| it.groups.values_mut())
        .for_each(|it| it.height = 0);
    let marks = |edge: &mut MemoryEdge| {
        let (_, plan) = edge.converge(&all, "trade", now());
        ["node-3/group.1.checkpoint", "node-3/group.2.checkpoint"].map(|file| text(&plan, file).map(str::to_owned))
    };
    edge.group_report("node-1", 1).height = 1;
    let report = edge.group_report("node-0", 1);
    report.height = 1;
    let genesis = report.genesis_hash.replace(B256::ZERO).unwrap();
    assert_eq!(marks(&mut edge), [None, None], "the block is of another genesis");
    edge.group_report("node-0", 1).genesis_hash = Some(genesis);
    let marked = [Some(CheckpointFile::new(genesis).render()), None];
    assert_eq!(marks(&mut edge), marked);
    edge.observed.answers.reports.clear();
    assert_eq!(marks(&mut edge), marked);
}
