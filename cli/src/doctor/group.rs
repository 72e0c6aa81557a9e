//! Groups: quorum, forks, halted ledgers.

use althing_types::HaltCause;
use althing_types::store::StoreState;

use super::finding::{Finding, UP};
use super::manifests::Admission;
use super::snapshot::NodeSnapshot;
use super::symptom::Symptom;
use super::{genesis, log, store, undeclared};
use crate::metrics::{FORK, HALTED, RECOVERY_REFUSED, Sample, named};
use crate::status::{ChainRole, GroupState, MemberState, NamespaceStatus, NodeHealth, Platform};

/// Ends an advice to give up a ledger: a node with backups would restore the same one.
const BACKUPS_ASIDE: &str = "with spec.backup, move the group's backups aside too (docs/operations/ledger-backups.md)";
/// How far the median of all clocks in a group is ahead of the node's, milliseconds.
const CLOCK_OFFSET: &str = "althing_clock_offset_milliseconds";
/// A node raises an alarm when its clock is further off (spec/ledger.md 2).
const CLOCK_SKEW_MAX_MS: f64 = 5_000.0;
/// The time of a group's last block, seconds since 1970.
const BLOCK_TIME: &str = "althing_block_timestamp_seconds";
/// Further than any leader may be ahead of the other sealers.
const BLOCK_AHEAD_SECONDS: f64 = 60.0;

/// Finds problems that show only across several nodes.
pub(super) fn examine(scene: &NamespaceStatus, admissions: &[Admission]) -> Vec<Finding> {
    let of_group = |group| {
        let stopped = without_quorum(scene, group).or_else(|| standstill(scene, group));
        let found = stopped.into_iter().chain(undeclared::examine(scene, group));
        found.chain(outside(scene, group, admissions))
    };
    // During a fork the other branch's nodes look like faulty ones, and the advice for those would do harm.
    let unforked = scene.groups.iter().filter(|group| !group.forked);
    unforked.flat_map(of_group).collect()
}

/// Nodes that the manifests give a group whose chain does not list them.
fn outside<'a>(
    scene: &'a NamespaceStatus,
    group: &'a GroupState,
    admissions: &'a [Admission],
) -> impl Iterator<Item = Finding> + 'a {
    let declared = scene.members(group.id).filter(|(_, it)| it.declared);
    declared.filter_map(|(node, member)| {
        let is_own = |it: &Admission| it.group == group.label() && it.node == node.name.as_str();
        let vote_in = "have the committee vote it in: althing approvals lists the open votes";
        let (what, advice, command) = match member.role {
            ChainRole::Joining => (Symptom::Joining, vote_in, "althing approvals"),
            ChainRole::Removed if admissions.iter().any(is_own) => (Symptom::Rejoining, vote_in, "althing approvals"),
            ChainRole::Removed => (
                Symptom::Removed,
                "if that was agreed, give it the role Free in spec.agreed.members and run althing up; else ask the other agencies",
                UP,
            ),
            _ => return None,
        };
        let why = "it is neither sealer nor observer, so it gets no new blocks and serves no clients of the group";
        Some(Finding::warning(format!("{}, group {}", node.name, group.id), what, why, advice).mended_by(command))
    })
}

/// The forks that a node holds evidence of.
pub(super) fn forks(node: &str, metrics: &[Sample]) -> Vec<Finding> {
    let found = named(metrics, FORK).filter(|sample| sample.value > 0.0).map(|sample| {
        let group = sample.label("group");
        let height = sample.value;
        Finding::problem(
            format!("{node}, group {group}"),
            Symptom::Forked { height: height as u64 },
            format!("two different blocks are certified at that height; data/group{group}/fork-{height}.json holds both certificates"),
            "stop the clients, call the other agencies and follow docs/operations/fork.md\n\
             until then remove no node and no data: the nodes of the other branch may be honest",
        )
    });
    found.collect()
}

/// If no node answers for the group, each has a finding of its own.
fn without_quorum(scene: &NamespaceStatus, group: &GroupState) -> Option<Finding> {
    let live = group.possible_voters;
    let needed = group.quorum;
    (group.height.is_some() && group.lacks_quorum()).then(|| {
        let finding = Finding::problem(
            format!("group {}", group.id),
            Symptom::NoQuorum { live, needed },
            format!("{live} of {} sealers live, {needed} are needed", group.sealers.len()),
            quorum_advice(scene, group),
        );
        let mut hosts = scene.hosts(group.id);
        if hosts.any(|(node, member)| member.role == ChainRole::Sealer && node.pid.is_none()) {
            finding.mended_by(UP)
        } else {
            finding
        }
    })
}

