//! The plan of a run: all parameters drawn from the seed before it starts.

use std::ops::Range;

use althing_consensus::Protocol;
use althing_types::codec::BLOCK_CONTENT_BYTES_MAX;
use althing_types::genesis::ConsensusKind;
use althing_types::{FaultModel, NodeId, SealerSet, Steps};

use crate::block::Block;
use crate::byzantine::LiarKind;
use crate::counts::Counts;
use crate::lines::Line;
use crate::random::Random;
use crate::suite::{Crypto, IDENTITIES_MAX};
use crate::{Options, transaction};

/// One in this many transactions changes the members, while the plan has a further set.
const CHANGE_EVERY: u64 = 6;

/// The fault, if any, assigned to an identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeFault {
    /// It may crash, but keeps its disk.
    Honest,
    /// It loses its vote log once, and perhaps its ledger. It counts as a fault, as it is down until it may vote again.
    Forgetful,
    /// It is Byzantine.
    Liar(LiarKind),
}

/// The files that a node loses with its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LostFiles {
    VoteLog,
    Ledger,
    Both,
}

/// The loss of an honest node's disk. Unlike [`NodeFault::Forgetful`], it can strike any number of nodes, and one node repeatedly.
#[derive(Clone, Copy, Debug)]
pub struct DiskLoss {
    /// The earliest time of the loss. It is delayed until the group has a block.
    pub at_ms: u64,
    pub identity: usize,
    pub files: LostFiles,
    /// How long the node stays down afterwards.
    pub down_ms: u64,
}

/// A period in which all wall clocks are wrong by the same amount, as after a fault of a shared time service.
#[derive(Clone, Debug)]
pub struct ClockJump {
    /// The simulated milliseconds in which the clocks are wrong.
    pub during: Range<u64>,
    /// Positive if the clocks are ahead.
    pub offset_ms: i64,
}

/// The group and the faults of one run.
#[derive(Clone, Debug)]
pub struct Plan {
    pub protocol: &'static dyn Protocol,
    /// The schedule of Aura.
    pub steps: Option<Steps>,
    /// The nodeID of each identity, ascending.
    pub ids: Vec<NodeId>,
    /// Indexed by identity.
    pub faults: Vec<NodeFault>,
    /// The sets of sealers, in the order in which blocks with a membership change install them.
    pub sets: Vec<SealerSet>,
    /// Whether the nodes start with empty vote logs; otherwise their logs already allow voting.
    pub begins: bool,
    pub has_stores: bool,
    /// The probability, per mille, that a record or decision is followed by a crash within milliseconds.
    pub fragile: u64,
    /// The duration of the fault phase.
    pub chaos_ms: u64,
    /// Partitions as (start, duration), in milliseconds.
    pub splits: Vec<(u64, u64)>,
    /// Crashes as (time, identity, downtime).
    pub crashes: Vec<(u64, usize, u64)>,
    pub disk_losses: Vec<DiskLoss>,
    /// Whether a node with an empty ledger gets its first blocks without seeing who signed them, as it does from a snapshot.
    pub joins_from_snapshot: bool,
    pub clock_jump: Option<ClockJump>,
    /// The maximum duration of an occasional slow execution.
    pub slow_execution_ms: u64,
    /// An identity whose executor answers nothing, and the milliseconds in which it does not.
    pub stall: Option<(usize, Range<u64>)>,
    /// How far each identity's wall clock is off, in milliseconds.
    pub skews_ms: Vec<i64>,
    /// The line of each identity during the fault phase.
    pub lines: Vec<Line>,
    /// Pairs of identities that never reach each other.
    pub apart: Vec<(usize, usize)>,
    /// Whether clients send large transactions.
    pub has_documents: bool,
    /// The most transactions of a block, and their most bytes.
    pub block_transactions: usize,
    pub block_bytes: usize,
}

