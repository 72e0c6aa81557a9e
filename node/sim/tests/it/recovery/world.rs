//! The recovery model: nodes with their cores, vote logs and chains, and its event loop.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{B256, Bytes};
use althing_consensus::pbft::Phase;
use althing_consensus::{
    Adoption, BuiltBlock, Consensus, Domains, Head, Input, Limits, Now, Outcome, Output, Protocol, Record,
    RecoveredHeight, RecoveryFacts, Settings, Slot, Start, Timer, WorkReason,
};
use althing_replication::sync::{BlockSync, SyncEvent, TICK_MS};
use althing_sim::Crypto;
use althing_sim::block::Block;
use althing_sim::random::Random;
use althing_types::{CommitCertificate, GroupId, NodeId, Recovery, SealerSet};

use super::sync::Refusal;

pub(super) const LIMITS: Limits = Limits { block_bytes: 4_096 };
pub(super) const GENESIS: B256 = B256::repeat_byte(9);
/// The transaction that stands for the recovery in a block.
pub(super) const RECOVERS: u64 = 1 << 40;
pub(super) const UNIX_MS: u64 = 1_800_000_000_000;
/// The limit on simulated time.
pub(super) const END_MS: u64 = 600_000;

#[derive(Clone)]
pub(super) struct StoredBlock {
    pub(super) block: Block,
    pub(super) hash: B256,
    pub(super) certificate: CommitCertificate,
}

pub(super) struct Peer {
    pub(super) core: Box<dyn Consensus>,
    /// `None` while it is down.
    pub(super) sync: Option<BlockSync>,
    /// The time of the next [`Event::WakeSync`].
    pub(super) wake_ms: Option<u64>,
    pub(super) up: bool,
    pub(super) life: u64,
    pub(super) log: Vec<Record>,
    pub(super) chain: Vec<StoredBlock>,
    /// Whether its folder holds the recovery.
    pub(super) holds: bool,
    /// Whether it has adopted the recovery.
    pub(super) adopted: bool,
    pub(super) domains: Domains,
    pub(super) timers: BTreeMap<Timer, u64>,
    pub(super) halted: bool,
}

pub(super) enum Event {
    Packet {
        from: usize,
        to: usize,
        bytes: Bytes,
    },
    Wake {
        node: usize,
        life: u64,
        timer: Timer,
        setting: u64,
    },
    SyncPacket {
        from: usize,
        to: usize,
        bytes: Bytes,
    },
    Sync {
        node: usize,
        event: SyncEvent,
    },
    WakeSync {
        node: usize,
    },
    Tick {
        node: usize,
    },
    Install {
        node: usize,
    },
    Return {
        node: usize,
    },
    Restart {
        node: usize,
    },
}

pub(super) struct World {
    pub(super) protocol: &'static dyn Protocol,
    pub(super) crypto: Crypto,
    pub(super) random: Random,
    pub(super) now_ms: u64,
    pub(super) queue: BTreeMap<(u64, u64), Event>,
    pub(super) count: u64,
    pub(super) peers: Vec<Peer>,
    pub(super) ids: Vec<NodeId>,
    pub(super) recovery: Option<Recovery>,
    /// The messages signed by each node, by domain and round.
    pub(super) signed: BTreeMap<(usize, Option<B256>, Slot, Phase), String>,
    pub(super) sync_delay_ms: u64,
    /// The reasons for which each node has refused blocks.
    pub(super) refusals: BTreeSet<(usize, Refusal)>,
    /// A planted bug: blocks are imported in spite of this verdict of the rules of recovery.
    pub(super) overlooked: Option<Refusal>,
}

pub(super) fn carries(block: &Block) -> bool {
    block.transactions.first() == Some(&RECOVERS)
}

/// Keeps one transaction waiting at every height.
pub(super) fn reasons(height: u64) -> [Input; 3] {
    let waiting = |height: u64, on| Input::Work {
        reason: WorkReason::Waiting(B256::with_last_byte(u8::try_from(height % 256).unwrap())),
        on,
    };
    let pool = Input::Work {
        reason: WorkReason::Pool,
        on: true,
    };
    [waiting(height.wrapping_sub(1), false), waiting(height, true), pool]
}

