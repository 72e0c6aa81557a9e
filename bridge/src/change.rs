//! Builds the transactions that change a bridge's settings.
//!
//! On each chain, a Safe (a multi-signature wallet) owns the bridge's contracts. Its next transaction is derived from
//! the difference between the declared settings and those in force, so agencies that declare the same settings sign the
//! same transaction.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::{Eip712Domain, SolCall, SolStruct};
use althing_bridge_types::{Settings, Side};

use crate::abi::{Call, Hook, Multisig, Safe, SafeTx};
use crate::deployment::{Contracts, Deployment};
use crate::key::Signature;
use crate::settings::{InvalidSettings, LIST_STEP, OnChain, accounts, check_settings};

/// The sentinel address that marks the start and end of a Safe's linked lists of owners and modules.
pub(crate) const SENTINEL: Address = Address::with_last_byte(1);
const DELEGATE_CALL: u8 = 1;

/// A batch of calls that a Safe multi-signature wallet executes atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SafeTransaction {
    /// The digest that the owners sign. It covers the chain, the Safe and its nonce.
    pub hash: B256,
    /// A human-readable description of what the transaction changes.
    pub summary: String,
    safe: Address,
    message: SafeTx,
}

impl SafeTransaction {
    /// Creates the transaction that makes `calls` from the Safe in `contracts`, under the Safe's `nonce`.
    pub fn new(contracts: &Contracts, nonce: u64, calls: &[Call], summary: String) -> Self {
        let packed = calls.iter().flat_map(|call| {
            let length = U256::from(call.data.len()).to_be_bytes::<32>();
            [&[0][..], &call.to[..], &[0; 32], &length, &call.data].concat()
        });
        let transactions = packed.collect();
        // With no gas and no price stated, a failing call reverts all and leaves the nonce unused.
        let message = SafeTx {
            to: contracts.multi_send,
            data: Safe::multiSendCall { transactions }.abi_encode().into(),
            operation: DELEGATE_CALL,
            nonce: U256::from(nonce),
            ..SafeTx::default()
        };
        let domain = Eip712Domain {
            chain_id: Some(U256::from(contracts.chain_id)),
            verifying_contract: Some(contracts.safe),
            ..Eip712Domain::default()
        };
        Self {
            hash: message.eip712_signing_hash(&domain),
            summary,
            safe: contracts.safe,
            message,
        }
    }

    /// Returns the call that executes this transaction, which any account may send, or `None` if too few current owners
    /// have signed. The caller must have verified `signatures`.
    pub fn execution(&self, on_chain: &OnChain, signatures: &BTreeMap<Address, Signature>) -> Option<Call> {
        let needed = usize::from(on_chain.owners_threshold);
        // A Safe requires signatures in ascending order of the signers' addresses.
        let of_owners = signatures.iter().filter(|(it, _)| on_chain.owners.contains(it));
        let signed: Vec<_> = of_owners.take(needed).map(|(_, it)| it.bytes()).collect();
        let function = Safe::execTransactionCall {
            to: self.message.to,
            data: self.message.data.clone(),
            operation: self.message.operation,
            signatures: signed.concat().into(),
            ..Safe::execTransactionCall::default()
        };
        (signed.len() == needed).then(|| Call::new(self.safe, &function))
    }
}

/// Returns the next Safe (multi-signature wallet) transaction that moves the contracts on `side` towards the `desired`
/// settings, or `None` if they already match. A large change of the allow-list takes several transactions.
///
/// Validators and owners change in one transaction. Pending transfers then need the signatures of the new validators.
///
/// # Errors
///
/// Fails if `check_settings` rejects `desired`.
pub fn next_change(
    deployment: &Deployment,
    side: Side,
    on_chain: &OnChain,
    desired: &Settings,
) -> Result<Option<SafeTransaction>, InvalidSettings> {
    check_settings(desired)?;
    let contracts = &deployment.sides[side];
    let validators = accounts(desired);
    let threshold = desired.threshold;
    let mut calls = owner_calls(contracts.safe, on_chain, &validators, threshold);
    let mut effects = Vec::new();
    if !calls.is_empty() || (&validators, threshold) != (&on_chain.validators, on_chain.threshold) {
        effects.push(format!("set {} signers with threshold {threshold}", validators.len()));
        let function = Multisig::setValidatorsAndThresholdCall { validators, threshold };
        calls.push(Call::new(contracts.multisig, &function));
    }

    // The list binds deposits only, so that nobody's funds are trapped on the group.
    let list = desired.allow_list.as_ref().filter(|_| side == Side::Foreign);
    let nobody = BTreeSet::new();
    let listed = &on_chain.listed;
    let wanted = list.unwrap_or(&nobody);
    let configure = Hook::configureCall {
        limits: desired.limits.into(),
        paused: desired.paused,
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
        (desired.paused && !on_chain.paused, "pause"),
        (!desired.paused && on_chain.paused, "resume"),
    ];
    if differences.iter().any(|(differs, _)| *differs) {
        calls.push(Call::new(contracts.hook, &configure));
    }
    effects.extend(differences.iter().filter(|it| it.0).map(|it| it.1.to_owned()));
    Ok((!calls.is_empty()).then(|| SafeTransaction::new(contracts, on_chain.safe_nonce, &calls, effects.join(", "))))
}

/// Returns the calls that set the Safe's owners to `wanted` and its threshold to `threshold`. Additions come before
/// removals, so that the Safe never has fewer owners than its threshold.
fn owner_calls(safe: Address, on_chain: &OnChain, wanted: &[Address], threshold: u8) -> Vec<Call> {
    let mut calls = Vec::new();
    let mut owners = on_chain.owners.clone();
    let before = U256::from(on_chain.owners_threshold);
    let after = U256::from(threshold);
    for &owner in wanted.iter().filter(|it| !on_chain.owners.contains(it)) {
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
