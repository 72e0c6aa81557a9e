//! Converts signed transactions into the EVM's input, checks their validity, and defines the reasons for rejecting
//! them.

use alloy_consensus::{Transaction as _, Typed2718};
use althing_types::transaction::Envelope;
use althing_types::{Address, FiscoTransaction, RecoveredTransaction, Transaction, U256};
use revm::context::TxEnv;
use revm::context::result::InvalidTransaction;
use revm::context_interface::cfg::GasParams;
use revm::context_interface::either::Either;
use revm::interpreter::InitialAndFloorGas;

use crate::genesis_snapshot::Progress;
use crate::prices::{AUTHORIZATION_WORK, DISK_READ_WORK, GAS_MAX};
use crate::{BlockLimits, ChainIds, Rules};

/// The reason why a transaction is invalid. The messages begin with go-ethereum's wording, because client tools match
/// on it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidReason {
    /// The sender has already used this nonce.
    #[error("nonce too low: next nonce {account}, tx nonce {transaction}")]
    NonceTooLow {
        /// The nonce of the transaction.
        transaction: u64,
        /// The nonce that the sender must use next.
        account: u64,
    },
    /// The nonce is ahead of the sender's next nonce, so an earlier transaction is missing.
    #[error("nonce too high: next nonce {account}, tx nonce {transaction}")]
    NonceTooHigh {
        /// The nonce of the transaction.
        transaction: u64,
        /// The nonce that the sender must use next.
        account: u64,
    },
    /// The nonce has the maximum value and cannot be incremented (EIP-2681).
    #[error("nonce has max value")]
    NonceExhausted,
    /// The transaction was signed for another chain.
    #[error("invalid chain id for signer: have {found} want {expected}")]
    ChainId {
        /// The chain id that was signed.
        found: u64,
        /// The required chain id: the group's EVM chain id for an Ethereum transaction, or the consortium's for a FISCO
        /// transaction.
        expected: u64,
    },
    /// The FISCO transaction was signed for another group.
    #[error("invalid group id for signer: have {found} want {expected}")]
    GroupId {
        /// The group id in the transaction.
        found: u64,
        /// The id of this group.
        expected: u64,
    },
    /// The FISCO transaction's `blockLimit` has expired, or is too far in the future.
    #[error("block limit out of range: have {found}, {first} to {last} are accepted now")]
    BlockLimit {
        /// The transaction's `blockLimit`, the last height at which it may be included.
        found: u64,
        /// The lowest `blockLimit` that is currently accepted.
        first: u64,
        /// The highest `blockLimit` that is currently accepted.
        last: u64,
    },
    /// The sender has recently used this `randomid`, the replay protection nonce of a FISCO transaction.
    #[error("randomid already used: the account has a transaction with randomid {0} in this block or the last 1000")]
    RandomIdUsed(U256),
    /// The transaction's gas limit exceeds the maximum.
    #[error("exceeds block gas limit: gas {found}, accepted {accepted}")]
    GasLimit {
        /// The transaction's gas limit.
        found: u64,
        /// The highest gas limit that a transaction may have.
        accepted: u64,
    },
    /// The transaction's gas limit does not cover its intrinsic gas.
    #[error("intrinsic gas too low: have {found}, want {needed}")]
    IntrinsicGas {
        /// The transaction's gas limit.
        found: u64,
        /// The intrinsic gas, which the transaction costs before any code runs.
        needed: u64,
    },
    /// The transaction's data, access list and authorisations alone exceed the limit on the work (metered execution
    /// time) of a transaction.
    #[error(
        "work limit exceeded: its bytes, access list and authorisations need {needed} units of work, and no transaction of this group may do \
         more than {accepted}; divide it, or have the committee vote for a longer consensus_timeout"
    )]
    IntrinsicWork { needed: u64, accepted: u64 },
    /// The sender's balance is less than the value to transfer. There are no fees to cover.
    #[error("insufficient funds for gas * price + value: balance {balance}, tx cost {value}")]
    InsufficientFunds {
        /// The sender's balance.
        balance: U256,
        /// The value that the transaction transfers.
        value: U256,
    },
    /// The initialisation code of a new contract is too long (EIP-3860, with this ledger's limit).
    #[error("max initcode size exceeded: code size {found} limit {accepted}")]
    InitCode {
        /// The size of the initialisation code in bytes.
        found: usize,
        /// The maximum size of initialisation code in bytes.
        accepted: usize,
    },
    /// The transaction is larger than the size limit of a whole block.
    #[error("oversized data: transaction size {found}, limit {accepted}")]
    Bytes {
        /// The size of the encoded transaction in bytes.
        found: u64,
        /// The maximum total size of a block's transactions in bytes.
        accepted: u64,
    },
    /// The sender is a contract, which cannot originate transactions (EIP-3607).
    #[error("sender not an eoa: {sender} holds code")]
    SenderHasCode { sender: Address },
    /// The sender lacks the permission `send`. Only a pool rejects a transaction for this; in a block, it is included
    /// and fails.
    #[error("{0}")]
    NotPermitted(String),
    /// The transaction or one of its authorisations is valid on any chain, and the group continues another chain.
    #[error(
        "only replay-protected (EIP-155) transactions are valid in this group, because it continues another chain; sign the \
         transaction and its authorisations with the group's chain id"
    )]
    Unprotected,
    /// The group has not loaded its genesis snapshot yet.
    #[error("{0}")]
    Loading(Progress),
    #[error("this chunk of the snapshot is already loaded")]
    ChunkLoaded,
    /// With this chunk of the genesis snapshot, the sum of all balances would overflow.
    #[error(
        "the balances of the snapshot add up to more than 2^256 - 1; make a snapshot with lower balances, and declare a new Group with it"
    )]
    SnapshotOverflow,
    /// The EVM rejected the transaction for another reason, given as its message.
    #[error("{0}")]
    Other(String),
}

