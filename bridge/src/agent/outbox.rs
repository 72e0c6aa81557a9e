//! Manages the agent's pending transactions on one chain: their nonces, gas prices and replacements (spec/bridge.md 4).
//!
//! Server errors are not interpreted, because they differ between implementations. A nonce counts as used once the
//! account's transaction count has passed it, whichever transaction used it. A transaction left over from before a
//! restart is therefore either included or outbid, like any other pending transaction of the agent.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, Bytes, U256};

use crate::abi::Call;
use crate::key::{Fees, Unsigned};

/// The maximum number of pending transactions on a chain that charges for gas. Ethereum's transaction pools guarantee
/// an account this many slots; a group allows more.
const WINDOW: usize = 16;
pub(super) const FREE_WINDOW: usize = 64;
/// The highest gas price that a replacement transaction offers, as a multiple of the current market price.
const PRICE_FACTOR_MAX: u128 = 4;
/// How many times a pending transaction is broadcast within the interval after which it is replaced
/// (`Timing::turn_ms`), in case a transaction pool has dropped it.
const SENDS_PER_TURN: u64 = 6;
const STUCK_TURNS: u64 = 3;
/// The gas limit of an empty transaction that only uses up a nonce. Some chains charge more than the usual 21,000.
const EMPTY_GAS: u64 = 100_000;
/// The approximate gas needed to deliver a transfer, used to detect that the bridge agent's balance is too low.
const USUAL_GAS: u64 = 300_000;

/// The action that a transaction performs: publishing a signature, delivering a transfer or pausing the bridge. The hash is
/// the id of the transfer or the digest of the pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Publish(B256),
    Deliver(B256),
    Pause(B256),
}

/// The record of the failed attempts at one action.
#[derive(Clone, Debug, Default)]
pub(super) struct Failure {
    /// The time of the last failure, in milliseconds.
    pub at_ms: u64,
    /// The reason for the last failure, if a simulation gave one.
    pub reason: Option<String>,
    /// The number of transactions that were included without performing the action.
    pub paid: u32,
}

/// A contract call that the bridge agent wants to simulate and send, with the actions that it performs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Job {
    pub purposes: Vec<Purpose>,
    pub call: Call,
}

#[derive(Debug)]
struct Flight {
    purposes: Vec<Purpose>,
    transaction: Unsigned,
    begun_ms: u64,
    priced_ms: u64,
    sent_ms: u64,
    /// The error from the last broadcast of this transaction, if too few endpoints accepted it.
    refusal: Option<String>,
}

/// The bridge agent's pending transactions on one chain, with the account state needed to number and price new ones.
#[derive(Debug)]
pub(super) struct Outbox {
    chain_id: u64,
    account: Address,
    /// The chain's current gas prices.
    pub market: Fees,
    /// The nonce of the bridge agent's account in the newest block.
    nonce: u64,
    balance: U256,
    flights: BTreeMap<u64, Flight>,
    /// The cost, in wei, of the last transaction that the account could not afford. Reset when its nonce or balance
    /// changes.
    unpaid: U256,
}

fn cost(gas: u64, fees: Fees) -> U256 {
    U256::from(gas) * U256::from(fees.max)
}

impl Outbox {
    pub(super) fn new(chain_id: u64, account: Address) -> Self {
        Self {
            chain_id,
            account,
            market: Fees::default(),
            nonce: 0,
            balance: U256::ZERO,
            flights: BTreeMap::new(),
            unpaid: U256::ZERO,
        }
    }

    /// Updates the account's nonce and balance. Removes the pending transactions whose nonces are now used, and returns
    /// the actions that they were sent for.
    pub(super) fn advance(&mut self, nonce: u64, balance: U256) -> Vec<Purpose> {
        if (self.nonce, self.balance) != (nonce, balance) {
            self.unpaid = U256::ZERO;
        }
        self.nonce = nonce;
        self.balance = balance;
        let waiting = self.flights.split_off(&nonce);
        let done = std::mem::replace(&mut self.flights, waiting);
        // After a restore from a backup the nonce can fall by thousands. Such a gap is not worth filling.
        self.flights.retain(|at, _| at - nonce < FREE_WINDOW as u64);
        done.into_values().flat_map(|flight| flight.purposes).collect()
    }

