//! The proposal that moves an agency's seat and rights from its old governance account to its new one (ADR 0123).
//!
//! The old key may be lost, and a thief may use it, so the proposal depends on neither its vote nor its signature. Every
//! member derives the list from the chain and from the accounts that it knows for the agency.

use althing_governance::{ChangeRequest, Governance, Proposal, Role};
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission, PermissionError};

use super::names::account_of;
use super::{Decision, Directory};
use crate::name::AgencyName;

/// Returns whether `account` has a seat, the operator status or an entry in a permission.
pub fn has_rights(state: &Governance, account: &Address) -> bool {
    let mut entries = Permission::ALL
        .into_iter()
        .flat_map(|it| state.permissions().get(it).entries());
    state.seats().contains_key(account)
        || is_operator(state, account)
        || entries.any(|it| account_of(it) == Some(account))
}

fn is_operator(state: &Governance, account: &Address) -> bool {
    state.is_in_force(&ChangeRequest::Operator(*account, true))
}

/// Returns the changes that give `new` what the `old` accounts have, and freeze those.
///
/// Rights on contracts and tables are left out, because a thief who manages a contract could keep making the list out of
/// date. The freeze ends them.
pub(super) fn requests(
    state: &Governance,
    old: &[Address],
    new: Address,
) -> Result<Vec<ChangeRequest>, PermissionError> {
    let mut requests = vec![];
    let mut retired: Vec<_> = old.iter().copied().filter(|it| has_rights(state, it)).collect();
    // An agency without a seat or a permission may still manage contracts. If `new` has rights, the old accounts are either
    // frozen already or have never been in this group.
    if retired.is_empty() && !has_rights(state, &new) {
        retired.extend(
            old.iter()
                .find(|it| !state.is_in_force(&ChangeRequest::Frozen(**it, true))),
        );
    }
    for account in retired {
        requests.push(ChangeRequest::Weight(account, 0));
        requests.push(ChangeRequest::Operator(account, false));
        requests.push(ChangeRequest::Frozen(account, true));
    }
    let weight = old.iter().filter_map(|it| state.seats().get(it)).max();
    requests.extend(weight.map(|weight| ChangeRequest::Weight(new, *weight)));
    if old.iter().any(|it| is_operator(state, it)) {
        requests.push(ChangeRequest::Operator(new, true));
    }
    for permission in Permission::ALL {
        let entries = state.permissions().get(permission).entries().iter();
        let moved = entries.map(|entry| match entry {
            _ if !account_of(entry).is_some_and(|it| old.contains(it)) => entry.clone(),
            Grantee::Everybody => Grantee::Everybody,
            Grantee::Agency(_) => Grantee::Agency(new),
            Grantee::Certificate { name, .. } => Grantee::Certificate {
                agency: new,
                name: name.clone(),
            },
            Grantee::Account(_) => Grantee::Account(new),
            Grantee::Administrator(_) => Grantee::Administrator(new),
            Grantee::Factory(_) => Grantee::Factory(new),
        });
        let moved: std::collections::BTreeSet<_> = moved.collect();
        requests.push(ChangeRequest::Permission(permission, Grantees::new(moved)?));
    }
    requests.retain(|request| !state.is_in_force(request));
    Ok(requests)
}

/// Returns the proposal that makes `new` the account of `agency`, or `None` if nothing would change.
pub fn proposal(state: &Governance, directory: Directory<'_>, agency: &AgencyName, new: Address) -> Option<Proposal> {
    let known = directory.owners.former_accounts(agency).iter();
    let known = known.chain(directory.names.accounts.get(agency));
    let old: Vec<_> = known.copied().filter(|it| *it != new).collect();
    let changes = requests(state, &old, new)
        .ok()?
        .into_iter()
        .map(|it| state.next_change(it));
    Proposal::new(Decision::ReplaceKey(agency.clone()).to_string(), changes.collect()).ok()
}

/// Returns the proposals for the accounts that are announced for `agency`, and that nobody here has confirmed.
pub(super) fn announced(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> Vec<Proposal> {
    let accounts = directory.owners.announced.get(agency).into_iter().flatten();
    let unknown = accounts.filter(|it| !directory.owners.accounts.contains_key(*it));
    unknown
        .filter_map(|it| proposal(state, directory, agency, *it))
        .collect()
}

/// Returns the proposals for the confirmed and the announced new keys of the agencies in a group. A group without a
/// committee has none, because any account could undo them.
pub(super) fn open(state: &Governance, directory: Directory<'_>) -> Vec<Proposal> {
    let mut all = vec![];
    for (agency, account) in directory.names.accounts.iter().filter(|_| !state.seats().is_empty()) {
        let mut nodes = directory.owners.nodes_of(agency.as_str());
        let holder = waiting_account(state, directory, agency).unwrap_or(*account);
        if has_rights(state, &holder) || nodes.any(|it| state.role(&it) != Role::Free) {
            all.extend(proposal(state, directory, agency, *account));
            all.extend(announced(state, directory, agency));
        }
    }
    all
}

/// Returns the account of a replaced governance key of `agency` that still has rights in `state`, if there is one.
pub fn waiting_account(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> Option<Address> {
    let former = directory.owners.former_accounts(agency).iter();
    former.copied().find(|it| has_rights(state, it))
}

/// Returns the account with which `agency` acts in `state`. That is a replaced one until its rights have moved.
pub fn acting_account(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> Option<Address> {
    waiting_account(state, directory, agency).or_else(|| directory.names.accounts.get(agency).copied())
}

/// Returns whether the account that is known for `agency` has been replaced by one that nobody here has confirmed.
pub(super) fn is_replaced(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> bool {
    let known = directory.names.accounts.get(agency);
    let is_retired = known.is_some_and(|it| state.frozen().contains(it) && !has_rights(state, it));
    let announced = directory.owners.announced.get(agency).into_iter().flatten();
    let mut unknown = announced.filter(|it| !directory.owners.accounts.contains_key(*it));
    let has_successor = unknown.any(|it| has_rights(state, it) || state.frozen().contains(it));
    let title = Decision::ReplaceKey(agency.clone()).to_string();
    let has_passed = state.passed_proposals().any(|it| it.title == title);
    // An expulsion after a confirmed replacement also retires the account, but leaves the agency without a node.
    is_retired && (has_successor || (has_passed && keeps_node(state, directory, agency)))
}

/// Returns whether `agency` is in the group under a new key that nobody here has confirmed.
pub(super) fn is_unconfirmed(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> bool {
    is_replaced(state, directory, agency) && keeps_node(state, directory, agency)
}

fn keeps_node(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> bool {
    let mut nodes = directory.owners.nodes_of(agency.as_str());
    nodes.any(|it| !state.is_in_force(&ChangeRequest::Role(it, Role::Free)))
}

/// Returns whether `proposal` would give an agency a seat beside that of its replaced key. An old entry of `spec.agreed`
/// comes to mean that, because the agency's name now stands for another account.
pub(super) fn duplicates_seat(state: &Governance, directory: Directory<'_>, proposal: &Proposal) -> bool {
    let stays = |old: &Address| {
        state.seats().contains_key(old) && !proposal.requests().any(|it| *it == ChangeRequest::Weight(*old, 0))
    };
    proposal.requests().any(|request| match request {
        ChangeRequest::Weight(account, 1..) => {
            let agency = directory.names.agency_name(account);
            agency.is_some_and(|it| directory.owners.former_accounts(it).iter().any(stays))
        }
        _ => false,
    })
}
