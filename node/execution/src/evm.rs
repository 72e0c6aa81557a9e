//! The EVM as this ledger runs it: one machine for a whole block, one way through it for every transaction.
//!
//! Five things differ from Ethereum's own handler:
//! - nothing is charged, refunded or paid, whatever price was offered (spec/ledger.md 5);
//! - a block's gas is what its transactions *used*, so a transaction is undone when it turns out not to fit;
//! - the work can be stopped: the flag is checked before a transaction, on every call frame and on every `JUMPDEST`.
//!   Code without either is bounded by its length, a precompiled contract by its gas;
//! - permissions are checked for each transaction, call frame and `SSTORE` (`rights`);
//! - what it hashes, it hashes as genesis says (`evmHash`): the opcode, addresses of contracts, hashes of their code.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::{Bytes, StateError, U256};
use revm::context::result::{
    ExecutionResult, FromStringError, HaltReason, InvalidHeader, InvalidTransaction, ResultGas,
};
use revm::context::{BlockEnv, CfgEnv, Context, ContextError, ContextTr, Evm, JournalTr, LocalContextTr, TxEnv};
use revm::context_interface::context::take_error;
use revm::context_interface::journaled_state::account::JournaledAccountTr;
use revm::context_interface::{Cfg as _, Transaction as _};
use revm::handler::instructions::EthInstructions;
use revm::handler::{EthFrame, EvmTr, FrameResult, Handler, ItemOrResult, post_execution, pre_execution};
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::interpreter_action::{FrameInit, FrameInput};
use revm::interpreter::{CreateInputs, CreateScheme, InitialAndFloorGas, InstructionResult};

use crate::denial::DenialReason;
use crate::evm_hash::{code_hash, create_address, create2_address};
use crate::host::{CANCELLED, Host, HostContext};
use crate::instructions::instructions;
use crate::prices::{CODE_BYTES_MAX, CODE_BYTES_OF_ONE};
use crate::receipt::{TransactionResult, status};
use crate::state::{ReadError, StateCache};
use crate::system::Contracts;
use crate::{BlockContext, Rules, rights, system};

/// The machine. Its journal spans the transactions of a block: later ones see what earlier ones wrote.
pub(crate) type Machine<'a> =
    Evm<Host<'a>, (), EthInstructions<EthInterpreter, Host<'a>>, Contracts, EthFrame<EthInterpreter>>;

/// A machine over a state, at the start of a block.
pub(crate) fn machine<'a>(
    rules: &Rules,
    block: &BlockContext,
    block_env: BlockEnv,
    state: StateCache<'a>,
    cancel: &'a AtomicBool,
) -> Machine<'a> {
    let context: Context<BlockEnv, TxEnv, CfgEnv, StateCache<'a>> = Context::new(state, rules.spec());
    let context = context
        .with_cfg(rules.cfg(block.ids.evm))
        .with_block(block_env)
        .with_chain(HostContext::new(
            cancel,
            rules.evm_hash(),
            rules.version(),
            system::system_addresses(rules.version()).collect(),
        ));
    let contracts = Contracts::new(
        rules.version(),
        rules.spec(),
        Arc::clone(rules.suite()),
        block.in_force(),
    );
    Evm::new(context, instructions(rules.spec()), contracts)
}

/// Why a transaction left no trace.
#[derive(Debug)]
pub(crate) enum TransactError {
    /// It must not be in this block.
    Invalid(InvalidTransaction),
    /// It used more gas than the block has left.
    BlockGas {
        /// The gas it used.
        used: u64,
    },
    /// It loaded more code than the block has room for, or than a call may.
    BlockCode {
        /// The bytes that the block asked for with it.
        bytes: u64,
    },
    /// The state could not be read.
    State(StateError),
    /// The flag was raised.
    Cancelled,
    /// The EVM itself failed.
    Internal(String),
}

impl From<InvalidTransaction> for TransactError {
    fn from(error: InvalidTransaction) -> Self {
        Self::Invalid(error)
    }
}

impl From<InvalidHeader> for TransactError {
    fn from(error: InvalidHeader) -> Self {
        Self::Internal(error.to_string())
    }
}

impl From<ReadError> for TransactError {
    fn from(error: ReadError) -> Self {
        Self::State(error.0)
    }
}

impl From<ContextError<ReadError>> for TransactError {
    fn from(error: ContextError<ReadError>) -> Self {
        match error {
            ContextError::Db(error) => error.into(),
            ContextError::Custom(text) => Self::from_string(text),
        }
    }
}

impl FromStringError for TransactError {
    fn from_string(text: String) -> Self {
        if text == CANCELLED {
            Self::Cancelled
        } else {
            Self::Internal(text)
        }
    }
}

