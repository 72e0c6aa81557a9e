//! The handles of one transaction: contracts that exist only in memory, at the addresses from 0x10001 up.
//!
//! They are no state. A static call changes them, and a revert does not take them back, as in FISCO.

use std::sync::Arc;

use althing_types::Address;

use super::condition::Condition;
use super::row::Fields;
use super::schema::Schema;

const FIRST: u64 = 0x1_0001;

/// Cloning shares, so that a call can keep its arguments while it uses the state.
#[derive(Clone, Debug)]
pub(crate) enum Handle {
    Table(Arc<Schema>),
    KvTable(Arc<Schema>),
    Entry(Arc<Fields>),
    Entries(Arc<[Fields]>),
    Condition(Arc<Condition>),
}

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

    /// None for an address that this transaction has not been given: that is an ordinary account.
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
