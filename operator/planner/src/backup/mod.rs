//! The planning of backups and restores, for both ledgers and keys.
//!
//! - `target` validates `spec.backup`, and resolves it into the settings and Secrets that `access` defines.
//! - `key_backup` delays the use of a key or a genesis until it is backed up.
//! - `restore` has the rules for a namespace whose keys come from a backup.
//! - `verification` schedules the trial restores of ledger backups.

pub mod access;
pub(crate) mod key_backup;
pub mod restore;
pub mod target;
pub mod verification;
