//! Estimates gas and fees, and sends transactions and waits for their receipts on behalf of interactive commands. The
//! bridge agent manages its nonces and replacements itself, in `agent::outbox`.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U64, U128};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::{Block, Client, Error, Receipt};
use crate::abi::Call;
use crate::key::{Fees, Key, Unsigned};

const PATIENCE: Duration = Duration::from_secs(600);
/// How long an endpoint may take to show the receipt of a transaction whose nonce it already shows as used.
const RECEIPT_DELAY_MAX: Duration = Duration::from_secs(5);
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
        let estimate: u64 = self.request::<U64>("eth_estimateGas", params).await?.to();
        let ample = estimate.saturating_add(estimate / 8 + 60_000);
        Ok(ample.min(GAS_MAX.max(estimate)))
    }

    /// Returns gas prices for a new transaction. On a chain with EIP-1559 they still suffice after the base fee has
    /// doubled.
    pub async fn fees(&self) -> Result<Fees, Error> {
        let price: u128 = self.request::<U128>("eth_gasPrice", json!([])).await?.to();
        let (max, tip) = match self.request::<U128>("eth_maxPriorityFeePerGas", json!([])).await {
            Ok(tip) => (price.saturating_mul(2), Some(tip.to())),
            Err(Error::Refused { .. }) => (price, None),
            Err(error) => return Err(error),
        };
        Ok(Fees { max, tip })
    }

    /// Signs and sends a transaction with the account's next nonce, and returns its hash. Fails if its simulation
    /// reverts or no endpoint accepts it.
    pub async fn send(&self, key: &Key, to: TxKind, data: Bytes) -> Result<B256, Error> {
        Ok(self.send_next(key, to, data).await?.0)
    }

    /// Does what [`Self::send`] does, and also returns the transaction's nonce.
    async fn send_next(&self, key: &Key, to: TxKind, data: Bytes) -> Result<(B256, u64), Error> {
        let unsigned = Unsigned {
            chain_id: self.chain_id,
            gas: self.gas(key.address(), to, &data).await?,
            fees: self.fees().await?,
            nonce: self.nonce(key.address(), Block::Pending).await?,
            to,
            data,
        };
        let (hash, raw) = key.sign_transaction(&unsigned)?;
        let sent = (hash, unsigned.nonce);
        let Err(error) = self.request::<B256>("eth_sendRawTransaction", json!([raw])).await else {
            return Ok(sent);
        };
        // The transaction may have been accepted and only the response lost. A user who is told of a failure would then
        // pay twice.
        let known = self.request::<serde_json::Value>("eth_getTransactionByHash", json!([hash]));
        known.await.ok().filter(|it| !it.is_null()).map(|_| sent).ok_or(error)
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

    /// Does what [`Self::transact`] does, for an account that another program uses too, such as that of a running agent.
    /// Returns `None` if that program has replaced the transaction with one of its own.
    pub async fn transact_shared(&self, key: &Key, call: &Call) -> Result<Option<Receipt>, Error> {
        let (hash, nonce) = self.send_next(key, call.to.into(), call.data.clone()).await?;
        let next_nonce = || self.nonce(key.address(), Block::Latest);
        let used = wait(|| async { next_nonce().await.ok().filter(|next| *next > nonce) }).await;
        used.ok_or_else(|| Error::Waiting(format!("transaction {hash}")))?;
        let has_receipt = || async { self.receipt(hash).await.ok().flatten() };
        match timeout(RECEIPT_DELAY_MAX, wait(has_receipt)).await {
            Ok(_) => self.confirm(hash).await.map(Some),
            Err(_) => Ok(None),
        }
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
