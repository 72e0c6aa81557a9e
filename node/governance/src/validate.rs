//! Checks whether a proposal could pass in the present state (spec/governance.md 1).
//!
//! The changes take effect together, so each is checked against the state after all of them. One proposal can therefore
//! take an account's seat away and freeze it, or move the only seat to another account.

use std::collections::BTreeSet;

use althing_types::codec::SEALERS_MAX;
use althing_types::{Address, NodeId};

use crate::change::PROTOCOL_VERSION;
use crate::{Change, ChangeRequest, Governance, GovernanceLimits, GovernanceRefusal, Proposal, Role, Subject};

/// The valid voting thresholds, in percent of the committee's weight.
const THRESHOLDS: std::ops::RangeInclusive<u32> = 50..=99;
/// The valid voting weights of a committee seat.
const WEIGHTS: std::ops::RangeInclusive<u32> = 1..=1_000_000;

impl Governance {
    /// Checks that `proposal` is up to date, and that all of its changes are allowed together.
    ///
    /// # Errors
    ///
    /// Returns the refusal of the first change that is out of date or, if none is, of the first that is not allowed. In a
    /// list of several changes, it is wrapped in [`GovernanceRefusal::InChange`].
    pub fn check_proposal(&self, proposal: &Proposal) -> Result<(), GovernanceRefusal> {
        self.check_numbers(proposal)?;
        self.check_changes(proposal)
    }

    /// Returns the state as it will be when all approved role changes are complete and `requests` have been carried
    /// out. The requests are not checked, and the result is only for showing and checking their combined effect.
    #[must_use]
    pub fn after<'a>(&self, requests: impl IntoIterator<Item = &'a ChangeRequest>) -> Self {
        let mut after = self.clone();
        let approved = std::mem::take(&mut after.approved);
        for change in approved {
            after.set_role(change.node, change.to);
        }
        for request in requests {
            match request {
                ChangeRequest::Role(node, role) => after.set_role(*node, *role),
                request => after.apply(request, 0),
            }
        }
        after
    }

    /// Checks that each change has the next number of its subject. This makes a replayed vote, or one from a reverted
    /// manifest, harmless.
    pub(crate) fn check_numbers(&self, proposal: &Proposal) -> Result<(), GovernanceRefusal> {
        check_each(proposal, |change| match self.next_number(&change.request.subject()) {
            next if next == change.number => Ok(()),
            next => Err(GovernanceRefusal::Number {
                found: change.number,
                next,
            }),
        })
    }

    pub(crate) fn check_changes(&self, proposal: &Proposal) -> Result<(), GovernanceRefusal> {
        let combined = Combined::of(self, proposal);
        check_each(proposal, |change| combined.check(&change.request))
    }
}

/// Runs `check` on each change, and adds the position to a refusal unless the proposal has only one change.
fn check_each(
    proposal: &Proposal,
    check: impl Fn(&Change) -> Result<(), GovernanceRefusal>,
) -> Result<(), GovernanceRefusal> {
    let mut changes = proposal.changes().iter().enumerate();
    changes.try_for_each(|(index, change)| check(change).map_err(|refusal| refusal.in_change(proposal, index)))
}

/// The state before and after a proposal, with the counts that its limits apply to.
struct Combined<'a> {
    before: &'a Governance,
    after: Governance,
    /// The number of members if no sealer has left yet, because a removal may have to wait.
    members: usize,
    /// The number of sealers if all additions and no removal have been carried out.
    sealers: usize,
    /// The number of accounts whose operator or frozen status has a counter.
    counted_accounts: usize,
    /// The number of nodes and seats that have a counter.
    counted_nodes_and_seats: usize,
}

impl<'a> Combined<'a> {
    fn of(before: &'a Governance, proposal: &Proposal) -> Self {
        let after = before.after(proposal.requests());
        let mut members: BTreeSet<NodeId> = after.members.keys().copied().collect();
        members.extend(before.sealers().as_slice());
        let mut sealers: BTreeSet<NodeId> = after.sealers().as_slice().iter().copied().collect();
        sealers.extend(before.sealers().as_slice());
        let counted = |is_of_kind: fn(&Subject) -> bool| {
            let new = proposal
                .subjects()
                .filter(|it| is_of_kind(it) && !before.counters.contains_key(it));
            before.counters.keys().filter(|it| is_of_kind(it)).count() + new.count()
        };
        Self {
            before,
            after,
            members: members.len(),
            sealers: sealers.len(),
            counted_accounts: counted(|it| matches!(it, Subject::Operator(_) | Subject::Account(_))),
            counted_nodes_and_seats: counted(|it| matches!(it, Subject::Node(_) | Subject::Seat(_))),
        }
    }

