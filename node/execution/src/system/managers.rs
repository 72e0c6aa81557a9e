//! Stores whether each contract is frozen, and its *managers*: the accounts that may freeze it, and choose its managers
//! and writers. The records are in the storage of the system contract 0x1007:
//!
//! ```text
//! H = hash of the contract's address     H     whether it is frozen, how many managers it has, the first of them
//!                                        H + n its n-th further manager
//! ```
//!
//! The signer of the creating transaction is a contract's first manager, except through the factory of
//! another account (see `checks::signer_manages_creation`).

use althing_types::{Address, U256};

use super::addresses::LIFE_CYCLE;
use super::budget::ContractError;
use super::call::Call;
use super::codes::NO_PERMISSION;
use super::storage::{AddressKind, Storage, StorageReader, StorageWriter, account_in, number_in, slot_of};

const FROZEN_ALREADY: i32 = -51_900;
const AVAILABLE_ALREADY: i32 = -51_901;
const MANAGER_ALREADY: i32 = -51_902;
const NO_CONTRACT: i32 = -51_903;
const EMPTY_ADDRESS: i32 = -51_904;
const NO_MANAGER: i32 = -51_906;
const LAST_MANAGER: i32 = -51_907;

/// The maximum number of managers of one contract: the accounts that may freeze it and grant write access to it.
pub const MANAGERS_MAX: u64 = 32;
/// The slot with the number of frozen contracts. While it is zero, the check of whether a called contract is frozen
/// reads nothing else.
pub(crate) const FROZEN_COUNT: U256 = U256::ZERO;

/// The authority on which a contract is changed. A vote ranks above a manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Authority {
    Manager = 1,
    Vote = 2,
}

/// The stored state of a contract's lifecycle: whether it is frozen (closed to calls), how many managers may freeze it,
/// and the first of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Record {
    frozen_by: Option<Authority>,
    managers: u64,
    first: Address,
}

impl Record {
    fn of(word: U256) -> Self {
        let number = number_in(word, 3);
        Self {
            frozen_by: match number >> 32 {
                0 => None,
                1 => Some(Authority::Manager),
                _ => Some(Authority::Vote),
            },
            // Checks read the whole list before they count its work, and a genesis snapshot can hold any word here.
            managers: (number & u64::from(u32::MAX)).min(MANAGERS_MAX),
            first: account_in(word),
        }
    }

    fn word(self) -> U256 {
        let number = (self.frozen_by.map_or(0, |authority| authority as u64) << 32) | self.managers;
        U256::from_be_bytes(self.first.into_word().0) | (U256::from(number) << 192)
    }

    fn load<W: StorageReader>(storage: &mut W, contract: Address) -> Result<Self, W::Error> {
        Ok(Self::of(storage.read(LIFE_CYCLE, record_slot(contract))?))
    }

    fn store<W: StorageWriter>(self, storage: &mut W, contract: Address) -> Result<(), W::Error> {
        storage.write(LIFE_CYCLE, record_slot(contract), self.word())
    }
}

/// Returns the slot that holds a contract's frozen flag, its number of managers (accounts that may freeze it) and its
/// first manager.
pub(super) fn record_slot(contract: Address) -> U256 {
    slot_of(&[contract.as_slice()])
}

/// Returns the slot that holds manager number `index` of a contract (an account that may freeze it). `index` must be at
/// least 1, because the first manager is stored in `record_slot`.
fn manager_slot(contract: Address, index: u64) -> U256 {
    record_slot(contract).wrapping_add(U256::from(index))
}

/// Returns the slots and values that make `accounts` the managers of a contract. If it `is_frozen`, one of them can lift that.
pub(crate) fn manager_words(
    contract: Address,
    accounts: &[Address],
    is_frozen: bool,
) -> impl Iterator<Item = (U256, U256)> {
    let record = Record {
        frozen_by: is_frozen.then_some(Authority::Manager),
        managers: accounts.len() as u64,
        first: accounts.first().copied().unwrap_or_default(),
    };
    let others = (0..).zip(accounts).skip(1);
    let others = others.map(move |(index, account)| (manager_slot(contract, index), account.into_word().into()));
    std::iter::once((record_slot(contract), record.word())).chain(others)
}

