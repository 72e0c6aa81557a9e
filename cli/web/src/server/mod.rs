//! The web console's HTTP server.
//!
//! `guard` admits the requests to a personal console on loopback, and `shared` those to a shared console. `respond` routes
//! them within the limits of `quota`, `watch` polls the namespace's status, and `assets` holds the static files. `connections`
//! bounds their number. All connections share one thread, which also bounds the CPU time that pages can use.

mod assets;
mod connections;
mod guard;
mod quota;
mod respond;
mod shared;
mod watch;

use std::convert::Infallible;
use std::io::Write;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use althing_cli::ExitStatus;
use althing_cli::command::Program;
use althing_cli::status::{NamespaceStatus, StatusClient};
use althing_cli::terminal::output;
use althing_planner::plan::console::{Config, PORT};
use anyhow::{Context, ensure};
use clap::Args;
use futures::StreamExt;
use futures::future::Abortable;
use futures::stream::FuturesUnordered;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tempfile::NamedTempFile;
use tokio::net::{TcpListener, TcpStream};

use self::connections::Connections;
use self::guard::Keys;
use self::respond::{Gate, Server};
use self::shared::SignIn;
use self::watch::Watch;
use crate::approvals::Voting;
use crate::backend::Backend;

/// The time after which a connection that sends no request is closed.
const IDLE: Duration = Duration::from_secs(20);
/// The maximum size in bytes of a request's line and headers.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// Arguments of `web`.
#[derive(Debug, Default, Args)]
pub struct WebArgs {
    /// The port on 127.0.0.1 [default: any free one, which is safer on a machine with other users]
    #[arg(long)]
    pub port: Option<u16>,
    /// Only print the address; do not open a browser
    #[arg(long)]
    pub no_open: bool,
    /// Your folder of manifests, into which a vote adopts its proposal [default: on one machine that of the last up, otherwise none]
    #[arg(short = 'f', long, value_name = "DIR")]
    manifests: Option<PathBuf>,
}

/// Runs the web console until the process ends. Its URL, including the access key, is the only line printed to standard
/// output.
///
/// `program` opens the folder of manifests for a vote. `selectors` are the command-line options, with their values, that selected the state directory or the cluster.
/// Commands shown on pages repeat them.
///
/// # Errors
///
/// Fails if the named folder is missing, the namespace cannot be read at the start, the port is in use, or the status
/// polling task ends.
pub async fn serve(
    client: StatusClient,
    program: impl Program + 'static,
    args: &WebArgs,
    selectors: Vec<String>,
) -> anyhow::Result<ExitStatus> {
    if let Some(folder) = &args.manifests {
        ensure!(
            folder.is_dir(),
            "-f {}: there is no such folder; name your folder of manifests",
            folder.display()
        );
    }
    let voting = Voting::new(program, args.manifests.as_ref().map(std::path::absolute).transpose()?);
    // Default to a random port, which is a fresh origin. An earlier user of a known port could have left a service
    // worker there, which would see the key.
    let wanted = args.port.unwrap_or(0);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, wanted)).await;
    let listener =
        listener.with_context(|| format!("listen on 127.0.0.1:{wanted}; choose another port with --port"))?;
    let status = client.fetch().await?;
    let port = listener.local_addr()?.port();
    let keys = Keys::new(port)?;
    let address = format!("http://127.0.0.1:{port}/?key={}", keys.key);
    output::line_to_stderr("The web console acts with your rights, so keep its address to yourself. Ctrl-C ends it.");
    output::text(&format!("{address}\n"))?;
    let _redirect = if args.no_open { None } else { open_browser(&address) };
    run(listener, client, status, Gate::personal(keys, voting), selectors).await
}

