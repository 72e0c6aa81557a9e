//! Builds and signs a local agency's group bundles. Each has what the agency says about one group, and nodes pass it only
//! to the other agencies that take part in that group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{OfferTerms, SignedGenesis};
use althing_types::{AgencyKeyHash, B256};

use super::{Signatures, bundle};
use crate::exchange::attestation::{AttestationPlanner, Statement};
use crate::exchange::bundle_gossip::received::GroupBundles;
use crate::exchange::bundle_gossip::{
    AUDIENCE_MAX, BUNDLE_BYTES_MAX, GROUP_BYTES_MAX, GROUPS_MAX, GroupContents, Record, SignedBundle,
};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::exchange::offer::{self, OFFERS_MAX};
use crate::exchange::participants;
use crate::health::status::{ObjectRef, Reason, abridge_list};
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::kinds::group::inventory::id_of;
use crate::name::GroupName;
use crate::pipeline::outcomes::Outcomes;

/// Adds the agency's group bundles to `signed` if all of them are signed, and otherwise adds the missing signatures to
/// the plan. If they exceed what a node holds, the groups with the highest numbers are preferred.
pub(super) fn sign(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    agency: &PlannedAgency,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let groups = ctx.manifests.groups.keys();
    let mut wanted: Vec<_> = groups
        .filter_map(|name| Some((name, unsigned(ctx, outcomes, agency, name, signing, signed)?)))
        .collect();
    // Of two Groups with one number, a node could hold only one bundle.
    wanted.sort_by_key(|(name, it)| (Reverse(it.group), outcomes.groups.get(*name).is_none_or(Result::is_err)));
    wanted.dedup_by_key(|(_, it)| it.group);
    // All group bundles share one sequence, because a node that lacks room keeps those with the highest numbers.
    let floor = signing.highest_sequence(bundle::GROUP_BUNDLE);
    let mut available = GROUP_BYTES_MAX;
    let mut sealed = vec![];
    let mut left_out = vec![];
    for (name, bundle) in wanted {
        let fits = bundle.bytes() <= available.min(BUNDLE_BYTES_MAX) && bundle.audience.len() <= AUDIENCE_MAX;
        if fits && sealed.len() < GROUPS_MAX {
            available -= bundle.bytes();
            sealed.push(bundle::seal(&agency.name, bundle, floor, signing).map(|it| (name.clone(), it)));
        } else {
            left_out.push(name);
        }
    }
    if !left_out.is_empty() {
        signed.gossip_faults.entry(agency.name.clone()).or_insert_with(|| {
            format!(
                "its signatures for {} exceed what nodes forward for one agency; if a partner waits for them, send it the output of bundle \
                 export --for",
                abridge_list(left_out.iter()).join(", ")
            )
        });
    }
    let not_offered = ctx.manifests.groups.keys();
    let mut not_offered = not_offered.filter(|it| is_offered(ctx, outcomes, it) && terms(ctx, outcomes, it).is_none());
    if let Some(name) = not_offered.next() {
        signed.gossip_faults.entry(agency.name.clone()).or_insert_with(|| {
            format!(
                "Group {name} cannot be offered, because its spec.genesis differs from what `open-group` writes; remove \
                 spec.local.offer, and send the manifest to its other founders"
            )
        });
    }
    let mut withdrawn = vec![];
    for (number, bundle) in withdrawals(ctx, agency).into_iter().take(GROUPS_MAX - sealed.len()) {
        if let Some(rest) = available.checked_sub(bundle.bytes()) {
            available = rest;
            withdrawn.push(bundle::seal(&agency.name, bundle, floor, signing).map(|it| (number, it)));
        }
    }
    if let (Some(declared), Some(withdrawn)) = (sealed.into_iter().collect(), withdrawn.into_iter().collect()) {
        let all = GroupBundles { declared, withdrawn };
        signed.group_bundles.insert(agency.name.clone(), all);
    }
}

/// Builds an empty bundle for each of the agency's newest offers whose Group has been deleted, by number. Nodes hold a
/// bundle until a newer one replaces it, so the partners would otherwise go on seeing the offer and its signed genesis.
fn withdrawals(ctx: &Context<'_>, agency: &PlannedAgency) -> BTreeMap<u32, SignedBundle> {
    let record = ctx.observed.records.bundles.get(&agency.name);
    let (Some(record), Some(key)) = (record.and_then(|it| Record::read(it)), agency.certificate.info.key()) else {
        return BTreeMap::new();
    };
    let declared: BTreeSet<u32> = ctx
        .manifests
        .groups
        .values()
        .filter_map(id_of)
        .map(Into::into)
        .collect();
    let mut earlier: Vec<_> = record.bundles().collect();
    earlier.retain(|it| it.group.is_some_and(|number| !declared.contains(&number)));
    earlier.sort_by_key(|it| Reverse(it.sequence));
    let empty = earlier.into_iter().filter_map(|earlier| {
        let contents = earlier.open_group(&key).ok().filter(GroupContents::concerns_offer)?;
        let contents = GroupContents {
            genesis: None,
            requests: None,
            offer: None,
            ..contents
        };
        let bundle = SignedBundle {
            group: earlier.group,
            audience: earlier.audience.clone(),
            ..bundle::unsigned(agency, serde_json::to_string(&contents).ok()?)
        };
        Some((earlier.group?, bundle))
    });
    empty.take(OFFERS_MAX).collect()
}

