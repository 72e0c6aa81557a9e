//! The time that messages spend on the lines between sites. Each instance has one line, which all its connections share.

use althing_types::Lane;

use std::collections::VecDeque;

use crate::random::Random;

/// A message up to this size fits between the packets of a large transfer, unless that is on its own connection.
const SMALL_BYTES: usize = 1_500;
/// A queue is full when a message would wait this long for its turn.
const QUEUE_MS_MAX: u64 = 30_000;

/// The bandwidth and the delay of a node's line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line {
    /// In each direction.
    pub bytes_per_ms: u64,
    pub delay_ms: u64,
}

impl Line {
    pub const FAST: Self = Self::of(1_000, 0);

    pub const fn of(mbit_per_second: u64, delay_ms: u64) -> Self {
        Self {
            bytes_per_ms: mbit_per_second * 125,
            delay_ms,
        }
    }

    pub(crate) fn slow(random: &mut Random) -> Self {
        Self::of(2 << random.below(6), random.below(100))
    }
}

#[derive(Clone, Copy, Debug)]
struct Transfer {
    start_ms: u64,
    end_ms: u64,
    bytes: u64,
}

impl Transfer {
    fn done(&self, now_ms: u64) -> u64 {
        if now_ms >= self.end_ms {
            return self.bytes;
        }
        self.bytes * now_ms.saturating_sub(self.start_ms) / (self.end_ms - self.start_ms).max(1)
    }
}

/// One direction of one connection.
#[derive(Clone, Debug, Default)]
struct Link {
    free_ms: u64,
    /// When the last message that keeps its order arrives.
    arrives_ms: u64,
    transfers: VecDeque<Transfer>,
    /// The bytes of earlier transfers.
    done: u64,
}

#[derive(Clone, Debug)]
struct Site {
    line: Line,
    /// By lane: when the line has sent, and received, all that is under way.
    sent_ms: [u64; 2],
    received_ms: [u64; 2],
    /// By receiver and lane.
    links: Vec<[Link; 2]>,
}

/// Every index must be that of an instance.
#[derive(Debug)]
pub(crate) struct Lines(Vec<Site>);

impl Lines {
    pub(crate) fn new(lines: Vec<Line>) -> Self {
        let site = |line: &Line| Site {
            line: *line,
            sent_ms: [0; 2],
            received_ms: [0; 2],
            links: vec![Default::default(); lines.len()],
        };
        Self(lines.iter().map(site).collect())
    }

    pub(crate) fn set(&mut self, instance: usize, line: Line) {
        self.0[instance].line = line;
    }

    /// Makes all lines fast and free. Messages under way arrive as planned.
    pub(crate) fn heal(&mut self) {
        for site in &mut self.0 {
            site.line = Line::FAST;
            site.sent_ms = [0; 2];
            site.received_ms = [0; 2];
            for link in site.links.iter_mut().flatten() {
                link.free_ms = 0;
                link.arrives_ms = 0;
            }
        }
    }

    /// The milliseconds until the last byte has arrived; `None` if the queue is full.
    pub(crate) fn carry(&mut self, now_ms: u64, from: usize, to: usize, lane: Lane, bytes: usize) -> Option<u64> {
        let lane = lane as usize;
        let start_ms = self.0[from].links[to][lane].free_ms.max(now_ms);
        if start_ms > now_ms + QUEUE_MS_MAX {
            return None;
        }
        let mut end_ms = start_ms;
        if bytes > SMALL_BYTES {
            let mut occupy = |free_ms: &mut u64, line: Line| {
                *free_ms = now_ms.max(*free_ms) + bytes as u64 / line.bytes_per_ms;
                end_ms = end_ms.max(*free_ms);
            };
            let sender = &mut self.0[from];
            occupy(&mut sender.sent_ms[lane], sender.line);
            let receiver = &mut self.0[to];
            occupy(&mut receiver.received_ms[lane], receiver.line);
        }
        let link = &mut self.0[from].links[to][lane];
        while let Some(over) = link.transfers.pop_front_if(|it| it.end_ms <= now_ms) {
            link.done += over.bytes;
        }
        link.free_ms = end_ms;
        link.transfers.push_back(Transfer {
            start_ms,
            end_ms,
            bytes: bytes as u64,
        });
        Some(end_ms - now_ms + self.0[from].line.delay_ms + self.0[to].line.delay_ms)
    }

    /// Prolongs a delay so that the message overtakes no earlier one that was passed here.
    pub(crate) fn in_order(&mut self, now_ms: u64, from: usize, to: usize, lane: Lane, delay_ms: u64) -> u64 {
        let link = &mut self.0[from].links[to][lane as usize];
        link.arrives_ms = link.arrives_ms.max(now_ms + delay_ms);
        link.arrives_ms - now_ms
    }

    /// The bytes of the bulk lane that have arrived so far, and those that have not.
    pub(crate) fn progress(&self, now_ms: u64, from: usize, to: usize) -> (u64, u64) {
        let link = &self.0[from].links[to][Lane::Bulk as usize];
        let done: u64 = link.transfers.iter().map(|it| it.done(now_ms)).sum();
        let all: u64 = link.transfers.iter().map(|it| it.bytes).sum();
        (link.done + done, all - done)
    }
}