impl World {
    pub(super) fn new(seed: u64, protocol: &'static dyn Protocol) -> Self {
        let mut random = Random::new(seed);
        let crypto = Crypto::toy();
        let count = usize::try_from(random.between(4, 7)).unwrap();
        let ids: Vec<NodeId> = crypto
            .keys
            .iter()
            .take(count)
            .map(|key| NodeId::new(key.public_key()))
            .collect();
        let hash = crypto.suite.hash_fn();
        let peers = crypto.keys.iter().take(count).map(|key| Peer {
            core: protocol.create(key.clone(), hash, GENESIS, Settings::default()),
            sync: None,
            wake_ms: None,
            up: false,
            life: 0,
            log: vec![Record::Abstain { through: 0 }],
            chain: vec![],
            holds: false,
            adopted: false,
            domains: GENESIS.into(),
            timers: BTreeMap::new(),
            halted: false,
        });
        let peers = peers.collect();
        let mut world = Self {
            protocol,
            crypto,
            sync_delay_ms: random.between(1, 80),
            random,
            now_ms: 0,
            queue: BTreeMap::new(),
            count: 0,
            peers,
            ids,
            recovery: None,
            signed: BTreeMap::new(),
            refusals: BTreeSet::new(),
            overlooked: None,
        };
        for node in 0..count {
            world.start(node);
            world.after(TICK_MS, Event::Tick { node });
        }
        world
    }

    pub(super) fn after(&mut self, ms: u64, event: Event) {
        self.count += 1;
        self.queue.insert((self.now_ms + ms, self.count), event);
    }

    pub(super) fn now(&self) -> Now {
        Now {
            monotonic_ms: self.now_ms,
            unix_ms: UNIX_MS + self.now_ms,
        }
    }

    pub(super) fn others_up(&self, node: usize) -> Vec<usize> {
        (0..self.peers.len())
            .filter(|other| *other != node && self.peers[*other].up)
            .collect()
    }

    pub(super) fn old_sealers(&self) -> SealerSet {
        SealerSet::new(self.ids.clone())
    }

    pub(super) fn head(&self, node: usize) -> Head {
        let head = self.peers[node].chain.last().map(|stored| Head {
            height: stored.block.height,
            hash: stored.hash,
            unix_ms: stored.block.unix_ms,
        });
        head.unwrap_or_else(|| Block::genesis().head(self.crypto.suite.hash_fn()))
    }

    /// The sealers of the block after `chain`, unless that block itself carries a recovery.
    pub(super) fn sealers_after(&self, chain: &[StoredBlock]) -> SealerSet {
        match &self.recovery {
            Some(recovery) if chain.iter().any(|stored| carries(&stored.block)) => recovery.sealers.clone(),
            _ => self.old_sealers(),
        }
    }

    pub(super) fn digest(&self) -> Option<B256> {
        Some(self.recovery.as_ref()?.digest(self.crypto.suite.hash_fn()))
    }

    /// The height that a node decides under the recovery, if it is the next one.
    pub(super) fn recovers(&self, node: usize) -> Option<RecoveredHeight> {
        let recovery = self.recovery.as_ref().filter(|_| self.peers[node].adopted)?;
        let digest = self.digest()?;
        let height = recovery.recovered_height();
        (self.head(node).height == recovery.height).then_some(RecoveredHeight { height, digest })
    }

    /// The recovery under which the newest block was decided, if the chain has one.
    pub(super) fn recovered_head(&self, node: usize) -> Option<RecoveredHeight> {
        let carrier = self.peers[node].chain.iter().find(|stored| carries(&stored.block))?;
        Some(RecoveredHeight {
            height: carrier.block.height,
            digest: self.digest()?,
        })
    }

    /// Starts a process, which connects to all that run.
    pub(super) fn start(&mut self, node: usize) {
        let peer = &mut self.peers[node];
        peer.up = true;
        peer.sync = Some(BlockSync::new(self.ids[node], self.protocol.fault_model()));
        self.start_core(node);
        for other in self.others_up(node) {
            self.sync_step(
                node,
                SyncEvent::Peer {
                    id: self.ids[other],
                    up: true,
                },
            );
            self.tell_of(node, other, true);
        }
    }

