//! Decides the contents of each local node's `group.N.checkpoint` (spec/manifests.md 11). A checkpoint identifies a
//! trusted block, against which a node verifies the history that it gets from others.
//!
//! Checkpoints are stored only in these files. A node gets the first of the following that exists:
//!
//! 1. the checkpoint that a user has set in `spec.local.checkpoint`;
//! 2. the checkpoint that the node itself reports while it is in sync;
//! 3. the newest checkpoint of its own agency. If the agency has more sealers than may lie, they get only one on which
//!    enough of them agree;
//! 4. a checkpoint on which enough nodes of other agencies in this namespace agree, or else the one in
//!    `spec.invitation` or one that a partner (an external agency) has signed.
//!
//! The first and last kinds are *provisional* until a node of the agency is in sync with them: they can be replaced by
//! any other, and are not passed on. `group.N.checkpoint-origin` identifies them, and `group.N.checkpoint-former` keeps
//! what a user's checkpoint has replaced. Nodes read neither file.

mod history;
mod member;
mod partners;

use std::collections::{BTreeMap, BTreeSet};

use althing_types::status::{GroupStatus, is_below_checkpoint};
use althing_types::{Checkpoint, CheckpointFile};

use self::history::{BlockClaims, History};
use self::member::{Member, Origin};
use super::outcomes::Outcomes;
use crate::backup::restore::presumed_checkpoint;
use crate::governance::Witnesses;
use crate::kinds::Context;
use crate::kinds::group::PlannedGroup;
use crate::name::{AgencyName, GroupName, NodeName};
use crate::plan::File;

/// The checkpoints (trusted blocks) of every group whose genesis is known.
pub(crate) type Checkpoints<'a> = BTreeMap<GroupName, GroupCheckpoints<'a>>;

/// All known checkpoints of one group, from which the checkpoint file of each local node is chosen.
pub(crate) struct GroupCheckpoints<'a> {
    group: &'a PlannedGroup,
    members: BTreeMap<&'a NodeName, Member<'a>>,
    /// The newest checkpoint (trusted block) of each local agency that its own nodes have confirmed.
    of_agencies: BTreeMap<&'a AgencyName, &'a Checkpoint>,
    witnesses: Witnesses,
    /// The checkpoint (trusted block) that a local agency takes from the other local agencies if it has none of its
    /// own. Enough of their nodes have found exactly this block in their own ledgers.
    of_namespace: Option<&'a Checkpoint>,
    /// The checkpoint (trusted block) chosen from those that external agencies have signed, or an error if they
    /// disagree. `Ok(None)` means that none is needed or offered.
    of_partners: Result<Option<partners::FirstCheckpoint>, partners::Disagreement>,
    /// The local agencies of which a node has been in sync with the checkpoint (trusted block) in
    /// `spec.local.checkpoint`.
    pin_confirmed_by: BTreeSet<&'a AgencyName>,
    histories: BTreeMap<&'a NodeName, History>,
}

impl Outcomes {
    /// Collects each group's checkpoints (trusted blocks) from the files and reports of local nodes, and from the
    /// bundles of external agencies.
    pub(super) fn checkpoints<'a>(&'a self, ctx: &Context<'a>) -> Checkpoints<'a> {
        let groups = self.groups.values().flatten();
        groups
            .map(|group| (group.group.name.clone(), GroupCheckpoints::of(ctx, self, group)))
            .collect()
    }
}