/// Returns FISCO's error code if `contract` is not a deployed contract.
pub(super) fn check_is_contract(
    storage: &mut Storage<'_, '_>,
    contract: Address,
) -> Result<Option<i32>, ContractError> {
    Ok(match storage.address_kind(contract)? {
        AddressKind::Contract => None,
        AddressKind::Account | AddressKind::System => Some(NO_CONTRACT),
        AddressKind::Empty => Some(EMPTY_ADDRESS),
    })
}

/// Returns FISCO's error code if freezing or unfreezing the contract would change nothing.
pub(super) fn check_frozen(
    storage: &mut Storage<'_, '_>,
    contract: Address,
    is_frozen: bool,
    authority: Authority,
) -> Result<Option<i32>, ContractError> {
    Ok(match (Record::load(storage, contract)?.frozen_by, is_frozen) {
        // A vote can take over a manager's freeze. Otherwise the manager could defeat each vote by freezing first.
        (Some(earlier), true) if earlier >= authority => Some(FROZEN_ALREADY),
        (None, false) => Some(AVAILABLE_ALREADY),
        _ => None,
    })
}

/// Returns FISCO's error code if `account` cannot be added to (`is_manager`) or removed from the contract's managers.
/// `others` is the number of managers that the other changes of the same proposal add, less those that they remove.
pub(super) fn check_manager(
    storage: &mut Storage<'_, '_>,
    contract: Address,
    account: Address,
    is_manager: bool,
    others: i64,
) -> Result<Option<i32>, ContractError> {
    let managers = list(storage, contract)?;
    let count = (managers.len() as u64).saturating_add_signed(others);
    Ok(match (managers.contains(&account), is_manager) {
        (true, true) => Some(MANAGER_ALREADY),
        (false, true) if count >= MANAGERS_MAX => Some(NO_PERMISSION),
        (_, false) if count == 1 => Some(LAST_MANAGER),
        (false, false) => Some(NO_MANAGER),
        _ => None,
    })
}

/// Freezes a contract on the given authority, or unfreezes it if that is `None`.
pub(super) fn set_frozen(
    storage: &mut Storage<'_, '_>,
    contract: Address,
    frozen_by: Option<Authority>,
) -> Result<(), ContractError> {
    let record = Record::load(storage, contract)?;
    if record.frozen_by.is_some() != frozen_by.is_some() {
        update_frozen_count(storage, frozen_by.is_some())?;
    }
    Record { frozen_by, ..record }.store(storage, contract)
}

/// Increments the number of frozen contracts if `is_frozen` is true, and otherwise decrements it.
fn update_frozen_count<W: StorageWriter>(storage: &mut W, is_frozen: bool) -> Result<(), W::Error> {
    let frozen = storage.read(LIFE_CYCLE, FROZEN_COUNT)?;
    let one = U256::from(1);
    let now = if is_frozen {
        frozen.saturating_add(one)
    } else {
        frozen.saturating_sub(one)
    };
    storage.write(LIFE_CYCLE, FROZEN_COUNT, now)
}

/// Adds a manager, after [`check_manager`] has accepted the change.
pub(super) fn grant(storage: &mut Storage<'_, '_>, contract: Address, account: Address) -> Result<(), ContractError> {
    let record = Record::load(storage, contract)?;
    let managers = record.managers + 1;
    let first = if managers == 1 { account } else { record.first };
    if managers > 1 {
        let word = U256::from_be_bytes(account.into_word().0);
        storage.write(LIFE_CYCLE, manager_slot(contract, record.managers), word)?;
    }
    Record {
        managers,
        first,
        ..record
    }
    .store(storage, contract)
}

/// Removes a manager, after [`check_manager`] has accepted the change.
pub(super) fn revoke(storage: &mut Storage<'_, '_>, contract: Address, account: Address) -> Result<(), ContractError> {
    let mut managers = list(storage, contract)?;
    let Some(index) = managers.iter().position(|manager| *manager == account) else {
        return Ok(());
    };
    // The last manager moves into the freed position.
    managers.swap_remove(index);
    let record = Record::load(storage, contract)?;
    let left = managers.len() as u64;
    storage.write(LIFE_CYCLE, manager_slot(contract, left), U256::ZERO)?;
    if index > 0
        && let Some(moved) = managers.get(index)
    {
        let word = U256::from_be_bytes(moved.into_word().0);
        storage.write(LIFE_CYCLE, manager_slot(contract, index as u64), word)?;
    }
    let first = managers.first().copied().unwrap_or_default();
    Record {
        managers: left,
        first,
        ..record
    }
    .store(storage, contract)
}

