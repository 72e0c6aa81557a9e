//! The JSON forms of blocks, transactions, receipts and logs for Ethereum clients. They include every field that some
//! client requires, in the form that it expects.

use alloy_consensus::{EMPTY_OMMER_ROOT_HASH, Header, Transaction as _, TxEnvelope, Typed2718};
use alloy_eips::eip2930::AccessList;
use alloy_eips::eip7702::SignedAuthorization;
use alloy_rlp::Encodable;
use althing_types::query::{LogEntry, TransactionLocation};
use althing_types::transaction::Envelope;
use althing_types::{Address, B256, Bloom, Bytes, FiscoTransaction, Log, Receipt, RecoveredTransaction, Steps, U256};
use serde::Serialize;

use crate::backend::{BlockView, MinedReceipt};
use crate::types::Quantity;

/// A block header in Ethereum's JSON form, which is also used for `newHeads` notifications.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct HeaderObject<'a> {
    hash: B256,
    #[serde(flatten)]
    header: &'a Header,
    #[serde(flatten)]
    aura: Option<AuraFields>,
}

/// The additional JSON fields of a block in an Aura group, as the Parity client defines them.
#[derive(Serialize)]
struct AuraFields {
    author: Address,
    /// The block's Aura step (time slot) as a decimal string, whereas all other numbers are hex.
    step: String,
}

impl<'a> HeaderObject<'a> {
    /// Creates the JSON form of a header with its block hash.
    pub(crate) fn new(hash: B256, header: &'a Header) -> Self {
        Self {
            hash,
            header,
            aura: None,
        }
    }

    /// Adds the `author` and `step` fields if `steps` is given, which is the case in Aura groups.
    pub(crate) fn with_step(mut self, steps: Option<Steps>, unix_ms: u64) -> Self {
        self.aura = steps.map(|steps| AuraFields {
            author: self.header.beneficiary,
            step: steps.at(unix_ms).to_string(),
        });
        self
    }
}

/// A block in Ethereum's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BlockObject<'a> {
    #[serde(flatten)]
    header: HeaderObject<'a>,
    total_difficulty: U256,
    size: Quantity,
    transactions: Transactions<'a>,
    uncles: [B256; 0],
    #[serde(skip_serializing_if = "Option::is_none")]
    withdrawals: Option<[(); 0]>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Transactions<'a> {
    Hashes(Vec<B256>),
    Objects(Vec<TransactionObject<'a>>),
}

impl<'a> BlockObject<'a> {
    /// Creates the JSON form of a block, with complete transactions if `full` is set, and otherwise only their hashes.
    pub(crate) fn new(view: &'a BlockView, full: bool, steps: Option<Steps>) -> Self {
        let block = &*view.block;
        let transactions = if full {
            Transactions::Objects(
                (0..)
                    .map_while(|index| TransactionObject::of_block(view, index))
                    .collect(),
            )
        } else {
            Transactions::Hashes(block.transactions.iter().map(|t| t.hash()).collect())
        };
        let header = &block.header;
        Self {
            header: HeaderObject::new(view.hash, header).with_step(steps, block.section.unix_ms),
            // Every block of a chain has the same difficulty here.
            total_difficulty: header
                .difficulty
                .saturating_mul(U256::from(header.number).saturating_add(U256::ONE)),
            size: Quantity(ethereum_size(view)),
            transactions,
            uncles: [],
            withdrawals: header.withdrawals_root.map(|_| []),
        }
    }
}

/// Returns the size in bytes that the block has in Ethereum's RLP encoding: the header, the transactions and an empty
/// list of ommers.
fn ethereum_size(view: &BlockView) -> u64 {
    debug_assert_eq!(view.block.header.ommers_hash, EMPTY_OMMER_ROOT_HASH);
    let list = |payload: usize| {
        alloy_rlp::Header {
            list: true,
            payload_length: payload,
        }
        .length()
            + payload
    };
    let item = |raw: &Bytes| match raw.first() {
        // A legacy transaction is a list itself, a typed one travels as a string.
        Some(first) if *first >= 0xc0 => raw.len(),
        _ => raw.length(),
    };
    let transactions = list(view.block.transactions.iter().map(|t| item(t.raw())).sum());
    let total = list(view.block.header.length() + transactions + list(0));
    u64::try_from(total).unwrap_or(u64::MAX)
}

/// A transaction in Ethereum's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TransactionObject<'a> {
    #[serde(rename = "type")]
    kind: Quantity,
    hash: B256,
    block_hash: Option<B256>,
    block_number: Option<Quantity>,
    block_timestamp: Option<Quantity>,
    transaction_index: Option<Quantity>,
    from: Address,
    to: Option<Address>,
    nonce: Quantity,
    gas: Quantity,
    gas_price: U256,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_fee_per_gas: Option<U256>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_priority_fee_per_gas: Option<U256>,
    value: U256,
    input: &'a Bytes,
    #[serde(skip_serializing_if = "Option::is_none")]
    chain_id: Option<Quantity>,
    #[serde(skip_serializing_if = "Option::is_none")]
    access_list: Option<&'a AccessList>,
    #[serde(skip_serializing_if = "Option::is_none")]
    authorization_list: Option<&'a [SignedAuthorization]>,
    v: Quantity,
    #[serde(skip_serializing_if = "Option::is_none")]
    y_parity: Option<Quantity>,
    r: U256,
    s: U256,
}

