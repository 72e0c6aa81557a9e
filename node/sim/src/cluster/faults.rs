//! Injects the faults of a run.

use althing_governance::Role;
use althing_ledger::storage::Column;
use althing_replica::folder::{LEDGER, VOTES_FILE};
use althing_replica::task::TaskKind;

use super::event::Event;
use super::{Cluster, Phase};
use crate::byzantine::falsifier::{Falsifier, Target};
use crate::env::hsm::Trouble;
use crate::env::lines::Line;
use crate::env::network::LinkQuality;
use crate::swarm::Fault;

const MINUTE_MS: i64 = 60_000;
const MONTH_MS: i64 = 30 * 86_400_000;

/// The files that a node loses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LostFiles {
    VoteLog,
    Ledger,
    Everything,
}

impl Cluster {
    /// Schedules the strikes of each selected fault within the next `duration_ms`.
    pub(super) fn schedule_faults(&mut self, duration_ms: u64, is_first_round: bool) {
        // In reverse, so that other liars do not use up the founder's place.
        for fault in self.plan.selected.faults.clone().into_iter().rev() {
            // Liars are chosen at once, before the committee votes for sealers that would not tolerate them.
            let (most, within_ms) = match fault {
                Fault::Liar
                | Fault::FalseChain
                | Fault::LyingFounder
                | Fault::FalseSnapshot
                | Fault::FalseBlocks
                | Fault::FalseHints
                | Fault::WrongClock
                    if !is_first_round =>
                {
                    continue;
                }
                Fault::PowerFailureAfterVote => continue,
                Fault::Liar | Fault::SlowLines | Fault::FalseSnapshot | Fault::FalseBlocks | Fault::FalseHints => {
                    (3, 0)
                }
                Fault::LyingFounder | Fault::FalseChain | Fault::LossyLinks | Fault::HeldMessages => (1, 0),
                Fault::LostSite
                | Fault::LostQuorum
                | Fault::ClockJump
                | Fault::WrongClock
                | Fault::CorruptLedger
                | Fault::CorruptVoteLog => (1, duration_ms),
                Fault::CrashInWrite | Fault::PowerFailure | Fault::Partition | Fault::FailingSigner => (8, duration_ms),
                _ => (4, duration_ms),
            };
            for _ in 0..self.random.between(1, most) {
                match within_ms {
                    0 => self.strike(fault),
                    _ => {
                        let at_ms = self.random.below(within_ms);
                        self.clock.after(at_ms, Event::Strike(fault));
                        // A round takes milliseconds, so a fault would rarely strike within one by chance.
                        if self.random.per_mille(600) {
                            self.clock
                                .after(at_ms.saturating_sub(self.random.below(50)), Event::Submit);
                        }
                    }
                }
            }
        }
    }

    pub(super) fn strike(&mut self, fault: Fault) {
        // Faults often strike the node that is still dealing with the last one.
        if self.random.per_mille(600) {
            self.victim = self.random.index(self.plan.ids.len());
        }
        if self.phase == Phase::Faults && self.inject(fault, self.victim) {
            self.reached.faults.insert(fault);
        }
    }

