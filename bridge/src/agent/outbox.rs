//! The agent's transactions on one chain: nonces, prices and replacements (spec/bridge.md 4).
//!
//! It reads no meaning into a server's errors, which differ everywhere. A nonce is done when the account's count has passed it, by
//! any transaction. One from before a restart is thus either included, or outbid like the agent's own.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, Bytes, U256};

use crate::abi::Call;
use crate::key::{Fees, Unsigned};

/// Ethereum's pools guarantee so many places to an account. A group has more.
const WINDOW: usize = 16;
const FREE_WINDOW: usize = 64;
/// A replacement offers at most this multiple of the present price.
const PRICE_FACTOR_MAX: u128 = 4;
/// Pools forget, so a transaction is sent again this often in a turn.
const SENDS_PER_TURN: u64 = 6;
const STUCK_TURNS: u64 = 3;
/// Some chains charge more than 21,000 for an empty transaction.
const EMPTY_GAS: u64 = 100_000;
/// About that of a delivery.
const USUAL_GAS: u64 = 300_000;

/// The effect that a transaction is sent for. The hash is a transfer's id or that of a Safe's transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    Publish(B256),
    Deliver(B256),
    Execute(B256),
}

/// A call that is to be simulated and sent.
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
    /// The last, of all endpoints.
    refusal: Option<String>,
}

#[derive(Debug)]
pub(super) struct Outbox {
    chain_id: u64,
    account: Address,
    /// The present prices.
    pub market: Fees,
    /// The account's nonce and balance in the newest block.
    nonce: u64,
    balance: U256,
    flights: BTreeMap<u64, Flight>,
    /// The cost of the last job that the balance could not pay.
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

    /// Takes the account's state, and returns the purposes of the nonces that are now used.
    pub(super) fn advance(&mut self, nonce: u64, balance: U256) -> Vec<Purpose> {
        if (self.nonce, self.balance) != (nonce, balance) {
            self.unpaid = U256::ZERO;
        }
        (self.nonce, self.balance) = (nonce, balance);
        let waiting = self.flights.split_off(&nonce);
        let done = std::mem::replace(&mut self.flights, waiting);
        // After a restore the count can fall by thousands, which are not worth filling.
        self.flights.retain(|at, _| at - nonce < FREE_WINDOW as u64);
        done.into_values().flat_map(|flight| flight.purposes).collect()
    }

    pub(super) fn carried(&self) -> BTreeSet<Purpose> {
        self.flights.values().flat_map(|it| &it.purposes).copied().collect()
    }

    /// The number of further transactions that may wait at once.
    pub(super) fn room(&self) -> usize {
        let window = if self.market.max == 0 { FREE_WINDOW } else { WINDOW };
        window.saturating_sub(self.flights.len())
    }

    /// The balance that a delivery needs, if the account has less.
    pub(super) fn lacks(&self) -> Option<U256> {
        Some(cost(USUAL_GAS, self.market).max(self.unpaid)).filter(|needed| *needed > self.balance)
    }

    /// The lowest nonce, and its last refusal, if it has waited too long.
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

    /// Gives a job the lowest unused nonce. None if the balance cannot pay for it beside those that wait.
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

    /// The transactions to send again, by nonce. One whose purposes are no longer `wanted` becomes empty, since its nonce must be used.
    pub(super) fn due(&mut self, wanted: &BTreeSet<Purpose>, now_ms: u64, turn_ms: u64) -> Vec<Unsigned> {
        let mut due = BTreeMap::new();
        let mut last_overdue = None;
        for (&nonce, flight) in &mut self.flights {
            let transaction = &mut flight.transaction;
            let is_wanted = flight.purposes.iter().any(|it| wanted.contains(it));
            if now_ms.saturating_sub(flight.priced_ms) >= turn_ms {
                (flight.priced_ms, last_overdue) = (now_ms, Some(nonce));
                if !is_wanted {
                    (transaction.to, transaction.data, transaction.gas) =
                        (self.account.into(), Bytes::new(), EMPTY_GAS);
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

/// Pools take a replacement only if both of its prices are a tenth higher.
fn raised(old: Fees, market: Fees) -> Fees {
    let raise = |old: u128, present: u128| old.saturating_add(old / 4 + 1).max(present);
    let max = raise(old.max, market.max);
    if max > market.max.saturating_mul(PRICE_FACTOR_MAX) {
        return old;
    }
    let tip = market.tip.map(|tip| raise(old.tip.unwrap_or(old.max), tip).min(max));
    Fees { max, tip }
}
