//! Reads the state, the finality and the events of a chain.

use std::sync::atomic::Ordering::Relaxed;

use alloy_primitives::{Address, Bytes, U64, U256};
use alloy_sol_types::SolCall;
use althing_bridge_types::Finality;
use serde::Deserialize;
use serde_json::json;

use super::{Block, Client, Error, Filter, Log};

impl Client {
    /// Replaces the tag of the newest block with its number if several endpoints must agree, so that they answer for the
    /// same block.
    pub async fn pin(&self, block: Block) -> Result<Block, Error> {
        match block {
            Block::Latest | Block::Pending if self.needed > 1 => Ok(Block::Number(self.height().await?)),
            block => Ok(block),
        }
    }

    /// Calls a read-only contract function at `block` and decodes its result. Fails if the request fails, the call
    /// reverts or the result has another type.
    pub async fn call<C: SolCall>(&self, contract: Address, function: &C, block: Block) -> Result<C::Return, Error> {
        let params = json!([{"to": contract, "data": Bytes::from(function.abi_encode())}, self.pin(block).await?]);
        let answer: Bytes = self.request("eth_call", params).await?;
        let function = C::SIGNATURE;
        C::abi_decode_returns(&answer).map_err(|_| Error::OtherContract { contract, function })
    }

    /// Returns the code of `account` at `block`, which is empty if it has none.
    pub async fn code(&self, account: Address, block: Block) -> Result<Bytes, Error> {
        self.request("eth_getCode", json!([account, self.pin(block).await?]))
            .await
    }

    /// Returns the balance of `account` at `block`, in wei.
    pub async fn balance(&self, account: Address, block: Block) -> Result<U256, Error> {
        self.request("eth_getBalance", json!([account, self.pin(block).await?]))
            .await
    }

    /// Returns the transaction count of `account` at `block`.
    pub async fn nonce(&self, account: Address, block: Block) -> Result<u64, Error> {
        self.ranked("eth_getTransactionCount", json!([account, block]), |it: U64| it.to())
            .await
    }

    /// Returns the number of the newest block that is final under the rule `finality`, or 0 if there is none yet.
    pub async fn final_height(&self, finality: Finality) -> Result<u64, Error> {
        #[derive(Deserialize)]
        struct Header {
            number: U64,
        }
        let tag = match finality {
            Finality::Depth(depth) => return Ok(self.height().await?.saturating_sub(depth)),
            Finality::Finalized => Block::Finalized,
            Finality::Safe => Block::Safe,
        };
        // A young chain has no such block yet.
        let number = |header: Option<Header>| header.map_or(0, |it| it.number.to());
        self.ranked("eth_getBlockByNumber", json!([tag, false]), number).await
    }

    /// Fetches the events that match `filter` in blocks `from` to `to`. Returns them with the last block searched,
    /// which is before `to` if the server limits the range. Blocks that a group's node has pruned count as having no events.
    pub async fn logs(&self, filter: &Filter, from: u64, to: u64) -> Result<(Vec<Log>, u64), Error> {
        let mut span = self.span.load(Relaxed).min(to.saturating_sub(from).saturating_add(1));
        loop {
            let last = from.saturating_add(span - 1);
            let from_block = Block::Number(from);
            let to_block = Block::Number(last);
            let params = json!([{"address": filter.address, "topics": filter.topics, "fromBlock": from_block, "toBlock": to_block}]);
            match self.request("eth_getLogs", params).await {
                Ok(logs) => {
                    // Widen the range again: an earlier refusal may have been due to a few blocks with many events.
                    self.span.fetch_max(span.saturating_add(span.div_ceil(8)), Relaxed);
                    return Ok((logs, last));
                }
                Err(Error::Pruned { oldest, .. }) if oldest > from => return Ok((Vec::new(), to.min(oldest - 1))),
                // Servers report their limits with different codes and messages, so any refusal halves the range.
                Err(Error::Refused { .. } | Error::TooLong { .. }) if span > 1 => {
                    span /= 2;
                    self.span.store(span, Relaxed);
                }
                Err(error) => return Err(error),
            }
        }
    }
}
