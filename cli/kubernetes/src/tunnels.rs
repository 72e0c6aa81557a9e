//! HTTP connections to nodes by port-forward, which needs no access to the pod network. They stay open for further requests.
//!
//! A program that runs in the cluster connects to the pods directly instead.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_cli::describe_error;
use althing_cli::status::{Gap, Unreachable};
use althing_client::http::{self, Connection};
use althing_operator::names;
use althing_planner::name::NodeName;
use hyper::StatusCode;
use k8s_openapi::api::core::v1::Pod;
use kube::api::Portforwarder;
use kube::client::UpgradeConnectionError;
use kube::{Api, Client};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::snapshot::describe_api_error;

/// The maximum size of a response from a node or a bridge agent, in bytes.
const RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The maximum number of idle connections that are kept open to one listener of a pod.
const IDLE_MAX: usize = 4;
/// The same for direct connections, which serve many people at once.
const DIRECT_IDLE_MAX: usize = 32;
/// How long no new port-forward to a pod is attempted after the API server has forbidden one. Each attempt would add an
/// entry to the server's audit log.
const REFUSAL_AGE_MAX: Duration = Duration::from_secs(30);

/// The listener of a node that a connection goes to, and the credential that the connection presents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Endpoint {
    Metrics,
    Rpc,
    RpcAsAdmin,
    /// The RPC listener, with the token of the shared web console.
    RpcWithToken,
}

/// A value that identifies the pod to port-forward to: either a node's name, or a pod name as a string.
pub(crate) trait InPod: Sync {
    fn pod(&self) -> String;
}

impl InPod for NodeName {
    fn pod(&self) -> String {
        names::pod(self)
    }
}

impl InPod for String {
    fn pod(&self) -> String {
        self.clone()
    }
}

/// A pool of port-forwarded HTTP connections to the nodes and bridge agents of one namespace.
pub(crate) struct Tunnels {
    pods: Api<Pod>,
    is_direct: bool,
    idle: Mutex<BTreeMap<(String, Endpoint), Vec<Connection>>>,
    refused: Mutex<BTreeMap<String, Instant>>,
}

/// A guard that keeps a port-forward open, and aborts it when dropped. A direct connection has none.
pub(crate) struct Forward(Option<Portforwarder>);

impl Drop for Forward {
    fn drop(&mut self) {
        self.0.iter().for_each(Portforwarder::abort);
    }
}

/// A connection to a port of a pod.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// The reason why a request to a pod failed.
#[derive(Debug)]
pub(crate) enum RequestError {
    /// No connection could be opened, or the time limit passed.
    Unreachable(Unreachable),
    /// The request failed on an open connection.
    Http(http::Error),
}

impl From<Unreachable> for RequestError {
    fn from(cause: Unreachable) -> Self {
        Self::Unreachable(cause)
    }
}

impl From<RequestError> for Unreachable {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Unreachable(cause) => cause,
            RequestError::Http(error) => no_answer(error),
        }
    }
}

