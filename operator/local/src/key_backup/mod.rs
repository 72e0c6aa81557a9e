//! Backs up and restores the keys and records of a state directory (docs/guides/backup.md, ADR 0042).
//!
//! `archive` is the format of a backup, and `survey` compares the state directory with its last one. `writer` takes the
//! actions that `althing-key-backup` decides on, with `transfer` running `althing-node key-backup`. `stored` has the files
//! with their state, and `restore` puts a backup's files back. `takeover` notices that another machine has done so.

pub(crate) mod archive;
pub(crate) mod restore;
pub(crate) mod stored;
pub(crate) mod survey;
pub(crate) mod takeover;
pub(crate) mod transfer;
pub(crate) mod writer;
