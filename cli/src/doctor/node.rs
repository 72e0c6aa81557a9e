//! Checks of one node, from its status, its metrics and the end of its log.

use althing_types::HaltCause;
use althing_types::status::NodeStatus;
use althing_types::text::printable;

use super::{log, network, store};
use crate::doctor::{Finding, Subject, Symptom, UP};
use crate::metrics::{FORK, HALTED, RECOVERY_REFUSED, Sample, named};
use crate::status::{DiskForecast, GroupState, MemberState, NamespaceStatus, NodeHealth, NodeState, Platform};

/// The text appended to any advice to discard a ledger. Unless its backups are moved aside too, the node would restore
/// the same ledger from them.
const BACKUPS_ASIDE: &str = "with spec.backup, move the group's backups aside too, or the node restores the same ledger again \
    (docs/guides/backup.md)";
/// The name of the gauge that shows how far the median clock of a group's nodes is ahead of the node's clock, in
/// milliseconds.
const CLOCK_OFFSET: &str = "althing_clock_offset_milliseconds";
/// The largest clock offset that is not reported, in milliseconds. The node raises an alarm above the same limit
/// (spec/ledger.md 2).
const CLOCK_SKEW_MAX_MS: f64 = 5_000.0;
/// The name of the gauge that holds the timestamp of a group's latest block, in seconds since the Unix epoch.
const BLOCK_TIME: &str = "althing_block_timestamp_seconds";
/// How far a block's timestamp may be in the future before `doctor` warns, in seconds. This is more than a leader's
/// clock is allowed to be ahead of the other sealers' clocks.
const BLOCK_AHEAD_SECONDS: f64 = 60.0;
/// The name of the gauge whose labels name a node's latest faulty transactions. Its value is the time at which the node
/// found the transaction, in seconds since the Unix epoch.
const FAULTY_TRANSACTION: &str = "althing_faulty_transaction_timestamp_seconds";
/// How long `doctor` reports a faulty transaction, in seconds.
const FAULTY_REPORTED_SECONDS: f64 = 86_400.0;

/// The status, metrics and log that `doctor` examines to check one node.
pub(super) struct NodeEvidence<'a> {
    pub status: &'a NamespaceStatus,
    pub node: &'a NodeState,
    /// The node's status report, or `None` if it gave none.
    pub report: Option<&'a NodeStatus>,
    pub metrics: &'a [Sample],
    /// The end of the node's log; empty if it cannot be read.
    pub log: &'a str,
}

/// Runs every check of one node.
pub(super) fn examine(evidence: &NodeEvidence<'_>) -> Vec<Finding> {
    let name = evidence.node.name.as_str();
    let metrics = evidence.metrics;
    let mut findings = Vec::from_iter(not_ready(evidence));
    findings.extend(disk_runs_out(name, metrics));
    findings.extend(network::refusals(evidence.status.platform, name, metrics, evidence.log));
    findings.extend(forks(name, metrics));
    findings.extend(halted(evidence));
    findings.extend(faulty_transactions(evidence, jiff::Timestamp::now()));
    findings.extend(recovery_refused(evidence));
    findings.extend(clock_skew(name, metrics));
    findings.extend(reload_failed(name, metrics));
    findings.extend(block_time_ahead(evidence, jiff::Timestamp::now()));
    findings.extend(silent(evidence));
    findings.extend(isolated(evidence));
    findings.extend(stopped_groups(evidence));
    findings
}

/// Returns whether a group has halted or forked on the node. Either has its own finding.
fn has_alarm(metrics: &[Sample]) -> bool {
    named(metrics, HALTED)
        .chain(named(metrics, FORK))
        .any(|sample| sample.value > 0.0)
}

