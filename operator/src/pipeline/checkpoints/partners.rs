//! Chooses a new member's first checkpoint among those that its partners have signed.
//!
//! A founder that was voted out can sign any height and any sealers, and a new member's manifests may list only the founders. So a partner
//! can supply the checkpoint only if every partner's checkpoint lists one of its nodes as a sealer. One current bundle of an honest member
//! is then enough to rule a former sealer out. If no partner qualifies, a person decides.

use althing_crds::v1alpha1::MemberRole;
use althing_types::{Checkpoint, CheckpointFile, NodeId};

use crate::controller::Context;
use crate::controller::agency::AgencyFacts;
use crate::controller::group::{GroupFacts, inventory};
use crate::name::AgencyName;
use crate::pipeline::outcomes::Outcomes;
use crate::status::{Obstacle, Reason, abridge_list};

/// A checkpoint that a partner has signed.
struct Offer {
    agency: AgencyName,
    /// The partner's nodes, except those that our manifests remove from the group.
    nodes: Vec<NodeId>,
    /// Whether our manifests make one of them a sealer.
    has_declared_sealer: bool,
    checkpoint: Checkpoint,
}

impl Outcomes {
    /// Withholds a group that no own node has yet, while partners disagree about its checkpoint. A node that started without a checkpoint
    /// could follow a false chain, and would then confirm it.
    pub(in crate::pipeline) fn hold_disputed_groups(&mut self, ctx: &Context<'_>) {
        let groups = self
            .groups
            .values()
            .flatten()
            .filter(|it| it.pinned_checkpoint.is_none());
        let disputed = groups.filter_map(|group| {
            let why = first_checkpoint(ctx, self, group).err()?;
            let mut nodes = ctx.placement.keys();
            let is_run = nodes.any(|node| inventory::groups_run(ctx, node).contains(&group.group.id));
            (!is_run).then(|| (group.group.name.clone(), why))
        });
        let disputed: Vec<_> = disputed.collect();
        for (name, why) in disputed {
            if let Some(Ok(group)) = self.groups.get_mut(&name) {
                group
                    .unconfirmed
                    .get_or_insert_with(|| Obstacle::new(Reason::CheckpointDisputed, why));
            }
        }
    }
}

/// Returns the checkpoint to take from the partners, or `None` if they offer none. The error describes their disagreement.
pub(super) fn first_checkpoint(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    group: &GroupFacts,
) -> Result<Option<Checkpoint>, String> {
    let agencies = outcomes.agencies.values().flatten();
    let offers: Vec<_> = agencies
        .filter_map(|agency| offer(ctx, outcomes, group, agency))
        .collect();
    let chosen = choose(&offers);
    if chosen.is_some() || offers.is_empty() {
        return Ok(chosen.map(|it| it.checkpoint.clone()));
    }
    let claims = offers.iter().map(|it| {
        format!(
            "{} signed block {} ({:#})",
            it.agency, it.checkpoint.height, it.checkpoint.hash
        )
    });
    Err(format!(
        "the partners' checkpoints contradict each other: {}. Ask the members who has left, and give those nodes the role Free in \
         spec.agreed.members, or set spec.local.checkpoint (docs/operations/checkpoints.md)",
        abridge_list(claims).join(", ")
    ))
}

/// Returns a partner's offer, unless the partner is revoked or has left the group according to our manifests.
fn offer(ctx: &Context<'_>, outcomes: &Outcomes, group: &GroupFacts, agency: &AgencyFacts) -> Option<Offer> {
    let signed = agency.genesis.iter().find(|it| it.group == group.group.name.as_str())?;
    let file = CheckpointFile::parse(signed.checkpoint.as_deref()?).ok()?;
    let chain = outcomes.chains.get(&agency.consortium)?.as_ref().ok()?;
    let is_revoked = chain.consortium.revocations.agencies.contains(agency.name.as_str());
    if is_revoked || agency.consortium != group.group.consortium || file.genesis != group.genesis.hash {
        return None;
    }
    let object = ctx.manifests.groups.get(&group.group.name)?;
    let nodes = ctx
        .manifests
        .nodes
        .iter()
        .filter(|(_, it)| it.spec.agency == agency.name.as_str());
    let roles: Vec<_> = nodes
        .map(|(name, _)| (name, object.spec.declared_role(name.as_str())))
        .collect();
    let has = |wanted| roles.iter().any(|(_, role)| *role == Some(wanted));
    if has(MemberRole::Free) && !has(MemberRole::Sealer) && !has(MemberRole::Observer) {
        return None;
    }
    let staying = roles.iter().filter(|(_, role)| *role != Some(MemberRole::Free));
    Some(Offer {
        agency: agency.name.clone(),
        nodes: staying
            .filter_map(|(name, _)| outcomes.node_ids.get(*name).copied())
            .collect(),
        has_declared_sealer: has(MemberRole::Sealer),
        checkpoint: file.checkpoint?,
    })
}

