//! Keeps the metadata of private key Secrets up to date. These Secrets are created once, so they are patched instead of
//! being applied like other generated objects.
//!
//! Their labels and annotations follow `spec.template`. A node's keys outlive its manifest unless its `deletionPolicy`
//! is `Delete`, in which case they get an owner reference. The Secret with an agency's SDK key also receives the public
//! files of the SDK's folder.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_crds::v1alpha1::DeletionPolicy;
use althing_planner::health::status::ObjectRef;
use althing_planner::plan::{FileDigest, Identity};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use serde_json::{Value, json};
use tracing::{info, warn};

use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use crate::apply::Target;
use crate::cache::{Entry, Item, Kind};
use crate::child::ChildKind;
use crate::diff::metadata_patch;
use crate::lower::LoweringContext;
use crate::metrics::Failure;
use crate::names::{self, label};
use crate::secrets::SdkDigests;

/// The `data` of a Secret: base64-encoded contents by file name.
type Data = BTreeMap<&'static str, String>;

/// The delay before a failed patch of a key Secret is retried.
pub(super) const RETRY: Duration = Duration::from_secs(5);

/// Patches the private key Secrets whose metadata is out of date, or whose configuration and certificate files for
/// client SDKs are. Returns the number of patched Secrets.
pub(super) async fn patch_metadata(
    reconciliation: &Reconciliation<'_>,
    snapshot: &NamespaceSnapshot,
    lowering: &LoweringContext<'_>,
) -> usize {
    let context = reconciliation.context;
    let namespace = reconciliation.namespace.as_str();
    let mut changed = 0;
    for (identity, location) in &snapshot.state.locations {
        let object = names::owner_of(identity);
        if location.is_provided || snapshot.cached.terminating.contains(&object) {
            continue;
        }
        let name = &location.secret;
        let entry = snapshot.objects.get(&(Kind::Secret, name.clone()));
        let data = outdated_sdk_files(lowering, identity, snapshot.state.contents.sdk_files.get(identity));
        let files = Vec::from_iter(data.keys().copied());
        let Some(patch) = entry.and_then(|entry| patch(lowering, &object, entry, data)) else {
            continue;
        };
        match context
            .writer
            .merge(namespace, &Target::of(Kind::Secret), name, &patch)
            .await
        {
            Ok(()) => {
                info!(%namespace, %object, ?files, "patched the key {name}: {}", patch["metadata"]);
                context.metrics.count_write();
                changed += 1;
            }
            Err(error) => {
                warn!(%namespace, %object, "{error}");
                context.metrics.count_failure(Failure::Child(ChildKind::Secret, &error));
                context.queue.push_after(namespace, RETRY);
            }
        }
    }
    changed
}

/// Returns the configuration and certificate files that are missing or out of date in the Secret for an agency's
/// applications, encoded in base64. `found` has the digests of the current files. The private key is never included.
fn outdated_sdk_files(lowering: &LoweringContext<'_>, identity: &Identity, found: Option<&SdkDigests>) -> Data {
    let (Identity::Sdk(agency), Some(found)) = (identity, found) else {
        return Data::new();
    };
    let wanted = lowering.sdk_files(agency).into_iter().flatten();
    let outdated = wanted.filter(|(file, text)| found.get(file) != Some(&FileDigest::of(text)));
    outdated.map(|(file, text)| (file, STANDARD.encode(text))).collect()
}

/// Builds the merge patch that updates a key Secret's metadata and adds the files in `data`. Returns `None` if nothing
/// differs, or if the Secret is being deleted or is not labelled as belonging to `object`.
fn patch(lowering: &LoweringContext<'_>, object: &ObjectRef, entry: &Entry, data: Data) -> Option<Value> {
    let Item::Secret(secret_metadata) = &entry.item else {
        return None;
    };
    if secret_metadata.is_terminating
        || ObjectRef::new(
            secret_metadata.labels.get(label::KIND)?,
            secret_metadata.labels.get(label::OWNER)?,
        )? != *object
    {
        return None;
    }
    let builder = lowering.builder(object)?;
    let (labels, annotations) = builder.inherited();
    let body = |labels, annotations| json!({"metadata": {"labels": labels, "annotations": annotations}});
    let mut patch = metadata_patch(
        &body(&labels, &annotations),
        &body(&secret_metadata.labels, &secret_metadata.annotations),
    );
    if let ObjectRef::Node(node) = object {
        let should_be_owned = lowering.manifests.nodes.get(node)?.spec.deletion_policy == Some(DeletionPolicy::Delete);
        if let Some(owners) = owners(
            &secret_metadata.owners,
            node.as_str(),
            &builder.owner.uid,
            should_be_owned,
        ) {
            patch.get_or_insert_default()["metadata"]["ownerReferences"] = json!(owners);
        }
    }
    if !data.is_empty() {
        patch.get_or_insert_default()["data"] = json!(data);
    }
    let mut patch = patch?;
    patch["metadata"]["uid"] = json!(entry.uid);
    patch["metadata"]["resourceVersion"] = json!(entry.resource_version);
    Some(patch)
}

