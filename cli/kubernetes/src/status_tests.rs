//! Tests of the shared status with the objects and pods of a cluster.

use althing_cli::status::{Answer, Answers, ChainRole, NamespaceStatus, Unreachable, render};
use althing_cli::terminal::paint::Painter;
use althing_cli::terminal::wrap::COLUMNS;
use althing_planner::name::{GroupName, NodeName};
use althing_types::status::GroupStatus;

use crate::reports::observation;
use crate::snapshot::NamespaceSnapshot;
use crate::testing::{condition, group_report, healthy, node_name, set_condition};

fn status_of(snapshot: &NamespaceSnapshot, reports: &Answers) -> NamespaceStatus {
    NamespaceStatus::of(&observation(snapshot, reports.clone()))
}

fn text(snapshot: &NamespaceSnapshot, reports: &Answers) -> String {
    render::tables(&[status_of(snapshot, reports)], false, Painter::OFF)
}

#[test]
fn healthy_consortium_shows_its_nodes_groups_and_objects() {
    let (snapshot, reports) = healthy();
    assert!(status_of(&snapshot, &reports).is_healthy());
    let expected = "\
NODE    AGENCY    STATE  GROUP  ROLE    HEIGHT  LAG  PEERS  CERT UNTIL
node-0  agency-a  ready  1      sealer  7       0    0      2027-02-19
node-1  agency-a  ready  1      sealer  7       0    0      2027-02-19
node-2  agency-a  ready  1      sealer  7       0    0      2027-02-19
node-3  agency-a  ready  1      sealer  7       0    0      2027-02-19

GROUP  NAME     PROTOCOL  LEADER  LIVE    HEIGHT  VERDICT
1      group-1  PBFT      node-3  4 of 4  7       healthy

GROUP  CHAIN ID  URL
1      -         https://node-0.trade.svc:8545/group/1

OBJECT            STATE  CERT UNTIL  GENESIS
Consortium/trade  Ready  -           -
Agency/agency-a   Ready  -           -
Group/group-1     Ready  -           0xabababababab
";
    assert_eq!(text(&snapshot, &reports), expected);
}

#[test]
fn missing_permission_is_shown_and_is_not_a_problem() {
    let (snapshot, mut reports) = healthy();
    for answer in reports.values_mut() {
        *answer = Answer::silent(Unreachable::Forbidden("forbidden".to_owned()));
    }
    assert!(status_of(&snapshot, &reports).is_healthy());
    let text = text(&snapshot, &reports);
    assert!(
        text.contains("?      1      sealer  -") && text.contains("? of 4"),
        "{text}"
    );
}

#[test]
fn a_silent_node_has_its_recorded_role_and_a_line_that_says_why() {
    let (snapshot, mut reports) = healthy();
    for node in [1, 2] {
        reports.insert(
            node_name(node),
            Answer::silent(Unreachable::Stopped("its pod does not run".to_owned())),
        );
    }
    group_report(&mut reports, 3).height = 5;
    assert!(text(&snapshot, &reports).ends_with("\n? node-1, node-2: its pod does not run\n"));
    let nodes = status_of(&snapshot, &reports).nodes;
    let of = |node: usize| {
        let member = &nodes[node].groups[0];
        (member.role, member.height, member.lag)
    };
    assert_eq!(of(1), (ChainRole::Sealer, None, None));
    assert_eq!(of(3), (ChainRole::Sealer, Some(5), Some(2)));
}

#[test]
fn dependants_are_shown_when_their_parent_is_missing() {
    let (mut snapshot, reports) = healthy();
    snapshot.manifests.agencies.clear();
    assert!(text(&snapshot, &reports).contains("Agency/agency-a: Missing"));
    assert!(!status_of(&snapshot, &reports).is_healthy());
    snapshot.manifests.consortiums.clear();
    snapshot.manifests.groups.clear();
    assert_eq!(status_of(&snapshot, &reports).own_nodes().count(), 4);
}

