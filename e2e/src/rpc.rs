//! JSON-RPC of one group on one node.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, B256};
use reqwest::header::{AUTHORIZATION, HeaderMap};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::task::JoinSet;

/// The bound on one answer.
const ANSWER: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub enum RpcError {
    /// No response, or one that is not JSON-RPC.
    Unreachable(String),
    /// The node refused, with JSON-RPC's code and message.
    Refused { code: i64, message: String },
}

impl std::fmt::Display for RpcError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Unreachable(why) => write!(f, "no answer: {why}"),
            Self::Refused { code, message } => write!(f, "refused with {code}: {message}"),
        }
    }
}

impl std::error::Error for RpcError {}

/// Where a transaction was included.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    pub transaction_hash: B256,
    pub block_hash: B256,
    /// The height of that block, as a hex quantity.
    pub block_number: String,
    /// `0x1` when it was carried out.
    pub status: String,
    /// The contract it made.
    pub contract_address: Option<Address>,
}

/// A client of one group on one node.
#[derive(Clone, Debug)]
pub struct Rpc {
    url: String,
    http: reqwest::Client,
    /// Tasks that end with the last clone.
    _tunnel: Arc<JoinSet<()>>,
}

impl Rpc {
    /// A client for an endpoint such as `http://127.0.0.1:8545/group/1`.
    pub fn new(url: impl Into<String>) -> anyhow::Result<Self> {
        Ok(Self {
            url: url.into(),
            http: builder().build()?,
            _tunnel: Arc::default(),
        })
    }

    /// The same client at another address of this machine.
    pub(crate) fn from(&self, address: IpAddr) -> anyhow::Result<Self> {
        Ok(Self {
            http: builder().local_address(address).build()?,
            ..self.clone()
        })
    }

    /// The same client, which shows a bearer token.
    pub fn with_token(self, token: &str) -> anyhow::Result<Self> {
        let http = builder().default_headers(authorization(Some(token))?).build()?;
        Ok(Self { http, ..self })
    }

    /// The same client, which keeps a tunnel to a pod open for as long as it is used, and may show a token.
    pub(crate) fn through(self, tunnel: JoinSet<()>, token: Option<&str>) -> anyhow::Result<Self> {
        Ok(Self {
            // A pod that is deleted during a request never answers it, and the caller must get to ask its successor.
            http: builder()
                .timeout(ANSWER)
                .default_headers(authorization(token)?)
                .build()?,
            _tunnel: Arc::new(tunnel),
            ..self
        })
    }

    /// The endpoint.
    pub fn url(&self) -> &str {
        &self.url
    }

    pub async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T, RpcError> {
        let unreachable = |e: reqwest::Error| RpcError::Unreachable(format!("{method} at {}: {e}", self.url));
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        let sent = self
            .http
            .post(&self.url)
            .json(&body)
            .send()
            .await
            .map_err(unreachable)?;
        let mut answer: Value = sent.json().await.map_err(unreachable)?;
        if let Some(error) = answer.get("error") {
            let message = error["message"].as_str().unwrap_or_default().to_owned();
            return Err(RpcError::Refused {
                code: error["code"].as_i64().unwrap_or_default(),
                message,
            });
        }
        serde_json::from_value(answer["result"].take())
            .map_err(|e| RpcError::Unreachable(format!("{method}: unexpected result: {e}")))
    }

    /// Sends a body, such as a batch, and reads no more of the answer than that it came.
    pub async fn post(&self, body: &Value) -> anyhow::Result<()> {
        self.http
            .post(&self.url)
            .json(body)
            .send()
            .await?
            .error_for_status()?
            .bytes()
            .await?;
        Ok(())
    }

    /// A call whose result is a hex quantity.
    pub async fn quantity(&self, method: &str, params: Value) -> Result<u64, RpcError> {
        let text: String = self.call(method, params).await?;
        quantity(&text).ok_or_else(|| RpcError::Unreachable(format!("{method}: {text} is no quantity")))
    }

