//! A client for the nodes' JSON-RPC and metrics, with limits on time and size.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use althing_client::http::{Client, Limits, Request, json_request};
use althing_client::jsonrpc;
use althing_local_edge::LocalNode;
use althing_types::GroupId;
use althing_types::config::ADMIN_TOKEN_FILE;
use anyhow::{Context, bail};
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The default time limit for a request to a node.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum size of a node's response, in bytes.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;
const USER_AGENT: &str = "althing";

/// An HTTP client for the JSON-RPC and metrics ports of one node on this machine.
#[derive(Clone, Debug)]
pub(crate) struct NodeClient {
    http: Client,
    rpc: String,
    metrics: String,
    token_file: Option<PathBuf>,
}

impl NodeClient {
    /// Creates a client for the node that listens on these loopback ports, with the default timeout and no admin token.
    pub(crate) fn new(rpc_port: u16, metrics_port: u16) -> anyhow::Result<Self> {
        Self::with_timeout(rpc_port, metrics_port, TIMEOUT)
    }

    /// Creates a client for `node` that sends the node's admin token, if it has one. The token is needed for a group
    /// that restricts the `read` permission, or that the node has left.
    pub(crate) fn reader(node: &LocalNode) -> anyhow::Result<Self> {
        Ok(Self::new(node.process.ports.rpc, node.process.ports.metrics)?.with_any_admin_token(node))
    }

    /// Creates a client for the node that listens on these loopback ports, with a custom time limit for each request.
    pub(crate) fn with_timeout(rpc_port: u16, metrics_port: u16, timeout: Duration) -> anyhow::Result<Self> {
        Ok(Self::over(http_client(timeout)?, rpc_port, metrics_port))
    }

    /// Creates a client for `node` that shares the connection pool of `http`. Like [`Self::reader`], it sends the
    /// node's admin token if there is one.
    pub(crate) fn sharing(http: &Client, node: &LocalNode) -> Self {
        let ports = node.process.ports;
        Self::over(http.clone(), ports.rpc, ports.metrics).with_any_admin_token(node)
    }

    fn over(http: Client, rpc_port: u16, metrics_port: u16) -> Self {
        Self {
            http,
            rpc: format!("http://127.0.0.1:{rpc_port}"),
            metrics: format!("http://127.0.0.1:{metrics_port}"),
            token_file: None,
        }
    }

    /// Makes the client send the admin token of `node` with each JSON-RPC request. Requests fail if the token file
    /// cannot be read.
    pub(crate) fn with_admin_token(self, node: &LocalNode) -> Self {
        let token_file = Some(node.folder.join("data").join(ADMIN_TOKEN_FILE));
        Self { token_file, ..self }
    }

    /// Makes the client send the admin token of `node`, but only if the token file exists. An administrator is exempt
    /// from a group's allowlist and from the rate limit `limit_req`.
    pub(crate) fn with_any_admin_token(self, node: &LocalNode) -> Self {
        let mut client = self.with_admin_token(node);
        client.token_file.take_if(|file| !file.is_file());
        client
    }

    /// Calls a JSON-RPC method and deserialises its result. `path` is `/` for FISCO's methods and `/group/<id>` for
    /// Ethereum's. A JSON-RPC error is returned as an error.
    pub(crate) async fn call<T: DeserializeOwned>(&self, path: &str, method: &str, params: Value) -> anyhow::Result<T> {
        let body = jsonrpc::request(method, params);
        let answer: Value = self.post(path, &body).await.with_context(|| format!("call {method}"))?;
        if jsonrpc::error(&answer).is_some() {
            bail!("{method} at {}{path} answered {}", self.rpc, answer["error"]);
        }
        jsonrpc::result(&answer).with_context(|| format!("read the answer of {method}"))
    }

    /// Posts a complete JSON-RPC request or batch, and deserialises the whole response without checking it for JSON-RPC
    /// errors.
    pub(crate) async fn post<T: DeserializeOwned>(&self, path: &str, body: &Value) -> anyhow::Result<T> {
        let url = format!("{}{path}", self.rpc);
        let mut request = Request::builder().uri(&url).header("user-agent", USER_AGENT);
        if let Some(file) = &self.token_file {
            let token = std::fs::read_to_string(file).with_context(|| {
                format!(
                    "read {}, which the node writes at each start; restart the node if it is gone",
                    file.display()
                )
            })?;
            request = request.header("authorization", format!("Bearer {token}"));
        }
        let response = self.http.send(json_request(request, Some(body))?).await;
        let response = response.with_context(|| format!("ask {url}"))?;
        serde_json::from_slice(response.body()).with_context(|| format!("read the answer of {url}"))
    }

    /// Queries the node's `/readyz` endpoint for `groups`. Returns whether the node is ready, and the response body.
    pub(crate) async fn readiness(&self, groups: &BTreeSet<GroupId>) -> anyhow::Result<(bool, String)> {
        let ids: Vec<_> = groups.iter().map(ToString::to_string).collect();
        let url = format!("{}/readyz?among={}", self.metrics, ids.join(","));
        get(&self.http, &url).await.with_context(|| format!("ask {url}"))
    }
}

pub(crate) fn http_client(timeout: Duration) -> anyhow::Result<Client> {
    let limits = Limits {
        timeout,
        connect_timeout: None,
        response_bytes_max: RESPONSE_BYTES_MAX,
    };
    Client::plain(limits).context("make an HTTP client")
}

/// Sends a GET request. Returns whether its status is a success, and the body.
pub(crate) async fn get(http: &Client, url: &str) -> anyhow::Result<(bool, String)> {
    let request = Request::builder().uri(url).header("user-agent", USER_AGENT);
    let response = http.send(json_request(request, None)?).await?;
    Ok((
        response.status().is_success(),
        String::from_utf8_lossy(response.body()).into_owned(),
    ))
}
