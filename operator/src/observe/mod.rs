//! Converts cached objects, the public contents of Secrets and the nodes' reports into `Observed`, the planner's view
//! of what exists. This module does no I/O.

mod agents;
mod drift;
mod files;
mod input;
mod live;
mod manifests;
mod pods;
mod signers;
mod stateless;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::{NamespaceManifests, status};
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::plan::{Identity, KeyState, Observed, ObservedIdentity};
use althing_planner::plan::{
    NodeAnswers, ObservedCredentials, ObservedFolders, ObservedGroups, ObservedKeys, ObservedNodes, ObservedServices,
    PlanRecords,
};
use althing_types::GroupId;
use althing_types::genesis::parse_canonical;
use serde_json::Value;

pub(crate) use agents::{agents, running_agents};
pub use input::ObservationInput;
pub(crate) use input::child;
use input::children;
pub use live::{live_children, proven_images};
pub use manifests::{CachedManifests, UnreadableManifest, collect_manifests};

use crate::cache::NamespaceObjects;
use crate::child::ChildKind;
use crate::key_backup::restore_record;
use crate::lower::leaf;
use crate::names;

/// Builds the planner's view of a namespace. The caller must fill in `secret_faults`, `account_faults`, `cluster_issuer`,
/// `agents` and `canary_period`.
pub fn observe(input: &ObservationInput<'_>) -> Observed {
    let genesis = genesis(input.objects);
    let groups = group_names(input.manifests, &genesis);
    let pods = pods::PodObserver { input, groups: &groups };
    let found = files::files(input);
    Observed {
        platform: althing_planner::plan::Platform::Cluster,
        keys: ObservedKeys {
            identities: identities(input),
            // The driver fills this in if the namespace declares backups.
            saved_keys: None,
            restore: child(input.objects, ChildKind::ConfigMap, restore_record::NAME)
                .map(|it| restore_record::read(&it)),
        },
        groups: ObservedGroups {
            ended: annotated_groups(input.objects, names::annotation::ENDED),
            started: annotated_groups(input.objects, names::annotation::STARTED),
            genesis,
        },
        folders: ObservedFolders {
            files: found.files,
            configs: found.configs,
            checkpoints: found.checkpoints,
            data: data(input.objects),
            superseded: superseded(input.objects),
            orphaned_ledgers: BTreeSet::new(),
        },
        credentials: ObservedCredentials {
            // The driver fills this in after reading the Secrets' labels.
            secret_faults: BTreeMap::new(),
            account_faults: BTreeMap::new(),
            cluster_issuer: None,
        },
        services: ObservedServices {
            // The driver fills this in from the agents' responses.
            agents: BTreeMap::new(),
            signers: signers::signers(input),
            console_problem: stateless::problem(input.objects, althing_planner::plan::console::NAME),
            relayer_problems: stateless::relayer_problems(input.objects, input.manifests),
        },
        nodes: ObservedNodes {
            processes: pods.processes(),
            runs: pods.runs(),
            // The driver fills this in from the operator's settings.
            canary_period: jiff::SignedDuration::ZERO,
            stopping: pods.stopping(),
            evictions: pods.evictions(),
            evictable: opened(input.objects),
            restart_blockers: pods.restart_blockers(),
            restarts: pods.restarts(),
            machines: pods.machines(),
            problems: pods.troubles(),
        },
        answers: NodeAnswers {
            reports: BTreeMap::new(),
            unanswered: BTreeSet::new(),
            chains: input.poll.chains.clone(),
            removals: input.poll.removals.clone(),
            unresponsive: input.poll.unresponsive.clone(),
            unconfirmed: pods.unconfirmed(),
            received: input.poll.received.clone(),
        },
        records: PlanRecords {
            access: access_records(input),
            accepted: accepted(input),
            bundles: bundles(input.objects),
            statuses: status::read_all(input.manifests),
        },
    }
    .with_reports(input.poll.reports.clone())
}

fn identities(input: &ObservationInput<'_>) -> BTreeMap<Identity, ObservedIdentity> {
    let mut found: BTreeMap<Identity, ObservedIdentity> = BTreeMap::new();
    for (identity, key) in &input.contents.keys {
        let entry = found.entry(identity.clone()).or_default();
        entry.key = key.clone();
        entry.reference = input.contents.references.get(identity).cloned();
        entry.is_tls_pair = input.contents.tls_pairs.contains(identity);
    }
    let own = crate::secrets::key_locations(input.manifests).into_keys();
    // An agency may have later CA keys that its manifest does not name.
    let own = own.chain(input.contents.keys.keys().cloned());
    // Certificates that the registrar issued for other agencies' requests are stored here too, without a key.
    let agencies = input.manifests.agencies.iter();
    let answered = agencies.filter(|(_, object)| object.spec.external.is_some());
    let answered = answered.map(|(name, _)| Identity::AgencyCa(name.clone()));
    for identity in &own.chain(answered).collect::<BTreeSet<_>>() {
        let files = names::certificate_secret(identity).and_then(|name| input.contents.public.get(&name));
        let file = |name: &str| files.and_then(|files| files.get(name)).cloned();
        let certificate = input.contents.provided_certificate.get(identity).cloned();
        let certificate =
            certificate.or_else(|| file(names::certificate_file(identity)).map(|pem| leaf(&pem).to_owned()));
        let request = file(names::REQUEST_FILE);
        if certificate.is_some() || request.is_some() {
            let entry = found.entry(identity.clone()).or_default();
            entry.certificate = certificate;
            entry.request = request;
            entry.trusted = file(names::TRUST_FILE);
        }
        if let Some(entry) = found.get_mut(identity) {
            entry.attestations = attestations(input.objects, identity);
        }
    }
    found.retain(|_, identity| {
        identity.key != KeyState::Missing || identity.certificate.is_some() || identity.request.is_some()
    });
    found
}

