//! Signed transactions, which are decoded and hashed once and then shared.
//!
//! The supported formats are Ethereum's legacy, EIP-2930, EIP-1559 and EIP-7702 envelopes, and FISCO's own
//! ([`crate::fisco`]). The format is detected from the bytes.

use std::sync::Arc;

use alloy_consensus::{Transaction as _, TxEnvelope, Typed2718};
use alloy_eips::eip2718::Decodable2718;
use alloy_eips::eip7702::SignedAuthorization;

use crate::codec::{TRANSACTION_BYTES_MAX, bounded};
use crate::fisco::{FiscoTransaction, is_fisco};
use crate::{Address, B256, Bytes, DecodeError, HashFn, U256};

/// The decoded fields of a signed transaction, in Ethereum's or FISCO's format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Envelope {
    /// An Ethereum transaction: legacy, EIP-2930, EIP-1559 or EIP-7702.
    Ethereum(TxEnvelope),
    /// A FISCO BCOS 2.x transaction.
    Fisco(FiscoTransaction),
}

/// A signed transaction, with its original bytes, its hash and its decoded fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    raw: Bytes,
    hash: B256,
    envelope: Envelope,
}

impl Transaction {
    /// Decodes and hashes a signed transaction. The signature is not verified here; the pool does that once.
    ///
    /// # Errors
    ///
    /// Fails if the input is too long, malformed or of an unsupported transaction type.
    pub fn decode(raw: Bytes, hash: HashFn) -> Result<Self, DecodeError> {
        bounded("a transaction", &raw, TRANSACTION_BYTES_MAX)?;
        let envelope = if is_fisco(&raw) {
            Envelope::Fisco(FiscoTransaction::decode(&raw)?)
        } else {
            Envelope::Ethereum(ethereum(&raw)?)
        };
        let digest = hash(&raw);
        Ok(Self {
            raw,
            hash: digest,
            envelope,
        })
    }

    /// Returns the encoded transaction exactly as the client sent it.
    pub const fn raw(&self) -> &Bytes {
        &self.raw
    }

    /// Returns the transaction hash.
    pub const fn hash(&self) -> B256 {
        self.hash
    }

    /// Returns the decoded transaction in its own format, Ethereum's or FISCO's.
    pub const fn envelope(&self) -> &Envelope {
        &self.envelope
    }

    /// Returns the decoded Ethereum transaction, or `None` if this is a FISCO transaction.
    pub const fn ethereum(&self) -> Option<&TxEnvelope> {
        match &self.envelope {
            Envelope::Ethereum(envelope) => Some(envelope),
            Envelope::Fisco(_) => None,
        }
    }

    /// Returns the decoded FISCO transaction, or `None` if this is an Ethereum transaction.
    pub const fn fisco(&self) -> Option<&FiscoTransaction> {
        match &self.envelope {
            Envelope::Ethereum(_) => None,
            Envelope::Fisco(transaction) => Some(transaction),
        }
    }

    /// Returns the gas limit that the sender set, or `None` for a FISCO transaction, to which the group's limit
    /// applies.
    pub fn gas_limit(&self) -> Option<u64> {
        self.ethereum().map(|envelope| envelope.gas_limit())
    }

    /// Returns the account nonce, or `None` for a FISCO transaction, which has none.
    pub fn nonce(&self) -> Option<u64> {
        self.ethereum().map(|envelope| envelope.nonce())
    }

    /// Returns the recipient, or `None` if the transaction creates a contract.
    pub fn to(&self) -> Option<Address> {
        match &self.envelope {
            Envelope::Ethereum(envelope) => envelope.to(),
            Envelope::Fisco(transaction) => transaction.to(),
        }
    }

    /// Returns the transferred value, in wei.
    pub fn value(&self) -> U256 {
        match &self.envelope {
            Envelope::Ethereum(envelope) => envelope.value(),
            Envelope::Fisco(transaction) => transaction.request.value,
        }
    }

    /// Returns the EIP-7702 authorisations, which only transactions of type 4 have.
    pub fn authorizations(&self) -> &[SignedAuthorization] {
        let list = self.ethereum().and_then(|envelope| envelope.authorization_list());
        list.unwrap_or_default()
    }

    /// Returns the call data, or the initialisation code of a new contract.
    pub fn input(&self) -> &Bytes {
        match &self.envelope {
            Envelope::Ethereum(envelope) => envelope.input(),
            Envelope::Fisco(transaction) => &transaction.request.input,
        }
    }
}

fn ethereum(raw: &[u8]) -> Result<TxEnvelope, DecodeError> {
    let mut rest = raw;
    let envelope = TxEnvelope::decode_2718(&mut rest).map_err(|e| DecodeError::malformed("a transaction", e))?;
    if !rest.is_empty() {
        return Err(DecodeError::malformed(
            "a transaction",
            format!("{} bytes follow it", rest.len()),
        ));
    }
    match envelope.ty() {
        4 if envelope.authorization_list().is_none_or(<[_]>::is_empty) => Err(DecodeError::malformed(
            "a transaction",
            "type 4 (EIP-7702) needs at least one authorisation; use type 2 without any",
        )),
        0..=2 | 4 => Ok(envelope),
        unknown => Err(DecodeError::TransactionType(unknown)),
    }
}

/// A transaction with the sender that was recovered from its signature. A node recovers each sender once and then
/// shares the result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredTransaction {
    pub transaction: Arc<Transaction>,
    /// The account that signed the transaction.
    pub sender: Address,
}
