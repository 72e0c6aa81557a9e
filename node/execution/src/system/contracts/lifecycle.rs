//! System contract 0x1007: freezes and unfreezes contracts, and maintains the *managers* who may do so (FISCO BCOS 2.x,
//! `ContractLifeCyclePrecompiled`). A committee member who calls it directly has a manager's rights. Its storage layout
//! is:
//!
//! ```text
//! H = hash of the contract's address     H     whether it is frozen, how many managers it has, the first of them
//!                                        H + n its n-th further manager
//! ```
//!
//! The signer of the creating transaction is a contract's first manager, even if another contract performs the
//! creation.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::LifeCycle::*;
use althing_types::{Address, U256};

use crate::system::addresses::LIFE_CYCLE;
use crate::system::budget::ContractError;
use crate::system::call::{Contract, Reply, selector};
use crate::system::codes::{DONE, NO_PERMISSION, encode_code};
use crate::system::governance_state;
use crate::system::storage::{AddressKind, Storage, StorageReader, account_in, number_in, slot_of};

pub(super) const CONTRACT: Contract = Contract {
    address: LIFE_CYCLE,
    interfaces: &[LifeCycleCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| {
        let governance = governance_state::load(call)?;
        let is_seat = call
            .voter(&governance)
            .is_ok_and(|account| governance.seats().contains_key(&account));
        run(is_seat, &mut call.storage(), input)
    },
};

const FROZEN_ALREADY: i32 = -51_900;
const AVAILABLE_ALREADY: i32 = -51_901;
const MANAGER_ALREADY: i32 = -51_902;
const NO_CONTRACT: i32 = -51_903;
const EMPTY_ADDRESS: i32 = -51_904;
const NO_AUTHORITY: i32 = -51_905;
const NO_MANAGER: i32 = -51_906;
const LAST_MANAGER: i32 = -51_907;

/// The maximum number of managers of one contract: the accounts that may freeze it and grant write access to it.
const MANAGERS_MAX: u64 = 32;
/// The slot with the number of frozen contracts. While it is zero, the check of whether a called contract is frozen
/// reads nothing else.
const FROZEN_COUNT: U256 = U256::ZERO;

/// The stored state of a contract's lifecycle: whether it is frozen (closed to calls), how many managers may freeze it,
/// and the first of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Record {
    is_frozen: bool,
    managers: u64,
    first: Address,
}

impl Record {
    fn of(word: U256) -> Self {
        let number = number_in(word, 3);
        Self {
            is_frozen: number >> 32 == 1,
            managers: number & u64::from(u32::MAX),
            first: account_in(word),
        }
    }

    fn word(self) -> U256 {
        let number = (u64::from(self.is_frozen) << 32) | self.managers;
        U256::from_be_bytes(self.first.into_word().0) | (U256::from(number) << 192)
    }

    fn load<W: StorageReader>(storage: &mut W, contract: Address) -> Result<Self, W::Error> {
        Ok(Self::of(storage.read(LIFE_CYCLE, record_slot(contract))?))
    }

    fn store(self, storage: &mut Storage<'_, '_>, contract: Address) -> Result<(), ContractError> {
        storage.write(LIFE_CYCLE, record_slot(contract), self.word())
    }
}

/// Returns the slot that holds a contract's frozen flag, its number of managers (accounts that may freeze it) and its
/// first manager.
pub(in crate::system) fn record_slot(contract: Address) -> U256 {
    slot_of(&[contract.as_slice()])
}

/// Returns the slot that holds manager number `index` of a contract (an account that may freeze it). `index` must be at
/// least 1, because the first manager is stored in `record_slot`.
fn manager_slot(contract: Address, index: u64) -> U256 {
    record_slot(contract).wrapping_add(U256::from(index))
}

