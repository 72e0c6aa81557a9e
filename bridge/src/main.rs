//! `althing-bridge`: one agency's agent of a token bridge.

use std::io::IsTerminal;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use althing_types::pod_identity;
use anyhow::Context;
use clap::Parser;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;

/// Signs and delivers the transfers of a token bridge for one agency. The operator and `althing up` start it.
#[derive(Debug, Parser)]
#[command(name = althing_bridge_types::PROGRAM, version)]
struct Arguments {
    /// The agent's configuration, which it reads again when it changes.
    #[arg(long, value_name = "FILE", default_value = althing_bridge_types::CONFIG_FILE)]
    config: PathBuf,
    /// The address for /livez, /metrics and /status.
    #[arg(long, value_name = "ADDRESS", default_value_t = ([127, 0, 0, 1], althing_bridge_types::PORT).into())]
    listen: SocketAddr,
}

#[tokio::main(worker_threads = 1)]
async fn main() -> anyhow::Result<()> {
    let Arguments { config, listen } = Arguments::parse();
    pod_identity::check(std::env::var(pod_identity::UID_VARIABLE).ok(), std::fs::read_to_string)?;
    // The libraries for HTTP log hosts, which may hold an API key, so the variable sets the level of this crate alone.
    let level = std::env::var("ALTHING_LOG").unwrap_or_else(|_| "info".to_owned());
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(format!(
            "althing_bridge={level},althing_signer_client={level}"
        )))
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .init();
    let listener = match TcpListener::bind(listen).await {
        // Fall back to IPv4 if the kernel has no IPv6.
        Err(_) if listen.ip() == Ipv6Addr::UNSPECIFIED => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, listen.port())).await
        }
        bound => bound,
    };
    let listener = listener.with_context(|| format!("listen at {listen}; stop the process that uses this port"))?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // The agent has nothing to save, so it may end at any point.
    tokio::select! {
        ended = althing_bridge::agent::run(config, listener) => ended.context("serve the status"),
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
    }
}
