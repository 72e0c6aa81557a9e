//! A run of two linked groups. Each has its own features and faults, and their clocks advance together.
//!
//! Two honest relayers run the real code, and are killed at random during the faults. A hostile one repeats and alters what
//! they have sent, all the time. Each committee votes for a new offer when the other group has been recovered.

use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use alloy_sol_types::{SolCall, SolInterface};
use althing_link::abi::Gateway::{self, GatewayCalls};
use althing_link::relay::{Executor, Forwarder, Group};

use crate::cluster::Cluster;
use crate::cluster::linked_group::LinkedGroup;
use crate::cluster::phases::{Healing, PATIENCE_MS};
use crate::env::host::BEGINNING_UNIX_MS;
use crate::invariants::{links, require};
use crate::random::Random;
use crate::swarm::Feature;

/// The time by which the groups advance in turn. Relayers are polled after each step.
const STEP_MS: u64 = 250;
/// The pause of a relayer between two rounds.
const ROUND_PAUSE_MS: u64 = 500;
/// The number of the hostile relayer's account.
const HOSTILE: u64 = 9;

type Relayer<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

struct Run<'a> {
    groups: &'a [LinkedGroup; 2],
    relayers: [Option<Relayer<'a>>; 2],
    random: Random,
}

/// Runs both clusters through all phases, up to the first violation.
pub(crate) fn run(clusters: [Cluster; 2], random: Random) -> [Cluster; 2] {
    let groups = clusters.map(|cluster| LinkedGroup {
        cluster: cluster.into(),
        seen_inputs: Vec::new().into(),
    });
    let mut run = Run {
        groups: &groups,
        relayers: [None, None],
        random,
    };
    run.all_phases();
    drop(run);
    groups.map(|group| group.cluster.into_inner())
}