fn run(is_seat: bool, storage: &mut Storage<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let code = |code| Ok(Reply::Output(encode_code(code)));
    match selector(input) {
        Some(freezeCall::SELECTOR) => match freezeCall::abi_decode(input) {
            Ok(call) => code(set_frozen(is_seat, storage, call.target, true)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(unfreezeCall::SELECTOR) => match unfreezeCall::abi_decode(input) {
            Ok(call) => code(set_frozen(is_seat, storage, call.target, false)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(grantManagerCall::SELECTOR) => match grantManagerCall::abi_decode(input) {
            Ok(call) => code(grant(is_seat, storage, call.target, call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(revokeManagerCall::SELECTOR) => match revokeManagerCall::abi_decode(input) {
            Ok(call) => code(revoke(is_seat, storage, call.target, call.account)?),
            Err(_) => Ok(Reply::Unknown),
        },
        Some(getStatusCall::SELECTOR) => match getStatusCall::abi_decode(input) {
            Ok(call) => {
                let text = status(storage, call.target)?.to_owned();
                Ok(Reply::Output((I256::ZERO, text).abi_encode_params()))
            }
            Err(_) => Ok(Reply::Unknown),
        },
        Some(listManagerCall::SELECTOR) => match listManagerCall::abi_decode(input) {
            Ok(call) => list(storage, call.target),
            Err(_) => Ok(Reply::Unknown),
        },
        _ => Ok(Reply::Unknown),
    }
}

/// Checks that `contract` is a deployed contract, and then that the signer is its manager (an account that may freeze
/// it) or a governance committee member (`is_seat`). The inner error is a FISCO result code.
fn check(is_seat: bool, storage: &mut Storage<'_, '_>, contract: Address) -> Result<Result<(), i32>, ContractError> {
    if let Err(code) = check_is_contract(storage, contract)? {
        return Ok(Err(code));
    }
    let signer = storage.signer();
    let may = is_seat || is_manager(storage, contract, signer)?;
    Ok(if may { Ok(()) } else { Err(NO_AUTHORITY) })
}

fn check_is_contract(storage: &mut Storage<'_, '_>, contract: Address) -> Result<Result<(), i32>, ContractError> {
    Ok(match storage.address_kind(contract)? {
        AddressKind::Contract => Ok(()),
        AddressKind::Account | AddressKind::System => Err(NO_CONTRACT),
        AddressKind::Empty => Err(EMPTY_ADDRESS),
    })
}

fn set_frozen(
    is_seat: bool,
    storage: &mut Storage<'_, '_>,
    contract: Address,
    is_frozen: bool,
) -> Result<i32, ContractError> {
    if let Err(code) = check(is_seat, storage, contract)? {
        return Ok(code);
    }
    let record = Record::load(storage, contract)?;
    match (record.is_frozen, is_frozen) {
        (true, true) => return Ok(FROZEN_ALREADY),
        (false, false) => return Ok(AVAILABLE_ALREADY),
        _ => update_frozen_count(storage, is_frozen)?,
    }
    Record { is_frozen, ..record }.store(storage, contract)?;
    Ok(DONE)
}

/// Increments the number of frozen contracts if `is_frozen` is true, and otherwise decrements it.
fn update_frozen_count(storage: &mut Storage<'_, '_>, is_frozen: bool) -> Result<(), ContractError> {
    let frozen = storage.read(LIFE_CYCLE, FROZEN_COUNT)?;
    let one = U256::from(1);
    let now = if is_frozen {
        frozen.saturating_add(one)
    } else {
        frozen.saturating_sub(one)
    };
    storage.write(LIFE_CYCLE, FROZEN_COUNT, now)
}

fn grant(
    is_seat: bool,
    storage: &mut Storage<'_, '_>,
    contract: Address,
    account: Address,
) -> Result<i32, ContractError> {
    if let Err(code) = check(is_seat, storage, contract)? {
        return Ok(code);
    }
    if is_manager(storage, contract, account)? {
        return Ok(MANAGER_ALREADY);
    }
    let record = Record::load(storage, contract)?;
    if record.managers >= MANAGERS_MAX {
        return Ok(NO_PERMISSION);
    }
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
    .store(storage, contract)?;
    Ok(DONE)
}

fn revoke(
    is_seat: bool,
    storage: &mut Storage<'_, '_>,
    contract: Address,
    account: Address,
) -> Result<i32, ContractError> {
    if let Err(code) = check(is_seat, storage, contract)? {
        return Ok(code);
    }
    let mut managers = managers(storage, contract)?;
    if managers.len() == 1 {
        return Ok(LAST_MANAGER);
    }
    let Some(index) = managers.iter().position(|manager| *manager == account) else {
        return Ok(NO_MANAGER);
    };
    // The last manager moves into the freed position. At least one manager remains.
    managers.swap_remove(index);
    let record = Record::load(storage, contract)?;
    let left = managers.len() as u64;
    storage.write(LIFE_CYCLE, manager_slot(contract, left), U256::ZERO)?;
    if let Some(moved) = managers.get(index).filter(|_| index > 0) {
        let word = U256::from_be_bytes(moved.into_word().0);
        storage.write(LIFE_CYCLE, manager_slot(contract, index as u64), word)?;
    }
    let first = managers.first().copied().unwrap_or_default();
    Record {
        managers: left,
        first,
        ..record
    }
    .store(storage, contract)?;
    Ok(DONE)
}

fn managers<W: StorageReader>(storage: &mut W, contract: Address) -> Result<Vec<Address>, W::Error> {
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

/// Returns whether `account` is a manager of `contract`, and so may freeze it and grant write access to it.
pub(super) fn is_manager<W: StorageReader>(
    storage: &mut W,
    contract: Address,
    account: Address,
) -> Result<bool, W::Error> {
    Ok(managers(storage, contract)?.contains(&account))
}

/// Returns whether any contract is frozen.
pub(in crate::system) fn any_frozen<W: StorageReader>(storage: &mut W) -> Result<bool, W::Error> {
    Ok(!storage.read(LIFE_CYCLE, FROZEN_COUNT)?.is_zero())
}

/// Returns whether the contract whose [`record_slot`] is `slot` is frozen.
pub(in crate::system) fn is_frozen_at<W: StorageReader>(storage: &mut W, slot: U256) -> Result<bool, W::Error> {
    Ok(Record::of(storage.read(LIFE_CYCLE, slot)?).is_frozen)
}

/// Records a new contract with the signer as its only manager (an account that may freeze it), replacing the record of
/// any earlier contract at this address.
pub(in crate::system) fn record_creation(
    storage: &mut Storage<'_, '_>,
    contract: Address,
) -> Result<(), ContractError> {
    if Record::load(storage, contract)?.is_frozen {
        update_frozen_count(storage, false)?;
    }
    let record = Record {
        is_frozen: false,
        managers: 1,
        first: storage.signer(),
    };
    record.store(storage, contract)
}

/// Returns the text of `getStatus` for a contract, which FISCO's tools display unchanged.
fn status(storage: &mut Storage<'_, '_>, contract: Address) -> Result<&'static str, ContractError> {
    Ok(match storage.address_kind(contract)? {
        AddressKind::Empty => "unknown: nothing is at this address",
        AddressKind::Account | AddressKind::System => {
            "no contract: an account, or the ledger itself, is at this address"
        }
        AddressKind::Contract if any_frozen(storage)? && is_frozen_at(storage, record_slot(contract))? => {
            "frozen: its calls are refused until a manager or a seat unfreezes it"
        }
        AddressKind::Contract => "available",
    })
}

fn list(storage: &mut Storage<'_, '_>, contract: Address) -> Result<Reply, ContractError> {
    let (code, managers) = match check_is_contract(storage, contract)? {
        Ok(()) => (0, managers(storage, contract)?),
        Err(code) => (code, vec![]),
    };
    let code = I256::try_from(code).unwrap_or_default();
    Ok(Reply::Output((code, managers).abi_encode_params()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_one_word() {
        let record = Record {
            is_frozen: true,
            managers: MANAGERS_MAX,
            first: Address::repeat_byte(0xff),
        };
        assert_eq!(Record::of(record.word()), record);
        assert_eq!(Record::of(U256::ZERO), Record::default());
    }
}
