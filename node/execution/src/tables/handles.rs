//! *Handles* are the table objects of one transaction, which contracts call at temporary addresses from 0x10001 up.
//!
//! They exist only in memory and are not part of the state. As in FISCO, a static call can change them, and a revert
//! does not undo such changes.

use std::sync::Arc;

use althing_types::Address;

use super::condition::Condition;
use super::row::Fields;
use super::schema::Schema;

const FIRST: u64 = 0x1_0001;

/// A FISCO table object that contracts call at a temporary address. Cloning is cheap, so a call can hold its arguments
/// while it changes the state.
#[derive(Clone, Debug)]
pub(crate) enum Handle {
    Table(Arc<Schema>),
    KvTable(Arc<Schema>),
    Entry(Arc<Fields>),
    Entries(Arc<[Fields]>),
    Condition(Arc<Condition>),
}

/// The table objects that the current transaction has created, in address order.
#[derive(Debug, Default)]
pub(crate) struct Handles {
    all: Vec<Handle>,
}

impl Handles {
    pub(crate) fn add(&mut self, handle: Handle) -> Address {
        let number = FIRST + self.all.len() as u64;
        self.all.push(handle);
        Address::left_padding_from(&number.to_be_bytes())
    }

    /// Returns the table object at `address`, or `None` if this transaction has none there, in which case the address
    /// is an ordinary account.
    pub(crate) fn get(&self, address: &Address) -> Option<&Handle> {
        self.all.get(index(address)?)
    }

    pub(crate) fn get_mut(&mut self, address: &Address) -> Option<&mut Handle> {
        self.all.get_mut(index(address)?)
    }
}

fn index(address: &Address) -> Option<usize> {
    let number = address.as_slice().strip_prefix(&[0; 12])?.try_into().ok()?;
    u64::from_be_bytes(number).checked_sub(FIRST)?.try_into().ok()
}