    /// Tells another node that this one has come or gone.
    fn tell_of(&mut self, node: usize, other: usize, up: bool) {
        let id = self.ids[node];
        self.feed(other, Input::Peer { id, up });
        self.sync_step(other, SyncEvent::Peer { id, up });
    }

    fn start_core(&mut self, node: usize) {
        let head = self.head(node);
        let log = self.peers[node].log.clone();
        self.peers[node].adopted = Record::recovery(&log, head.height + 1).is_some();
        let recovers = self.recovers(node);
        let sealers = match (&recovers, &self.recovery) {
            (Some(_), Some(recovery)) => recovery.sealers.clone(),
            _ => self.sealers_after(&self.peers[node].chain),
        };
        let recovered = recovers.or_else(|| self.recovered_head(node));
        let peer = &mut self.peers[node];
        peer.life += 1;
        peer.timers.clear();
        peer.domains = Domains::new(GENESIS, recovered);
        let start = Start {
            head,
            head_view: self.peers[node].chain.last().map_or(0, |it| it.certificate.view),
            sealers,
            log,
            abstain_through: None,
            recovered,
        };
        self.feed(node, Input::Start(start));
        for other in self.others_up(node) {
            let id = self.ids[other];
            self.feed(node, Input::Peer { id, up: true });
        }
        self.work(node);
    }

    pub(super) fn work(&mut self, node: usize) {
        for reason in reasons(self.head(node).height) {
            self.feed(node, reason);
        }
    }

    pub(super) fn kill(&mut self, node: usize) {
        self.peers[node].up = false;
        self.peers[node].sync = None;
        for other in self.others_up(node) {
            self.tell_of(node, other, false);
        }
    }

    pub(super) fn feed(&mut self, node: usize, input: Input) {
        let mut inputs = vec![input];
        while !inputs.is_empty() {
            let (now, input) = (self.now(), inputs.remove(0));
            let peer = &mut self.peers[node];
            if !peer.up || peer.halted {
                return;
            }
            for output in peer.core.step(now, input) {
                inputs.extend(self.apply_output(node, output));
            }
        }
    }

    pub(super) fn apply_output(&mut self, node: usize, output: Output) -> Vec<Input> {
        match output {
            Output::Persist { id, record, .. } => {
                self.peers[node].log.push(self.protocol.decode_record(&record).unwrap());
                return vec![Input::Persisted(id)];
            }
            Output::Send { to, message, .. } => self.send(node, to, &message),
            Output::Timer { timer, after_ms } => {
                let peer = &mut self.peers[node];
                let setting = peer.timers.get(&timer).map_or(0, |setting| setting + 1);
                peer.timers.insert(timer, setting);
                let life = peer.life;
                self.after(
                    after_ms,
                    Event::Wake {
                        node,
                        life,
                        timer,
                        setting,
                    },
                );
            }
            Output::Cancel { timer } => {
                if let Some(setting) = self.peers[node].timers.get_mut(&timer) {
                    *setting += 1;
                }
            }
            Output::Build { slot, parent, .. } => return vec![self.build(node, slot, parent)],
            Output::Execute { candidate, .. } => {
                let block = Block::decode(&candidate.bytes).unwrap();
                let outcome = if carries(&block) == self.recovers(node).is_some() {
                    Outcome::Valid {
                        next_sealers: self.next_sealers(node, &block),
                    }
                } else {
                    Outcome::Invalid {
                        reason: "of the other side of the recovery".to_owned(),
                    }
                };
                let hash = candidate.hash;
                return vec![Input::Executed { hash, outcome }];
            }
            Output::Commit {
                hash,
                candidate,
                certificate,
            } => {
                let block = Block::decode(&candidate.bytes).unwrap();
                let height = block.height;
                self.peers[node].chain.push(StoredBlock {
                    block,
                    hash,
                    certificate,
                });
                let event = SyncEvent::Committed;
                self.after(0, Event::Sync { node, event });
                return reasons(height).into();
            }
            Output::Fetch { .. } => {
                let event = SyncEvent::Fetch;
                self.after(0, Event::Sync { node, event });
            }
            Output::Halt { .. } => self.peers[node].halted = true,
            _ => {}
        }
        vec![]
    }

