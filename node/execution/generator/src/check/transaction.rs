//! The rules for a single transaction, which is executed in a block of its own.

use althing_execution::genesis_snapshot::LOADER;
use althing_execution::memory::MemoryState;
use althing_execution::{ExecutedBlock, check_stateless, status};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, U256};

use super::balances;
use super::context::Context;
use super::limits::Resource;
use crate::draw::transaction::Drawn;
use crate::failure::{Checked, require};

/// The first bytes of the code of an account that has delegated (EIP-7702).
const DELEGATION_PREFIX: [u8; 3] = [0xef, 1, 0];

/// Executes a transaction on `state`, and checks its changes. Returns `None` if the transaction is left out.
pub(crate) fn execute(context: &Context<'_>, state: &MemoryState, drawn: &Drawn) -> Checked<Option<ExecutedBlock>> {
    let transaction = &drawn.recovered.transaction;
    let admitted = check_stateless(
        &context.group.rules,
        &context.block.limits,
        &context.block.ids,
        transaction,
    );
    let Some(executed) = context.execute_alone(state, &drawn.recovered)? else {
        return Ok(None);
    };
    if !context.is_loading(state) {
        require(
            admitted.is_ok(),
            "a block has no transaction that a pool finds invalid",
            format_args!("{admitted:?}"),
        )?;
    }
    match context.snapshot {
        _ if executed.receipts[0].status != status::OK => check_failed(state, drawn, &executed)?,
        Some(snapshot) if transaction.to() == Some(LOADER) => {
            balances::check_chunk(context, state, snapshot, &executed)?
        }
        _ => balances::check_transfers(context, state, &drawn.recovered, &executed)?,
    }
    Ok(Some(executed))
}

/// Executes a transaction again with `resource` limited to `limit`, which is less than the transaction has used.
pub(crate) fn execute_over_limit(
    context: &Context<'_>,
    state: &MemoryState,
    drawn: &Drawn,
    resource: Resource,
    limit: u64,
) -> Checked {
    let context = context.with_limits(resource.limited(context.block.limits.resources, limit));
    // A transaction is invalid if its input alone needs more work than it may do.
    let Some(executed) = execute(&context, state, drawn)? else {
        return Ok(());
    };
    context.counts.borrow_mut().over_limit += 1;
    // A precompiled contract that refuses its input counts with the work that it was offered, which a lower limit reduces.
    let needs_less = resource == Resource::Work && executed.usage[0].work <= limit;
    require(
        executed.receipts[0].status != status::OK || needs_less,
        "a transaction that exceeds a limit fails",
        format_args!("it succeeds over the limit on {resource:?}"),
    )
}

/// Requires that a transaction with a failed receipt has changed only its sender's nonce and the delegations that it carries.
fn check_failed(state: &MemoryState, drawn: &Drawn, executed: &ExecutedBlock) -> Checked {
    const RULE: &str = "a failed transaction changes only nonces and delegations";
    let changes = &executed.changes;
    let receipt = &executed.receipts[0];
    require(
        receipt.logs.is_empty() && receipt.contract.is_empty(),
        RULE,
        "its receipt has events or a contract",
    )?;
    require(
        changes.storage.is_empty(),
        RULE,
        format_args!("it changes storage\n  {:x?}", changes.storage),
    )?;
    let is_delegation = |code: &[u8]| code.len() == 23 && code.starts_with(&DELEGATION_PREFIX);
    require(
        changes.code.values().all(|code| is_delegation(code)),
        RULE,
        "it stores code",
    )?;

    let absent = Account {
        nonce: 0,
        balance: U256::ZERO,
        code_hash: EMPTY_CODE_HASH,
    };
    let sender = drawn.recovered.sender;
    let transaction = &drawn.recovered.transaction;
    // A call in FISCO's format uses no nonce.
    let uses_nonce = transaction.fisco().is_none() || transaction.to().is_none();
    for address in changes.accounts.keys().chain([&sender]) {
        let old = state.accounts().get(address).copied().unwrap_or(absent);
        let new = changes.accounts.get(address).map_or(old, |new| new.unwrap_or(absent));
        let nonce_min = old.nonce + u64::from(*address == sender && uses_nonce);
        let authorizations = drawn.authorities.iter().filter(|it| *it == address).count() as u64;
        let is_allowed = new.balance == old.balance
            && (nonce_min..=nonce_min + authorizations).contains(&new.nonce)
            && (new.code_hash == old.code_hash || new.nonce > nonce_min);
        require(
            is_allowed,
            RULE,
            format_args!("an account is wrong\n  {address:#x} was {old:?}, and is {new:?}"),
        )?;
    }
    Ok(())
}