#[test]
fn the_days_of_a_growing_disk_follow_the_groups() {
    let (snapshot, mut reports) = healthy();
    let disk = althing_types::status::DiskStatus {
        size_bytes: 20 << 30,
        free_bytes: 10 << 30,
        growth_bytes_per_day: 50_000 * 86_400,
    };
    reports.get_mut(&node_name(2)).unwrap().report.as_mut().unwrap().disk = Some(disk);
    let text = text(&snapshot, &reports);
    let line = "\n\nnode-2: the disk lasts 2 days (10240 MiB free, 4120 MiB more a day)\n";
    assert!(text.contains(line), "{text}");
}

#[test]
fn problems_follow_their_object_and_unknowns_come_last() {
    let (mut snapshot, mut reports) = healthy();
    let message = "the key of node node-1 is missing, but its public half is recorded: it is never made again; put it back from a backup";
    set_condition(&mut snapshot, 1, condition("Stalled", "True", "KeyMissing", message));
    reports.insert(
        node_name(1),
        Answer::silent(Unreachable::Stopped("its pod does not run".to_owned())),
    );
    let text = text(&snapshot, &reports);
    let wanted = "\nNode/node-1: KeyMissing: the key of node node-1 is missing";
    assert!(text.contains("\nNode/node-1       Stalled  2027-02-19"), "{text}");
    assert!(text.contains(wanted), "{text}");
    assert!(text.contains("\n? node-1: its pod does not run\n"), "{text}");
    assert!(text.ends_with("kubectl althing doctor -n trade explains the problems\n"));
}

#[test]
fn a_group_at_risk_says_why() {
    let (mut snapshot, mut reports) = healthy();
    reports.insert(node_name(1), Answer::silent(Unreachable::Stopped(String::new())));
    let group = snapshot.manifests.groups.values_mut().next().unwrap();
    let message = "faults tolerated: 1 of 4 sealers; 1 are down and 3 must be live";
    let risk = condition("QuorumAtRisk", "True", "NoFaultTolerated", message);
    group.status.as_mut().unwrap().conditions.push(risk);
    let found = status_of(&snapshot, &reports);
    let text = text(&snapshot, &reports);
    assert!(
        text.contains("one more failure stops it") && text.contains("\nGroup/group-1: faults tolerated: 1 of 4"),
        "{text}"
    );
    assert!(found.objects.iter().all(|it| it.state.is_ready()), "its part is done");
}

#[test]
fn lines_fit_80_columns_when_names_are_long() {
    let (mut snapshot, reports) = healthy();
    let long = "n".repeat(40);
    let mut node = snapshot.manifests.nodes.remove("node-0").unwrap();
    node.metadata.name = Some(long.clone());
    node.status.as_mut().unwrap().groups = vec!["g".repeat(40)];
    snapshot.manifests.nodes.insert(NodeName::new(long).unwrap(), node);
    let mut group = snapshot.manifests.groups.remove("group-1").unwrap();
    group.spec.group_id = 32767;
    snapshot
        .manifests
        .groups
        .insert(GroupName::new("g".repeat(40)).unwrap(), group);
    set_condition(
        &mut snapshot,
        1,
        condition("Ready", "False", "Progressing", &"very ".repeat(80)),
    );
    let text = text(&snapshot, &reports);
    for line in text.lines() {
        assert!(line.chars().count() <= COLUMNS, "{line}");
    }
}

#[test]
fn status_is_unhealthy_when_a_node_is_stalled() {
    let (mut snapshot, reports) = healthy();
    set_condition(
        &mut snapshot,
        2,
        condition("Stalled", "True", "KeyMissing", "the key is missing"),
    );
    assert!(!status_of(&snapshot, &reports).is_healthy());
}

#[test]
fn group_shows_no_ledger_when_it_has_no_genesis() {
    let (mut snapshot, reports) = healthy();
    snapshot
        .manifests
        .groups
        .values_mut()
        .for_each(|group| group.status = None);
    // The ledger that the nodes report under its number may belong to another Group.
    assert_eq!(status_of(&snapshot, &reports).groups[0].name, None);
}

#[test]
fn sealer_keeps_its_role_when_its_group_cannot_start() {
    let (snapshot, mut reports) = healthy();
    *group_report(&mut reports, 0) = GroupStatus {
        halted: Some("the disk is full".to_owned()),
        ..GroupStatus::default()
    };
    let node = &status_of(&snapshot, &reports).nodes[0];
    assert_eq!(node.groups[0].role, ChainRole::Sealer);
}