impl Plan {
    /// The plan of this seed, for 1 to 7 sealers. Most groups always have enough sealers to tolerate a fault.
    pub fn draw(random: &mut Random, crypto: &Crypto, protocol: &'static dyn Protocol) -> Self {
        let is_small = random.per_mille(300);
        let least = match protocol.fault_model() {
            _ if is_small => 1,
            FaultModel::Crash => 3,
            FaultModel::Byzantine => 4,
        };
        let most = if is_small { 4 } else { 7 };
        let sealing = least + random.index(most - least + 1);
        let observing = random.index(if is_small { 5 } else { 3 });
        let count = (sealing + observing).min(IDENTITIES_MAX).min(crypto.keys.len());
        let ids: Vec<NodeId> = crypto
            .keys
            .iter()
            .take(count)
            .map(|key| NodeId::new(key.public_key()))
            .collect();
        let members = draw_members(random, least, sealing, count);
        let mut faults = draw_faults(random, &members, count, protocol.fault_model());
        if !matches!(protocol.kind(), ConsensusKind::Pbft | ConsensusKind::Aura) {
            // The liars rewrite PBFT's messages.
            for fault in faults.iter_mut().filter(|fault| matches!(fault, NodeFault::Liar(_))) {
                *fault = NodeFault::Honest;
            }
        }
        let chaos_ms = random.between(8_000, 40_000);
        let set = |members: &[usize]| SealerSet::new(members.iter().filter_map(|n| ids.get(*n).copied()).collect());
        let (has_documents, has_slow_lines) = (random.per_mille(300), random.per_mille(300));
        let line = |random: &mut Random| {
            let is_slow = has_slow_lines && random.per_mille(400);
            if is_slow { Line::slow(random) } else { Line::FAST }
        };
        Self {
            lines: (0..count).map(|_| line(random)).collect(),
            apart: draw_apart(random, &members, &faults),
            has_documents,
            block_transactions: if has_documents { 16 } else { 3 },
            block_bytes: [1 << 20, 4 << 20, BLOCK_CONTENT_BYTES_MAX][random.index(3)],
            sets: members.iter().map(|members| set(members)).collect(),
            begins: random.per_mille(500),
            has_stores: false,
            fragile: if random.per_mille(600) {
                0
            } else {
                random.between(1, 15)
            },
            splits: draw_splits(random, chaos_ms),
            crashes: draw_crashes(random, chaos_ms, &faults),
            disk_losses: draw_disk_losses(random, chaos_ms, &faults),
            joins_from_snapshot: random.per_mille(500),
            clock_jump: random.per_mille(150).then(|| draw_clock_jump(random, chaos_ms)),
            slow_execution_ms: random.between(1, 4_000),
            skews_ms: (0..count).map(|_| random.below(4_000).cast_signed()).collect(),
            // In the other protocols the round timer replaces such a leader like a silent one.
            stall: (protocol.kind() == ConsensusKind::Raft && random.per_mille(500)).then(|| {
                let from_ms = random.below(chaos_ms);
                (random.index(count), from_ms..from_ms + random.between(5_000, 30_000))
            }),
            protocol,
            ids,
            faults,
            chaos_ms,
            steps: None,
        }
        .with_steps(random)
    }

    /// The plan of a [`crate::Scenario`].
    pub(crate) fn scripted(options: &Options, faults: &[NodeFault], sealers: usize, apart: &[(usize, usize)]) -> Self {
        let keys = options.crypto.keys.iter().take(faults.len());
        let ids: Vec<NodeId> = keys.map(|key| NodeId::new(key.public_key())).collect();
        Self {
            protocol: options.protocol,
            steps: None,
            sets: vec![SealerSet::new(ids[..sealers].to_vec())],
            faults: faults.to_vec(),
            begins: false,
            has_stores: false,
            fragile: 0,
            chaos_ms: 0,
            splits: Vec::new(),
            crashes: Vec::new(),
            disk_losses: Vec::new(),
            joins_from_snapshot: false,
            clock_jump: None,
            slow_execution_ms: 1,
            stall: None,
            skews_ms: vec![0; ids.len()],
            lines: vec![Line::FAST; ids.len()],
            apart: apart.to_vec(),
            has_documents: true,
            block_transactions: 16,
            block_bytes: 4 << 20,
            ids,
        }
    }

