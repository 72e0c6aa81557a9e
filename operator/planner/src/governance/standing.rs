//! Finds the agencies that are only partly in a group. That happens when nodes, seats and permissions are changed by
//! separate votes, of which some have not passed.

use althing_governance::{ChangeRequest, Governance, Proposal, Role, Subject};
use althing_types::permissions::Permission;
use althing_types::{Address, NodeId};

use super::Directory;
use super::names::account_of;
use super::replacement::{acting_account, is_unconfirmed, waiting_account};
use crate::name::AgencyName;

/// An agency that is half in and half out of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartialMember {
    pub agency: AgencyName,
    /// Whether the agency seems to be joining, rather than leaving.
    pub is_joining: bool,
    /// What the agency has and what it lacks, as a clause that begins with its name.
    pub description: String,
}

/// Returns the known agencies that are partly in the group once its approved changes and `requests` have taken effect.
///
/// An observer without a seat is whole, and so is an agency that has never had a node.
pub fn partial_members(
    state: &Governance,
    requests: &[&ChangeRequest],
    directory: Directory<'_>,
) -> Vec<PartialMember> {
    let after = state.after(requests.iter().copied());
    let was_changed =
        |subject: Subject| state.next_number(&subject) > 1 || requests.iter().any(|it| it.subject() == subject);
    let partial = directory.names.accounts.iter().filter_map(|(agency, account)| {
        // The rights are with another account of the agency, which the Agency's status reports.
        if waiting_account(&after, directory, agency).is_some() || is_unconfirmed(state, directory, agency) {
            return None;
        }
        let own: Vec<NodeId> = directory.owners.nodes_of(agency.as_str()).collect();
        let members: Vec<_> = own.iter().filter(|node| after.role(node) != Role::Free).collect();
        let mut nodes: Vec<_> = members.iter().map(|node| directory.names.node_label(node)).collect();
        nodes.sort();
        let nodes = nodes.join(", ");
        let has_seat = after.seats().contains_key(account);
        let lost_seat = !has_seat && was_changed(Subject::Seat(*account));
        let (is_joining, description) = if members.is_empty() {
            let lost_nodes = own.iter().any(|node| was_changed(Subject::Node(*node)));
            let rights = rights(&after, account);
            if rights.is_empty() || !(lost_nodes || lost_seat) {
                return None;
            }
            let rights = rights.join(", ");
            let is_pending = own.iter().any(|node| state.role(node) != Role::Free);
            let verb = if is_pending && requests.is_empty() {
                "is losing its last"
            } else {
                "has no"
            };
            (false, format!("{agency} {verb} node in the group, but keeps {rights}"))
        } else if after.frozen().contains(account) {
            let text = format!("{agency} has a frozen account, but still receives every block through {nodes}");
            (false, text)
        } else if lost_seat && members.iter().any(|node| after.role(node) == Role::Sealer) {
            let text = format!("{agency} has lost its seat, but still seals and receives every block through {nodes}");
            (false, text)
        } else if !may_read(&after, account) {
            let text = format!("{agency} receives every block through {nodes}, but its applications may not read");
            (!lost_seat, text)
        } else {
            return None;
        };
        Some(PartialMember {
            agency: agency.clone(),
            is_joining,
            description,
        })
    });
    partial.collect()
}

/// Returns an agency to which `proposal` gives a role or a permission although its account stays frozen, as after an expulsion.
pub(super) fn frozen_beneficiary<'a>(
    state: &Governance,
    proposal: &Proposal,
    directory: Directory<'a>,
) -> Option<&'a AgencyName> {
    let after = state.after(proposal.requests());
    directory.names.accounts.keys().find(|agency| {
        let account = acting_account(&after, directory, agency);
        let Some(account) = account.filter(|it| after.frozen().contains(it)) else {
            return false;
        };
        // The agency may act with a new key, which nobody here has confirmed yet.
        if is_unconfirmed(state, directory, agency) {
            return false;
        }
        proposal.requests().any(|request| match request {
            ChangeRequest::Role(node, role) => {
                *role > state.role(node) && directory.owners.of_node(node) == Some(agency.as_str())
            }
            ChangeRequest::Permission(permission, _) => {
                is_listed(&after, *permission, &account) && !is_listed(state, *permission, &account)
            }
            _ => false,
        })
    })
}

fn is_listed(state: &Governance, permission: Permission, account: &Address) -> bool {
    let mut entries = state.permissions().get(permission).entries().iter();
    entries.any(|entry| account_of(entry) == Some(account))
}

fn may_read(state: &Governance, account: &Address) -> bool {
    state.permissions().get(Permission::Read).is_open() || is_listed(state, Permission::Read, account)
}

/// Names the rights of an account in the governance state, such as "its seat".
fn rights(state: &Governance, account: &Address) -> Vec<String> {
    let seat = state.seats().contains_key(account).then(|| "its seat".to_owned());
    let listed = Permission::ALL.into_iter().filter(|it| is_listed(state, *it, account));
    let permissions = listed.map(|permission| format!("the permission {permission}"));
    seat.into_iter().chain(permissions).collect()
}
