//! The trace of a run: a hash that shows whether two runs were the same, and text for people.

use std::fmt::Arguments;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::subscriber::DefaultGuard;

/// How much text a trace has. It has no effect on the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum Verbosity {
    /// Faults, actions of administrators, and decided blocks.
    #[default]
    Short,
    /// Also the log of each node.
    Logs,
    /// Also every message that arrives.
    Messages,
}

pub(crate) struct Trace {
    pub(crate) verbosity: Verbosity,
    hasher: DefaultHasher,
    lines: Vec<String>,
    /// The log lines that have not been assigned to a node yet, and the guard that directs this thread's log there.
    log: Option<(Arc<LogBuffer>, DefaultGuard)>,
}

impl Trace {
    pub(crate) fn new(verbosity: Verbosity) -> Self {
        let log = (verbosity >= Verbosity::Logs).then(|| {
            let buffer = Arc::<LogBuffer>::default();
            let format = tracing_subscriber::fmt()
                .without_time()
                .with_target(false)
                .with_ansi(false);
            let guard = tracing::subscriber::set_default(format.with_writer(Arc::clone(&buffer)).finish());
            (buffer, guard)
        });
        Self {
            verbosity,
            hasher: DefaultHasher::new(),
            lines: Vec::new(),
            log,
        }
    }

    /// Adds a value to the hash.
    pub(crate) fn record(&mut self, value: impl Hash) {
        value.hash(&mut self.hasher);
    }

    pub(crate) fn line(&mut self, now_ms: u64, text: Arguments<'_>) {
        self.lines
            .push(format!("{:>4}.{:03} {text}", now_ms / 1_000, now_ms % 1_000));
    }

    /// Adds what has been logged since the last call, as the log of this node.
    pub(crate) fn collect_log(&mut self, now_ms: u64, node: usize) {
        let Some((buffer, _)) = &self.log else { return };
        let bytes = std::mem::take(&mut *buffer.0.lock());
        for line in String::from_utf8_lossy(&bytes).lines() {
            self.line(now_ms, format_args!("  node {node} {line}"));
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    pub(crate) fn into_lines(self) -> Vec<String> {
        self.lines
    }
}

#[derive(Default)]
struct LogBuffer(Mutex<Vec<u8>>);

impl io::Write for &LogBuffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