impl<'a> TransactionObject<'a> {
    /// Creates the JSON form of a transaction. `location` is `None` while it is still in the pool.
    pub(crate) fn new(recovered: &'a RecoveredTransaction, location: Option<TransactionLocation>) -> Self {
        Self::build(&recovered.transaction, recovered.sender, location)
    }

    /// Creates the JSON form of the transaction at `index` in a block, or returns `None` if the index is out of range.
    pub(crate) fn of_block(view: &'a BlockView, index: usize) -> Option<Self> {
        let transaction = view.block.transactions.get(index)?;
        let sender = view.senders.get(index).copied().unwrap_or_default();
        Some(Self::build(transaction, sender, Some(location(view, index as u64))))
    }

    fn build(
        transaction: &'a althing_types::Transaction,
        from: Address,
        location: Option<TransactionLocation>,
    ) -> Self {
        let envelope = match transaction.envelope() {
            Envelope::Ethereum(envelope) => envelope,
            Envelope::Fisco(fisco) => return Self::of_fisco(transaction.hash(), fisco, from, location),
        };
        let typed = envelope.ty() != 0;
        let dynamic = envelope.is_dynamic_fee();
        let signature = envelope.signature();
        let parity = u64::from(signature.v());
        Self {
            kind: Quantity(u64::from(envelope.ty())),
            hash: transaction.hash(),
            block_hash: location.map(|l| l.block_hash),
            block_number: location.map(|l| Quantity(l.height)),
            block_timestamp: location.map(|l| Quantity(l.timestamp)),
            transaction_index: location.map(|l| Quantity(l.index)),
            from,
            to: envelope.to(),
            nonce: Quantity(envelope.nonce()),
            gas: Quantity(envelope.gas_limit()),
            gas_price: shown_price(envelope, location.is_some()),
            max_fee_per_gas: dynamic.then(|| U256::from(envelope.max_fee_per_gas())),
            max_priority_fee_per_gas: dynamic
                .then(|| U256::from(envelope.max_priority_fee_per_gas().unwrap_or_default())),
            value: envelope.value(),
            input: envelope.input(),
            chain_id: envelope.chain_id().map(Quantity),
            access_list: envelope.access_list(),
            authorization_list: envelope.authorization_list(),
            v: Quantity(match (typed, envelope.chain_id()) {
                (true, _) => parity,
                (false, None) => parity + 27,
                (false, Some(id)) => id.saturating_mul(2).saturating_add(35 + parity),
            }),
            y_parity: typed.then_some(Quantity(parity)),
            r: signature.r(),
            s: signature.s(),
        }
    }

    /// Presents a FISCO transaction as a legacy Ethereum one without a signature, nonce or chain id. Clients do not
    /// verify a zero signature, and FISCO's nonce and chain id do not mean the same as Ethereum's (ADR 0025).
    fn of_fisco(hash: B256, fisco: &'a FiscoTransaction, from: Address, location: Option<TransactionLocation>) -> Self {
        let request = &fisco.request;
        Self {
            kind: Quantity(0),
            hash,
            block_hash: location.map(|l| l.block_hash),
            block_number: location.map(|l| Quantity(l.height)),
            block_timestamp: location.map(|l| Quantity(l.timestamp)),
            transaction_index: location.map(|l| Quantity(l.index)),
            from,
            to: fisco.to(),
            nonce: Quantity(0),
            gas: Quantity(request.gas.saturating_to()),
            gas_price: U256::ZERO,
            max_fee_per_gas: None,
            max_priority_fee_per_gas: None,
            value: request.value,
            input: &request.input,
            chain_id: None,
            access_list: None,
            authorization_list: None,
            v: Quantity(0),
            y_parity: None,
            r: U256::ZERO,
            s: U256::ZERO,
        }
    }
}

/// Returns the `gasPrice` to report for a transaction. For types 0 and 1 it is the signed price, because clients hash
/// it. For types 2 and 4 it is the fee cap while pending, and 0 once mined.
fn shown_price(envelope: &TxEnvelope, mined: bool) -> U256 {
    match envelope.gas_price() {
        Some(signed) => U256::from(signed),
        None if mined => U256::ZERO,
        None => U256::from(envelope.max_fee_per_gas()),
    }
}

/// Returns the location of the transaction at `index` in a block.
pub(crate) fn location(view: &BlockView, index: u64) -> TransactionLocation {
    let header = &view.block.header;
    TransactionLocation {
        height: header.number,
        block_hash: view.hash,
        timestamp: header.timestamp,
        index,
    }
}

