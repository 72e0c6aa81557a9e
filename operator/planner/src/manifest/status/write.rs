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
use crate::health::status::{Condition, ConditionStatus, ObjectRef, ObjectStatus, StatusFacts, abridge};
use crate::name::AgencyName;
use crate::pki::inspect;
use crate::pki::issuers::PATH_BYTES_MAX;

/// The maximum size of a PEM field that the status schemas accept, in bytes.
const PEM_BYTES_MAX: usize = 8192;
/// The maximum length of a list of nodes or agencies that a Group's status schema accepts.
const MEMBERS_MAX: usize = 256;
/// The maximum number of governance changes that a Group's status schema accepts.
const CHANGES_MAX: usize = 256;
/// The maximum number of groups that a Node's status schema accepts.
const GROUPS_MAX: usize = 1024;

/// Renders the status for the object's kind. Values that the schema would refuse are omitted, so that the rest is accepted.
pub(super) fn status(status: &ObjectStatus, generation: Option<i64>) -> Value {
    let facts = &status.facts;
    let conditions = status.conditions.iter().map(condition).collect();
    macro_rules! render {
        ($($kind:ident, $status:ident, $name:ident, $field:ident, $role:literal;)*) => {
            match status.object {
                $(ObjectRef::$kind(_) => serde_json::to_value($status { observed_generation: generation, conditions, ..facts.into() }),)*
            }
        };
    }
    // Serialising strings, numbers and times cannot fail.
    althing_crds::kinds!(render).unwrap_or_default()
}

impl From<&StatusFacts> for ConsortiumStatus {
    fn from(facts: &StatusFacts) -> Self {
        Self {
            certificate: pem(facts.certificate.as_ref()),
            fingerprint: facts.fingerprint.clone(),
            revocations: facts.revocations.clone(),
            accepted_revocations: facts.accepted_revocations.clone(),
            unknown_agencies: facts.unknown_agencies.clone(),
            completed_restore: facts.completed_restore.clone(),
            key_backup: facts.key_backup.clone(),
            keys: facts.keys.clone(),
            trusted: facts
                .trusted
                .iter()
                .filter(|text| text.len() <= PATH_BYTES_MAX)
                .cloned()
                .collect(),
            certificate_not_after: not_after(facts),
            ..Self::default()
        }
    }
}

impl From<&StatusFacts> for AgencyStatus {
    fn from(facts: &StatusFacts) -> Self {
        Self {
            certificate_signing_request: pem(facts.certificate_signing_request.as_ref()),
            csr_fingerprint: facts.csr_fingerprint.clone(),
            certificate: pem(facts.certificate.as_ref()),
            node_sequences: facts.node_sequences.clone(),
            keys: facts.keys.clone(),
            client_authority: pem(facts.client_authority.as_ref()),
            governance_account: facts.governance_account.map(|account| account.to_string()),
            certificate_not_after: not_after(facts),
            trust: facts.trust.clone(),
            governance_proof: facts.governance_proof.clone(),
            key_hash: facts
                .certificate
                .as_deref()
                .and_then(|pem| Some(inspect::first(pem).ok()?.key_hash.to_string())),
            bundle: facts.bundle,
            source: facts.source,
            requests: facts.asks.clone(),
            attestation: facts.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&StatusFacts> for GroupStatus {
    fn from(facts: &StatusFacts) -> Self {
        Self {
            genesis_hash: facts.genesis_hash.map(|hash| hash.to_string()),
            sealers: members(&facts.sealers),
            observers: members(&facts.observers),
            had_archive_node: facts.had_archive_node,
            recoveries: facts.recoveries.and_then(|it| i32::try_from(it).ok()),
            voted_out_by: facts.voted_out_by.iter().take(MEMBERS_MAX).cloned().collect(),
            voted_out: facts
                .voted_out
                .iter()
                .take(MEMBERS_MAX)
                .map(ToString::to_string)
                .collect(),
            protocol_version: facts.protocol_version.and_then(|it| i32::try_from(it).ok()),
            faults_tolerated: facts.faults_tolerated.and_then(|faults| i32::try_from(faults).ok()),
            tolerance: facts.tolerance.clone(),
            permissions: facts.permissions.clone(),
            changes: facts.changes.iter().take(CHANGES_MAX).map(change).collect(),
            attestations: facts
                .attestations
                .iter()
                .take(MEMBERS_MAX)
                .map(|it| signed(facts, it))
                .collect(),
            requests: facts.requests.iter().take(MEMBERS_MAX).map(agency_requests).collect(),
            ..Self::default()
        }
    }
}

impl From<&StatusFacts> for NodeStatus {
    fn from(facts: &StatusFacts) -> Self {
        Self {
            node_id: facts.node_id.map(|id| id.to_string()),
            groups: facts.groups.iter().take(GROUPS_MAX).map(ToString::to_string).collect(),
            certificate_not_after: not_after(facts),
            address: facts.address.clone(),
            source: facts.source,
            store: facts.store,
            last_backup_time: facts.last_backup_time.map(Time),
            last_verified_time: facts.last_verified_time.map(Time),
            verification: facts.verification.clone(),
            image: facts.image.clone(),
            previous_image: facts.previous_image.clone(),
            blocked_by: facts.blocked_by.clone(),
            certificate: pem(facts.certificate.as_ref()),
            attestation: facts.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&StatusFacts> for BridgeStatus {
    fn from(facts: &StatusFacts) -> Self {
        Self {
            signers: facts.signers.clone(),
            ..Self::default()
        }
    }
}

fn signed(facts: &StatusFacts, (agency, attestation): (&AgencyName, &Attestation)) -> GenesisAttestation {
    GenesisAttestation {
        agency: agency.to_string(),
        checkpoint: facts.checkpoints.get(agency).cloned(),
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

fn not_after(facts: &StatusFacts) -> Option<Time> {
    facts.certificate_not_after.map(|time| Time(seconds(time)))
}

fn pem(text: Option<&String>) -> Option<String> {
    text.filter(|text| text.len() <= PEM_BYTES_MAX).cloned()
}

fn members(ids: &[NodeId]) -> Vec<String> {
    ids.iter().take(MEMBERS_MAX).map(ToString::to_string).collect()
}