/// The kind of execution, which determines the checks on the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A signed transaction of a block.
    Transaction,
    /// A signed transaction of a block in a format without account nonces.
    WithoutNonce,
    /// A read-only call: nonce and sender's code are not checked.
    Call,
}

/// Runs one transaction. On success its effects are in the machine's journal; on an error it left none.
pub(crate) fn transact(
    machine: &mut Machine<'_>,
    transaction: TxEnv,
    purpose: Purpose,
    gas_left: u64,
) -> Result<TransactionResult, TransactError> {
    if machine.ctx.chain.cancel.load(Ordering::Relaxed) {
        return Err(TransactError::Cancelled);
    }
    machine.ctx.tx = transaction;
    let state = &mut machine.ctx.journaled_state.database;
    let code_bytes_max = CODE_BYTES_MAX.min(state.code_bytes + CODE_BYTES_OF_ONE);
    state.code_bytes_max = code_bytes_max;
    let run = |machine: &mut Machine<'_>, is_out_of_gas| {
        machine.ctx.error = Ok(());
        machine.ctx.chain.reset();
        machine.ctx.chain.has_write_rules = system::any_write_rules(&mut machine.ctx).map_err(TransactError::State)?;
        FeelessHandler {
            purpose,
            gas_left,
            is_out_of_gas,
            machine: std::marker::PhantomData,
        }
        .run(machine)
    };
    let result = run(machine, false).or_else(|error| match machine.ctx.journaled_state.database.code_bytes {
        bytes if bytes <= code_bytes_max => Err(error),
        bytes if bytes > CODE_BYTES_MAX || purpose == Purpose::Call => Err(TransactError::BlockCode { bytes }),
        // The error has undone it. It fails with a receipt, so that every pool forgets it and charges its client.
        _ => run(machine, true),
    })?;
    let denied = machine.ctx.chain.denied;
    Ok(TransactionResult {
        result,
        revert_status: denied.map_or(status::REVERT, DenialReason::status),
    })
}

/// Begins a call or a creation, unless a permission is missing.
fn begin_frame(evm: &mut Machine<'_>, mut frame: FrameInit) -> Result<Option<FrameResult>, TransactError> {
    let is_first = frame.depth == 0;
    let Some(denied) = rights::check_frame(&mut evm.ctx, &frame).map_err(TransactError::State)? else {
        if let FrameInput::Create(inputs) = &mut frame.frame_input {
            set_create_address(&mut evm.ctx, inputs)?;
        }
        return Ok(match evm.frame_init(frame)? {
            ItemOrResult::Result(result) => Some(result),
            ItemOrResult::Item(_) => None,
        });
    };
    if is_first {
        evm.ctx.chain.denied = Some(denied);
        count_creation(evm)?;
    }
    Ok(Some(rights::refusal_result(
        frame,
        InstructionResult::Revert,
        evm.ctx.chain.output_of(denied),
    )))
}

/// Counts the sender's nonce for a creation that never begins; the EVM would count it at the beginning.
fn count_creation(evm: &mut Machine<'_>) -> Result<(), TransactError> {
    if evm.ctx.tx.kind.is_create() {
        let caller = evm.ctx.tx.caller;
        evm.ctx.journal_mut().load_account_mut(caller)?.data.bump_nonce();
    }
    Ok(())
}

/// Sets the address of a new contract. The EVM would hash with Keccak-256 whatever genesis says.
fn set_create_address(host: &mut Host<'_>, creation: &mut CreateInputs) -> Result<(), TransactError> {
    let (hash, creator) = (host.chain.hash, creation.caller());
    let address = match creation.scheme() {
        // The nonce is not counted yet, also that of a transaction's sender.
        CreateScheme::Create => create_address(hash, &creator, host.journal_mut().load_account(creator)?.info.nonce),
        CreateScheme::Create2 { salt } => create2_address(hash, &creator, &salt.into(), creation.init_code()),
        CreateScheme::Custom { address } => address,
    };
    creation.set_scheme(CreateScheme::Custom { address });
    Ok(())
}

/// A creation that went well leaves a contract with a manager, whose code is known by its hash.
fn finish_creation(evm: &mut Machine<'_>, result: &FrameResult) -> Result<(), TransactError> {
    let FrameResult::Create(created) = result else {
        return Ok(());
    };
    let code = &created.result.output;
    let has_code = created.result.is_ok() && !code.is_empty();
    let Some(contract) = created.address.filter(|_| has_code) else {
        return Ok(());
    };
    if let Some(account) = evm.ctx.journaled_state.inner.state.get_mut(&contract) {
        // The EVM has hashed it with Keccak-256. Undoing the creation undoes this with it.
        account.info.code_hash = code_hash(evm.ctx.chain.hash, code);
    }
    system::record_creation(&mut evm.ctx, contract).map_err(TransactError::State)
}

