//! Determines the accounts and storage slots that a call accesses (`eth_createAccessList`).

use std::collections::{BTreeMap, BTreeSet};

use alloy_eips::eip2930::{AccessList, AccessListItem};
use althing_types::call::{AccessListOutcome, CallRequest};
use althing_types::{Address, B256};
use revm::context::result::ExecutionResult;
use revm::primitives::Address as EvmAddress;
use revm::state::EvmState;

use super::{CallContext, CallError, Halt, allowance, block_env, run};
use crate::delegation::authority;

/// The maximum number of reruns to find a stable access list, after which the last list is returned. A list can change
/// what a call does, because contracts can read the remaining gas.
const ROUNDS_MAX: usize = 8;

/// Computes a call's access list, by rerunning it with the accounts and slots that it accessed until the list no longer
/// changes.
///
/// The sender, the recipient, signers of authorisations, the beneficiary and precompiled contracts are always warm, so
/// they are listed only if their slots are accessed. Accounts that the call creates are omitted.
///
/// # Errors
///
/// Fails if the request is invalid, the state is unreadable, or the call is cancelled.
pub fn create_access_list(context: &CallContext<'_>, request: &CallRequest) -> Result<AccessListOutcome, CallError> {
    let gas = allowance(context, request);
    let mut access_list = request.access_list.clone();
    let (mut outcome, mut state) = run(context, request, access_list.clone(), gas)?;
    let signer = |signed| authority(&**context.rules.suite(), context.block.ids.evm, signed);
    let authorities = request.authorizations.iter().filter_map(signer).collect();
    for _ in 0..ROUNDS_MAX {
        let touched = touched(context, request, &authorities, &state);
        if touched == access_list {
            break;
        }
        access_list = touched;
        // Free the previous run's state first, so that two runs never hold memory at once.
        drop(state);
        (outcome, state) = run(context, request, access_list.clone(), gas)?;
    }
    let error = match &outcome.result {
        ExecutionResult::Success { .. } => None,
        ExecutionResult::Revert { output, .. } => Some(match crate::decode_revert_reason(output) {
            Some(reason) => format!("execution reverted: {reason}"),
            None => "execution reverted".to_owned(),
        }),
        ExecutionResult::Halt { reason, .. } => Some(Halt::new(reason, outcome.excess, 0).reason),
    };
    Ok(AccessListOutcome {
        access_list,
        gas_used: outcome.result.tx_gas_used(),
        error,
    })
}

fn touched(
    context: &CallContext<'_>,
    request: &CallRequest,
    authorities: &BTreeSet<Address>,
    state: &EvmState,
) -> AccessList {
    let beneficiary = block_env(context).beneficiary;
    let warm_anyway = |address: &EvmAddress| {
        *address == request.from
            || Some(*address) == request.to
            || *address == beneficiary
            || authorities.contains(address)
            || context.rules.is_precompile(address)
    };
    let mut items: BTreeMap<Address, Vec<B256>> = BTreeMap::new();
    for (address, account) in state {
        let mut slots: Vec<B256> = account
            .storage
            .keys()
            .map(|slot| B256::from(slot.to_be_bytes()))
            .collect();
        // The storage of system contracts is left out of the list.
        if account.is_created()
            || context.rules.is_system_contract(address)
            || (slots.is_empty() && warm_anyway(address))
        {
            continue;
        }
        slots.sort_unstable();
        items.insert(*address, slots);
    }
    AccessList(
        items
            .into_iter()
            .map(|(address, storage_keys)| AccessListItem { address, storage_keys })
            .collect(),
    )
}
