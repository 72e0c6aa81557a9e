//! A transaction in each of Ethereum's formats.

use alloy_consensus::{SignableTransaction, Signed, TxEip1559, TxEip2930, TxEip7702, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_eips::eip7702::Authorization;
use alloy_primitives::{Address, B256, Bytes, Signature, TxKind, U256};
use althing_crypto::{Signer, StandardSuite, Suite};
use althing_types::Transaction;

use crate::chain::SENDER;

pub(crate) const CHAIN_ID: u64 = 229_377;

fn signature(digest: B256) -> Signature {
    let signed = StandardSuite.account_key_of(&SENDER).unwrap().sign(&digest);
    Signature::new(signed.r, signed.s, signed.signer == Signer::OddY(true))
}

fn signed<T: SignableTransaction<Signature>>(unsigned: T) -> Transaction
where
    TxEnvelope: From<Signed<T>>,
{
    let signature = signature(unsigned.signature_hash());
    let raw = TxEnvelope::from(Signed::new_unhashed(unsigned, signature)).encoded_2718();
    Transaction::decode(raw.into(), StandardSuite.hash_fn()).unwrap()
}

/// Returns the transactions, each with the name of its test vector.
pub(crate) fn transactions() -> Vec<(&'static str, Transaction)> {
    let to = Address::repeat_byte(0xc0);
    let legacy = TxLegacy {
        gas_limit: 50_000,
        to: TxKind::Call(to),
        value: U256::from(12),
        ..TxLegacy::default()
    };
    let protected = TxLegacy {
        chain_id: Some(CHAIN_ID),
        ..legacy.clone()
    };
    let with_access_list = TxEip2930 {
        chain_id: CHAIN_ID,
        gas_limit: 50_000,
        to: TxKind::Call(to),
        ..TxEip2930::default()
    };
    let creation = TxEip1559 {
        chain_id: CHAIN_ID,
        gas_limit: 90_000,
        input: Bytes::from_static(&[0x5f, 0x5f, 0xf3]),
        ..TxEip1559::default()
    };
    let authorization = Authorization {
        chain_id: U256::from(CHAIN_ID),
        address: to,
        nonce: 1,
    };
    let authorized = signature(authorization.signature_hash());
    let delegation = TxEip7702 {
        chain_id: CHAIN_ID,
        gas_limit: 90_000,
        to,
        authorization_list: vec![authorization.into_signed(authorized)],
        ..TxEip7702::default()
    };
    vec![
        ("a legacy transaction without a chain id", signed(legacy)),
        ("a legacy transaction with a chain id", signed(protected)),
        ("a transaction of type 1", signed(with_access_list)),
        ("a creation of type 2", signed(creation)),
        ("a transaction of type 4", signed(delegation)),
    ]
}
