//! Converts the stored status of any manifest kind into an [`ObjectStatus`]. Invalid values are skipped, because others
//! may have write access to a status.

use std::str::FromStr;

use althing_crds::v1alpha1::{
    AgencyRequests, AgencyStatus, Attestation, BridgeStatus, ChangeStatus, ConsortiumStatus, GenesisAttestation,
    GroupStatus, NodeStatus, SignedRequests,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition as LiveCondition, Time};
use serde::Deserialize;
use serde::de::IntoDeserializer;
use serde::de::value::{Error, StrDeserializer};

use crate::governance::Change;
use crate::health::status::{
    Condition, ConditionStatus, ConditionType, ObjectRef, ObjectStatus, Reason, StatusDetails,
};
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, GroupName};

impl From<&ConsortiumStatus> for StatusDetails {
    fn from(status: &ConsortiumStatus) -> Self {
        Self {
            certificate: status.certificate.clone(),
            fingerprint: status.fingerprint.clone(),
            trusted: status.trusted.clone(),
            revocations: status.revocations.clone(),
            accepted_revocations: status.accepted_revocations.clone(),
            unknown_agencies: status.unknown_agencies.clone(),
            key_backup: status.key_backup.clone(),
            keys: status.keys.clone(),
            certificate_not_after: time(status.certificate_not_after.as_ref()),
            ..Self::default()
        }
    }
}