    pub(super) fn carried(&self) -> BTreeSet<Purpose> {
        self.flights.values().flat_map(|it| &it.purposes).copied().collect()
    }

    /// Returns whether the chain charges for gas.
    pub(super) const fn costs_gas(&self) -> bool {
        self.market.max > 0
    }

    /// Returns how many more transactions can be submitted before the limit on pending transactions is reached.
    pub(super) fn room(&self) -> usize {
        let window = if self.costs_gas() { WINDOW } else { FREE_WINDOW };
        window.saturating_sub(self.flights.len())
    }

    /// Returns the balance in wei that the account needs for a typical delivery or for the last transaction that it
    /// could not afford. Returns `None` if it has enough.
    pub(super) fn lacks(&self) -> Option<U256> {
        Some(cost(USUAL_GAS, self.market).max(self.unpaid)).filter(|needed| *needed > self.balance)
    }

    /// Returns the nonce and last broadcast error of the first pending transaction, if it has been pending for at least
    /// `STUCK_TURNS` times `turn_ms`.
    pub(super) fn stuck(&self, now_ms: u64, turn_ms: u64) -> Option<(u64, Option<&str>)> {
        let (nonce, flight) = self.flights.first_key_value()?;
        let is_stuck = now_ms.saturating_sub(flight.begun_ms) >= turn_ms.saturating_mul(STUCK_TURNS);
        is_stuck.then_some((*nonce, flight.refusal.as_deref()))
    }

    fn vacant(&self) -> u64 {
        (self.nonce..u64::MAX)
            .find(|at| !self.flights.contains_key(at))
            .unwrap_or(u64::MAX)
    }

    /// Creates a transaction for `job` with the lowest unused nonce, and records it as pending. Returns `None` if the
    /// balance cannot cover it in addition to the other pending transactions.
    pub(super) fn submit(&mut self, job: Job, gas: u64, now_ms: u64) -> Option<Unsigned> {
        let waiting = self
            .flights
            .values()
            .map(|it| cost(it.transaction.gas, it.transaction.fees));
        let own = cost(gas, self.market);
        if waiting.fold(own, U256::saturating_add) > self.balance {
            self.unpaid = own;
            return None;
        }
        let transaction = Unsigned {
            chain_id: self.chain_id,
            nonce: self.vacant(),
            gas,
            fees: self.market,
            to: job.call.to.into(),
            data: job.call.data,
        };
        let flight = Flight {
            purposes: job.purposes,
            transaction: transaction.clone(),
            begun_ms: now_ms,
            priced_ms: now_ms,
            sent_ms: now_ms,
            refusal: None,
        };
        self.flights.insert(transaction.nonce, flight);
        Some(transaction)
    }

    pub(super) fn note_answer(&mut self, nonce: u64, refusal: Option<String>) {
        if let Some(flight) = self.flights.get_mut(&nonce) {
            flight.refusal = refusal;
        }
    }

