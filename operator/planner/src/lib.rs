//! The operator's planning logic. It turns the manifests of a namespace into the keys, certificates, files, processes
//! and votes that run its ledgers.
//!
//! ```text
//! YAML ─▶ manifest ─▶ pipeline (kinds, pki, genesis, node_files, governance, …) ──▶ plan::NamespacePlan
//!                        ▲                                                                  │
//!                  plan::Observed ◀────────── an edge applies, then observes ◀──────────────┘
//! ```
//!
//! [`plan_namespace`] is a pure function of the manifests, the observed state, the nodes' addresses and the time. An
//! *edge* does the I/O: it observes, applies the plan and plans again, until a plan has no steps. The two edges are the
//! packages `althing-local-edge` and `althing-operator`. Nothing outside [`edge`] may use a socket, a disk, a
//! process, a clock or a client.
//!
//! An agency or node is *local* (`own` in identifiers) if its private keys are in the namespace, and *external* if only
//! its public data is.
//!
//! # Modules
//!
//! Start reading at `pipeline`, which lists the stages of planning in order.
//!
//! - `manifest` parses YAML into typed objects, and `name` has their validated names.
//! - `pipeline` computes the plan of a namespace.
//! - `kinds` validates and plans each kind of object.
//! - `plan` has the input and output types.
//! - `restarts` decides which nodes may be restarted or stopped now, and tries a new image on a canary node first
//!   (ADR 0091).
//! - `governance` derives an agency's votes from the difference between manifests and chain. `permissions` converts the
//!   read, send and deploy permissions between the two.
//! - `transaction` signs transactions, and `recovery` signs recovery documents.
//! - `pki` issues, inspects and revokes certificates (ADR 0024). `clients` selects the certificates for RPC (ADR 0028),
//!   and `suite` selects an edition's algorithms.
//! - `exchange` signs and verifies the public data that agencies send each other, as files or through their nodes.
//! - `genesis` and `accounts` build a group's genesis. `node_files` renders a node's files, and `sdk` those for an
//!   application.
//! - `backup` plans the backups of ledgers and keys, and their restores.
//! - `health` builds the objects' statuses, and classifies their conditions for the commands.
//! - `quantity` compares Kubernetes resource quantities.
//! - `disk` decides when a node's disk needs more space.
//! - `edge` has the traits and the reconciliation round of a synchronous edge.

pub mod accounts;
pub mod backup;
pub mod clients;
pub mod disk;
pub mod edge;
pub mod exchange;
mod extensions;
pub mod genesis;
pub mod governance;
pub mod health;
pub mod kinds;
pub mod links;
pub mod manifest;
pub mod name;
pub mod node_files;
pub mod permissions;
mod pipeline;
pub mod pki;
pub mod plan;
pub mod quantity;
pub mod recovery;
pub mod restarts;
pub mod sdk;
pub mod suite;
pub mod transaction;

pub use kinds::group::inventory::id_of as group_id;
pub use pipeline::{EffectiveManifests, in_force, plan, plan_namespace};