/// Returns a key Secret's owner references with the reference to its Node added or removed, or `None` if `found` is
/// already correct. References to other owners are kept.
fn owners(found: &[OwnerReference], node: &str, uid: &str, should_be_owned: bool) -> Option<Vec<OwnerReference>> {
    let is_owned = found.iter().any(|owner| owner.uid == uid);
    if is_owned == should_be_owned {
        return None;
    }
    let mut owners: Vec<_> = found.iter().filter(|owner| owner.uid != uid).cloned().collect();
    if should_be_owned {
        owners.push(OwnerReference {
            api_version: althing_crds::API_VERSION.to_owned(),
            kind: "Node".to_owned(),
            name: node.to_owned(),
            uid: uid.to_owned(),
            controller: Some(true),
            block_owner_deletion: Some(false),
        });
    }
    Some(owners)
}

#[cfg(test)]
mod tests {
    use althing_planner::name::AgencyName;
    use althing_planner::pki::inspect;
    use althing_planner::sdk;
    use althing_types::genesis::Cryptography;

    use super::*;
    use crate::diff::LiveChild;
    use crate::lower::LiveValues;
    use crate::testing::{Fixture, applied};

    /// Gives the client Services of these nodes their cluster IPs, as the API server does.
    fn assign(fixture: &mut Fixture, addresses: [(&str, &str); 2]) {
        let mut live = applied(&fixture.children());
        for (name, ip) in addresses {
            let at = (ChildKind::Service, name.to_owned());
            let mut body = live[&at].body().clone();
            body["spec"]["clusterIP"] = json!(ip);
            live.insert(at, LiveChild::new(ChildKind::Service, name, body));
        }
        fixture.live_values = LiveValues::of(&live);
    }

    #[test]
    fn sdk_folder_follows_the_cluster_ips_of_the_agency() {
        let agency = AgencyName::new("agency-a").unwrap();
        let identity = Identity::Sdk(agency.clone());
        for edition in [Cryptography::Standard, Cryptography::Sm] {
            let mut fixture = Fixture::in_edition(edition);
            assign(&mut fixture, [("node-0", "10.0.0.1"), ("node-5", "10.0.0.5")]);
            let files = BTreeMap::from(fixture.lowering().sdk_files(&agency).unwrap());
            assert!(sdk::peers(&files[sdk::CONFIG]).contains(&"10.0.0.1:20200".to_owned()));
            assert!(!files[sdk::CONFIG].contains("10.0.0.5"), "node-5 is another agency's");
            assert_eq!(inspect::all(&files[sdk::CERTIFICATE]).unwrap().len(), 1);
            let found = files.iter().map(|(file, text)| (*file, FileDigest::of(text))).collect();
            let outdated = |fixture: &Fixture, found| {
                Vec::from_iter(outdated_sdk_files(&fixture.lowering(), &identity, found).into_keys())
            };
            assert_eq!(outdated(&fixture, Some(&found)), [""; 0]);
            assign(&mut fixture, [("node-0", "10.0.0.2"), ("node-5", "10.0.0.5")]);
            assert_eq!(outdated(&fixture, Some(&found)), [sdk::CONFIG]);
            assert_eq!(outdated(&fixture, None), [""; 0], "an immutable Secret");
            for process in &mut fixture.plan.as_mut().unwrap().desired.processes {
                process.groups.clear();
            }
            let files = BTreeMap::from(fixture.lowering().sdk_files(&agency).unwrap());
            assert_eq!(sdk::peers(&files[sdk::CONFIG]), [""; 0], "a node in no group");
        }
    }

    #[test]
    fn a_key_is_owned_exactly_when_it_is_to_go_with_its_node() {
        assert_eq!(owners(&[], "n", "1", false), None);
        let owned = owners(&[], "n", "1", true).unwrap();
        assert_eq!(
            (owned.len(), owned[0].uid.as_str(), owned[0].controller),
            (1, "1", Some(true))
        );
        assert_eq!(owners(&owned, "n", "1", true), None);
        assert_eq!(owners(&owned, "n", "1", false), Some(vec![]));
        assert_eq!(owners(&owned, "n", "2", false), None, "somebody else's reference stays");
    }
}
