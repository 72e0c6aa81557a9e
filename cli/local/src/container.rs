//! What `althing` does only in its container image: the command `quickstart`, and making loopback ports reachable.
//!
//! A container runtime delivers a published port to the container's own address, but the web console and JSON-RPC without TLS
//! listen only on loopback. Connections to the same port of that address are therefore passed on.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

use althing_cli::ExitStatus;
use althing_cli::command::{Program as _, Selection};
use althing_cli::status::StatusClient;
use althing_cli::terminal::output;
use althing_local_edge::{CONTAINER_VARIABLE, LocalView};
use althing_web::WebArgs;
use anyhow::{Context, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};

use crate::args::GlobalArgs;
use crate::{state, up};

/// The web console's port in a container, where it must be known in advance to be published.
const WEB_PORT: u16 = 8080;
/// The folder of the image that has the sample's manifests.
const SAMPLE: &str = "/usr/share/althing/quickstart";
/// The maximum number of connections that are passed on to one port. The node's limit leaves room for its supervisor.
const CONNECTIONS_MAX: usize = 64;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

fn is_in_container() -> bool {
    std::env::var_os(CONTAINER_VARIABLE).is_some()
}

/// Runs the web console. In a container, it can also be reached through a published port.
pub(crate) async fn web(global: &GlobalArgs, mut args: WebArgs) -> anyhow::Result<ExitStatus> {
    let client = StatusClient::new(global.open(Selection::Namespace).await?);
    if is_in_container() {
        args.no_open = true;
        publish(*args.port.get_or_insert(WEB_PORT)).await;
    }
    althing_web::serve(client, global.clone(), &args, global.selectors()).await
}

/// Runs the sample consortium with its supervisor and the web console, until a signal arrives.
pub(crate) async fn quickstart(global: &GlobalArgs) -> anyhow::Result<ExitStatus> {
    ensure!(
        is_in_container(),
        "this command is for the container image; elsewhere, run althing up -f deploy/samples/quickstart and althing web"
    );
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    let mut command = Command::new(std::env::current_exe()?);
    command.args(global.selectors()).args(["up", "--foreground"]);
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&directory)
        .with_context(|| format!("make {}", directory.display()))?;
    // Its lines about each step would bury the addresses that the user needs.
    let log = std::fs::File::create(view.layout().supervisor_log());
    let log = log.with_context(|| format!("write to {}", directory.display()))?;
    let mut supervisor = command.stderr(log).spawn().context("start the supervisor")?;
    let outcome = tokio::select! {
        outcome = serve_sample(global, &view) => outcome,
        ended = end_of(&mut supervisor) => return ended.context(format!("see {}", view.layout().supervisor_log().display())),
        _ = terminate.recv() => Ok(true.into()),
        _ = interrupt.recv() => Ok(true.into()),
    };
    // The supervisor stops the nodes before it ends.
    kill_process(Pid::from_child(&supervisor), Signal::TERM)?;
    supervisor.wait()?;
    outcome
}

async fn end_of(supervisor: &mut Child) -> anyhow::Result<ExitStatus> {
    loop {
        match supervisor.try_wait()? {
            Some(status) if status.success() => return Ok(true.into()),
            Some(status) => bail!("the supervisor has ended with {status}"),
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

async fn serve_sample(global: &GlobalArgs, view: &LocalView) -> anyhow::Result<ExitStatus> {
    while view.supervisor().is_none() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Box::pin(up::run(global, &up::Options::of(Path::new(SAMPLE))?)).await?;
    for node in view.nodes()? {
        let port = node.process.ports.rpc;
        publish(port).await;
        output::text(&format!("JSON-RPC of {}: http://127.0.0.1:{port}\n", node.process.node))?;
    }
    web(global, WebArgs::default()).await
}

/// Passes connections to `port` of the container's address on to the same port on loopback. A failure is only a warning, because
/// commands inside the container still work.
async fn publish(port: u16) {
    let bound = async {
        // Connecting a UDP socket sends nothing, and selects the address of the default route. The destination is reserved for
        // documentation.
        let probe = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        probe.connect((Ipv4Addr::new(192, 0, 2, 1), 9))?;
        TcpListener::bind(SocketAddr::new(probe.local_addr()?.ip(), port)).await
    };
    let listener = match bound.await {
        Ok(listener) => listener,
        Err(error) => {
            return output::warning(format!(
                "port {port} cannot be reached from outside the container: {error}"
            ));
        }
    };
    tokio::spawn(async move {
        let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
        while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
            let Ok((mut outside, _)) = listener.accept().await else {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            };
            tokio::spawn(async move {
                let _permit = permit;
                let mut inside = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
                inside.set_nodelay(true)?;
                outside.set_nodelay(true)?;
                tokio::io::copy_bidirectional(&mut outside, &mut inside).await
            });
        }
    });
}
