//! Sets up the EVM (revm) and runs single transactions on it. One instance executes a whole block, and each
//! transaction starts with an empty journal.
//!
//! Execution differs from Ethereum's in five ways:
//!
//! - No fees are charged, refunded or paid, whatever price was offered (spec/ledger.md 5).
//! - A block is limited by work instead of gas (`work`), and a transaction that turns out not to fit is left out.
//! - Execution can be cancelled. The flag is checked before a transaction, on every call frame and on every `JUMPDEST`.
//!   Code without these is bounded by its length, and a precompiled contract by its work.
//! - Permissions are checked for each transaction and call frame (`rights`), and for authorisations
//!   (`delegation`).
//! - The hash opcode, contract addresses and code hashes use the function that the genesis selects (`evmHash`).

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
use crate::prices::SEND_CHECK_WORK;
use crate::receipt::TransactionResult;
use crate::recorder::Recorder;
use crate::state::{Pending, ReadError, StateCache};
use crate::system::Contracts;
use crate::transaction::intrinsic_work;
use crate::{BlockContext, Rules, Usage, delegation, frames, self_destruct, system};

/// An EVM instance. Its journal holds the accounts and slots of the last transaction, and its database the state of
/// the block so far. A recorder is attached only for tracing.
pub(crate) type Machine<'a> = Evm<
    Host<'a>,
    Option<Box<Recorder>>,
    EthInstructions<EthInterpreter, Host<'a>>,
    Contracts,
    EthFrame<EthInterpreter>,
>;

/// Creates an EVM instance for executing a block on `state`.
pub(crate) fn machine<'a>(
    rules: &Rules,
    block: &BlockContext,
    block_env: BlockEnv,
    state: StateCache<'a>,
    cancel: &'a AtomicBool,
) -> Machine<'a> {
    let context: Context<BlockEnv, TxEnv, CfgEnv, StateCache<'a>> = Context::new(state, rules.spec());
    let mut context = context
        .with_cfg(rules.cfg(block.ids.evm))
        .with_block(block_env)
        .with_chain(HostContext::new(
            cancel,
            rules.evm_hash(),
            rules.version(),
            rules.state(),
            rules.system_addresses().collect(),
            block.limits.resources,
        ));
    context.chain.ends_contracts = rules.options().fisco_semantics;
    let contracts = Contracts::new(rules, block.in_force(rules.version()));
    Evm::new_with_inspector(context, None, instructions(rules.spec()), contracts)
}

/// The reason why a transaction was aborted without a receipt or any state change.
#[derive(Debug)]
pub(crate) enum TransactError {
    /// The transaction is invalid in this block.
    Invalid(InvalidTransaction),
    /// The transaction's data, access list and authorisations alone exceed its limit on work (metered execution time).
    IntrinsicWork { needed: u64, accepted: u64 },
    /// The state could not be read.
    State(StateError),
    /// The caller set the cancellation flag.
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
    /// A signed transaction in the format of FISCO BCOS, which has no account nonce.
    WithoutNonce,
    /// A read-only call: nonce and sender's code are not checked.
    Call,
    /// A read-only call through FISCO's `call` method, which also fails if it sends input to an address without code.
    FiscoCall,
}

/// Prepares the host for `transaction`, which may use `work` units of work. Whatever the previous transaction left in
/// the journal is dropped.
pub(crate) fn begin(host: &mut Host<'_>, transaction: TxEnv, work: u64) {
    let journal = &mut host.journaled_state;
    journal.commit_tx();
    journal.inner.state.clear();
    journal.database.pending = Pending::default();
    host.tx = transaction;
    host.error = Ok(());
    host.chain.reset(work);
}

/// Runs one transaction or call, which fails if it needs more than `work` units of work. Its changes stay in the journal,
/// from which [`crate::host::effects`] extracts them. The block's state does not change.
pub(crate) fn transact(
    machine: &mut Machine<'_>,
    transaction: TxEnv,
    purpose: Purpose,
    work: u64,
) -> Result<TransactionResult, TransactError> {
    if machine.ctx.chain.cancel.load(Ordering::Relaxed) {
        return Err(TransactError::Cancelled);
    }
    let host = &mut machine.ctx;
    begin(host, transaction, work);
    host.chain.footprint.hold_listed(&host.tx.access_list);
    host.chain.is_fisco = matches!(purpose, Purpose::WithoutNonce | Purpose::FiscoCall);
    host.chain.has_write_rules = system::any_write_rules(host).map_err(TransactError::State)?;
    // A read-only call can name any sender and needs only the permission to read, so its sender is not checked.
    let is_signed = matches!(purpose, Purpose::Transaction | Purpose::WithoutNonce);
    host.chain.checks_sender = is_signed && system::is_sending_closed(host).map_err(TransactError::State)?;
    let mut handler = FeelessHandler {
        purpose,
        work,
        machine: std::marker::PhantomData,
    };
    let result = handler.run(machine)?;
    if let Some(height) = machine.ctx.journaled_state.database.pending.missing_ancestor {
        let why = format!("the hash of block {height}, an ancestor, is missing");
        return Err(TransactError::Internal(why));
    }
    let chain = &machine.ctx.chain;
    Ok(TransactionResult {
        result,
        revert_status: chain.denied.map_or(chain.revert_status, DenialReason::status),
        usage: Usage {
            work: chain.meter.used(),
            memory_bytes: chain.footprint.peak_bytes,
            event_bytes: chain.footprint.event_bytes,
            ..Usage::default()
        },
        excess: chain.meter.excess(),
    })
}

/// A revm transaction handler that charges no fees and enforces the limits on work (metered execution time).
struct FeelessHandler<'a> {
    purpose: Purpose,
    /// The transaction's limit on work.
    work: u64,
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
        // Count the intrinsic work before processing the access list and the authorisations, which it pays for.
        let check = u64::from(evm.ctx.chain.checks_sender) * SEND_CHECK_WORK;
        let needed = intrinsic_work(gas, &evm.ctx.tx) + check;
        let accepted = self.work;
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
        self_destruct::finish(evm.ctx());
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
    if transaction.kind().is_create() && info.nonce == u64::MAX {
        return Err(InvalidTransaction::NonceOverflowInTransaction.into());
    }
    check_balance(transaction, info.balance)
}

/// Fails unless `balance` covers the value that the transaction sends. There are no fees to cover.
fn check_balance(transaction: &TxEnv, balance: U256) -> Result<(), TransactError> {
    let value = transaction.value();
    if value > balance {
        let fee = Box::new(value);
        let balance = Box::new(balance);
        return Err(InvalidTransaction::LackOfFundForMaxFee { fee, balance }.into());
    }
    Ok(())
}