/// Runs a shared console on all addresses of its pod, until the process ends. The OpenID Connect client secret is read
/// from the file `client_secret` for each sign-in; without that file, the console is a public client.
///
/// # Errors
///
/// Fails if the namespace cannot be read at the start, the provider cannot be used, the port is in use, or the status
/// polling task ends.
pub async fn serve_shared(client: StatusClient, config: Config, client_secret: PathBuf) -> anyhow::Result<ExitStatus> {
    // The first address also takes IPv4. The second is for a kernel without IPv6.
    let addresses: [SocketAddr; 2] = [
        (Ipv6Addr::UNSPECIFIED, PORT).into(),
        (Ipv4Addr::UNSPECIFIED, PORT).into(),
    ];
    let url = config.url.clone();
    let sign_in = SignIn::start(config, client_secret).await?;
    let status = client.fetch().await?;
    let listener = TcpListener::bind(&addresses[..]).await;
    let listener = listener.with_context(|| format!("listen on port {PORT}"))?;
    tracing::info!(url, "the shared console is listening on port {PORT}");
    let gate = Gate::Shared(Box::new(sign_in));
    run(listener, client, status, gate, vec![]).await
}

async fn run(
    listener: TcpListener,
    client: StatusClient,
    status: NamespaceStatus,
    gate: Gate,
    selectors: Vec<String>,
) -> anyhow::Result<ExitStatus> {
    let watch = Arc::new(Watch::new(status));
    let backend = Backend::new(client);
    let server = Server::new(gate, Arc::clone(&watch), backend.clone(), selectors)?;
    let mut refreshing = tokio::spawn(async move { watch.run(&backend).await });
    let mut open = Connections::default();
    let mut conversations = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, peer)) => {
                    let (is_admitted, registration) = open.add(peer.ip());
                    conversations.push(Abortable::new(converse(&server, stream, is_admitted), registration));
                }
                // Out of file descriptors, or the client has left already.
                Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
            },
            Some(_) = conversations.next() => {}
            // Exit if polling has ended, because pages would otherwise present stale data as live.
            ended = &mut refreshing => anyhow::bail!("polling the namespace has stopped: {ended:?}"),
        }
    }
}

async fn converse(server: &Server, stream: TcpStream, is_admitted: Arc<AtomicBool>) {
    let _ = stream.set_nodelay(true);
    let service =
        service_fn(|request| async { Ok::<_, Infallible>(Box::pin(server.respond(request, &is_admitted)).await) });
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(IDLE);
    http.max_buf_size(HEAD_BYTES_MAX);
    // An error only means that the client disconnected or did not speak HTTP.
    let _ = http.serve_connection(TokioIo::new(stream), service).await;
}

/// Writes a temporary HTML file, readable only by this user, that redirects to `address`. This keeps the access key off
/// the browser's command line, which all users can read.
fn redirect_file(address: &str) -> std::io::Result<NamedTempFile> {
    let mut file = tempfile::Builder::new().prefix("althing-").suffix(".html").tempfile()?;
    write!(
        file,
        r#"<!DOCTYPE html><meta http-equiv="refresh" content="0;url={address}"><a href="{address}">Althing</a>"#
    )?;
    Ok(file)
}

/// Tries to open `address` in the user's browser, and returns the temporary redirect file, which the caller must keep
/// alive.
///
/// Does nothing without a graphical desktop, where `xdg-open` would start a text browser. Failures are ignored, because
/// the URL is also printed.
fn open_browser(address: &str) -> Option<NamedTempFile> {
    let has_desktop = ["DISPLAY", "WAYLAND_DISPLAY"]
        .iter()
        .any(|name| std::env::var_os(name).is_some());
    let program = match std::env::consts::OS {
        "macos" => "open",
        _ if has_desktop => "xdg-open",
        _ => return None,
    };
    let file = redirect_file(address).ok()?;
    let mut command = tokio::process::Command::new(program);
    // Use a separate process group, so that Ctrl-C does not close the browser too.
    command.arg(file.path()).process_group(0);
    let _ = command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    Some(file)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_browser_gets_the_key_from_a_private_file() {
        let file = redirect_file("http://127.0.0.1:1/?key=abc").unwrap();
        assert_eq!(file.as_file().metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let page = std::fs::read_to_string(file.path()).unwrap();
        assert!(page.contains("url=http://127.0.0.1:1/?key=abc"), "{page}");
    }
}
