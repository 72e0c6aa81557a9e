//! Uses a key in an HSM from the user's machine, through port-forwards to its signer.

use std::net::Ipv4Addr;
use std::sync::Arc;

use althing_crypto::{SignError, SigningKey};
use althing_operator::names;
use althing_planner::name::SignerName;
use althing_planner::pki::PrivateKey;
use althing_signer_client::RemoteKey;
use althing_signer_types::{KeyReference, PORT};
use anyhow::{Context, anyhow};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::snapshot::describe_api_error;

/// Connects `key`, which is in an HSM, to a pod of `signer`. The forwarding ends when the key is dropped.
///
/// # Errors
///
/// Fails if no pod of the signer runs, or the user may not forward its port.
pub(crate) async fn connect(key: PrivateKey, pods: Api<Pod>, signer: &SignerName) -> anyhow::Result<PrivateKey> {
    let pod = running_pod(&pods, signer).await?;
    // The signer's client would report a refused port-forward only as a closed connection.
    let trial = pods.portforward(&pod, &[PORT]).await;
    let trial = trial.map_err(|error| anyhow!("port-forward to {pod}: {}", describe_api_error(&error)))?;
    trial.abort();
    // Other users of this machine can connect too, but TLS keeps the key's credential from them.
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let signer_address = listener.local_addr()?.to_string();
    let mut forwarding = JoinSet::new();
    forwarding.spawn(async move {
        let mut connections = JoinSet::new();
        while let Ok((stream, _)) = listener.accept().await {
            connections.spawn(forward(stream, pods.clone(), pod.clone()));
        }
    });
    Ok(key.connect(|reference| {
        Arc::new(ForwardedKey {
            key: RemoteKey::new(KeyReference {
                signer_address,
                ..reference
            }),
            _forwarding: forwarding,
        })
    }))
}

/// Returns the name of a ready pod of `signer`, or else of one that runs, which can tell why it is not ready.
async fn running_pod(pods: &Api<Pod>, signer: &SignerName) -> anyhow::Result<String> {
    let mut running = None;
    for name in names::signer_pods(signer) {
        let pod = pods.get_opt(&name).await;
        let pod = pod.map_err(|error| anyhow!("read Pod {name}: {}", describe_api_error(&error)))?;
        let containers = pod.and_then(|pod| pod.status?.container_statuses).unwrap_or_default();
        let Some(container) = containers.iter().find(|it| it.name == althing_signer_types::PROGRAM) else {
            continue;
        };
        if container.ready {
            return Ok(name);
        }
        if container.state.as_ref().is_some_and(|it| it.running.is_some()) {
            running = Some(name);
        }
    }
    running.with_context(|| format!("no pod of the signer {} runs", names::signer(signer)))
}

async fn forward(mut local: TcpStream, pods: Api<Pod>, pod: String) -> anyhow::Result<()> {
    local.set_nodelay(true)?;
    let mut forwarder = pods.portforward(&pod, &[PORT]).await?;
    let mut remote = forwarder.take_stream(PORT).context("the port is not forwarded")?;
    tokio::io::copy_bidirectional(&mut local, &mut remote).await?;
    Ok(())
}

/// A key in an HSM, with the task that forwards its connections.
#[derive(Debug)]
struct ForwardedKey {
    key: RemoteKey,
    _forwarding: JoinSet<()>,
}

impl SigningKey for ForwardedKey {
    fn public_key(&self) -> [u8; 64] {
        self.key.public_key()
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        // The forwarding runs on the same runtime as the caller, and must go on meanwhile.
        tokio::task::block_in_place(|| self.key.try_sign(message))
    }
}
