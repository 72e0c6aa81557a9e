//! The Althing operator for Kubernetes, and its program `althing-operator`.
//!
//! The crate `althing-planner` computes a *plan* from manifests and observations, without I/O. This crate gathers that
//! input from a cluster and applies the plan to it. One pass through this diagram *reconciles* a namespace:
//!
//! ```text
//! API server ─▶ cache ───────┬─▶ observe ─▶ plan ─▶ lower ─▶ diff ─▶ apply ─▶ API server, and back into the cache
//! nodes ──────▶ node_client ─┘   └──────────── no I/O ──────────┘
//! ```
//!
//! The unit of work is a whole namespace, because a namespace is a trust boundary. It contains everything that a
//! decision needs, such as committee seats, quorums and the order of restarts, and other namespaces must not affect it.
//!
//! # Terms
//!
//! - A *manifest* is a Consortium, Agency, Node, Group or Bridge object.
//! - A *child* is a Kubernetes object that the operator generates for a manifest. To *lower* a plan is to translate it
//!   into children.
//! - A *node* is a ledger node. A Kubernetes node is called a *machine*.
//! - A *tenant* is whoever can write objects in a namespace. A tenant must not gain the operator's permissions or
//!   anything of another namespace, but is trusted not to exhaust the operator (ADR 0121).
//!
//! # Modules
//!
//! Start reading at `driver`, which runs the reconciliations that `queue` schedules. It also retries failures, polls
//! nodes and replaces pods.
//!
//! These modules read the cluster:
//!
//! - `cache` watches objects and holds them in memory. Of Secrets, it holds only the metadata.
//! - `response` and `unparsed` keep one malformed object from failing a whole list or watch.
//! - `secrets` locates and decodes keys. `secret_cache` caches certificates and public keys.
//! - `node_client` fetches the status of nodes and bridge agents, reads chain state and submits votes.
//! - `observe` converts all of this into the planner's input. `placement` adds the addresses, ports and images of
//!   nodes.
//!
//! These modules apply the plan:
//!
//! - `lower` builds the desired objects, using `child`, `names` and `settings`.
//! - `backup_pod` builds the short-lived pods that connect to backup targets.
//! - `diff` compares them with the existing objects to derive writes, conflicts and deletions.
//! - `apply` sends the writes, and creates keys and certificates.
//! - `key_backup` decides when keys and records are backed up, and encrypts them.
//! - `events` and `metrics` report the results.
//!
//! These modules run the process:
//!
//! - `program`, `cli`, `run` and `tls_provider` parse the command line and start everything.
//! - `leader` elects the active replica. `namespace_claim` assigns each namespace to one operator (ADR 0044).
//! - `admin` serves the health probes and metrics.

pub mod admin;
pub mod apply;
pub mod backup_pod;
pub mod cache;
pub mod child;
pub mod cli;
pub mod diff;
pub mod driver;
pub mod events;
pub mod key_backup;
pub mod leader;
pub mod lower;
pub mod metrics;
pub mod names;
pub mod namespace_claim;
pub mod node_client;
pub mod observe;
pub mod placement;
mod program;
pub mod queue;
mod response;
mod run;
pub mod secret_cache;
pub mod secrets;
pub mod settings;
#[cfg(test)]
mod testing;
pub mod tls_provider;
mod unparsed;

pub use program::main;
pub use run::run;
