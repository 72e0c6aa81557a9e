//! Counts a group's fault tolerance by agencies: which of them can alone stop the group, fork it, make its blocks,
//! decide a vote or block one (docs/concepts/trust.md).
//!
//! [`Shares`] says who holds the sealers and seats of a chain or of a genesis, and [`Shares::tolerance`] is the rule.
//! [`unaccepted`] selects what `doctor` warns about, and [`ToleranceChange`] shows the effect of a vote.

#[cfg(test)]
mod tests;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{AgencyPowers, AgencyTolerance, GroupGenesis, Power};
use althing_governance::{ChangeRequest, Governance, Role};
use althing_types::{FaultModel, SealerSet};
use serde::Serialize;

use super::effect::Majority;
use super::owners::Owner;
use super::view::ChainView;
use crate::genesis::consensus_kind;
use crate::manifest::NamespaceManifests;

pub use super::owners::Owners;
pub use text::{by_powers, caveats, describe, describe_powers, small_group_note};

/// The owners of a group's sealers and committee seats, with the rules by which the group reaches decisions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shares {
    fault_model: FaultModel,
    /// The owner of each sealer.
    sealers: Vec<Owner>,
    /// The owner and the weight of each seat.
    seats: Vec<(Owner, u32)>,
    /// The percentage of the weight that a change must exceed.
    threshold: u32,
}

/// The sealers and the voting weight of one owner.
#[derive(Clone, Copy, Default)]
struct Share {
    sealers: usize,
    weight: u64,
}

impl Shares {
    /// Returns the shares that are in force on a chain.
    pub fn of_chain(state: &Governance, owners: &Owners) -> Self {
        Self::after(state, owners, &[])
    }

    /// Returns the shares with which a group starts.
    pub fn of_genesis(genesis: &GroupGenesis, manifests: &NamespaceManifests) -> Self {
        let owner = |node: &String| manifests.agency_name_of(node).map(str::to_owned);
        let seats = genesis.committee.iter().flat_map(|it| &it.seats);
        Self {
            fault_model: consensus_kind(genesis.consensus.kind).fault_model(),
            sealers: genesis.sealers.iter().map(owner).collect(),
            seats: seats
                .map(|it| (Some(it.agency.clone()), it.weight.unsigned_abs()))
                .collect(),
            threshold: genesis.committee.as_ref().map_or(0, |it| it.threshold.unsigned_abs()),
        }
    }

    /// Returns the shares that a chain would have after `requests` have taken effect.
    fn after(state: &Governance, owners: &Owners, requests: &[ChangeRequest]) -> Self {
        let mut roles = state.members().clone();
        let mut seats = state.seats().clone();
        let mut threshold = state.threshold();
        for request in requests {
            match request {
                ChangeRequest::Role(node, role) => {
                    roles.insert(*node, *role);
                }
                // A group that has no committee can never get one.
                ChangeRequest::Weight(account, weight) if !seats.is_empty() => {
                    seats.insert(*account, *weight);
                }
                ChangeRequest::Threshold(percent) => threshold = *percent,
                _ => {}
            }
        }
        roles.retain(|_, role| *role == Role::Sealer);
        seats.retain(|_, weight| *weight > 0);
        let seat = |(account, weight)| (owners.accounts.get(&account).cloned().flatten(), weight);
        Self {
            fault_model: state.fault_model(),
            sealers: roles.keys().map(|id| owners.nodes.get(id).cloned().flatten()).collect(),
            seats: seats.into_iter().map(seat).collect(),
            threshold,
        }
    }

    /// Determines what each agency can do to the group alone.
    ///
    /// The result is the worst case: all sealers and seats without a known owner are counted for each agency in turn,
    /// and also for one stranger.
    pub fn tolerance(&self) -> AgencyTolerance {
        let mut shares: BTreeMap<Owner, Share> = BTreeMap::new();
        for owner in &self.sealers {
            shares.entry(owner.clone()).or_default().sealers += 1;
        }
        for (owner, weight) in &self.seats {
            shares.entry(owner.clone()).or_default().weight += u64::from(*weight);
        }
        let majority = Majority::of(shares.values().map(|it| it.weight).sum(), self.threshold);
        let unknown = shares.remove(&None);
        let agencies = shares.len();
        // With unknown owners, the group may have more agencies than it seems to.
        let unavoidable = unknown.map_or_else(|| self.unavoidable(agencies), |_| vec![]);
        let unknown = unknown.unwrap_or_default();
        let has_committee = !self.seats.is_empty();
        let alone = shares
            .into_iter()
            .chain([(None, Share::default())])
            .map(|(agency, own)| {
                let mut powers = sealer_powers(self.fault_model, &agency, &self.sealers);
                if has_committee {
                    powers.extend(seat_powers(own.weight + unknown.weight, majority));
                } else if agency.is_none() {
                    powers.push(Power::DecideVote);
                }
                AgencyPowers { agency, powers }
            });
        let number = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
        AgencyTolerance {
            agencies: number(agencies),
            alone: alone.filter(|it| !it.powers.is_empty()).collect(),
            unavoidable,
            unknown_sealers: number(unknown.sealers),
            unknown_seats: number(self.seats.iter().filter(|(owner, _)| owner.is_none()).count()),
            has_committee,
        }
    }

