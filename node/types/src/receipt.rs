//! Transaction receipts.

use alloy_consensus::{Eip658Value, Receipt as EthereumReceipt, ReceiptEnvelope, ReceiptWithBloom};
use alloy_eips::eip2718::Encodable2718;
use alloy_rlp::{RlpDecodable, RlpEncodable};

use crate::{Address, Bloom, Bytes, DecodeError, Log};

/// The result of an executed transaction: Ethereum's consensus fields, and further fields that clients request.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct Receipt {
    /// The EIP-2718 type of the transaction.
    pub transaction_type: u8,
    /// The outcome as a code from FISCO's receipt status table, for example 0 for success and 22 for a revert.
    pub status: u32,
    /// Gas used by this transaction alone.
    pub gas_used: u64,
    /// The gas used in the block up to and including this transaction.
    pub cumulative_gas_used: u64,
    /// The logs (events) that the transaction emitted, in order.
    pub logs: Vec<Log>,
    /// The Bloom filter over the addresses and topics of the logs.
    pub logs_bloom: Bloom,
    /// The address of the contract that the transaction created, or empty if it created none.
    pub contract: Bytes,
    /// The return data or the revert data.
    pub output: Bytes,
}

impl Receipt {
    /// Returns whether the transaction succeeded.
    pub const fn succeeded(&self) -> bool {
        self.status == 0
    }

    /// Returns the address of the contract that the transaction created, if any.
    pub fn contract_address(&self) -> Option<Address> {
        (self.contract.len() == Address::len_bytes()).then(|| Address::from_slice(&self.contract))
    }

    /// Returns Ethereum's EIP-2718 encoding of the receipt, from which the header's receipts root is computed.
    pub fn consensus_bytes(&self) -> Vec<u8> {
        let receipt = EthereumReceipt {
            status: Eip658Value::Eip658(self.succeeded()),
            cumulative_gas_used: self.cumulative_gas_used,
            logs: self.logs.clone(),
        };
        let with_bloom = ReceiptWithBloom {
            receipt,
            logs_bloom: self.logs_bloom,
        };
        let envelope = match self.transaction_type {
            1 => ReceiptEnvelope::Eip2930(with_bloom),
            2 => ReceiptEnvelope::Eip1559(with_bloom),
            4 => ReceiptEnvelope::Eip7702(with_bloom),
            _ => ReceiptEnvelope::Legacy(with_bloom),
        };
        envelope.encoded_2718()
    }

    /// Encodes the receipt with all its fields, as the ledger stores it.
    pub fn encode(&self) -> Vec<u8> {
        alloy_rlp::encode(self)
    }

    /// Decodes a receipt in the ledger's storage format, and fails if it is malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed("a receipt", e))
    }
}