/// Returns whether a Group has `spec.local.offer`, and still waits for its other founders.
fn is_offered(ctx: &Context<'_>, outcomes: &Outcomes, group: &GroupName) -> bool {
    let local = ctx.manifests.groups.get(group).and_then(|it| it.spec.local.as_ref());
    let planned = outcomes.groups.get(group).and_then(|it| it.as_ref().ok());
    let cause = planned.and_then(|it| it.unconfirmed.as_ref());
    local.is_some_and(|it| it.offer) && cause.is_some_and(|it| it.reason == Reason::GenesisUnconfirmed)
}

/// Returns the terms on which a Group is offered now, if it is.
fn terms(ctx: &Context<'_>, outcomes: &Outcomes, group: &GroupName) -> Option<OfferTerms> {
    is_offered(ctx, outcomes, group).then(|| offer::terms_of(ctx.manifests, group))?
}

/// Builds the agency's bundle for a group. Returns `None` if it has nothing to say about the group, or no partner to say
/// it to.
fn unsigned(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    agency: &PlannedAgency,
    group: &GroupName,
    signing: &AttestationPlanner,
    signed: &Signatures,
) -> Option<SignedBundle> {
    let audience = audience(ctx, outcomes, agency, group)?;
    let genesis = signed_genesis(ctx, outcomes, group, signing);
    let is_founder = |terms: &OfferTerms| terms.founders.iter().any(|it| it.agency == agency.name.as_str());
    let contents = GroupContents {
        consortium: agency.consortium.clone(),
        agency: agency.name.clone(),
        group: group.clone(),
        offer: terms(ctx, outcomes, group).filter(|it| genesis.is_some() && is_founder(it)),
        genesis,
        requests: signed.requests.get(group).and_then(|it| it.get(&agency.name)).cloned(),
    };
    if contents.genesis.is_none() && contents.requests.is_none() {
        return None;
    }
    Some(SignedBundle {
        group: Some(id_of(ctx.manifests.groups.get(group)?)?.into()),
        audience,
        ..bundle::unsigned(agency, serde_json::to_string(&contents).ok()?)
    })
}

/// Returns the key hashes of the other agencies that take part in a group and are not revoked, with their confirmed new
/// keys. Returns `None` if none of them is external, or if `own` does not take part itself.
fn audience(ctx: &Context<'_>, outcomes: &Outcomes, own: &PlannedAgency, group: &GroupName) -> Option<Vec<B256>> {
    let revoked = &outcomes
        .chains
        .get(&own.consortium)?
        .as_ref()
        .ok()?
        .consortium
        .revocations;
    let mut keys = BTreeSet::new();
    let mut has_partner = false;
    for agency in participants::partners(ctx, outcomes, own, group) {
        let confirmed = ConfirmedKeys::of(ctx.manifests, agency.name.as_str()).hashes().last();
        let confirmed = confirmed.and_then(|it| it.parse::<AgencyKeyHash>().ok());
        let its_keys = confirmed.into_iter().chain([agency.certificate.info.key_hash]);
        for key in its_keys.filter(|it| !revoked.key_hashes.contains(it)) {
            keys.insert(B256::new(key.0));
            has_partner |= !agency.is_own;
        }
    }
    has_partner.then(|| keys.into_iter().collect())
}

/// Returns a group's signed genesis hash for the data that the agency gossips, or `None` if it is not signed.
///
/// The hash stays published while the Group is stalled because another agency has signed a different one. If both
/// agencies withdrew their hashes, each would see the conflict vanish, publish again and stall again, without end.
fn signed_genesis(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    group: &GroupName,
    signing: &AttestationPlanner,
) -> Option<SignedGenesis> {
    let hash = match outcomes.groups.get(group)? {
        Ok(known) => known.genesis.hash,
        Err(_) => ctx.status_details(&ObjectRef::Group(group.clone()))?.genesis_hash?,
    };
    let hash = hash.to_string();
    let statement = Statement::genesis(group.as_str(), &hash);
    let record = signing.last(&statement.object())?;
    let is_signed = record.data_hash == statement.with_checkpoint(record.checkpoint.as_deref()).fingerprint();
    is_signed.then(|| SignedGenesis {
        group: group.to_string(),
        attestation: record.attestation(),
        document: None,
        checkpoint: record.checkpoint.clone(),
        hash,
    })
}
