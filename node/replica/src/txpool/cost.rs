//! Measures how much CPU time and block capacity a transaction uses, so that the scheduler can share both fairly among
//! clients.

use althing_execution::{BlockLimits, ExecutedBlock};
use althing_types::{Address, Block};

/// The capacity of a whole block, in the unit of `Cost::room`.
pub(super) const BLOCK: u64 = 1_000_000;

/// The resources that a transaction used: CPU time and block capacity. Both are tracked because a transaction can use
/// much of a block's capacity in very little time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cost {
    /// CPU time in microseconds, which determines when a client is throttled.
    pub(super) time: u64,
    /// The share of a block's capacity, in millionths. Clients that have used the least are scheduled first.
    pub(super) room: u64,
}

impl Cost {
    /// Computes a transaction's cost from its CPU `time` in microseconds, its metered `work` and its size. Reaching any
    /// one limit fills a block, so the capacity used is the largest fraction of any limit.
    pub fn new(time: u64, work: u64, bytes: usize, limits: &BlockLimits) -> Self {
        let parts = [
            (time, limits.execution_ms().saturating_mul(1000)),
            (work, limits.resources.block_work),
            (bytes as u64, limits.bytes),
            (1, limits.transactions.into()),
        ];
        let parts = parts.map(|(used, of)| used.saturating_mul(BLOCK) / of.max(1));
        let room = parts.into_iter().max().unwrap_or_default();
        Self { time, room }
    }
}

/// Returns the sender and cost of each transaction in a block whose execution took `seconds`. The time is divided among
/// the transactions in proportion to their metered work, and loaded code counts as work.
pub fn costs_of(
    block: &Block,
    senders: &[Address],
    executed: &ExecutedBlock,
    seconds: f64,
    limits: &BlockLimits,
) -> Vec<(Address, Cost)> {
    let work = executed
        .usage
        .iter()
        .map(|usage| limits.resources.work_of_code(usage.code_bytes).max(usage.work));
    let micros_of_work = seconds * 1e6 / work.clone().sum::<u64>().max(1) as f64;
    let costs = block.transactions.iter().zip(work).map(|(transaction, work)| {
        let time = (work as f64 * micros_of_work) as u64;
        Cost::new(time, work, transaction.raw().len(), limits)
    });
    senders.iter().copied().zip(costs).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn room_is_the_largest_part_of_any_limit() {
        let limits = BlockLimits {
            transactions: 1000,
            bytes: 4 << 20,
            gas: 300_000_000,
            timeout_ms: 3_000,
            heartbeat_ms: 0,
            snapshot_interval: 10_000,
            resources: althing_execution::ResourceLimits::for_timeout(3_000),
        };
        let room = |time, work, bytes| Cost::new(time, work, bytes, &limits).room;
        assert_eq!(room(10, 21_000, 100), BLOCK / 1000, "one of a thousand");
        assert_eq!(room(10, limits.resources.transaction_work, 100), BLOCK / 5);
        assert_eq!(room(10, 21_000, 1 << 20), BLOCK / 4);
        assert_eq!(room(375_000, 21_000, 100), BLOCK / 2);
    }
}