/// Converts a signed transaction into revm's input, with a gas price of 0 (spec/ledger.md 5). A valid gas limit is
/// capped at [`GAS_MAX`]; one above the block's is kept, so that the EVM rejects it.
pub(crate) fn environment(recovered: &RecoveredTransaction, limits: &BlockLimits) -> TxEnv {
    let asked = of_envelope(&recovered.transaction, recovered.sender, limits.gas);
    let gas_limit = if asked.gas_limit > limits.gas {
        asked.gas_limit
    } else {
        asked.gas_limit.min(GAS_MAX)
    };
    TxEnv { gas_limit, ..asked }
}

pub(crate) fn of_envelope(transaction: &Transaction, sender: Address, gas: u64) -> TxEnv {
    let envelope = match transaction.envelope() {
        Envelope::Ethereum(envelope) => envelope,
        Envelope::Fisco(transaction) => return of_fisco(transaction, sender, gas),
    };
    TxEnv {
        tx_type: envelope.ty(),
        caller: sender,
        gas_limit: envelope.gas_limit(),
        gas_price: 0,
        kind: envelope.kind(),
        value: envelope.value(),
        data: envelope.input().clone(),
        nonce: envelope.nonce(),
        chain_id: envelope.chain_id(),
        access_list: envelope.access_list().cloned().unwrap_or_default(),
        gas_priority_fee: None,
        blob_hashes: Vec::new(),
        max_fee_per_blob_gas: 0,
        authorization_list: transaction.authorizations().iter().cloned().map(Either::Left).collect(),
    }
}

/// Converts a FISCO transaction into revm's input, with the given `gas_limit`. The format has no account nonce, so the
/// nonce is 0, which [`Purpose::WithoutNonce`](crate::evm::Purpose) ignores.
fn of_fisco(transaction: &FiscoTransaction, sender: Address, gas_limit: u64) -> TxEnv {
    TxEnv {
        caller: sender,
        gas_limit,
        gas_price: 0,
        kind: transaction.request.to,
        value: transaction.request.value,
        data: transaction.request.input.clone(),
        nonce: 0,
        chain_id: None,
        ..TxEnv::default()
    }
}

/// Fails unless a FISCO transaction was signed for this chain and group.
pub(crate) fn check_group(ids: &ChainIds, transaction: &FiscoTransaction) -> Result<(), InvalidReason> {
    let request = &transaction.request;
    let expected = u64::from(ids.group.get());
    match (request.chain_id, request.group_id) {
        (found, _) if found != ids.chain => Err(InvalidReason::ChainId {
            found,
            expected: ids.chain,
        }),
        (_, found) if found != expected => Err(InvalidReason::GroupId { found, expected }),
        _ => Ok(()),
    }
}

/// Returns the gas that a transaction costs before any code runs: the base cost plus that of its data, access list,
/// authorisations and contract creation (EIP-2028, EIP-2930, EIP-3860, EIP-7702). The result is at least EIP-7623's
/// floor.
pub fn intrinsic_gas(rules: &Rules, transaction: &Transaction) -> u64 {
    intrinsic_gas_of(rules, &of_envelope(transaction, Address::ZERO, u64::MAX))
}

pub(crate) fn intrinsic_gas_of(rules: &Rules, transaction: &TxEnv) -> u64 {
    let gas = initial_gas(rules, transaction);
    gas.initial_total_gas().max(gas.floor_gas())
}

