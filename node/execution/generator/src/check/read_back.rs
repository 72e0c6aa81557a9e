//! Checks that what a transaction has stored can be read back: by the system contract that stored it, and by an export.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_execution::genesis_snapshot::{Entry, export_account, export_slot};
use althing_execution::memory::MemoryState;
use althing_execution::{CallOutcome, ExecutedBlock, ResourceLimits, call, governance, status};
use althing_governance::fisco_abi::{CNS, CRUD, Cns, Crud, KV_TABLE_FACTORY, TABLE_FACTORY, TableFactory};
use althing_types::call::CallRequest;
use althing_types::state::VALUE_ACCOUNTS;
use althing_types::{Address, ChangeSet, StateReader, Transaction};

use super::context::Context;
use crate::failure::{Checked, Failure, require, require_equal};

const RULE: &str = "a system contract can read back what it stored";

/// Checks the state `after` a transaction.
pub(crate) fn check(
    context: &Context<'_>,
    after: &MemoryState,
    transaction: &Transaction,
    executed: &ExecutedBlock,
) -> Checked {
    check_references(after, &executed.changes)?;
    governance(after).map_err(|error| Failure::new(RULE, error))?;
    // The records of such a snapshot may contradict each other. Reading them must only not be fatal.
    if context.is_loading(after) || context.snapshot.is_some_and(|snapshot| !snapshot.is_consistent) {
        return Ok(());
    }
    check_export(after, &executed.changes)?;
    let receipt = &executed.receipts[0];
    if receipt.status != status::OK {
        return Ok(());
    }
    let code = I256::abi_decode(&receipt.output)
        .ok()
        .and_then(|code| code.try_into().ok());
    let query = transaction.to().zip(code);
    match query.and_then(|(to, code)| Query::after(to, transaction.input(), code)) {
        Some(query) => query.check(context, after),
        None => Ok(()),
    }
}

/// Requires that the state has the code and the byte strings to which `changes` refer by their hashes.
fn check_references(after: &MemoryState, changes: &ChangeSet) -> Checked {
    let code = changes.accounts.values().flatten().map(|account| account.code_hash);
    let slots = changes.storage.iter();
    let values = slots.filter(|((address, _), word)| VALUE_ACCOUNTS.contains(address) && !word.is_zero());
    for hash in code.chain(values.map(|(_, word)| (*word).into())) {
        after.code(&hash).map_err(|error| Failure::new(RULE, error))?;
    }
    Ok(())
}

/// Requires that everything which has changed can be exported to a snapshot that another group accepts.
fn check_export(after: &MemoryState, changes: &ChangeSet) -> Checked {
    const RULE: &str = "a state can be exported";
    let mut entries = Vec::new();
    for (address, account) in &changes.accounts {
        if let Some(account) = account {
            entries.extend(export_account(after, *address, account).map_err(Failure::fatal)?);
        }
    }
    for ((address, slot), value) in changes.storage.iter().filter(|(_, value)| !value.is_zero()) {
        entries.extend(export_slot(after, *address, *slot, *value).map_err(Failure::fatal)?);
    }
    for entry in entries {
        // A case can start with the highest nonce that a snapshot accepts, which no real account ever reaches.
        if matches!(entry, Entry::Account { nonce, .. } if nonce >= 1 << 53) {
            continue;
        }
        let decoded = Entry::decode(&mut entry.encode().as_slice()).map_err(|error| Failure::new(RULE, error))?;
        require_equal(RULE, "an entry and its decoded form", &entry, &decoded)?;
    }
    Ok(())
}

/// A call that must find what a transaction has stored.
struct Query {
    to: Address,
    input: Vec<u8>,
}

impl Query {
    /// Returns the query for a call of `to` that has returned FISCO's result `code`, if it has stored a table, a row or a
    /// contract's name.
    fn after(to: Address, input: &[u8], code: i64) -> Option<Self> {
        // Decoding replaces bytes that are not UTF-8, and the query would then name something else.
        fn exactly<C: SolCall>(input: &[u8]) -> Option<C> {
            C::abi_decode(input).ok().filter(|call| call.abi_encode() == input)
        }
        let (to, input) = match (to, code) {
            (TABLE_FACTORY | KV_TABLE_FACTORY, 0) => {
                let table = exactly::<TableFactory::createTableCall>(input)?.table;
                (CRUD, Crud::descCall { table }.abi_encode())
            }
            (CRUD, 1) => {
                let insertion = exactly::<Crud::insertCall>(input)?;
                let selection = Crud::selectCall {
                    table: insertion.table,
                    key: insertion.key,
                    condition: "{}".to_owned(),
                    options: String::new(),
                };
                (CRUD, selection.abi_encode())
            }
            (CNS, 1) => {
                let Cns::insertCall { name, version, .. } = exactly(input)?;
                (CNS, Cns::selectByNameAndVersionCall { name, version }.abi_encode())
            }
            _ => return None,
        };
        Some(Self { to, input })
    }

    fn check(self, context: &Context<'_>, state: &MemoryState) -> Checked {
        let context = context.with_limits(ResourceLimits::for_timeout(context.block.limits.timeout_ms));
        let request = CallRequest {
            to: Some(self.to),
            input: self.input.into(),
            ..CallRequest::default()
        };
        let outcome = call(&context.for_call(state), &request).map_err(Failure::fatal)?;
        // Each answer begins with a string: the table's key field, or a JSON array of rows.
        let answer = match &outcome {
            CallOutcome::Success { output, .. } => <(String,)>::abi_decode_params(output).ok(),
            // A genesis may allow so little gas that no large row can be read.
            CallOutcome::Halt(halt) if halt.gas_used == context.block.limits.gas && halt.gas_used < 1_000_000 => {
                return Ok(());
            }
            _ => None,
        };
        context.counts.borrow_mut().read_back += 1;
        require(
            answer.is_some_and(|(text,)| !matches!(text.trim(), "" | "[]")),
            RULE,
            format_args!("{:#x} does not find it\n  {outcome:?}", self.to),
        )
    }
}