/// Ethereum's handler without money.
struct FeelessHandler<'a> {
    purpose: Purpose,
    gas_left: u64,
    /// Whether the transaction fails before its first instruction.
    is_out_of_gas: bool,
    machine: std::marker::PhantomData<Machine<'a>>,
}

impl<'a> Handler for FeelessHandler<'a> {
    type Evm = Machine<'a>;
    type Error = TransactError;
    type HaltReason = HaltReason;

    fn validate_against_state_and_deduct_caller(
        &self,
        evm: &mut Self::Evm,
        _gas: &mut InitialAndFloorGas,
    ) -> Result<(), TransactError> {
        match self.purpose {
            // The price is 0 (see `transaction::environment`), so this asks for the value only and deducts nothing.
            Purpose::Transaction => pre_execution::validate_against_state_and_deduct_caller(evm.ctx()),
            Purpose::WithoutNonce => admit_without_nonce(evm),
            Purpose::Call => admit_call(evm),
        }
    }

    fn run_exec_loop(&mut self, evm: &mut Self::Evm, first: FrameInit) -> Result<FrameResult, TransactError> {
        if self.is_out_of_gas {
            count_creation(evm)?;
            return Ok(rights::refusal_result(first, InstructionResult::OutOfGas, Bytes::new()));
        }
        if let Some(result) = begin_frame(evm, first)? {
            return Ok(result);
        }
        loop {
            if evm.ctx.chain.cancel.load(Ordering::Relaxed) {
                return Err(TransactError::Cancelled);
            }
            let result = match evm.frame_run()? {
                ItemOrResult::Result(result) => {
                    finish_creation(evm, &result)?;
                    result
                }
                ItemOrResult::Item(inner) => match begin_frame(evm, inner)? {
                    None => continue,
                    Some(result) => result,
                },
            };
            if let Some(last) = evm.frame_return_result(result)? {
                return Ok(last);
            }
        }
    }

    fn reimburse_caller(&self, _evm: &mut Self::Evm, _result: &mut FrameResult) -> Result<(), TransactError> {
        Ok(())
    }

    fn reward_beneficiary(&self, _evm: &mut Self::Evm, _result: &mut FrameResult) -> Result<(), TransactError> {
        Ok(())
    }

    fn execution_result(
        &mut self,
        evm: &mut Self::Evm,
        result: FrameResult,
        gas: ResultGas,
    ) -> Result<ExecutionResult, TransactError> {
        take_error::<TransactError, _>(evm.ctx().error())?;
        let used = gas.tx_gas_used();
        if used > self.gas_left {
            // The journal still knows how to undo this transaction; `run` does so for every error.
            return Err(TransactError::BlockGas { used });
        }
        let result = post_execution::output(evm.ctx(), result, gas);
        evm.ctx().journal_mut().commit_tx();
        evm.ctx().local_mut().clear();
        evm.frame_stack().clear();
        Ok(result)
    }
}

/// Checks that the sender of a call can cover its value. The account need not exist.
fn admit_call(evm: &mut Machine<'_>) -> Result<(), TransactError> {
    let (_, transaction, _, journal, _, _) = evm.ctx.all_mut();
    let mut caller = journal.load_account_with_code_mut(transaction.caller())?.data;
    check_balance(transaction, *caller.balance())?;
    if transaction.kind().is_call() {
        caller.bump_nonce();
    }
    Ok(())
}

/// Checks that the sender of a transaction without a nonce has no code (EIP-3607) and can cover the value. A call leaves the account's
/// nonce unchanged; for a creation, the EVM increments it.
fn admit_without_nonce(evm: &mut Machine<'_>) -> Result<(), TransactError> {
    let (_, transaction, cfg, journal, _, _) = evm.ctx.all_mut();
    let caller = journal.load_account_with_code_mut(transaction.caller())?.data;
    let info = &caller.account().info;
    let nonce_is_checked = false;
    pre_execution::validate_account_nonce_and_code(info, 0, cfg.is_eip3607_disabled(), !nonce_is_checked)?;
    check_balance(transaction, info.balance)
}

/// Whether a balance pays the value that is sent. Fees are no part of it.
fn check_balance(transaction: &TxEnv, balance: U256) -> Result<(), TransactError> {
    let value = transaction.value();
    if value > balance {
        let (fee, balance) = (Box::new(value), Box::new(balance));
        return Err(InvalidTransaction::LackOfFundForMaxFee { fee, balance }.into());
    }
    Ok(())
}