/// Reports a node whose process or pod runs, but does not respond. A node that could not be asked is not reported.
fn silent(evidence: &NodeEvidence<'_>) -> Option<Finding> {
    let node = evidence.node;
    if node.state != NodeHealth::Running || node.not_ready.is_some() || node.is_hidden() || has_alarm(evidence.metrics)
    {
        return None;
    }
    let why = node.unreachable.as_ref().map(|it| it.message());
    let finding = |why: &str, restart: String| {
        let advice = format!("the node may still be opening its data; if it still does not answer later, {restart}");
        Finding::problem(
            Subject::node(&node.name),
            Symptom::Silent { pid: node.pid },
            why,
            advice,
        )
    };
    Some(match evidence.status.platform {
        Platform::Machine => {
            let kill = format!("kill {}", node.pid?);
            let why = why.unwrap_or("its /readyz gives no answer");
            finding(why, format!("stop it ({kill}) and run althing up again"))
                .fixed_by(kill)
                .fixed_by(UP)
        }
        // A pod's readiness lags behind its node's, so only a failed query counts.
        Platform::Cluster => {
            let delete = format!("kubectl -n {} delete pod {}-0", node.namespace, node.name);
            finding(why?, format!("run {delete}")).fixed_by(delete)
        }
    })
}

/// Reports a node that runs a group and has no connections, although its consortium has other nodes to dial.
fn isolated(evidence: &NodeEvidence<'_>) -> Option<Finding> {
    let NodeEvidence { status, node, .. } = evidence;
    let consortium = |it: &NodeState| {
        let agency = status.manifests.as_ref()?.agencies.get(it.agency.as_ref()?)?;
        Some(&agency.spec.consortium)
    };
    let is_peer = |it: &NodeState| {
        it.name != node.name && (it.is_own || it.listeners.p2p.is_some()) && consortium(it) == consortium(node)
    };
    let runs_group = node.groups.iter().any(|it| it.height.is_some());
    (node.peers.as_ref()?.is_empty() && runs_group && status.nodes.iter().any(is_peer)).then(|| {
        Finding::problem(
            Subject::node(&node.name),
            Symptom::NoPeers,
            "none of the peers in its nodes.json answers, or they refuse it",
            "look at the other nodes' findings; for nodes elsewhere check their address in the manifest and that their p2p port is reachable",
        )
    })
}

/// Reports the groups that the manifests assign to the node, but that an administrator has stopped or removed there.
/// The node's report describes such a group as halted, whereas its metrics do not.
fn stopped_groups(evidence: &NodeEvidence<'_>) -> Vec<Finding> {
    if evidence.metrics.is_empty() {
        return vec![];
    }
    let Some(report) = evidence.report else {
        return vec![];
    };
    let program = evidence.status.platform.program();
    let apply = evidence.status.platform.apply_command();
    let node = &evidence.node.name;
    let is_stopped = |member: &&MemberState| {
        let is_inactive = report.groups.get(&member.group).is_some_and(|it| it.halted.is_some());
        member.declared && is_inactive && !member.halted
    };
    let found = evidence.node.groups.iter().filter(is_stopped).map(|member| {
        let group = member.group;
        let command = format!("{program} console startGroup {node} {group}");
        let why = format!("it was stopped or removed there by stopGroup or removeGroup, which {apply} does not undo");
        let advice = format!("{command}; a removed group needs recoverGroup {node} {group} first");
        Finding::problem(Subject::member(node, group), Symptom::GroupStopped, why, advice).fixed_by(command)
    });
    found.collect()
}

/// Reports a node that responds but is not ready. Returns `None` if one of the node's groups has halted or forked,
/// because other checks report that.
fn not_ready(evidence: &NodeEvidence<'_>) -> Option<Finding> {
    let NodeEvidence {
        status, node, metrics, ..
    } = evidence;
    let why = match node.not_ready.as_deref()? {
        _ if has_alarm(metrics) => return None,
        "" => "its /readyz gives no reason".to_owned(),
        reason => format!("its /readyz says: {reason}"),
    };
    let advice = if status.groups.iter().any(|group| reaches_no_quorum(node, group)) {
        "start the sealers that are not connected, or check the addresses and firewalls between them and this node"
    } else {
        "see the findings about its groups; if there are none, run doctor again: if the node is only catching up, its block height must \
         rise. If the reason from /readyz stays the same, act on that reason"
    };
    Some(Finding::problem(
        Subject::node(&node.name),
        Symptom::NotReady,
        why,
        advice,
    ))
}

