//! Converts an [`ObjectStatus`] into the status type of its manifest kind, within the size limits of the CRD schemas.

use althing_crds::v1alpha1::{
    AgencyRequests, AgencyStatus, Attestation, BridgeStatus, ChangeStatus, ConsortiumStatus, GenesisAttestation,
    GroupStatus, NodeStatus, SignedRequests,
};
use althing_types::NodeId;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition as LiveCondition, Time};
use serde_json::Value;

use crate::governance::Change;
use crate::health::status::{Condition, ConditionStatus, ObjectRef, ObjectStatus, StatusDetails, abridge};
use crate::name::AgencyName;
use crate::pki::inspect;

/// The maximum size of a PEM field that the status schemas accept, in bytes.
const PEM_BYTES_MAX: usize = 8192;
/// The maximum length of a list of agencies that a Group's status schema accepts.
const AGENCIES_MAX: usize = 256;
/// The maximum length of a list of nodes that a Group's status schema accepts.
const MEMBERS_MAX: usize = althing_governance::GovernanceLimits::MEMBERS;
/// The maximum number of governance changes that a Group's status schema accepts.
const CHANGES_MAX: usize = 256;
/// The maximum number of groups that a Node's status schema accepts.
const GROUPS_MAX: usize = 1024;

/// Renders the status for the object's kind. Values that the schema would refuse are omitted, so that the rest is accepted.
pub(super) fn status(status: &ObjectStatus, generation: Option<i64>) -> Value {
    let details = &status.details;
    let conditions = status.conditions.iter().map(condition).collect();
    macro_rules! render {
        ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
            match status.object {
                $(ObjectRef::$kind(_) => serde_json::to_value($status { observed_generation: generation, conditions, ..details.into() }),)*
            }
        };
    }
    // Serialising strings, numbers and times cannot fail.
    althing_crds::kinds!(render).unwrap_or_default()
}

impl From<&StatusDetails> for ConsortiumStatus {
    fn from(details: &StatusDetails) -> Self {
        Self {
            certificate: pem(details.certificate.as_ref()),
            fingerprint: details.fingerprint.clone(),
            revocations: details.revocations.clone(),
            accepted_revocations: details.accepted_revocations.clone(),
            unknown_agencies: details.unknown_agencies.clone(),
            key_backup: details.key_backup.clone(),
            keys: details.keys.clone(),
            trusted: details
                .trusted
                .iter()
                .filter(|text| text.len() <= PEM_BYTES_MAX)
                .cloned()
                .collect(),
            certificate_not_after: not_after(details),
            ..Self::default()
        }
    }
}