/// Sends a POST of `body`, or a GET if there is none. Returns the body of the response, whatever its status.
pub(crate) async fn exchange(
    connection: &mut Connection,
    path: &str,
    body: Option<&Value>,
) -> Result<String, RequestError> {
    let bytes = connection
        .send(path, body, RESPONSE_BYTES_MAX)
        .await
        .map_err(RequestError::Http)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

pub(crate) fn no_answer(error: impl Into<anyhow::Error>) -> Unreachable {
    Unreachable::NoAnswer(describe_error(&error.into()))
}

impl Tunnels {
    pub(crate) fn new(client: &Client, namespace: &str) -> Self {
        Self {
            pods: Api::namespaced(client.clone(), namespace),
            is_direct: false,
            idle: Mutex::default(),
            refused: Mutex::default(),
        }
    }

    /// Creates a pool that connects to the addresses of pods, which needs no right but to read them.
    pub(crate) fn direct(client: &Client, namespace: &str) -> Self {
        Self {
            is_direct: true,
            ..Self::new(client, namespace)
        }
    }

    async fn connect(&self, pod: &str, port: u16) -> Result<TcpStream, Unreachable> {
        let found = self.pods.get(pod).await;
        let found = found.map_err(|error| Unreachable::NoTunnel(describe_api_error(&error)))?;
        let address = found.status.and_then(|status| status.pod_ip);
        let address = address.ok_or_else(|| Unreachable::Stopped("its pod has no address".to_owned()))?;
        let stream = TcpStream::connect((address, port)).await.map_err(no_answer)?;
        stream.set_nodelay(true).map_err(no_answer)?;
        Ok(stream)
    }

    /// Opens a port-forward to `port` of a pod, and returns its guard and its stream. `timeout` is the time limit of
    /// the whole request, of which this step may use two thirds.
    pub(crate) async fn open(
        &self,
        node: &dyn InPod,
        port: u16,
        timeout: Duration,
    ) -> Result<(Forward, Box<dyn Stream>), Unreachable> {
        if self.is_direct {
            return Ok((Forward(None), Box::new(self.connect(&node.pod(), port).await?)));
        }
        let forbidden = || Unreachable::Forbidden(Gap::PortForward.to_string());
        let refused = || self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        let pod = node.pod();
        if refused().get(&pod).is_some_and(|at| at.elapsed() < REFUSAL_AGE_MAX) {
            return Err(forbidden());
        }
        // Time out before the whole request does, because that timeout would be blamed on the node instead of the API
        // server.
        let limit = timeout * 2 / 3;
        let ports = [port];
        let Ok(opened) = tokio::time::timeout(limit, self.pods.portforward(&pod, &ports)).await else {
            return Err(Unreachable::NoTunnel(format!(
                "port-forward: not open within {} s",
                limit.as_secs()
            )));
        };
        let mut forward = match opened {
            Ok(forwarder) => Forward(Some(forwarder)),
            Err(error) if is_forbidden(&error) => {
                refused().insert(pod, Instant::now());
                return Err(forbidden());
            }
            Err(error) => {
                return Err(Unreachable::NoTunnel(format!(
                    "port-forward: {}",
                    describe_api_error(&error)
                )));
            }
        };
        match forward.0.as_mut().and_then(|it| it.take_stream(port)) {
            Some(stream) => Ok((forward, Box::new(stream))),
            None => Err(Unreachable::NoTunnel("the port is not forwarded".to_owned())),
        }
    }

    /// Sends an HTTP request over a pooled connection, and returns the response body. If there is no such connection or
    /// it fails, a new one from `connect` is used, so the request may be delivered twice.
    pub(crate) async fn send(
        &self,
        (node, endpoint): (&impl InPod, Endpoint),
        connect: impl Future<Output = Result<Connection, Unreachable>>,
        path: &str,
        body: Option<&Value>,
    ) -> Result<String, RequestError> {
        let key = (node.pod(), endpoint);
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let kept = idle().get_mut(&key).and_then(Vec::pop);
        let reused = match kept {
            Some(mut connection) => exchange(&mut connection, path, body)
                .await
                .ok()
                .map(|text| (connection, text)),
            None => None,
        };
        let (connection, text) = match reused {
            Some(answered) => answered,
            None => {
                let mut connection = connect.await?;
                let text = exchange(&mut connection, path, body).await?;
                (connection, text)
            }
        };
        let mut idle = idle();
        let kept = idle.entry(key).or_default();
        kept.push(connection);
        kept.truncate(if self.is_direct { DIRECT_IDLE_MAX } else { IDLE_MAX });
        Ok(text)
    }
}

pub(crate) fn is_forbidden(error: &kube::Error) -> bool {
    match error {
        kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(status)) => {
            *status == StatusCode::FORBIDDEN
        }
        kube::Error::Api(status) => status.is_forbidden(),
        _ => false,
    }
}
