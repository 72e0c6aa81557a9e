//! Gives read-only access to the nodes.
//!
//! The underlying connection may present an administrator's credentials, so only an allow-list of read-only JSON-RPC
//! methods is let through.

use std::sync::Arc;

use crate::backend::{AbiFile, Access};
use crate::status::{NamespaceStatus, StatusClient};
use althing_client::jsonrpc;
use althing_planner::name::NodeName;
use althing_types::GroupId;
use anyhow::{Context, ensure};
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The JSON-RPC methods that a reader may call. None of them changes anything.
const READING: &[&str] = &[
    "althing_getBlockProof",
    "althing_getReceiptProof",
    "althing_getTransactions",
    "call",
    "debug_traceTransaction",
    "eth_blockNumber",
    "eth_call",
    "eth_chainId",
    "eth_getBalance",
    "eth_getBlockByHash",
    "eth_getBlockByNumber",
    "eth_getBlockReceipts",
    "eth_getBlockTransactionCountByNumber",
    "eth_getCode",
    "eth_getHeaderByHash",
    "eth_getHeaderByNumber",
    "eth_getLogs",
    "eth_getTransactionByBlockNumberAndIndex",
    "eth_getTransactionByHash",
    "eth_getTransactionCount",
    "eth_getTransactionReceipt",
    "getBlockByNumber",
    "getBlockHeaderByHash",
    "getBlockHeaderByNumber",
    "getPendingTxSize",
    "getTotalTransactionCount",
    "getTransactionByHash",
    "getTransactionReceipt",
];

/// The client through which commands and the web console's pages make read-only JSON-RPC calls to a namespace's nodes.
#[derive(Clone, Debug)]
pub struct Reader {
    client: Arc<StatusClient>,
}

impl Reader {
    /// Creates a reader that reaches the nodes through the given status client.
    pub fn new(client: StatusClient) -> Self {
        Self {
            client: Arc::new(client),
        }
    }

    /// Sends a JSON-RPC request or batch to the node that the status selects for reading `group`, and returns the whole
    /// response.
    ///
    /// # Errors
    ///
    /// Fails if a method is not on the read-only allow-list, or if the node cannot be reached.
    pub async fn read(&self, status: &NamespaceStatus, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        only_reads(request)?;
        self.client.read(status, group, request).await
    }

    /// Sends a JSON-RPC request or batch for `group` to the given node, and returns the whole response.
    ///
    /// # Errors
    ///
    /// Fails if a method is not on the read-only allow-list, or if the node cannot be reached.
    pub async fn read_at(&self, node: &NodeName, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        only_reads(request)?;
        self.client
            .backend()
            .post(node, &format!("/group/{group}"), request, Access::Public)
            .await
    }

    /// Sends `calls`, which are pairs of method and parameters, as one JSON-RPC batch, and returns the results in the
    /// same order.
    ///
    /// # Errors
    ///
    /// Fails if any call fails or its result is not a `T`.
    pub async fn call_all<T: DeserializeOwned>(
        &self,
        status: &NamespaceStatus,
        group: GroupId,
        calls: &[(&str, Value)],
    ) -> anyhow::Result<Vec<T>> {
        let batch = jsonrpc::batch(calls.iter().cloned());
        let answers = self.read(status, group, &batch).await?;
        let result = |(id, (method, _)): (usize, &(&str, Value))| {
            let result = jsonrpc::find(&answers, id).and_then(jsonrpc::result);
            result.with_context(|| format!("read the answer of {method}"))
        };
        calls.iter().enumerate().map(result).collect()
    }

    /// Loads the contract ABI files that the user has provided for this namespace, without parsing them.
    pub async fn abi_files(&self) -> anyhow::Result<Vec<AbiFile>> {
        self.client.backend().abi_files().await
    }

    /// Returns the unrestricted status client, for polling the status and submitting votes. Pages read chain data
    /// through [`Self::read`] instead.
    pub fn client(&self) -> &StatusClient {
        &self.client
    }
}

fn only_reads(request: &Value) -> anyhow::Result<()> {
    let calls = request
        .as_array()
        .map_or_else(|| std::slice::from_ref(request), Vec::as_slice);
    for call in calls {
        let method = call["method"].as_str().unwrap_or_default();
        ensure!(READING.contains(&method), "{method:?} is not a read-only method");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn one_method_outside_the_list_refuses_a_whole_batch() {
        let read = json!({"method": "eth_call"});
        let stop = json!({"method": "stopGroup"});
        assert!(only_reads(&read).is_ok() && only_reads(&json!([read, read])).is_ok());
        for request in [json!([read, stop]), json!([[stop]]), stop] {
            assert!(only_reads(&request).is_err(), "{request}");
        }
    }
}
