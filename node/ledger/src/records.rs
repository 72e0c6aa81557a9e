//! The encoding of database values. A value that cannot be decoded yields [`LedgerError::Corrupt`], never a default.

use std::sync::Arc;

use alloy_primitives::logs_bloom;
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::transaction::Transaction;
use althing_types::{
    Account, Address, B256, Block, Bytes, HashFn, Header, Log, NodeId, Receipt, SealerSet, Section, U256,
};

use crate::LedgerError;

/// Decodes a stored RLP value. On failure, returns a `Corrupt` error that describes the value as `what`.
pub(crate) fn decode<T: Decodable>(what: impl Fn() -> String, bytes: &[u8]) -> Result<T, LedgerError> {
    alloy_rlp::decode_exact(bytes).map_err(|e| LedgerError::corrupt(what(), e))
}

/// The record of the node, chain, group and genesis to which a ledger belongs.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Identity {
    pub(crate) node_id: Bytes,
    pub(crate) chain_id: u64,
    pub(crate) group_id: u32,
    pub(crate) genesis_hash: B256,
}

/// The stored height and hash of the newest block, with the chain's transaction totals. Every commit rewrites it.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct HeadRecord {
    pub(crate) height: u64,
    pub(crate) hash: B256,
    pub(crate) transactions_total: u64,
    pub(crate) failed_total: u64,
}

/// A block header as stored, with its hash, its consensus metadata (`Section`) and the number of transactions.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct StoredHeader {
    /// The block hash.
    pub hash: B256,
    /// How many transactions the block has.
    pub transactions: u32,
    /// The block's fields beyond the Ethereum header. The header's `extraData` is their hash.
    pub section: Section,
    pub header: Header,
}

impl StoredHeader {
    /// Decodes a stored header, and verifies that its block number is `height`.
    pub(crate) fn read(height: u64, bytes: &[u8]) -> Result<Self, LedgerError> {
        let what = || format!("header of block {height}");
        let record: Self = decode(what, bytes)?;
        match record.header.number {
            found if found == height => Ok(record),
            found => Err(LedgerError::corrupt(what(), format!("it says it is block {found}"))),
        }
    }

    /// Verifies that the header matches the stored block hash, and the consensus metadata (`Section`) matches the
    /// header's `extraData`.
    pub(crate) fn verify(self, hash: HashFn) -> Result<Self, LedgerError> {
        let found = althing_types::block::header_hash(&self.header, hash);
        let what = || format!("header of block {}", self.header.number);
        if found != self.hash {
            return Err(LedgerError::corrupt(
                what(),
                format!("it hashes to {found}, stored under {}", self.hash),
            ));
        }
        if self.header.extra_data[..] != self.section.hash(hash)[..] {
            return Err(LedgerError::corrupt(
                what(),
                "its section does not hash to its extraData",
            ));
        }
        Ok(self)
    }
}

/// The transactions of a block with their senders.
#[derive(RlpEncodable, RlpDecodable)]
pub(crate) struct BodyRecord {
    pub(crate) transactions: Vec<Bytes>,
    pub(crate) senders: Vec<Address>,
}

impl BodyRecord {
    pub(crate) fn of(block: &Block, senders: &[Address]) -> Self {
        Self {
            transactions: block.transactions.iter().map(|t| t.raw().clone()).collect(),
            senders: senders.to_vec(),
        }
    }

    pub(crate) fn read(height: u64, bytes: &[u8]) -> Result<Self, LedgerError> {
        let what = || format!("body of block {height}");
        let body: Self = decode(what, bytes)?;
        if body.senders.len() == body.transactions.len() {
            return Ok(body);
        }
        let why = format!(
            "{} transactions, {} senders",
            body.transactions.len(),
            body.senders.len()
        );
        Err(LedgerError::corrupt(what(), why))
    }

