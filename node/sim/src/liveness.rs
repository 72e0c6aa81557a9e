//! The second phase of a run: the network heals, all nodes restart, and the group must make progress.

use crate::cluster::Cluster;
use crate::event::Event;
use crate::invariants::Progress;
use crate::invariants::Violation;
use crate::network::LinkQuality;

/// How long after healing every honest node must have made progress: a few rounds of the longest length.
const HEALED_MS: u64 = 300_000;
/// How long after healing a new group that is stopped by a fault is given up.
const BEGUN_MS: u64 = 60_000;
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
        let (begun_ms, end_ms) = (self.clock.now_ms() + BEGUN_MS, self.clock.now_ms() + HEALED_MS);
        while self.clock.now_ms() < end_ms && self.oracle.violation.is_none() {
            if self.clock.now_ms() >= begun_ms && self.has_failed_to_begin() {
                self.oracle.counts.failed_beginnings += 1;
                return;
            }
            self.submit_any();
            let until_ms = (self.clock.now_ms() + WORK_MS).min(end_ms);
            if self.run_until(until_ms, |cluster| {
                cluster.honest_heights().all(|(_, height)| height >= progress.goal())
            }) {
                return;
            }
        }
        let verdict = progress.check(self.honest_heights(), HEALED_MS);
        if let Err(violation) = verdict {
            self.oracle.violation.get_or_insert(violation);
        }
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
