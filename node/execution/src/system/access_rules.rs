//! Checks and applies changes of access rules: whether a contract is frozen, who manages it, and who may write to a
//! table. The governance state counts the votes on these rules, but does not store the rules themselves.

use althing_governance::{AccessRule, ChangeRequest, Governance, GovernanceOutcome, Proposal};

use super::budget::ContractError;
use super::call::{Call, Reply};
use super::codes::{encode_code, reply};
use super::managers::{self, Authority};
use super::storage::Storage;
use super::{governance_state, table_writers};

/// A request to set or clear an access rule.
pub(super) struct AccessChange {
    pub(super) rule: AccessRule,
    pub(super) is_set: bool,
}

impl AccessChange {
    /// Returns FISCO's error code if the change is impossible or would have no effect. It does not check that the caller
    /// has `authority`.
    pub(super) fn check(
        &self,
        governance: &Governance,
        storage: &mut Storage<'_, '_>,
        authority: Authority,
    ) -> Result<Option<i32>, ContractError> {
        self.check_among(governance, storage, authority, 0)
    }

    /// Checks the change like [`Self::check`], if other changes add `others` accounts to the same list of managers or
    /// writers. That number is negative if they remove more than they add.
    fn check_among(
        &self,
        governance: &Governance,
        storage: &mut Storage<'_, '_>,
        authority: Authority,
        others: i64,
    ) -> Result<Option<i32>, ContractError> {
        if let Some(contract) = self.rule.contract()
            && let Some(code) = managers::check_is_contract(storage, contract)?
        {
            return Ok(Some(code));
        }
        match &self.rule {
            AccessRule::Frozen { contract } => managers::check_frozen(storage, *contract, self.is_set, authority),
            AccessRule::Manager { contract, account } => {
                managers::check_manager(storage, *contract, *account, self.is_set, others)
            }
            AccessRule::Writer { table, account } => {
                table_writers::check(governance, storage, table.as_str(), *account, self.is_set, others)
            }
        }
    }

    /// Stores a change that [`Self::check`] has accepted.
    pub(super) fn apply(&self, storage: &mut Storage<'_, '_>, authority: Authority) -> Result<(), ContractError> {
        match &self.rule {
            AccessRule::Frozen { contract } => {
                managers::set_frozen(storage, *contract, self.is_set.then_some(authority))
            }
            AccessRule::Manager { contract, account } if self.is_set => managers::grant(storage, *contract, *account),
            AccessRule::Manager { contract, account } => managers::revoke(storage, *contract, *account),
            AccessRule::Writer { table, account } => table_writers::set(storage, table.as_str(), *account, self.is_set),
        }
    }

    /// Casts a vote for the change that came through one of FISCO's contracts, and applies the change if that vote
    /// decides. It is checked at every vote, because a manager may have acted since the previous one.
    pub(super) fn vote(&self, governance: &mut Governance, call: &mut Call<'_, '_>) -> Result<Reply, ContractError> {
        if let Some(code) = self.check(governance, &mut call.storage(), Authority::Vote)? {
            return Ok(Reply::Output(encode_code(code)));
        }
        let request = ChangeRequest::Access(self.rule.clone(), self.is_set);
        let outcome = governance_state::vote(governance, call, request)?;
        if outcome == Ok(GovernanceOutcome::Passed) {
            self.apply(&mut call.storage(), Authority::Vote)?;
        }
        Ok(reply(&outcome))
    }

    /// Returns whether both changes concern the managers of one contract, or the writers of one table.
    fn shares_list_with(&self, other: &Self) -> bool {
        match (&self.rule, &other.rule) {
            (AccessRule::Manager { contract, .. }, AccessRule::Manager { contract: other, .. }) => contract == other,
            (AccessRule::Writer { table, .. }, AccessRule::Writer { table: other, .. }) => table == other,
            _ => false,
        }
    }
}

/// The changes of access rules in a proposal.
pub(super) struct AccessChanges<'a> {
    proposal: &'a Proposal,
    /// Each change with its index in the proposal.
    changes: Vec<(usize, AccessChange)>,
}

impl<'a> AccessChanges<'a> {
    pub(super) fn of(proposal: &'a Proposal) -> Self {
        let changes = proposal.requests().enumerate().filter_map(|(index, request)| {
            let ChangeRequest::Access(rule, is_set) = request else {
                return None;
            };
            let change = AccessChange {
                rule: rule.clone(),
                is_set: *is_set,
            };
            Some((index, change))
        });
        let changes = changes.collect();
        Self { proposal, changes }
    }

    /// Checks each change together with all others of the proposal. Returns the index and FISCO's error code of the first
    /// that is impossible or would have no effect.
    pub(super) fn check(
        &self,
        governance: &Governance,
        storage: &mut Storage<'_, '_>,
    ) -> Result<Option<(usize, i32)>, ContractError> {
        if self.changes.is_empty() {
            return Ok(None);
        }
        let after = governance.after(self.proposal.requests());
        for (index, change) in &self.changes {
            let others = self.changes.iter();
            let others = others.filter(|(position, other)| position != index && change.shares_list_with(other));
            let others = others.map(|(_, other)| if other.is_set { 1 } else { -1 }).sum();
            if let Some(code) = change.check_among(&after, storage, Authority::Vote, others)? {
                return Ok(Some((*index, code)));
            }
        }
        Ok(None)
    }

    /// Stores the changes, after [`Self::check`] has accepted them.
    pub(super) fn apply(mut self, storage: &mut Storage<'_, '_>) -> Result<(), ContractError> {
        // Managers leave first, because their list has no room beyond its limit. Writers join first, because a list that
        // has been empty admits everyone until the next block.
        self.changes
            .sort_by_key(|(_, change)| change.is_set == matches!(change.rule, AccessRule::Manager { .. }));
        let mut changes = self.changes.iter();
        changes.try_for_each(|(_, change)| change.apply(storage, Authority::Vote))
    }
}