    /// Decodes the transaction at `index`, or returns `None` if there is none. `height` is used in error messages.
    pub(crate) fn transaction(
        &self,
        height: u64,
        index: u32,
        hash: HashFn,
    ) -> Result<Option<Arc<Transaction>>, LedgerError> {
        let Some(raw) = self.transactions.get(index as usize) else {
            return Ok(None);
        };
        let what = || format!("transaction {index} of block {height}");
        let transaction = Transaction::decode(raw.clone(), hash).map_err(|e| LedgerError::corrupt(what(), e))?;
        Ok(Some(Arc::new(transaction)))
    }
}

/// A receipt as stored, with its transaction's hash and the block-wide index of its first log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredReceipt {
    /// The hash of the transaction that produced the receipt.
    pub transaction_hash: B256,
    /// The index of the receipt's first log among all logs of the block.
    pub first_log_index: u64,
    pub receipt: Receipt,
}

/// The stored fields of a receipt. Its Bloom filter is left out, because it follows from the logs.
///
/// The transaction's hash stays. Each event in a search result has it, and deriving it would read the block's whole body.
#[derive(RlpEncodable, RlpDecodable)]
pub(crate) struct ReceiptRecord {
    pub(crate) transaction_hash: B256,
    pub(crate) first_log_index: u64,
    transaction_type: u8,
    status: u32,
    gas_used: u64,
    cumulative_gas_used: u64,
    pub(crate) logs: Vec<Log>,
    contract: Bytes,
    output: Bytes,
}

impl ReceiptRecord {
    /// Decodes a stored receipt. `height` and `index` are used in error messages.
    pub(crate) fn read(height: u64, index: u32, bytes: &[u8]) -> Result<Self, LedgerError> {
        decode(|| format!("receipt {index} of block {height}"), bytes)
    }
}

impl StoredReceipt {
    /// Encodes the receipt for storage.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let receipt = &self.receipt;
        alloy_rlp::encode(ReceiptRecord {
            transaction_hash: self.transaction_hash,
            first_log_index: self.first_log_index,
            transaction_type: receipt.transaction_type,
            status: receipt.status,
            gas_used: receipt.gas_used,
            cumulative_gas_used: receipt.cumulative_gas_used,
            logs: receipt.logs.clone(),
            contract: receipt.contract.clone(),
            output: receipt.output.clone(),
        })
    }

    /// Decodes a stored receipt, and computes its Bloom filter.
    pub(crate) fn read(height: u64, index: u32, bytes: &[u8]) -> Result<Self, LedgerError> {
        let record = ReceiptRecord::read(height, index, bytes)?;
        Ok(Self {
            transaction_hash: record.transaction_hash,
            first_log_index: record.first_log_index,
            receipt: Receipt {
                transaction_type: record.transaction_type,
                status: record.status,
                gas_used: record.gas_used,
                cumulative_gas_used: record.cumulative_gas_used,
                logs_bloom: logs_bloom(&record.logs),
                logs: record.logs,
                contract: record.contract,
                output: record.output,
            },
        })
    }
}

/// Encodes a trie node that the block at `height` creates. The height tells pruning whether an obsolete node has returned.
pub(crate) fn encode_trie_node(height: u64, node: &[u8]) -> Vec<u8> {
    [&height.to_be_bytes(), node].concat()
}

/// Splits the result of [`encode_trie_node`] into the height and the node.
pub(crate) fn decode_trie_node(row: &[u8]) -> Result<(u64, &[u8]), LedgerError> {
    let parts = row.split_first_chunk();
    let (height, node) = parts.ok_or_else(|| LedgerError::corrupt("trie node", format!("{} bytes", row.len())))?;
    Ok((u64::from_be_bytes(*height), node))
}

#[derive(RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
struct AccountRecord {
    nonce: u64,
    balance: U256,
    /// The hash of the account's code, or `None` if it has no code.
    code_hash: Option<B256>,
}

/// Encodes an account for the latest state or the history.
pub(crate) fn encode_account(account: &Account) -> Vec<u8> {
    let code_hash = (account.code_hash != EMPTY_CODE_HASH).then_some(account.code_hash);
    let record = AccountRecord {
        nonce: account.nonce,
        balance: account.balance,
        code_hash,
    };
    let mut out = Vec::with_capacity(record.length());
    record.encode(&mut out);
    out
}

