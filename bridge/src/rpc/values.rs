//! The arguments and results of Ethereum's JSON-RPC methods.

use alloy_primitives::{Address, B256, Bytes, U64};
use alloy_sol_types::SolEvent;
use serde::{Deserialize, Serialize};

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
    /// The accepted values at each position.
    pub topics: Vec<Vec<B256>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Log {
    pub address: Address,
    pub topics: Vec<B256>,
    pub data: Bytes,
    pub block_number: U64,
    pub block_hash: B256,
    pub transaction_hash: B256,
}

impl Log {
    /// None unless it is this event of this contract.
    pub fn decode<E: SolEvent>(&self, contract: Address) -> Option<E> {
        let is_it = self.address == contract && self.topics.first() == Some(&E::SIGNATURE_HASH);
        is_it.then(|| E::decode_raw_log(self.topics.iter().copied(), &self.data).ok())?
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    pub transaction_hash: B256,
    pub block_number: U64,
    /// 1 for success.
    pub status: U64,
    pub gas_used: U64,
    pub contract_address: Option<Address>,
    pub logs: Vec<Log>,
}
