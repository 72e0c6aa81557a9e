//! Checks one node, and each group on it.

use althing_types::GroupId;
use althing_types::backup::BackupStatus;
use althing_types::status::GroupStatus;
use jiff::Timestamp;

use super::evidence::{Evidence, NodeEvidence};
use super::halt::{self, BACKUPS_ASIDE};
use super::problem::{Effect, Problem};
use super::{peers, store};
use crate::disk::DiskForecast;
use crate::health::severity::Severity;
use crate::health::status::Reason;
use crate::plan::Platform;

/// The largest clock offset that is not reported, in milliseconds. The node raises an alarm above the same limit
/// (spec/ledger.md 2).
const CLOCK_SKEW_MAX_MS: u64 = 5_000;
/// How far a block's time may be in the future before it is reported, in seconds. This is more than a leader's clock is
/// allowed to be ahead of the other sealers' clocks.
const BLOCK_AHEAD_SECONDS: u64 = 60;
/// How long a faulty transaction is reported, in seconds.
const FAULTY_REPORTED_SECONDS: i64 = 86_400;

/// Returns whether a node's clock differs enough from those of a group's sealers to be a problem.
pub const fn is_clock_skewed(group: &GroupStatus) -> bool {
    group.clock_offset_ms.unsigned_abs() > CLOCK_SKEW_MAX_MS
}

/// Runs every check of one node.
pub(super) fn examine(evidence: &Evidence<'_>, node: &NodeEvidence<'_>) -> Vec<Problem> {
    let members = node.report.groups.iter().map(|(id, group)| MemberCheck {
        evidence,
        node,
        id: *id,
        group,
    });
    let mut problems = Vec::from_iter(signer(node));
    problems.extend(store::examine(evidence, node));
    problems.extend(members.clone().filter_map(|it| it.backup()));
    problems.extend(members.clone().filter_map(|it| it.halt()));
    problems.extend(data_key(node));
    for member in members {
        problems.extend(member.fork());
        problems.extend(member.recovery_refused());
        problems.extend(member.faulty_transactions());
        problems.extend(member.block_time_ahead());
        problems.extend(member.genesis_file());
    }
    problems.extend(clock_skew(node));
    problems.extend(reload_failure(node));
    problems.extend(disk_runs_out(node));
    problems.extend(peers::examine(evidence.platform, node));
    problems
}

fn signer(node: &NodeEvidence<'_>) -> Option<Problem> {
    let cause = node.report.signer_problem.as_ref()?;
    Some(Problem::new(Reason::SignerUnavailable, Some(node.name), None, cause).with_effect(Effect::NotReady))
}

/// A node that already has its data key would fail only after a restart.
fn data_key(node: &NodeEvidence<'_>) -> Option<Problem> {
    let encryption = node.report.encryption.as_ref()?;
    let reason = match encryption.cipher {
        Some(_) => Reason::DataKeyAtRisk,
        None => Reason::DataKeyUnavailable,
    };
    Some(Problem::new(
        reason,
        Some(node.name),
        None,
        encryption.problem.as_ref()?,
    ))
}

/// Reports the largest clock offset over all groups of the node.
fn clock_skew(node: &NodeEvidence<'_>) -> Option<Problem> {
    let skewed = node.report.groups.iter().filter(|(_, it)| is_clock_skewed(it));
    let (id, worst) = skewed.max_by_key(|(_, it)| it.clock_offset_ms.unsigned_abs())?;
    let (direction, cost) = if worst.clock_offset_ms > 0 {
        ("behind", "it rejects the other nodes' blocks as being from the future")
    } else {
        ("ahead of", "the other nodes refuse the blocks that it proposes")
    };
    let cause = format!(
        "it is {} s {direction} the median of the clocks in group {id}; at a difference of more than 15 s, {cost}",
        (worst.clock_offset_ms.unsigned_abs() + 500) / 1_000
    );
    Some(Problem::new(Reason::ClockSkew, Some(node.name), None, &cause).with_effect(Effect::Disturbed))
}

fn reload_failure(node: &NodeEvidence<'_>) -> Option<Problem> {
    let cause = node.report.reload_failure.as_ref()?;
    Some(Problem::new(Reason::ReloadFailed, Some(node.name), None, cause).with_effect(Effect::Disturbed))
}

fn disk_runs_out(node: &NodeEvidence<'_>) -> Option<Problem> {
    let disk = DiskForecast::of(node.report.disk?).filter(DiskForecast::runs_out)?;
    let cause = format!("at the present rate it lasts {disk}");
    Some(Problem::new(Reason::DiskRunsOut, Some(node.name), None, &cause))
}

/// Says what a disaster would lose of a ledger whose backups are late. It has no value that changes until a backup
/// succeeds, so that it can be part of a condition.
fn loss(backup: &BackupStatus) -> Option<String> {
    let since = backup.unsaved.filter(|it| it.is_late)?.since;
    let since = Timestamp::from_second(since.try_into().ok()?).ok()?;
    Some(match backup.last_good {
        Some(last) => format!(
            "the target lacks the blocks after block {}, which date from {since} on",
            last.height
        ),
        None => format!("the target has none of the transactions since {since}"),
    })
}

/// The checks of one group on one node.
struct MemberCheck<'a> {
    evidence: &'a Evidence<'a>,
    node: &'a NodeEvidence<'a>,
    id: GroupId,
    group: &'a GroupStatus,
}