impl From<&StatusDetails> for AgencyStatus {
    fn from(details: &StatusDetails) -> Self {
        Self {
            certificate_signing_request: pem(details.certificate_signing_request.as_ref()),
            governance_key: details.governance_key,
            former_accounts: details.former_accounts.iter().map(ToString::to_string).collect(),
            announced_keys: details.announced_keys.clone(),
            ca_key: details.ca_key,
            next_ca_key: details.next_ca_key,
            unused_ca_key: details.unused_ca_key,
            csr_fingerprint: details.csr_fingerprint.clone(),
            certificate: pem(details.certificate.as_ref()),
            node_sequences: details.node_sequences.clone(),
            groups: group_names(details),
            keys: details.keys.clone(),
            client_authority: pem(details.client_authority.as_ref()),
            access: details.access.clone(),
            access_digest: details.access_digest.map(|digest| digest.to_string()),
            governance_account: details.governance_account.map(|account| account.to_string()),
            certificate_not_after: not_after(details),
            trust: details.trust.clone(),
            governance_proof: details.governance_proof.clone(),
            key_hash: details
                .certificate
                .as_deref()
                .and_then(|pem| Some(inspect::first(pem).ok()?.key_hash.to_string())),
            bundle: details.bundle,
            source: details.source,
            requests: details.asks.clone(),
            offers: details.offers.clone(),
            attestation: details.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&StatusDetails> for GroupStatus {
    fn from(details: &StatusDetails) -> Self {
        Self {
            genesis_hash: details.genesis_hash.map(|hash| hash.to_string()),
            sealers: members(&details.sealers),
            observers: members(&details.observers),
            had_archive_node: details.had_archive_node,
            relayers: details.relayers.clone(),
            recoveries: details.recoveries.and_then(|it| i32::try_from(it).ok()),
            voted_out_by: details.voted_out_by.iter().take(AGENCIES_MAX).cloned().collect(),
            voted_out: details
                .voted_out
                .iter()
                .take(MEMBERS_MAX)
                .map(ToString::to_string)
                .collect(),
            protocol_version: details.protocol_version.and_then(|it| i32::try_from(it).ok()),
            faults_tolerated: details.faults_tolerated.and_then(|faults| i32::try_from(faults).ok()),
            tolerance: details.tolerance.clone(),
            permissions: details.permissions.clone(),
            changes: details.changes.iter().take(CHANGES_MAX).map(change).collect(),
            attestations: details
                .attestations
                .iter()
                .take(AGENCIES_MAX)
                .map(|it| signed(details, it))
                .collect(),
            requests: details
                .requests
                .iter()
                .take(AGENCIES_MAX)
                .map(agency_requests)
                .collect(),
            ..Self::default()
        }
    }
}

impl From<&StatusDetails> for NodeStatus {
    fn from(details: &StatusDetails) -> Self {
        Self {
            node_id: details.node_id.map(|id| id.to_string()),
            groups: group_names(details),
            certificate_not_after: not_after(details),
            address: details.address.clone(),
            source: details.source,
            store: details.store,
            last_backup_time: details.last_backup_time.map(Time),
            last_verified_time: details.last_verified_time.map(Time),
            verification: details.verification.clone(),
            image: details.image.clone(),
            previous_image: details.previous_image.clone(),
            blocked_by: details.blocked_by.clone(),
            key_proof: details.key_proof.clone(),
            certificate: pem(details.certificate.as_ref()),
            attestation: details.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&StatusDetails> for BridgeStatus {
    fn from(details: &StatusDetails) -> Self {
        Self {
            signers: details.signers.clone(),
            ..Self::default()
        }
    }
}

fn signed(details: &StatusDetails, (agency, attestation): (&AgencyName, &Attestation)) -> GenesisAttestation {
    GenesisAttestation {
        agency: agency.to_string(),
        checkpoint: details.checkpoints.get(agency).cloned(),
        attestation: attestation.clone(),
    }
}

fn agency_requests((agency, requests): (&AgencyName, &SignedRequests)) -> AgencyRequests {
    AgencyRequests {
        agency: agency.to_string(),
        requests: requests.clone(),
    }
}

fn change(change: &Change) -> ChangeStatus {
    let weight = |weight: u64| i64::try_from(weight).unwrap_or(i64::MAX);
    ChangeStatus {
        id: change.id.clone(),
        title: change.title.clone(),
        subject: change.subject.clone(),
        from: change.from.clone(),
        to: change.to.clone(),
        votes: weight(change.votes),
        needed: weight(change.needed),
        state: change.stage.as_str().to_owned(),
        blocked_by: change.blocked_by.clone(),
    }
}

fn condition(condition: &Condition) -> LiveCondition {
    LiveCondition {
        type_: format!("{:?}", condition.kind),
        status: truth(condition.status).to_owned(),
        reason: condition.reason.as_str().to_owned(),
        message: abridge(condition.message.clone()),
        observed_generation: condition.observed_generation,
        last_transition_time: Time(seconds(condition.last_transition_time)),
    }
}

const fn truth(truth: ConditionStatus) -> &'static str {
    match truth {
        ConditionStatus::True => "True",
        ConditionStatus::False => "False",
        ConditionStatus::Unknown => "Unknown",
    }
}

/// Truncates `time` to whole seconds, the precision of Kubernetes timestamps.
fn seconds(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

fn group_names(details: &StatusDetails) -> Vec<String> {
    details
        .groups
        .iter()
        .take(GROUPS_MAX)
        .map(ToString::to_string)
        .collect()
}

fn not_after(details: &StatusDetails) -> Option<Time> {
    details.certificate_not_after.map(|time| Time(seconds(time)))
}

fn pem(text: Option<&String>) -> Option<String> {
    text.filter(|text| text.len() <= PEM_BYTES_MAX).cloned()
}

fn members(ids: &[NodeId]) -> Vec<String> {
    ids.iter().take(MEMBERS_MAX).map(ToString::to_string).collect()
}
