//! Validates the result of a speculatively executed transaction against the block's current state.

use althing_types::{Account, Address, U256};

use crate::executed::Executed;
use crate::state::StateCache;

/// A state value that a transaction read during speculative execution.
#[derive(Clone, Copy)]
pub(super) struct Seen<T> {
    pub(super) value: T,
    /// Whether the value is a prediction of what an earlier transaction will write, rather than read from the block's
    /// state.
    is_assumed: bool,
}

impl<T: PartialEq> Seen<T> {
    pub(super) const fn found(value: T) -> Self {
        let is_assumed = false;
        Self { value, is_assumed }
    }

    pub(super) const fn assumed(value: T) -> Self {
        let is_assumed = true;
        Self { value, is_assumed }
    }

    /// Returns whether the value is still current. `cached` is `None` if the block has not accessed it. It then still
    /// has the parent's value, so the read is valid unless it was a prediction.
    fn is_current(&self, cached: Option<T>) -> bool {
        cached.map_or(!self.is_assumed, |current| current == self.value)
    }
}

/// All accounts and slots that one speculatively executed transaction has read.
#[derive(Default)]
pub(super) struct Reads {
    pub(super) accounts: Vec<(Address, Seen<Option<Account>>)>,
    pub(super) slots: Vec<((Address, U256), Seen<U256>)>,
}

/// The reads and the result of a speculatively executed transaction.
pub(crate) struct Speculation {
    pub(super) reads: Reads,
    pub(super) executed: Executed,
}

impl Speculation {
    /// Returns the result if everything that the transaction read is still current, in which case serial execution would
    /// give the same. The reads are then cached, as if the transaction had run on `cache`.
    pub(crate) fn validate(self, cache: &mut StateCache<'_>) -> Option<Executed> {
        let Reads { accounts, slots } = self.reads;
        let are_accounts_current = accounts
            .iter()
            .all(|(address, seen)| seen.is_current(cache.cached_account(address)));
        if !are_accounts_current || !slots.iter().all(|(key, seen)| seen.is_current(cache.cached_slot(key))) {
            return None;
        }
        for (address, seen) in accounts {
            cache.remember_account(address, seen.value);
        }
        for (key, seen) in slots {
            cache.remember_slot(key, seen.value);
        }
        Some(self.executed)
    }
}
