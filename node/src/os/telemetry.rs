//! Structured logs: lines of text or JSON, to files that rotate by size, or to the console.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_rpc::audit;
use althing_types::config::{LogConfig, LogFormat, LogLevel};
use althing_types::text::{printable, with_ellipsis};
use file_rotate::compression::Compression;
use file_rotate::suffix::AppendCount;
use file_rotate::{ContentLimit, FileRotate};
use parking_lot::Mutex;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::os::log_limit::LogLimit;

/// The greatest length of a panic's message in the log, in characters.
const PANIC_CHARS_MAX: usize = 1_000;

/// Why logs cannot be written.
#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    #[error(
        "config.ini [log] log_path: the folder {folder} cannot be used: {source}; make it writable or name another"
    )]
    Folder { folder: PathBuf, source: io::Error },
    /// Logging was set up twice.
    #[error("set up logging: {0}")]
    AlreadyInstalled(String),
}

/// A log file that rotates, shared by all threads.
#[derive(Clone)]
struct RotatingFile(Arc<Mutex<FileRotate<AppendCount>>>);

impl Write for RotatingFile {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        self.0.lock().write(buffer)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.lock().flush()
    }
}

impl<'a> MakeWriter<'a> for RotatingFile {
    type Writer = Self;

    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}

/// Installs the global logger. A relative log path is resolved against `base`.
///
/// # Errors
///
/// Fails if the log file cannot be opened, or a logger is already installed.
pub fn install(config: &LogConfig, base: &Path) -> Result<(), TelemetryError> {
    let level = match config.level {
        LogLevel::Error => "error",
        LogLevel::Warning => "warn",
        LogLevel::Info => "info",
        LogLevel::Debug => "debug",
        LogLevel::Trace => "trace",
    };
    // The audit log is written at every level.
    let filter = if config.enable {
        EnvFilter::new(format!("{level},{}=info,{}=info", audit::COMPLETE, audit::LIMITED))
    } else {
        EnvFilter::new("off")
    };
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_target(false)
        // Otherwise a closed standard error would be reported on standard error, which panics.
        .log_internal_errors(false)
        .with_ansi(false);
    let builder = builder.with_writer(if config.console || !config.enable {
        BoxMakeWriter::new(io::stderr)
    } else {
        BoxMakeWriter::new(open(config, base)?)
    });
    let limit = LogLimit::default();
    let installed = match config.format {
        LogFormat::Json => builder
            .json()
            .flatten_event(true)
            .with_span_list(false)
            .finish()
            .with(limit)
            .try_init(),
        LogFormat::Text => builder.finish().with(limit).try_init(),
    };
    installed.map_err(|e| TelemetryError::AlreadyInstalled(e.to_string()))?;
    if config.enable {
        log_panics();
    }
    Ok(())
}

/// Reports the panics of all threads but the main one in the log, as one line of bounded length.
///
/// A group survives a panic in execution, so a client may be able to cause many, and to choose parts of their messages.
/// Rust's own report would bypass the log's rate limit, and could contain forged lines.
fn log_panics() {
    let default_report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let thread = std::thread::current();
        let name = thread.name().unwrap_or("without a name");
        if name == "main" {
            return default_report(panic);
        }
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let message = with_ellipsis(panic.payload_as_str().unwrap_or_default(), PANIC_CHARS_MAX);
        let backtrace = Backtrace::capture();
        let backtrace = (backtrace.status() == BacktraceStatus::Captured).then(|| backtrace.to_string());
        tracing::error!(backtrace, "thread {name} panicked at {place}: {}", printable(&message));
    }));
}

fn open(config: &LogConfig, base: &Path) -> Result<RotatingFile, TelemetryError> {
    let folder = base.join(&config.path);
    let failed = |source| TelemetryError::Folder {
        folder: folder.clone(),
        source,
    };
    std::fs::create_dir_all(&folder).map_err(failed)?;
    let path = folder.join("althing-node.log");
    std::fs::OpenOptions::new()
        .append(true)
        .create(true)
        .open(&path)
        .map_err(failed)?;
    let limit = ContentLimit::BytesSurpassed((config.max_file_mb as usize).max(1) << 20);
    let count = AppendCount::new((config.max_files as usize).max(1));
    let file = FileRotate::new(path, count, limit, Compression::None, None);
    Ok(RotatingFile(Arc::new(Mutex::new(file))))
}