    fn check(&self, request: &ChangeRequest) -> Result<(), GovernanceRefusal> {
        // Validate the setting first, because an unset key reads as "": an empty value must be refused as invalid, not
        // as unchanged.
        if let ChangeRequest::Config(key, value) = request {
            crate::config::check_setting(key, value)?;
        }
        if self.before.is_in_force(request) {
            return Err(GovernanceRefusal::NoChange);
        }
        // Without a committee any one vote passes, so the first account to ask could take over the group or a contract,
        // or lift a restriction.
        let needs_committee = match request {
            ChangeRequest::Weight(..)
            | ChangeRequest::Threshold(_)
            | ChangeRequest::Permission(..)
            | ChangeRequest::Link(_)
            | ChangeRequest::Extension(_) => true,
            ChangeRequest::Access(rule, _) => rule.contract().is_some(),
            _ => false,
        };
        if needs_committee && self.before.seats.is_empty() {
            return Err(GovernanceRefusal::NoCommittee);
        }
        match request {
            ChangeRequest::Role(node, role) => self.check_role(node, *role),
            ChangeRequest::Weight(account, weight) => self.check_weight(account, *weight),
            ChangeRequest::Threshold(percent) if THRESHOLDS.contains(percent) => Ok(()),
            ChangeRequest::Threshold(percent) => Err(GovernanceRefusal::Range {
                what: "the threshold",
                found: u64::from(*percent),
                accepted: "50 to 99",
            }),
            ChangeRequest::Config(key, value) if key == PROTOCOL_VERSION => self.before.check_version(value),
            ChangeRequest::Extension(setting) => self.before.check_extension(*setting),
            ChangeRequest::Link(setting) => {
                let old = self.before.links.get(&setting.peer.chain_id);
                if old.is_none() && !setting.is_open() {
                    return Err(GovernanceRefusal::NoChange);
                }
                setting.check(old, self.before.genesis, self.before.fault_model)?;
                check_limit("links", self.after.links.len(), GovernanceLimits::LINKS)
            }
            ChangeRequest::Operator(account, true) if self.after.seats.contains_key(account) => {
                Err(GovernanceRefusal::SeatCannotBeOperator(*account))
            }
            ChangeRequest::Operator(_, true) => {
                check_limit("operators", self.after.operators.len(), GovernanceLimits::OPERATORS)?;
                self.check_counter(request)
            }
            ChangeRequest::Frozen(account, true) if self.after.seats.contains_key(account) => {
                Err(GovernanceRefusal::SeatCannotBeFrozen(*account))
            }
            // An expulsion must remain possible. Such counters are bounded by the number of seats that there have been.
            ChangeRequest::Frozen(account, true) if self.before.seats.contains_key(account) => Ok(()),
            ChangeRequest::Operator(..) | ChangeRequest::Frozen(..) => self.check_counter(request),
            ChangeRequest::Config(..) | ChangeRequest::Permission(..) | ChangeRequest::Access(..) => Ok(()),
        }
    }

    fn check_role(&self, node: &NodeId, to: Role) -> Result<(), GovernanceRefusal> {
        let from = self.before.role(node);
        if to != Role::Sealer && self.after.sealers().is_empty() {
            return Err(GovernanceRefusal::LastSealer);
        }
        if from == Role::Free && to != Role::Free {
            check_limit("members", self.members, GovernanceLimits::MEMBERS)?;
            self.check_newcomer(&Subject::Node(*node))?;
        }
        if from != Role::Sealer && to == Role::Sealer {
            // Consensus messages and certificates hold at most this many signatures.
            check_limit("current and approved sealers", self.sealers, SEALERS_MAX)?;
        }
        Ok(())
    }

    fn check_weight(&self, account: &Address, weight: u32) -> Result<(), GovernanceRefusal> {
        if self.after.seats.is_empty() {
            return Err(GovernanceRefusal::LastSeat);
        }
        if weight == 0 {
            return Ok(());
        }
        if self.after.operators.contains_key(account) {
            return Err(GovernanceRefusal::OperatorCannotHaveSeat(*account));
        }
        if self.after.frozen.contains(account) {
            return Err(GovernanceRefusal::FrozenCannotHaveSeat(*account));
        }
        if !WEIGHTS.contains(&weight) {
            return Err(GovernanceRefusal::Range {
                what: "the weight",
                found: u64::from(weight),
                accepted: "0 to 1000000",
            });
        }
        if !self.before.seats.contains_key(account) {
            self.check_newcomer(&Subject::Seat(*account))?;
        }
        check_limit("seats", self.after.seats.len(), GovernanceLimits::SEATS)
    }

    /// Refuses the admission of a node or a seat that needs a new counter if the limit on counters is reached. Removals
    /// are never refused for this reason.
    fn check_newcomer(&self, subject: &Subject) -> Result<(), GovernanceRefusal> {
        if self.before.counters.contains_key(subject) {
            return Ok(());
        }
        check_limit(
            "nodes and seats with a vote history",
            self.counted_nodes_and_seats,
            GovernanceLimits::NODES_AND_SEATS,
        )
    }

    /// Refuses the first change of an account's operator or frozen status if the limit on counters is reached. Counters
    /// are never deleted, because an old vote could then be replayed.
    fn check_counter(&self, request: &ChangeRequest) -> Result<(), GovernanceRefusal> {
        if self.before.counters.contains_key(&request.subject()) {
            return Ok(());
        }
        check_limit(
            "accounts with a vote history",
            self.counted_accounts,
            GovernanceLimits::ACCOUNTS,
        )
    }
}

/// Fails if a call would raise the number of `what` to `found`, and that exceeds the limit.
pub(crate) const fn check_limit(what: &'static str, found: usize, accepted: usize) -> Result<(), GovernanceRefusal> {
    if found <= accepted {
        Ok(())
    } else {
        Err(GovernanceRefusal::Full { what, found, accepted })
    }
}
