//! The event loop, which passes inputs to the cores and their outputs to the simulated environment.

use std::collections::BTreeSet;

use alloy_primitives::B256;
use althing_consensus::{Input, Limits, Now, Settings};
use althing_crypto::{HashFn, Suite};
use althing_replication::gossip::GossipEvent;
use althing_replication::sync::{SyncEvent, TICK_MS};
use althing_types::NodeId;

use crate::block::{Block, Reader};
use crate::byzantine::LiarKind;
use crate::clock::Clock;
use crate::event::Event;
use crate::host::Machines;
use crate::lines::Lines;
use crate::network::{LinkQuality, Network};
use crate::node::Node;
use crate::oracle::Oracle;
use crate::plan::{NodeFault, Plan};
use crate::random::Random;
use crate::suite::{Crypto, ToySuite};
use crate::trace::Trace;
use crate::transaction::PHANTOM;
use crate::{OldRules, Options, PlantedBug};

/// The wall clock at the beginning of every run.
const BEGINNING_UNIX_MS: u64 = 1_800_000_000_000;
/// Bounds of the simulator's messages.
pub(crate) const LIMITS: Limits = Limits { block_bytes: 4_096 };

/// The whole state of a run.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) plan: Plan,
    pub(crate) crypto: Crypto,
    /// The suite that nodes verify with: the correct one, unless a bug is injected.
    pub(crate) suite: std::sync::Arc<dyn Suite>,
    skips_body_check: bool,
    pub(crate) genesis: B256,
    pub(crate) clock: Clock<Event>,
    pub(crate) network: Network,
    pub(crate) lines: Lines,
    pub(crate) nodes: Vec<Node>,
    /// By instance; none while it is down.
    pub(crate) machines: Vec<Option<Machines>>,
    pub(crate) old_rules: OldRules,
    pub(crate) random: Random,
    pub(crate) oracle: Oracle,
    pub(crate) trace: Trace,
    pub(crate) submitted: BTreeSet<u64>,
    pub(crate) next_slot: u64,
    pub(crate) is_healed: bool,
    /// Whether a node that starts finds the file `group.N.begun`, which says that the group has had blocks.
    pub(crate) has_begun_file: bool,
}

impl Cluster {
    pub(crate) fn new(seed: u64, options: &Options) -> Self {
        let mut random = Random::new(seed);
        let plan = Plan {
            has_stores: options.has_stores,
            ..Plan::draw(&mut random.fork(), &options.crypto, options.protocol)
        };
        let plan = match options.clock_off_ms {
            Some(ms) => {
                let identity = random.index(plan.ids.len());
                plan.with_clock_off(identity, ms)
            }
            None => plan,
        };
        Self::with_plan(plan, random, options)
    }

    pub(crate) fn with_plan(plan: Plan, mut random: Random, options: &Options) -> Self {
        let crypto = options.crypto.clone();
        let hash = crypto.suite.hash_fn();
        let genesis = Block::genesis().head(hash).hash;
        let identities = plan.ids.len();
        let twins: Vec<usize> = (0..identities)
            .filter(|n| plan.faults.get(*n) == Some(&NodeFault::Liar(LiarKind::Twins)))
            .collect();
        let mut nodes = Vec::new();
        for identity in (0..identities).chain(twins) {
            nodes.extend(new_node(identity, &plan, &mut random, options, genesis));
        }
        let mut network = Network::new(nodes.len(), LinkQuality::lossy(&mut random), random.fork());
        for (second, node) in nodes.iter().enumerate().skip(identities) {
            hide_twins(&mut network, &mut random, identities, node.identity, second);
        }
        for (a, first) in nodes.iter().enumerate() {
            let is_apart = |b: &usize| plan.apart.contains(&(first.identity, nodes[*b].identity));
            (0..nodes.len()).filter(is_apart).for_each(|b| network.hide(a, b));
        }
        let lines = Lines::new(nodes.iter().map(|node| plan.lines[node.identity]).collect());
        let suite: std::sync::Arc<dyn Suite> = match options.planted {
            Some(PlantedBug::SignatureUnchecked) => std::sync::Arc::new(ToySuite {
                accepts_any_signature: true,
            }),
            _ => crypto.suite.clone(),
        };
        let oracle = Oracle::new(&plan, &crypto, genesis);
        let mut trace = Trace::new(options.trace);
        trace.plan(&plan);
        let (clock, submitted) = (Clock::default(), BTreeSet::new());
        Self {
            plan,
            crypto,
            suite,
            genesis,
            clock,
            network,
            lines,
            machines: nodes.iter().map(|_| None).collect(),
            nodes,
            old_rules: options.old_rules,
            random,
            oracle,
            trace,
            submitted,
            next_slot: 0,
            skips_body_check: options.planted == Some(PlantedBug::BodyUnchecked),
            is_healed: false,
            has_begun_file: false,
        }
    }