/// Returns the stored record of the signatures of `signer` over public data for other agencies, if there is one.
fn attestations(objects: &NamespaceObjects, signer: &Identity) -> Option<String> {
    let object = child(objects, ChildKind::ConfigMap, &names::attestations(signer)?)?;
    let text = object.pointer("/data")?.get(names::ATTESTATIONS_FILE)?.as_str()?;
    Some(text.to_owned())
}

/// Returns the genesis document of each group that has a genesis ConfigMap.
fn genesis(objects: &NamespaceObjects) -> BTreeMap<GroupName, String> {
    let record = |name: &str| {
        let group = GroupName::new(name.strip_suffix("-genesis")?).ok()?;
        let object = child(objects, ChildKind::ConfigMap, name)?;
        let document = object.pointer("/data")?.get(names::GENESIS_FILE)?.as_str()?;
        Some((group, document.to_owned()))
    };
    children(objects, ChildKind::ConfigMap).filter_map(record).collect()
}

/// Returns the text of each agency's signed bundle of certificates and addresses, which nodes gossip, as stored in its
/// ConfigMap.
pub(crate) fn bundles(objects: &NamespaceObjects) -> BTreeMap<AgencyName, String> {
    let record = |name: &str| {
        let agency = AgencyName::new(name.strip_prefix("agency.")?.strip_suffix(".bundle")?).ok()?;
        let object = child(objects, ChildKind::ConfigMap, name)?;
        Some((
            agency,
            object.pointer("/data")?.get(names::BUNDLE_FILE)?.as_str()?.to_owned(),
        ))
    };
    children(objects, ChildKind::ConfigMap).filter_map(record).collect()
}

/// Returns each agency's record of client keys and revocations, as stored in its ConfigMap.
fn access_records(input: &ObservationInput<'_>) -> BTreeMap<AgencyName, althing_crds::v1alpha1::AccessRecord> {
    let record = |agency: &AgencyName| {
        let object = child(input.objects, ChildKind::ConfigMap, &names::access_record(agency))?;
        let text = object.pointer("/data")?.get(names::ACCESS_RECORD_FILE)?.as_str()?;
        Some((agency.clone(), serde_json::from_str(text).ok()?))
    };
    input.manifests.agencies.keys().filter_map(record).collect()
}

/// Returns the groups whose genesis ConfigMap has `annotation` set to `true`.
fn annotated_groups(objects: &NamespaceObjects, annotation: &str) -> BTreeSet<GroupName> {
    let annotated = |name: &str| {
        let group = GroupName::new(name.strip_suffix("-genesis")?).ok()?;
        let record = child(objects, ChildKind::ConfigMap, name)?;
        let annotations = record.pointer("/metadata/annotations")?;
        (annotations.get(annotation)? == "true").then_some(group)
    };
    children(objects, ChildKind::ConfigMap).filter_map(annotated).collect()
}

/// Returns the recorded last accepted spec of each manifest, as JSON text.
fn accepted(input: &ObservationInput<'_>) -> BTreeMap<ObjectRef, String> {
    let manifests = input.manifests;
    let objects = manifests.objects().map(|(object, _)| object);
    let records = objects
        .filter(|it| !matches!(it, ObjectRef::Node(_)))
        .filter_map(|object| {
            let record = child(input.objects, ChildKind::ConfigMap, &names::accepted(&object))?;
            let text = record.pointer("/data")?.get(names::SPEC_FILE)?.as_str()?.to_owned();
            Some((object, text))
        });
    let nodes = manifests.nodes.keys().filter_map(|node| {
        let config = child(input.objects, ChildKind::ConfigMap, &names::config(node))?;
        let annotations = config.pointer("/metadata/annotations")?;
        let text = annotations.get(names::annotation::ACCEPTED)?.as_str()?.to_owned();
        Some((ObjectRef::Node(node.clone()), text))
    });
    records.chain(nodes).collect()
}

/// Maps group IDs to group names. It includes groups that have a recorded genesis but no longer a manifest.
fn group_names(manifests: &NamespaceManifests, genesis: &BTreeMap<GroupName, String>) -> BTreeMap<GroupId, GroupName> {
    let recorded = genesis.iter().filter_map(|(name, document)| {
        let genesis = parse_canonical(document.as_bytes()).ok()?;
        Some((genesis.group_id, name.clone()))
    });
    let declared = manifests.groups.iter().filter_map(|(name, group)| {
        let id = u32::try_from(group.spec.group_id).ok()?;
        Some((GroupId::try_from(id).ok()?, name.clone()))
    });
    recorded.chain(declared).collect()
}

fn data(objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let node = |name: &str| NodeName::new(name.strip_suffix("-data")?).ok();
    children(objects, ChildKind::PersistentVolumeClaim)
        .filter_map(node)
        .collect()
}

fn superseded(objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let is_marked = |node: &NodeName| {
        let claim = child(objects, ChildKind::PersistentVolumeClaim, &names::data(node));
        claim.is_some_and(|claim| claim["metadata"]["annotations"][names::annotation::SUPERSEDED] == "true")
    };
    data(objects).into_iter().filter(is_marked).collect()
}

/// Returns the nodes whose PodDisruptionBudget currently allows an eviction.
fn opened(objects: &NamespaceObjects) -> BTreeSet<NodeName> {
    let open = |name: &str| {
        let budget = child(objects, ChildKind::PodDisruptionBudget, name)?;
        let allowed = budget.pointer("/spec/maxUnavailable").and_then(Value::as_i64)?;
        (allowed > 0).then(|| NodeName::new(name).ok()).flatten()
    };
    children(objects, ChildKind::PodDisruptionBudget)
        .filter_map(open)
        .collect()
}
