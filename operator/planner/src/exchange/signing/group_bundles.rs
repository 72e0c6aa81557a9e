//! Builds and signs a local agency's group bundles. Each has what the agency says about one group, and nodes pass it only
//! to the other agencies that take part in that group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::SignedGenesis;
use althing_types::{AgencyKeyHash, B256};

use super::{Signatures, bundle};
use crate::exchange::attestation::{AttestationPlanner, Statement};
use crate::exchange::bundle_gossip::{
    AUDIENCE_MAX, BUNDLE_BYTES_MAX, GROUP_BYTES_MAX, GROUPS_MAX, GroupContents, SignedBundle,
};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::exchange::participants;
use crate::health::status::{ObjectRef, abridge_list};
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
    if let Some(all) = sealed.into_iter().collect::<Option<BTreeMap<_, _>>>() {
        signed.group_bundles.insert(agency.name.clone(), all);
    }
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
    let contents = GroupContents {
        consortium: agency.consortium.clone(),
        agency: agency.name.clone(),
        group: group.clone(),
        genesis: signed_genesis(ctx, outcomes, group, signing),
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
    let mut names = participants::of_group(ctx, group);
    names.take(own.name.as_str())?;
    let revoked = &outcomes
        .chains
        .get(&own.consortium)?
        .as_ref()
        .ok()?
        .consortium
        .revocations;
    let others = names
        .into_iter()
        .filter_map(|name| outcomes.agencies.get(name)?.as_ref().ok());
    let others =
        others.filter(|it| it.consortium == own.consortium && !revoked.accounts.contains(&it.governance_account));
    let mut keys = BTreeSet::new();
    let mut has_partner = false;
    for agency in others {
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