/// Returns whether a node is not ready in a group, and is connected to fewer than a quorum of its sealers, counting itself.
fn reaches_no_quorum(node: &NodeState, group: &GroupState) -> bool {
    let is_waiting = |it: &MemberState| it.height.is_some() && it.message.is_some() && !it.is_outside();
    let reached = node.peers.iter().flatten().chain(&node.node_id);
    node.member(group.id).is_some_and(is_waiting)
        && reached.filter(|id| group.sealers.contains(id)).count() < group.quorum
}

/// Reports each group in which the node's metrics show a fork, that is, two certified blocks at one height.
fn forks(node: &str, metrics: &[Sample]) -> Vec<Finding> {
    let found = named(metrics, FORK).filter(|sample| sample.value > 0.0).map(|sample| {
        let group = sample.label("group");
        let height = sample.value;
        Finding::problem(
            Subject::member(node, group),
            Symptom::Forked { height: height as u64 },
            format!("two different blocks are certified at that height; data/group{group}/fork-{height}.json holds both certificates"),
            "stop the clients, call the other agencies and follow docs/guides/quorum-recovery.md\n\
             until then remove no node and no data: the nodes of the other branch may be honest",
        )
    });
    found.collect()
}

/// Warns about each group whose latest block has a timestamp in the future. This happens after a clock that ran fast
/// has been corrected.
fn block_time_ahead(evidence: &NodeEvidence<'_>, now: jiff::Timestamp) -> Vec<Finding> {
    let found = named(evidence.metrics, BLOCK_TIME).filter_map(|sample| {
        let ahead = sample.value - now.as_second() as f64;
        (ahead > BLOCK_AHEAD_SECONDS).then(|| {
            Finding::warning(
                Subject::member(&evidence.node.name, sample.label("group")),
                Symptom::BlockTimeAhead { seconds: ahead as u64 },
                "the sealers' clocks were ahead when the block was made, or this machine's clock is behind; block time never goes back",
                "set the clocks. The group keeps making blocks. Until the clocks have reached the last block's time, block.timestamp hardly \
                 advances; with Aura, blocks and their time advance at half the rate",
            )
        })
    });
    found.collect()
}

