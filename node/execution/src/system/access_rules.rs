//! Checks and applies changes of access rules: whether a contract is frozen, who manages it, and who may write to a
//! table. The governance state counts the votes on these rules, but does not store the rules themselves.

use althing_governance::{AccessRule, ChangeRequest, Governance, GovernanceOutcome};

use super::budget::ContractError;
use super::call::{Call, Reply};
use super::codes::{encode_code, reply};
use super::governance_state::VoteResult;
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
        if let Some(contract) = self.rule.contract()
            && let Some(code) = managers::check_is_contract(storage, contract)?
        {
            return Ok(Some(code));
        }
        match &self.rule {
            AccessRule::Frozen { contract } => managers::check_frozen(storage, *contract, self.is_set, authority),
            AccessRule::Manager { contract, account } => {
                managers::check_manager(storage, *contract, *account, self.is_set)
            }
            AccessRule::Writer { table, account } => {
                table_writers::check(governance, storage, table.as_str(), *account, self.is_set)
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

    /// Checks the change, votes for it with `cast`, and applies it if that vote decides. The inner error is the code of
    /// [`Self::check`], which runs for every vote because a manager may have acted since the previous one.
    pub(super) fn vote_with(
        &self,
        governance: &mut Governance,
        call: &mut Call<'_, '_>,
        cast: impl FnOnce(&mut Governance, &mut Call<'_, '_>, ChangeRequest) -> Result<VoteResult, ContractError>,
    ) -> Result<Result<VoteResult, i32>, ContractError> {
        if let Some(code) = self.check(governance, &mut call.storage(), Authority::Vote)? {
            return Ok(Err(code));
        }
        let outcome = cast(governance, call, ChangeRequest::Access(self.rule.clone(), self.is_set))?;
        if outcome == Ok(GovernanceOutcome::Passed) {
            self.apply(&mut call.storage(), Authority::Vote)?;
        }
        Ok(Ok(outcome))
    }

    /// Casts a vote for the change that came through one of FISCO's contracts.
    pub(super) fn vote(&self, governance: &mut Governance, call: &mut Call<'_, '_>) -> Result<Reply, ContractError> {
        Ok(match self.vote_with(governance, call, governance_state::vote)? {
            Ok(outcome) => reply(&outcome),
            Err(code) => Reply::Output(encode_code(code)),
        })
    }
}
