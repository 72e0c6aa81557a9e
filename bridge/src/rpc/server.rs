//! Sends JSON-RPC requests to one server, after checking its chain id.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use alloy_primitives::U64;
use althing_client::jsonrpc;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Error, Transport};

/// A JSON-RPC server that should serve the chain `chain_id`.
pub(super) struct Server {
    chain_id: u64,
    transport: Box<dyn Transport>,
    /// Whether the server has reported the expected chain id since its last transport failure.
    is_checked: AtomicBool,
}

impl Server {
    pub(super) fn new(chain_id: u64, transport: Box<dyn Transport>) -> Self {
        Self {
            chain_id,
            transport,
            is_checked: AtomicBool::new(false),
        }
    }

    pub(super) fn name(&self) -> &str {
        self.transport.name()
    }

    pub(super) async fn request<T: DeserializeOwned>(&self, method: &str, params: &Value) -> Result<T, Error> {
        if !self.is_checked.load(Relaxed) {
            let found = self.ask::<U64>("eth_chainId", &json!([])).await?.to();
            if found != self.chain_id {
                return Err(Error::WrongChain {
                    endpoint: self.name().to_owned(),
                    found,
                    expected: self.chain_id,
                });
            }
            self.is_checked.store(true, Relaxed);
        }
        self.ask(method, params).await
    }

    async fn ask<T: DeserializeOwned>(&self, method: &str, params: &Value) -> Result<T, Error> {
        let answer = self.transport.post(&jsonrpc::request(method, params)).await;
        let answer = answer.inspect_err(|_| self.is_checked.store(false, Relaxed))?;
        jsonrpc::result(&answer).map_err(|error| match error {
            jsonrpc::Error::Refused(error) => Error::of(self.name(), &error),
            _ => Error::Malformed {
                method: method.to_owned(),
            },
        })
    }
}
