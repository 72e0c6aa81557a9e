//! Chooses a new member's first checkpoint: the one that was confirmed with its invitation, or else one of the *offers*,
//! the checkpoints that the group's other members have signed.
//!
//! Any partner, even one that was voted out, can sign any height and any sealers, and can claim any nodeID. A greater
//! height is therefore no advantage. An offer needs either a majority, or sealers that its authors do not control. If
//! no offer qualifies, a user must decide. spec/manifests.md 11 has the exact rules.

use althing_crds::v1alpha1::MemberRole;
use althing_types::{Checkpoint, CheckpointFile, FaultModel, NodeId};

use crate::exchange::participants;
use crate::health::status::{NotReadyCause, ObjectRef, Reason, StatusDetails, abridge_list};
use crate::kinds::Context;
use crate::kinds::agency::PlannedAgency;
use crate::kinds::group::{PlannedGroup, inventory};
use crate::name::AgencyName;
use crate::pipeline::outcomes::Outcomes;

/// A checkpoint (trusted block) of a group that an external agency has signed, for new members to start from.
#[derive(Clone)]
struct Offer {
    agency: AgencyName,
    /// The nodeIDs that the offering agency claims as its own, except those that the local manifest removes from the
    /// group.
    nodes: Vec<NodeId>,
    checkpoint: Checkpoint,
}

/// The checkpoint with which an agency begins that has none of its own.
pub(super) struct FirstCheckpoint {
    /// The agency whose offer was chosen, or `None` for the checkpoint in `spec.invitation`.
    pub(super) signer: Option<AgencyName>,
    pub(super) checkpoint: Checkpoint,
}

impl Outcomes {
    /// Keeps local nodes from starting a group for the first time while external agencies disagree about its checkpoint
    /// (trusted block). A node that started without a checkpoint could follow a false chain, and would then confirm it.
    pub(in crate::pipeline) fn hold_disputed_groups(&mut self, ctx: &Context<'_>) {
        let groups = self
            .groups
            .values()
            .flatten()
            .filter(|it| it.pinned_checkpoint.is_none());
        let disputed = groups.filter_map(|group| {
            let why = first_checkpoint(ctx, self, group).err()?.to_string();
            let mut nodes = ctx.placement.keys();
            let is_run = nodes.any(|node| inventory::groups_run(ctx, node).contains(&group.group.id));
            (!is_run).then(|| (group.group.name.clone(), why))
        });
        let disputed: Vec<_> = disputed.collect();
        for (name, why) in disputed {
            if let Some(Ok(group)) = self.groups.get_mut(&name) {
                group
                    .unconfirmed
                    .get_or_insert_with(|| NotReadyCause::new(Reason::CheckpointDisputed, why));
            }
        }
    }
}

/// Chooses a group's first checkpoint (trusted block). Returns `None` if there is neither an invitation nor an offer, and
/// an error if the offers contradict each other.
///
/// A single offer counts even for a founder that knows of no block. A false one only delays a group that has nothing to
/// lose, whereas ignoring a true one would let a founder that has lost its state fork the group.
pub(super) fn first_checkpoint(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    group: &PlannedGroup,
) -> Result<Option<FirstCheckpoint>, Disagreement> {
    let invited = group.invited_checkpoint.as_ref().and_then(|it| it.checkpoint.clone());
    let invited = invited.map(|checkpoint| FirstCheckpoint {
        signer: None,
        checkpoint,
    });
    // An agency that has been a member before needs a newer checkpoint, because the invitation's sealers may have left.
    let is_newcomer = !knows_chain(ctx, group) && ctx.observed.keys.restore.is_none();
    if group.invited_checkpoint.is_some() && is_newcomer {
        return Ok(invited);
    }
    let agencies = outcomes.agencies.values().flatten();
    let members = participants::of_group(ctx, &group.group.name);
    let hears_all = knows_only_founders(ctx, group);
    let offers: Vec<_> = agencies
        .filter(|agency| hears_all || members.contains(agency.name.as_str()))
        .filter_map(|agency| offer(ctx, outcomes, group, agency))
        .collect();
    match choose(&offers, group.genesis.genesis.consensus.kind.fault_model()) {
        Some(offer) => Ok(Some(FirstCheckpoint {
            signer: Some(offer.agency.clone()),
            checkpoint: offer.checkpoint.clone(),
        })),
        None if offers.is_empty() => Ok(invited),
        None => Err(Disagreement { offers }),
    }
}

/// Returns whether the Group's status has ever recorded the chain's state.
fn knows_chain(ctx: &Context<'_>, group: &PlannedGroup) -> bool {
    let status = ctx.status_details(&ObjectRef::Group(group.group.name.clone()));
    status.is_some_and(StatusDetails::has_chain_state)
}

