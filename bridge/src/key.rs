//! The private key of an Ethereum account, and the signing of digests and transactions with it.

use std::fmt;
use std::sync::Arc;

use alloy_consensus::{SignableTransaction, TxEip1559, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Address, B256, Bytes, TxKind, hex};
use althing_crypto::{SignError, Signer, SigningKey, StandardSuite, Suite};
use secp256k1::ecdsa::{RecoverableSignature, RecoveryId};
use secp256k1::{Message, PublicKey};
use zeroize::Zeroizing;

/// A secp256k1 key, in memory or in a hardware security module (HSM). Its `Debug` shows only the address.
#[derive(Clone)]
pub struct Key {
    key: Arc<dyn SigningKey>,
    address: Address,
}

/// The error for input that is not a valid secp256k1 private key. It never quotes the input.
#[derive(Debug, thiserror::Error)]
#[error("it is no secp256k1 key; accepted are unencrypted PEM and 64 hex digits")]
pub struct KeyError;

/// A recoverable ECDSA signature in the form that contracts expect, with `v` equal to 27 or 28.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signature {
    pub r: B256,
    pub s: B256,
    pub v: u8,
}

/// Prices of one unit of gas, in wei.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fees {
    pub max: u128,
    /// The priority fee per unit of gas. `None` on a chain without EIP-1559, where the full price `max` is paid.
    pub tip: Option<u128>,
}

/// An unsigned Ethereum transaction that transfers no native currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsigned {
    pub chain_id: u64,
    pub nonce: u64,
    pub gas: u64,
    pub fees: Fees,
    pub to: TxKind,
    pub data: Bytes,
}

impl Key {
    /// Creates a key from its 32 secret bytes. Fails if they are not a valid secp256k1 private key.
    pub fn from_secret(secret: &[u8; 32]) -> Result<Self, KeyError> {
        Ok(Self::new(StandardSuite.account_key_of(secret).map_err(|_| KeyError)?))
    }

    /// Wraps a key, which must be on secp256k1.
    pub fn new(key: Arc<dyn SigningKey>) -> Self {
        let address = Address::from_raw_public_key(&key.public_key());
        Self { key, address }
    }

    /// Returns the reason why the key is known to be unable to sign at present.
    pub fn fault(&self) -> Option<SignError> {
        self.key.fault()
    }

    /// Parses a private key from unencrypted PEM, or from the 64 hex digits that Ethereum tools print. Fails on any
    /// other input.
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        let digits = hex::decode_to_array(text.trim()).map(Zeroizing::new);
        let secret = digits.or_else(|_| StandardSuite.account_secret(text));
        Self::from_secret(&*secret.map_err(|_| KeyError)?)
    }

    /// Returns the address of the key's account.
    pub const fn address(&self) -> Address {
        self.address
    }

    /// Signs `digest`. Fails if the key's HSM cannot be used.
    pub fn sign(&self, digest: B256) -> Result<Signature, SignError> {
        let signed = StandardSuite.sign_account(self.key.as_ref(), &digest)?;
        Ok(Signature {
            r: signed.r.into(),
            s: signed.s.into(),
            v: 27 + u8::from(signed.signer == Signer::OddY(true)),
        })
    }

    /// Signs a transaction, and returns its hash and its encoding for `eth_sendRawTransaction`. Fails if the key's HSM
    /// cannot be used.
    pub fn sign_transaction(&self, unsigned: &Unsigned) -> Result<(B256, Bytes), SignError> {
        let sign = |digest| {
            let Signature { r, s, v } = self.sign(digest)?;
            Ok::<_, SignError>(alloy_primitives::Signature::from_scalars_and_parity(r, s, v == 28))
        };
        let envelope: TxEnvelope = if let Some(tip) = unsigned.fees.tip {
            let transaction = TxEip1559 {
                chain_id: unsigned.chain_id,
                nonce: unsigned.nonce,
                gas_limit: unsigned.gas,
                max_fee_per_gas: unsigned.fees.max,
                max_priority_fee_per_gas: tip.min(unsigned.fees.max),
                to: unsigned.to,
                input: unsigned.data.clone(),
                ..TxEip1559::default()
            };
            let signature = sign(transaction.signature_hash())?;
            transaction.into_signed(signature).into()
        } else {
            let transaction = TxLegacy {
                chain_id: Some(unsigned.chain_id),
                nonce: unsigned.nonce,
                gas_limit: unsigned.gas,
                gas_price: unsigned.fees.max,
                to: unsigned.to,
                input: unsigned.data.clone(),
                ..TxLegacy::default()
            };
            let signature = sign(transaction.signature_hash())?;
            transaction.into_signed(signature).into()
        };
        Ok((*envelope.tx_hash(), envelope.encoded_2718().into()))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Key({})", self.address)
    }
}

impl Signature {
    /// Recovers the address that signed `digest`. Returns `None` for a signature that the contracts would reject or
    /// misinterpret, because including it would make an otherwise valid delivery fail.
    pub fn signer(&self, digest: B256) -> Option<Address> {
        // A Safe takes another `v` for another kind of approval, and Hyperlane refuses a high `s`.
        let low = alloy_primitives::Signature::from_scalars_and_parity(self.r, self.s, false).normalize_s();
        if !matches!(self.v, 27 | 28) || low.is_some() {
            return None;
        }
        let recovery = RecoveryId::from_u8_masked(self.v - 27);
        let signature = RecoverableSignature::from_compact(&self.bytes()[..64], recovery).ok()?;
        Some(address(&signature.recover(Message::from_digest(digest.0)).ok()?))
    }

    /// Decodes `r`, `s` and `v`. The result need not be a valid signature.
    pub fn from_bytes(bytes: &[u8; 65]) -> Self {
        Self {
            r: B256::from_slice(&bytes[..32]),
            s: B256::from_slice(&bytes[32..64]),
            v: bytes[64],
        }
    }

    /// Returns the signature encoded as `r`, `s` and `v`.
    pub fn bytes(&self) -> [u8; 65] {
        let mut bytes = [self.v; 65];
        bytes[..32].copy_from_slice(self.r.as_slice());
        bytes[32..64].copy_from_slice(self.s.as_slice());
        bytes
    }
}

fn address(key: &PublicKey) -> Address {
    Address::from_raw_public_key(&key.serialize_uncompressed()[1..])
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{U256, address};

    use super::*;

    #[test]
    fn only_the_form_that_contracts_accept_has_a_signer() {
        let key = Key::parse("0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80\n").unwrap();
        assert_eq!(key.address(), address!("f39Fd6e51aad88F6F4ce6aB8827279cffFb92266"));
        let digest = B256::repeat_byte(7);
        let good = key.sign(digest).unwrap();
        assert_eq!(good.signer(digest), Some(key.address()));
        let order = U256::from_be_bytes(secp256k1::constants::CURVE_ORDER);
        let mirrored = Signature {
            s: (order - U256::from_be_bytes(good.s.0)).into(),
            v: 55 - good.v,
            ..good
        };
        for bad in [
            mirrored,
            Signature { v: 1, ..good },
            Signature { r: B256::ZERO, ..good },
        ] {
            assert_eq!(bad.signer(digest), None);
        }
    }
}
