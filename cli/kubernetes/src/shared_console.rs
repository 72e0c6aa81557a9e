//! The program in the pod of a shared web console, which the operator starts as `kubectl-althing shared-console`.

use std::path::Path;
use std::sync::Arc;

use althing_cli::ExitStatus;
use althing_cli::status::StatusClient;
use althing_planner::plan::console::{CLIENT_SECRET_FILE, CONFIG_VARIABLE, Config, FOLDER};
use althing_types::pod_identity;
use anyhow::Context;
use tokio::signal::unix::{SignalKind, signal};

use crate::backend::{ClusterBackend, Purpose};
use crate::target;

/// Serves the console with the pod's ServiceAccount until the pod is told to end.
pub(crate) async fn run() -> anyhow::Result<ExitStatus> {
    pod_identity::check(std::env::var(pod_identity::UID_VARIABLE).ok(), std::fs::read_to_string)?;
    let config = std::env::var(CONFIG_VARIABLE).with_context(|| {
        format!("read {CONFIG_VARIABLE}; the operator runs this command for spec.console of a Consortium")
    })?;
    let config: Config = serde_json::from_str(&config).with_context(|| format!("read {CONFIG_VARIABLE}"))?;
    tracing_subscriber::fmt().json().flatten_event(true).init();
    // The first process of a container ignores signals that it does not handle.
    let mut terminated = signal(SignalKind::terminate())?;
    let (client, namespace) = target::connect_in_pod()?;
    let backend = ClusterBackend::read(client, namespace, Purpose::SharedWeb).await?;
    let serving = althing_web::serve_shared(
        StatusClient::new(Arc::new(backend)),
        config,
        Path::new(FOLDER).join(CLIENT_SECRET_FILE),
    );
    tokio::select! {
        ended = serving => ended,
        _ = terminated.recv() => Ok(ExitStatus::Success),
    }
}
