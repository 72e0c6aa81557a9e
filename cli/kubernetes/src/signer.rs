//! Uses a key in an HSM from the user's machine, through port-forwards to its signer.

use std::sync::Arc;
use std::time::Duration;

use althing_crypto::{SignError, SigningKey};
use althing_operator::names;
use althing_planner::name::SignerName;
use althing_planner::pki::PrivateKey;
use althing_signer_client::RemoteKey;
use althing_signer_types::{KeyReference, PORT};
use anyhow::{Context, anyhow};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;

use crate::local_port::LocalPort;
use crate::snapshot::describe_api_error;

/// The time limit for one signature. It includes opening a port-forward, which takes seconds on a busy API server.
const SIGN_TIMEOUT: Duration = Duration::from_secs(15);

/// Connects `key`, which is in an HSM, to a pod of `signer`. The forwarding ends when the key is dropped.
///
/// # Errors
///
/// Fails if no pod of the signer runs, or the user may not forward its port.
pub(crate) async fn connect(key: PrivateKey, pods: Api<Pod>, signer: &SignerName) -> anyhow::Result<PrivateKey> {
    let pod = running_pod(&pods, signer).await?;
    // Other users of this machine can connect too, but TLS keeps the key's credential from them.
    let forwarding = LocalPort::open(pods, pod, PORT).await?;
    let signer_address = forwarding.address.to_string();
    Ok(key.connect(|reference| {
        Arc::new(ForwardedKey {
            key: RemoteKey::with_timeout(
                KeyReference {
                    signer_address,
                    ..reference
                },
                SIGN_TIMEOUT,
            ),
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

/// A key in an HSM, with the task that forwards its connections.
#[derive(Debug)]
struct ForwardedKey {
    key: RemoteKey,
    _forwarding: LocalPort,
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