/// Returns the work (metered execution time) that a transaction costs before any code runs: its intrinsic gas plus a
/// surcharge for each authorisation, and for each account and slot in its access list, which may exist.
pub(crate) fn intrinsic_work(gas: &InitialAndFloorGas, transaction: &TxEnv) -> u64 {
    let listed: usize = transaction.access_list.iter().map(|it| 1 + it.storage_keys.len()).sum();
    let authorizations = transaction.authorization_list.len();
    gas.initial_total_gas() + AUTHORIZATION_WORK * authorizations as u64 + DISK_READ_WORK * listed as u64
}

fn initial_gas(rules: &Rules, transaction: &TxEnv) -> InitialAndFloorGas {
    GasParams::new_spec(rules.spec()).initial_tx_gas_for_tx(transaction, None)
}

/// Runs the validity checks that need no state, as a pool does.
///
/// # Errors
///
/// Fails if the transaction is for another chain or group, or violates a limit on its size, gas, work (metered
/// execution time) or nonce. It is then invalid in every block with these limits.
pub fn check_stateless(
    rules: &Rules,
    limits: &BlockLimits,
    ids: &ChainIds,
    transaction: &Transaction,
) -> Result<(), InvalidReason> {
    let size = transaction.raw().len() as u64;
    if size > limits.bytes {
        return Err(InvalidReason::Bytes {
            found: size,
            accepted: limits.bytes,
        });
    }
    if let Some(transaction) = transaction.fisco() {
        check_group(ids, transaction)?;
    }
    let environment = of_envelope(transaction, Address::ZERO, limits.gas);
    match environment.chain_id {
        Some(found) if found != ids.evm => {
            return Err(InvalidReason::ChainId {
                found,
                expected: ids.evm,
            });
        }
        _ => {}
    }
    let found = environment.gas_limit;
    if found > limits.gas {
        return Err(InvalidReason::GasLimit {
            found,
            accepted: limits.gas,
        });
    }
    let accepted = rules.init_code_bytes_max();
    if environment.kind.is_create() && environment.data.len() > accepted {
        return Err(InvalidReason::InitCode {
            found: environment.data.len(),
            accepted,
        });
    }
    if environment.nonce == u64::MAX {
        return Err(InvalidReason::NonceExhausted);
    }
    let needed = intrinsic_gas_of(rules, &environment);
    if found < needed {
        return Err(InvalidReason::IntrinsicGas { found, needed });
    }
    let needed = intrinsic_work(&initial_gas(rules, &environment), &environment);
    let accepted = limits.resources.transaction_work;
    if needed > accepted {
        return Err(InvalidReason::IntrinsicWork { needed, accepted });
    }
    Ok(())
}

/// Converts revm's error for an invalid `transaction` into an `InvalidReason`.
pub(crate) fn reason(
    error: InvalidTransaction,
    transaction: &TxEnv,
    rules: &Rules,
    gas_accepted: u64,
    evm_chain_id: u64,
) -> InvalidReason {
    match error {
        InvalidTransaction::NonceTooLow { tx, state } => InvalidReason::NonceTooLow {
            transaction: tx,
            account: state,
        },
        InvalidTransaction::NonceTooHigh { tx, state } => InvalidReason::NonceTooHigh {
            transaction: tx,
            account: state,
        },
        InvalidTransaction::NonceOverflowInTransaction => InvalidReason::NonceExhausted,
        InvalidTransaction::InvalidChainId => InvalidReason::ChainId {
            found: transaction.chain_id.unwrap_or_default(),
            expected: evm_chain_id,
        },
        InvalidTransaction::CallerGasLimitMoreThanBlock => InvalidReason::GasLimit {
            found: transaction.gas_limit,
            accepted: gas_accepted,
        },
        InvalidTransaction::CallGasCostMoreThanGasLimit { .. }
        | InvalidTransaction::GasFloorMoreThanGasLimit { .. } => InvalidReason::IntrinsicGas {
            found: transaction.gas_limit,
            needed: intrinsic_gas_of(rules, transaction),
        },
        InvalidTransaction::LackOfFundForMaxFee { fee, balance } => InvalidReason::InsufficientFunds {
            balance: *balance,
            value: *fee,
        },
        InvalidTransaction::CreateInitCodeSizeLimit => InvalidReason::InitCode {
            found: transaction.data.len(),
            accepted: rules.init_code_bytes_max(),
        },
        InvalidTransaction::RejectCallerWithCode => InvalidReason::SenderHasCode {
            sender: transaction.caller,
        },
        other => InvalidReason::Other(other.to_string()),
    }
}
