//! Keeps an object's last accepted spec in force when its manifest is edited into an invalid one. The object's status
//! reports the error, and planning continues with the stored spec.
//!
//! External objects do not need this, because their data with the newest accepted attestation stays in force.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{ConsortiumBackup, DeletionPolicy};
use jiff::Timestamp;

use crate::backup::restore::kept_recovery;
use crate::exchange::bundle_gossip::received::{Overlaid, overlay};
use crate::health::status::{NotReadyCause, ObjectRef, Reason};
use crate::kinds::agency::Orders;
use crate::kinds::{Context, Outcome, PlanError};
use crate::manifest::NamespaceManifests;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{Observed, Placement};

/// The objects whose edited spec was refused, each with the reason.
pub(crate) type Refusals = BTreeMap<ObjectRef, PlanError>;

/// The manifests that planning uses, after invalid edits have been replaced by the last accepted specs.
#[derive(Clone, Debug)]
pub struct EffectiveManifests<'a> {
    /// The manifests as written, except that gossiped data replaces older data and refused specs are replaced by the
    /// last accepted ones. Anything derived from manifests must use these.
    pub manifests: Cow<'a, NamespaceManifests>,
    pub(crate) refused: Refusals,
    pub(crate) overlaid: Overlaid,
}

/// Determines the manifests to plan with. Applies newer data from gossiped bundles of public agency data, and restores
/// the last accepted spec of each object whose edit is invalid.
///
/// A restored spec may refer to something that another edit has removed, so the check repeats until no further spec is
/// refused.
pub fn in_force<'a>(
    manifests: &'a NamespaceManifests,
    observed: &Observed,
    placement: &Placement,
    now: Timestamp,
) -> EffectiveManifests<'a> {
    let groups = &manifests.groups;
    // Apply gossiped data first, because a certificate in a manifest may have expired long ago.
    let (mut manifests, overlaid) = overlay(manifests, observed);
    for (name, written) in groups {
        if let Some(kept) = kept_recovery(observed, name, written.spec.recovery.as_deref())
            && let Some(group) = manifests.to_mut().groups.get_mut(name)
        {
            group.spec.recovery = Some(kept);
        }
    }
    let mut found = EffectiveManifests {
        manifests,
        overlaid,
        refused: Refusals::new(),
    };
    loop {
        let ctx = Context {
            manifests: &found.manifests,
            observed,
            placement,
            now,
        };
        let mut changed = changed(&ctx);
        // Each round refuses at least one more object or returns, so the loop ends.
        changed.retain(|object| !found.refused.contains_key(object));
        if changed.is_empty() {
            return found;
        }
        // A dry run: its orders are dropped, so that nothing is generated for a spec that is refused.
        let outcomes = Outcomes::evaluate(&ctx, &mut Orders::default());
        let mut more: Refusals = errors(&outcomes)
            .filter_map(|(object, error)| Some((object, error.filter(is_spec_error)?)))
            .filter(|(object, _)| changed.contains(object))
            .collect();
        let mut manifests = Cow::Borrowed(ctx.manifests);
        more.retain(|object, _| restore(manifests.to_mut(), observed, object).is_some());
        if more.is_empty() {
            return found;
        }
        found.manifests = Cow::Owned(manifests.into_owned());
        found.refused.extend(more);
    }
}

/// Returns the objects whose spec differs from their last accepted one.
fn changed(ctx: &Context<'_>) -> BTreeSet<ObjectRef> {
    let accepted = ctx.observed.records.accepted.iter();
    let changed = accepted.filter(|(object, before)| spec_of(ctx.manifests, object).is_some_and(|now| now != **before));
    // A Group without a genesis has nothing to keep in force, and a forged accepted spec would determine its genesis.
    let is_new_group = |object: &ObjectRef| {
        matches!(object, ObjectRef::Group(_))
            && ctx
                .status_details(object)
                .is_none_or(|details| details.genesis_hash.is_none())
    };
    changed
        .map(|(object, _)| object.clone())
        .filter(|object| !is_new_group(object))
        .collect()
}

