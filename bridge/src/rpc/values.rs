//! The arguments and results of Ethereum's JSON-RPC methods.

use alloy_primitives::{Address, B256, Bytes, U64};
use alloy_sol_types::SolEvent;
use serde::{Deserialize, Serialize};

/// The block that a request refers to, by number or by tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub enum Block {
    Number(u64),
    Finalized,
    Safe,
    Latest,
    Pending,
}

impl From<Block> for String {
    fn from(block: Block) -> Self {
        match block {
            Block::Number(number) => format!("{number:#x}"),
            tag => format!("{tag:?}").to_lowercase(),
        }
    }
}

/// Selects the events of one contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filter {
    pub address: Address,
    /// The accepted values for each topic position, as in `eth_getLogs`.
    pub topics: Vec<Vec<B256>>,
}

/// An event emitted by a contract, as returned by `eth_getLogs` or in a receipt.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Log {
    pub address: Address,
    pub topics: Vec<B256>,
    pub data: Bytes,
    pub block_number: U64,
    pub transaction_hash: B256,
}

impl Log {
    /// Decodes the log as the event `E`. Returns `None` if it is another event or was not emitted by `contract`.
    pub fn decode<E: SolEvent>(&self, contract: Address) -> Option<E> {
        let is_it = self.address == contract && self.topics.first() == Some(&E::SIGNATURE_HASH);
        is_it.then(|| E::decode_raw_log(self.topics.iter().copied(), &self.data).ok())?
    }
}

/// The fields of a transaction receipt that the bridge uses.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    pub transaction_hash: B256,
    pub block_number: U64,
    /// The transaction's outcome: 1 for success, 0 for failure.
    pub status: U64,
    pub gas_used: U64,
    pub contract_address: Option<Address>,
    pub logs: Vec<Log>,
}
