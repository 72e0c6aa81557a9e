//! Extracts the manifests from the cached objects of a namespace.

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::Namespace;

use crate::cache::{Item, Kind, NamespaceObjects};

/// The cached manifests of a namespace, separated into readable and unreadable ones.
#[derive(Clone, Debug)]
pub struct CachedManifests {
    /// The manifests that were parsed successfully.
    pub manifests: NamespaceManifests,
    /// The manifests that cannot be parsed, for example because they were written for another version of the CRD.
    pub unreadable: Vec<UnreadableManifest>,
    /// The manifests that are being deleted. No objects are generated for them any more.
    pub terminating: Vec<ObjectRef>,
}

/// A manifest that cannot be parsed, with the error message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadableManifest {
    pub kind: Kind,
    pub name: String,
    pub why: String,
}

/// Collects the manifests among a namespace's cached objects, and notes which are unreadable or being deleted.
pub fn collect_manifests(namespace: Namespace, objects: &NamespaceObjects) -> CachedManifests {
    let mut cached = CachedManifests {
        manifests: NamespaceManifests::new(namespace),
        unreadable: vec![],
        terminating: vec![],
    };
    for ((kind, name), entry) in objects {
        let inserted = match &entry.item {
            Item::Manifest(manifest) => cached
                .manifests
                .insert(name, manifest.clone())
                .map_err(|error| error.to_string()),
            Item::SkippedManifest(_, why) => Err(why.clone()),
            _ => continue,
        };
        let is_terminating = |object: &ObjectRef| {
            cached
                .manifests
                .metadata(object)
                .is_some_and(|it| it.deletion_timestamp.is_some())
        };
        match inserted {
            Ok(object) if is_terminating(&object) => cached.terminating.push(object),
            Ok(_) => {}
            Err(why) => cached.unreadable.push(UnreadableManifest {
                kind: *kind,
                name: name.clone(),
                why,
            }),
        }
    }
    cached
}
