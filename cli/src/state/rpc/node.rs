//! Sends JSON-RPC requests to the source's node, and bounds what it accepts in return.
//!
//! No message quotes the URL or a result, because either could contain credentials. The transport redacts the node's error texts.

use std::ops::RangeInclusive;
use std::time::Duration;

use alloy_primitives::U64;
use althing_bridge::rpc::{Error as TransportError, Http, Transport, printable};
use althing_client::http::Limits;
use althing_client::jsonrpc;
use anyhow::{Context, anyhow};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::block::Block;

/// The largest answer is the trace of a block. This size suffices for more than 100,000 written slots in one block.
const LIMITS: Limits = Limits {
    timeout: Duration::from_secs(300),
    connect_timeout: Some(Duration::from_secs(10)),
    response_bytes_max: 32 << 20,
};
/// The number of requests in a batch. By default, geth accepts 1,000 and Besu 1,024.
pub(super) const BATCH_REQUESTS: usize = 200;
/// How often a request without an answer is sent, and the pause in between.
const ATTEMPTS: u32 = 3;
const PAUSE: Duration = Duration::from_millis(500);

/// The remedy for a node that lacks old blocks or states.
pub(super) const USE_ARCHIVE: &str =
    "use an archive node that has executed every block since the genesis (docs/guides/import-state.md)";

/// The reason why a request has no usable result.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("the source gives no answer ({0})")]
    Unreachable(String),
    #[error("the source refuses {method} ({message})")]
    Refused { method: &'static str, message: String },
    #[error("the source's answer to {0} exceeds {limit} MiB", limit = LIMITS.response_bytes_max >> 20)]
    TooLong(&'static str),
    #[error("the source's answer to {0} is incomplete or malformed")]
    Malformed(&'static str),
}

impl Failure {
    /// Turns the failure into an error that ends with `remedy`. An unreachable source has a remedy of its own.
    pub(super) fn advise(self, remedy: &str) -> anyhow::Error {
        match self {
            Self::Unreachable(_) => {
                anyhow!("{self}; check the node and --rpc, and run the command again to continue where it stopped")
            }
            _ => anyhow!("{self}; {remedy}"),
        }
    }

    fn of(method: &'static str, error: jsonrpc::Error) -> Self {
        match error {
            jsonrpc::Error::Refused(error) => Self::Refused {
                method,
                message: printable(&error.message),
            },
            _ => Self::Malformed(method),
        }
    }
}

/// The node from which the source chain is read.
pub(super) struct Node(pub(super) Box<dyn Transport>);

impl Node {
    /// Creates a client for `url`, in which `USER:PASSWORD@` means basic authentication.
    pub(super) fn at(url: &str) -> anyhow::Result<Self> {
        Ok(Self(Box::new(Http::with_limits("--rpc", url, None, LIMITS)?)))
    }

    async fn post(&self, method: &'static str, request: &Value) -> Result<Value, Failure> {
        let mut attempt = 1;
        loop {
            match self.0.post(request).await {
                Ok(response) => return Ok(response),
                Err(TransportError::TooLong { .. }) => return Err(Failure::TooLong(method)),
                Err(_) if attempt < ATTEMPTS => tokio::time::sleep(PAUSE).await,
                Err(TransportError::Unreachable { why, .. }) => return Err(Failure::Unreachable(why)),
                Err(other) => return Err(Failure::Unreachable(other.to_string())),
            }
            attempt += 1;
        }
    }

    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        method: &'static str,
        parameters: Value,
    ) -> Result<T, Failure> {
        let response = self.post(method, &jsonrpc::request(method, parameters)).await?;
        jsonrpc::result(&response).map_err(|error| Failure::of(method, error))
    }

    /// Calls `method` once with each of the `parameters`, and returns the results in order.
    ///
    /// `accept` gets the index and the result of each call. It must return a value of bounded size, or `None` for a malformed
    /// result. A batch that fails is halved down to single requests, because nodes report their limits in many different ways.
    pub(super) async fn call_each<R: DeserializeOwned, T>(
        &self,
        method: &'static str,
        parameters: &[Value],
        accept: impl Fn(usize, R) -> Option<T>,
    ) -> Result<Vec<T>, Failure> {
        let mut results = Vec::with_capacity(parameters.len());
        let mut size = BATCH_REQUESTS;
        while results.len() < parameters.len() {
            let rest = &parameters[results.len()..];
            size = size.min(rest.len());
            match self.batch(method, &rest[..size]).await {
                Ok(batch) => {
                    for result in batch {
                        results.push(accept(results.len(), result).ok_or(Failure::Malformed(method))?);
                    }
                }
                Err(failure) if size == 1 || matches!(failure, Failure::Unreachable(_)) => return Err(failure),
                Err(_) => size /= 2,
            }
        }
        Ok(results)
    }

    async fn batch<R: DeserializeOwned>(&self, method: &'static str, parameters: &[Value]) -> Result<Vec<R>, Failure> {
        if let [only] = parameters {
            return Ok(vec![self.call(method, only.clone()).await?]);
        }
        let request = jsonrpc::batch(parameters.iter().map(|it| (method, it)));
        let responses = self.post(method, &request).await?;
        // Each search below reads all responses, so their number must be small.
        if responses.as_array().is_some_and(|all| all.len() > parameters.len()) {
            return Err(Failure::Malformed(method));
        }
        (0..parameters.len())
            .map(|id| jsonrpc::find(&responses, id).and_then(jsonrpc::result))
            .collect::<Result<_, _>>()
            .map_err(|error| Failure::of(method, error))
    }

    /// Calls a method without parameters whose result is a number.
    pub(super) async fn number(&self, method: &'static str) -> anyhow::Result<u64> {
        let number = self.call::<U64>(method, json!([])).await;
        let remedy = "check that --rpc is the JSON-RPC endpoint of an Ethereum-compatible node";
        Ok(number.map_err(|failure| failure.advise(remedy))?.to())
    }

    /// Returns a block with all fields of its header, or `None` if the node lacks the block.
    pub(super) async fn find_header(&self, number: u64) -> anyhow::Result<Option<Value>> {
        let header = self
            .call("eth_getBlockByNumber", json!([U64::from(number), false]))
            .await;
        header.map_err(|failure| failure.advise(USE_ARCHIVE))
    }

    /// Like [`Node::find_header`], but fails if the node lacks the block.
    pub(super) async fn header(&self, number: u64) -> anyhow::Result<Value> {
        let header = self.find_header(number).await?;
        header.with_context(|| format!("the source has no block {number}; check --height and --rpc"))
    }

    /// Returns the first blocks of a range, at most one batch of them.
    pub(super) async fn blocks(&self, range: RangeInclusive<u64>) -> anyhow::Result<Vec<Block>> {
        let numbers: Vec<u64> = range.take(BATCH_REQUESTS).collect();
        let parameters: Vec<_> = numbers.iter().map(|it| json!([U64::from(*it), false])).collect();
        let accept = |index: usize, block: Option<Block>| {
            block
                .as_ref()
                .is_none_or(|it| it.number == numbers[index])
                .then_some(block)
        };
        let blocks = self.call_each("eth_getBlockByNumber", &parameters, accept).await;
        let blocks = blocks.map_err(|failure| failure.advise(USE_ARCHIVE))?;
        let found = blocks.into_iter().zip(&numbers).map(|(block, number)| {
            block
                .with_context(|| format!("the source lacks block {number}; if it has pruned that block, {USE_ARCHIVE}"))
        });
        found.collect()
    }
}
