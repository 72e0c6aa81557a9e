//! The types that describe another agency's offer to open a private group, as it appears in that Agency's status.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Everything that the founders of a private group can choose. The rest of its Group manifest follows from these terms.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct OfferTerms {
    /// The name of the Group.
    #[schemars(length(max = 40))]
    pub group: String,
    /// The group's number.
    pub group_id: i32,
    /// The time of block 0, at which the offer was made.
    pub timestamp: Time,
    /// The agencies that found the group, sorted by name. Each gets one seat, and nobody else may read, send or deploy.
    #[schemars(length(max = 16))]
    pub founders: Vec<OfferFounder>,
}

/// One founder of an offered group.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct OfferFounder {
    /// The name of the Agency.
    #[schemars(length(max = 40))]
    pub agency: String,
    /// The names of the agency's Nodes that become sealers (validators), sorted.
    #[schemars(length(max = 64), inner(length(max = 40)))]
    pub sealers: Vec<String>,
}

/// An offer to open a private group, which an agency that is managed elsewhere has signed.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct ReceivedOffer {
    /// The terms of the group.
    pub terms: OfferTerms,
    /// The hash of the group's genesis that the agency has signed. It covers the founders' keys.
    #[schemars(length(max = 66))]
    pub genesis_hash: String,
    /// The reason why this namespace cannot accept the offer. Absent if it can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub obstacle: Option<String>,
}
