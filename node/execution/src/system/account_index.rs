//! Mirrors the operators (accounts that may deploy), frozen accounts and permissions into individual storage slots, so
//! that a sender can be checked without decoding the whole governance state.

use std::collections::BTreeSet;

use althing_governance::Governance;
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_types::{Address, U256};

use super::access_table::Table;
use super::addresses::CHAIN_GOVERNANCE;
use super::budget::ContractError;
use super::permits::VotedPermits;
use super::storage::{Storage, StorageReader, StorageWriter, slot_of};

/// The slot with the number of frozen accounts. While it is zero, a check reads nothing else.
const FROZEN_COUNT: U256 = U256::ZERO;

/// The operator accounts (permitted deployers), frozen accounts and permissions before a governance call, kept to find
/// out what the call changed.
pub(super) struct AccountSnapshot {
    operators: BTreeSet<Address>,
    frozen: BTreeSet<Address>,
    permits: VotedPermits,
}

impl AccountSnapshot {
    pub(super) fn of(governance: &Governance) -> Self {
        Self {
            operators: governance.operators().keys().copied().collect(),
            frozen: governance.frozen().clone(),
            permits: VotedPermits::of(governance),
        }
    }

    /// Updates the per-account storage slots that permission checks read, with the differences between this earlier
    /// copy and `governance`.
    pub(super) fn write_changes(
        &self,
        storage: &mut Storage<'_, '_>,
        governance: &Governance,
    ) -> Result<(), ContractError> {
        let now = Self::of(governance);
        for account in now.operators.symmetric_difference(&self.operators) {
            write_operator(storage, *account, now.operators.contains(account))?;
        }
        self.permits.write_changes(storage, &now.permits)?;
        if now.frozen == self.frozen {
            return Ok(());
        }
        for account in now.frozen.symmetric_difference(&self.frozen) {
            let is_frozen = now.frozen.contains(account);
            storage.write(CHAIN_GOVERNANCE, frozen_slot(*account), U256::from(is_frozen))?;
        }
        storage.write(CHAIN_GOVERNANCE, FROZEN_COUNT, U256::from(now.frozen.len()))
    }
}

fn frozen_slot(account: Address) -> U256 {
    slot_of(&[account.as_slice()])
}

/// Returns whether the governance committee has frozen `account`, so that its transactions are denied.
pub(super) fn is_frozen<W: StorageReader>(storage: &mut W, account: Address) -> Result<bool, W::Error> {
    if storage.read(CHAIN_GOVERNANCE, FROZEN_COUNT)?.is_zero() {
        return Ok(false);
    }
    Ok(!storage.read(CHAIN_GOVERNANCE, frozen_slot(account))?.is_zero())
}

/// Adds `account` to, or removes it from, FISCO's lists of accounts that may deploy contracts and write to the name
/// service.
fn write_operator(storage: &mut Storage<'_, '_>, account: Address, is_operator: bool) -> Result<(), ContractError> {
    for table in [DEPLOY_TABLE, CNS_TABLE].map(Table::named) {
        match (table.has(storage, account)?, is_operator) {
            (false, true) => table.insert(storage, account)?,
            (true, false) => table.remove(storage, account)?,
            (true, true) | (false, false) => {}
        }
    }
    Ok(())
}