    pub async fn height(&self) -> Result<u64, RpcError> {
        self.quantity("eth_blockNumber", json!([])).await
    }

    /// The hash of a block; none when the node does not have it.
    pub async fn block_hash(&self, height: u64) -> Result<Option<B256>, RpcError> {
        let block: Value = self
            .call("eth_getBlockByNumber", json!([format!("{height:#x}"), false]))
            .await?;
        Ok(serde_json::from_value(block["hash"].clone()).ok())
    }

    /// Returns the height of the genesis block, which is above 0 in a group that continues another chain.
    pub async fn genesis_height(&self) -> Result<u64, RpcError> {
        #[derive(serde::Deserialize)]
        struct Header {
            number: alloy_primitives::U64,
        }
        let header: Header = self.call("eth_getHeaderByNumber", json!(["earliest"])).await?;
        Ok(header.number.to())
    }

    /// Sends a signed transaction.
    pub async fn send_raw(&self, raw: &str) -> Result<B256, RpcError> {
        self.call("eth_sendRawTransaction", json!([raw])).await
    }

    /// The receipt; none before inclusion.
    pub async fn receipt(&self, hash: B256) -> Result<Option<Receipt>, RpcError> {
        self.call("eth_getTransactionReceipt", json!([hash])).await
    }

    /// The receipt, waited for. The error says where the transaction is instead.
    pub async fn mined(&self, hash: B256, bound: Duration) -> anyhow::Result<Receipt> {
        self.receipt_within(hash, crate::patience(bound)).await
    }

    /// As `mined`, for one attempt of several: it ends after exactly this long.
    pub async fn receipt_within(&self, hash: B256, duration: Duration) -> anyhow::Result<Receipt> {
        match crate::poll(duration, || async { self.receipt(hash).await.ok().flatten() }).await {
            Some(receipt) => Ok(receipt),
            None => anyhow::bail!(
                "the receipt of {hash} at {}: not within {duration:?}; {}",
                self.url,
                self.describe_wait(hash).await
            ),
        }
    }

    /// The node's answers about a transaction, its pool and its height, and the time they took.
    async fn describe_wait(&self, hash: B256) -> String {
        let begun = Instant::now();
        let (transaction, pool, height) = tokio::join!(
            self.call::<Value>("eth_getTransactionByHash", json!([hash])),
            self.call::<Value>("txpool_status", json!([])),
            self.height()
        );
        let place = transaction.map(|found| match found {
            Value::Null => "unknown to this node".to_owned(),
            found => format!("nonce {}, block {}", found["nonce"], found["blockNumber"]),
        });
        let pool = pool.map(|pool| pool.to_string());
        format!(
            "transaction {place:?}, pool {pool:?}, height {height:?}, answered in {:?}",
            begun.elapsed()
        )
    }
}

fn builder() -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .user_agent("althing-e2e")
        .timeout(crate::patience(ANSWER))
        .no_proxy()
}

fn authorization(token: Option<&str>) -> anyhow::Result<HeaderMap> {
    let mut headers = HeaderMap::new();
    if let Some(token) = token {
        headers.insert(AUTHORIZATION, format!("Bearer {token}").parse()?);
    }
    Ok(headers)
}

/// Reads a hex quantity.
pub(crate) fn quantity(text: &str) -> Option<u64> {
    u64::from_str_radix(text.strip_prefix("0x")?, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantity_is_hex_with_its_prefix() {
        assert_eq!(
            (quantity("0x1f"), quantity("1f"), quantity("0xzz")),
            (Some(31), None, None)
        );
    }

    #[tokio::test]
    async fn a_node_that_is_not_there_is_no_answer() {
        let rpc = Rpc::new("http://127.0.0.1:1/group/1").unwrap();
        assert!(matches!(rpc.height().await, Err(RpcError::Unreachable(_))));
    }
}
