//! The kubectl plugin `kubectl-althing`, which is the counterpart of `althing` for a Kubernetes cluster.
//!
//! Most commands come from `althing-cli`, and run on the backend that this crate implements. The backend combines the
//! objects from the API server with the responses of the nodes. It reaches nodes through the API server, as `kubectl
//! port-forward` does.
//!
//! # Modules
//!
//! - `program` defines the command line, and `target` the flags that select a cluster and a namespace.
//! - `cluster` opens a `backend` for each selected namespace.
//! - `snapshot` reads objects from the API server, and `index` extracts their nodeIDs, accounts and declared changes.
//!   `extras` reads what only the web console needs.
//! - `tunnels` keeps port-forwards open, over which `reports` queries nodes and `agents` queries bridge agents.
//! - `shared_console` runs the shared web console in its pod, and `token_use` decides when that presents its token.
//! - `local_port` forwards a port on this machine to a pod, for a signer or a rehearsal's read-only node.
//! - `apply` applies manifests, and `exec` runs the node's program in its pod.
//! - `doctor` adds the checks of Kubernetes resources, and `warnings` detects a missing operator.
//! - `bundle`, `logs` and `sdk` implement the commands of those names, and `lifecycle` implements `restart` and `stop`.
//! - `backup` implements `namespace backup`, `restore` and `rehearse`, which exist only in this program. `wait` paces their polling.
//! - `shared_console` runs in the pod of a shared web console. It connects to nodes directly, and reads no Secret.
//!
//! # Access to the cluster
//!
//! Only `init`, the invitation commands, `bundle import`, `restart`, `stop`, `namespace` and `sdk` write Kubernetes objects.
//!
//! Only the `namespace` commands read all private keys. `vote`, `recover` and `console` sign with the governance key of
//! the agency that votes, and `console` administers groups with the admin key of a node's agency. `sdk` copies the key
//! of an agency's applications.

mod agents;
mod apply;
mod backend;
mod backup;
mod bundle;
mod cluster;
mod discard;
mod doctor;
mod exec;
mod extras;
mod index;
mod lifecycle;
mod local_port;
mod logs;
mod program;
mod reports;
mod sdk;
mod shared_console;
mod signer;
mod snapshot;
#[cfg(test)]
mod status_tests;
mod target;
#[cfg(test)]
mod testing;
mod token_use;
mod tunnels;
mod warnings;

pub use program::main;
