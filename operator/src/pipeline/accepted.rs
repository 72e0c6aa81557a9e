//! The last accepted spec stays in force. A manifest that becomes invalid reports the error, and dependent objects continue with the stored
//! last working spec.
//!
//! Other agencies' objects need none of this: their facts have attestations, of which the newest accepted one holds.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::DeletionPolicy;
use jiff::Timestamp;

use crate::controller::agency::Orders;
use crate::controller::{Context, Hold, Outcome};
use crate::manifest::NamespaceManifests;
use crate::pipeline::bundle_gossip::{Overlaid, overlay};
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{Observed, Placement};
use crate::status::{ObjectRef, Obstacle, Reason};

/// Objects whose changed spec does not work, each with what is wrong with it.
pub(crate) type Refusals = BTreeMap<ObjectRef, Hold>;

/// The manifests that hold.
#[derive(Clone, Debug)]
pub struct EffectiveManifests<'a> {
    /// As written, with newer facts from peers, and with the accepted spec of everything that is refused: what an edge derives from manifests is derived from these.
    pub manifests: Cow<'a, NamespaceManifests>,
    pub(crate) refused: Refusals,
    pub(crate) overlaid: Overlaid,
}

/// Says which manifests hold: those that are written, and the accepted spec of each object whose new one does not work.
///
/// A spec that is gone back to may name what another one has taken away, so that this is repeated until nothing is added.
pub fn in_force<'a>(
    manifests: &'a NamespaceManifests,
    observed: &Observed,
    placement: &Placement,
    now: Timestamp,
) -> EffectiveManifests<'a> {
    // First, because a written certificate may have expired long ago.
    let (manifests, overlaid) = overlay(manifests, observed);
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
        let mut more: Refusals = holds(&outcomes)
            .filter_map(|(object, hold)| Some((object, hold.filter(is_spec_error)?)))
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

/// The objects whose spec is another one than was accepted.
fn changed(ctx: &Context<'_>) -> BTreeSet<ObjectRef> {
    let accepted = ctx.observed.accepted.iter();
    let changed = accepted.filter(|(object, before)| spec_of(ctx.manifests, object).is_some_and(|now| now != **before));
    // A Group without a genesis has nothing to keep in force, and a planted record would choose its genesis.
    let is_new_group = |object: &ObjectRef| {
        matches!(object, ObjectRef::Group(_)) && ctx.facts(object).is_none_or(|facts| facts.genesis_hash.is_none())
    };
    changed
        .map(|(object, _)| object.clone())
        .filter(|object| !is_new_group(object))
        .collect()
}

/// True for an invalid spec or a missing reference. Other holds resolve by themselves.
fn is_spec_error(hold: &Hold) -> bool {
    match hold {
        Hold::Stalled(_) => true,
        Hold::Pending(Obstacle { reason, .. }) => *reason == Reason::ReferenceMissing,
    }
}

fn holds(outcomes: &Outcomes) -> impl Iterator<Item = (ObjectRef, Option<Hold>)> {
    fn of<N: Clone, T>(
        found: &BTreeMap<N, Outcome<T>>,
        object: fn(N) -> ObjectRef,
    ) -> impl Iterator<Item = (ObjectRef, Option<Hold>)> {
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

/// Replaces an object's spec with the accepted one. Returns `None`, and changes nothing, if the record is invalid.
fn restore(manifests: &mut NamespaceManifests, observed: &Observed, object: &ObjectRef) -> Option<()> {
    let written = manifests.nodes.get(object.name()).map(|node| node.spec.deletion_policy);
    manifests
        .get_mut(object)?
        .restore_spec(observed.accepted.get(object)?)?;
    // A request to retain the key and the ledger applies even if the rest of the manifest is invalid.
    if let (ObjectRef::Node(name), Some(written @ (None | Some(DeletionPolicy::Retain)))) = (object, written) {
        manifests.nodes.get_mut(name)?.spec.deletion_policy = written;
    }
    Some(())
}

/// The specs to go back to: those that work, and of everything else the one before. `ctx` has the manifests that hold.
pub(crate) fn accepted(ctx: &Context<'_>, outcomes: &Outcomes) -> BTreeMap<ObjectRef, String> {
    let texts = holds(outcomes).filter_map(|(object, hold)| {
        let text = match hold {
            None => spec_of(ctx.manifests, &object),
            Some(_) => ctx.observed.accepted.get(&object).cloned(),
        };
        Some((object, text?))
    });
    texts.collect()
}

/// The spec as it is recorded; none of an object that needs no record.
fn spec_of(manifests: &NamespaceManifests, object: &ObjectRef) -> Option<String> {
    manifests.get(object).filter(|it| !it.is_external())?.spec_text()
}
