//! Recovers a transaction's sender from its signature. This costs more than executing a token transfer,
//! so each node does it once, outside the consensus path.

use std::sync::Arc;

use alloy_consensus::Transaction as _;
use althing_crypto::{AccountSignature, SignatureError, Signer, Suite};
use althing_types::transaction::Envelope;
use althing_types::{B256, FiscoSignature, RecoveredTransaction, Transaction};

/// The reason why a transaction's sender could not be recovered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SenderError {
    /// The signature does not recover to an account, or its s is in the upper half (EIP-2).
    #[error("invalid sender: {0}")]
    Signature(#[from] SignatureError),
    /// The transaction was signed for another chain.
    #[error("invalid chain id for signer: have {found} want {expected}")]
    ChainId {
        /// The chain id that was signed.
        found: u64,
        /// This group's EVM chain id.
        expected: u64,
    },
}

/// Recovers the sender of a transaction from its signature.
///
/// A legacy transaction without a chain id is valid in a block, because keyless deployments need it. A pool rejects it
/// from clients by default; see [`is_replay_protected`]. A FISCO transaction's chain and group are checked later, when
/// a pool or a block accepts it.
///
/// # Errors
///
/// Fails if the signature is invalid, or an Ethereum transaction has another chain id (EIP-155).
pub fn recover(
    suite: &dyn Suite,
    evm_chain_id: u64,
    transaction: Arc<Transaction>,
) -> Result<RecoveredTransaction, SenderError> {
    let (digest, signature) = signed_digest(suite, evm_chain_id, &transaction)?;
    let sender = suite.recover_account(&digest, &signature)?;
    Ok(RecoveredTransaction { transaction, sender })
}

/// Returns the digest that a transaction's sender has signed, and the signature, which is not verified.
///
/// # Errors
///
/// Fails if an Ethereum transaction has another chain id (EIP-155).
pub fn signed_digest(
    suite: &dyn Suite,
    evm_chain_id: u64,
    transaction: &Transaction,
) -> Result<(B256, AccountSignature), SenderError> {
    match transaction.envelope() {
        Envelope::Ethereum(envelope) => {
            if let Some(found) = envelope.chain_id().filter(|found| *found != evm_chain_id) {
                return Err(SenderError::ChainId {
                    found,
                    expected: evm_chain_id,
                });
            }
            let signature = envelope.signature();
            let signature = AccountSignature {
                r: signature.r(),
                s: signature.s(),
                signer: Signer::OddY(signature.v()),
            };
            Ok((envelope.signature_hash(), signature))
        }
        Envelope::Fisco(fisco) => Ok((fisco.request.signing_hash(suite.hash_fn()), of_fisco(&fisco.signature))),
    }
}

/// Converts an account signature into the three signature fields of a FISCO transaction.
pub fn fisco_signature(signature: &AccountSignature) -> FiscoSignature {
    let AccountSignature { r, s, signer } = *signature;
    match signer {
        Signer::OddY(odd) => FiscoSignature::recoverable(r, s, odd),
        Signer::PublicKey(key) => FiscoSignature::with_key(r, s, &key),
    }
}

/// Converts the signature fields of a FISCO transaction into the form that `Suite` verifies.
fn of_fisco(signature: &FiscoSignature) -> AccountSignature {
    let signer = match signature.public_key() {
        Some(key) => Signer::PublicKey(key),
        None => Signer::OddY(signature.odd_y().unwrap_or_default()),
    };
    AccountSignature {
        r: signature.r,
        s: signature.s,
        signer,
    }
}

/// Returns whether a transaction and all its authorisations are bound to one chain. Otherwise they can be replayed in
/// any group where the signer has the same nonce.
pub fn is_replay_protected(transaction: &Transaction) -> bool {
    let mut authorizations = transaction.authorizations().iter();
    match transaction.envelope() {
        Envelope::Ethereum(envelope) => {
            envelope.is_replay_protected() && authorizations.all(|signed| !signed.chain_id.is_zero())
        }
        Envelope::Fisco(_) => true,
    }
}