impl<'a> GroupCheckpoints<'a> {
    fn of(ctx: &Context<'a>, outcomes: &'a Outcomes, group: &'a PlannedGroup) -> Self {
        let nodes = outcomes.validated_nodes.values();
        let mut members: BTreeMap<_, _> = nodes
            .filter_map(|node| Some((&node.name, Member::of(ctx, outcomes, group, node)?)))
            .collect();
        set_unconfirmed_pins_aside(ctx, &mut members);
        let pin = group.pinned_checkpoint.as_ref();
        let confirming = members
            .values()
            .filter(|it| pin.is_some_and(|pin| it.confirms(ctx, pin)));
        let pin_confirmed_by = confirming.map(|it| it.agency).collect();
        let mut of_agencies = BTreeMap::new();
        for member in members.values() {
            if let Some(found) = member.confirmed().reduce(newer) {
                let known = of_agencies.entry(member.agency).or_insert(found);
                *known = newer(known, found);
            }
        }
        let staying = || members.values().filter(|it| !it.is_leaving);
        let witnesses = witnesses_of(ctx, outcomes, group);
        let found = members.iter().filter(|(_, it)| !it.is_leaving);
        let found = found.flat_map(|(node, member)| member.witnessed().map(move |it| (*node, it)));
        let of_namespace = agreed_checkpoint(found, &witnesses);
        let needs_partner = of_namespace.is_none() && staying().any(|it| !of_agencies.contains_key(it.agency));
        let of_partners = if needs_partner {
            partners::first_checkpoint(ctx, outcomes, group)
        } else {
            Ok(None)
        };
        let is_given = !matches!(of_partners, Ok(None)) || pin.is_some();
        let claims = BlockClaims::of(ctx, group, &witnesses);
        let histories = members
            .keys()
            .map(|node| (*node, History::of(ctx, group, node, &claims, is_given)))
            .collect();
        Self {
            group,
            members,
            of_agencies,
            witnesses,
            of_namespace,
            of_partners,
            pin_confirmed_by,
            histories,
        }
    }

    /// Returns the checkpoint files that the plan gives to a node.
    pub(super) fn files(&self, ctx: &Context<'_>, node: &NodeName) -> Vec<File> {
        let Some((member, &history)) = self.members.get(node).zip(self.histories.get(node)) else {
            return vec![];
        };
        let (file, mut origin) = self.next_file(node, member, history);
        let is_needed = if member.writes_own_file {
            origin = origin.or_else(|| member.pending_pin(ctx).map(|_| Origin::OwnAgency));
            member.needs_write(ctx, &file, origin)
        } else {
            if history == History::Known && file == presumed_checkpoint(&self.group.genesis) {
                // The file alone would not show that a block was reported.
                origin = origin.or(Some(Origin::OwnAgency));
            }
            matches!(history, History::Presumed | History::Known) || origin.is_some()
        };
        if is_needed { member.files(&file, origin) } else { vec![] }
    }

    /// Chooses a node's next checkpoint file, and the origin to record for it. The order of precedence is
    /// `spec.local.checkpoint`, the node's report, its own agency, other local agencies, and external agencies.
    fn next_file(&self, node: &NodeName, member: &Member<'_>, history: History) -> (CheckpointFile, Option<Origin>) {
        let first = match history {
            History::Presumed => presumed_checkpoint(&self.group.genesis),
            _ => CheckpointFile::new(self.group.genesis.hash),
        };
        let mut file = member.kept.cloned().unwrap_or(first);
        if let Some(pinned) = &self.group.pinned_checkpoint {
            file.checkpoint.clone_from(&pinned.checkpoint);
            // A greater height may have been seen on the chain that the person rejects.
            file.seen_height = file
                .seen_height
                .min(pinned.checkpoint.as_ref().map_or(0, |it| it.height));
            let origin = if self.pin_confirmed_by.contains(member.agency) {
                Origin::PersonConfirmed
            } else {
                Origin::Person
            };
            return (file, Some(origin));
        }
        // A node gets no blocks after its removal, so it could never reach a later checkpoint.
        if member.is_leaving {
            return (file, member.is_provisional.then_some(Origin::OtherAgency));
        }
        let of_agency = if self.witnesses.is_critical(node) {
            self.agreed_by_agency(member.agency)
                .or_else(|| member.confirmed().reduce(newer))
        } else {
            self.of_agencies.get(member.agency).copied()
        };
        if let Some(newest) = of_agency {
            file.checkpoint.take_if(|_| member.is_provisional);
            match member.reported {
                Some(reported) => file.refresh_from_own_node(reported),
                None => file.refresh_from_other_node(newest),
            }
            return (file, None);
        }
        if let Some(offered) = self.of_namespace {
            file.checkpoint.take_if(|old| !offered.is_newer_than(old));
            file.refresh_from_other_node(offered);
        } else if let Ok(Some(signed)) = &self.of_partners
            && !self.of_agencies.contains_key(member.agency)
        {
            file.checkpoint = Some(signed.checkpoint.clone());
        }
        let origin = file.checkpoint.is_some().then_some(Origin::OtherAgency);
        (file, origin)
    }

