//! Finds the companies (agencies) that have to do with an account.
//!
//! Only a governance account is known to belong to an agency. Any other account may be on the lists with which
//! administrators permit sending and deploying. An administrator can list any account without its consent, so pages say
//! who lists an account, and never that it belongs to them.

use std::collections::{BTreeMap, BTreeSet};

use alloy_sol_types::SolCall;
use althing_cli::status::NamespaceStatus;
use althing_governance::abi::Lists::listAccountsCall;
use althing_governance::fisco_abi::PERMISSION;
use althing_governance::{Governance, abi};
use althing_types::Address;
use althing_types::permissions::{Grantee, Permission};

use crate::ledger::chain::{Chain, Receipt};

/// The maximum number of administrators' lists that are read.
const LISTS_MAX: usize = 32;
/// The number of accounts that `listAccounts` returns at most. Further accounts of a list are not read.
pub(super) const LISTED_MAX: usize = abi::LISTED_MAX as usize;

/// Returns the agency whose governance account is `account`. An account that several agencies claim has no known owner.
pub(super) fn agency_of(status: &NamespaceStatus, account: Address) -> Option<&str> {
    let mut claimants = status.agencies.iter().filter(|it| it.account == Some(account));
    let first = claimants.next()?;
    claimants.next().is_none().then(|| first.name.as_str())
}

/// Returns the agency that has replaced the governance key of `account`.
pub(super) fn former_agency_of(status: &NamespaceStatus, account: Address) -> Option<&str> {
    let mut names = status.agencies.iter().map(|it| &it.name);
    let agency = names.find(|name| status.owners.former_accounts(name).contains(&account))?;
    Some(agency.as_str())
}

/// The accounts that the administrators of a group have listed.
#[derive(Debug, Default)]
pub(super) struct Lists {
    /// The accounts by the number of the permission and by administrator.
    accounts: BTreeMap<(usize, Address), BTreeSet<Address>>,
    /// Whether a list was not read, or not to its end.
    pub is_partial: bool,
}

impl Lists {
    /// Returns the result for a group whose lists cannot be read.
    pub(super) fn unread() -> Self {
        Self {
            is_partial: true,
            ..Self::default()
        }
    }

    /// Reads the lists of the administrators that `governance` names, in one batch.
    pub(super) async fn read(chain: Chain<'_>, governance: &Governance) -> anyhow::Result<Self> {
        let mut lists = Self::default();
        let mut asked = Vec::new();
        for permission in [Permission::Send, Permission::Deploy] {
            for grantee in governance.permissions().get(permission).entries() {
                let Grantee::Administrator(administrator) = grantee else {
                    continue;
                };
                if asked.len() == LISTS_MAX {
                    lists.is_partial = true;
                    break;
                }
                let input = listAccountsCall::new((permission.to_string(), *administrator, 0)).abi_encode();
                asked.push((permission, *administrator, input));
            }
        }
        let requests = asked
            .iter()
            .map(|(.., input)| chain.call(Address::ZERO, PERMISSION, input.clone()));
        let mut answers = chain.batch(requests.collect()).await?;
        for (permission, administrator, _) in asked {
            let receipt: Receipt = answers.take()?;
            let accounts = listAccountsCall::abi_decode_returns(&receipt.output).ok();
            let accounts = accounts.filter(|_| receipt.status == 0).map(BTreeSet::from_iter);
            lists.insert(permission, administrator, accounts);
        }
        Ok(lists)
    }

    /// Records an administrator's list, or with `None` that the list could not be read.
    fn insert(&mut self, permission: Permission, administrator: Address, accounts: Option<BTreeSet<Address>>) {
        self.is_partial |= accounts.as_ref().is_none_or(|it| it.len() >= LISTED_MAX);
        if let Some(accounts) = accounts {
            self.accounts.insert((permission as usize, administrator), accounts);
        }
    }

    /// Returns an administrator's list for a permission, or `None` if it was not read.
    pub(super) fn of(&self, permission: Permission, administrator: Address) -> Option<&BTreeSet<Address>> {
        self.accounts.get(&(permission as usize, administrator))
    }

    /// Returns the administrators that list `account` for any permission.
    pub(super) fn listers(&self, account: Address) -> BTreeSet<Address> {
        let containing = self.accounts.iter().filter(|(_, list)| list.contains(&account));
        containing.map(|((_, administrator), _)| *administrator).collect()
    }
}

#[cfg(test)]
mod tests {
    use althing_cli::status::AgencyState;
    use althing_planner::name::AgencyName;
    use althing_types::U256;

    use super::*;

    #[test]
    fn every_administrator_that_lists_an_account_is_named_once() {
        let [bank, carrier, clerk] = [1, 2, 3].map(Address::repeat_byte);
        let mut lists = Lists::default();
        lists.insert(Permission::Send, bank, Some([clerk].into()));
        lists.insert(Permission::Deploy, bank, Some([clerk].into()));
        lists.insert(Permission::Send, carrier, Some([clerk].into()));
        assert_eq!(lists.listers(clerk), [bank, carrier].into());
        assert!(lists.listers(bank).is_empty());
        assert!(!lists.is_partial);
    }

    #[test]
    fn full_or_unread_list_makes_the_result_partial() {
        let full = (0..LISTED_MAX).map(|it| Address::from_word(U256::from(it).into()));
        for accounts in [Some(full.collect()), None] {
            let mut lists = Lists::default();
            lists.insert(Permission::Send, Address::ZERO, accounts);
            assert!(lists.is_partial);
        }
    }

    #[test]
    fn account_that_two_agencies_claim_belongs_to_neither() {
        let account = Address::repeat_byte(1);
        let claimant = |name: &str| AgencyState {
            name: AgencyName::new(name).unwrap(),
            is_own: false,
            may_sign: false,
            account: Some(account),
            seats: BTreeMap::new(),
        };
        let mut status = crate::network::tests::consortium(3);
        status.agencies = vec![claimant("bank")];
        assert_eq!(agency_of(&status, account), Some("bank"));
        status.agencies.push(claimant("carrier"));
        assert_eq!(agency_of(&status, account), None);
    }
}
