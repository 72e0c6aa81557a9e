//! Estimates gas and fees, and sends transactions and waits for their receipts on behalf of interactive commands. The
//! bridge agent manages its nonces and replacements itself, in `agent::outbox`.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U64, U128};
use serde::Deserialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{Block, Client, Error, Receipt};
use crate::abi::Call;
use crate::key::{Fees, Key, Unsigned};

const PATIENCE: Duration = Duration::from_secs(600);
/// The highest gas limit that an Ethereum transaction may have (EIP-7825).
const GAS_MAX: u64 = 1 << 24;

impl Client {
    /// Estimates the gas for a transaction and adds a margin, because the cost of enforcing the bridge's daily limit
    /// depends on the block's timestamp. Fails if the transaction would revert.
    pub async fn gas(&self, from: Address, to: TxKind, data: &Bytes) -> Result<u64, Error> {
        let mut transaction = json!({"from": from, "data": data});
        if let Some(to) = to.to() {
            transaction["to"] = json!(to);
        }
        self.ample_gas(json!([transaction])).await
    }

    /// Calls `eth_estimateGas` with `params` and adds a safety margin to the result.
    pub(crate) async fn ample_gas(&self, params: serde_json::Value) -> Result<u64, Error> {
        let estimate: u64 = self.ranked("eth_estimateGas", params, |it: U64| it.to()).await?;
        let ample = estimate.saturating_add(estimate / 8 + 60_000);
        Ok(ample.min(GAS_MAX.max(estimate)))
    }

    /// Returns gas prices for a new transaction. On a chain with EIP-1559 they still suffice after the base fee has
    /// doubled.
    pub async fn fees(&self) -> Result<Fees, Error> {
        let ask = |method| self.ranked(method, json!([]), |it: U128| it.to::<u128>());
        let price = ask("eth_gasPrice").await?;
        let (max, tip) = match ask("eth_maxPriorityFeePerGas").await {
            Ok(tip) => (price.saturating_mul(2), Some(tip)),
            Err(Error::Refused { .. }) => (price, None),
            Err(error) => return Err(error),
        };
        Ok(Fees { max, tip })
    }

    /// Signs and sends a transaction with the account's next nonce, and returns its hash. Fails if its simulation
    /// reverts or too few endpoints accept it.
    pub async fn send(&self, key: &Key, to: TxKind, data: Bytes) -> Result<B256, Error> {
        let unsigned = Unsigned {
            chain_id: self.chain_id(),
            gas: self.gas(key.address(), to, &data).await?,
            fees: self.fees().await?,
            nonce: self.nonce(key.address(), Block::Pending).await?,
            to,
            data,
        };
        let (hash, raw) = key.sign_transaction(&unsigned)?;
        self.send_signed(hash, &raw).await.map(|()| hash)
    }

    /// Sends the signed transaction `raw`, which has this `hash`. Fails unless enough endpoints accept it or have it already.
    pub(crate) async fn send_signed(&self, hash: B256, raw: &Bytes) -> Result<(), Error> {
        #[derive(PartialEq, Deserialize)]
        struct Known {}

        let Err(error) = self.broadcast("eth_sendRawTransaction", json!([raw])).await else {
            return Ok(());
        };
        // An endpoint may have had the transaction from another, or only its response was lost. A user who is told of a
        // failure would then pay twice.
        let detached = self.detached();
        let known = detached.request::<Option<Known>>("eth_getTransactionByHash", json!([hash]));
        known.await.ok().flatten().map(drop).ok_or(error)
    }

    /// Returns the receipt of the transaction `hash`, or `None` if it is not yet in a block.
    pub async fn receipt(&self, hash: B256) -> Result<Option<Receipt>, Error> {
        self.request("eth_getTransactionReceipt", json!([hash])).await
    }

    /// Waits up to ten minutes for the transaction `hash` to be included, and returns its receipt. Fails on timeout or
    /// if the transaction has failed.
    pub async fn confirm(&self, hash: B256) -> Result<Receipt, Error> {
        let receipt = wait(|| async { self.receipt(hash).await.ok().flatten() }).await;
        let receipt = receipt.ok_or_else(|| Error::Waiting(format!("transaction {hash}")))?;
        (receipt.status == U64::ONE)
            .then_some(receipt)
            .ok_or(Error::Failed(hash))
    }

    /// Sends `call` as a transaction signed by `key`, and waits for its receipt. Fails unless the transaction succeeds.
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

/// Polls `ask` until it returns a value, or returns `None` after `PATIENCE`. The interval starts short, since a group
/// confirms quickly, and grows to spare the request quota of an RPC provider.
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
