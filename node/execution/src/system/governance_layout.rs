//! Stores the encoded governance state in the storage of contract 0x1100: one slot for its length, and then 32 bytes
//! per slot.

use alloy_primitives::keccak256;
use althing_governance::{Governance, GovernanceLimits};
use althing_types::{Address, B256, ChangeSet, StateError, StateReader, U256};

use super::addresses::GOVERNANCE;

/// The slot that holds the length of the encoded governance state. The data starts at the hash of this slot number, as
/// for Solidity's `bytes`.
const LENGTH: U256 = U256::ZERO;

/// A stored governance state that cannot be decoded, with the reason.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the stored governance state is malformed: {0}")]
pub struct MalformedGovernance(String);

/// The reason why the governance state could not be loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GovernanceStateError {
    /// The state could not be read.
    #[error(transparent)]
    Read(#[from] StateError),
    /// The slots were read, but hold no governance state.
    #[error(transparent)]
    Malformed(#[from] MalformedGovernance),
}

/// Returns the slot that holds 32-byte word number `index` of the encoded governance state.
fn slot(index: usize) -> U256 {
    U256::from_be_bytes(keccak256(B256::ZERO).0).wrapping_add(U256::from(index))
}

/// Divides the encoded governance state into pairs of slot and value, starting with its length.
pub(super) fn words(bytes: &[u8]) -> Vec<(U256, U256)> {
    let word = |chunk: &[u8]| {
        let mut word = [0; 32];
        word.iter_mut().zip(chunk).for_each(|(to, from)| *to = *from);
        U256::from_be_bytes(word)
    };
    let chunks = bytes.chunks(32).enumerate();
    let mut words = vec![(LENGTH, U256::from(bytes.len()))];
    words.extend(chunks.map(|(index, chunk)| (slot(index), word(chunk))));
    words
}

/// Reads the governance state slot by slot through `read`, and decodes it. Returns `None` if none is stored.
pub(super) fn load<E: From<MalformedGovernance>>(
    mut read: impl FnMut(U256) -> Result<U256, E>,
) -> Result<Option<Governance>, E> {
    let length = read(LENGTH)?;
    if length.is_zero() {
        return Ok(None);
    }
    let length = usize::try_from(length)
        .ok()
        .filter(|length| *length <= GovernanceLimits::BYTES);
    let length = length.ok_or_else(|| MalformedGovernance("its length is impossible".to_owned()))?;
    let mut bytes = Vec::with_capacity(length.next_multiple_of(32));
    for index in 0..length.div_ceil(32) {
        bytes.extend_from_slice(&read(slot(index))?.to_be_bytes::<32>());
    }
    bytes.truncate(length);
    let found = Governance::decode(&bytes).map_err(|error| MalformedGovernance(error.to_string()))?;
    Ok(Some(found))
}

/// Loads the group's governance state from `state`. Returns `None` if none is stored.
///
/// # Errors
///
/// Fails if the state is unreadable or corrupt.
pub fn governance(state: &dyn StateReader) -> Result<Option<Governance>, GovernanceStateError> {
    governance_from_slots(|address, slot| state.storage(address, slot))
}

/// Reads the governance state through a function that returns an account's storage slot.
///
/// # Errors
/// Fails if a read fails, or the stored value is malformed.
pub fn governance_from_slots(
    read: impl Fn(&Address, &U256) -> Result<U256, StateError>,
) -> Result<Option<Governance>, GovernanceStateError> {
    load(|slot| Ok(read(&GOVERNANCE, &slot)?))
}

/// Returns the governance state after a block's `changes` are applied to `state`, or `None` if they do not affect it.
///
/// # Errors
///
/// Fails if the state is unreadable or corrupt.
pub fn changed_governance(
    state: &dyn StateReader,
    changes: &ChangeSet,
) -> Result<Option<Governance>, GovernanceStateError> {
    let first = (GOVERNANCE, U256::ZERO);
    let is_of_it = |key: &(Address, U256)| key.0 == GOVERNANCE;
    if !changes
        .storage
        .range(first..)
        .next()
        .is_some_and(|(key, _)| is_of_it(key))
    {
        return Ok(None);
    }
    load(|slot| match changes.storage.get(&(GOVERNANCE, slot)) {
        Some(value) => Ok(*value),
        None => Ok(state.storage(&GOVERNANCE, &slot)?),
    })
}