/// Returns the managers of a contract.
pub(super) fn list<W: StorageReader>(storage: &mut W, contract: Address) -> Result<Vec<Address>, W::Error> {
    let record = Record::load(storage, contract)?;
    let mut managers = vec![];
    for index in 0..record.managers {
        managers.push(match index {
            0 => record.first,
            _ => account_in(storage.read(LIFE_CYCLE, manager_slot(contract, index))?),
        });
    }
    Ok(managers)
}

/// Returns whether a call has the authority of a manager of `contract`. A manager must have signed the transaction, and
/// the caller must be that manager, or `contract` in a transaction addressed to it. Otherwise any code that a manager
/// calls or pays could take its contracts (ADR 0068).
pub(super) fn is_call_of_manager(call: &mut Call<'_, '_>, contract: Address) -> Result<bool, ContractError> {
    let signer = call.signer();
    let is_from_contract = call.caller == contract && call.is_transaction_to(contract);
    Ok((call.caller == signer || is_from_contract) && list(&mut call.storage(), contract)?.contains(&signer))
}

/// Returns whether a vote has frozen `contract`. Its managers can then neither unfreeze it nor change its managers, which
/// would undo the committee's decisions. They can change its writers, to remove a stolen key before it is unfrozen.
pub(super) fn is_frozen_by_vote(storage: &mut Storage<'_, '_>, contract: Address) -> Result<bool, ContractError> {
    Ok(Record::load(storage, contract)?.frozen_by == Some(Authority::Vote))
}

/// Returns whether any contract is frozen.
pub(super) fn any_frozen<W: StorageReader>(storage: &mut W) -> Result<bool, W::Error> {
    Ok(!storage.read(LIFE_CYCLE, FROZEN_COUNT)?.is_zero())
}

/// Returns whether the contract whose [`record_slot`] is `slot` is frozen.
pub(super) fn is_frozen_at<W: StorageReader>(storage: &mut W, slot: U256) -> Result<bool, W::Error> {
    Ok(Record::of(storage.read(LIFE_CYCLE, slot)?).frozen_by.is_some())
}

/// Records a new contract with at most one manager (an account that may freeze it), replacing the record of
/// any earlier contract at this address.
pub(super) fn record_creation<W: StorageWriter>(
    storage: &mut W,
    contract: Address,
    manager: Option<Address>,
) -> Result<(), W::Error> {
    if Record::load(storage, contract)?.frozen_by.is_some() {
        update_frozen_count(storage, false)?;
    }
    let record = Record {
        frozen_by: None,
        managers: u64::from(manager.is_some()),
        first: manager.unwrap_or_default(),
    };
    record.store(storage, contract)
}

/// Returns the text of `getStatus` for a contract, which FISCO's tools display unchanged.
pub(super) fn status(storage: &mut Storage<'_, '_>, contract: Address) -> Result<&'static str, ContractError> {
    Ok(match storage.address_kind(contract)? {
        AddressKind::Empty => "unknown: nothing is at this address",
        AddressKind::Account | AddressKind::System => {
            "no contract: an account, or the ledger itself, is at this address"
        }
        AddressKind::Contract => match Record::load(storage, contract)?.frozen_by {
            Some(Authority::Manager) => "frozen: its calls are refused until a manager or a vote unfreezes it",
            Some(Authority::Vote) => "frozen: its calls are refused until a vote unfreezes it",
            None => "available",
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_one_word() {
        let record = Record {
            frozen_by: Some(Authority::Vote),
            managers: MANAGERS_MAX,
            first: Address::repeat_byte(0xff),
        };
        assert_eq!(Record::of(record.word()), record);
        assert_eq!(Record::of(U256::ZERO), Record::default());
    }

    #[test]
    fn forged_number_of_managers_is_bounded() {
        assert_eq!(Record::of(U256::MAX).managers, MANAGERS_MAX);
    }
}