fn halted(evidence: &NodeEvidence<'_>) -> Vec<Finding> {
    let apply = evidence.status.platform.apply_command();
    let halted = named(evidence.metrics, HALTED).filter(|sample| sample.value > 0.0);
    // Skip groups whose external database has a fault, because the finding about the database is more specific.
    let has_fault = |group: &str| {
        let mut members = evidence.node.groups.iter();
        members.any(|it| it.group.to_string() == group && it.store.as_ref().is_some_and(store::is_fault))
    };
    let found = halted.filter(|sample| !has_fault(sample.label("group"))).map(|sample| {
        let group = sample.label("group");
        let why = last_alarm(evidence, "group_halted", group);
        let node = evidence.node;
        let restart = match (evidence.status.platform, node.pid) {
            (Platform::Cluster, _) => format!("run kubectl -n {} delete pod {}-0", node.namespace, node.name),
            (Platform::Machine, Some(pid)) => format!("stop the node (kill {pid}) and run althing up"),
            (Platform::Machine, None) => "run althing up".to_owned(),
        };
        let advice = match log::field(&why, "cause").and_then(|cause| cause.parse().ok()) {
            Some(HaltCause::DiskFull | HaltCause::DiskReadOnly) => format!("make room on the disk, and the group resumes by itself; or make it writable, then {restart}; the data are sound, leave them where they are"),
            Some(HaltCause::Format) => "run the version of althing-node that wrote the ledger, or a newer one; the data are sound, leave them where they are".to_owned(),
            Some(HaltCause::ProtocolVersion) => format!("install the release that the group's sealers run, and run {apply}; the data are sound, leave them where they are"),
            Some(HaltCause::Configuration) => format!("remove the cause, and the group resumes by itself; if it does not, {restart}. The \
                data are sound: move them only if the message, or the page that it cites, says so"),
            Some(HaltCause::Checkpoint) => format!("ask other members which chain is right. If the checkpoint or recovery is wrong, correct or remove spec.local.checkpoint or spec.recovery. If the ledger is wrong, give the node an empty disk, and an empty database if it uses one; {BACKUPS_ASIDE}. Either way it needs a restart: {restart} (docs/guides/history.md)"),
            Some(HaltCause::TooManyOpenFiles | HaltCause::Locked) => format!("remove the cause, and the group resumes by itself; if it does not, {restart}. The data are sound, leave them where they are"),
            Some(HaltCause::KeyUnavailable) => format!("correct spec.encryption or its Secrets and run {apply}, or bring Vault back; the group then starts by itself. The data are sound, leave them where they are"),
            Some(HaltCause::StoreUnavailable) => store::UNAVAILABLE.to_owned(),
            Some(HaltCause::StoreRefused) => store::refused(evidence.status.platform),
            Some(HaltCause::Fenced) => store::fenced(evidence.status.platform, node, group),
            Some(HaltCause::Internal) => format!("this is a bug in althing-node, and no fault of the disk: report it with the log, and leave the data where they are. Then {restart}; if the group halts again, it needs a release with the fix. Other groups continue"),
            Some(HaltCause::Divergence) => format!("a quorum has certified a block that this node computes differently. Install the release that the other sealers run, and {restart}. If the group halts again, or on several nodes, this is probably a bug in execution: report it with the log, and keep the data. If only this node halts, its state may be damaged: see docs/guides/disaster-recovery.md; {BACKUPS_ASIDE}"),
            _ if evidence.status.platform == Platform::Cluster => format!("remove the cause that its log names, then {restart}; other groups continue. If the data are damaged, see docs/guides/disaster-recovery.md"),
            Some(HaltCause::Storage) | None => format!("remove the cause, then {restart}; \
                other groups continue. If the data are damaged, keep data/group{group} for examination and move it away before the \
                restart: the node restores or fetches the ledger, and abstains until it is safe. If the cause returns: {BACKUPS_ASIDE}"),
        };
        Finding::problem(Subject::member(&evidence.node.name, group), Symptom::Halted, why, advice)
    });
    found.collect()
}

/// Warns about the transactions that have recently made the execution of a block fail on the node.
fn faulty_transactions(evidence: &NodeEvidence<'_>, now: jiff::Timestamp) -> Vec<Finding> {
    let is_recent = |sample: &&Sample| now.as_second() as f64 - sample.value < FAULTY_REPORTED_SECONDS;
    let found = named(evidence.metrics, FAULTY_TRANSACTION).filter(is_recent).map(|sample| {
        let transaction = printable(sample.label("transaction"));
        let sender = printable(sample.label("sender"));
        let cause = match sample.label("cause") {
            "panic" => "executing it caused a panic",
            "mismatch" => "the leader computed another result for its block than the voters",
            "data" => "executing it needed a contract's code or a table's row that this node's ledger lacks",
            _ => "executing it, or sealing its block, caused an internal error",
        };
        let advice = match sample.label("cause") {
            "data" => "if no other node reports the transaction, this node's ledger is probably damaged: replace its disk \
                (docs/guides/disaster-recovery.md). Otherwise report this bug with the node's log and the transaction",
            _ => "the node has left the transaction out, and the group continues. Report this bug with the node's log and the transaction, and \
             install the release that fixes it. If the sender keeps sending such transactions, freeze its account or take away its \
             permission to send (docs/guides/troubleshooting.md)",
        };
        let fields = [("alarm", "faulty_transaction"), ("transaction", transaction.as_str())];
        let line = log::last_lines_with(evidence.log, &fields, 1);
        Finding::warning(
            Subject::member(&evidence.node.name, sample.label("group")),
            Symptom::FaultyTransaction { transaction, sender },
            format!("{cause}\n{line}").trim_end(),
            advice,
        )
    });
    found.collect()
}

/// Returns the last line of the node's log that raises `alarm` for `group`, or the text "see its log" if there is no
/// such line.
fn last_alarm(evidence: &NodeEvidence<'_>, alarm: &str, group: &str) -> String {
    let fields = [("alarm", alarm), ("group", group)];
    match log::last_lines_with(evidence.log, &fields, 1) {
        none if none.is_empty() => "see its log".to_owned(),
        line => line,
    }
}

