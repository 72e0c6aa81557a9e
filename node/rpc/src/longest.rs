//! The events, receipts, transactions and blocks that are longest in JSON. The tests of each JSON form use them to check
//! the bounds of [`althing_types::json_size`], on which the promise rests that every block fits into one response.

use std::sync::Arc;

use alloy_consensus::{
    EMPTY_OMMER_ROOT_HASH, SignableTransaction, TxEip1559, TxEip2930, TxEip7702, TxEnvelope, TxLegacy,
};
use alloy_eips::eip2718::Encodable2718;
use alloy_eips::eip2930::{AccessList, AccessListItem};
use alloy_eips::eip7702::{Authorization, SignedAuthorization};
use alloy_primitives::{Signature, TxKind};
use althing_crypto::{StandardSuite, Suite};
use althing_types::query::{LogEntry, TransactionLocation};
use althing_types::{
    Address, B256, Block, Bloom, Bytes, FiscoRequest, FiscoSignature, Header, Log, Receipt, RecoveredTransaction,
    Section, Transaction, U256,
};
use serde::Serialize;

use crate::backend::{BlockView, MinedReceipt, MinedTransaction};

/// The bytes that a response has for everything but a block's transactions and receipts.
pub(crate) const BLOCK_FRAME_BYTES: usize =
    althing_types::config::RpcConfig::RESPONSE_BYTES_DEFAULT as usize - althing_types::json_size::BLOCK_BYTES_MAX;

pub(crate) const LOCATION: TransactionLocation = TransactionLocation {
    height: u64::MAX,
    block_hash: B256::ZERO,
    timestamp: u64::MAX,
    index: althing_types::codec::BLOCK_TRANSACTIONS_MAX as u64,
};

/// A log index that no block reaches, because every log takes many bytes.
const LOG_INDEX: u64 = althing_types::json_size::BLOCK_BYTES_MAX as u64;

/// Fails unless `object` and the comma after it take at most `bound` bytes.
#[track_caller]
pub(crate) fn assert_within(object: &impl Serialize, bound: usize) {
    let json = serde_json::to_string(object).unwrap();
    assert!(json.len() < bound, "{} bytes exceed {bound}: {json:.2000}", json.len());
}

fn data(length: usize) -> Bytes {
    vec![0xff; length].into()
}

/// Returns events with each number of topics, with and without data.
pub(crate) fn events() -> Vec<LogEntry> {
    let event = |topics, length| LogEntry {
        log: Log::new_unchecked(Address::ZERO, vec![B256::ZERO; topics], data(length)),
        transaction: B256::ZERO,
        location: LOCATION,
        log_index: LOG_INDEX,
    };
    (0..=4)
        .flat_map(|topics| [event(topics, 0), event(topics, 10_000)])
        .collect()
}

/// Returns transactions of every format and edition, with the longest numbers. Each variable part is long in one of them,
/// so that spare bytes in the fixed part cannot hide a bound that is too low.
pub(crate) fn transactions() -> Vec<RecoveredTransaction> {
    let mut encoded = Vec::new();
    for length in [0, 10_000] {
        encoded.extend(ethereum(&data(length), &AccessList::default(), 1));
        encoded.extend(fisco(data(length), Bytes::new()));
        encoded.extend(fisco(Bytes::new(), data(length)));
    }
    for (accounts, slots) in [(2_000, 0), (1_000, 1), (1, 10_000)] {
        let account = AccessListItem {
            address: Address::ZERO,
            storage_keys: vec![B256::ZERO; slots],
        };
        encoded.extend(ethereum(&Bytes::new(), &vec![account; accounts].into(), 1));
    }
    encoded.extend(ethereum(&Bytes::new(), &AccessList::default(), 2_000));
    let recover = |raw| RecoveredTransaction {
        transaction: Arc::new(Transaction::decode(raw, StandardSuite.hash_fn()).unwrap()),
        sender: Address::ZERO,
    };
    encoded.into_iter().map(recover).collect()
}