/// A group that stands still for a cause that does not show here, such as sealers elsewhere that do not reach each other.
fn standstill(scene: &NamespaceStatus, group: &GroupState) -> Option<Finding> {
    group.stands_still.then(|| {
        Finding::problem(
            format!("group {}", group.id),
            Symptom::Standstill,
            format!(
                "{} of {} sealers are live, as the best-connected node sees them; the others may not reach each other, and slow lines delay every round",
                group.live.len(), group.sealers.len()
            ),
            format!("ask the other agencies to run althing doctor\n{}", quorum_advice(scene, group)),
        )
    })
}

/// The step that brings back each sealer that is down.
fn quorum_advice(scene: &NamespaceStatus, group: &GroupState) -> String {
    // Before the first block no vote can be lost, and there is nothing to recover.
    let awaited = scene.members(group.id).filter(|(node, member)| {
        group.height == Some(0) && member.role == ChainRole::Sealer && node.state == NodeHealth::Unreached
    });
    let awaited: Vec<_> = awaited.map(|(node, _)| node.name.as_str()).collect();
    let sealers = scene.members(group.id).filter(|(node, member)| {
        member.role == ChainRole::Sealer && (member.is_hosted() || node.state == NodeHealth::Suspended)
    });
    let steps = sealers.filter_map(|(node, member)| {
        let step = match (node.pid, member.height) {
            _ if node.state == NodeHealth::Suspended => "is suspended: remove spec.suspend, then althing up",
            (None, _) => "is stopped: althing up starts it",
            _ if member.is_below_checkpoint() && !member.halted => "is below its checkpoint, and does not vote until a peer supplies the missing blocks or a recovery gives them up (docs/operations/checkpoints.md)",
            _ if member.abstains && !awaited.is_empty() => return None,
            _ if member.abstains && member.store.as_ref().is_some_and(|it| it.state != StoreState::MovedOut) => "has lost its votes, as after a restore of its store, or is new: it abstains until a quorum of other sealers is up and, in a group that has begun, has committed a transaction that it submits",
            _ if member.abstains => "has lost its votes, or is new: it abstains until a quorum of other sealers is up and, in a group that has begun, has committed a transaction that it submits. If it had a data folder, put that back; if no quorum has one, see docs/operations/ledger-backups.md",
            _ if member.lacks_store() => "cannot write to its store: see the finding about it",
            (Some(_), Some(_)) if !member.halted => return None,
            _ => "does not run the group: see the finding about it",
        };
        Some(format!("{} {step}\n", node.name))
    });
    let mut steps: String = steps.collect();
    if !awaited.is_empty() {
        return format!(
            "not connected: {}. Ask their agencies whether they run, and check the addresses (spec.p2p.advertise) and firewalls between you\n\
             {steps}The group begins once enough sealers are connected",
            awaited.join(", ")
        );
    }
    if steps.is_empty() {
        steps.push_str("check the addresses and firewalls between this machine and the other sealers, and that p2p.max_nodes_limit leaves each sealer a place for the others\n");
    }
    steps.push_str(
        "If too many are permanently lost, the committee can recover the group with the others: althing recover",
    );
    let mut hosts = scene.hosts(group.id);
    if hosts.any(|(_, member)| member.abstains || member.is_below_checkpoint()) {
        let sealers = scene
            .hosts(group.id)
            .filter(|(_, it)| it.role == ChainRole::Sealer && it.height.is_some());
        let sealers: Vec<_> = sealers.map(|(node, _)| node.name.as_str()).collect();
        let name = group.label();
        let own = sealers.join(",");
        let others = if sealers.len() < group.sealers.len() {
            "[,OTHERS]"
        } else {
            ""
        };
        steps = format!("{steps} {name} --restored --sealers {own}{others} --as AGENCY");
    }
    steps
}

/// Checks the state that a node reports for its groups, and their files.
pub(super) fn examine_member(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let groups = &snapshot.node.process.groups;
    let differs = groups.iter().filter_map(|group| genesis::examine(snapshot, group));
    differs
        .chain(forks(snapshot.name(), &snapshot.answer.samples))
        .chain(halted(snapshot))
        .chain(recovery_refused(snapshot))
        .chain(clock_skew(snapshot.name(), &snapshot.answer.samples))
        .chain(stopped(snapshot))
        .chain(block_time_ahead(snapshot, jiff::Timestamp::now()))
        .collect()
}