/// Reports each group in which the node refuses a quorum-recovery document.
fn recovery_refused(evidence: &NodeEvidence<'_>) -> Vec<Finding> {
    let program = evidence.status.platform.program();
    let refused = named(evidence.metrics, RECOVERY_REFUSED).filter(|sample| sample.value > 0.0);
    let found = refused.map(|sample| {
        let group = sample.label("group");
        let why = last_alarm(evidence, "recovery_refused", group);
        let (copy, discard) = match evidence.status.platform {
            Platform::Machine => (
                format!(", from conf/group.{group}.recovery too"),
                format!("stop the node and move data/group{group} away"),
            ),
            Platform::Cluster => (String::new(), "give it an empty volume (docs/guides/disaster-recovery.md)".to_owned()),
        };
        Finding::problem(
            Subject::member(&evidence.node.name, group),
            Symptom::RecoveryRefused,
            why,
            format!(
                "ask the other agencies which recovery the group resumed with, if any: {program} recover GROUP --recorded prints it there. \
                 Put that document into spec.recovery of the Group, and remove any other{copy}. If this node has added blocks without that \
                 recovery, {discard}: it fetches the ledger again; {BACKUPS_ASIDE}. If the group has not resumed yet, check the document \
                 with {program} recover GROUP --document FILE. If the node already follows a recovery from which the group never resumed, or \
                 whose blocks are all lost, create the document again with --replaces and that recovery's digest"
            ),
        )
    });
    found.collect()
}

/// Reports the largest clock offset over all groups of the node.
fn clock_skew(node: &str, metrics: &[Sample]) -> Option<Finding> {
    let offsets = named(metrics, CLOCK_OFFSET);
    let worst = offsets.max_by(|one, other| one.value.abs().total_cmp(&other.value.abs()))?;
    if worst.value.abs() <= CLOCK_SKEW_MAX_MS {
        return None;
    }
    let (direction, cost) = if worst.value > 0.0 {
        (
            "behind",
            "at a difference of more than 15 s, it rejects the other nodes' blocks as being from the future",
        )
    } else {
        (
            "ahead of",
            "at a difference of more than 15 s, the other nodes refuse the blocks that it proposes",
        )
    };
    Some(Finding::problem(
        Subject::node(node),
        Symptom::ClockSkew,
        format!(
            "it is {:.0} s {direction} the median of the clocks in group {}; {cost}",
            worst.value.abs() / 1_000.0,
            worst.label("group")
        ),
        "set the clock of its machine, and look at the machine's time service; the node needs no restart",
    ))
}

fn disk_runs_out(node: &str, metrics: &[Sample]) -> Option<Finding> {
    let disk = DiskForecast::of(metrics).filter(DiskForecast::runs_out)?;
    Some(Finding::warning(
        Subject::node(node),
        Symptom::DiskRunsOut,
        format!("at the present rate it lasts {disk}"),
        "enlarge the disk, on a cluster by spec.storage.size of the Node, or set retention.days in spec.settings (docs/guides/history.md)",
    ))
}