    /// Makes every identity honest, and offsets this one's wall clock.
    pub fn with_clock_off(mut self, identity: usize, ms: i64) -> Self {
        self.faults.fill(NodeFault::Honest);
        self.disk_losses.clear();
        self.clock_jump = None;
        if let Some(skew) = self.skews_ms.get_mut(identity) {
            *skew = ms;
        }
        self
    }

    /// The sealers of an epoch.
    pub fn sealers(&self, epoch: usize) -> SealerSet {
        let none = || SealerSet::new(Vec::new());
        self.sets.get(epoch).cloned().unwrap_or_else(none)
    }

    /// The epoch that follows a block of this one: the next, if the block holds a transaction that changes the members.
    pub fn epoch_after(&self, epoch: usize, block: &Block) -> usize {
        let changes = block
            .transactions
            .iter()
            .any(|it| transaction::slot(*it) % CHANGE_EVERY == 2);
        (epoch + usize::from(changes)).min(self.sets.len().saturating_sub(1))
    }

    /// The identity of a nodeID.
    pub fn identity(&self, id: &NodeId) -> Option<usize> {
        self.ids.iter().position(|known| known == id)
    }

    /// Adds the faults that this plan contains to `counts`.
    pub fn count(&self, counts: &mut Counts) {
        counts.slow_lines += self.lines.iter().filter(|line| **line != Line::FAST).count() as u64;
        counts.clock_jumps += u64::from(self.clock_jump.is_some());
        counts.sole_founders += u64::from(self.sealers(0).len() == 1);
        counts.hidden_observers += u64::from(!self.apart.is_empty());
        for what in &self.faults {
            let NodeFault::Liar(kind) = what else { continue };
            counts.liars += 1;
            let of_kind = match kind {
                LiarKind::Silent => &mut counts.silent,
                LiarKind::Equivocator => &mut counts.equivocators,
                LiarKind::Twins => &mut counts.twins,
                LiarKind::Forger => &mut counts.forgers,
                LiarKind::Usurper => &mut counts.usurpers,
                LiarKind::Amnesiac => &mut counts.amnesiacs,
                LiarKind::LyingSync => &mut counts.lying_sync,
                LiarKind::Withholder => &mut counts.withholders,
                LiarKind::BadBlocks => &mut counts.bad_blocks,
                LiarKind::BodySwapper => &mut counts.body_swappers,
            };
            *of_kind += 1;
        }
    }

    /// Whether this identity is not Byzantine.
    pub fn is_honest(&self, identity: usize) -> bool {
        !matches!(self.faults.get(identity), Some(NodeFault::Liar(_)) | None)
    }
}

/// Membership changes by one at a time, between `least` and 7 sealers.
fn draw_members(random: &mut Random, least: usize, sealing: usize, count: usize) -> Vec<Vec<usize>> {
    let mut order: Vec<usize> = (0..count).collect();
    for n in (1..count).rev() {
        order.swap(n, random.index(n + 1));
    }
    let mut members: Vec<usize> = order.into_iter().take(sealing).collect();
    let mut sets = vec![members.clone()];
    for _ in 0..random.index(if least == 1 { 7 } else { 4 }) {
        let outside: Vec<usize> = (0..count).filter(|n| !members.contains(n)).collect();
        let grow = members.len() < 7 && !outside.is_empty() && (members.len() <= least || random.per_mille(500));
        if grow {
            members.extend(outside.get(random.index(outside.len())));
        } else if members.len() > least {
            members.swap_remove(random.index(members.len()));
        }
        sets.push(members.clone());
    }
    sets
}

