//! Resolves `spec.image` and `spec.suspend`, which a Node inherits from its Agency and its Consortium, and checks
//! images against the operator's allow list.

use serde_json::Value;

use super::{Context, Outcome, PlanError};
use crate::health::status::ObjectRef;
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, NodeName};

/// The values of `spec.image` and `spec.suspend` in one Node, Agency or Consortium.
struct Layer<'a> {
    object: ObjectRef,
    image: Option<&'a String>,
    suspend: bool,
}

/// Iterates over `spec.image` and `spec.suspend` of an object and then of its parents, in the order Node, Agency,
/// Consortium. Yields nothing for an external object.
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

/// Returns a node's container image: the first `spec.image` that is set on the Node, its Agency or its Consortium.
pub fn image<'a>(manifests: &'a NamespaceManifests, node: &NodeName) -> Option<&'a String> {
    layers(manifests, &ObjectRef::Node(node.clone())).find_map(|layer| layer.image)
}

/// Returns the object whose `spec.suspend` suspends this Node, Agency or Consortium, or `None` if it is not suspended.
/// If several set the field, returns the highest in the hierarchy.
pub fn suspended_by(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<ObjectRef> {
    let asking = layers(manifests, object).filter(|layer| layer.suspend);
    asking.last().map(|layer| layer.object)
}

/// Returns whether `spec.suspend` of the Agency or its Consortium stops the agency's nodes and bridge agents.
pub fn suspends_agency(manifests: &NamespaceManifests, agency: &AgencyName) -> bool {
    suspended_by(manifests, &ObjectRef::Agency(agency.clone())).is_some()
}

/// Fails unless `allowed` is empty or has a pattern that matches `image`. A trailing `*` matches any suffix. Images are
/// restricted because they can read the node's key, which the manifest's author may have no right to read.
pub fn check_allowed(image: &str, allowed: &[String]) -> Outcome<()> {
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
    Err(PlanError::field("spec.image", format!("{image:?}"), &accepted))
}

/// Fails if the `spec.image` of an Agency or Consortium was changed to an image that is not allowed. The operator then
/// keeps managing its nodes with the last accepted spec.
///
/// An unchanged image passes even if it is no longer allowed, so that certificates are still renewed. Each Node that
/// inherits the image fails its own check instead.
pub fn check_new_image(ctx: &Context<'_>, object: &ObjectRef) -> Outcome<()> {
    let image = layers(ctx.manifests, object).next().and_then(|layer| layer.image);
    let Some((image, endpoint)) = image.zip(ctx.placement.values().next()) else {
        return Ok(());
    };
    let accepted = ctx.observed.records.accepted.get(object);
    let accepted = accepted.and_then(|spec| serde_json::from_str::<Value>(spec).ok());
    if accepted.is_some_and(|spec| spec["image"] == **image) {
        return Ok(());
    }
    check_allowed(image, &endpoint.allowed_images)
}
