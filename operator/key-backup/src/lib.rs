//! The rules of key backups that are the same on Kubernetes and on one machine (ADR 0042).
//!
//! Each platform has its own archive format and its own way of running `althing-node key-backup`. Both use these modules:
//!
//! - `record` is the durable state, from which `decide` derives the next action.
//! - `contents` says which changes need a new backup.
//! - `encryption` encrypts and decrypts an archive with age. It is the only module that performs I/O.
//! - `provenance` and `revocations` decide whether a backup may be restored.

pub mod contents;
pub mod decide;
pub mod encryption;
pub mod provenance;
pub mod record;
pub mod revocations;
