//! Backs up the keys and records of a namespace (docs/guides/backup.md, ADR 0042).
//!
//! `archive` selects the objects of a backup, and `recipients` encrypts them. `contents` summarises them, to notice changes.
//! `record` is the durable state, from which `decide` derives the next action. None of these modules performs I/O; the
//! driver's module `key_backups` does.

pub mod archive;
pub(crate) mod contents;
pub(crate) mod decide;
pub(crate) mod recipients;
pub(crate) mod record;
pub mod restore_record;
