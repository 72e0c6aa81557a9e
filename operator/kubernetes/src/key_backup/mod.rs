//! Backs up the keys and records of a namespace (docs/operations/backup.md).

pub mod archive;
