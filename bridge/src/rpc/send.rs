//! Transactions of a person who waits for them. The agent keeps its own nonces and raises its own prices.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U64, U128};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{Block, Client, Error, Receipt};
use crate::abi::Call;
use crate::key::{Fees, Key, Unsigned};

const PATIENCE: Duration = Duration::from_secs(600);
/// The most that a transaction on Ethereum may ask for (EIP-7825).
const GAS_MAX: u64 = 1 << 24;

impl Client {
    /// The gas for a transaction, with a margin: the cost of a daily limit depends on the time of the block.
    pub async fn gas(&self, from: Address, to: TxKind, data: &Bytes) -> Result<u64, Error> {
        let mut transaction = json!({"from": from, "data": data});
        if let Some(to) = to.to() {
            transaction["to"] = json!(to);
        }
        self.ample_gas(json!([transaction])).await
    }

    /// Like [`Self::gas`], for the parameters of `eth_estimateGas`.
    pub(crate) async fn ample_gas(&self, params: serde_json::Value) -> Result<u64, Error> {
        let estimate: u64 = self.request::<U64>("eth_estimateGas", params).await?.to();
        let ample = estimate.saturating_add(estimate / 8 + 60_000);
        Ok(ample.min(GAS_MAX.max(estimate)))
    }

    /// Prices that still suffice after the base fee has doubled.
    pub async fn fees(&self) -> Result<Fees, Error> {
        let price: u128 = self.request::<U128>("eth_gasPrice", json!([])).await?.to();
        let (max, tip) = match self.request::<U128>("eth_maxPriorityFeePerGas", json!([])).await {
            Ok(tip) => (price.saturating_mul(2), Some(tip.to())),
            Err(Error::Refused { .. }) => (price, None),
            Err(error) => return Err(error),
        };
        Ok(Fees { max, tip })
    }

    /// Sends a transaction with the account's next nonce, unless a simulation of it fails.
    pub async fn send(&self, key: &Key, to: TxKind, data: Bytes) -> Result<B256, Error> {
        let unsigned = Unsigned {
            chain_id: self.chain_id,
            gas: self.gas(key.address(), to, &data).await?,
            fees: self.fees().await?,
            nonce: self.nonce(key.address(), Block::Pending).await?,
            to,
            data,
        };
        let (hash, raw) = key.sign_transaction(&unsigned);
        let Err(error) = self.request::<B256>("eth_sendRawTransaction", json!([raw])).await else {
            return Ok(hash);
        };
        // Only the answer may have been lost, and a user who is told of a failure would pay twice.
        let known = self.request::<serde_json::Value>("eth_getTransactionByHash", json!([hash]));
        known.await.ok().filter(|it| !it.is_null()).map(|_| hash).ok_or(error)
    }

    /// None until the transaction is in a block.
    pub async fn receipt(&self, hash: B256) -> Result<Option<Receipt>, Error> {
        self.request("eth_getTransactionReceipt", json!([hash])).await
    }

    /// Waits up to ten minutes until the transaction is in a block, and has succeeded.
    pub async fn confirm(&self, hash: B256) -> Result<Receipt, Error> {
        let receipt = wait(|| async { self.receipt(hash).await.ok().flatten() }).await;
        let receipt = receipt.ok_or_else(|| Error::Waiting(format!("transaction {hash}")))?;
        (receipt.status == U64::ONE)
            .then_some(receipt)
            .ok_or(Error::Failed(hash))
    }

    /// Sends a call, and waits for its success.
    pub async fn transact(&self, key: &Key, call: &Call) -> Result<Receipt, Error> {
        self.confirm(self.send(key, call.to.into(), call.data.clone()).await?)
            .await
    }

    /// Waits until the transactions that an account has sent so far are in blocks.
    pub(crate) async fn settle(&self, account: Address) -> Result<(), Error> {
        let sent = self.nonce(account, Block::Pending).await?;
        let settled = wait(|| async { self.nonce(account, Block::Latest).await.ok().filter(|it| *it >= sent) }).await;
        let waiting = || Error::Waiting(format!("an earlier transaction of {account}"));
        settled.map(drop).ok_or_else(waiting)
    }
}

/// Asks often at first, for a group, and then seldom, for a provider that counts requests.
async fn wait<T, F: Future<Output = Option<T>>>(ask: impl Fn() -> F) -> Option<T> {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        if let Some(answer) = ask().await {
            return Some(answer);
        }
        sleep((begun.elapsed() / 4).clamp(Duration::from_millis(20), Duration::from_secs(3))).await;
    }
    None
}