/// Returns whether this namespace cannot tell who the group's members are, because it is joining without an invitation. It must
/// then hear all agencies, or a founder that has left could give it a false checkpoint without being contradicted.
fn knows_only_founders(ctx: &Context<'_>, group: &PlannedGroup) -> bool {
    let is_founder = group.group.sealers.iter().any(|it| ctx.placement.contains_key(it));
    !is_founder && group.invited_checkpoint.is_none() && !knows_chain(ctx, group)
}

/// The error for external agencies that have signed contradictory checkpoints (trusted blocks) of a group.
pub(super) struct Disagreement {
    offers: Vec<Offer>,
}

impl std::fmt::Display for Disagreement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let claims = self.offers.iter().map(|it| {
            format!(
                "{} signed block {} ({:#})",
                it.agency, it.checkpoint.height, it.checkpoint.hash
            )
        });
        write!(
            f,
            "the partners' checkpoints contradict each other: {}. Import their current bundles, give the nodes that have left the role Free in \
         spec.agreed.members, or set spec.local.checkpoint (docs/guides/history.md)",
            abridge_list(claims).join(", ")
        )
    }
}

/// Returns the checkpoint (trusted block) that an external agency has signed for the group, unless the agency is
/// revoked or has left the group according to the local manifest.
fn offer(ctx: &Context<'_>, outcomes: &Outcomes, group: &PlannedGroup, agency: &PlannedAgency) -> Option<Offer> {
    let signed = agency.genesis.iter().find(|it| it.group == group.group.name.as_str())?;
    let file = CheckpointFile::parse(signed.checkpoint.as_deref()?).ok()?;
    let chain = outcomes.chains.get(&agency.consortium)?.as_ref().ok()?;
    let revoked = &chain.consortium.revocations;
    let is_revoked = revoked.has_agency(&agency.certificate) || revoked.accounts.contains(&agency.governance_account);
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
        checkpoint: file.checkpoint?,
    })
}

/// Selects the signed checkpoint to trust. Returns `None` if there are no offers, none qualifies, or another offer
/// contradicts the best one and no majority has signed exactly that.
fn choose(offers: &[Offer], model: FaultModel) -> Option<&Offer> {
    let all = || offers.iter().map(|it| &it.checkpoint);
    let rank = |offer: &Offer| {
        (
            all().filter(|it| **it == offer.checkpoint).count(),
            seals_in_all(offer, offers),
        )
    };
    let mut qualified: Vec<_> = offers.iter().filter(|it| has_majority(it, offers)).collect();
    if qualified.is_empty() {
        // A former sealer that claims to be current looks exactly like a new sealer next to an outdated bundle, so
        // neither is trusted.
        qualified.extend(offers.iter().filter(|it| {
            seals_in_all(it, offers) && (shares_control(it, offers, model) || has_quorum_in_all(it, offers, model))
        }));
    }
    let best_rank = qualified.iter().map(|it| rank(it)).max()?;
    qualified.retain(|it| rank(it) == best_rank);
    qualified.sort_by_key(|it| it.checkpoint.height);
    let best = *qualified.get(qualified.len().saturating_sub(1) / 2)?;
    let chosen = &best.checkpoint;
    let is_contradicted =
        all().any(|it| it.height == chosen.height && it.recoveries == chosen.recoveries && it != chosen);
    let signers = all().filter(|it| *it == chosen).count();
    (!is_contradicted || signers * 2 > offers.len()).then_some(best)
}

/// Returns a pair for each checkpoint (trusted block) in `offers`: its number of sealers, and how many of them only the
/// agency of `offer` claims as its nodes.
fn own_sealers(offer: &Offer, offers: &[Offer]) -> impl Iterator<Item = (usize, usize)> {
    let is_uncontested = move |node: &&NodeId| offers.iter().filter(|it| it.nodes.contains(node)).count() == 1;
    offers.iter().map(move |it| {
        let sealers = &it.checkpoint.sealers;
        (
            sealers.len(),
            offer
                .nodes
                .iter()
                .filter(is_uncontested)
                .filter(|node| sealers.contains(node))
                .count(),
        )
    })
}

/// Returns whether every checkpoint (trusted block) in `offers` lists a sealer that belongs to the agency of `offer`.
fn seals_in_all(offer: &Offer, offers: &[Offer]) -> bool {
    own_sealers(offer, offers).all(|(_, own)| own > 0)
}

/// Returns whether the agency of `offer` owns a quorum of the sealers in every offered checkpoint (trusted block). It
/// could then certify any chain anyway.
fn has_quorum_in_all(offer: &Offer, offers: &[Offer], model: FaultModel) -> bool {
    own_sealers(offer, offers).all(|(all, own)| own >= model.quorum(all))
}