impl From<&AgencyStatus> for StatusDetails {
    fn from(status: &AgencyStatus) -> Self {
        Self {
            governance_account: parsed(status.governance_account.as_ref()),
            certificate: status.certificate.clone(),
            node_sequences: status.node_sequences.clone(),
            groups: group_names(&status.groups),
            keys: status.keys.clone(),
            client_authority: status.client_authority.clone(),
            access: status.access.clone(),
            access_digest: parsed(status.access_digest.as_ref()),
            certificate_not_after: time(status.certificate_not_after.as_ref()),
            certificate_signing_request: status.certificate_signing_request.clone(),
            governance_key: status.governance_key,
            former_accounts: status.former_accounts.iter().filter_map(|it| it.parse().ok()).collect(),
            announced_keys: status.announced_keys.clone(),
            ca_key: status.ca_key,
            next_ca_key: status.next_ca_key,
            unused_ca_key: status.unused_ca_key,
            csr_fingerprint: status.csr_fingerprint.clone(),
            trust: status.trust.clone(),
            governance_proof: status.governance_proof.clone(),
            bundle: status.bundle,
            source: status.source,
            asks: status.requests.clone(),
            offers: status.offers.clone(),
            attestation: status.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&GroupStatus> for StatusDetails {
    fn from(status: &GroupStatus) -> Self {
        let members = |ids: &[String]| ids.iter().filter_map(|id| id.parse().ok()).collect();
        Self {
            genesis_hash: parsed(status.genesis_hash.as_ref()),
            sealers: members(&status.sealers),
            observers: members(&status.observers),
            had_archive_node: status.had_archive_node,
            relayers: status.relayers.clone(),
            recoveries: status.recoveries.and_then(|it| u32::try_from(it).ok()),
            voted_out_by: status.voted_out_by.clone(),
            voted_out: status
                .voted_out
                .iter()
                .filter_map(|name| name.clone().try_into().ok())
                .collect(),
            protocol_version: status.protocol_version.and_then(|it| u32::try_from(it).ok()),
            faults_tolerated: status.faults_tolerated.and_then(|faults| u32::try_from(faults).ok()),
            tolerance: status.tolerance.clone(),
            permissions: status.permissions.clone(),
            changes: status.changes.iter().filter_map(change).collect(),
            attestations: status.attestations.iter().filter_map(signed).collect(),
            checkpoints: status.attestations.iter().filter_map(checkpoint).collect(),
            requests: status.requests.iter().filter_map(agency_requests).collect(),
            ..Self::default()
        }
    }
}

impl From<&NodeStatus> for StatusDetails {
    fn from(status: &NodeStatus) -> Self {
        Self {
            node_id: parsed(status.node_id.as_ref()),
            certificate_not_after: time(status.certificate_not_after.as_ref()),
            groups: group_names(&status.groups),
            address: status.address.clone(),
            source: status.source,
            store: status.store,
            last_backup_time: time(status.last_backup_time.as_ref()),
            last_verified_time: time(status.last_verified_time.as_ref()),
            verification: status.verification.clone(),
            image: status.image.clone(),
            previous_image: status.previous_image.clone(),
            blocked_by: status.blocked_by.clone(),
            key_proof: status.key_proof.clone(),
            certificate: status.certificate.clone(),
            attestation: status.attestation.clone(),
            ..Self::default()
        }
    }
}

impl From<&BridgeStatus> for StatusDetails {
    fn from(status: &BridgeStatus) -> Self {
        Self {
            signers: status.signers.clone(),
            ..Self::default()
        }
    }
}

/// Returns the stored status of `object`, or `None` if the object does not exist or has no status.
pub fn read(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<ObjectStatus> {
    let found = manifests.get(object)?;
    let mut conditions: Vec<Condition> = found.conditions().iter().filter_map(condition).collect();
    conditions.sort_by_key(|condition| condition.kind);
    conditions.dedup_by_key(|condition| condition.kind);
    Some(ObjectStatus {
        object: object.clone(),
        conditions,
        details: found.details()?,
    })
}

/// Returns the stored statuses of all objects that have one.
pub fn read_all(manifests: &NamespaceManifests) -> Vec<ObjectStatus> {
    let objects = manifests.objects();
    objects.filter_map(|(object, _)| read(manifests, &object)).collect()
}

fn signed(live: &GenesisAttestation) -> Option<(AgencyName, Attestation)> {
    Some((AgencyName::new(live.agency.as_str()).ok()?, live.attestation.clone()))
}

fn checkpoint(live: &GenesisAttestation) -> Option<(AgencyName, String)> {
    Some((AgencyName::new(live.agency.as_str()).ok()?, live.checkpoint.clone()?))
}

fn agency_requests(live: &AgencyRequests) -> Option<(AgencyName, SignedRequests)> {
    Some((AgencyName::new(live.agency.as_str()).ok()?, live.requests.clone()))
}

/// Converts a governance change from a Group's stored status. Returns `None` if its stage is unknown or a vote count is
/// negative.
fn change(live: &ChangeStatus) -> Option<Change> {
    Some(Change {
        id: live.id.clone(),
        title: live.title.clone(),
        subject: live.subject.clone(),
        from: live.from.clone(),
        to: live.to.clone(),
        votes: u64::try_from(live.votes).ok()?,
        needed: u64::try_from(live.needed).ok()?,
        stage: variant(&live.state)?,
        blocked_by: live.blocked_by.clone(),
    })
}

/// Converts a stored condition, or returns `None` if its type or status is unknown. An unknown reason becomes
/// [`Reason::NotObserved`], so that the transition time is preserved.
fn condition(live: &LiveCondition) -> Option<Condition> {
    Some(Condition {
        kind: condition_type(&live.type_)?,
        status: variant::<ConditionStatus>(&live.status)?,
        reason: variant(&live.reason).unwrap_or(Reason::NotObserved),
        message: live.message.clone(),
        observed_generation: live.observed_generation,
        last_transition_time: live.last_transition_time.0,
    })
}

/// Parses a condition type. Returns `None` for a type that this operator does not write.
pub(super) fn condition_type(text: &str) -> Option<ConditionType> {
    variant(text)
}

fn variant<'a, T: Deserialize<'a>>(text: &'a str) -> Option<T> {
    let text: StrDeserializer<'a, Error> = text.into_deserializer();
    T::deserialize(text).ok()
}

fn parsed<T: FromStr>(text: Option<&String>) -> Option<T> {
    text?.parse().ok()
}

fn group_names(names: &[String]) -> Vec<GroupName> {
    names
        .iter()
        .filter_map(|name| GroupName::new(name.as_str()).ok())
        .collect()
}

fn time(time: Option<&Time>) -> Option<jiff::Timestamp> {
    time.map(|time| time.0)
}
