//! The second phase of a run: the network heals, all nodes restart, and the group must make progress.

use althing_types::genesis::ConsensusKind;

use crate::cluster::Cluster;
use crate::event::Event;
use crate::invariants::Progress;
use crate::invariants::Violation;
use crate::network::LinkQuality;
use crate::node::Node;

/// How long after healing every honest node must have made progress: a few rounds of the longest length.
const HEALED_MS: u64 = 300_000;
/// How long after healing a group without a quorum is given up. Until then, its safety is still checked.
const EXCUSE_MS: u64 = 60_000;
/// The interval between transactions after healing.
const WORK_MS: u64 = 400;
/// Detects message storms; normal runs stay far below it.
const EVENTS_MAX: u64 = 1_000_000;

impl Cluster {
    /// Runs the fault phase and then the healed phase.
    pub(crate) fn run(&mut self) {
        self.begin();
        self.submit_work();
        self.run_until(self.plan.chaos_ms, |_| false);
        if self.oracle.violation.is_some() {
            return;
        }
        self.heal_everything();
        let progress = Progress::new(self.honest_heights().map(|(_, height)| height));
        let excuse_ms = self.clock.now_ms() + EXCUSE_MS;
        let end_ms = self.clock.now_ms() + HEALED_MS;
        while self.clock.now_ms() < end_ms && self.oracle.violation.is_none() {
            if self.clock.now_ms() >= excuse_ms && self.excuse_stall() {
                return;
            }
            self.submit_any();
            let until_ms = (self.clock.now_ms() + WORK_MS).min(end_ms);
            if self.run_until(until_ms, |cluster| {
                cluster.honest_heights().all(|(_, height)| height >= progress.goal())
                    && cluster.first_abstainer().is_none()
            }) {
                return;
            }
        }
        let verdict = progress.check(self.honest_heights(), HEALED_MS);
        if let Err(violation) = verdict {
            self.oracle.violation.get_or_insert(violation);
        } else if let Some(node) = self.first_abstainer() {
            self.oracle.violation.get_or_insert_with(|| Violation {
                invariant: "progress",
                what: format!("node {node} still abstains, although the group has made blocks"),
            });
        }
    }

    /// The first honest node that may not vote on its next block.
    fn first_abstainer(&self) -> Option<usize> {
        let abstains = |node: &Node| !node.faulty && node.core.status().abstaining_through.is_some();
        self.nodes.iter().position(abstains)
    }

    /// Returns whether the group has one of the stalls that spec/ledger.md 3 accepts, and counts it. In each of them, the sealers that
    /// neither lie nor abstain are no quorum, counting only abstentions that a lost disk or a missed beginning explains.
    fn excuse_stall(&mut self) -> bool {
        let honest = self.nodes.iter().filter(|node| !node.faulty);
        let Some(top) = honest.max_by_key(|node| node.ledger.head().height) else {
            return false;
        };
        let sealers = self.plan.sealers(top.ledger.epoch());
        let identities = sealers.as_slice().iter().filter_map(|id| self.plan.identity(id));
        let down: Vec<&Node> = identities
            .clone()
            .map(|identity| &self.nodes[identity])
            .filter(|node| node.faulty || node.core.status().abstaining_through > Some(top.ledger.head().height))
            .filter(|node| node.faulty || node.lost || node.is_rejoining)
            .collect();
        let tolerated = self.plan.protocol.fault_model().faults_tolerated(sealers.len());
        if down.len() <= tolerated {
            let bound = identities
                .filter(|identity| self.may_hold_future_block(&self.nodes[*identity]))
                .count();
            let is_excused = !down.is_empty() && down.len() + bound > tolerated;
            self.oracle.counts.lost_quorums += u64::from(is_excused);
            return is_excused;
        }
        // Only `lose_disk` creates the file, so without it no more disks were lost than the group tolerates.
        if self.has_begun_file {
            self.oracle.counts.lost_quorums += 1;
            return true;
        }
        // A node that starts after the others have begun abstains too. Real governance would not change the sealers to a set that
        // needs such a node, but the simulator has no proofs of life.
        let has_other_cause = down.iter().any(|node| node.faulty || node.lost) || top.ledger.epoch() > 0;
        let has_failed_to_begin = self.plan.begins && has_other_cause;
        self.oracle.counts.failed_beginnings += u64::from(has_failed_to_begin);
        has_failed_to_begin
    }

    /// Whether a Raft sealer has acknowledged an undecided block in a run whose clocks were ahead. It elects no leader without that block,
    /// and the others may refuse the block's time, so it counts as down (spec/ledger.md 3, "Raft").
    fn may_hold_future_block(&self, node: &Node) -> bool {
        let were_clocks_ahead = self.plan.clock_jump.as_ref().is_some_and(|jump| jump.offset_ms > 0);
        let next_height = node.ledger.head().height + 1;
        were_clocks_ahead
            && self.plan.protocol.kind() == ConsensusKind::Raft
            && node
                .log
                .read(self.plan.protocol)
                .iter()
                .any(|record| record.height() == next_height)
    }

    /// Runs until `until_ms` and returns whether the goal is reached.
    fn run_until(&mut self, until_ms: u64, reached: impl Fn(&Self) -> bool) -> bool {
        while let Some(event) = self.clock.next(until_ms) {
            self.handle(event);
            if self.trace.events() > EVENTS_MAX {
                let what = format!("more than {EVENTS_MAX} events: nodes are in a message loop");
                self.oracle.violation.get_or_insert(Violation {
                    invariant: "progress",
                    what,
                });
            }
            if self.oracle.violation.is_some() {
                return false;
            }
        }
        reached(self)
    }

    fn heal_everything(&mut self) {
        self.is_healed = true;
        self.network.heal();
        self.lines.heal();
        self.network.quality = LinkQuality::reliable();
        for node in 0..self.nodes.len() {
            self.handle(Event::Restart { node });
        }
        self.links();
    }
}
