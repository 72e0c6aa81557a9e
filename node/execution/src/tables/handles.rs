//! *Handles* are the table objects of one transaction, which contracts call at temporary addresses ([`handle_address`]).
//!
//! They exist only in memory and are not part of the state. As in FISCO, a static call can change them, and a revert
//! does not undo such changes.

use std::sync::Arc;

use althing_types::Address;
use althing_types::genesis::{handle_address, handle_number};

use super::condition::Condition;
use super::row::Fields;
use super::schema::Schema;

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
        self.all.push(handle);
        handle_address(self.all.len() as u64)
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
    handle_number(address)?.checked_sub(1)?.try_into().ok()
}