    pub(crate) fn hash(&self) -> HashFn {
        self.crypto.suite.hash_fn()
    }

    /// The nodeID of an instance.
    pub(crate) fn id(&self, n: usize) -> NodeId {
        self.plan.ids[self.nodes[n].identity]
    }

    pub(crate) fn reader(&self) -> Reader {
        Reader {
            skips_body_check: self.skips_body_check,
            ..Reader::new(self.hash())
        }
    }

    /// The ledger heights of the honest instances.
    pub(crate) fn honest_heights(&self) -> impl Iterator<Item = (usize, u64)> + '_ {
        let honest = self.nodes.iter().enumerate().filter(|(_, node)| !node.faulty);
        honest.map(|(n, node)| (n, node.ledger.head().height))
    }

    fn alive(&self, node: usize, life: u32) -> bool {
        self.nodes.get(node).is_some_and(|node| node.up && node.life == life)
    }

    pub(crate) fn handle(&mut self, event: Event) {
        if let Some(ms) = self.stalled_ms(&event) {
            return self.clock.after(ms, event);
        }
        self.trace.event(self.clock.now_ms(), &event);
        match event {
            Event::Packet { from, to, packet } => self.arrive(from, to, packet),
            Event::Timer {
                node,
                life,
                timer,
                setting,
            } => {
                let current = self.nodes.get(node).and_then(|n| n.timers.get(&timer)) == Some(&setting);
                if self.alive(node, life) && current {
                    self.feed(node, Input::Wake(timer));
                }
            }
            Event::Saved { node, life, id } if self.alive(node, life) => self.saved(node, id),
            Event::Executed {
                node,
                life,
                hash,
                bytes,
            } if self.alive(node, life) => {
                self.flush(node);
                let outcome = self.execute(node, &bytes);
                self.feed(node, Input::Executed { hash, outcome });
            }
            Event::Build {
                node,
                life,
                slot,
                parent,
                may_be_empty,
            } if self.alive(node, life) => self.build(node, slot, parent, may_be_empty),
            Event::Import {
                node,
                process,
                peer,
                blocks,
            } if self.nodes[node].process == process => self.import(node, peer, blocks),
            Event::Phantom { node } => self.accept(node, &[PHANTOM]),
            Event::Submit => self.submit_any(),
            Event::Replace { node, times } => self.replace(node, times),
            Event::Tick { node } => {
                self.clock.after(TICK_MS, Event::Tick { node });
                self.sync_step(node, SyncEvent::Tick);
            }
            Event::Wake { node } => self.wake(node),
            Event::Links => self.links(),
            Event::Crash { node, down_ms } => self.crash(node, down_ms),
            Event::LoseDisk(loss) => self.lose_disk(loss),
            Event::Restart { node } => self.restart(node),
            Event::Written { node, process } if self.nodes.get(node).is_some_and(|n| n.up && n.process == process) => {
                self.flush(node);
            }
            Event::Split { heal_ms } if !self.is_healed => {
                self.network.split();
                let notice = self.random.below(800);
                self.clock.after(notice, Event::Links);
                self.clock.after(heal_ms, Event::Heal);
            }
            Event::Heal => {
                self.network.heal();
                let notice = self.random.below(800);
                self.clock.after(notice, Event::Links);
            }
            _ => {}
        }
    }

    /// Serves the machines, unless an earlier wake-up has replaced this one.
    fn wake(&mut self, n: usize) {
        let now_ms = self.clock.now_ms();
        let Some(machines) = self.machines[n].as_ref().filter(|it| it.wake_ms == Some(now_ms)) else {
            return;
        };
        let is_due = |wake_ms: Option<u64>| wake_ms.is_some_and(|at_ms| at_ms <= now_ms);
        let (sync, gossip) = (is_due(machines.sync.wake_ms()), is_due(machines.gossip.wake_ms()));
        let compares = is_due(machines.takeover.wake_ms());
        if is_due(machines.pool_report.wake_ms()) {
            self.pool_changed(n);
        }
        if compares {
            self.takeover_step(n, |it, host| it.wake(host.node().core.as_ref(), now_ms));
        }
        self.rebuild(n);
        if gossip {
            self.gossip_step(n, GossipEvent::Wake);
        }
        if sync {
            self.sync_step(n, SyncEvent::Wake);
            self.serve(n);
        }
        self.with_machines(n, |machines, _| machines.wake_ms = None);
    }

    /// Steps a core and applies its outputs.
    pub(crate) fn feed(&mut self, n: usize, input: Input) {
        let (now, is_work) = (self.now(n), matches!(input, Input::Work { .. }));
        let Some(node) = self.nodes.get_mut(n).filter(|node| node.up) else {
            return;
        };
        let outputs = node.core.step(now, input);
        let further = self.old_timer_inputs(&outputs).filter(|_| is_work);
        self.takeover_step(n, |it, host| it.pass(outputs, host.node().core.as_ref()));
        further.into_iter().flatten().for_each(|input| self.feed(n, input));
    }

    pub(crate) fn now(&self, n: usize) -> Now {
        Now {
            monotonic_ms: self.clock.now_ms(),
            unix_ms: self.unix_ms(n),
        }
    }

    pub(crate) fn unix_ms(&self, n: usize) -> u64 {
        let identity = self.nodes.get(n).map_or(0, |node| node.identity);
        let skew = self.plan.skews_ms.get(identity).copied().unwrap_or_default();
        let now_ms = self.clock.now_ms();
        let jump = self
            .plan
            .clock_jump
            .as_ref()
            .filter(|jump| jump.during.contains(&now_ms));
        (BEGINNING_UNIX_MS + now_ms).saturating_add_signed(skew + jump.map_or(0, |jump| jump.offset_ms))
    }

    /// The latest time that any wall clock has shown so far.
    pub(crate) fn latest_unix_ms(&self) -> u64 {
        let now_ms = self.clock.now_ms();
        let jump = self.plan.clock_jump.as_ref().filter(|jump| jump.during.start <= now_ms);
        let jumped_ms = jump.map_or(0, |jump| {
            now_ms.min(jump.during.end).saturating_add_signed(jump.offset_ms)
        });
        let skew = self.plan.skews_ms.iter().copied().max().unwrap_or_default();
        (BEGINNING_UNIX_MS + now_ms.max(jumped_ms)).saturating_add_signed(skew)
    }
}

