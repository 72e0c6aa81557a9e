//! How a pod or process reaches a backup target.

use althing_types::backup::BackupConfig;
use serde::Serialize;

use crate::plan::user_secrets::UserSecret;

/// The name of the Secret that the operator generates for a Consortium's `spec.backup`. Its key `encryption-key`
/// encrypts the ledger backups.
pub const BACKUP_SECRET: &str = "althing.backup";

/// The settings, Secrets and identity for using one backup target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BackupAccess {
    pub config: BackupConfig,
    /// The Secrets whose files go into `config.secret_folder`.
    pub secrets: Vec<UserSecret>,
    /// The user's ServiceAccount that the pod runs as, if one is named.
    pub service_account: Option<String>,
    /// The audience of the ServiceAccount token that goes into `config.secret_folder`, if the target needs one.
    pub token_audience: Option<&'static str>,
}