    /// Returns the sealers of an agency that has more of them than may lie. Other agencies have none.
    fn critical_sealers(&self, agency: &AgencyName) -> Vec<(&'a NodeName, &Member<'a>)> {
        let members = self.members.iter().map(|(node, member)| (*node, member));
        members
            .filter(|(node, member)| member.agency == agency && self.witnesses.is_critical(node))
            .collect()
    }

    /// Returns the newest checkpoint that counts as the word of a whole agency. If the agency has more sealers than may
    /// lie, enough of them must agree on it.
    fn agreed_by_agency(&self, agency: &AgencyName) -> Option<&'a Checkpoint> {
        let sealers = self.critical_sealers(agency);
        if sealers.is_empty() {
            return self.of_agencies.get(agency).copied();
        }
        let mut claims = vec![];
        let mut agreed = vec![];
        for (node, member) in sealers {
            claims.extend(member.witnessed().map(|it| (node, it)));
            // Such a sealer has got its copy only because enough others agreed on it.
            agreed.extend(
                member
                    .confirmed()
                    .filter(|it| !member.witnessed().any(|own| own == *it)),
            );
        }
        agreed.extend(agreed_checkpoint(claims, &self.witnesses));
        agreed.into_iter().reduce(newer)
    }

    /// Returns the checkpoint that all agencies have in common, as the nodes of `agency` report it. If the agency has
    /// more sealers than may lie, enough of them must agree on it.
    fn common_checkpoint(&self, agency: &AgencyName) -> Option<&'a Checkpoint> {
        let sealers = self.critical_sealers(agency);
        if sealers.is_empty() {
            let members = self.members.values().filter(|it| it.agency == agency);
            return members.filter_map(Member::common).reduce(newer);
        }
        let claims = sealers.into_iter().filter_map(|(node, it)| Some((node, it.common()?)));
        agreed_checkpoint(claims, &self.witnesses)
    }

    /// Returns the JSON text of the checkpoint (trusted block) that a local agency signs for external agencies. Honest
    /// agencies sign the same block if their nodes report it, so that they outvote a liar. Otherwise `last`, the text
    /// that the agency signed before, is kept until the sealers or quorum recoveries change. Returns `None` if the
    /// agency has no confirmed checkpoint or all its nodes are leaving the group.
    pub(crate) fn text_to_sign(&self, agency: &AgencyName, last: Option<&str>) -> Option<String> {
        self.members.values().find(|it| it.agency == agency && !it.is_leaving)?;
        self.of_agencies.get(agency)?;
        let newest = self.agreed_by_agency(agency);
        let mut file = CheckpointFile::new(self.group.genesis.hash);
        let last = last.and_then(|text| CheckpointFile::parse(text).ok());
        let last = last
            .filter(|it| it.genesis == file.genesis)
            .and_then(|it| it.checkpoint);
        let is_current = |it: &Checkpoint| newest.is_none_or(|newest| partners::has_same_signers(it, newest));
        let common = self.common_checkpoint(agency).cloned();
        let current = common.into_iter().chain(last).find(is_current);
        file.checkpoint = Some(match &self.group.pinned_checkpoint {
            Some(pinned) if self.pin_confirmed_by.contains(agency) => pinned.checkpoint.clone()?,
            Some(_) => return None,
            None => current.or_else(|| newest.cloned())?,
        });
        serde_json::to_string(&file).ok()
    }

    /// Returns whether the group membership that the local nodes report may be out of date, because some have not
    /// reached their trusted checkpoint. It is current if enough other nodes have, and are not behind them.
    pub(crate) fn is_ledger_outdated(&self) -> bool {
        let mut below = vec![];
        let mut others = vec![];
        for (node, member) in &self.members {
            match member.report {
                Some(it) if is_below_checkpoint(&it.history, it.height) => below.push((*node, it.height)),
                Some(it) => others.push((*node, it.height)),
                None => {}
            }
        }
        let current = self.witnesses.reached(others);
        !below.is_empty() && (current.is_none() || self.witnesses.reached(below) > current)
    }

    /// Returns the group's status as reported by each local node that has opened the ledger.
    pub(crate) fn reports(&self) -> impl Iterator<Item = &'a GroupStatus> {
        self.members.values().filter_map(|it| it.report)
    }

    /// Returns a message for the Group's status if its checkpoints (trusted blocks) may need a user's attention.
    pub(crate) fn note(&self, ctx: &Context<'_>) -> Option<String> {
        if self.group.pinned_checkpoint.is_some() {
            let text = "spec.local.checkpoint keeps the operator from refreshing checkpoints; remove it when the nodes are in sync";
            return Some(text.to_owned());
        }
        if let Ok(Some(offer)) = &self.of_partners {
            let height = offer.checkpoint.height;
            let waits = |it: &Member<'_>| it.is_provisional && it.report.is_none_or(|report| report.height < height);
            let source = match &offer.signer {
                Some(agency) => format!("that {agency} has signed"),
                None => "in spec.invitation".to_owned(),
            };
            let text = format!(
                "your nodes have yet to reach block {height}, the checkpoint {source}; if they do not, see docs/guides/history.md"
            );
            return self.members.values().any(waits).then_some(text);
        }
        if self.of_partners.is_ok() && !self.members.is_empty() {
            return self.histories.values().find_map(|it| it.note(ctx));
        }
        // A group that waits because of the disagreement reports it as the cause.
        if self.group.unconfirmed.is_some() {
            return None;
        }
        self.of_partners.as_ref().err().map(ToString::to_string)
    }
}

