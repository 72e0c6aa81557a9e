//! The three phases of a run, and the check that the group makes progress when the faults have ended.

use althing_governance::Role;

use super::event::Event;
use super::node::Node;
use super::{Cluster, Phase};
use crate::env::network::LinkQuality;
use crate::invariants::history::Decided;
use crate::invariants::require;
use crate::swarm::{Fault, Feature};

/// The time for each goal of the setup and for the healing: several rounds of the greatest length.
pub(crate) const PATIENCE_MS: u64 = 400_000;
/// The time without a block after which the administrators consider a recovery.
const STALL_MS: u64 = 20_000;
/// The blocks that each honest member must add after the healing.
const NEW_BLOCKS: u64 = 3;
/// The greatest distance between two clocks that are right.
const CLOCK_SKEW_MS: u64 = 4_000;
/// Detects loops of messages or polls. Normal runs stay far below it.
const EVENTS_MAX: u64 = 5_000_000;

/// What the healing has seen so far.
pub(crate) struct Healing {
    /// The number of committed transactions at its beginning.
    transactions: u64,
    /// The number of recoveries, and the height to reach, which starts anew with each of them.
    goal: (usize, u64),
    /// The greatest height, and the time since which it has not changed.
    last_block: (u64, u64),
}

impl Healing {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        Self {
            transactions: cluster.counts.transactions,
            goal: (usize::MAX, 0),
            last_block: (0, cluster.clock.now_ms()),
        }
    }
}

impl Cluster {
    /// Runs all phases, up to the first violation.
    pub(crate) fn run(&mut self) {
        self.set_up();
        // A later round strikes a group that has been through repairs and recoveries.
        for round in 0..[1, 1, 2, 3][self.random.index(4)] {
            if self.violation.is_none() {
                let duration_ms = self.begin_faults(round == 0);
                self.advance(duration_ms);
            }
            if self.violation.is_none() {
                self.heal();
            }
        }
        self.finish();
    }

    /// Checks the ledgers, and records what the run has reached.
    pub(crate) fn finish(&mut self) {
        for n in 0..self.nodes.len() {
            self.check_whole_ledger(n);
            self.describe_node(n);
        }
        // The other features are counted when they occur.
        let is_setting = |feature: &&Feature| {
            !matches!(
                feature,
                Feature::Snapshots
                    | Feature::Retention
                    | Feature::MembershipChanges
                    | Feature::CommitteeChanges
                    | Feature::Leases
                    | Feature::ProtocolUpgrade
                    | Feature::Extension
                    | Feature::Recovery
                    | Feature::Documents
                    | Feature::Replacements
                    | Feature::Links
                    | Feature::Backlog
            )
        };
        self.reached
            .features
            .extend(self.plan.selected.features.iter().filter(is_setting));
    }

    pub(crate) fn set_up(&mut self) {
        let skew_ms = [100, CLOCK_SKEW_MS][self.random.index(2)];
        for node in &mut self.nodes {
            node.clock_offset_ms = self.random.below(skew_ms).cast_signed();
        }
        let founders: Vec<usize> = (0..self.nodes.len())
            .filter(|n| self.plan.genesis.sealers.contains(&self.id(*n)))
            .collect();
        self.say(format_args!("the sealers of the genesis are {founders:?}"));
        founders.iter().for_each(|n| self.start(*n));
        let is_new_group = self.plan.has(Feature::NewGroup);
        let interval_ms = self.plan.genesis.consensus.step_ms.unwrap_or(110);
        if !is_new_group {
            for height in self.plan.genesis.first_sealed()..=self.plan.genesis.height() + self.plan.history {
                self.run_until("the founders make no block", interval_ms, |cluster| {
                    let is_reached = cluster.nodes[founders[0]].height() >= height;
                    if !is_reached {
                        cluster.submit_any();
                    }
                    is_reached
                });
            }
        }
        (0..self.nodes.len()).for_each(|n| self.start(n));
        self.clock.after(0, Event::Administer);
        if !is_new_group {
            self.run_until("the setup does not end", 200, Self::finish_setup);
        }
    }

    /// Returns whether all nodes have their roles, and have the block that gave them the last one.
    fn finish_setup(&mut self) -> bool {
        let Some(head) = self.best_head() else { return false };
        let state = &head.governance;
        if !self.applicants(state).is_empty()
            || self.lasting_sealers(state) < self.plan.sealers
            || self.next_retiree(state).is_some()
        {
            return false;
        }
        if self.setup_height == 0 {
            self.setup_height = head.height();
        }
        self.honest_members(&head)
            .all(|n| self.nodes[n].height() >= self.setup_height && !self.nodes[n].abstains_at(u64::MAX))
    }

