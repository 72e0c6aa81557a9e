//! Limits client connections to a share of the process's file descriptors, so that ledgers can always open their files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Client connections may use 1/`PARTS` of the file descriptor limit. The rest is for ledgers (256 files each), peers,
/// handshakes and the metrics port.
const PARTS: u64 = 4;

/// Raises the limit on open files to the hard limit, and returns how many of the `wanted` client connections fit into
/// the clients' share of it.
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