/// Up to f faults in every set that will seal.
fn draw_faults(random: &mut Random, members: &[Vec<usize>], count: usize, model: FaultModel) -> Vec<NodeFault> {
    let mut faults = vec![NodeFault::Honest; count];
    let few_enough = |faults: &[NodeFault]| {
        members.iter().all(|set| {
            let faulty = set
                .iter()
                .filter(|n| faults.get(**n) != Some(&NodeFault::Honest))
                .count();
            faulty <= model.faults_tolerated(set.len())
        })
    };
    for _ in 0..random.index(6) {
        let chosen = random.index(count);
        let mut with = faults.clone();
        let fault = if model == FaultModel::Crash || random.per_mille(200) {
            NodeFault::Forgetful
        } else {
            NodeFault::Liar(LiarKind::draw(random))
        };
        if let Some(slot) = with.get_mut(chosen) {
            *slot = fault;
        }
        if few_enough(&with) {
            faults = with;
        }
    }
    faults
}

/// Sometimes an identity that never seals reaches one honest sealer only.
fn draw_apart(random: &mut Random, members: &[Vec<usize>], faults: &[NodeFault]) -> Vec<(usize, usize)> {
    let all = || 0..faults.len();
    let observer = all().find(|n| members.iter().all(|set| !set.contains(n)));
    let uplink = all().find(|n| faults[*n] == NodeFault::Honest && members.iter().all(|set| set.contains(n)));
    match observer.zip(uplink).filter(|_| random.per_mille(500)) {
        Some((observer, uplink)) => all().filter(|n| *n != uplink).map(|n| (observer, n)).collect(),
        None => Vec::new(),
    }
}

/// Draws lost disks for three runs in ten: either a few at different times, or most of them at once, as when a site is lost.
fn draw_disk_losses(random: &mut Random, chaos_ms: u64, faults: &[NodeFault]) -> Vec<DiskLoss> {
    let mut victims = Vec::new();
    match random.below(10) {
        0 => {
            let at_ms = random.below(chaos_ms);
            let at_site = (0..faults.len()).filter(|_| random.per_mille(750));
            victims.extend(at_site.map(|identity| (at_ms, identity)));
        }
        1 | 2 => {
            for _ in 0..random.between(1, 4) {
                victims.push((random.below(chaos_ms), random.index(faults.len())));
            }
        }
        _ => {}
    }
    victims.retain(|(_, identity)| !matches!(faults[*identity], NodeFault::Liar(_)));
    let losses = victims.into_iter().map(|(at_ms, identity)| DiskLoss {
        at_ms,
        identity,
        files: match random.below(6) {
            0 => LostFiles::VoteLog,
            1 => LostFiles::Ledger,
            _ => LostFiles::Both,
        },
        down_ms: random.between(1, 5_000),
    });
    losses.collect()
}

/// Draws a jump of a minute or of 30 days, forward or back, which is corrected within the fault phase.
fn draw_clock_jump(random: &mut Random, chaos_ms: u64) -> ClockJump {
    const MONTH_MS: i64 = 30 * 86_400_000;
    let from_ms = random.below(chaos_ms);
    ClockJump {
        during: from_ms..chaos_ms.min(from_ms + random.between(500, 15_000)),
        offset_ms: [60_000, -60_000, MONTH_MS, MONTH_MS, -MONTH_MS][random.index(5)],
    }
}

fn draw_splits(random: &mut Random, chaos_ms: u64) -> Vec<(u64, u64)> {
    (0..random.below(5))
        .map(|_| (random.below(chaos_ms), random.between(200, 12_000)))
        .collect()
}

fn draw_crashes(random: &mut Random, chaos_ms: u64, faults: &[NodeFault]) -> Vec<(u64, usize, u64)> {
    let mut crashes = Vec::new();
    let heavy = random.per_mille(300);
    for _ in 0..random.below(if heavy { 25 } else { 6 }) {
        crashes.push((
            random.below(chaos_ms),
            random.index(faults.len()),
            random.between(1, 5_000),
        ));
    }
    for (identity, what) in faults.iter().enumerate() {
        if *what == NodeFault::Forgetful {
            crashes.push((random.below(chaos_ms), identity, random.between(1, 5_000)));
        }
    }
    // Sometimes all nodes crash at once, as in a power failure.
    if random.per_mille(150) {
        let at = random.below(chaos_ms);
        crashes.extend((0..faults.len()).map(|identity| (at, identity, random.between(1, 2_000))));
    }
    crashes.sort_unstable();
    crashes
}
