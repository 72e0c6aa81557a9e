//! The cost of a transaction to other clients.

use althing_execution::{Executed, Limits};
use althing_types::{Address, Block};

/// Both figures are microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cost {
    /// Processor time. Others wait that long, so it decides when a client rests.
    pub(super) time: u64,
    /// Its part of a block, as a part of the block's time. Others lack that room, so it decides the order of turns.
    pub(super) room: u64,
}

impl Cost {
    /// Of a transaction that took so many microseconds, gas and bytes. Any limit ends a block, so the largest part counts: `INVALID` uses
    /// all its gas in no time.
    fn new(time: u64, gas: u64, bytes: usize, limits: &Limits) -> Self {
        let block_time = u128::from(limits.timeout_ms) * 1000 / 4;
        let part = |used: u64, of: u64| block_time * u128::from(used) / u128::from(of.max(1));
        let room = part(gas, limits.gas_together())
            .max(part(bytes as u64, limits.bytes))
            .max(part(1, limits.transactions.into()));
        Self {
            time,
            room: u64::try_from(room).unwrap_or(u64::MAX).max(time),
        }
    }

    /// Of a transaction that took so many microseconds and is in no block.
    pub const fn of_time(time: u64) -> Self {
        Self { time, room: time }
    }
}

/// The cost of each transaction of a block whose execution took `seconds`, with its sender. That time is divided by gas.
pub fn costs_of(
    block: &Block,
    senders: &[Address],
    executed: &Executed,
    seconds: f64,
    limits: &Limits,
) -> Vec<(Address, Cost)> {
    let micros_of_gas = seconds * 1e6 / executed.gas_used.max(1) as f64;
    let costs = block
        .transactions
        .iter()
        .zip(&executed.receipts)
        .map(|(transaction, receipt)| {
            let time = (receipt.gas_used as f64 * micros_of_gas) as u64;
            Cost::new(time, receipt.gas_used, transaction.raw().len(), limits)
        });
    senders.iter().copied().zip(costs).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn room_is_the_largest_part_of_any_limit() {
        let limits = Limits {
            transactions: 1000,
            bytes: 4 << 20,
            gas: 300_000_000,
            timeout_ms: 3_000,
        };
        let room = |time, gas, bytes| Cost::new(time, gas, bytes, &limits).room;
        assert_eq!(room(10, 21_000, 100), 750, "one of a thousand");
        assert_eq!(room(10, limits.gas_of_one(), 100), 150_000);
        assert_eq!(room(10, 21_000, 1 << 20), 187_500);
        assert_eq!(room(9_000, 21_000, 100), 9_000);
    }
}
