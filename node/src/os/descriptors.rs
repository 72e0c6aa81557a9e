//! File descriptors: clients get a part of them, so that a ledger can always open its files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Clients get 1/`PARTS` of the limit. The rest is for ledgers (256 files each), peers, handshakes and the metrics port.
const PARTS: u64 = 4;

/// Raises the process's limit as far as it may, and returns how many of the `wanted` client connections fit into it.
pub(crate) fn reserve_for_clients(wanted: usize) -> usize {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, maximum }) {
        tracing::debug!("raise the limit of open files: {error}");
    }
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let fitting = usize::try_from(limit / PARTS).unwrap_or(usize::MAX);
    if fitting < wanted {
        tracing::warn!(
            "the process may open {limit} files, so RPC serves {fitting} connections instead of {wanted}; raise the hard limit \
             (ulimit -Hn, LimitNOFILE) to {}",
            wanted as u64 * PARTS
        );
    }
    wanted.min(fitting)
}