/// Groups that the node should run and does not, although it answers otherwise.
fn stopped(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let is_stopped = |member: &&MemberState| {
        let record = snapshot
            .node
            .folder
            .join(format!("data/group{}/.group_status", member.group));
        let word = std::fs::read_to_string(record).unwrap_or_default();
        member.declared && member.height.is_none() && ["STOPPED", "DELETED"].contains(&word.trim())
    };
    let found = snapshot.report.groups.iter().filter(is_stopped).map(|member| {
        let node = snapshot.name();
        let group = member.group;
        Finding::problem(
            format!("{node}, group {group}"),
            Symptom::GroupStopped,
            "it was stopped or removed there by stopGroup or removeGroup, which althing up does not undo",
            format!(
                "althing console startGroup {node} {group}; a removed group needs recoverGroup {node} {group} first"
            ),
        )
        .mended_by(format!("althing console startGroup {node} {group}"))
    });
    found.collect()
}

/// A last block from the future: after a clock that ran fast was set right.
fn block_time_ahead(snapshot: &NodeSnapshot<'_>, now: jiff::Timestamp) -> Vec<Finding> {
    let found = snapshot.samples(BLOCK_TIME).filter_map(|sample| {
        let ahead = sample.value - now.as_second() as f64;
        (ahead > BLOCK_AHEAD_SECONDS).then(|| {
            Finding::warning(
                format!("{}, group {}", snapshot.name(), sample.label("group")),
                Symptom::BlockTimeAhead { seconds: ahead as u64 },
                "the sealers' clocks were ahead when it was made, or this one is behind; block time never goes back",
                "set the clocks. Blocks go on. Until the clocks have reached the block time, contracts see nearly the same time; with Aura, blocks and their time advance at half the rate",
            )
        })
    });
    found.collect()
}

fn halted(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let halted = snapshot.samples(HALTED).filter(|sample| sample.value > 0.0);
    // The finding about its store says more.
    let has_fault = |group: &str| {
        let mut members = snapshot.report.groups.iter();
        members.any(|it| it.group.to_string() == group && it.store.as_ref().is_some_and(store::is_fault))
    };
    let found = halted.filter(|sample| !has_fault(sample.label("group"))).map(|sample| {
        let group = sample.label("group");
        let why = last_alarm(snapshot, "group_halted", group);
        let restart = match snapshot.node.pid {
            Some(pid) => format!("stop the node (kill {pid}) and run althing up"),
            None => "run althing up".to_owned(),
        };
        let advice = match log::field(&why, "cause").and_then(|cause| cause.parse().ok()) {
            Some(HaltCause::DiskFull | HaltCause::DiskReadOnly) => format!("make room on the disk, and the group goes on by itself; or make it writable, then {restart}; the data are sound, leave them where they are"),
            Some(HaltCause::Format) => "run the version of althing-node that wrote the ledger, or a newer one; the data are sound, leave them where they are".to_owned(),
            Some(HaltCause::ProtocolVersion) => "install the release that the group's sealers run, and run althing up; the data are sound, leave them where they are".to_owned(),
            Some(HaltCause::Configuration) => format!("remove the cause, and the group goes on by itself; if it does not, {restart}. The data are sound: move them only as the message or its page says"),
            Some(HaltCause::Checkpoint) => format!("ask other members which chain is right. If the checkpoint or recovery is wrong, correct or remove spec.local.checkpoint or spec.recovery. If the ledger is wrong, give the node an empty disk, and an empty database if it uses one; {BACKUPS_ASIDE}. Either way it needs a restart: {restart} (docs/operations/checkpoints.md)"),
            Some(HaltCause::TooManyOpenFiles | HaltCause::Locked) => format!("remove the cause, and the group goes on by itself; if it does not, {restart}. The data are sound, leave them where they are"),
            Some(HaltCause::KeyUnavailable) => "correct the Secret of spec.encryption and run althing up, or bring Vault back; the group then starts by itself. The data are sound, leave them where they are".to_owned(),
            Some(HaltCause::StoreUnavailable) => store::UNAVAILABLE.to_owned(),
            Some(HaltCause::StoreRefused) => store::refused(Platform::Machine),
            Some(HaltCause::Fenced) => store::fenced_on_machine(snapshot.report.pid, group),
            Some(HaltCause::Storage | HaltCause::Divergence | HaltCause::Internal) | None => format!("remove the cause, then {restart}; other groups go on. Where the data are damaged keep data/group{group} for examination and move it away first: the node restores or fetches the ledger, and abstains until it is safe. If the cause returns: {BACKUPS_ASIDE}"),
        };
        Finding::problem(format!("{}, group {group}", snapshot.name()), Symptom::Halted, why, advice)
    });
    found.collect()
}