    /// Schedules a round of faults, and returns its duration in milliseconds.
    pub(crate) fn begin_faults(&mut self, is_first: bool) -> u64 {
        self.phase = Phase::Faults;
        self.say(format_args!("--- the faults begin"));
        // Each further view takes longer, and a liar must wait for one that it leads.
        let has_views = self
            .plan
            .selected
            .faults
            .is_superset(&[Fault::Liar, Fault::HeldMessages].into());
        let duration_ms = self.random.between(4_000, 30_000) * if has_views { 2 } else { 1 };
        self.schedule_faults(duration_ms, is_first);
        self.schedule_clients(duration_ms);
        if self.plan.has(Feature::CommitteeChanges) {
            for _ in 0..self.random.between(5, 40) {
                self.clock.after(self.random.below(duration_ms), Event::CommitteeCall);
            }
        }
        if self.plan.has(Feature::Leases) {
            for _ in 0..self.random.between(5, 30) {
                self.clock.after(self.random.below(duration_ms), Event::LeaseCall);
            }
        }
        if is_first && (self.plan.has(Feature::ProtocolUpgrade) || self.plan.has(Feature::Extension)) {
            for node in 0..self.nodes.len() {
                self.clock.after(self.random.below(duration_ms), Event::Upgrade(node));
            }
        }
        duration_ms
    }

    /// Ends all faults but the liars. Every honest member must then get new blocks with transactions, and be able to vote.
    fn heal(&mut self) {
        let mut healing = self.begin_healing();
        self.run_until("the group has not recovered from its faults", 500, |cluster| {
            cluster.is_healed(&mut healing)
        });
        let members = self.note_healed();
        if let Some(n) = self.random.choose(members) {
            self.await_inclusion(n);
        }
    }

    pub(crate) fn begin_healing(&mut self) -> Healing {
        self.end_faults();
        Healing::new(self)
    }

    /// Keeps the group busy, and returns whether all honest members are well. It must be called every 500 ms.
    pub(crate) fn is_healed(&mut self, healing: &mut Healing) -> bool {
        let Some(head) = self.best_head() else { return false };
        if healing.goal.0 != self.recoveries.len() {
            healing.goal = (self.recoveries.len(), head.height() + NEW_BLOCKS);
        }
        // A backlog would only make the run longer.
        if self.recover_if_stalled(healing).is_multiple_of(2_000) {
            self.submit_any();
        }
        let is_well = |n: usize| {
            self.trusted_head(n)
                .is_some_and(|own| own.height() >= healing.goal.1 && !self.nodes[n].abstains_at(own.height() + 1))
        };
        self.counts.transactions > healing.transactions && self.honest_members(&head).all(is_well)
    }

    /// Signs a recovery if the group has lost its quorum. Returns for how many milliseconds it has had no new block.
    pub(crate) fn recover_if_stalled(&mut self, healing: &mut Healing) -> u64 {
        let Some(head) = self.best_head() else { return 0 };
        let now_ms = self.clock.now_ms();
        if healing.last_block.0 != head.height() {
            healing.last_block = (head.height(), now_ms);
        }
        let stalled_ms = now_ms - healing.last_block.1;
        if stalled_ms >= STALL_MS && self.has_lost_quorum(&head) && self.sign_recovery().is_some() {
            self.counts.lost_quorums += 1;
            self.settle_recovery();
            healing.last_block.1 = now_ms;
        }
        stalled_ms
    }

    /// Records that all honest members are well, and returns them.
    pub(crate) fn note_healed(&mut self) -> Vec<usize> {
        let members = self
            .best_head()
            .map_or_default(|head| Vec::from_iter(self.honest_members(&head)));
        for n in &members {
            self.nodes[*n].record.is_recovering = false;
            self.nodes[*n].record.was_ready = true;
        }
        members
    }

    /// Submits a transaction to one member, which must get it into a block unless it restarts or is voted out.
    fn await_inclusion(&mut self, n: usize) {
        let starts = self.nodes[n].starts;
        // A client's transactions are scheduled in order, so one of the usual client would wait for its whole backlog.
        let Some(transaction) = self.submit_as_new_client(n) else {
            return;
        };
        self.run_until(
            "a transaction that an honest member has accepted is in no block",
            500,
            |cluster| {
                let Some(head) = cluster.best_head() else { return true };
                // Search the whole chain, because a group with a backlog can commit many blocks between two checks.
                let chain = cluster.history.branch(&head.hash);
                let mut included = chain.flat_map(|it| &it.block.transactions);
                included.any(|it| *it.raw() == transaction)
                    || cluster.nodes[n].starts != starts
                    || head.governance.role(&cluster.id(n)) == Role::Free
                    || cluster.has_lost_quorum(&head)
            },
        );
    }

