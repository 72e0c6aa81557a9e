//! The EVM as this ledger runs it: one machine for a whole block, one way through it for every transaction.
//!
//! Five things differ from Ethereum's own handler:
//! - nothing is charged, refunded or paid, whatever price was offered (spec/ledger.md 5);
//! - work, not gas, fills a block (`work`), so a transaction is undone when it turns out not to fit;
//! - execution can be stopped: the flag is checked before a transaction, on every call frame and on every `JUMPDEST`.
//!   Code without either is bounded by its length, a precompiled contract by its work;
//! - permissions are checked for each transaction, call frame and `SSTORE` (`rights`), and for authorisations (`delegation`);
//! - what it hashes, it hashes as genesis says (`evmHash`): the opcode, addresses of contracts, hashes of their code.

use std::sync::atomic::{AtomicBool, Ordering};

use althing_types::{StateError, U256};
use revm::context::result::{
    ExecutionResult, FromStringError, HaltReason, InvalidHeader, InvalidTransaction, ResultGas,
};
use revm::context::{BlockEnv, CfgEnv, Context, ContextError, ContextTr, Evm, JournalTr, LocalContextTr, TxEnv};
use revm::context_interface::context::take_error;
use revm::context_interface::journaled_state::account::JournaledAccountTr;
use revm::context_interface::{Cfg as _, Transaction as _};
use revm::handler::instructions::EthInstructions;
use revm::handler::{EthFrame, EvmTr, FrameResult, Handler, post_execution, pre_execution};
use revm::interpreter::interpreter::EthInterpreter;
use revm::interpreter::interpreter_action::FrameInit;
use revm::interpreter::{GasTracker, InitialAndFloorGas};

use crate::denial::DenialReason;
use crate::host::{CANCELLED, Host, HostContext};
use crate::instructions::instructions;
use crate::prices::{CODE_BYTES_MAX, SEND_CHECK_WORK};
use crate::receipt::TransactionResult;
use crate::recorder::Recorder;
use crate::state::{ReadError, StateCache};
use crate::system::Contracts;
use crate::transaction::intrinsic_work;
use crate::{BlockContext, Rules, delegation, frames, system};

/// The machine. Its journal spans the transactions of a block: later ones see what earlier ones wrote. It has a recorder only for a trace.
pub(crate) type Machine<'a> = Evm<
    Host<'a>,
    Option<Box<Recorder>>,
    EthInstructions<EthInterpreter, Host<'a>>,
    Contracts,
    EthFrame<EthInterpreter>,
>;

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
            rules.state(),
            system::system_addresses(rules.version(), rules.options()).collect(),
        ));
    let contracts = Contracts::new(rules, block.in_force(rules.version()));
    Evm::new_with_inspector(context, None, instructions(rules.spec()), contracts)
}

/// Why a transaction left no trace.
#[derive(Debug)]
pub(crate) enum TransactError {
    /// It must not be in this block.
    Invalid(InvalidTransaction),
    /// Its bytes and lists alone are more work than it may do.
    IntrinsicWork { needed: u64, accepted: u64 },
    /// It did more work than the block has left.
    BlockWork { used: u64 },
    /// It loaded more code than the block has room for.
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
    /// The same by FISCO's method.
    FiscoCall,
}

/// The work that a transaction may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WorkBounds {
    /// Beyond this it fails, with a receipt.
    pub(crate) own: u64,
    /// Beyond this it does not fit into its block, and is undone.
    pub(crate) block_left: u64,
}

impl WorkBounds {
    /// For execution outside of a block.
    pub(crate) const fn alone(own: u64) -> Self {
        Self { own, block_left: own }
    }
}

/// Runs one transaction. On success its effects are in the machine's journal; on an error it left none.
pub(crate) fn transact(
    machine: &mut Machine<'_>,
    transaction: TxEnv,
    purpose: Purpose,
    work: WorkBounds,
) -> Result<TransactionResult, TransactError> {
    if machine.ctx.chain.cancel.load(Ordering::Relaxed) {
        return Err(TransactError::Cancelled);
    }
    let host = &mut machine.ctx;
    host.tx = transaction;
    host.error = Ok(());
    host.chain.reset(work.own, host.journaled_state.database.code_bytes);
    host.chain.footprint.hold_listed(&host.tx.access_list);
    host.chain.is_fisco = matches!(purpose, Purpose::WithoutNonce | Purpose::FiscoCall);
    host.chain.has_write_rules = system::any_write_rules(host).map_err(TransactError::State)?;
    // A call names any sender, and those who may only read make calls too.
    let is_signed = matches!(purpose, Purpose::Transaction | Purpose::WithoutNonce);
    host.chain.checks_sender = is_signed && system::is_sending_closed(host).map_err(TransactError::State)?;
    let mut handler = FeelessHandler {
        purpose,
        work,
        machine: std::marker::PhantomData,
    };
    let result = handler.run(machine)?;
    let chain = &machine.ctx.chain;
    Ok(TransactionResult {
        result,
        revert_status: chain.denied.map_or(chain.revert_status, DenialReason::status),
        work: chain.meter.used(),
        memory_bytes: chain.footprint.bytes(),
        excess: chain.meter.excess(),
    })
}

/// Ethereum's handler without money.
struct FeelessHandler<'a> {
    purpose: Purpose,
    work: WorkBounds,
    machine: std::marker::PhantomData<Machine<'a>>,
}

impl<'a> Handler for FeelessHandler<'a> {
    type Evm = Machine<'a>;
    type Error = TransactError;
    type HaltReason = HaltReason;

    fn validate_against_state_and_deduct_caller(
        &self,
        evm: &mut Self::Evm,
        gas: &mut InitialAndFloorGas,
    ) -> Result<(), TransactError> {
        // Before its lists are read: they are work too.
        let check = u64::from(evm.ctx.chain.checks_sender) * SEND_CHECK_WORK;
        let needed = intrinsic_work(gas, &evm.ctx.tx) + check;
        let accepted = self.work.own;
        if !evm.ctx.chain.meter.count(needed) {
            return Err(TransactError::IntrinsicWork { needed, accepted });
        }
        match self.purpose {
            // The price is 0 (see `transaction::environment`), so this asks for the value only and deducts nothing.
            Purpose::Transaction => pre_execution::validate_against_state_and_deduct_caller(evm.ctx()),
            Purpose::WithoutNonce => admit_without_nonce(evm),
            Purpose::Call | Purpose::FiscoCall => admit_call(evm),
        }
    }

    fn apply_eip7702_auth_list(
        &self,
        evm: &mut Self::Evm,
        _gas: &mut GasTracker,
    ) -> Result<Option<u64>, TransactError> {
        delegation::apply(evm).map(Some)
    }

    fn run_exec_loop(&mut self, evm: &mut Self::Evm, first: FrameInit) -> Result<FrameResult, TransactError> {
        frames::run(evm, first)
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
        // The journal still knows how to undo this transaction; `run` does so for every error.
        let used = evm.ctx.chain.meter.used();
        let bytes = evm.ctx.journaled_state.database.code_bytes;
        if used > self.work.block_left {
            return Err(TransactError::BlockWork { used });
        }
        if bytes > CODE_BYTES_MAX {
            return Err(TransactError::BlockCode { bytes });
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

/// Checks that the sender of a transaction without a nonce has no code but a delegation (EIP-3607) and can cover the value. A call leaves the account's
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
        let fee = Box::new(value);
        let balance = Box::new(balance);
        return Err(InvalidTransaction::LackOfFundForMaxFee { fee, balance }.into());
    }
    Ok(())
}
