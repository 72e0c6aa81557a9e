//! Errors of the local edge. Messages give the operation, the place, the cause and the remedy.

use std::io;
use std::path::{Path, PathBuf};

use althing_operator::name::{AgentName, Namespace, NodeName};
use althing_operator::plan::Identity;

/// Why the local edge could not do something. Nothing was left half done.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocalError {
    /// The file system refused.
    #[error("{verb} {}: {source}; {advice}", path.display())]
    File {
        /// The attempted operation.
        verb: &'static str,
        /// On what.
        path: PathBuf,
        /// The system's answer.
        source: io::Error,
        advice: &'static str,
    },
    /// A file of ours holds something we did not write.
    #[error("read {}: {why}; restore it from a copy, or move it away if it is not needed", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The cause; never contains key material.
        why: String,
    },
    /// Another run works on the same state.
    #[error("{} is in use by another run of althing (process {holder}); wait for it to end", path.display())]
    Locked {
        /// The lock file.
        path: PathBuf,
        /// The pid found in it.
        holder: String,
    },
    /// The state directory is of another format version.
    #[error("{} has state format {found}; this version reads {accepted}. Use the version of althing that wrote it", path.display())]
    Format {
        /// The state directory.
        path: PathBuf,
        found: String,
        accepted: u32,
    },
    /// A key that a step needs is not there. It is never made anew (spec/safety.md 1).
    #[error("the key of {identity} in {namespace} is missing at {}; restore it from a copy", path.display())]
    KeyMissing {
        identity: Identity,
        namespace: Namespace,
        /// Where it should be.
        path: PathBuf,
    },
    /// A genesis is recorded already, with other bytes.
    #[error("{} records another genesis; a recorded genesis never changes. Name the group differently or restore the manifest", path.display())]
    GenesisRecorded {
        /// The record.
        path: PathBuf,
    },
    /// A certificate or request could not be made.
    #[error("{what}: {why}")]
    Certificate {
        /// The item being created.
        what: String,
        /// Why not.
        why: String,
    },
    /// A port is taken.
    #[error(
        "{node}: the {purpose} port {port} is taken by {holder}; stop that process, or give the node another port (spec.{purpose}.port of its manifest, or --port-offset for a new state directory)"
    )]
    PortTaken {
        /// The node that wants it.
        node: NodeName,
        /// `p2p`, `rpc` or `metrics`.
        purpose: &'static str,
        port: u16,
        /// A description of the port's current user.
        holder: String,
    },
    /// No ports are left.
    #[error(
        "{namespace}/{node}: no ports are left: a node takes one above each of {first}; remove nodes or choose a lower --port-offset"
    )]
    NoPortsLeft {
        namespace: Namespace,
        node: NodeName,
        /// The first ports of this machine.
        first: String,
    },
    /// No port is that high.
    #[error("--port-offset {found} moves ports beyond 65535; accepted is 0 to 35235")]
    PortOffset {
        /// The offset asked for.
        found: u16,
    },
    /// Two nodes want the same port.
    #[error("{first} and {second} both ask for port {port}; give one of them another in its manifest")]
    PortTwice {
        /// A node.
        first: String,
        /// Another node.
        second: String,
        port: u16,
    },
    /// The node's binary cannot be started.
    #[error("start {}: {source}; build it or name it with --node-binary", path.display())]
    Binary {
        /// The binary.
        path: PathBuf,
        /// The system's answer.
        source: io::Error,
    },
    /// The process ended right after its start.
    #[error("{node} ended right after its start ({status}); the end of {}:\n{last_lines}", log.display())]
    EndedAtOnce {
        node: NodeName,
        /// Its exit status.
        status: String,
        /// Where its output is.
        log: PathBuf,
        /// The last lines of it.
        last_lines: String,
    },
    /// A process does not end.
    #[error("{node} (process {pid}) does not end, not even by SIGKILL; look for a hanging disk")]
    WillNotEnd { node: NodeName, pid: u32 },
    /// The same of a bridge's agent.
    #[error("the agent {agent} (process {pid}) does not end, not even by SIGKILL; look for a hanging disk")]
    AgentWillNotEnd { agent: AgentName, pid: u32 },
}

impl LocalError {
    pub(super) fn file(verb: &'static str, path: &Path, source: io::Error) -> Self {
        let advice = advice(&source);
        Self::File {
            verb,
            path: path.to_owned(),
            source,
            advice,
        }
    }
}

/// Suggests a remedy for a file system error.
fn advice(source: &io::Error) -> &'static str {
    match source.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "the disk is full: free space and run it again",
        io::ErrorKind::ReadOnlyFilesystem => {
            "the file system is read-only: mount it writable or choose another --state"
        }
        io::ErrorKind::PermissionDenied => {
            "this user lacks the permission: fix owner and mode, or choose another --state"
        }
        io::ErrorKind::NotADirectory | io::ErrorKind::AlreadyExists => {
            "a component of the path is a file: move it away, or choose another --state"
        }
        _ => "check the disk and run it again",
    }
}
