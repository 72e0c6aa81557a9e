//! Reduces execution's change set to the differences from the parent's state.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::{Address, ChangeSet, U256};

use super::state_at::StateAt;
use crate::error::StorageResultExt;
use crate::state::{AccountChange, Layer, SlotChange};
use crate::storage::Column;
use crate::{LedgerError, keys};

/// Compares `changes` with the parent state, and returns the values that really change, sorted by key and with their
/// old values. Deleting an account also clears its slots.
///
/// Fails if a slot is written for an account that does not exist.
pub(crate) fn net_changes(parent: &StateAt, changes: &ChangeSet) -> Result<Layer, LedgerError> {
    let mut layer = Layer {
        code: changes.code.clone(),
        ..Layer::default()
    };
    let mut slots = BTreeMap::new();
    for (address, new) in &changes.accounts {
        let old = parent.read_account(address)?;
        if old.is_some() && new.is_none() {
            let cleared = slots_of(parent, address)?.into_iter();
            slots.extend(cleared.map(|slot| ((*address, slot), U256::ZERO)));
        }
        if old != *new {
            layer.accounts.push(AccountChange {
                address: *address,
                old,
                new: *new,
            });
        }
    }
    slots.extend(
        changes
            .storage
            .iter()
            .filter(|((address, _), _)| changes.accounts.get(address) != Some(&None)),
    );
    let mut checked = None;
    for ((address, slot), new) in slots {
        if checked != Some(address)
            && !changes.accounts.contains_key(&address)
            && parent.read_account(&address)?.is_none()
        {
            return Err(LedgerError::StorageWithoutAccount(address));
        }
        checked = Some(address);
        let old = parent.read_slot(&address, &slot)?;
        if old != new {
            layer.slots.push(SlotChange {
                address,
                slot,
                old,
                new,
            });
        }
    }
    Ok(layer)
}

/// Returns every storage slot of the account that may be non-zero.
fn slots_of(state: &StateAt, address: &Address) -> Result<BTreeSet<U256>, LedgerError> {
    let mut slots = BTreeSet::new();
    for entry in state.engine().iterate(Column::Slots, address.as_slice()) {
        let (key, _) = entry.during("list an account's slots")?;
        match keys::parse_slot(&key) {
            Some((of, slot)) if of == *address => slots.insert(slot),
            Some(_) => break,
            None => return Err(LedgerError::corrupt("slot key", format!("{} bytes", key.len()))),
        };
    }
    let unwritten = state.unwritten().into_iter().flat_map(|layer| &layer.slots);
    slots.extend(unwritten.filter(|it| it.address == *address).map(|it| it.slot));
    Ok(slots)
}