    pub(super) fn next_sealers(&self, node: usize, block: &Block) -> SealerSet {
        match &self.recovery {
            Some(recovery) if carries(block) => recovery.sealers.clone(),
            _ => self.sealers_after(&self.peers[node].chain),
        }
    }

    pub(super) fn build(&mut self, node: usize, slot: Slot, parent: Head) -> Input {
        let recovers = self.recovers(node).is_some();
        let block = Block {
            height: slot.height,
            parent: parent.hash,
            unix_ms: (UNIX_MS + self.now_ms).max(parent.unix_ms + 1),
            proposer: u8::try_from(node).unwrap(),
            salt: self.random.below(1 << 30),
            corrupt: false,
            transactions: if recovers { vec![RECOVERS] } else { vec![slot.height] },
        };
        let candidate = block.candidate(self.crypto.suite.hash_fn());
        let next_sealers = self.next_sealers(node, &block);
        let built = Some(BuiltBlock {
            candidate,
            next_sealers,
        });
        Input::Built { slot, built }
    }

    /// The input of the node's rules. A document is valid here if it names the node's newest block.
    pub(super) fn facts(&self, node: usize) -> RecoveryFacts<'_> {
        let (head, installed) = (
            self.head(node),
            self.recovery.as_ref().filter(|_| self.peers[node].holds),
        );
        RecoveryFacts {
            head: head.height,
            installed,
            fault: installed
                .filter(|it| it.block != head.hash)
                .map(|_| "another block".to_owned()),
            adopted: self.recovers(node).map(|recovered| recovered.digest),
            hash: self.crypto.suite.hash_fn(),
        }
    }

    pub(super) fn adopt_if_due(&mut self, node: usize) {
        if self.peers[node].up && self.facts(node).adoption() == Adoption::Due {
            let recovery = self.recovery.clone().unwrap();
            self.peers[node].log.push(Record::Recovered(Box::new(recovery)));
            self.start_core(node);
        }
    }

    /// Signs a recovery from the newest block of the first of its sealers.
    pub(super) fn sign_recovery(&mut self, sealers: &[usize]) {
        let head = self.head(sealers[0]);
        self.recovery = Some(Recovery {
            genesis: GENESIS,
            group: GroupId::try_from(1).unwrap(),
            height: head.height,
            block: head.hash,
            replaces: None,
            tickets: vec![],
            earlier: vec![],
            sealers: SealerSet::new(sealers.iter().map(|node| self.ids[*node]).collect()),
            signatures: vec![],
        });
    }

    pub(super) fn handle(&mut self) {
        let ((at, _), event) = self.queue.pop_first().unwrap();
        self.now_ms = at;
        match event {
            Event::Packet { from, to, bytes } => self.arrive(from, to, &bytes),
            Event::Wake {
                node,
                life,
                timer,
                setting,
            } => {
                let peer = &self.peers[node];
                if peer.life == life && peer.timers.get(&timer) == Some(&setting) {
                    self.feed(node, Input::Wake(timer));
                }
            }
            Event::SyncPacket { from, to, bytes } => self.sync_message(from, to, &bytes),
            Event::Sync { node, event } => self.sync_step(node, event),
            Event::WakeSync { node } => self.wake_sync(node),
            Event::Tick { node } => {
                self.after(TICK_MS, Event::Tick { node });
                self.sync_step(node, SyncEvent::Tick);
            }
            Event::Install { node } => {
                self.peers[node].holds = true;
                self.adopt_if_due(node);
            }
            Event::Return { node } => {
                self.start(node);
                self.adopt_if_due(node);
            }
            Event::Restart { node } => {
                self.kill(node);
                self.start(node);
                self.adopt_if_due(node);
            }
        }
    }

    pub(super) fn run_until(&mut self, mut done: impl FnMut(&Self) -> bool) -> bool {
        while !done(self) {
            if self.now_ms > END_MS {
                return false;
            }
            self.handle();
        }
        true
    }

    pub(super) fn run_for(&mut self, ms: u64) {
        let end = self.now_ms + ms;
        self.run_until(|world| world.now_ms >= end);
    }
}
