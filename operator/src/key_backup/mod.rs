//! The format of a namespace's key backups on Kubernetes (docs/guides/backup.md, ADR 0042).
//!
//! `archive` selects the objects of a backup, and `contents` summarises them, to notice changes. The package
//! `althing-key-backup` decides what to do, and the driver's module `key_backups` performs the I/O.

pub mod archive;
pub(crate) mod contents;
pub mod restore_record;
