//! Records which chunks of a genesis snapshot a state has.
//!
//! The account [`LOADER`] records the progress. Its slot 0 has the numbers of loaded and of all chunks, and slot `1 + n / 256`
//! has one bit for each loaded chunk `n`. Its last slot has the sum of the balances that are loaded. The slots from 2^255
//! on record the ids of the snapshot's sources.

use alloy_primitives::address;
use althing_types::{Address, StateError, StateReader, U256};

/// The address to which the chunks of a genesis snapshot are sent.
pub const LOADER: Address = address!("0000000000000000000000000000000000001101");
pub(super) const PROGRESS_SLOT: U256 = U256::ZERO;
pub(super) const COINS_SLOT: U256 = U256::MAX;

/// How much of a genesis snapshot a state has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    pub loaded: u64,
    /// The number of chunks in the snapshot, or 0 until one is loaded.
    pub count: u64,
}

impl Progress {
    /// Reads the progress from the state of a group whose genesis names a snapshot.
    pub fn of(state: &dyn StateReader) -> Result<Self, StateError> {
        state.storage(&LOADER, &PROGRESS_SLOT).map(Self::from_word)
    }

    pub const fn is_complete(&self) -> bool {
        self.count > 0 && self.loaded == self.count
    }

    pub(super) const fn from_word(word: U256) -> Self {
        let [loaded, count, ..] = *word.as_limbs();
        Self { loaded, count }
    }
}

impl std::fmt::Display for Progress {
    /// Explains why a group with this progress does not serve its users.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.count {
            0 => write!(
                f,
                "the group waits for the snapshot that its genesis names; load it with `althing state load`"
            ),
            count => write!(
                f,
                "the group is loading the snapshot that its genesis names, and has {} of {count} chunks",
                self.loaded
            ),
        }
    }
}

/// Returns the slot of [`LOADER`] and the bit in it that mark the chunk at `index` as loaded.
pub(super) fn mark(index: u64) -> (U256, U256) {
    (U256::from(1 + index / 256), U256::ONE << (index % 256))
}

/// Returns the first `limit` of `indexes` whose chunks `state` lacks.
pub fn missing_chunks(
    state: &dyn StateReader,
    indexes: impl Iterator<Item = u64>,
    limit: usize,
) -> Result<Vec<u64>, StateError> {
    let mut missing = Vec::new();
    let mut known = (U256::ZERO, U256::ZERO);
    for index in indexes {
        let (slot, bit) = mark(index);
        if known.0 != slot {
            known = (slot, state.storage(&LOADER, &slot)?);
        }
        missing.extend((known.1 & bit).is_zero().then_some(index));
        if missing.len() == limit {
            break;
        }
    }
    Ok(missing)
}
