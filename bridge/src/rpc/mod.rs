//! A client of Ethereum's JSON-RPC for one chain.

mod error;
mod http;
mod send;
mod values;

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use alloy_primitives::{Address, Bytes, U64};
use alloy_sol_types::SolCall;
use althing_bridge_types::Finality;
use althing_client::jsonrpc;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub use self::error::{Error, printable};
pub use self::http::{Http, Transport};
pub use self::values::{Block, Filter, Log, Receipt};

/// An Ethereum JSON-RPC client for one chain. It trusts whichever endpoint answers, and fails over to the next on an
/// error. To compare endpoints, create one client for each.
pub struct Client {
    chain_id: u64,
    endpoints: Vec<Endpoint>,
    /// The index of the endpoint that answered last.
    current: AtomicUsize,
    /// The maximum number of blocks in the next `eth_getLogs` query. It shrinks when a server refuses a range, and
    /// grows after a success.
    span: AtomicU64,
}

struct Endpoint {
    transport: Box<dyn Transport>,
    /// Whether the endpoint has reported the expected chain id since its last transport failure.
    is_checked: AtomicBool,
}

impl Endpoint {
    async fn ask<T: DeserializeOwned>(&self, method: &str, params: &Value) -> Result<T, Error> {
        let request = jsonrpc::request(method, params);
        let answer = self.transport.post(&request).await;
        let answer = answer.inspect_err(|_| self.is_checked.store(false, Relaxed))?;
        jsonrpc::result(&answer).map_err(|error| match error {
            jsonrpc::Error::Refused(error) => Error::of(self.transport.name(), &error),
            _ => Error::Malformed {
                method: method.to_owned(),
            },
        })
    }

    async fn request<T: DeserializeOwned>(&self, expected: u64, method: &str, params: &Value) -> Result<T, Error> {
        if !self.is_checked.load(Relaxed) {
            let found = self.ask::<U64>("eth_chainId", &json!([])).await?.to();
            if found != expected {
                let endpoint = self.transport.name().to_owned();
                return Err(Error::WrongChain {
                    endpoint,
                    found,
                    expected,
                });
            }
            self.is_checked.store(true, Relaxed);
        }
        self.ask(method, params).await
    }
}

fn shaped<T: DeserializeOwned>(method: &str, result: Value) -> Result<T, Error> {
    let method = method.to_owned();
    serde_json::from_value(result).map_err(|_| Error::Malformed { method })
}

/// Returns the URLs in `text`, one per line, skipping blank lines and comments that start with `#`.
pub(crate) fn listed_urls(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(str::trim);
    lines.filter(|it| !it.is_empty() && !it.starts_with('#'))
}

impl Client {
    /// Creates a client that uses the endpoints `transports`. Each must report `chain_id` before it is used.
    pub fn new(chain_id: u64, transports: Vec<Box<dyn Transport>>) -> Self {
        let endpoint = |transport| Endpoint {
            transport,
            is_checked: AtomicBool::new(false),
        };
        Self {
            chain_id,
            endpoints: transports.into_iter().map(endpoint).collect(),
            current: AtomicUsize::new(0),
            span: AtomicU64::new(u64::MAX),
        }
    }

    /// Creates a client for the URLs in `text`, one per line. Error messages call them "endpoint 1" and so on. Fails if
    /// a URL is invalid.
    pub fn of_urls(chain_id: u64, text: &str) -> anyhow::Result<Self> {
        let mut transports: Vec<Box<dyn Transport>> = Vec::new();
        for (position, url) in (1..).zip(listed_urls(text)) {
            transports.push(Box::new(Http::new(&format!("endpoint {position}"), url, None)?));
        }
        Ok(Self::new(chain_id, transports))
    }

    /// Returns the chain id that the endpoints must report.
    pub const fn chain_id(&self) -> u64 {
        self.chain_id
    }

    /// Sends a JSON-RPC request, trying each endpoint in turn until one answers.
    ///
    /// # Errors
    ///
    /// A contract revert is returned at once. If all endpoints fail, returns the first `Refused` or `TooLong` error, or
    /// else the first error.
    pub async fn request<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T, Error> {
        let first = self.current.load(Relaxed);
        let count = self.endpoints.len();
        let mut errors = Vec::new();
        for index in (first..count).chain(0..first) {
            match self.endpoints[index].request(self.chain_id, method, &params).await {
                Err(error) if !matches!(error, Error::Reverted(_)) => errors.push(error),
                answer => {
                    self.current.store(index, Relaxed);
                    return answer;
                }
            }
        }
        let telling = errors
            .into_iter()
            .min_by_key(|it| !matches!(it, Error::Refused { .. } | Error::TooLong { .. }));
        Err(telling.unwrap_or_else(|| Error::Unreachable {
            endpoint: format!("chain {}", self.chain_id),
            why: "it has no endpoint".to_owned(),
        }))
    }

    /// Calls a read-only contract function at `block` and decodes its result. Fails if the request fails, the call
    /// reverts or the result has another type.
    pub async fn call<C: SolCall>(&self, contract: Address, function: &C, block: Block) -> Result<C::Return, Error> {
        let params = json!([{"to": contract, "data": Bytes::from(function.abi_encode())}, block]);
        let answer: Bytes = self.request("eth_call", params).await?;
        let function = C::SIGNATURE;
        C::abi_decode_returns(&answer).map_err(|_| Error::OtherContract { contract, function })
    }

    /// Returns the code of `account` at `block`, which is empty if it has none.
    pub async fn code(&self, account: Address, block: Block) -> Result<Bytes, Error> {
        self.request("eth_getCode", json!([account, block])).await
    }

    /// Returns the transaction count of `account` at `block`.
    pub async fn nonce(&self, account: Address, block: Block) -> Result<u64, Error> {
        let nonce: U64 = self.request("eth_getTransactionCount", json!([account, block])).await?;
        Ok(nonce.to())
    }

    /// Returns the number of the chain's newest block.
    pub async fn height(&self) -> Result<u64, Error> {
        Ok(self.request::<U64>("eth_blockNumber", json!([])).await?.to())
    }

    /// Returns the number of the newest block that is final under the rule `finality`, or 0 if there is none yet.
    pub async fn final_height(&self, finality: Finality) -> Result<u64, Error> {
        let tag = match finality {
            Finality::Depth(depth) => return Ok(self.height().await?.saturating_sub(depth)),
            Finality::Finalized => Block::Finalized,
            Finality::Safe => Block::Safe,
        };
        let method = "eth_getBlockByNumber";
        let block: Value = self.request(method, json!([tag, false])).await?;
        // A young chain has no such block yet.
        Ok(shaped::<Option<U64>>(method, block["number"].clone())?
            .unwrap_or_default()
            .to())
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

impl std::fmt::Debug for Client {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Client({})", self.chain_id)
    }
}
