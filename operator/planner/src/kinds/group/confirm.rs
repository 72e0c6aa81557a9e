//! Checks that all founding agencies of a group have computed the same genesis before it starts. Each agency computes
//! the document from its own manifests and signs the hash.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::SignedGenesis;

use super::ValidatedGroup;
use super::inventory;
use crate::genesis::GenesisDocument;
use crate::health::status::{NotReadyCause, Reason};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::{AgencyName, NodeName};

type Agencies = BTreeMap<AgencyName, Outcome<PlannedAgency>>;

/// Fails if another founding agency has signed a different genesis hash for a group that is not confirmed yet. Once the
/// hash is pinned or a local node runs the group, no claim counts, or one founder could stall the Group at any time.
pub(super) fn check_signed_hashes(
    ctx: &Context<'_>,
    group: &ValidatedGroup,
    genesis: &GenesisDocument,
    agencies: &Agencies,
) -> Outcome<()> {
    if group.pin.is_some() || runs(ctx, group) {
        return Ok(());
    }
    let hash = genesis.hash.to_string();
    let others = others(ctx, group);
    let signed = others
        .iter()
        .filter_map(|agency| Some((*agency, signed(agencies, group, agency)?)));
    let Some((agency, other)) = signed.into_iter().find(|(_, signed)| signed.hash != hash) else {
        return Ok(());
    };
    let document = other.document.as_deref().map(GenesisDocument::recorded);
    let is_other_chain = matches!(&document, Some(Ok(theirs)) if theirs.genesis.chain_id != genesis.genesis.chain_id);
    let fields = match document {
        Some(Ok(document)) => genesis.describe_differences("here", &document.genesis, agency),
        _ => None,
    };
    let fields = fields.map_or_else(
        || "ask them for their Group manifest, and compare spec.genesis field by field".to_owned(),
        |fields| format!("differing fields: {fields}"),
    );
    let advice = if is_other_chain {
        "The chain id is the Consortium's spec.chainId, which is immutable: delete the wrong Consortium too, and apply it corrected. "
    } else {
        ""
    };
    let name = &group.name;
    let if_recorded = if ctx.observed.groups.genesis.contains_key(name) {
        format!(
            ". To correct yours, first delete Group {name} (with spec.local.allowDelete), and then the recorded genesis (ConfigMap \
             {name}-genesis, or genesis/{name}.json of the state directory)"
        )
    } else {
        String::new()
    };
    let text = format!(
        "the genesis of Group {name} has hash {hash} here; Agency {agency} signed {}: {fields}. {advice}Agree which version is right. \
         Whoever has the other one must accept the newest welcome or, without an invitation, correct their manifest{if_recorded}",
        other.hash
    );
    Err(PlanError::stalled(Reason::GenesisHashDiffers, text))
}

/// Returns why the group must wait for other agencies to confirm its genesis, or `None` if it may start.
///
/// A group with only local sealers needs no confirmation. Otherwise all other founding agencies must have signed the
/// genesis hash, or the user must pin it in `spec.genesis.hash`.
pub(super) fn unconfirmed(
    ctx: &Context<'_>,
    group: &ValidatedGroup,
    genesis: &GenesisDocument,
    agencies: &Agencies,
) -> Option<NotReadyCause> {
    let is_external = |name: &&NodeName| {
        let node = ctx.manifests.nodes.get(*name);
        node.is_some_and(|node| node.spec.external.is_some())
    };
    if group.pin.is_some() {
        return None;
    }
    group.sealers.iter().find(is_external)?;
    let others = others(ctx, group);
    let unsigned = others.iter().filter(|agency| signed(agencies, group, agency).is_none());
    let unsigned: Vec<_> = unsigned.map(|agency| agency.as_str()).collect();
    if !others.is_empty() && (unsigned.is_empty() || runs(ctx, group)) {
        return None;
    }
    let unsigned = if unsigned.is_empty() {
        "the other agencies".to_owned()
    } else {
        unsigned.join(", ")
    };
    let text = format!(
        "the genesis of Group {} is not confirmed yet. It waits for {unsigned} to accept or apply it. If they have the hash {} too, but \
         cannot be reached, put it into spec.genesis.hash",
        group.name, genesis.hash
    );
    Some(NotReadyCause::new(Reason::GenesisUnconfirmed, text))
}

/// Returns the external agencies that have a committee seat or a sealer in the group's genesis.
fn others<'a>(ctx: &Context<'a>, group: &ValidatedGroup) -> BTreeSet<&'a AgencyName> {
    let object = ctx.manifests.groups.get(&group.name);
    let seats = object.and_then(|object| object.spec.genesis.committee.as_ref());
    let seats = seats.into_iter().flat_map(|committee| &committee.seats);
    let seated = seats.map(|seat| seat.agency.as_str());
    let nodes = group.sealers.iter().filter_map(|node| ctx.manifests.nodes.get(node));
    let named: BTreeSet<_> = seated.chain(nodes.map(|node| node.spec.agency.as_str())).collect();
    let external = ctx
        .manifests
        .agencies
        .iter()
        .filter(|(name, object)| object.spec.external.is_some() && named.contains(name.as_str()));
    external.map(|(name, _)| name).collect()
}

fn signed<'a>(agencies: &'a Agencies, group: &ValidatedGroup, agency: &AgencyName) -> Option<&'a SignedGenesis> {
    let planned = agencies.get(agency)?.as_ref().ok()?;
    planned
        .genesis
        .iter()
        .find(|signed| signed.group == group.name.as_str())
}

/// Returns whether a node of this namespace already runs the group.
fn runs(ctx: &Context<'_>, group: &ValidatedGroup) -> bool {
    let mut nodes = ctx.manifests.nodes.keys();
    nodes.any(|node| inventory::groups_run(ctx, node).contains(&group.id))
}