    /// Returns whether the fault has taken effect. Some do so later, for example at the next write, and are counted then.
    fn inject(&mut self, fault: Fault, n: usize) -> bool {
        let duration_ms = self.random.between(200, 12_000);
        match fault {
            Fault::Restart | Fault::Crash | Fault::PowerFailure | Fault::SlowTask
                if self.nodes[n].process.is_none() =>
            {
                return false;
            }
            Fault::Restart => {
                self.say(format_args!("node {n} is stopped"));
                self.stop(n);
                self.start_later(n);
            }
            Fault::Crash => {
                self.say(format_args!("node {n} is killed"));
                self.kill(n);
                self.start_later(n);
            }
            Fault::PowerFailure if self.random.per_mille(100) => {
                (0..self.nodes.len()).for_each(|node| self.cut_power(node))
            }
            Fault::PowerFailure => self.cut_power(n),
            Fault::CrashInWrite | Fault::FullDisk | Fault::CorruptVoteLog | Fault::CorruptLedger => {
                self.impair_disk(fault, n, duration_ms);
                return false;
            }
            // It strikes at votes, and not at a time.
            Fault::PowerFailureAfterVote => return false,
            Fault::LostDisk => {
                let files = [LostFiles::VoteLog, LostFiles::Ledger]
                    .get(self.random.index(5))
                    .copied();
                return self.lose_disk(n, files.unwrap_or(LostFiles::Everything));
            }
            Fault::LostSite => {
                let site: Vec<usize> = (0..self.nodes.len())
                    .filter(|other| *other != n && self.random.per_mille(850))
                    .collect();
                return site
                    .into_iter()
                    .filter(|node| self.lose_disk(*node, LostFiles::Everything))
                    .count()
                    > 1;
            }
            Fault::LostQuorum => return self.lose_quorum(),
            Fault::OldDisk | Fault::DatabaseRollback => {
                self.plan_rollback(fault, n, duration_ms);
                return false;
            }
            Fault::Restore => return self.restore_any(n),
            Fault::FalseBackup => return self.offer_false_backups(n),
            Fault::TwoOwners => return self.start_second_owner(n),
            Fault::EngineChange => return self.change_engine(n),
            Fault::FalseChain => return self.begin_false_chain(),
            Fault::ClockJump => {
                let offset_ms = [MINUTE_MS, -MINUTE_MS, MONTH_MS, MONTH_MS, -MONTH_MS][self.random.index(5)];
                self.jump_clocks(offset_ms);
                self.clock.after(duration_ms, Event::EndClockJump);
            }
            Fault::WrongClock => {
                let offset_ms = [5 * MINUTE_MS, -5 * MINUTE_MS][self.random.index(2)];
                self.say(format_args!("the clock of node {n} is off by {offset_ms} ms"));
                self.nodes[n].clock_offset_ms = offset_ms;
                self.update_clocks();
            }
            Fault::Partition => {
                self.say(format_args!("the network splits"));
                self.network.split();
                self.clock.after(self.random.below(800), Event::UpdateLinks);
                self.clock.after(duration_ms, Event::EndPartition);
            }
            Fault::LoneCommit => {
                self.begin_lone_commit(n);
                return false;
            }
            Fault::HeldMessages => {
                self.hold_salt = Some(self.random.any());
                return false;
            }
            Fault::LossyLinks => self.network.quality = LinkQuality::lossy(&mut self.random),
            Fault::SlowLines => self.lines.lock().set(n, Line::slow(&mut self.random)),
            Fault::SlowTask => {
                let kind = [
                    TaskKind::Executor,
                    TaskKind::Executor,
                    TaskKind::Writer,
                    TaskKind::Consensus,
                    TaskKind::Sync,
                    TaskKind::Gossip,
                ][self.random.index(6)];
                self.say(format_args!(
                    "the task {kind:?} of node {n} stalls for {duration_ms} ms"
                ));
                self.stall(n, kind, duration_ms);
                if let Some(process) = &self.nodes[n].process {
                    process.host.state.lock().times_out = true;
                }
            }
            Fault::FailingSigner => {
                let flaky = Trouble::Flaky(self.random.between(2, 4));
                let slow = Trouble::Slow(self.random.between(10, 2_000));
                let trouble = [Trouble::Down, flaky, slow][self.random.index(3)];
                let nodes = if self.random.per_mille(250) {
                    0..self.nodes.len()
                } else {
                    n..n + 1
                };
                self.say(format_args!(
                    "the HSM of nodes {nodes:?} is {trouble:?} for {duration_ms} ms"
                ));
                nodes.for_each(|node| self.nodes[node].hsm.impair(trouble, duration_ms));
            }
            Fault::Liar => {
                let sealers = self.best_head().map(|head| head.governance.sealers());
                let sealer = sealers.and_then(|it| self.plan.identity(self.random.choose(it.as_slice())?));
                let liar = sealer.filter(|_| self.random.per_mille(700)).unwrap_or(n);
                return self.make_liar(liar);
            }
            Fault::LyingFounder => {
                let [founder] = self.plan.genesis.sealers.as_slice() else {
                    return false;
                };
                return self
                    .plan
                    .identity(founder)
                    .is_some_and(|founder| self.make_liar(founder));
            }
            Fault::FalseSnapshot | Fault::FalseBlocks | Fault::FalseHints => {
                let parts = [
                    Target::SnapshotProofs,
                    Target::Chunks,
                    Target::Code,
                    Target::SnapshotBlocks,
                ];
                let target = match fault {
                    Fault::FalseBlocks => Target::SyncedBlocks,
                    Fault::FalseHints => Target::Hints,
                    _ => parts[self.random.index(parts.len())],
                };
                self.say(format_args!("node {n} falsifies {target:?} from now on"));
                self.nodes[n].falsifier = Some(Falsifier::new(target));
                return false;
            }
            Fault::ForgedRecovery => return self.forge_recovery(n),
            Fault::UnauthorisedVote => return self.vote_without_majority(),
            Fault::Replay => return self.replay_transaction(n),
            Fault::InvalidTransaction => return self.submit_invalid(n),
            Fault::ExecutionBug => {
                self.trigger_bugs(n);
                return false;
            }
        }
        true
    }