    fn end_faults(&mut self) {
        self.phase = Phase::Healing;
        self.say(format_args!("--- the faults end"));
        self.end_partition();
        self.lines.lock().heal();
        self.network.quality = LinkQuality::reliable();
        // A wrong clock counts as one of the tolerated faults, so it can stay if there is no other.
        let keeps_wrong_clock = self.plan.selected.faults.len() == 1;
        for n in 0..self.nodes.len() {
            let node = &mut self.nodes[n];
            node.hsm.repair();
            if node.clock_offset_ms.unsigned_abs() > CLOCK_SKEW_MS && !keeps_wrong_clock {
                node.clock_offset_ms = 0;
            }
            node.disk.state().is_full = false;
            node.disk.state().writes_left = None;
            self.start(n);
        }
        self.jump_clocks(0);
        self.settle_recovery();
    }

    fn honest_members(&self, head: &Decided) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|n| self.nodes[*n].is_honest() && head.governance.role(&self.id(*n)) != Role::Free)
    }

    /// Whether the group has one of the stalls that spec/ledger.md 3 leaves to a recovery. Any other stall is a violation.
    fn has_lost_quorum(&self, head: &Decided) -> bool {
        let pending = self.recoveries.last().filter(|recovery| recovery.block == head.hash);
        let sealers = pending.map_or_else(|| head.governance.sealers(), |recovery| recovery.sealers.clone());
        let nodes = sealers
            .as_slice()
            .iter()
            .filter_map(|id| self.plan.identity(id))
            .map(|identity| &self.nodes[identity]);
        let mut faulty = 0;
        let mut late = 0;
        let mut bound = 0;
        for node in nodes {
            let abstains = node.abstains_at(head.height() + 1);
            let awaited = node.replica().and_then(|replica| replica.awaited_checkpoint());
            let has_lost_checkpoint =
                awaited > Some(head.height()) && self.nodes.iter().any(|other| other.record.is_recovering);
            if !node.is_honest() || has_lost_checkpoint || (abstains && node.record.is_recovering) {
                faulty += 1;
            } else if abstains && self.may_be_late(node) {
                // It has missed the beginning. That stops a group only together with a fault.
                late += 1;
            } else if node.record.future_block == Some(head.height() + 1) {
                // It elects no leader without that block, and the others refuse its time.
                bound += 1;
            }
        }
        let has_cause = faulty > 0 || (late > 0 && bound > 0);
        has_cause && sealers.len() - faulty - late - bound < self.plan.quorum(sealers.len())
    }

    /// Whether a sealer of a new group may still wait for a founder, or have missed the beginning. Liars alone may keep the group from
    /// making its first block, but must not leave a founder out of a group that has made it.
    fn may_be_late(&self, node: &Node) -> bool {
        let has_block = self.nodes.iter().any(|it| it.record.highest > 0);
        let is_founder = self.plan.genesis.sealers.contains(&self.plan.ids[node.identity]);
        let has_only_liars = self.reached.faults.iter().all(|fault| *fault == Fault::Liar);
        self.plan.has(Feature::NewGroup) && !node.record.was_ready && !(has_block && is_founder && has_only_liars)
    }

    /// Calls `is_reached` every `interval_ms` until it returns true. If that takes too long, `failure` describes the violation.
    fn run_until(&mut self, failure: &str, interval_ms: u64, mut is_reached: impl FnMut(&mut Self) -> bool) {
        let deadline_ms = self.clock.now_ms() + PATIENCE_MS;
        while self.violation.is_none() && !is_reached(self) {
            self.judge(
                format_args!("after {} s", PATIENCE_MS / 1_000),
                require(self.clock.now_ms() < deadline_ms, "progress", failure),
            );
            self.advance(interval_ms);
        }
    }

    /// Handles the events of the next `duration_ms`, up to the first violation.
    pub(crate) fn advance(&mut self, duration_ms: u64) {
        let until_ms = self.clock.now_ms() + duration_ms;
        while self.violation.is_none()
            && let Some(event) = self.clock.next(until_ms)
        {
            self.handle(event);
            self.judge(
                format_args!("after {EVENTS_MAX} events"),
                require(self.counts.events < EVENTS_MAX, "progress", "the run does not end"),
            );
        }
    }

    fn describe_node(&mut self, n: usize) {
        let node = &self.nodes[n];
        let mut text = format!("node {n} ({}) ends at block {}", self.id(n).short(), node.height());
        if let Some(replica) = node.replica() {
            let status = replica.consensus();
            let details = [
                Some(format!("decides height {} in view {}", status.height, status.view)),
                status.sealing.then(|| "seals".to_owned()),
                (!replica.is_member()).then(|| "is no member".to_owned()),
                (!node.is_honest()).then(|| "lies".to_owned()),
                status.abstaining_through.map(|through| match through {
                    u64::MAX => "abstains".to_owned(),
                    _ => format!("abstains through block {through}"),
                }),
                replica.halted().map(|_| "has halted".to_owned()),
                replica.join_progress(),
                replica.join_failure(),
            ];
            text.extend(details.into_iter().flatten().map(|detail| format!(", {detail}")));
        }
        self.say(format_args!("{text}"));
    }
}