/// Returns the offer to believe, or `None` if there is no offer or the offers contradict each other.
fn choose(offers: &[Offer]) -> Option<&Offer> {
    let all = || offers.iter().map(|it| &it.checkpoint);
    let same_signers = |offer: &Offer| all().filter(|it| has_same_signers(it, &offer.checkpoint)).count();
    let identical = |offer: &Offer| all().filter(|it| **it == offer.checkpoint).count();
    let seals_in_all = |offer: &Offer| all().all(|it| offer.nodes.iter().any(|node| it.sealers.contains(node)));
    // Without this, one sealer could disqualify all others by leaving them out of its checkpoint.
    let most = offers.iter().map(same_signers).max()?;
    let qualified = offers
        .iter()
        .filter(|it| same_signers(it) == most && (seals_in_all(it) || identical(it) == offers.len()));
    let best = qualified.max_by_key(|it| {
        (
            it.has_declared_sealer,
            identical(it),
            it.checkpoint.recoveries.len(),
            it.checkpoint.height,
        )
    })?;
    let chosen = &best.checkpoint;
    let is_contradicted =
        all().any(|it| it.height == chosen.height && it.recoveries == chosen.recoveries && it != chosen);
    (!is_contradicted).then_some(best)
}

/// Returns whether two checkpoints have the same sealers and the same signing domain.
pub(super) fn has_same_signers(one: &Checkpoint, other: &Checkpoint) -> bool {
    one.sealers == other.sealers && one.recoveries == other.recoveries
}

#[cfg(test)]
mod tests {
    use althing_types::{B256, SealerSet};

    use super::*;

    /// Parses `agency:sealers:height`. Each agency is a letter, and has one node. Our manifests do not know that `n` seals.
    fn parse(text: &str) -> Offer {
        let parts: Vec<_> = text.split(':').collect();
        let ids = |letters: &str| letters.bytes().map(|it| NodeId::new([it; 64])).collect::<Vec<_>>();
        Offer {
            agency: AgencyName::new(parts[0]).unwrap(),
            nodes: ids(parts[0]),
            has_declared_sealer: parts[0] != "n",
            checkpoint: Checkpoint {
                height: parts[2].parse().unwrap(),
                hash: B256::ZERO,
                unix_ms: 0,
                sealers: SealerSet::new(ids(parts[1])),
                recoveries: vec![],
            },
        }
    }

    #[test]
    fn only_an_undisputed_sealer_supplies_the_first_checkpoint() {
        for (case, offers, height) in [
            ("the only partner is an observer", "o:ab:5", Some(5)),
            ("one bundle is out of date", "a:ab:9 b:abf:5", Some(9)),
            ("a former sealer claims to be in office", "n:n:9 f:nf:999", Some(9)),
            ("a former sealer copies the true sealers", "a:ab:9 f:ab:999", Some(9)),
            ("a former sealer denies the others", "n:n:9 f:f:999", None),
            ("former sealers outnumber the others", "a:a:9 f:fg:999 g:fg:999", None),
            ("a sealer denies the others", "a:abc:9 b:abc:8 c:c:999", None),
            ("a sealer invents sealers", "a:abc:9 b:abc:8 c:abcxyz:999", Some(9)),
            ("a sealer invents a block", "a:abc:9 b:abc:9 c:abc:999", Some(9)),
            ("the manifests list only one as a sealer", "a:an:9 n:an:999", Some(9)),
            ("two checkpoints differ at one height", "a:ab:9 b:abc:9", None),
        ] {
            let offers: Vec<_> = offers.split(' ').map(parse).collect();
            assert_eq!(choose(&offers).map(|it| it.checkpoint.height), height, "{case}");
        }
    }
}