/// The last line of the node's log with an alarm of a group.
fn last_alarm(snapshot: &NodeSnapshot<'_>, alarm: &str, group: &str) -> String {
    let fields = [("alarm", alarm), ("group", group)];
    match log::last_lines_with(&snapshot.node.folder, &snapshot.node.output, &fields, 1) {
        none if none.is_empty() => "see its log".to_owned(),
        line => line,
    }
}

/// A recovery that changes nothing on this node.
fn recovery_refused(snapshot: &NodeSnapshot<'_>) -> Vec<Finding> {
    let refused = snapshot.samples(RECOVERY_REFUSED).filter(|sample| sample.value > 0.0);
    let found = refused.map(|sample| {
        let group = sample.label("group");
        let why = last_alarm(snapshot, "recovery_refused", group);
        Finding::problem(
            format!("{}, group {group}", snapshot.name()),
            Symptom::RecoveryRefused,
            why,
            format!(
                "ask the other agencies which recovery the group went on by, if any: althing recover GROUP --recorded prints it there. Put that \
                 document into spec.recovery of the Group, and remove any other, from conf/group.{group}.recovery too. Where this node has \
                 gone on without it, stop the node and move data/group{group} away: it fetches the ledger again; {BACKUPS_ASIDE}. Before the group has \
                 gone on, check the document with althing recover GROUP --document FILE"
            ),
        )
    });
    found.collect()
}

/// Reports the largest clock offset over all groups of the node.
pub(super) fn clock_skew(node: &str, metrics: &[Sample]) -> Option<Finding> {
    let offsets = named(metrics, CLOCK_OFFSET);
    let worst = offsets.max_by(|one, other| one.value.abs().total_cmp(&other.value.abs()))?;
    if worst.value.abs() <= CLOCK_SKEW_MAX_MS {
        return None;
    }
    let (direction, cost) = if worst.value > 0.0 {
        (
            "behind",
            "with more than 15 s it rejects their blocks as being from the future",
        )
    } else {
        (
            "ahead of",
            "with more than 15 s they refuse the blocks that it proposes",
        )
    };
    Some(Finding::problem(
        node,
        Symptom::ClockSkew,
        format!(
            "it is {:.0} s {direction} the median of the clocks in group {}; {cost}",
            worst.value.abs() / 1_000.0,
            worst.label("group")
        ),
        "set the clock of its machine, and look at the machine's time service; the node needs no restart",
    ))
}

#[cfg(test)]
mod tests {
    use super::super::testing::NodeFixture;
    use super::*;
    use crate::status::tests::{node, scene};

    fn halted_by(cause: HaltCause, message: &str) -> Finding {
        let log = format!(
            "2026 ERROR group 1 has halted on this node: {message} group=1 alarm=\"group_halted\" cause={:?}\n",
            cause.name()
        );
        let case = NodeFixture::new(
            &log,
            &[
                "althing_group_halted{group=\"1\"} 1",
                "althing_group_halted{group=\"2\"} 0",
            ],
        );
        let findings = halted(&case.snapshot());
        assert_eq!(findings.len(), 1);
        findings.into_iter().next().unwrap()
    }

    #[test]
    fn contradicted_checkpoint_needs_a_restart_and_may_need_an_empty_ledger() {
        let advice = halted_by(HaltCause::Checkpoint, "").advice;
        assert!(advice.contains("empty database") && advice.contains("kill 4711") && !advice.contains("sound"));
    }

    #[test]
    fn sealer_below_its_checkpoint_is_not_said_to_have_lost_votes() {
        let checkpoint = althing_types::Checkpoint {
            height: 9,
            hash: Default::default(),
            unix_ms: 0,
            sealers: vec![].into(),
            recoveries: vec![],
        };
        let mut scene = scene(vec![
            node("a", Some(7), &["a"]).with(|it| it.history.trusted_checkpoint = Some(checkpoint)),
        ]);
        scene.nodes[0].groups[0].abstains = true;
        let advice = quorum_advice(&scene, &scene.groups[0]);
        assert!(
            advice.starts_with("a is below its checkpoint") && advice.contains("--restored"),
            "{advice}"
        );
    }

    #[test]
    fn block_time_is_reported_when_it_is_ahead_of_the_clock() {
        let case = NodeFixture::new("", &["althing_block_timestamp_seconds{group=\"1\"} 29800"]);
        let at = |second| block_time_ahead(&case.snapshot(), jiff::Timestamp::from_second(second).unwrap());
        assert_eq!(at(29_790), []);
        assert!(at(1_000)[0].what.contains("28800 s ahead"));
    }