fn new_node(identity: usize, plan: &Plan, random: &mut Random, options: &Options, genesis: B256) -> Option<Node> {
    let hash = options.crypto.suite.hash_fn();
    let key = options.crypto.keys.get(identity)?.clone();
    let settings = Settings {
        steps: plan.steps,
        ..Settings::default()
    };
    let core = plan.protocol.create(key.clone(), hash, genesis, settings);
    let core = crate::planted::plant(options.planted, core, key, hash, genesis);
    let mut node = Node::new(identity, core, hash);
    node.log.forgets_locks = (options.planted == Some(PlantedBug::LockNotPersisted)).then(|| plan.protocol.kind());
    match plan.faults.get(identity) {
        Some(NodeFault::Liar(kind)) => {
            node.faulty = true;
            node.liar = kind.liar(random, plan);
        }
        Some(NodeFault::Forgetful) => node.forgetful = true,
        _ => {}
    }
    node.is_rejoining = plan.begins;
    if !plan.begins {
        node.log.begin();
    }
    Some(node)
}

/// Each peer can reach the first twin, the second, or both.
fn hide_twins(network: &mut Network, random: &mut Random, identities: usize, first: usize, second: usize) {
    for peer in (0..identities).filter(|peer| *peer != first) {
        match random.below(3) {
            0 => network.hide(peer, first),
            1 => network.hide(peer, second),
            _ => {}
        }
    }
}
