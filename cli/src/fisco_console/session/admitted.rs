//! Explains why an account still has a permission after a revocation.
//!
//! An account can hold `send` or `deploy` in several ways at once: through a voted entry, through an administrator's
//! list, or (for `deploy`) as an operator. Removing one of them leaves the others in effect.

use std::collections::BTreeMap;

use althing_planner::governance::Names;
use althing_planner::health::status::abridge_list;
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission};

/// All the grants through which accounts can hold one permission, `send` or `deploy`.
pub(super) struct Admissions<'a> {
    pub permission: Permission,
    pub grantees: &'a Grantees,
    /// The accounts to which each administrator has granted the permission, by the administrator's address. An
    /// administrator is an account that may grant it without a committee vote.
    pub lists: BTreeMap<Address, Vec<Address>>,
    /// The accounts to which the committee has given FISCO's operator role, which always allows them to deploy
    /// contracts.
    pub operators: Vec<Address>,
    pub names: Names<'a>,
}

impl Admissions<'_> {
    /// Returns a sentence for each of `accounts` that still has the permission, naming each grant and the command that
    /// revokes it. A long list is abridged.
    pub(super) fn describe(&self, accounts: &[Address]) -> Vec<String> {
        let sentences: Vec<_> = accounts.iter().filter_map(|account| self.of(*account)).collect();
        abridge_list(sentences.iter())
    }

    fn of(&self, account: Address) -> Option<String> {
        let permission = self.permission;
        let entries = [
            Grantee::Everybody,
            Grantee::Account(account),
            Grantee::Administrator(account),
        ];
        let entries = entries
            .into_iter()
            .filter(|entry| self.grantees.entries().contains(entry))
            .map(|entry| self.names.manifest_entry(&entry));
        let by_entries = entries.map(|entry| format!("by the entry {entry} (remove it in spec.agreed.permissions)"));
        let lists = self.lists.iter().filter(|(_, list)| list.contains(&account));
        let by_lists = lists.map(|(administrator, _)| {
            let keeper = self.names.agency(administrator);
            format!(
                "by the list of {keeper} ({keeper} runs: removePermittedAccounts {permission} {account:#x}, or the committee votes: freezeAccount {account:#x})"
            )
        });
        let is_operator = permission == Permission::Deploy && self.operators.contains(&account);
        let as_operator = is_operator.then(|| format!("as an operator (vote: revokeOperator {account:#x})"));
        let ways: Vec<_> = by_entries.chain(by_lists).chain(as_operator).collect();
        (!ways.is_empty()).then(|| format!("{account:#x} may still {permission}, {}", ways.join(" and ")))
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::AgencyName;

    use super::*;

    #[test]
    fn each_remaining_admission_is_named_with_its_remedy() {
        let [bank, listed, entry, operator, stranger] = [1, 2, 3, 4, 5].map(Address::repeat_byte);
        let admissions = Admissions {
            permission: Permission::Deploy,
            grantees: &Grantees::new([Grantee::Administrator(bank), Grantee::Account(entry)]).unwrap(),
            lists: [(bank, vec![listed])].into(),
            operators: vec![operator],
            names: Names {
                nodes: &BTreeMap::new(),
                accounts: &[(AgencyName::new("bank-b").unwrap(), bank)].into(),
            },
        };
        let found = admissions.describe(&[stranger, listed, entry, operator]);
        let remedies = [
            "bank-b runs: removePermittedAccounts deploy 0x02",
            "by the entry account/0x03",
            "revokeOperator 0x04",
        ];
        assert_eq!(found.len(), remedies.len());
        for (sentence, remedy) in found.iter().zip(remedies) {
            assert!(sentence.contains(remedy), "{sentence}");
        }
    }
}