/// Returns whether more than half of the checkpoints (trusted blocks) that agencies offer have the same sealers and
/// quorum-recovery history as `offer`. Agencies that have left the group could form such a majority. Unless all offers
/// agree, each must therefore also list a sealer of the agency behind `offer`.
fn has_majority(offer: &Offer, offers: &[Offer]) -> bool {
    let count = offers
        .iter()
        .filter(|it| has_same_signers(&it.checkpoint, &offer.checkpoint))
        .count();
    count == offers.len() || (count * 2 > offers.len() && seals_in_all(offer, offers))
}

/// Returns whether the checkpoint (trusted block) in `offer` has a sealer of every agency that claims to seal, and its
/// authors cannot form its quorum alone.
///
/// The authors are all agencies that offer the same sealers and quorum recoveries. A sealer counts as theirs unless
/// only other agencies claim it.
fn shares_control(offer: &Offer, offers: &[Offer], model: FaultModel) -> bool {
    let seals_in = |agency: &Offer, of: &Offer| agency.nodes.iter().any(|node| of.checkpoint.sealers.contains(node));
    let (authors, others): (Vec<_>, Vec<_>) = offers
        .iter()
        .partition(|it| has_same_signers(&it.checkpoint, &offer.checkpoint));
    let claims = |agencies: &[&Offer], node: &NodeId| agencies.iter().any(|it| it.nodes.contains(node));
    let sealers = offer.checkpoint.sealers.as_slice();
    let controlled = sealers
        .iter()
        .filter(|node| claims(&authors, node) || !claims(&others, node));
    controlled.count() < model.quorum(sealers.len()) && others.iter().all(|it| seals_in(it, offer) || !seals_in(it, it))
}

/// Returns whether two checkpoints (trusted blocks) have the same sealers and the same history of recoveries from a
/// lost quorum. That history matters because it determines the domain of the sealers' signatures.
pub(super) fn has_same_signers(one: &Checkpoint, other: &Checkpoint) -> bool {
    one.sealers == other.sealers && one.recoveries == other.recoveries
}

#[cfg(test)]
mod tests {
    use althing_types::{B256, SealerSet};

    use super::*;

    /// Parses `agency:sealers:height`. Each node is a letter, and an agency's name lists the nodes that it claims.
    fn parse(text: &str) -> Offer {
        let parts: Vec<_> = text.split(':').collect();
        let ids = |letters: &str| letters.bytes().map(|it| NodeId::new([it; 64])).collect::<Vec<_>>();
        Offer {
            agency: AgencyName::new(parts[0]).unwrap(),
            nodes: ids(parts[0]),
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
    fn no_partner_wins_by_height_or_by_naming_its_own_quorum() {
        for (case, offers, height) in [
            ("the only partner is an observer", "o:ab:5", Some(5)),
            ("one bundle is out of date", "a:ab:9 b:abf:5", Some(5)),
            ("the founder's bundle is out of date", "a:a:5 b:ab:9", None),
            (
                "the invited member's bundle is out of date",
                "acde:abcde:9 b:acde:5",
                Some(9),
            ),
            ("one of three bundles is out of date", "a:abc:9 b:ab:5 c:abc:9", Some(9)),
            ("one of two sealers denies the other", "a:abc:9 c:c:999", None),
            ("it does so at a low height", "a:abc:9 c:c:1", None),
            ("it invents a quorum", "a:abc:9 c:acxy:1", Some(9)),
            ("one of three invents a height", "a:abc:9 b:abc:8 c:abc:999", Some(9)),
            ("one of two invents a height", "a:abc:9 b:abc:999", Some(9)),
            ("a former sealer claims a true one's node", "a:abx:9 fx:fx:999", None),
            (
                "former sealers share a quorum",
                "a:a:9 f:afgh:1 g:afgh:1 h:afgh:1",
                None,
            ),
            ("a former sealer claims to be in office", "n:n:9 f:nf:999", None),
            ("a former sealer copies the true sealers", "a:ab:9 f:ab:999", Some(9)),
            ("a former sealer denies the others", "n:n:9 f:f:999", None),
            ("former sealers outnumber the others", "a:a:9 f:fg:999 g:fg:999", None),
            ("a sealer denies the others", "a:abc:9 b:abc:8 c:c:999", None),
            ("a sealer invents sealers", "a:abc:9 b:abc:8 c:abcxyz:999", Some(8)),
            ("a sealer invents a block", "a:abc:9 b:abc:9 c:abc:999", Some(9)),
            ("a sealer disputes the block", "a:abc:9 b:abc:9 c:abcx:9", Some(9)),
            ("two checkpoints differ at one height", "a:ab:9 b:abc:9", None),
        ] {
            let offers: Vec<_> = offers.split(' ').map(parse).collect();
            assert_eq!(
                choose(&offers, FaultModel::Byzantine).map(|it| it.checkpoint.height),
                height,
                "{case}"
            );
        }
    }
}