/// Encodes a transaction of each of Ethereum's types. That of EIP-7702 comes with the longest and with the shortest
/// authorisations, because the bound also counts their encoded size.
fn ethereum(input: &Bytes, access_list: &AccessList, authorizations: usize) -> Vec<Bytes> {
    let signature = Signature::new(U256::MAX, U256::MAX >> 2, true);
    let to = TxKind::Call(Address::ZERO);
    let legacy = TxLegacy {
        chain_id: Some(u64::MAX / 4),
        nonce: u64::MAX,
        gas_price: u128::MAX,
        gas_limit: u64::MAX,
        to,
        value: U256::MAX,
        input: input.clone(),
    };
    let listed = TxEip2930 {
        chain_id: u64::MAX,
        nonce: u64::MAX,
        gas_price: u128::MAX,
        gas_limit: u64::MAX,
        to,
        value: U256::MAX,
        access_list: access_list.clone(),
        input: input.clone(),
    };
    let dynamic = TxEip1559 {
        chain_id: u64::MAX,
        nonce: u64::MAX,
        gas_limit: u64::MAX,
        max_fee_per_gas: u128::MAX,
        max_priority_fee_per_gas: u128::MAX,
        to,
        value: U256::MAX,
        access_list: access_list.clone(),
        input: input.clone(),
    };
    let delegating = |word, nonce| {
        let unsigned = Authorization {
            chain_id: word,
            address: Address::ZERO,
            nonce,
        };
        let transaction = TxEip7702 {
            chain_id: u64::MAX,
            nonce: u64::MAX,
            gas_limit: u64::MAX,
            max_fee_per_gas: u128::MAX,
            max_priority_fee_per_gas: u128::MAX,
            to: Address::ZERO,
            value: U256::MAX,
            access_list: access_list.clone(),
            authorization_list: vec![SignedAuthorization::new_unchecked(unsigned, u8::MAX, word, word); authorizations],
            input: input.clone(),
        };
        TxEnvelope::from(transaction.into_signed(signature))
    };
    let envelopes = [
        legacy.into_signed(signature).into(),
        listed.into_signed(signature).into(),
        dynamic.into_signed(signature).into(),
        delegating(U256::MAX, u64::MAX),
        delegating(U256::ZERO, 0),
    ];
    envelopes
        .iter()
        .map(|envelope| envelope.encoded_2718().into())
        .collect()
}

/// Encodes a transaction in FISCO's format with each edition's signature. FISCO's JSON pads `r` and `s`, so short ones
/// are the worst case for the bound.
fn fisco(input: Bytes, extra_data: Bytes) -> [Bytes; 2] {
    let request = FiscoRequest {
        random_id: U256::MAX,
        gas_price: U256::MAX,
        gas: U256::MAX,
        block_limit: u64::MAX,
        to: TxKind::Create,
        value: U256::MAX,
        input,
        chain_id: u64::MAX,
        group_id: u64::MAX,
        extra_data,
    };
    let signatures = [
        FiscoSignature::recoverable(U256::ONE, U256::ONE, true),
        FiscoSignature::with_key(U256::ONE, U256::ONE, &[0xff; 64]),
    ];
    signatures.map(|signature| request.clone().signed(signature).encode())
}

/// Returns receipts with every status, with a long output, and with many events. Their transaction has no input.
pub(crate) fn receipts() -> Vec<MinedReceipt> {
    let mined = MinedTransaction {
        recovered: transactions().swap_remove(0),
        location: LOCATION,
    };
    let receipt = |status, output, logs| MinedReceipt {
        mined: mined.clone(),
        receipt: Receipt {
            transaction_type: u8::MAX,
            status,
            gas_used: u64::MAX / 2,
            cumulative_gas_used: u64::MAX,
            logs,
            logs_bloom: Bloom::ZERO,
            contract: data(20),
            output: data(output),
        },
        first_log_index: LOG_INDEX,
    };
    let statuses = (0..100).chain(10_000..10_010).chain([u32::MAX]);
    let mut receipts: Vec<_> = statuses.map(|status| receipt(status, 1, Vec::new())).collect();
    receipts.push(receipt(u32::MAX, 10_000, Vec::new()));
    receipts.extend(events().into_iter().map(|event| receipt(0, 0, vec![event.log; 100])));
    receipts
}

/// Returns a block without transactions, whose header has the longest numbers.
pub(crate) fn empty_block() -> BlockView {
    let header = Header {
        ommers_hash: EMPTY_OMMER_ROOT_HASH,
        difficulty: U256::MAX,
        number: u64::MAX,
        gas_limit: u64::MAX,
        gas_used: u64::MAX,
        timestamp: u64::MAX,
        extra_data: data(32),
        base_fee_per_gas: Some(u64::MAX),
        ..Header::default()
    };
    let section = Section {
        protocol_version: u32::MAX,
        unix_ms: u64::MAX,
        proposer: data(64),
        next_sealers: B256::ZERO,
        genesis: None,
        proof_roots: None,
        totals: None,
        snapshot_schedule: None,
        snapshot: None,
    };
    let block = Block {
        header,
        section,
        transactions: Vec::new(),
    };
    BlockView {
        hash: B256::ZERO,
        block: Arc::new(block),
        senders: Arc::default(),
    }
}
