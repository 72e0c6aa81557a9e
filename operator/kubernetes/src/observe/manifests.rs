//! The manifests among the cached objects of a namespace.

use std::collections::BTreeMap;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, ConsortiumName, GroupName, Namespace, NodeName};
use althing_operator::status::ObjectRef;
use kube::Resource;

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
        let outcome = match &entry.item {
            Item::Consortium(Ok(object)) => {
                let read = ConsortiumName::new(name).map(|name| (name, *object.clone()));
                insert_manifest(
                    read,
                    &mut cached.manifests.consortiums,
                    &mut cached.terminating,
                    ObjectRef::Consortium,
                )
            }
            Item::Agency(Ok(object)) => {
                let read = AgencyName::new(name).map(|name| (name, *object.clone()));
                insert_manifest(
                    read,
                    &mut cached.manifests.agencies,
                    &mut cached.terminating,
                    ObjectRef::Agency,
                )
            }
            Item::Group(Ok(object)) => {
                let read = GroupName::new(name).map(|name| (name, *object.clone()));
                insert_manifest(
                    read,
                    &mut cached.manifests.groups,
                    &mut cached.terminating,
                    ObjectRef::Group,
                )
            }
            Item::Node(Ok(object)) => {
                let read = NodeName::new(name).map(|name| (name, *object.clone()));
                insert_manifest(
                    read,
                    &mut cached.manifests.nodes,
                    &mut cached.terminating,
                    ObjectRef::Node,
                )
            }
            Item::Consortium(Err(why)) | Item::Agency(Err(why)) | Item::Group(Err(why)) | Item::Node(Err(why)) => {
                Err(why.clone())
            }
            Item::Child(..)
            | Item::Secret(_)
            | Item::Pod(_)
            | Item::Warning(..)
            | Item::Dropped(_)
            | Item::Unreadable(..) => Ok(()),
        };
        if let Err(why) = outcome {
            cached.unreadable.push(UnreadableManifest {
                kind: *kind,
                name: name.clone(),
                why,
            });
        }
    }
    cached
}

fn insert_manifest<N: Ord + Clone, K: Resource>(
    read: Result<(N, K), althing_operator::name::NameError>,
    into: &mut BTreeMap<N, K>,
    terminating: &mut Vec<ObjectRef>,
    reference: fn(N) -> ObjectRef,
) -> Result<(), String> {
    let (name, object) = read.map_err(|error| error.to_string())?;
    if object.meta().deletion_timestamp.is_some() {
        terminating.push(reference(name.clone()));
    }
    into.insert(name, object);
    Ok(())
}
