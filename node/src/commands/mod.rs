//! The subcommands of `althing-node` that do one job and exit: working with backups, and verifying an external database.

pub(crate) mod backup;
pub(crate) mod key_backup;
mod read_only;
pub(crate) mod scratch;
pub(crate) mod verify;
