//! Measures how long each sealer keeps transactions waiting while it is the leader, and finds those that are much slower
//! than the others.
//!
//! A leader may use almost the whole round timeout without breaking any rule, so the consensus itself notices nothing.
//! The measurements only inform people. They are local, and no decision depends on them.

use std::collections::{BTreeMap, VecDeque};

use althing_consensus::Slot;
use althing_types::NodeId;
use althing_types::status::SlowSealer;

/// The number of turns that are kept for each sealer.
const TURNS_KEPT: usize = 9;
/// The number of turns that a sealer needs before it is compared with the others.
const TURNS_NEEDED: usize = 5;
/// The age at which a turn is forgotten, so that a warning ends in a group that has become idle.
const AGE_MS_MAX: u64 = 3_600_000;
/// A slow sealer takes at least this much longer than the others, and at least twice as long.
const EXCESS_MS_MIN: u64 = 500;

/// A leader's round in which a block has been due since `since_ms`.
#[derive(Clone, Copy, Debug)]
struct OpenTurn {
    slot: Slot,
    leader: NodeId,
    since_ms: u64,
}

#[derive(Clone, Copy, Debug)]
struct Turn {
    ended_ms: u64,
    duration_ms: u64,
}

/// The durations of the sealers' recent turns, as one node has seen them.
#[derive(Debug, Default)]
pub struct TurnTimes {
    open: Option<OpenTurn>,
    turns: BTreeMap<NodeId, VecDeque<Turn>>,
}

impl TurnTimes {
    /// Notes the present round and its leader. `is_block_due` says whether this node waits for a block. Call it after each
    /// step of the consensus, with the monotonic time in milliseconds.
    pub fn observe(&mut self, now_ms: u64, slot: Slot, leader: Option<NodeId>, is_block_due: bool) {
        // A node that has skipped heights was behind, which says nothing about the leader.
        if let Some(open) = self.open.take_if(|open| open.slot != slot || !is_block_due)
            && open.slot != slot
            && (open.slot.height..=open.slot.height + 1).contains(&slot.height)
        {
            self.turns
                .retain(|_, turns| turns.back().is_some_and(|it| it.is_recent(now_ms)));
            let turns = self.turns.entry(open.leader).or_default();
            if turns.len() == TURNS_KEPT {
                turns.pop_front();
            }
            turns.push_back(Turn {
                ended_ms: now_ms,
                duration_ms: now_ms - open.since_ms,
            });
        }
        if let Some(leader) = leader.filter(|_| is_block_due) {
            self.open.get_or_insert(OpenTurn {
                slot,
                leader,
                since_ms: now_ms,
            });
        }
    }

    /// Returns those of `sealers` whose turns are much slower than the others', in their order.
    pub fn slow(&self, now_ms: u64, sealers: &[NodeId]) -> Vec<SlowSealer> {
        let typical_ms = |sealer: &NodeId| {
            let recent = self.turns.get(sealer)?.iter().filter(|it| it.is_recent(now_ms));
            let durations: Vec<u64> = recent.map(|it| it.duration_ms).collect();
            (durations.len() >= TURNS_NEEDED).then(|| median(durations)).flatten()
        };
        let measured: Vec<(NodeId, u64)> = sealers.iter().filter_map(|it| Some((*it, typical_ms(it)?))).collect();
        let slow = measured.iter().filter_map(|&(sealer, turn_ms)| {
            let others = measured.iter().filter(|(other, _)| *other != sealer);
            let others_ms = median(others.map(|(_, turn_ms)| *turn_ms).collect())?;
            (turn_ms >= others_ms + others_ms.max(EXCESS_MS_MIN)).then_some(SlowSealer {
                sealer,
                turn_ms,
                others_ms,
            })
        });
        slow.collect()
    }
}

impl Turn {
    const fn is_recent(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.ended_ms) < AGE_MS_MAX
    }
}

/// Returns the middle value, or the lower of the two middle values.
fn median(mut values: Vec<u64>) -> Option<u64> {
    values.sort_unstable();
    values.get(values.len().checked_sub(1)? / 2).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEALERS: [NodeId; 4] = [
        NodeId::new([0; 64]),
        NodeId::new([1; 64]),
        NodeId::new([2; 64]),
        NodeId::new([3; 64]),
    ];

    /// Observes 40 heights. At each, the group is idle for the first time that `times_ms` returns, and waits for the second.
    fn observed(times_ms: impl Fn(u64) -> (u64, u64)) -> (TurnTimes, u64) {
        let mut times = TurnTimes::default();
        let mut now_ms = 0;
        for height in 0..40 {
            let slot = Slot { height, view: 0 };
            let leader = Some(SEALERS[height as usize % 4]);
            let (idle_ms, waiting_ms) = times_ms(height);
            times.observe(now_ms, slot, leader, false);
            times.observe(now_ms + idle_ms, slot, leader, true);
            now_ms += idle_ms + waiting_ms;
        }
        (times, now_ms)
    }

    #[test]
    fn slow_sealer_is_named_until_an_hour_has_passed() {
        let (times, now_ms) = observed(|height| (0, if height % 4 == 2 { 2_500 } else { 100 }));
        let expected = SlowSealer {
            sealer: SEALERS[2],
            turn_ms: 2_500,
            others_ms: 100,
        };
        assert_eq!(times.slow(now_ms, &SEALERS), [expected]);
        assert_eq!(times.slow(now_ms + AGE_MS_MAX, &SEALERS), []);
    }

    #[test]
    fn idle_time_single_delays_and_small_differences_name_nobody() {
        let harmless: [fn(u64) -> (u64, u64); 4] = [
            |height| (if height % 4 == 2 { 60_000 } else { 0 }, 100),
            |height| (0, if height == 38 { 60_000 } else { 100 }),
            |height| (0, if height % 4 == 2 { 400 } else { 10 }),
            |height| (0, if height % 4 == 2 { 2_900 } else { 1_500 }),
        ];
        for times_ms in harmless {
            let (times, now_ms) = observed(times_ms);
            assert_eq!(times.slow(now_ms, &SEALERS), []);
        }
    }
}