/// Decodes the result of [`encode_account`]. Empty bytes mean that the account does not exist.
pub(crate) fn decode_account(address: &Address, bytes: &[u8]) -> Result<Option<Account>, LedgerError> {
    if bytes.is_empty() {
        return Ok(None);
    }
    let AccountRecord {
        nonce,
        balance,
        code_hash,
    } = decode(|| format!("account {address}"), bytes)?;
    Ok(Some(Account {
        nonce,
        balance,
        code_hash: code_hash.unwrap_or(EMPTY_CODE_HASH),
    }))
}

/// Encodes a slot's value as big-endian bytes without leading zeros, so zero is empty.
pub(crate) fn encode_slot(value: &U256) -> Vec<u8> {
    value.to_be_bytes_trimmed_vec()
}

/// Decodes a slot's value from the result of [`encode_slot`]. `address` and `slot` are used in error messages.
pub(crate) fn decode_slot(address: &Address, slot: &U256, bytes: &[u8]) -> Result<U256, LedgerError> {
    U256::try_from_be_slice(bytes)
        .ok_or_else(|| LedgerError::corrupt(format!("slot {slot:#x} of {address}"), format!("{} bytes", bytes.len())))
}

/// Encodes a sealer set as its 64-byte nodeIDs, concatenated in order.
pub(crate) fn encode_sealers(sealers: &SealerSet) -> Vec<u8> {
    sealers.as_slice().iter().flat_map(|node| *node.as_bytes()).collect()
}

/// Decodes a sealer set from the result of [`encode_sealers`].
pub(crate) fn decode_sealers(bytes: &[u8]) -> Result<SealerSet, LedgerError> {
    let (nodes, rest) = bytes.as_chunks::<64>();
    if !rest.is_empty() {
        return Err(LedgerError::corrupt(
            "sealer set",
            format!("{} bytes are no multiple of 64", bytes.len()),
        ));
    }
    Ok(SealerSet::new(nodes.iter().map(|node| NodeId::new(*node)).collect()))
}

/// Decodes the block height and index that are stored under a transaction's hash.
pub(crate) fn decode_position(hash: &B256, bytes: &[u8]) -> Result<(u64, u32), LedgerError> {
    let corrupt = || {
        LedgerError::corrupt(
            format!("location of transaction {hash}"),
            format!("{} bytes", bytes.len()),
        )
    };
    let (height, index) = bytes.split_first_chunk::<8>().ok_or_else(corrupt)?;
    let index: [u8; 4] = index.try_into().map_err(|_| corrupt())?;
    Ok((u64::from_be_bytes(*height), u32::from_be_bytes(index)))
}

/// Decodes the height that is stored under a block's hash.
pub(crate) fn decode_height(hash: &B256, bytes: &[u8]) -> Result<u64, LedgerError> {
    let height = bytes
        .try_into()
        .map_err(|_| LedgerError::corrupt(format!("height of block {hash}"), format!("{} bytes", bytes.len())))?;
    Ok(u64::from_be_bytes(height))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_reads_back_and_no_bytes_are_no_account() {
        let address = Address::ZERO;
        let plain = Account {
            nonce: 3,
            balance: U256::from(5),
            code_hash: EMPTY_CODE_HASH,
        };
        let contract = Account {
            code_hash: B256::repeat_byte(1),
            ..plain
        };
        for account in [plain, contract] {
            assert_eq!(decode_account(&address, &encode_account(&account)), Ok(Some(account)));
        }
        assert_eq!(decode_account(&address, &[]), Ok(None));
        assert!(decode_account(&address, &[1, 2]).is_err());
    }

    #[test]
    fn a_slot_reads_back_and_zero_is_no_bytes() {
        for value in [U256::ZERO, U256::from(256), U256::MAX] {
            assert_eq!(
                decode_slot(&Address::ZERO, &U256::ZERO, &encode_slot(&value)),
                Ok(value)
            );
        }
        assert!(encode_slot(&U256::ZERO).is_empty());
        assert!(decode_slot(&Address::ZERO, &U256::ZERO, &[0; 33]).is_err());
    }
}
