//! The simulated network: packet loss, delay, duplication, reordering and partitions.

use crate::counts::Counts;
use crate::random::Random;

/// Delays and fault rates of all links.
#[derive(Clone, Debug)]
pub(crate) struct LinkQuality {
    /// Usual delay, in milliseconds.
    pub(crate) delay_ms: u64,
    /// The loss rate, per mille.
    pub(crate) dropped: u64,
    /// The duplication rate, per mille.
    pub(crate) duplicated: u64,
    /// The rate of very late, and therefore reordered, packets, per mille.
    pub(crate) late: u64,
    /// The maximum extra delay of a late packet.
    pub(crate) late_ms: u64,
}

impl LinkQuality {
    /// A healthy network.
    pub(crate) const fn reliable() -> Self {
        Self {
            delay_ms: 5,
            dropped: 0,
            duplicated: 0,
            late: 0,
            late_ms: 0,
        }
    }

    /// Draws random delays and fault rates.
    pub(crate) fn lossy(random: &mut Random) -> Self {
        let worst = |random: &mut Random, most| if random.per_mille(400) { 0 } else { random.below(most) };
        Self {
            delay_ms: random.between(1, 40),
            dropped: worst(random, 150),
            duplicated: worst(random, 100),
            late: worst(random, 150),
            late_ms: random.between(50, 6_000),
        }
    }
}

/// The links between instances.
#[derive(Debug)]
pub(crate) struct Network {
    pub(crate) quality: LinkQuality,
    /// `blocked[from][to]`: a temporary partition.
    blocked: Vec<Vec<bool>>,
    /// `hidden[a][b]`: a permanent one, between a twin and the peers of the other twin.
    hidden: Vec<Vec<bool>>,
    /// When the last packet of each link arrives.
    last_ms: Vec<Vec<u64>>,
    /// Counters of the faults applied to packets.
    pub(crate) counts: Counts,
    random: Random,
}

impl Network {
    pub(crate) fn new(instances: usize, quality: LinkQuality, random: Random) -> Self {
        let open = vec![vec![false; instances]; instances];
        Self {
            quality,
            blocked: open.clone(),
            hidden: open,
            last_ms: vec![vec![0; instances]; instances],
            counts: Counts::default(),
            random,
        }
    }

    /// The delays after which copies of a packet arrive; none when it is lost.
    pub(crate) fn send(&mut self, now_ms: u64, from: usize, to: usize) -> Vec<u64> {
        if !self.reaches(from, to) {
            self.counts.cut_off += u64::from(is_set(&self.blocked, from, to));
            return Vec::new();
        }
        if self.random.per_mille(self.quality.dropped) {
            self.counts.dropped += 1;
            return Vec::new();
        }
        let twice = self.random.per_mille(self.quality.duplicated);
        self.counts.duplicated += u64::from(twice);
        let delays: Vec<u64> = (0..=u64::from(twice)).map(|_| self.delay()).collect();
        let arrives_ms = now_ms + delays.first().copied().unwrap_or_default();
        if let Some(last_ms) = self.last_ms.get_mut(from).and_then(|row| row.get_mut(to)) {
            self.counts.reordered += u64::from(arrives_ms < *last_ms);
            *last_ms = arrives_ms.max(*last_ms);
        }
        delays
    }

    /// The delay of a packet on a connection; `None` if there is no connection, or the packet `may_drop` and its queue was full.
    pub(crate) fn send_on_connection(&mut self, from: usize, to: usize, may_drop: bool) -> Option<u64> {
        let is_dropped = may_drop && self.random.per_mille(self.quality.dropped);
        self.counts.dropped += u64::from(is_dropped);
        let arrives = self.connected(from, to) && !is_dropped;
        arrives.then(|| 1 + self.random.below(2 * self.quality.delay_ms))
    }

    fn delay(&mut self) -> u64 {
        let usual = 1 + self.random.below(2 * self.quality.delay_ms);
        if self.random.per_mille(self.quality.late) {
            self.counts.late += 1;
            usual + self.random.below(self.quality.late_ms)
        } else {
            usual
        }
    }

    /// Whether packets get from one to the other at all.
    pub(crate) fn reaches(&self, from: usize, to: usize) -> bool {
        !is_set(&self.blocked, from, to) && !is_set(&self.hidden, from, to)
    }

    /// Whether packets get through both ways.
    pub(crate) fn connected(&self, a: usize, b: usize) -> bool {
        self.reaches(a, b) && self.reaches(b, a)
    }

    /// Splits the network: in two, asymmetrically, or around a bridge that both sides reach.
    pub(crate) fn split(&mut self) {
        self.counts.splits += 1;
        let count = self.blocked.len();
        let side = self.random.subset(count);
        let asymmetric = self.random.per_mille(250);
        let bridge = self.random.per_mille(250).then(|| self.random.index(count));
        for (from, row) in self.blocked.iter_mut().enumerate() {
            for (to, blocked) in row.iter_mut().enumerate() {
                let across = side.get(from) != side.get(to);
                let one_way = asymmetric && side.get(from) == Some(&true);
                *blocked = across && !one_way && bridge != Some(from) && bridge != Some(to);
            }
        }
    }

    /// Cuts one instance off from all others, until [`Self::heal`].
    pub(crate) fn isolate(&mut self, instance: usize) {
        self.blocked[instance].fill(true);
        self.blocked.iter_mut().for_each(|row| row[instance] = true);
    }

    /// Heals every split.
    pub(crate) fn heal(&mut self) {
        self.blocked.iter_mut().flatten().for_each(|blocked| *blocked = false);
    }

    /// Undoes every [`Self::hide`].
    pub(crate) fn reveal(&mut self) {
        self.hidden.iter_mut().flatten().for_each(|hidden| *hidden = false);
    }

    /// Disconnects two instances permanently.
    pub(crate) fn hide(&mut self, a: usize, b: usize) {
        for (from, to) in [(a, b), (b, a)] {
            if let Some(hidden) = self.hidden.get_mut(from).and_then(|row| row.get_mut(to)) {
                *hidden = true;
            }
        }
    }
}

fn is_set(matrix: &[Vec<bool>], from: usize, to: usize) -> bool {
    matrix
        .get(from)
        .and_then(|row| row.get(to))
        .copied()
        .unwrap_or_default()
}
