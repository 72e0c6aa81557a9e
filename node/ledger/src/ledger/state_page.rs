//! Lists the whole state at a height, page by page, for an export.

use althing_types::{Account, Address, Part, U256};

use super::Ledger;
use crate::error::StorageResultExt;
use crate::state::{chunk_entries, read_chunk};
use crate::storage::Column;
use crate::{LedgerError, keys, records};

/// An account or a storage slot with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateItem {
    Account(Address, Account),
    Slot(Address, U256, U256),
}

impl StateItem {
    /// Returns the cursor at which a page begins with this item.
    pub fn cursor(&self) -> Vec<u8> {
        match self {
            Self::Account(address, _) => address.to_vec(),
            Self::Slot(address, slot, _) => keys::slot(address, slot).to_vec(),
        }
    }
}

/// Some items of a state, and the cursor of the next page unless this is the last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatePage {
    pub items: Vec<StateItem>,
    pub next: Option<Vec<u8>>,
}

impl Ledger {
    /// Returns about `count` items of the state after block `height`. All accounts come first and then all slots, in order of
    /// their keys. `cursor` is from an earlier page; any other value, such as an empty one, selects the first page.
    ///
    /// # Errors
    ///
    /// Fails if the state is pruned or unreadable.
    pub fn state_page(&self, height: u64, cursor: &[u8], count: usize) -> Result<StatePage, LedgerError> {
        let (column, first) = match cursor.len() {
            keys::SLOT_BYTES => (Column::Slots, cursor),
            keys::ACCOUNT_BYTES => (Column::Accounts, cursor),
            _ => (Column::Accounts, &[0; keys::ACCOUNT_BYTES][..]),
        };
        self.state_at(height)?;
        // The latest keys only bound the page. Its items may be more or fewer.
        let mut end = None;
        for (index, entry) in self.storage().iterate(column, first).enumerate() {
            let (key, _) = entry.during("list the state")?;
            if index == count.max(1) {
                end = Some(key.into_vec());
                break;
            }
        }
        let chunk = read_chunk(self.storage(), height, first, end.as_deref())?;
        // Pruning may have removed the history meanwhile.
        self.inner.require(Part::State, height)?;
        let mut items = Vec::new();
        for (key, value) in chunk_entries(&chunk) {
            if let Some((address, slot)) = keys::parse_slot(key) {
                items.push(StateItem::Slot(
                    address,
                    slot,
                    records::decode_slot(&address, &slot, value)?,
                ));
            } else {
                let address =
                    Address::try_from(key).map_err(|error| LedgerError::corrupt("key of an account", error))?;
                items.extend(
                    records::decode_account(&address, value)?.map(|account| StateItem::Account(address, account)),
                );
            }
        }
        let first_slot = (column == Column::Accounts).then(|| vec![0; keys::SLOT_BYTES]);
        Ok(StatePage {
            items,
            next: end.or(first_slot),
        })
    }
}
