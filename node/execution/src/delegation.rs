//! Implements EIP-7702: an account signs an *authorisation*, and from then on calls to it run the code of a contract,
//! its *delegate* (ADR 0061).
//!
//! revm's implementation is not used. It does not know about permissions, editions or `evmHash`.

use std::sync::atomic::Ordering;

use alloy_eips::eip7702::SignedAuthorization;
use althing_crypto::{AccountSignature, Signer, Suite};
use althing_types::permissions::Permission;
use althing_types::{Address, StateError, U256};
use revm::bytecode::Bytecode;
use revm::context::{Block as _, ContextTr, JournalTr};
use revm::context_interface::either::Either;
use revm::context_interface::journaled_state::account::JournaledAccountTr;

use crate::denial::DenialReason;
use crate::evm::{Machine, TransactError};
use crate::evm_hash::code_hash;
use crate::host::Host;
use crate::system;

/// Recovers the account that signed an EIP-7702 authorisation. Returns `None` if it is invalid or for another chain,
/// and always with the Chinese SM cryptography, whose signatures do not fit the format.
pub(crate) fn authority(suite: &dyn Suite, evm_chain_id: u64, signed: &SignedAuthorization) -> Option<Address> {
    let is_for_this_chain = signed.chain_id.is_zero() || signed.chain_id == U256::from(evm_chain_id);
    if !is_for_this_chain || signed.nonce == u64::MAX {
        return None;
    }
    let signature = AccountSignature {
        r: signed.r(),
        s: signed.s(),
        signer: Signer::OddY(signed.signature().ok()?.v()),
    };
    suite.recover_account(&signed.signature_hash(), &signature).ok()
}

/// An EIP-7702 authorisation whose signer has been recovered.
struct Request {
    authority: Address,
    nonce: u64,
    /// The contract to delegate to. The zero address removes the delegation.
    delegate: Address,
}

/// Applies the transaction's EIP-7702 authorisations, skipping invalid ones, and returns the gas to refund. Their
/// execution time has already been metered by `intrinsic_work`.
///
/// If a permission is missing, none is applied, and the transaction's first call frame will be denied.
pub(crate) fn apply(evm: &mut Machine<'_>) -> Result<u64, TransactError> {
    let host = &mut evm.ctx;
    let suite = &**evm.precompiles.rules.suite();
    if host.tx.authorization_list.is_empty() {
        return Ok(0);
    }
    let mut requests = vec![];
    for signed in host
        .tx
        .authorization_list
        .iter()
        .map(Either::as_ref)
        .filter_map(Either::left)
    {
        if host.chain.cancel.load(Ordering::Relaxed) {
            return Err(TransactError::Cancelled);
        }
        requests.extend(authority(suite, host.cfg.chain_id, signed).map(|authority| Request {
            authority,
            nonce: signed.nonce,
            delegate: signed.address,
        }));
    }
    host.chain.denied = check(host, &requests).map_err(TransactError::State)?;
    if host.chain.denied.is_some() {
        return Ok(0);
    }
    let hash = host.chain.hash;
    let mut existing = 0;
    for request in requests {
        let mut account = host.journal_mut().load_account_with_code_mut(request.authority)?.data;
        let info = &account.account().info;
        let is_contract = info
            .code
            .as_ref()
            .is_some_and(|code| !code.is_empty() && !code.is_eip7702());
        if is_contract || info.nonce != request.nonce {
            continue;
        }
        existing += u64::from(!info.is_empty());
        let code = match request.delegate {
            Address::ZERO => Bytecode::default(),
            delegate => Bytecode::new_eip7702(delegate),
        };
        account.set_code(code_hash(hash, code.original_byte_slice()), code);
        account.bump_nonce();
    }
    Ok(existing * host.cfg.gas_params.tx_eip7702_auth_refund_regular())
}

/// Returns the reason to deny these EIP-7702 authorisations, if any. The transaction's sender is always checked. An
/// authorising account that only clears its delegation is not, so that even a frozen account can remove harmful code.
fn check(host: &mut Host<'_>, requests: &[Request]) -> Result<Option<DenialReason>, StateError> {
    let signer = host.tx.caller;
    let height = host.block.number().saturating_to();
    // This also applies to a liveness attestation, which a frozen account may otherwise submit, because its signature
    // does not cover the authorisations.
    if system::is_account_frozen(host, signer)? {
        return Ok(Some(DenialReason::Account(signer)));
    }
    if host.chain.checks_sender && !system::may_send(host, signer, None)? {
        return Ok(Some(DenialReason::Unlisted(Permission::Send, signer)));
    }
    let no_deployer = system::check_deployer(host, signer, height)?;
    for request in requests.iter().filter(|request| !request.delegate.is_zero()) {
        if no_deployer.is_some() {
            return Ok(no_deployer);
        }
        if system::is_account_frozen(host, request.authority)? {
            return Ok(Some(DenialReason::Account(request.authority)));
        }
        if !system::may_send(host, request.authority, None)? {
            return Ok(Some(DenialReason::Unlisted(Permission::Send, request.authority)));
        }
    }
    Ok(None)
}