    /// Returns the transactions to broadcast again, in nonce order, and raises the price of those pending for
    /// `turn_ms`. A transaction whose actions are no longer `wanted` is replaced by an empty one, because its nonce
    /// must still be used.
    pub(super) fn due(&mut self, wanted: &BTreeSet<Purpose>, now_ms: u64, turn_ms: u64) -> Vec<Unsigned> {
        let mut due = BTreeMap::new();
        let mut last_overdue = None;
        for (&nonce, flight) in &mut self.flights {
            let transaction = &mut flight.transaction;
            let is_wanted = flight.purposes.iter().any(|it| wanted.contains(it));
            if now_ms.saturating_sub(flight.priced_ms) >= turn_ms {
                flight.priced_ms = now_ms;
                last_overdue = Some(nonce);
                if !is_wanted {
                    transaction.to = self.account.into();
                    transaction.data = Bytes::new();
                    transaction.gas = EMPTY_GAS;
                    flight.purposes.clear();
                }
                let fees = raised(transaction.fees, self.market);
                if cost(transaction.gas, fees) <= self.balance {
                    transaction.fees = fees;
                }
            } else if !is_wanted || now_ms.saturating_sub(flight.sent_ms) < turn_ms / SENDS_PER_TURN {
                continue;
            }
            flight.sent_ms = now_ms;
            due.insert(nonce, transaction.clone());
        }
        // A reorganisation can free nonces below a transaction, which then waits at any price.
        while last_overdue > Some(self.vacant()) {
            let call = Call {
                to: self.account,
                data: Bytes::new(),
            };
            let purposes = Vec::new();
            let Some(empty) = self.submit(Job { purposes, call }, EMPTY_GAS, now_ms) else {
                break;
            };
            due.insert(empty.nonce, empty);
        }
        due.into_values().collect()
    }
}

/// Returns the gas prices for a replacement transaction: a quarter above `old`, and at least `market`. Transaction
/// pools require both prices to rise by a tenth. Returns `old` if the result would exceed `PRICE_FACTOR_MAX` times the
/// market price.
fn raised(old: Fees, market: Fees) -> Fees {
    let raise = |old: u128, present: u128| old.saturating_add(old / 4 + 1).max(present);
    let max = raise(old.max, market.max);
    if max > market.max.saturating_mul(PRICE_FACTOR_MAX) {
        return old;
    }
    let tip = market.tip.map(|tip| raise(old.tip.unwrap_or(old.max), tip).min(max));
    Fees { max, tip }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TURN_MS: u64 = 100;

    proptest! {
        #[test]
        fn replacements_are_accepted_by_pools_and_bounded(prices in prop::collection::vec(1..1_000_000_u128, 1..30)) {
            let market = |price| Fees { max: price, tip: Some(price / 3) };
            let mut outbox = Outbox::new(1, Address::ZERO);
            let purpose = Purpose::Deliver(B256::ZERO);
            outbox.advance(7, U256::MAX);
            outbox.market = market(prices[0]);
            let call = Call { to: Address::ZERO, data: [1].into() };
            let mut last = outbox.submit(Job { purposes: vec![purpose], call }, 1, 0).unwrap();
            for (turn, price) in (1..).zip(prices) {
                outbox.market = market(price);
                let next = outbox.due(&[purpose].into(), turn * TURN_MS, TURN_MS).remove(0);
                prop_assert!(next.nonce == 7 && next.data == last.data && next.fees.max >= price);
                let old = last.fees;
                let new = next.fees;
                let is_raised = new.max * 10 >= old.max * 11 && new.tip.unwrap() * 10 >= old.tip.unwrap() * 11;
                prop_assert!(new == old || is_raised && new.max <= 4 * price);
                last = next;
            }
        }
    }

    #[test]
    fn a_nonce_that_a_reorganisation_has_freed_is_filled() {
        let mut outbox = Outbox::new(1, Address::ZERO);
        outbox.advance(7, U256::ZERO);
        let call = Call {
            to: Address::ZERO,
            data: [1].into(),
        };
        let purposes = vec![Purpose::Deliver(B256::ZERO)];
        outbox.submit(Job { purposes, call }, 1, 0).unwrap();
        outbox.advance(5, U256::ZERO);
        let due = outbox.due(&BTreeSet::new(), TURN_MS, TURN_MS);
        let due: Vec<_> = due.iter().map(|it| (it.nonce, it.data.len())).collect();
        assert_eq!(due, [(5, 0), (6, 0), (7, 0)]);
    }
}
