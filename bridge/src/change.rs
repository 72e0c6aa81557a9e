//! Builds the transactions that change a bridge's settings.
//!
//! On each chain, a Safe (a multi-signature wallet) owns the bridge's contracts. Its next transaction is derived from
//! the difference between the declared settings and those in force, so agencies that declare the same settings sign the
//! same transaction.

use std::collections::BTreeSet;

use alloy_primitives::{Address, U256};
use althing_bridge_types::{Settings, Side};

use crate::abi::{Call, Hook, Multisig, Safe};
use crate::deployment::{Contracts, Deployment};
use crate::safe::{SENTINEL, SafeState, SafeTransaction};
use crate::settings::{InvalidSettings, LIST_STEP, OnChain, accounts, check_settings, fee_on};

/// A Safe transaction that changes the bridge's settings on one chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsChange {
    pub transaction: SafeTransaction,
    /// The calls that the transaction makes.
    pub calls: Vec<Call>,
    /// A description of what the transaction changes, for people.
    pub summary: String,
}

impl SettingsChange {
    pub(crate) fn new(contracts: &Contracts, nonce: u64, calls: Vec<Call>, summary: String) -> Self {
        Self {
            transaction: SafeTransaction::new(contracts, nonce, &calls),
            calls,
            summary,
        }
    }
}

/// Returns the next Safe (multi-signature wallet) transaction that moves the contracts on `side` towards the `desired`
/// settings, or `None` if they already match. A large change of the allow-list takes several transactions.
///
/// Validators and owners change in one transaction. Pending transfers then need the signatures of the new validators.
/// A new bridge is resumed in the transaction that applies its declared settings. No change ends an emergency pause.
///
/// # Errors
///
/// Fails if `check_settings` rejects `desired`.
pub fn next_change(
    deployment: &Deployment,
    side: Side,
    on_chain: &OnChain,
    desired: &Settings,
) -> Result<Option<SettingsChange>, InvalidSettings> {
    check_settings(desired)?;
    let contracts = &deployment.sides[side];
    let change = |calls, summary| SettingsChange::new(contracts, on_chain.safe.nonce, calls, summary);
    let set_paused = |paused| Call::new(contracts.hook, &Hook::setPausedCall { paused });
    // A pause goes alone, so that agencies whose manifests differ in other fields still sign the same transaction.
    if desired.paused && !on_chain.paused {
        return Ok(Some(change(vec![set_paused(true)], "pause".to_owned())));
    }
    let validators = accounts(desired);
    let threshold = desired.threshold;
    let mut calls = owner_calls(contracts.safe, &on_chain.safe, &validators, threshold);
    let mut effects = Vec::new();
    if !calls.is_empty() || (&validators, threshold) != (&on_chain.validators, on_chain.threshold) {
        effects.push(format!("set {} signers with threshold {threshold}", validators.len()));
        let function = Multisig::setValidatorsAndThresholdCall { validators, threshold };
        calls.push(Call::new(contracts.multisig, &function));
    }

    // The list binds deposits only, so that nobody's funds are trapped on the group.
    let list = if side == Side::Foreign {
        desired.allow_list.as_ref()
    } else {
        None
    };
    let nobody = BTreeSet::new();
    let listed = &on_chain.listed;
    let wanted = list.unwrap_or(&nobody);
    let configure = Hook::configureCall {
        limits: desired.limits.into(),
        fee: fee_on(side, desired.withdrawal_fee).into(),
        restricted: list.is_some(),
        add: wanted.difference(listed).take(LIST_STEP).copied().collect(),
        remove: listed.difference(wanted).take(LIST_STEP).copied().collect(),
    };
    let is_list_kept = configure.add.is_empty() && configure.remove.is_empty();
    let differences = [
        (configure.limits != on_chain.limits.into(), "set the limits"),
        (
            configure.restricted != on_chain.restricted || !is_list_kept,
            "change the allow-list",
        ),
        (configure.fee != on_chain.fee.into(), "set the fee"),
    ];
    if differences.iter().any(|(differs, _)| *differs) {
        calls.push(Call::new(contracts.hook, &configure));
    }
    effects.extend(differences.iter().filter(|it| it.0).map(|it| it.1.to_owned()));
    // The deployer of a new bridge may have listed more accounts of its own than one transaction removes.
    let has_strangers = list.is_some() && listed.difference(wanted).count() > LIST_STEP;
    if on_chain.paused && !desired.paused && !has_strangers {
        calls.push(set_paused(false));
        effects.push("resume".to_owned());
    }
    Ok((!calls.is_empty()).then(|| change(calls, effects.join(", "))))
}

/// Returns the calls that set the Safe's owners to `wanted` and its threshold to `threshold`. Additions come before
/// removals, so that the Safe never has fewer owners than its threshold.
fn owner_calls(safe: Address, state: &SafeState, wanted: &[Address], threshold: u8) -> Vec<Call> {
    let mut calls = Vec::new();
    let mut owners = state.owners.clone();
    let before = U256::from(state.threshold);
    let after = U256::from(threshold);
    for &owner in wanted.iter().filter(|it| !state.owners.contains(it)) {
        let threshold = before;
        calls.push(Call::new(safe, &Safe::addOwnerWithThresholdCall { owner, threshold }));
        owners.insert(0, owner);
    }
    if before != after {
        calls.push(Call::new(safe, &Safe::changeThresholdCall { threshold: after }));
    }
    let mut previous = SENTINEL;
    for owner in owners {
        if wanted.contains(&owner) {
            previous = owner;
        } else {
            let function = Safe::removeOwnerCall {
                previous,
                owner,
                threshold: after,
            };
            calls.push(Call::new(safe, &function));
        }
    }
    calls
}
