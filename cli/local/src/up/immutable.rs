//! Refuses edits of `spec.agency` and `spec.consortium`, and switches of a Node or Agency between local and external. On
//! Kubernetes the API server refuses them, but `althing up` has no API server.
//!
//! The planner cannot refuse such a switch by keeping the last accepted spec in force, as it does for the other immutable fields:
//! that would start a node here whose key has moved to another machine.

use std::collections::{BTreeMap, BTreeSet};

use althing_local_edge::LocalView;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::Identity;

/// Returns the first object whose immutable field differs from what the state directory records, with a message that
/// begins with the field.
pub(super) fn find_edit(
    view: &LocalView,
    manifests: &NamespaceManifests,
) -> anyhow::Result<Option<(ObjectRef, String)>> {
    let namespace = &manifests.namespace;
    let mut keyless = BTreeSet::new();
    for status in view.statuses(namespace)? {
        let identity = match &status.object {
            ObjectRef::Node(name) if status.details.node_id.is_some() => Identity::Node(name.clone()),
            ObjectRef::Agency(name) if status.details.governance_account.is_some() => {
                Identity::voting_key(name, status.details.governance_key)
            }
            _ => continue,
        };
        if !view.layout().key(namespace, &identity).exists() {
            keyless.insert(status.object);
        }
    }
    Ok(first_edit(manifests, &view.accepted(namespace)?, &keyless))
}

/// Compares `manifests` with the last `accepted` specs, which only local objects have. `keyless` has the objects whose
/// public key is known and whose private key is not here.
fn first_edit(
    manifests: &NamespaceManifests,
    accepted: &BTreeMap<ObjectRef, String>,
    keyless: &BTreeSet<ObjectRef>,
) -> Option<(ObjectRef, String)> {
    manifests.objects().find_map(|(object, manifest)| {
        let before = accepted.get(&object);
        let message = match (before, manifest.is_external()) {
            (Some(_), true) => "spec.external: a local object cannot become external".to_owned(),
            (None, false) if keyless.contains(&object) => {
                "spec.external: an external object cannot become local, because its key is elsewhere".to_owned()
            }
            (Some(before), false) => {
                let field = match &object {
                    ObjectRef::Node(_) => "agency",
                    ObjectRef::Agency(_) | ObjectRef::Group(_) => "consortium",
                    _ => return None,
                };
                let spec: serde_json::Value = serde_json::from_str(before).ok()?;
                let former = spec[field].as_str()?;
                let (_, parent) = *manifest.references().first()?;
                if parent == former {
                    return None;
                }
                format!("spec.{field} is immutable: found {parent}, but it was {former}")
            }
            _ => return None,
        };
        Some((object, message))
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use althing_planner::name::{GroupName, NodeName};

    use super::*;

    #[test]
    fn object_keeps_its_parent_and_stays_local_or_external() {
        let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../deploy/samples/four-agencies");
        let all = crate::up::read(&sample).unwrap();
        let local = all.namespaces.values().next().unwrap();
        let node = ObjectRef::Node(NodeName::new("node-0").unwrap());
        let group = ObjectRef::Group(GroupName::new("group-1").unwrap());
        let accepted =
            BTreeMap::from([&node, &group].map(|it| (it.clone(), local.get(it).unwrap().spec_text().unwrap())));
        let keyless = BTreeSet::from([node]);

        let mut moved = local.clone();
        moved.nodes.get_mut("node-0").unwrap().spec.agency = "agency-d".to_owned();
        let mut orphan = local.clone();
        orphan.groups.get_mut("group-1").unwrap().spec.consortium = "trad".to_owned();
        let mut external = local.clone();
        external.nodes.get_mut("node-0").unwrap().spec.external = Some(serde_json::from_str("{}").unwrap());
        let nothing = BTreeMap::new();
        for (manifests, accepted, expected) in [
            // A lost key is reported by the planner.
            (local, &accepted, None),
            (&external, &nothing, None),
            (&moved, &accepted, Some("spec.agency is immutable")),
            (&orphan, &accepted, Some("spec.consortium is immutable")),
            (&external, &accepted, Some("spec.external: a local object")),
            (local, &nothing, Some("spec.external: an external object")),
        ] {
            let found = first_edit(manifests, accepted, &keyless).map(|(_, message)| message);
            assert_eq!(found.is_some(), expected.is_some(), "{found:?}");
            assert!(found.unwrap_or_default().starts_with(expected.unwrap_or_default()));
        }
    }
}
