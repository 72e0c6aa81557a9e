//! The type of a Node's `status.verification`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The state of the scheduled verifications of a node's backups.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct VerificationStatus {
    /// A hash of the address of the backup target. The schedule begins again when it changes.
    #[schemars(length(max = 66))]
    pub target_digest: String,
    /// The time at which the schedule began.
    pub since: Time,
    /// The last verification, if it has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailedVerification>,
}

/// A verification of backups that has failed.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
pub struct FailedVerification {
    /// The time of the failure.
    pub time: Time,
    /// The cause of the failure.
    #[schemars(length(max = 1024))]
    pub message: String,
}
