//! Claims a namespace for this operator by creating the [`namespace_claim`] ConfigMap, unless another operator has
//! claimed it.

use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use serde_json::Value;
use tracing::warn;

use super::context::Context;
use crate::apply::{CreateOutcome, Target, WriteError};
use crate::cache::NamespaceObjects;
use crate::child::{ChildBuilder, ChildKind};
use crate::diff::metadata_patch;
use crate::metrics::Failure;
use crate::namespace_claim::{self, KIND, NAME};

/// Claims the namespace for this operator, and returns whether this operator may reconcile it. Returns `false` if
/// another operator holds the claim.
pub(super) async fn claim(
    context: &Context,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<bool, WriteError> {
    let namespace = manifests.namespace.as_str();
    let Some(holder) = write_claim(context, objects, manifests).await? else {
        context.foreign.lock().remove(namespace);
        return Ok(true);
    };
    context.forget(namespace);
    let before = context.foreign.lock().insert(namespace.to_owned(), holder.clone());
    if before.as_ref() != Some(&holder) {
        report(context, manifests, &holder).await;
    }
    Ok(false)
}

/// Creates the ConfigMap that claims the namespace, or updates its metadata. If another operator holds the claim,
/// returns the namespace in which that operator runs.
async fn write_claim(
    context: &Context,
    objects: &NamespaceObjects,
    manifests: &NamespaceManifests,
) -> Result<Option<String>, WriteError> {
    let namespace = manifests.namespace.as_str();
    let own = &context.settings.operator_namespace;
    let writer = &context.writer;
    let target = Target::of(KIND);
    let other = |found: &Value| Some(namespace_claim::holder(found)).filter(|holder| holder != own);
    let found = match namespace_claim::watched(objects) {
        Some(found) => Some(found),
        None => writer.get(namespace, &target, NAME).await?,
    };
    if let Some(holder) = found.as_ref().and_then(other) {
        return Ok(Some(holder));
    }
    let Some(consortium) = consortium(manifests) else {
        return Ok(None);
    };
    let wanted = namespace_claim::render(&consortium, own).body;
    let written = match &found {
        None => match writer.create(namespace, &target, &wanted).await {
            Ok(CreateOutcome::AlreadyExists) => {
                return Ok(writer.get(namespace, &target, NAME).await?.as_ref().and_then(other));
            }
            made => made.map(drop),
        },
        Some(found) => match metadata_patch(&wanted, found) {
            Some(mut patch) => {
                patch["metadata"]["uid"] = found["metadata"]["uid"].clone();
                writer.merge(namespace, &target, NAME, &patch).await
            }
            None => return Ok(None),
        },
    };
    match written {
        Ok(()) => context.metrics.count_write(),
        // A quota or policy that rejects the claim must not stop certificate renewals, or the statuses that report such
        // rejections.
        Err(
            error @ (WriteError::Refused { .. }
            | WriteError::Forbidden { .. }
            | WriteError::NamespaceTerminating { .. }),
        ) => {
            warn!(%namespace, "{error}");
            context
                .metrics
                .count_failure(Failure::Child(ChildKind::ConfigMap, &error));
            return Ok(namespace_claim::last_writer(objects).filter(|holder| found.is_none() && holder != own));
        }
        Err(error) => return Err(error),
    }
    Ok(None)
}

/// Reports, in the log and in an Event on the Consortium, that this namespace is left to the operator that runs in the
/// namespace `holder`.
async fn report(context: &Context, manifests: &NamespaceManifests, holder: &str) {
    let namespace = manifests.namespace.as_str();
    let own = &context.settings.operator_namespace;
    let text = format!(
        "the operator in {own} leaves this namespace to the one in {holder:?}; to hand it over: {}",
        namespace_claim::handover_command(namespace, own)
    );
    warn!(%namespace, "{text}");
    if let Some(ChildBuilder { owner, .. }) = consortium(manifests) {
        context
            .events
            .publish_not_reconciled(namespace, &owner.uid, &owner.object, "OtherOperator", &text)
            .await;
    }
}

fn consortium(manifests: &NamespaceManifests) -> Option<ChildBuilder<'_>> {
    let first = manifests.consortiums.keys().next()?;
    ChildBuilder::of(manifests, &ObjectRef::Consortium(first.clone()))
}