impl MemberCheck<'_> {
    fn problem(&self, reason: Reason, cause: &str) -> Problem {
        Problem::new(reason, Some(self.node.name), Some(self.id), cause)
    }

    fn backup(&self) -> Option<Problem> {
        let backup = self.node.report.backups.get(&self.id)?;
        Some(match (&backup.error, loss(backup)) {
            // Until the group is open, its entry describes its restore.
            (error, _) if self.group.is_opening() => {
                let problem = self.problem(Reason::RestoreFailed, error.as_ref()?);
                problem.with_effect(Effect::NotReady)
            }
            (Some(error), Some(loss)) => self.problem(Reason::BackupFailed, &format!("{error}; {loss}")),
            (Some(error), None) => self.problem(Reason::BackupFailed, error),
            (None, loss) => self.problem(Reason::BackupOverdue, &loss?),
        })
    }

    fn halt(&self) -> Option<Problem> {
        let cause = self.group.halted.as_ref()?;
        // The problem of the database is more specific.
        if self.node.report.stores.get(&self.id).is_some_and(store::is_fault) {
            return None;
        }
        let id = self.id;
        let name = self.node.name;
        let platform = self.evidence.platform;
        let problem = if self.group.stopped {
            let cause = format!(
                "it was stopped or removed there by stopGroup or removeGroup, which {} does not undo",
                platform.apply_command()
            );
            self.problem(Reason::GroupStopped, &cause).advising(format!(
                "{} console startGroup {name} {id}; a removed group needs recoverGroup {name} {id} first",
                platform.program()
            ))
        } else {
            let advice = |cause| halt::advice(self.evidence, self.node, id, cause);
            Problem {
                advice: self.group.halt_cause.map(advice),
                ..self.problem(Reason::Halted, cause)
            }
        };
        Some(problem.with_effect(Effect::NotReady))
    }

    fn fork(&self) -> Option<Problem> {
        let height = self.group.forked_at?;
        let cause = format!(
            "two blocks are certified at height {height}; data/group{}/fork-{height}.json holds both certificates",
            self.id
        );
        Some(self.problem(Reason::Forked, &cause))
    }

    fn recovery_refused(&self) -> Option<Problem> {
        if !self.group.recovery_refused {
            return None;
        }
        let id = self.id;
        let program = self.evidence.platform.program();
        let (copy, discard) = match self.evidence.platform {
            Platform::Machine => (
                format!(", from conf/group.{id}.recovery too"),
                format!("run althing stop {} and move data/group{id} away", self.node.name),
            ),
            Platform::Cluster => (
                String::new(),
                "give it an empty volume (docs/guides/disaster-recovery.md)".to_owned(),
            ),
        };
        let advice = format!(
            "ask the other agencies which recovery the group resumed with, if any: {program} recover GROUP --recorded prints it \
             there. Put that document into spec.recovery of the Group, and remove any other{copy}. If this node has added blocks \
             without that recovery, {discard}: it fetches the ledger again; {BACKUPS_ASIDE}. If the group has not resumed yet, check \
             the document with {program} recover GROUP --document FILE. If the node already follows a recovery from which the group \
             never resumed, or whose blocks are all lost, create the document again with --replaces and that recovery's digest"
        );
        let cause = "it refuses its recovery document, or a peer's block names a document that it lacks; its log has the details";
        let problem = self.problem(Reason::RecoveryRefused, cause).advising(advice);
        let problem = problem
            .logged_with("alarm", "recovery_refused")
            .logged_with("group", id);
        Some(problem.with_effect(Effect::Disturbed))
    }

    fn faulty_transactions(&self) -> impl Iterator<Item = Problem> {
        let now = self.evidence.now.as_second();
        let all = self.group.faulty_transactions.iter();
        let recent = all.filter(move |it| now.saturating_sub(it.found_at) < FAULTY_REPORTED_SECONDS);
        recent.map(|it| {
            let fault = match it.cause.as_str() {
                "panic" => "executing it caused a panic",
                "mismatch" => "the leader computed another result for its block than the voters",
                "data" => "executing it needed a contract's code or a table's row that this node's ledger lacks",
                _ => "executing it, or sealing its block, caused an internal error",
            };
            let cause = format!("transaction {} from {}: {fault}", it.hash, it.sender);
            let mut problem = self.problem(Reason::FaultyTransaction, &cause);
            if it.cause == "data" {
                problem = problem.advising(
                    "if no other node reports the transaction, this node's ledger is probably damaged: replace its disk \
                     (docs/guides/disaster-recovery.md). Otherwise report this bug with the node's log and the transaction",
                );
            }
            problem
                .logged_with("alarm", "faulty_transaction")
                .logged_with("transaction", it.hash)
        })
    }

    /// The last block is in the future after a clock that ran fast has been corrected.
    fn block_time_ahead(&self) -> Option<Problem> {
        let now = u64::try_from(self.evidence.now.as_second()).ok()?;
        let ahead = (self.group.block_time_ms / 1_000).saturating_sub(now);
        (ahead > BLOCK_AHEAD_SECONDS).then(|| {
            let cause = format!(
                "it is {ahead} s ahead of this machine's clock. The sealers' clocks were ahead when the block was made, or this \
                 machine's clock is behind; block time never goes back"
            );
            self.problem(Reason::BlockTimeAhead, &cause)
        })
    }

    fn genesis_file(&self) -> Option<Problem> {
        self.group.genesis_file_differs.then(|| {
            let cause = "the file differed when the node started; the node uses the genesis in its ledger, and this warning stays \
                         until its next start";
            let advice = "restart the node once the file is correct. If the warning remains, the node holds a different ledger \
                          under this groupId: declare a Group with another name and groupId";
            Problem {
                severity: Severity::Warning,
                ..self.problem(Reason::GenesisFileDiffers, cause).advising(advice)
            }
        })
    }
}