/// A receipt in Ethereum's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ReceiptObject<'a> {
    #[serde(rename = "type")]
    kind: Quantity,
    status: Quantity,
    transaction_hash: B256,
    transaction_index: Quantity,
    block_hash: B256,
    block_number: Quantity,
    from: Address,
    to: Option<Address>,
    contract_address: Option<Address>,
    cumulative_gas_used: Quantity,
    gas_used: Quantity,
    effective_gas_price: Quantity,
    logs: Vec<LogObject<'a>>,
    logs_bloom: &'a Bloom,
    /// The revert data of a failed transaction, as in Besu. Connectors decode the field as hex.
    #[serde(skip_serializing_if = "Option::is_none")]
    revert_reason: Option<&'a Bytes>,
}

impl<'a> ReceiptObject<'a> {
    /// Creates the JSON form of a committed transaction's receipt.
    pub(crate) fn new(mined: &'a MinedReceipt) -> Self {
        let transaction = &mined.mined.recovered.transaction;
        let from = mined.mined.recovered.sender;
        Self::build(
            &mined.receipt,
            transaction,
            from,
            mined.mined.location,
            mined.first_log_index,
        )
    }

    /// Creates the JSON forms of all receipts of a block.
    pub(crate) fn of_block(view: &'a BlockView, receipts: &'a [Receipt]) -> Vec<Self> {
        let mut first_log = 0;
        let rows = receipts.iter().zip(&view.block.transactions).zip(view.senders.iter());
        rows.zip(0..)
            .map(|(((receipt, transaction), from), index)| {
                let object = Self::build(receipt, transaction, *from, location(view, index), first_log);
                first_log += receipt.logs.len() as u64;
                object
            })
            .collect()
    }

    fn build(
        receipt: &'a Receipt,
        transaction: &althing_types::Transaction,
        from: Address,
        location: TransactionLocation,
        first_log: u64,
    ) -> Self {
        let hash = transaction.hash();
        Self {
            kind: Quantity(u64::from(receipt.transaction_type)),
            status: Quantity(u64::from(receipt.succeeded())),
            transaction_hash: hash,
            transaction_index: Quantity(location.index),
            block_hash: location.block_hash,
            block_number: Quantity(location.height),
            from,
            to: transaction.to(),
            contract_address: receipt.contract_address(),
            cumulative_gas_used: Quantity(receipt.cumulative_gas_used),
            gas_used: Quantity(receipt.gas_used),
            effective_gas_price: Quantity(0),
            logs: receipt
                .logs
                .iter()
                .zip(first_log..)
                .map(|(log, i)| LogObject::build(log, hash, location, i))
                .collect(),
            logs_bloom: &receipt.logs_bloom,
            revert_reason: Some(&receipt.output).filter(|output| !receipt.succeeded() && !output.is_empty()),
        }
    }
}

/// A log (contract event) in Ethereum's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LogObject<'a> {
    address: Address,
    topics: &'a [B256],
    data: &'a Bytes,
    block_hash: B256,
    block_number: Quantity,
    block_timestamp: Quantity,
    transaction_hash: B256,
    transaction_index: Quantity,
    log_index: Quantity,
    removed: bool,
}

impl<'a> LogObject<'a> {
    /// Creates the JSON form of a log, including its position in the chain.
    pub(crate) fn new(entry: &'a LogEntry) -> Self {
        Self::build(&entry.log, entry.transaction, entry.location, entry.log_index)
    }

    pub(crate) fn build(log: &'a Log, transaction_hash: B256, location: TransactionLocation, log_index: u64) -> Self {
        Self {
            address: log.address,
            topics: log.data.topics(),
            data: &log.data.data,
            block_hash: location.block_hash,
            block_number: Quantity(location.height),
            block_timestamp: Quantity(location.timestamp),
            transaction_hash,
            transaction_index: Quantity(location.index),
            log_index: Quantity(log_index),
            removed: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::json_size;

    use super::*;
    use crate::longest::{self, assert_within};

    #[test]
    fn longest_objects_are_within_the_sizes_by_which_blocks_are_filled() {
        for event in longest::events() {
            assert_within(&LogObject::new(&event), json_size::event(&event.log));
        }
        for recovered in longest::transactions() {
            let bound = json_size::transaction(&recovered.transaction);
            assert_within(&TransactionObject::new(&recovered, Some(longest::LOCATION)), bound);
            assert_within(recovered.transaction.raw(), bound);
        }
        for mined in longest::receipts() {
            let bound = json_size::receipt(&mined.receipt);
            assert_within(&ReceiptObject::new(&mined), bound);
            assert_within(&Bytes::from(mined.receipt.consensus_bytes()), bound);
        }
        assert_within(
            &BlockObject::new(&longest::empty_block(), true, None),
            longest::BLOCK_FRAME_BYTES,
        );
    }
}