    #[test]
    fn advice_keeps_data_on_full_disk_and_moves_damaged_data() {
        let full = halted_by(
            HaltCause::DiskFull,
            "append to the vote log: No space left on device (os error 28)",
        );
        assert!(full.why.contains("No space left"));
        assert!(full.advice.contains("leave them where they are") && full.advice.contains("kill 4711"));
        let reworded = halted_by(HaltCause::DiskFull, "any text");
        assert_eq!(reworded.advice, full.advice);
        let older = halted_by(HaltCause::Format, "the ledger has format 2");
        assert!(older.advice.contains("leave them where they are"), "{older}");
        let damaged = halted_by(HaltCause::Storage, "the data is corrupt: checksum mismatch");
        assert!(damaged.advice.contains("move it away"), "{damaged}");
        assert!(halted_by(HaltCause::Divergence, "").advice.contains("backups aside"));
        let plain = halted_by(HaltCause::Configuration, "it is not encrypted, and the node is");
        assert!(!plain.advice.contains("leave them"), "{plain}");
    }

    #[test]
    fn a_recovery_that_is_not_followed_is_told_with_its_reason() {
        let log = "2026 ERROR group 1 does not follow the recovery in group.1.recovery: seats of weight 1 signed it, 2 are needed; \
                   the group continues unchanged alarm=\"recovery_refused\" group=1\n";
        let case = NodeFixture::new(
            log,
            &[
                "althing_recovery_refused{group=\"1\"} 1",
                "althing_recovery_refused{group=\"2\"} 0",
            ],
        );
        let findings = recovery_refused(&case.snapshot());
        assert_eq!(findings.len(), 1);
        assert!(findings[0].why.contains("2 are needed"), "{}", findings[0]);
        assert!(findings[0].advice.contains("data/group1"), "{}", findings[0]);
    }

    #[test]
    fn clock_skew_is_reported_once_with_its_effect() {
        let cause = |of_1: &str, of_2: &str| {
            let samples = [
                format!("althing_clock_offset_milliseconds{{group=\"1\"}} {of_1}"),
                format!("althing_clock_offset_milliseconds{{group=\"2\"}} {of_2}"),
            ];
            let case = NodeFixture::new("", &[&samples[0], &samples[1]]);
            clock_skew("node-0", &case.snapshot().answer.samples).map(|finding| finding.why)
        };
        let behind = cause("299800", "300100").unwrap();
        assert!(
            behind.contains("300 s behind") && behind.contains("group 2"),
            "{behind}"
        );
        let ahead = cause("-300000", "4").unwrap();
        assert!(ahead.contains("300 s ahead of") && ahead.contains("refuse"), "{ahead}");
        assert_eq!(cause("5000", "-5000"), None);
    }

    #[test]
    fn fork_replaces_the_findings_about_missing_sealers() {
        let findings = |forked| {
            let first = node("a", Some(7), &["a", "b"]).with(|it| it.forked_at = forked);
            let nodes = vec![first, node("new", Some(0), &["a", "b"])];
            let found = examine(&scene(nodes), &[]).into_iter();
            found.map(|finding| finding.what).collect::<Vec<_>>()
        };
        assert_eq!(
            findings(None),
            ["makes no blocks: too few sealers live", "the node is joining the group"]
        );
        assert!(findings(Some(7)).is_empty());
    }

    #[test]
    fn new_group_names_unreached_sealers_and_no_recovery() {
        let advice = |height| {
            let mut scene = scene(vec![node("a", Some(height), &["a", "b"]), node("b", None, &[])]);
            scene.nodes[0].groups[0].abstains = true;
            scene.nodes[1].state = NodeHealth::Unreached;
            quorum_advice(&scene, &scene.groups[0])
        };
        let new = advice(0);
        assert!(new.starts_with("not connected: b."), "{new}");
        assert!(!new.contains("recover") && !new.contains("lost"), "{new}");
        assert!(advice(7).contains(" --restored --sealers a[,OTHERS] --as AGENCY"));
    }

    #[test]
    fn sealers_elsewhere_are_not_said_to_be_down() {
        assert_eq!(examine(&scene(vec![node("c", Some(7), &["a", "b"])]), &[]), []);
        assert_eq!(examine(&scene(vec![node("c", None, &[])]), &[]), []);
    }

    #[test]
    fn removed_node_gets_the_advice_for_joining_when_invited() {
        let scene = scene(vec![node("a", Some(7), &["a"]), node("b", Some(3), &["a", "b"])]);
        for (group, words) in [("group-1", "vote it in"), ("group-2", "the role Free")] {
            let admission = Admission {
                group: group.into(),
                node: "b".into(),
            };
            let found = examine(&scene, &[admission]);
            assert!(found[0].advice.contains(words), "{found:?}");
        }
    }
}