    /// Returns the powers that remain if each of the `agencies` has one sealer and one vote, and a simple majority
    /// decides. No other distribution avoids them.
    fn unavoidable(&self, agencies: usize) -> Vec<Power> {
        let owners: Vec<_> = (0..agencies).map(Some).collect();
        let mut powers = sealer_powers(self.fault_model, &Some(0), &owners);
        // Every sealer can fork a Raft group, but enough agencies could have chosen another protocol.
        powers.retain(|it| *it != Power::Fork || FaultModel::Byzantine.liars_tolerated(agencies) == 0);
        if !self.seats.is_empty() {
            powers.extend(seat_powers(1, Majority::of(agencies as u64, 50)));
        }
        powers
    }
}

/// Returns the powers of `agency` in a group whose sealers have these `owners`. Sealers without a known owner count as its own.
fn sealer_powers<O: PartialEq>(fault_model: FaultModel, agency: &Option<O>, owners: &[Option<O>]) -> Vec<Power> {
    let all = owners.len();
    let own = owners.iter().filter(|it| it.is_none() || *it == agency).count();
    let rules = [
        (Power::Stop, own > fault_model.faults_tolerated(all)),
        (Power::Fork, fault_model.can_fork(agency, owners)),
        (Power::MakeBlocks, own >= fault_model.quorum(all)),
    ];
    rules
        .into_iter()
        .filter_map(|(power, holds)| holds.then_some(power))
        .collect()
}

/// Returns the powers of an agency whose votes have this `weight`.
fn seat_powers(weight: u64, majority: Majority) -> impl Iterator<Item = Power> {
    let decides = (weight >= majority.needed).then_some(Power::DecideVote);
    let blocks = (majority.all.saturating_sub(weight) < majority.needed).then_some(Power::BlockVote);
    decides.into_iter().chain(blocks)
}

/// Returns the powers that deserve a warning: those that the group could avoid and that `accepted` does not list.
pub fn unaccepted(tolerance: &AgencyTolerance, accepted: &[AgencyPowers]) -> Vec<AgencyPowers> {
    let mut found = difference(&tolerance.alone, accepted);
    for entry in &mut found {
        entry.powers.retain(|power| !tolerance.unavoidable.contains(power));
    }
    found.retain(|it| !it.powers.is_empty());
    found
}

/// Returns the powers that make a group unsafe for a token bridge. An agency that can fork the group can be paid twice for
/// the same tokens. One that decides votes can give itself that power, and can freeze the wrapped token.
pub fn bridge_hazards(tolerance: &AgencyTolerance) -> Vec<AgencyPowers> {
    let mut found = tolerance.alone.clone();
    for entry in &mut found {
        entry
            .powers
            .retain(|power| matches!(power, Power::Fork | Power::DecideVote));
    }
    found.retain(|it| !it.powers.is_empty());
    found
}

/// Returns the powers that `one` or `other` lists.
fn union(one: &[AgencyPowers], other: &[AgencyPowers]) -> Vec<AgencyPowers> {
    let mut all = one.to_vec();
    for entry in difference(other, one) {
        match all.iter_mut().find(|it| it.agency == entry.agency) {
            Some(known) => {
                known.powers.extend(entry.powers);
                known.powers.sort();
            }
            None => all.push(entry),
        }
    }
    all
}

/// Returns the powers over the sealers that agencies can have on the way to `requests`, because sealers change one at a time.
///
/// New sealers go first, so an agency is strongest when only its own are added, or when only its own are still to be removed.
fn powers_on_the_way(state: &Governance, owners: &Owners, requests: &[ChangeRequest]) -> Vec<AgencyPowers> {
    let roles = requests.iter().filter_map(|request| match request {
        ChangeRequest::Role(node, role) => Some((*node, *role)),
        _ => None,
    });
    // A later change of a node replaces the earlier one.
    let roles: BTreeMap<_, _> = roles.collect();
    let concerned: BTreeSet<_> = roles.keys().map(|node| owners.of_node(node)).collect();
    let mut powers = vec![];
    for agency in concerned {
        for are_others_done in [false, true] {
            let done = roles.iter().filter(|(node, role)| {
                if owners.of_node(node) == agency {
                    **role == Role::Sealer
                } else {
                    are_others_done
                }
            });
            let done: Vec<_> = done.map(|(node, role)| ChangeRequest::Role(*node, *role)).collect();
            let mut found = Shares::after(state, owners, &done).tolerance().alone;
            found.retain(|it| it.agency.as_deref() == agency);
            powers = union(&powers, &found);
        }
    }
    powers
}

/// Returns the powers in `all` that `except` does not list for the same agency.
fn difference(all: &[AgencyPowers], except: &[AgencyPowers]) -> Vec<AgencyPowers> {
    let listed = except
        .iter()
        .flat_map(|it| it.powers.iter().map(|power| (&it.agency, *power)));
    let listed: BTreeSet<_> = listed.collect();
    let rest = all.iter().map(|entry| {
        let mut rest = entry.clone();
        rest.powers.retain(|power| !listed.contains(&(&entry.agency, *power)));
        rest
    });
    rest.filter(|it| !it.powers.is_empty()).collect()
}

