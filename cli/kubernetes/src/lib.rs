//! The commands of `kubectl-althing`, which asks a cluster what `althing` asks this machine.
//!
//! ```text
//! target ─▶ seen ─────▶ heard ──┬─▶ tree    status
//!  where    API server  nodes   ├─▶ why     what is in the way, and what would take it away
//!                               ├─▶ bundle  public facts as manifests: given, compared, taken in
//!                               ├─▶ vote    what can be voted on, and a person's vote
//!                               ├─▶ recover the document for a group without a quorum
//!                               └─▶ console FISCO's console commands
//! ```
//!
//! Nothing is written to the cluster but by `bundle import` and `restore`: nodes are asked through the API server, as `kubectl port-forward`
//! would; `backend` is a namespace whose nodes and keys are at hand. Only `backup` and `restore` read all private keys: `vote`, `recover` and `console`
//! sign with the governance key of the agency that votes, and `console` administers groups with the admin key of a node's agency.

mod backend;
mod backup;
mod bundle;
mod console;
mod doctor;
mod index;
mod program;
mod recover;
mod reports;
mod snapshot;
mod state;
mod target;
#[cfg(test)]
mod testing;
mod tree;
mod vote;
mod warnings;
mod why;

pub use program::main;
