//! The commands of `kubectl-althing`, the counterpart of `althing` for a cluster.
//!
//! `backend` implements the backend of `althing-cli`, on which the shared commands run. It combines the objects from the API server
//! (`snapshot`) with the responses of the nodes (`reports`). `why` and the backup of keys exist only in this program.
//!
//! Nothing is written to the cluster but by `init` and the commands of invitations, `bundle import`, `restore` and `sdk`: nodes are asked through the API server, as `kubectl port-forward`
//! would; `backend` gives access to their RPC and to keys. Only `backup` and `restore` read all private keys: `vote`, `recover` and `console`
//! sign with the governance key of the agency that votes, and `console` administers groups with the admin key of a node's agency. `sdk` copies the key
//! of applications.

mod agents;
mod apply;
mod backend;
mod backup;
mod bundle;
mod cluster;
mod doctor;
mod exec;
mod extras;
mod index;
mod logs;
mod program;
mod reports;
mod sdk;
mod snapshot;
#[cfg(test)]
mod status_tests;
mod target;
#[cfg(test)]
mod testing;
mod tunnels;
mod warnings;
mod why;

pub use program::main;