    fn impair_disk(&mut self, fault: Fault, n: usize, duration_ms: u64) {
        match fault {
            Fault::CrashInWrite => self.nodes[n].disk.state().writes_left = Some(self.random.below(40)),
            Fault::FullDisk => {
                self.nodes[n].disk.state().is_full = true;
                self.clock.after(duration_ms, Event::FreeSpace(n));
            }
            Fault::CorruptVoteLog if !self.has_connection(n) && self.may_lose(n, LostFiles::VoteLog) => {
                self.say(format_args!("node {n} is killed, and its vote log is corrupted"));
                self.kill(n);
                self.nodes[n].disk.corrupt(VOTES_FILE);
                self.nodes[n].record.has_corrupt_vote_log = true;
                self.start_later(n);
            }
            Fault::CorruptLedger if self.may_lose(n, LostFiles::Ledger) => {
                let column = self.random.choose(Column::ALL);
                self.say(format_args!("the column {column:?} of node {n} is corrupted"));
                self.nodes[n].disk.state().damaged = column;
            }
            _ => {}
        }
    }

    pub(super) fn start_later(&mut self, n: usize) {
        // A start has writes that occur nowhere else, such as those of a snapshot.
        if self.phase == Phase::Faults
            && self.plan.selected.faults.contains(&Fault::CrashInWrite)
            && self.random.per_mille(300)
        {
            self.impair_disk(Fault::CrashInWrite, n, 0);
        }
        // Half of the nodes are back within the round in which they have failed.
        let most_ms = [200, 5_000][self.random.index(2)];
        self.clock.after(self.random.between(1, most_ms), Event::Start(n));
    }

    pub(super) fn cut_power(&mut self, n: usize) {
        self.say(format_args!("node {n} loses power"));
        self.kill(n);
        self.nodes[n].disk.power_cycle();
        self.start_later(n);
    }

    /// Whether the loss is within the simulated fault model. Any number of disks may be lost, with two conditions:
    ///
    /// - The nodes have `group.N.checkpoint`. Without it, a group that has lost its disks looks like a new one (spec/ledger.md 3).
    /// - One honest member keeps the blocks up to the end of the setup and the last recovery, because a run need not have backups.
    pub(super) fn may_lose(&self, n: usize, files: LostFiles) -> bool {
        let needed = self
            .recoveries
            .last()
            .map_or(0, |it| it.recovered_height())
            .max(self.setup_height);
        let keeps_blocks = |other: usize| {
            let is_member = self
                .trusted_head(other)
                .is_some_and(|head| head.governance.role(&self.id(other)) != Role::Free);
            other != n
                && is_member
                && self.nodes[other].height() >= needed
                && self.nodes[other].record.oldest <= 1
                && self.nodes[other].falsifier.is_none()
        };
        self.has_checkpoint_files()
            && self.nodes[n].is_honest()
            && ((files == LostFiles::VoteLog && !self.has_connection(n)) || (0..self.nodes.len()).any(keeps_blocks))
    }