/// Sets `kept` to the previous checkpoint (trusted block) for each node whose file came from `spec.local.checkpoint`,
/// unless its agency has been in sync with that checkpoint. Removing the field then restores the previous one.
fn set_unconfirmed_pins_aside<'a>(ctx: &Context<'a>, members: &mut BTreeMap<&'a NodeName, Member<'a>>) {
    let is_confirmed = |agency, pin| members.values().any(|it| it.agency == agency && it.confirms(ctx, pin));
    let unconfirmed: BTreeSet<_> = members
        .iter()
        .filter(|(_, it)| it.pending_pin(ctx).is_some_and(|pin| !is_confirmed(it.agency, pin)))
        .map(|(name, _)| *name)
        .collect();
    for (_, member) in members.iter_mut().filter(|(name, _)| unconfirmed.contains(*name)) {
        member.kept = member.former(ctx);
    }
}

/// Returns the local nodes that must agree on a claim about a group's blocks. On one machine any node is believed,
/// because all nodes run as one user and can write each other's files.
fn witnesses_of(ctx: &Context<'_>, outcomes: &Outcomes, group: &PlannedGroup) -> Witnesses {
    if ctx.observed.platform.isolates_nodes() {
        outcomes.witnesses(ctx, &group.group.name)
    } else {
        Witnesses::default()
    }
}

/// Returns the newest checkpoint that enough nodes claim to have found in their own ledgers. All its fields must match,
/// because a false hash at a true height would halt the node that gets it.
fn agreed_checkpoint<'a>(
    claims: impl IntoIterator<Item = (&'a NodeName, &'a Checkpoint)>,
    witnesses: &Witnesses,
) -> Option<&'a Checkpoint> {
    let claims: Vec<_> = claims.into_iter().collect();
    let is_agreed = |checkpoint: &Checkpoint| {
        let same = claims.iter().filter(|(_, it)| **it == *checkpoint);
        witnesses.suffice(same.map(|(node, _)| *node))
    };
    claims
        .iter()
        .map(|(_, it)| *it)
        .filter(|it| is_agreed(it))
        .reduce(newer)
}

fn newer<'a>(one: &'a Checkpoint, other: &'a Checkpoint) -> &'a Checkpoint {
    if other.is_newer_than(one) { other } else { one }
}
