//! Builds and signs transactions in FISCO's format (docs/reference/json-rpc.md). The format works in both editions, and the
//! key determines the hash and signature algorithms (ADR 0026).

use alloy_primitives::{Bytes, TxKind, U256, hex};
use althing_crypto::{AccountSignature, Signer};
use althing_types::{Address, B256, FiscoRequest, FiscoSignature, GroupId};

use crate::pki::{PrivateKey, SignError};
use crate::suite;

/// The number of blocks for which a transaction stays valid: the most that a group produces in ten seconds. After that it must be signed
/// again.
pub const VALID_BLOCKS: u64 = 100;
/// The nominal value of a transaction's gas field. The group's gas limit per transaction applies instead.
const GAS: u64 = 30_000_000;

/// The chain that a transaction is meant for, and that chain's height when the transaction was planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChainTarget {
    /// The consortium's chain id.
    pub chain_id: u64,
    pub group: GroupId,
    /// The number of the newest known block, from which the transaction's expiry is computed.
    pub height: u64,
}

/// An unsigned contract call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnsignedTransaction {
    pub chain: ChainTarget,
    /// The address of the account or contract to call.
    pub to: Address,
    /// The call data; empty for a zero-value transfer.
    pub input: Bytes,
}

/// A signed transaction that is ready to submit, with its hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedTransaction {
    /// The encoded transaction in hex with a `0x` prefix, as `sendRawTransaction` takes it.
    pub raw: String,
    pub hash: B256,
}

/// Signs a transaction with an account key.
///
/// Its `randomid` (FISCO's replacement for the nonce) is derived from the content. A group accepts each `randomid` of an
/// account once, so signing and sending the same input again is harmless, even if the signature differs.
///
/// # Errors
///
/// Fails if `key` is not an account key, or its HSM cannot be used.
pub fn sign(key: &PrivateKey, message: &UnsignedTransaction) -> Result<SignedTransaction, SignError> {
    let hash = suite::of(key.kind().cryptography()).hash_fn();
    let ChainTarget {
        chain_id,
        group,
        height,
    } = message.chain;
    let id = [&height.to_be_bytes()[..], message.to.as_slice(), &message.input].concat();
    let request = FiscoRequest {
        random_id: U256::from_be_bytes(hash(&id).0),
        gas: U256::from(GAS),
        block_limit: height.saturating_add(VALID_BLOCKS),
        to: TxKind::Call(message.to),
        input: message.input.clone(),
        chain_id,
        group_id: group.get().into(),
        ..FiscoRequest::default()
    };
    let AccountSignature { r, s, signer } = key.sign_account(&request.signing_hash(hash))?;
    let signature = match signer {
        Signer::OddY(odd) => FiscoSignature::recoverable(r, s, odd),
        Signer::PublicKey(public_key) => FiscoSignature::with_key(r, s, &public_key),
    };
    let raw = request.signed(signature).encode();
    Ok(SignedTransaction {
        hash: hash(&raw),
        raw: hex::encode_prefixed(raw),
    })
}

#[cfg(test)]
mod tests {
    use althing_types::{FiscoTransaction, Transaction};

    use super::*;
    use crate::pki::testing::entropy;
    use crate::plan::KeyKind;

    fn message(height: u64) -> UnsignedTransaction {
        UnsignedTransaction {
            chain: ChainTarget {
                chain_id: 20_260,
                group: GroupId::try_from(7).unwrap(),
                height,
            },
            to: Address::repeat_byte(1),
            input: Bytes::from_static(b"call"),
        }
    }

    /// Derives the signer's account as a node does.
    fn account(key: &PrivateKey, signed: &FiscoTransaction) -> Address {
        let suite = suite::of(key.kind().cryptography());
        let FiscoSignature { r, s, .. } = signed.signature;
        let signer = match signed.signature.public_key() {
            Some(key) => Signer::PublicKey(key),
            None => Signer::OddY(signed.signature.odd_y().unwrap()),
        };
        let digest = signed.request.signing_hash(suite.hash_fn());
        suite
            .recover_account(&digest, &AccountSignature { r, s, signer })
            .unwrap()
    }

    #[test]
    fn signing_is_deterministic_and_yields_signer_account() {
        for kind in [KeyKind::Secp256k1, KeyKind::Sm2Account] {
            let key = PrivateKey::generate(kind, &mut entropy(1)).unwrap();
            let at = |height| sign(&key, &message(height)).unwrap();
            assert_eq!(at(3), at(3));
            assert_ne!(at(3).hash, at(4).hash);
            let signed = at(3);
            let raw = hex::decode(&signed.raw).unwrap();
            let hash = suite::of(kind.cryptography()).hash_fn();
            let transaction = Transaction::decode(raw.clone().into(), hash).unwrap();
            assert_eq!(*transaction.hash(), signed.hash);
            let transaction = FiscoTransaction::decode(&raw).unwrap();
            assert_eq!(Some(account(&key, &transaction)), key.public().account());
            let request = transaction.request;
            assert_eq!((request.chain_id, request.group_id), (20_260, 7));
            assert_eq!(request.block_limit, 3 + VALID_BLOCKS);
        }
    }

    #[test]
    fn a_node_s_key_signs_no_transaction() {
        for kind in [KeyKind::P256, KeyKind::Sm2] {
            let key = PrivateKey::generate(kind, &mut entropy(2)).unwrap();
            assert_eq!(sign(&key, &message(0)), Err(SignError::WrongKey(kind)));
        }
    }
}
