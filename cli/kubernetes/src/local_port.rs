//! Forwards a port on this machine's loopback address to a pod, like `kubectl port-forward`.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, anyhow};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::snapshot::describe_api_error;

/// A local port whose connections are forwarded until the value is dropped. Every user of this machine can connect to it.
#[derive(Debug)]
pub(crate) struct LocalPort {
    pub(crate) address: SocketAddr,
    _forwarding: JoinSet<()>,
}

impl LocalPort {
    /// Forwards a free local port to `port` of `pod`. Fails if the user may not forward the pod's ports.
    pub(crate) async fn open(pods: Api<Pod>, pod: String, port: u16) -> anyhow::Result<Self> {
        // A client would see a refused port-forward only as a closed connection.
        let trial = pods.portforward(&pod, &[port]).await;
        let trial = trial.map_err(|error| anyhow!("port-forward to {pod}: {}", describe_api_error(&error)))?;
        trial.abort();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let mut forwarding = JoinSet::new();
        forwarding.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                connections.spawn(forward(stream, pods.clone(), pod.clone(), port));
            }
        });
        Ok(Self {
            address,
            _forwarding: forwarding,
        })
    }
}

async fn forward(mut local: TcpStream, pods: Api<Pod>, pod: String, port: u16) -> anyhow::Result<()> {
    local.set_nodelay(true)?;
    let mut forwarder = pods.portforward(&pod, &[port]).await?;
    let mut remote = forwarder.take_stream(port).context("the port is not forwarded")?;
    tokio::io::copy_bidirectional(&mut local, &mut remote).await?;
    Ok(())
}