fn reload_failed(node: &str, metrics: &[Sample]) -> Option<Finding> {
    named(metrics, "althing_reload_failed").any(|sample| sample.value > 0.0).then(|| {
        Finding::problem(
            Subject::node(node),
            Symptom::ReloadFailed,
            "it continues with earlier certificates, lists or peers",
            "correct the file that its log names with the alarm reload_failed; a new key and its certificate may reach a pod two minutes apart",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::sample;
    use crate::status::Unreachable;
    use crate::testing::status::{first_group, id, node, status_of};

    /// A running node with the given log and metrics.
    struct NodeFixture {
        status: NamespaceStatus,
        metrics: Vec<Sample>,
        log: String,
    }

    impl NodeFixture {
        fn new(log: &str, metrics: &[&str]) -> Self {
            Self {
                status: status_of(vec![node("node-0", Some(7), &["node-0", "node-1"])]),
                metrics: metrics.iter().filter_map(|line| sample(line)).collect(),
                log: log.to_owned(),
            }
        }

        fn evidence(&self) -> NodeEvidence<'_> {
            NodeEvidence {
                status: &self.status,
                node: &self.status.nodes[0],
                report: None,
                metrics: &self.metrics,
                log: &self.log,
            }
        }
    }

    fn findings(metrics: &str, log: &str) -> Vec<Finding> {
        examine(&NodeFixture::new(log, &Vec::from_iter(metrics.lines())).evidence())
    }

    #[test]
    fn advice_for_an_unready_node_follows_its_connections_and_not_its_words() {
        let mut case = NodeFixture::new("", &[]);
        let reason = "it is at block 8 of 1184 (docs/guides/history.md)";
        case.status.nodes[0].not_ready = Some(reason.to_owned());
        case.status.nodes[0].groups[0].message = Some(reason.to_owned());
        assert!(
            not_ready(&case.evidence())
                .unwrap()
                .advice
                .starts_with("start the sealers")
        );

        case.status.nodes[0].peers = Some([id("node-1")].into());
        let finding = not_ready(&case.evidence()).unwrap();
        assert!(
            finding.why.ends_with(reason) && finding.advice.contains("must rise"),
            "{finding}"
        );
    }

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
        let findings = halted(&case.evidence());
        assert_eq!(findings.len(), 1);
        findings.into_iter().next().unwrap()
    }

    #[test]
    fn contradicted_checkpoint_needs_a_restart_and_may_need_an_empty_ledger() {
        let advice = halted_by(HaltCause::Checkpoint, "").advice;
        assert!(advice.contains("empty database") && advice.contains("kill 4711") && !advice.contains("sound"));
    }

    #[test]
    fn block_time_is_reported_when_it_is_ahead_of_the_clock() {
        let case = NodeFixture::new("", &["althing_block_timestamp_seconds{group=\"1\"} 29800"]);
        let at = |second| block_time_ahead(&case.evidence(), jiff::Timestamp::from_second(second).unwrap());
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
        let plain = halted_by(
            HaltCause::Configuration,
            "it is not encrypted, but encryption is on for this node",
        );
        assert!(!plain.advice.contains("leave them"), "{plain}");
    }

    #[test]
    fn bug_in_execution_is_not_blamed_on_the_disk() {
        let advice = halted_by(HaltCause::Internal, "execution panicked").advice;
        assert!(advice.contains("a bug") && !advice.contains("move it away"), "{advice}");
    }

    #[test]
    fn faulty_transaction_is_named_with_its_sender_and_cause_for_a_day() {
        let log = "2026 ERROR execution panicked: overflow group=1 alarm=\"faulty_transaction\" transaction=0xab sender=0xcd\n";
        let series = r#"althing_faulty_transaction_timestamp_seconds{group="1",cause="panic",transaction="0xab",sender="0xcd"} 1000"#;
        let at = |log, second| {
            let case = NodeFixture::new(log, &[series]);
            faulty_transactions(&case.evidence(), jiff::Timestamp::from_second(second).unwrap())
        };
        let found = &at(log, 2_000)[0];
        assert!(found.what.contains("0xab from 0xcd"), "{found}");
        assert!(found.why.contains("panicked: overflow"), "{found}");
        assert_eq!(at("", 2_000)[0].why, "executing it caused a panic");
        assert_eq!(at(log, 90_000), []);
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
        let findings = recovery_refused(&case.evidence());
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
            clock_skew("node-0", &case.metrics).map(|finding| finding.why)
        };
        let behind = cause("299800", "300100").unwrap();
        assert!(
            behind.contains("300 s behind") && behind.contains("group 2"),
            "{behind}"
        );
        let ahead = cause("-300000", "4").unwrap();
        assert!(ahead.contains("300 s ahead of") && ahead.contains("refuse"), "{ahead}");
        assert_eq!(cause("5000", "-5000"), None);
        assert!(cause("5001", "0").is_some());
    }

    #[test]
    fn refusals_name_the_peer_in_both_directions() {
        let metrics =
            "althing_network_refused_total{reason=\"expired\"} 3\nalthing_network_dials_total{result=\"refused\"} 1";
        let log =
            "event=peer_refused reason=expired 192.0.2.1 expired\u{9b}\nevent=refused_by_peer 192.0.2.2 expired\n";
        let [here, there] = findings(metrics, log).try_into().unwrap();
        assert!(here.why.ends_with("192.0.2.1 expired "), "{here:?}");
        assert!(there.why.contains("192.0.2.2"), "{there:?}");
    }

    #[test]
    fn no_peer_is_to_be_voted_out_during_a_fork() {
        let told = |height: u64| {
            let metrics = format!(
                "althing_network_refused_total{{reason=\"penalty\"}} 3\nalthing_fork_height{{group=\"1\"}} {height}"
            );
            findings(&metrics, "")
                .iter()
                .map(ToString::to_string)
                .collect::<String>()
        };
        assert!(told(0).contains("vote") && !told(0).contains("fork"));
        assert!(!told(6).contains("vote") && told(6).contains("data/group1/fork-6.json"));
    }

    #[test]
    fn failed_reload_is_reported_while_it_lasts() {
        assert_eq!(findings("althing_reload_failed 0", ""), []);
        assert_eq!(findings("althing_reload_failed 1", "").len(), 1);
    }

    #[test]
    fn a_refused_peer_is_explained_with_the_line_that_names_it() {
        let log = "2026 WARN peer refused peer=\"8da0ab3c\" reason=expired detail=\"it ended\" event=\"peer_refused\"\n2026 INFO other\n";
        let metrics = [
            "althing_network_refused_total{reason=\"expired\"} 3",
            "althing_network_refused_total{reason=\"limit\"} 0",
        ];
        let case = NodeFixture::new(log, &metrics);
        let [finding] = &examine(&case.evidence())[..] else {
            panic!("one reason was counted");
        };
        assert_eq!(finding.what, "refused peers 3 times since its start (expired)");
        assert!(finding.why.starts_with("a certificate of the peer has expired") && finding.why.contains("8da0ab3c"));
        assert!(finding.advice.contains("renew it"));
    }

    #[test]
    fn frozen_node_is_silent_on_both_platforms_but_a_hidden_one_is_not() {
        let mut case = NodeFixture::new("", &[]);
        case.status.nodes[0].state = NodeHealth::Running;
        case.status.nodes[0].unreachable = Some(Unreachable::NoAnswer(String::new()));
        assert_eq!(
            silent(&case.evidence()).unwrap().what,
            "process 4711 runs, but does not answer"
        );
        case.status.platform = Platform::Cluster;
        assert_eq!(
            silent(&case.evidence()).unwrap().commands,
            ["kubectl -n trade delete pod node-0-0"]
        );
        for unreachable in [None, Some(Unreachable::NoTunnel(String::new()))] {
            case.status.nodes[0].unreachable = unreachable;
            assert_eq!(silent(&case.evidence()), None);
        }
    }

    #[test]
    fn stopped_group_is_distinguished_from_a_halted_one() {
        let mut report = NodeStatus::default();
        report.groups.entry(first_group()).or_default().halted = Some(String::new());
        for (metrics, is_halted, count) in [(&["up 1"][..], false, 1), (&["up 1"], true, 0), (&[], false, 0)] {
            let mut case = NodeFixture::new("", metrics);
            case.status.nodes[0].groups[0].halted = is_halted;
            let evidence = NodeEvidence {
                report: Some(&report),
                ..case.evidence()
            };
            assert_eq!(stopped_groups(&evidence).len(), count);
        }
    }

    #[test]
    fn advice_on_a_cluster_names_no_local_files_or_commands() {
        let mut case = NodeFixture::new(
            "",
            &[
                "althing_recovery_refused{group=\"1\"} 1",
                "althing_network_refused_total{reason=\"expired\"} 1",
                "althing_network_refused_total{reason=\"foreign_chain\"} 1",
            ],
        );
        case.status.platform = Platform::Cluster;
        let found = examine(&case.evidence());
        assert_eq!(found.len(), 3);
        for words in ["conf/", "data/", UP] {
            assert!(found.iter().all(|it| !it.advice.contains(words)), "{found:?}");
        }
    }
}
