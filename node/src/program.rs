//! The command line and exit code of `althing-node`. This is in the library rather than in `main.rs`, so that linking
//! the program statically for the container image recompiles nothing.

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use althing_network::StartError;
use althing_rpc::ServeError;
use althing_types::config::{PORTS_VARIABLE, Ports};
use althing_types::pod_identity;
use clap::{Parser, Subcommand};
/// The memory allocator that every build of the node must set as its `#[global_allocator]`.
///
/// glibc's allocator keeps freed memory in the arena of the thread that allocated it. Large responses and RocksDB's
/// cache move from thread to thread, so their peaks would add up until the node exceeds its memory limit.
pub use mimalloc::MiMalloc as Allocator;

use crate::admin::AdminError;
use crate::commands::backup;
use crate::commands::key_backup;
use crate::commands::verify;
use crate::files::NodeFiles;
use crate::os::one_line::one_line;
use crate::os::telemetry;
use crate::release::Release;
use crate::{VERSION, app};

// A panic in an extension, or in one group, must not end the process (ADR 0120).
#[cfg(panic = "abort")]
compile_error!("althing-node must be built with panic = \"unwind\"");

/// The ledger node of Althing.
#[derive(Debug, Parser)]
#[command(name = "althing-node", version = VERSION)]
struct Arguments {
    /// The node's configuration; its other files are beside it.
    #[arg(short, long, default_value = "config.ini")]
    config: PathBuf,
    /// Ports to listen on instead of those in the configuration.
    #[arg(long, env = PORTS_VARIABLE, value_name = "P2P,CHANNEL,RPC,METRICS")]
    ports: Option<Ports>,
    #[command(subcommand)]
    mode: Option<Mode>,
}

#[derive(Debug, Subcommand)]
enum Mode {
    /// Print the peer protocols, ledger formats, protocol versions, extensions and storage engines that this program supports
    Supports,
    /// Check the node's external databases against the certified headers instead of running it; `althing store verify` starts this
    VerifyStore(verify::Options),
    /// Make, list, check or restore the backups of the node's ledgers; `althing backup` starts this
    Backup(backup::Options),
    /// List, upload or download the backups of a namespace's keys; the operator and `kubectl althing namespace restore` start this
    #[command(subcommand)]
    KeyBackup(key_backup::Action),
}

/// Parses the arguments, and runs a subcommand or else the node until SIGTERM. A start-up error is written as one line
/// to standard error and to the log.
pub fn main(release: Release) -> ExitCode {
    release.install();
    let arguments = Arguments::parse();
    match run(&arguments) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            let why = one_line(&error);
            tracing::error!(alarm = "start_failed", "{why}");
            eprintln!("althing-node: {why}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the selected mode, and returns whether its result is positive.
fn run(arguments: &Arguments) -> anyhow::Result<bool> {
    Release::running().check_extensions()?;
    pod_identity::check(std::env::var(pod_identity::UID_VARIABLE).ok(), std::fs::read_to_string)?;
    match &arguments.mode {
        Some(Mode::Supports) => writeln!(std::io::stdout(), "{}", Release::running())
            .map(|()| true)
            .map_err(Into::into),
        Some(Mode::VerifyStore(options)) => verify::run(&NodeFiles::new(&arguments.config), options),
        Some(Mode::Backup(options)) => backup::run(&NodeFiles::new(&arguments.config), options),
        Some(Mode::KeyBackup(action)) => key_backup::run(action).map(|()| true),
        None => start(arguments).map(|()| true),
    }
}

fn start(arguments: &Arguments) -> anyhow::Result<()> {
    let files = NodeFiles::new(&arguments.config).with_ports(arguments.ports);
    let config = files.config()?;
    telemetry::install(&config.log, files.base())?;
    rayon::ThreadPoolBuilder::new()
        .thread_name(|number| format!("parallel-{number}"))
        .build_global()?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name("network")
        .enable_all()
        .build()?;
    let ended = runtime.block_on(app::run(files, config));
    // Dropping the runtime would block on threads that wait for frames.
    runtime.shutdown_background();
    ended.map_err(|error| match arguments.ports {
        // The errors of the three listeners name config.ini. Every pod has the variable, so other errors must not mention it.
        Some(ports) if is_listen_error(&error) => error.context(format!(
            "using the ports {ports} from --ports or {PORTS_VARIABLE}, which override config.ini"
        )),
        _ => error,
    })
}

fn is_listen_error(error: &anyhow::Error) -> bool {
    error.is::<AdminError>()
        || matches!(error.downcast_ref(), Some(StartError::Listen { .. }))
        || matches!(
            error.downcast_ref(),
            Some(ServeError::Listen { .. } | ServeError::AddressInUse { .. })
        )
}
