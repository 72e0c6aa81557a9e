//! The error type for running nodes on one machine. Each message gives the operation, the affected path or node, the
//! cause and the remedy.

use std::io;
use std::path::{Path, PathBuf};

use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::Identity;

/// An error in reading or changing the state directory, or in managing its processes. The failed operation leaves
/// nothing half done.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocalError {
    /// A file system operation failed.
    #[error("{verb} {}: {source}; {advice}", path.display())]
    File {
        /// The operation that failed, such as `read` or `write`.
        verb: &'static str,
        /// The file or folder on which the operation failed.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
        advice: &'static str,
    },
    /// A file in the state directory has invalid contents.
    #[error("read {}: {why}; restore it from a copy, or move it away if it is not needed", path.display())]
    Malformed {
        /// The path of the malformed file.
        path: PathBuf,
        /// What is wrong with the file. The text never contains key material.
        why: String,
    },
    /// Another run of `althing` holds the lock on the state directory.
    #[error("{} is in use by another run of althing (process {holder}); wait for it to end", path.display())]
    Locked {
        /// The path of the state directory's lock file.
        path: PathBuf,
        /// The process id of the lock's holder, as read from the lock file.
        holder: String,
    },
    /// The state directory is a copy, and nobody has declared that its original is stopped.
    #[error(
        "{} is a copy of a state directory: {why}. Nothing starts or signs here, because two copies of a node can fork the ledger. \
         If the original is stopped for good, run althing adopt --original-stopped; otherwise delete this copy",
        path.display()
    )]
    Copy {
        /// The path of the state directory.
        path: PathBuf,
        /// What shows that it is a copy.
        why: &'static str,
    },
    /// A node of the state directory from which this one was copied is running.
    #[error(
        "the original still runs on this machine: {node} is process {pid}. Nothing was changed; stop it with althing down first"
    )]
    OriginalRuns { node: NodeName, pid: u32 },
    /// A copy has ledgers, and nobody has declared that they are current.
    #[error(
        "this copy has the ledgers and vote records of its nodes. If the original ran after the copy was made, its sealers have cast \
         votes that the copy does not know, and starting it can fork the ledger. Nothing was changed. If the original has not run \
         since, add --keep-data. Otherwise move {}/nodes/*/data away, so that the nodes fetch their ledgers from their backups and \
         peers (docs/guides/one-machine.md)",
        folder.display()
    )]
    CopiedData { folder: PathBuf },
    /// The backup target shows that the keys were restored on another machine.
    #[error(
        "no node runs here, because the keys of this state directory were restored on another machine, which has written the key \
         backup {backup}. Two copies of a node can fork the ledger, so run althing down here. Once the nodes run on the other machine, delete this \
         state directory. If none of your own people has restored the keys, somebody has stolen them (docs/guides/break-in.md). \
         Only if the other machine has never started a node, and never will, run althing machine supersede-backup {backup}"
    )]
    TakenOver { backup: String },
    /// A restore has not written all of its files.
    #[error("a restore of the keys was interrupted, so nothing is started; run althing machine restore again")]
    RestoreInterrupted,
    /// The command runs as root, and the state directory belongs to another user.
    #[error(
        "{} belongs to the user with id {owner}, who could not read files that root writes. Nothing was changed; run this command \
         as that user, for example with sudo -u '#{owner}'",
        path.display()
    )]
    OtherOwner { path: PathBuf, owner: u32 },
    /// Another supervisor runs on the state directory.
    #[error("{} already has a supervisor (process {holder}); stop its service first, or use it with althing up", path.display())]
    Supervised {
        /// The path of the state directory.
        path: PathBuf,
        /// The process id of that supervisor.
        holder: String,
    },
    /// The supervisor does not finish its round.
    #[error(
        "the supervisor (process {holder}) has not finished its work for two minutes; end it with kill -KILL, and run the command again"
    )]
    SupervisorHangs {
        /// The process id of the supervisor.
        holder: String,
    },
    /// A new supervisor has ended, or has not registered itself in time.
    #[error("the supervisor does not start; {} ends with: {last_line}", log.display())]
    SupervisorDoesNotStart { log: PathBuf, last_line: String },
    /// The state directory has a format version that this program cannot read.
    #[error("{} has state format {found}; this version reads {accepted}. Use the version of althing that wrote it", path.display())]
    Format {
        /// The path of the state directory.
        path: PathBuf,
        found: String,
        accepted: u32,
    },
    /// A required private key is missing. It is never generated again (spec/safety.md 1).
    #[error("the key of {identity} is missing at {}; restore it with althing machine restore", path.display())]
    KeyMissing {
        identity: Identity,
        namespace: Namespace,
        /// The path at which the key file was expected.
        path: PathBuf,
    },
    /// A different genesis is already recorded for the group.
    #[error("{} records another genesis; a recorded genesis never changes. Name the group differently or restore the manifest", path.display())]
    GenesisRecorded {
        /// The path of the recorded genesis document.
        path: PathBuf,
    },
    /// A key, certificate, signing request or signature could not be created or imported.
    #[error("{what}: {why}")]
    Certificate {
        /// A description of the failed operation, or of the Secret being imported.
        what: String,
        /// The cause of the failure.
        why: String,
    },
    /// A signer cannot be started, or a key in its HSM cannot be used.
    #[error("{what}: {why}")]
    Signer {
        /// A description of the failed operation.
        what: String,
        why: String,
    },
    /// A port that a node needs is in use by another process.
    #[error(
        "{node}: the {purpose} port {port} is taken by {holder}; stop that process, or give the node another port (spec.{purpose}.port of its manifest, or --port-offset for a new state directory)"
    )]
    PortTaken {
        /// The node that needs the port.
        node: NodeName,
        /// What the port is for: `p2p`, `rpc` or `metrics`.
        purpose: &'static str,
        port: u16,
        /// A description of the process that uses the port.
        holder: String,
    },
    /// No free set of ports is left for a new node.
    #[error(
        "{node}: no ports are left: each node needs a port in each of the ranges that start at {first}; remove nodes or choose \
         a lower --port-offset"
    )]
    NoPortsLeft {
        namespace: Namespace,
        node: NodeName,
        /// The base ports from which the nodes' ports are counted up, formatted for the message.
        first: String,
    },
    /// The port offset would move a port beyond 65535.
    #[error("--port-offset {found} moves ports beyond 65535; accepted is 0 to 35235")]
    PortOffset {
        /// The requested value of `--port-offset`.
        found: u16,
    },
    /// A node is to serve other machines on a port that has another purpose.
    #[error("Node/{node}: spec.rpc.listen: {port} is already {user}; choose another port, such as 8443 or 8444")]
    RpcListenTaken { node: NodeName, port: u16, user: String },
    /// The same port is assigned to two nodes.
    #[error("{first} and {second} both ask for port {port}; give one of them another in its manifest")]
    PortTwice {
        /// The first node with the port.
        first: String,
        /// The second node with the port.
        second: String,
        port: u16,
    },
    /// The executable of a node or a bridge agent cannot be read or started.
    #[error("start {}: {source}; build it or name it with --node-binary", path.display())]
    Binary {
        /// The path of the executable.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A node's process exited right after it was started.
    #[error("{node} ended right after its start ({status}); the end of {}:\n{last_lines}", log.display())]
    EndedAtOnce {
        node: NodeName,
        /// The process's exit status, formatted for the message.
        status: String,
        /// The file with the process's output.
        log: PathBuf,
        /// The last lines of the process's output.
        last_lines: String,
    },
    /// A node's process did not exit, even after SIGKILL.
    #[error("{node} (process {pid}) does not end, not even by SIGKILL; look for a hanging disk")]
    WillNotEnd { node: NodeName, pid: u32 },
    /// The process of a bridge agent or a signer did not exit, even after SIGKILL.
    #[error("{program} in {} (process {pid}) does not end, not even by SIGKILL; look for a hanging disk", folder.display())]
    ProgramWillNotEnd {
        program: &'static str,
        folder: PathBuf,
        pid: u32,
    },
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
