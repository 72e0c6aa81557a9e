//! Derives the calls with which a bridge's Safe changes its settings, from the difference between the declared settings and
//! those in force. Agencies that declare the same settings get the same calls, so each can check a proposal against its manifest.

use std::collections::BTreeSet;

use alloy_primitives::{Address, U256};
use althing_bridge_types::{Settings, Side, Sides};

use crate::abi::{Call, Hook, Multisig, Safe};
use crate::deployment::Deployment;
use crate::safe::{SENTINEL, SafeState};
use crate::settings::{LIST_STEP, OnChain, fee_on};

/// A change of the bridge's settings on one chain. It has no calls if the settings are already in force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingsChange {
    pub calls: Vec<Call>,
    /// What the calls do, for people.
    pub effects: Vec<String>,
    /// Whether the allow-list still admits undeclared accounts afterwards, because one transaction cannot remove them all.
    pub leaves_undeclared: bool,
}

/// Returns the next change that moves the contracts on `side` towards the `desired` settings.
/// A large change of the allow-list takes several. No change pauses or resumes.
pub fn next_change(deployment: &Deployment, side: Side, on_chain: &OnChain, desired: &Settings) -> SettingsChange {
    let contracts = &deployment.sides[side];
    let threshold = desired.threshold;
    let count = desired.signers.len();
    let mut calls = owner_calls(contracts.safe, &on_chain.safe, &desired.owners(), threshold);
    let mut effects = Vec::new();
    if !calls.is_empty() {
        effects.push(format!("set {count} owners with threshold {threshold}"));
    }
    let validators: Vec<_> = desired.agents().into_iter().collect();
    if (&validators, threshold) != (&on_chain.validators, on_chain.threshold) {
        effects.push(format!("set {count} agents with threshold {threshold}"));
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
    SettingsChange {
        calls,
        effects,
        leaves_undeclared: list.is_some() && listed.difference(wanted).count() > LIST_STEP,
    }
}

/// Returns the call that resumes `side`. It begins the same new epoch on both sides.
pub fn resumption(deployment: &Deployment, side: Side, on_chain: &Sides<OnChain>) -> Call {
    let function = Hook::resumeCall {
        stateId: on_chain[side].state_id,
        epoch: on_chain.foreign.epoch.max(on_chain.home.epoch).saturating_add(1),
    };
    Call::new(deployment.sides[side].hook, &function)
}

/// Returns the calls that set the Safe's owners to `wanted` and its threshold to `threshold`. Additions come before
/// removals, so that the Safe never has fewer owners than its threshold.
fn owner_calls(safe: Address, state: &SafeState, wanted: &BTreeSet<Address>, threshold: u8) -> Vec<Call> {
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