    fn lose_disk(&mut self, n: usize, files: LostFiles) -> bool {
        let is_allowed = self.may_lose(n, files);
        if is_allowed {
            self.lose_files(n, files);
            self.start_later(n);
        }
        is_allowed
    }

    /// Kills a node and deletes files from its disk. A node with a database loses that too, and with it everything.
    pub(crate) fn lose_files(&mut self, n: usize, files: LostFiles) {
        let files = if self.has_connection(n) {
            LostFiles::Everything
        } else {
            files
        };
        self.say(format_args!("node {n} loses files: {files:?}"));
        self.kill(n);
        if files != LostFiles::Ledger {
            self.note_lost_votes(n);
        }
        let node = &mut self.nodes[n];
        node.record.is_recovering = true;
        node.database = std::sync::Arc::default();
        node.old_copy = None;
        node.backup = None;
        node.disk.delete(match files {
            LostFiles::VoteLog => VOTES_FILE,
            LostFiles::Ledger => LEDGER,
            LostFiles::Everything => "",
        });
        node.record.has_corrupt_vote_log &= files == LostFiles::Ledger;
        if files != LostFiles::VoteLog {
            node.record.lost_ledger_ms = Some(self.clock.now_ms());
            node.record.lost_height = node.record.lost_height.max(node.height());
            node.record.head = None;
            node.record.has_false_chain = false;
            node.record.is_refused = false;
            node.disk.state().damaged = None;
        }
    }

    pub(super) fn note_lost_votes(&mut self, n: usize) {
        // A node votes on the child of a decided block, which may not be written yet.
        let highest_vote = self.nodes.iter().map(|node| node.record.highest + 2).max().unwrap_or(0);
        self.nodes[n].record.lost_votes_through = highest_vote;
        self.nodes[n].record.adopted.clear();
        self.nodes[n].record.last_vote = None;
    }

    /// Takes a random half of the nodes away. The committee gives them up, though they return before or after its recovery is installed.
    fn lose_quorum(&mut self) -> bool {
        let lost: Vec<usize> = (0..self.nodes.len()).filter(|_| self.random.per_mille(500)).collect();
        if lost.is_empty() || !self.has_checkpoint_files() {
            return false;
        }
        self.say(format_args!("the nodes {lost:?} seem to be lost for good"));
        let signing_ms = self.random.between(1_000, 5_000);
        self.clock.after(signing_ms, Event::SignRecovery);
        for node in lost {
            self.kill(node);
            self.clock
                .after(signing_ms + self.random.below(15_000), Event::Start(node));
        }
        true
    }

    pub(super) fn end_partition(&mut self) {
        self.network.heal();
        self.clock.after(self.random.below(800), Event::UpdateLinks);
    }

    pub(super) fn jump_clocks(&mut self, offset_ms: i64) {
        if std::mem::replace(&mut self.clock_jump_ms, offset_ms) != offset_ms {
            self.say(format_args!("all clocks are off by {offset_ms} ms"));
        }
        self.update_clocks();
    }

    /// Passes the offsets of the wall clocks to the running processes.
    pub(crate) fn update_clocks(&mut self) {
        for node in &self.nodes {
            let offset_ms = node.clock_offset_ms + self.clock_jump_ms;
            self.greatest_clock_offset_ms = self.greatest_clock_offset_ms.max(offset_ms);
            if let Some(process) = &node.process {
                process.host.state.lock().clock_offset_ms = offset_ms;
            }
        }
    }
}