impl Run<'_> {
    fn all_phases(&mut self) {
        self.each(Cluster::set_up);
        // Without this wait, most faults would end before the link is open.
        let setup_end_ms = self.now_ms() + 30_000;
        while self.is_well() && self.now_ms() < setup_end_ms && !self.are_ends_open() {
            self.step();
        }
        for round in 0..[1, 1, 2][self.random.index(3)] {
            let durations = self.each(|cluster| cluster.begin_faults(round == 0));
            let end_ms = self.now_ms() + durations[0].max(durations[1]);
            while self.is_well() && self.now_ms() < end_ms {
                self.step();
                self.disturb();
            }
            self.heal();
        }
        for (source, destination) in self.directions() {
            let chain_id = destination.evm_chain_id();
            let verdict = links::check(
                &source.cluster.borrow().history,
                &destination.cluster.borrow().history,
                chain_id,
            );
            destination
                .cluster
                .borrow_mut()
                .judge(format_args!("chain {chain_id}"), verdict);
        }
        self.each(Cluster::finish);
    }

    fn each<T>(&self, mut action: impl FnMut(&mut Cluster) -> T) -> [T; 2] {
        self.groups
            .each_ref()
            .map(|group| action(&mut group.cluster.borrow_mut()))
    }

    const fn directions(&self) -> [(&LinkedGroup, &LinkedGroup); 2] {
        let [one, other] = self.groups;
        [(one, other), (other, one)]
    }

    fn now_ms(&self) -> u64 {
        self.each(|cluster| cluster.clock.now_ms())
            .into_iter()
            .max()
            .unwrap_or_default()
    }

    fn is_well(&self) -> bool {
        self.each(|cluster| cluster.violation.is_none()) == [true; 2]
    }

    fn ends(&self) -> [Option<althing_link::End>; 2] {
        self.directions()
            .map(|(own, peer)| own.cluster.borrow().link_end(peer.evm_chain_id()))
    }

    fn are_ends_open(&self) -> bool {
        self.ends().iter().all(Option::is_some)
    }

    fn step(&mut self) {
        let until_ms = (self.now_ms() / STEP_MS + 1) * STEP_MS;
        self.each(|cluster| cluster.advance(until_ms - cluster.clock.now_ms()));
        if until_ms.is_multiple_of(1_000) {
            for (own, peer) in self.directions() {
                let offer = peer.cluster.borrow().offer();
                offer
                    .into_iter()
                    .for_each(|offer| own.cluster.borrow_mut().open_link(offer));
            }
        }
        for relayer in &mut self.relayers {
            let relayer = relayer.get_or_insert_with(|| Box::pin(relay(self.groups)));
            let _ = relayer.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        }
        if self.random.per_mille(150) {
            self.attack();
        }
    }

    /// Sends messages and kills relayers at random.
    fn disturb(&mut self) {
        let [one, other] = self.groups;
        for (source, destination) in [(one, other), (other, one)] {
            for _ in 0..[0, 0, 0, 0, 0, 0, 0, 0, 1, 3][self.random.index(10)] {
                let peer = destination.evm_chain_id();
                source.cluster.borrow_mut().send_message(peer);
            }
        }
        for relayer in &mut self.relayers {
            relayer.take_if(|_| self.random.per_mille(30));
        }
    }

    /// Sends a call that an honest relayer has sent before, usually altered, and sometimes to the other group.
    fn attack(&mut self) {
        let random = &mut self.random;
        let index = random.index(2);
        let seen = self.groups[index].seen_inputs.borrow();
        let age = random.index(6).pow(2);
        let Some(mut input) = seen.iter().rev().nth(age).or_else(|| seen.first()).cloned() else {
            return;
        };
        match (GatewayCalls::abi_decode(&input), random.below(4)) {
            (_, 0) => {}
            (Ok(GatewayCalls::announce(call)), _) => {
                input = Gateway::announceCall::new((call.chainId, random.near(call.count))).abi_encode();
            }
            (Ok(GatewayCalls::execute(call)), _) => {
                input = Gateway::executeCall::new((call.chainId, random.near(call.sequence))).abi_encode();
            }
            _ => random.flip_bit(&mut input),
        }
        let target = if random.per_mille(100) { 1 - index } else { index };
        self.groups[target].cluster.borrow_mut().call_gateway(HOSTILE, &[input]);
    }

    /// Ends the faults. Each group must then make progress, and the link must deliver all messages unless a loss has frozen it.
    fn heal(&mut self) {
        let mut healings = self.each(|cluster| Some(cluster.begin_healing()));
        self.until("a linked group has not recovered from its faults", |run| {
            for (group, healing) in run.groups.iter().zip(&mut healings) {
                healing.take_if(|healing: &mut Healing| group.cluster.borrow_mut().is_healed(healing));
            }
            healings.iter().all(Option::is_none)
        });
        self.each(Cluster::note_healed);
        // A committee's votes and a relayer's calls can cost a small group its quorum too.
        let mut healings = self.each(|cluster| Healing::new(cluster));
        self.until("a message is not executed, although its link is open", |run| {
            for (group, healing) in run.groups.iter().zip(&mut healings) {
                group.cluster.borrow_mut().recover_if_stalled(healing);
            }
            run.is_frozen() || (run.are_ends_open() && run.has_executed_all())
        });
    }

    /// Returns whether an end is frozen, and requires a cause for that.
    fn is_frozen(&self) -> bool {
        let Some(why) = self.ends().into_iter().flatten().find_map(|end| end.frozen) else {
            return false;
        };
        let has_loss = self.each(|cluster| cluster.history.tips().len() > 1).contains(&true);
        let mut cluster = self.groups[0].cluster.borrow_mut();
        cluster.counts.frozen_links = 1;
        cluster.judge(
            format_args!("the link is frozen because {why}"),
            require(has_loss, links::NAME, "no recovery has abandoned a block"),
        );
        true
    }

    fn has_executed_all(&self) -> bool {
        self.directions().into_iter().all(|(source, destination)| {
            let chain_id = destination.evm_chain_id();
            let (source, mut destination) = (source.cluster.borrow(), destination.cluster.borrow_mut());
            let Some((from, to)) = source.best_head().zip(destination.best_head()) else {
                return false;
            };
            let (sent, executed) =
                links::progress((&source.history, from.hash), (&destination.history, to.hash), chain_id);
            destination.counts.link_messages = executed as u64;
            if executed > 0 {
                destination.reached.features.insert(Feature::Links);
            }
            executed >= sent
        })
    }

    fn until(&mut self, failure: &str, mut is_reached: impl FnMut(&Self) -> bool) {
        // A sealer's wrong clock may have moved its group's time ahead, and the peer must then wait for that time.
        let deadline_ms = self.now_ms() + 2 * PATIENCE_MS;
        while self.is_well() && !is_reached(self) {
            let verdict = require(self.now_ms() < deadline_ms, "progress", failure);
            self.groups[0]
                .cluster
                .borrow_mut()
                .judge(format_args!("the linked groups"), verdict);
            self.step();
            self.step();
        }
    }
}

/// Runs an honest relayer, until its future is dropped.
async fn relay(groups: &[LinkedGroup; 2]) {
    let [one, other] = groups;
    let now_ms = || one.cluster.borrow().clock.now_ms();
    let mut directions = [(one, other), (other, one)].map(|ends| (ends, Forwarder::default(), Executor::default()));
    loop {
        for ((source, destination), forwarder, executor) in &mut directions {
            let forwarded = forwarder
                .round(*source, *destination, BEGINNING_UNIX_MS + now_ms())
                .await;
            let executed = executor.round(*destination, source.evm_chain_id(), now_ms()).await;
            let outcome = (forwarded, executed.map(|it| it.count));
            if outcome != (Ok(althing_link::relay::Forwarded::Nothing), Ok(0)) {
                destination
                    .cluster
                    .borrow_mut()
                    .say(format_args!("a relayer's round: {outcome:?}"));
            }
        }
        let end_ms = now_ms() + ROUND_PAUSE_MS;
        std::future::poll_fn(|_| {
            if now_ms() < end_ms {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        })
        .await;
    }
}
