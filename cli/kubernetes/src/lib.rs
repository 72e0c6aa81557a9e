//! The commands of `kubectl-althing`, the counterpart of `althing` for a cluster.
//!
//! ```text
//! target ─▶ snapshot ─▶ reports ┬─▶ tree    status
//!  flags    API server  nodes   ├─▶ why     obstacles and their remedies
//!                               ├─▶ bundle  public facts as manifests: given, compared, taken in
//!                               ├─▶ vote    open changes and manual votes
//!                               ├─▶ recover the document for a group without a quorum
//!                               └─▶ console FISCO's console commands
//! ```
//!
//! Nothing is written to the cluster but by `bundle import`, `restore` and `sdk`: nodes are asked through the API server, as `kubectl port-forward`
//! would; `backend` gives access to their RPC and to keys. Only `backup` and `restore` read all private keys: `vote`, `recover` and `console`
//! sign with the governance key of the agency that votes, and `console` administers groups with the admin key of a node's agency. `sdk` copies the key
//! of applications.

mod backend;
mod backup;
mod bridge;
mod bundle;
mod console;
mod doctor;
mod extras;
mod index;
mod logs;
mod program;
mod recover;
mod reports;
mod sdk;
mod snapshot;
mod state;
mod store;
mod target;
#[cfg(test)]
mod testing;
mod tree;
mod tunnels;
mod warnings;
mod why;

pub use program::main;