/// Returns whether `error` is a reason to refuse an edited spec: the object is stalled, or refers to something that
/// does not exist. Other errors resolve by themselves.
fn is_spec_error(error: &PlanError) -> bool {
    match error {
        PlanError::Stalled(_) => true,
        PlanError::Pending(NotReadyCause { reason, .. }) => *reason == Reason::ReferenceMissing,
    }
}

fn errors(outcomes: &Outcomes) -> impl Iterator<Item = (ObjectRef, Option<PlanError>)> {
    fn of<N: Clone, T>(
        found: &BTreeMap<N, Outcome<T>>,
        object: fn(N) -> ObjectRef,
    ) -> impl Iterator<Item = (ObjectRef, Option<PlanError>)> {
        let held = found.iter();
        held.map(move |(name, outcome)| (object(name.clone()), outcome.as_ref().err().cloned()))
    }
    let chains = of(&outcomes.chains, ObjectRef::Consortium);
    let agencies = of(&outcomes.agencies, ObjectRef::Agency);
    let groups = of(&outcomes.groups, ObjectRef::Group);
    chains
        .chain(agencies)
        .chain(groups)
        .chain(of(&outcomes.nodes, ObjectRef::Node))
        .chain(of(&outcomes.bridges, ObjectRef::Bridge))
}

/// Replaces an object's spec with its last accepted one. Returns `None`, and changes nothing, if the stored spec is
/// missing or invalid.
fn restore(manifests: &mut NamespaceManifests, observed: &Observed, object: &ObjectRef) -> Option<()> {
    let node = manifests.nodes.get(object.name()).map(|it| it.spec.clone());
    let agency = manifests.agencies.get(object.name()).map(|it| it.spec.clone());
    let consortium = manifests.consortiums.get(object.name()).map(|it| it.spec.clone());
    manifests
        .get_mut(object)?
        .restore_spec(observed.records.accepted.get(object)?)?;
    // The following fields apply as they are written, even if the rest of the manifest is invalid.
    match object {
        ObjectRef::Node(name) => {
            let written = node?;
            let spec = &mut manifests.nodes.get_mut(name)?.spec;
            // A request to retain the key and the ledger, and a drain, must not depend on other fields.
            if matches!(written.deletion_policy, None | Some(DeletionPolicy::Retain)) {
                spec.deletion_policy = written.deletion_policy;
            }
            spec.allow_eviction = written.allow_eviction;
        }
        ObjectRef::Agency(name) => {
            let written = agency?;
            let spec = &mut manifests.agencies.get_mut(name)?.spec;
            // Nor must the revocation of a key or a token, or the replacement of the CA key.
            spec.ca_key = written.ca_key;
            spec.client_keys = written.client_keys;
            spec.lock_out = written.lock_out;
            spec.revoked_keys = written.revoked_keys;
            spec.tokens = written.tokens;
        }
        ObjectRef::Consortium(name) => {
            let written = consortium?;
            let spec = &mut manifests.consortiums.get_mut(name)?.spec;
            // Nor must removing a person from the shared web console, or taking back a forced revocation.
            spec.console = written.console;
            spec.force_revocations = written.force_revocations;
            // Partners' keys and the readers of backups never come from a stored spec, which a writer of ConfigMaps could forge.
            spec.confirmed_keys = written.confirmed_keys;
            let stored = spec.backup.take().zip(written.backup.map(|it| it.recipients));
            spec.backup = stored.map(|(stored, recipients)| ConsortiumBackup { recipients, ..stored });
        }
        ObjectRef::Group(_) | ObjectRef::Bridge(_) => {}
    }
    Some(())
}

/// Returns the spec to store as accepted for each object, as JSON: the current one if the object was planned
/// successfully, and otherwise the previously accepted one. `ctx` must have the effective manifests.
pub(crate) fn accepted(ctx: &Context<'_>, outcomes: &Outcomes) -> BTreeMap<ObjectRef, String> {
    let texts = errors(outcomes).filter_map(|(object, error)| {
        let text = match error {
            None => spec_of(ctx.manifests, &object),
            Some(_) => ctx.observed.records.accepted.get(&object).cloned(),
        };
        Some((object, text?))
    });
    texts.collect()
}

/// Returns an object's spec as JSON for storage, or `None` if the object is external or does not exist.
fn spec_of(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<String> {
    manifests.get(object).filter(|it| !it.is_external())?.spec_text()
}
