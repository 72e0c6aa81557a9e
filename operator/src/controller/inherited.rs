//! `spec.image` and `spec.suspend`, which a Node inherits from its Agency and its Consortium.

use serde_json::Value;

use super::{Context, Hold, Outcome};
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};
use crate::status::ObjectRef;

/// The two fields of one manifest.
struct Layer<'a> {
    object: ObjectRef,
    image: Option<&'a String>,
    suspend: bool,
}

/// The object's own fields, then those that it inherits. An external object has none.
fn layers<'a>(manifests: &'a NamespaceManifests, object: &ObjectRef) -> impl Iterator<Item = Layer<'a>> + use<'a> {
    let layer = |object: ObjectRef| {
        let (image, suspend, parent) = match &object {
            ObjectRef::Node(name) => {
                let spec = &manifests.nodes.get(name).filter(|it| it.spec.external.is_none())?.spec;
                let agency = AgencyName::new(spec.agency.as_str()).ok();
                (spec.image.as_ref(), spec.suspend, agency.map(ObjectRef::Agency))
            }
            ObjectRef::Agency(name) => {
                let spec = &manifests
                    .agencies
                    .get(name)
                    .filter(|it| it.spec.external.is_none())?
                    .spec;
                let consortium = manifests.consortium_of(&object);
                (spec.image.as_ref(), spec.suspend, consortium.map(ObjectRef::Consortium))
            }
            ObjectRef::Consortium(name) => {
                let spec = &manifests.consortiums.get(name)?.spec;
                (spec.image.as_ref(), spec.suspend, None)
            }
            _ => return None,
        };
        Some((Layer { object, image, suspend }, parent))
    };
    std::iter::successors(layer(object.clone()), move |(_, parent)| layer(parent.clone()?)).map(|(layer, _)| layer)
}

/// The image that manifests name for a node.
pub fn image<'a>(manifests: &'a NamespaceManifests, node: &NodeName) -> Option<&'a String> {
    layers(manifests, &ObjectRef::Node(node.clone())).find_map(|layer| layer.image)
}

/// The outermost object whose `spec.suspend` holds for this Node, Agency or Consortium.
pub fn suspended_by(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<ObjectRef> {
    let asking = layers(manifests, object).filter(|layer| layer.suspend);
    asking.last().map(|layer| layer.object)
}

/// Whether the nodes and bridge agents of an agency are to be stopped.
pub fn suspends_agency(manifests: &NamespaceManifests, agency: &AgencyName) -> bool {
    suspended_by(manifests, &ObjectRef::Agency(agency.clone())).is_some()
}

/// An image reads the node's key, which the writer of a manifest may have no right to.
pub(super) fn check_allowed(image: &str, allowed: &[String]) -> Outcome<()> {
    let matches = |pattern: &String| {
        pattern
            .strip_suffix('*')
            .map_or(pattern == image, |prefix| image.starts_with(prefix))
    };
    if allowed.is_empty() || allowed.iter().any(matches) {
        return Ok(());
    }
    let accepted = format!(
        "{}. The operator's administrator adds others (chart value nodeImage.allowed, ALTHING_ALLOWED_IMAGES)",
        allowed.join(", ")
    );
    Err(Hold::field("spec.image", format!("{image:?}"), &accepted))
}

/// Refuses a new image on the Agency or Consortium that names it, so that its accepted spec stays in force and its nodes are cared for.
/// An image that was accepted and is no longer allowed holds only the nodes, which still get their renewals.
pub fn check_new_image(ctx: &Context<'_>, object: &ObjectRef) -> Outcome<()> {
    let image = layers(ctx.manifests, object).next().and_then(|layer| layer.image);
    let Some((image, endpoint)) = image.zip(ctx.placement.values().next()) else {
        return Ok(());
    };
    let accepted = ctx.observed.accepted.get(object);
    let accepted = accepted.and_then(|spec| serde_json::from_str::<Value>(spec).ok());
    if accepted.is_some_and(|spec| spec["image"] == **image) {
        return Ok(());
    }
    check_allowed(image, &endpoint.allowed_images)
}
