//! What the node's program and its administrators do around a replica. Each action follows the manual or an error message.

use althing_governance::Role;
use althing_types::HaltCause;

use super::event::Event;
use super::faults::LostFiles;
use super::{Cluster, Phase};
use crate::swarm::Feature;

const INTERVAL_MS: u64 = 1_000;
/// A node counts as a source of the ledger if it lacks fewer blocks than this.
const RECENT_BLOCKS: u64 = 10;

impl Cluster {
    /// Does the periodic work, and schedules its repetition.
    pub(super) fn administer(&mut self) {
        self.clock.after(INTERVAL_MS, Event::Administer);
        self.check_believed_heights();
        self.refresh_checkpoints();
        self.maintain_sources();
        self.reopen_groups();
        if self.phase == Phase::Healing {
            self.settle_recovery();
            (0..self.nodes.len()).for_each(|node| self.repair(node));
            self.give_up_snapshots_of_former_members();
            self.keep_a_truthful_source();
        }
        if self.plan.genesis.snapshot.is_some() {
            let node = self.random.index(self.nodes.len());
            self.load_genesis_snapshot(node);
        }
        if !self.has_pending_vote() {
            self.govern();
        }
    }

    /// Opens a group again after a snapshot or a full disk, as the node's program does.
    pub(crate) fn reopen_groups(&mut self) {
        for n in 0..self.nodes.len() {
            let Some(replica) = self.nodes[n].replica() else {
                continue;
            };
            let lacked_space = replica
                .halted()
                .is_some_and(|reason| reason.cause == HaltCause::DiskFull);
            if replica.has_joined() {
                self.say(format_args!("node {n} has fetched a snapshot"));
                self.counts.snapshot_joins += 1;
                self.reached.features.insert(Feature::Snapshots);
                self.restart(n);
            } else if lacked_space && !self.nodes[n].disk.state().is_full {
                self.restart(n);
            }
        }
    }

    pub(super) fn upgrade(&mut self, n: usize) {
        self.say(format_args!("node {n} gets the newer program"));
        let was_running = self.nodes[n].process.is_some();
        self.stop(n);
        self.nodes[n].is_upgraded = true;
        if was_running {
            self.start(n);
        }
    }

    /// Removes the ledger of an honest node that cannot go on with it. The node keeps its vote log, and fetches the ledger again.
    fn repair(&mut self, n: usize) {
        self.correct_checkpoint(n);
        if self.nodes[n].record.is_refused {
            // The recovery or the checkpoint that it has lacked may have come since.
            self.restart(n);
        }
        let node = &self.nodes[n];
        if !node.is_honest() {
            return;
        }
        let why = if node.disk.state().damaged.is_some() {
            "is damaged"
        } else if node.record.head.as_ref().is_some_and(|head| self.is_abandoned(head)) {
            "has blocks that a recovery has abandoned"
        } else if node.record.is_refused || node.record.has_false_chain {
            "is refused"
        } else if self.is_next_block_pruned(n) {
            "ends before the oldest block of its peers"
        } else {
            return;
        };
        self.say(format_args!("the ledger of node {n} {why}"));
        self.counts.removed_ledgers += 1;
        self.plan.configs[n].archive &= !self.plan.has(Feature::Retention);
        self.lose_files(n, LostFiles::Ledger);
        self.start(n);
    }

    /// A former member serves blocks but no snapshot. If only such nodes have one, the joining nodes must be told to execute all blocks.
    fn give_up_snapshots_of_former_members(&mut self) {
        let snapshots = self.plan.genesis.snapshots();
        let role_with_snapshot = |n| {
            let head = self
                .trusted_head(n)
                .filter(|head| snapshots.newest(head.height()).is_some())?;
            Some(head.governance.role(&self.id(n)))
        };
        let roles: Vec<Role> = (0..self.nodes.len()).filter_map(role_with_snapshot).collect();
        if roles.is_empty() || roles.iter().any(|role| *role != Role::Free) {
            return;
        }
        for n in 0..self.plan.ids.len() {
            if self.nodes[n]
                .replica()
                .is_some_and(|replica| replica.join_failure().is_some() && !self.plan.configs[n].archive)
            {
                self.say(format_args!("node {n} becomes an archive node"));
                self.plan.configs[n].archive = true;
                self.plan.configs[n].retention = althing_types::config::Retention::default();
                self.restart(n);
            }
        }
    }

    /// Stops the falsifiers if no other member has the recent blocks. No protocol can catch up without a truthful source.
    fn keep_a_truthful_source(&mut self) {
        let Some(best) = self.best_head() else { return };
        let is_source = |n: usize| {
            // A node below its checkpoint needs a source itself, however few blocks it lacks.
            let awaited_checkpoint = self.nodes[n].replica().and_then(|it| it.awaited_checkpoint());
            self.nodes[n].falsifier.is_none()
                && awaited_checkpoint.is_none()
                && best.governance.role(&self.id(n)) != Role::Free
                && self
                    .trusted_head(n)
                    .is_some_and(|head| head.height() > best.height().saturating_sub(RECENT_BLOCKS))
        };
        if (0..self.nodes.len()).any(is_source) {
            return;
        }
        let mut has_stopped = false;
        for falsifier in self.nodes.iter_mut().filter_map(|node| node.falsifier.as_mut()) {
            has_stopped |= falsifier.stop();
        }
        if !has_stopped {
            return;
        }
        self.say(format_args!(
            "only falsifiers have the recent blocks, and they are truthful from now on"
        ));
        for n in 0..self.nodes.len() {
            // A joining node does not ask a peer that has lied again until it restarts.
            if !self.nodes[n].has_blocks()
                || self.nodes[n]
                    .replica()
                    .is_some_and(|it| it.awaited_checkpoint().is_some())
            {
                self.restart(n);
            }
        }
    }

    fn is_next_block_pruned(&self, n: usize) -> bool {
        let height = self.nodes[n].height().max(self.plan.genesis.height());
        let is_behind = self
            .best_head()
            .is_some_and(|best| best.height() > height && best.governance.role(&self.id(n)) != Role::Free);
        let needs_blocks = self.nodes[n].has_blocks() || self.plan.configs[n].archive;
        let has_next = |other: usize| {
            self.trusted_head(other)
                .is_some_and(|head| (self.nodes[other].record.oldest..=head.height()).contains(&(height + 1)))
        };
        is_behind && needs_blocks && !(0..self.nodes.len()).any(has_next)
    }
}