/// A group's tolerance before (`now`) and after (`then`) a vote. `Display` describes the difference and the result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ToleranceChange {
    pub now: AgencyTolerance,
    pub then: AgencyTolerance,
    /// The powers that agencies have neither before nor afterwards, but between the steps in which the sealers change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub meanwhile: Vec<AgencyPowers>,
    /// The names of the Bridges that pause because of the change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub paused_bridges: Vec<String>,
}

impl ToleranceChange {
    /// Returns the change that `requests` cause together, or `None` if they leave the sealers, the seats and the
    /// threshold as they are. Role changes that have passed and are being applied count as done, because they come first.
    /// Those that were set aside may or may not be resumed, so the powers of both outcomes count.
    /// `bridges` names the deployed Bridges that use the group.
    pub fn of(chain: &ChainView, owners: &Owners, requests: &[ChangeRequest], bridges: &[String]) -> Option<Self> {
        let state = &chain.governance;
        let passed = |with_deferred: bool| {
            let pending = state.pending(chain.now).into_iter();
            let counted = pending.filter(|it| with_deferred || !it.is_deferred);
            Vec::from_iter(counted.map(|it| ChangeRequest::Role(it.node, it.to)))
        };
        let (certain, possible) = (passed(false), passed(true));
        let outcomes = |requests: &[ChangeRequest]| {
            [&certain, &possible].map(|passed| Shares::after(state, owners, &[passed, requests].concat()))
        };
        let (before, after) = (outcomes(&[]), outcomes(requests));
        let is_unchanged = before == after;
        let [now, then] = [before, after].map(|[certain, possible]| {
            let mut worst = certain.tolerance();
            worst.alone = union(&worst.alone, &possible.tolerance().alone);
            worst
        });
        let known = [&now.alone, &then.alone, &powers_on_the_way(state, owners, &possible)]
            .map(Vec::as_slice)
            .concat();
        let meanwhile = difference(
            &powers_on_the_way(state, owners, &[&possible, requests].concat()),
            &known,
        );
        if is_unchanged && meanwhile.is_empty() {
            return None;
        }
        let pauses = bridge_hazards(&now).is_empty() && !bridge_hazards(&then).is_empty();
        Some(Self {
            now,
            then,
            meanwhile,
            paused_bridges: if pauses { bridges.to_vec() } else { vec![] },
        })
    }

    /// Returns the change that a quorum recovery with these `sealers` causes. Approved changes do not count, because a
    /// recovery discards them. No Bridge is named, because every recovery stops them all.
    pub fn of_recovery(state: &Governance, owners: &Owners, sealers: &SealerSet) -> Self {
        let mut shares = Shares::of_chain(state, owners);
        let now = shares.tolerance();
        let ids = sealers.as_slice().iter();
        shares.sealers = ids.map(|id| owners.of_node(id).map(str::to_owned)).collect();
        Self {
            now,
            then: shares.tolerance(),
            meanwhile: vec![],
            paused_bridges: vec![],
        }
    }

    /// Returns the agencies that can stop the group between two steps, and can neither stop nor fork it before or afterwards.
    pub(super) fn able_to_stop_meanwhile(&self) -> impl Iterator<Item = &str> {
        let gains_both = |it: &&AgencyPowers| it.powers.contains(&Power::Stop) && it.powers.contains(&Power::Fork);
        self.meanwhile
            .iter()
            .filter(gains_both)
            .filter_map(|it| it.agency.as_deref())
    }

    /// Returns the powers that agencies have only after the change.
    pub fn gained(&self) -> Vec<AgencyPowers> {
        difference(&self.then.alone, &self.now.alone)
    }

    /// Returns the powers that agencies have only before the change.
    pub fn lost(&self) -> Vec<AgencyPowers> {
        difference(&self.now.alone, &self.then.alone)
    }

    /// Returns the powers that agencies have both before and after the change.
    pub fn kept(&self) -> Vec<AgencyPowers> {
        difference(&self.then.alone, &self.gained())
    }
}

impl std::fmt::Display for ToleranceChange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut clauses = text::clauses(&self.gained(), "will be able to");
        let meanwhile = text::clauses(&self.meanwhile, "can").into_iter();
        clauses.extend(meanwhile.map(|clause| format!("while the sealers change one at a time, {clause}")));
        clauses.extend(text::clauses(&self.lost(), "will no longer be able to"));
        clauses.extend(text::clauses(&self.kept(), "can still"));
        if self.then.alone.is_empty() {
            clauses.push(format!("afterwards {}", text::NOBODY));
        }
        clauses.extend(
            self.paused_bridges
                .iter()
                .map(|name| format!("Bridge {name} will pause")),
        );
        clauses.extend(caveats(&self.then));
        f.write_str(&clauses.join("; "))
    }
}
