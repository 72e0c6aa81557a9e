//! `althing-signer`: signs with the keys in one PKCS#11 token, for callers that prove their right to a key (ADR 0108).
//!
//! This is the only program that loads a vendor's library and knows the PIN. For that reason it is linked dynamically,
//! unlike the other programs.
//!
//! # Modules
//!
//! - `server` authenticates callers and answers their requests.
//! - `audit` logs signatures and refusals.
//! - `token` keeps the login to the token alive, and `login` makes one.
//! - `objects` finds and generates keys in a session.
//! - `health` answers the probes of Kubernetes.

mod audit;
mod health;
mod login;
mod objects;
mod server;
mod token;

use std::io::IsTerminal;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use althing_signer_types::{KEY_FILE, PIN_FILE, SECRET_FOLDER, SignerKey, TokenUri};
use althing_types::pod_identity;
use anyhow::{Context, anyhow};
use clap::Parser;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;
use zeroize::Zeroizing;

/// Signs with the keys in a hardware security module, for the nodes, bridge agents and operator of one agency. The
/// operator and `althing up` start it.
#[derive(Debug, Parser)]
#[command(name = althing_signer_types::PROGRAM, version)]
struct Arguments {
    /// The token and the vendor's library, as in pkcs11:token=LABEL?module-path=FILE.
    #[arg(long, value_name = "URI")]
    token: TokenUri,
    /// The folder with the signer's own key (signer.key) and the PIN (hsm/pin).
    #[arg(long, value_name = "FOLDER")]
    folder: PathBuf,
    /// A writable folder, in which the signer remembers a wrong PIN across restarts.
    #[arg(long, value_name = "FOLDER")]
    scratch: PathBuf,
    /// The address for callers.
    #[arg(long, value_name = "ADDRESS")]
    listen: SocketAddr,
    /// The address for /livez and /readyz.
    #[arg(long, value_name = "ADDRESS")]
    health: Option<SocketAddr>,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    pod_identity::check(std::env::var(pod_identity::UID_VARIABLE).ok(), std::fs::read_to_string)?;
    let level = std::env::var("ALTHING_LOG").unwrap_or_else(|_| "info".to_owned());
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(format!("althing_signer={level},{}=info", audit::TARGET)))
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .init();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(run(arguments));
    // A call into the vendor's library may never return.
    runtime.shutdown_background();
    result
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    let key_file = arguments.folder.join(KEY_FILE);
    let pem = std::fs::read(&key_file).with_context(|| format!("read {}", key_file.display()))?;
    let pem = Zeroizing::new(pem);
    let key = SignerKey::read(&pem).with_context(|| format!("read {}", key_file.display()))?;
    let token = Arc::new(token::Token::new(login::Settings {
        uri: arguments.token,
        pin_file: arguments.folder.join(SECRET_FOLDER).join(PIN_FILE),
        scratch: arguments.scratch,
        key: key.clone(),
    }));
    let server = Arc::new(server::Server::new(&pem, key, Arc::clone(&token))?);
    let callers = bind(arguments.listen).await?;
    let probes = match arguments.health {
        Some(address) => Some(bind(address).await?),
        None => None,
    };
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    tracing::info!("listening at {}", callers.local_addr()?);
    // The signer has nothing to save, and callers repeat an interrupted request.
    let result = tokio::select! {
        never = Arc::clone(&server).serve(callers) => match never {},
        never = server.strangers.report_regularly() => match never {},
        never = server.failures.report_regularly() => match never {},
        never = health::watch(Arc::clone(&token), probes) => match never {},
        () = token.hang.notified() => Err(anyhow!("a call into the vendor's library hangs; the signer ends so that it can be restarted")),
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
    };
    server.strangers.report();
    server.failures.report();
    result
}

async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    let listener = match TcpListener::bind(address).await {
        // Fall back to IPv4 if the kernel has no IPv6.
        Err(_) if address.ip() == Ipv6Addr::UNSPECIFIED => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        bound => bound,
    };
    listener.with_context(|| format!("listen at {address}; stop the process that uses this port"))
}
