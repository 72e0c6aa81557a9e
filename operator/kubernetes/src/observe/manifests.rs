//! The manifests among the cached objects of a namespace.

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::Namespace;
use althing_operator::status::ObjectRef;

use crate::cache::{Item, Kind, NamespaceObjects};

/// The manifests, and what could not be read of them.
#[derive(Clone, Debug)]
pub struct CachedManifests {
    /// Those that can be read.
    pub manifests: NamespaceManifests,
    /// Those that cannot: made by an older or newer version of their definition.
    pub unreadable: Vec<UnreadableManifest>,
    /// Objects that are being deleted: nothing is made for them any more.
    pub terminating: Vec<ObjectRef>,
}

/// A manifest that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadableManifest {
    pub kind: Kind,
    pub name: String,
    pub why: String,
}

/// Separates readable from unreadable manifests.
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
