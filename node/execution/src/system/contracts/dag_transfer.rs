//! System contract 0x5002: FISCO's DagTransfer benchmark, which keeps a balance for each user name. Any account may
//! change any balance.
//!
//! The slot at the hash of a name holds the balance, and the next slot holds 1 if the user exists.

use alloy_sol_types::SolCall;
use alloy_sol_types::abi::token::{PackedSeqToken as Text, WordToken};
use althing_governance::fisco_abi::DAG_TRANSFER;
use althing_governance::fisco_abi::DagTransfer::*;
use althing_types::U256;

use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{CALL_GAS, Call, Contract, Reply, selector};
use crate::system::codes::encode_code;
use crate::system::storage::{Storage, StorageReader, StorageWriter, slot_of};
use crate::tables::check_key;

pub(super) const CONTRACT: Contract = Contract {
    address: DAG_TRANSFER,
    interfaces: &[DagTransferCalls::SIGNATURES],
    gas: |_| CALL_GAS,
    run,
};

const OK: i32 = 0;
const BAD_NAME: i32 = -51_400;
const BAD_AMOUNT: i32 = -51_401;
const NO_USER: i32 = -51_402;
const USER_EXISTS: i32 = -51_403;
const INSUFFICIENT: i32 = -51_404;
const OVERFLOW: i32 = -51_405;

struct User {
    slot: U256,
    /// A user's balance in the DagTransfer benchmark contract, or `None` if the user does not exist.
    balance: Option<U256>,
}

impl User {
    fn read(storage: &mut Storage<'_, '_>, name: &[u8]) -> Result<Self, ContractError> {
        check_key(name)?;
        let slot = slot_of(&[name]);
        let balance = storage.read(DAG_TRANSFER, slot)?;
        let exists = !balance.is_zero() || !storage.read(DAG_TRANSFER, slot.wrapping_add(U256::ONE))?.is_zero();
        let balance = exists.then_some(balance);
        Ok(Self { slot, balance })
    }

    fn write(&self, storage: &mut Storage<'_, '_>, balance: U256) -> Result<(), ContractError> {
        if self.balance.is_none() {
            storage.write(DAG_TRANSFER, self.slot.wrapping_add(U256::ONE), U256::ONE)?;
        }
        storage.write(DAG_TRANSFER, self.slot, balance)
    }
}

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    let storage = &mut call.storage();
    let number = |WordToken(word)| U256::from_be_bytes(word.0);
    let code = match selector(input) {
        Some(userAddCall::SELECTOR) => {
            let (Text(name), balance) = arguments::<userAddCall>(input)?;
            add(storage, name, number(balance))?
        }
        Some(userSaveCall::SELECTOR) => {
            let (Text(name), amount) = arguments::<userSaveCall>(input)?;
            transfer(storage, None, Some(name), number(amount))?
        }
        Some(userDrawCall::SELECTOR) => {
            let (Text(name), amount) = arguments::<userDrawCall>(input)?;
            transfer(storage, Some(name), None, number(amount))?
        }
        Some(userTransferCall::SELECTOR) => {
            let (Text(from), Text(to), amount) = arguments::<userTransferCall>(input)?;
            transfer(storage, Some(from), Some(to), number(amount))?
        }
        Some(userBalanceCall::SELECTOR) => {
            let (Text(name),) = arguments::<userBalanceCall>(input)?;
            let (code, balance) = match User::read(storage, name)?.balance {
                Some(balance) => (OK, balance),
                None if name.is_empty() => (BAD_NAME, U256::ZERO),
                None => (NO_USER, U256::ZERO),
            };
            return Ok(Reply::Output([encode_code(code), balance.to_be_bytes_vec()].concat()));
        }
        _ => return Ok(Reply::Output(vec![])),
    };
    Ok(Reply::Output(encode_code(code)))
}

fn add(storage: &mut Storage<'_, '_>, name: &[u8], balance: U256) -> Result<i32, ContractError> {
    if name.is_empty() {
        return Ok(BAD_NAME);
    }
    let user = User::read(storage, name)?;
    if user.balance.is_some() {
        return Ok(USER_EXISTS);
    }
    user.write(storage, balance)?;
    Ok(OK)
}

/// Moves `amount` between two users, and returns a FISCO result code. A deposit has no `from`, and a withdrawal has no
/// `to`. A missing recipient is created.
fn transfer(
    storage: &mut Storage<'_, '_>,
    from: Option<&[u8]>,
    to: Option<&[u8]>,
    amount: U256,
) -> Result<i32, ContractError> {
    if [from, to].into_iter().flatten().any(<[u8]>::is_empty) {
        return Ok(BAD_NAME);
    }
    if amount.is_zero() {
        return Ok(BAD_AMOUNT);
    }
    if from == to {
        return Ok(OK);
    }
    let mut changes = [None, None];
    if let Some(name) = from {
        let payer = User::read(storage, name)?;
        match payer.balance.map(|balance| balance.checked_sub(amount)) {
            None => return Ok(NO_USER),
            Some(None) => return Ok(INSUFFICIENT),
            Some(Some(balance)) => changes[0] = Some((payer, balance)),
        }
    }
    if let Some(name) = to {
        let payee = User::read(storage, name)?;
        let Some(balance) = payee.balance.unwrap_or_default().checked_add(amount) else {
            return Ok(OVERFLOW);
        };
        changes[1] = Some((payee, balance));
    }
    for (user, balance) in changes.into_iter().flatten() {
        user.write(storage, balance)?;
    }
    Ok(OK)
}
