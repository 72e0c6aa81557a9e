//! Edits a Group's `spec.agreed` so that it supports a proposal, no longer supports it, or agrees with a decision that has
//! passed. This is the inverse of `entry`: it turns nodeIDs and accounts into the names of manifests.

use althing_crds::v1alpha1::{
    Agreed, AgreedExtension, AgreedLink, AgreedMember, AgreedPermission, AgreedProposal, AgreedSeat, AgreedSetting,
    MemberRole,
};
use althing_governance::{Change, ChangeRequest, Governance, PassedProposal, Proposal, Role, Subject};
use althing_types::permissions::Permission;

use super::declared::{Progress, declared};
use super::entry::{entries, entries_of_proposal};
use super::{Decision, Directory, Entry, Names, replacement};
use crate::permissions::name_of;

/// Returns `agreed` with `proposal` declared. Earlier lists that are decided, or that it replaces, are removed.
pub fn with_proposal(agreed: &Agreed, proposal: &Proposal, state: &Governance, names: Names<'_>) -> Agreed {
    let mut agreed = settle(agreed, state, names, |other| competes(other, proposal));
    forget_old_seat(&mut agreed, Decision::claimed_by(proposal).as_ref());
    if let [change] = proposal.changes()
        && proposal.title().is_empty()
        && set_entry(&mut agreed, change, names)
    {
        return agreed;
    }
    let mut list = AgreedProposal {
        title: Some(proposal.title().to_owned()).filter(|title| !title.is_empty()),
        ..AgreedProposal::default()
    };
    for change in proposal.changes() {
        match Written::of(change, names) {
            Some(Written::Member(member)) => list.members.push(member),
            Some(Written::Seat(seat)) => list.committee.push(seat),
            Some(Written::Permission(permission)) => list.permissions.push(permission),
            Some(Written::Setting(_) | Written::Extension(_) | Written::Link(_)) | None => {
                list.other_changes.push(change.to_string())
            }
        }
    }
    list.members.sort_by(|one, other| one.node.cmp(&other.node));
    agreed.proposals.push(list);
    agreed
}

/// Returns `agreed` without the lists that have the title or the subjects of `proposal`, without a single entry that
/// declares it, and without decided lists.
pub fn without_proposal(agreed: &Agreed, proposal: &Proposal, state: &Governance, names: Names<'_>) -> Agreed {
    let mut agreed = settle(agreed, state, names, |other| competes(other, proposal));
    let (known, _) = entries(Some(&agreed), names.nodes, names.accounts);
    let is_declared = declared(&known, state).iter().any(|vote| {
        vote.entries.iter().all(|entry| entry.list.is_none()) && vote.proposal(state).is_ok_and(|it| it == *proposal)
    });
    if is_declared {
        match Written::of(&proposal.changes()[0], names) {
            Some(Written::Member(old)) => agreed.members.retain(|it| it.node != old.node),
            Some(Written::Seat(old)) => agreed.committee.retain(|it| it.agency != old.agency),
            Some(Written::Permission(old)) => agreed.permissions.retain(|it| it.permission != old.permission),
            Some(Written::Setting(old)) => agreed.system_config.retain(|it| it.key != old.key),
            Some(Written::Extension(old)) => agreed.extensions.retain(|it| it.name != old.name),
            Some(Written::Link(old)) => agreed.links.retain(|it| it.chain_id != old.chain_id),
            None => {}
        }
    }
    agreed
}

/// Returns whether a seat cannot support both proposals, because they have the same subjects or the same title.
pub(super) fn competes(one: &Proposal, other: &Proposal) -> bool {
    one.subjects().eq(other.subjects()) || (!one.title().is_empty() && one.title() == other.title())
}

/// Returns `agreed` with the chain's present values for everything that a passed `decision` is about.
pub fn with_passed(agreed: &Agreed, decision: &Decision, state: &Governance, directory: Directory<'_>) -> Agreed {
    let mut agreed = settle(agreed, state, directory.names, |_| false);
    forget_old_seat(&mut agreed, Some(decision));
    for change in last_changes(decision, state, directory) {
        set_entry(&mut agreed, &change, directory.names);
    }
    agreed
}

/// Removes the entry for the seat of an agency whose key `decision` replaces. Its number counts the old account's changes.
fn forget_old_seat(agreed: &mut Agreed, decision: Option<&Decision>) {
    if let Some(Decision::ReplaceKey(agency)) = decision {
        agreed.committee.retain(|seat| seat.agency != agency.as_str());
    }
}

/// Returns whether the manifests have yet to take in a passed `decision`. `entries` are those of `spec.agreed`.
pub fn lags_behind(entries: &[Entry], decision: &Decision, state: &Governance, directory: Directory<'_>) -> bool {
    if !directory.names.accounts.contains_key(decision.agency()) {
        let mut members = state.members().keys();
        return matches!(decision, Decision::Admit(..)) && members.any(|node| directory.owners.of_node(node).is_none());
    }
    if matches!(decision, Decision::ReplaceKey(_)) && replacement::is_unconfirmed(state, directory, decision.agency()) {
        return true;
    }
    let votes = declared(entries, state);
    // Most decisions change permissions, so an outdated one is attributed only to the latest decision.
    let is_latest = state
        .passed_proposals()
        .last()
        .is_none_or(|it| it.title == decision.to_string());
    let mut changes = last_changes(decision, state, directory);
    changes.retain(|change| is_latest || !matches!(change.request, ChangeRequest::Permission(..)));
    changes.iter().any(|change| {
        let subject = change.request.subject();
        let is_about_it = |entry: &&Entry| entry.request.subject() == subject;
        let mut about = votes
            .iter()
            .filter(|vote| vote.entries.iter().any(is_about_it))
            .peekable();
        // Without an entry, the genesis would still declare a founder's node a sealer.
        let is_unrecorded = about.peek().is_none() && matches!(change.request, ChangeRequest::Role(_, Role::Free));
        is_unrecorded
            || about.any(|vote| vote.entries.len() == 1 && matches!(vote.progress(state), Progress::Outdated(_)))
    })
}

/// Returns the latest passed decision that is about `subject`, and that the manifests have yet to take in.
pub(super) fn missed_decision<'a>(
    entries: &[Entry],
    subject: &Subject,
    state: &'a Governance,
    directory: Directory<'_>,
) -> Option<&'a PassedProposal> {
    state.passed_proposals().rev().find(|passed| {
        passed.title.parse().is_ok_and(|decision| {
            let changes = last_changes(&decision, state, directory);
            changes.iter().any(|it| it.request.subject() == *subject)
                && lags_behind(entries, &decision, state, directory)
        })
    })
}

/// Returns the last change of each node of the decision's agency, of its seat and of the permissions, where there was one.
fn last_changes(decision: &Decision, state: &Governance, directory: Directory<'_>) -> Vec<Change> {
    let agency = decision.agency();
    let nodes = directory.owners.nodes_of(agency.as_str()).map(Subject::Node);
    let seat = directory.names.accounts.get(agency).copied().map(Subject::Seat);
    let subjects = nodes.chain(seat).chain(Permission::ALL.map(Subject::Permission));
    let last = subjects.filter_map(|subject| {
        Some(Change {
            request: ChangeRequest::of(&subject, &state.target_value(&subject))?,
            number: Some(state.next_number(&subject) - 1).filter(|number| *number > 0)?,
            force: false,
        })
    });
    last.collect()
}

/// Removes the lists that can no longer pass, and those that `is_dropped` selects. What has passed of them becomes single
/// entries, so the manifest keeps describing the chain without growing.
fn settle(agreed: &Agreed, state: &Governance, names: Names<'_>, is_dropped: impl Fn(&Proposal) -> bool) -> Agreed {
    let mut settled = Agreed {
        proposals: vec![],
        ..agreed.clone()
    };
    for (index, list) in agreed.proposals.iter().enumerate() {
        let Ok(listed) = entries_of_proposal(index, list, names.nodes, names.accounts) else {
            settled.proposals.push(list.clone());
            continue;
        };
        let changes: Vec<_> = listed.iter().map(Entry::change).collect();
        let is_used = |change: &Change| change.number < state.next_number(&change.request.subject());
        let proposal = Proposal::new(list.title.clone().unwrap_or_default(), changes.clone());
        if !changes.iter().any(is_used) && !proposal.is_ok_and(|proposal| is_dropped(&proposal)) {
            settled.proposals.push(list.clone());
        }
        for change in changes.iter().filter(|change| is_used(change)) {
            let has_passed = state.is_in_force(&change.request) || state.has_lapsed(change);
            let (known, _) = entries(Some(&settled), names.nodes, names.accounts);
            let is_later = |entry: &Entry| {
                entry.list.is_none()
                    && entry.request.subject() == change.request.subject()
                    && entry.number > change.number
            };
            if has_passed && !known.iter().any(is_later) {
                set_entry(&mut settled, change, names);
            }
        }
    }
    settled
}

/// A change as an entry of one of the lists in `spec.agreed`.
enum Written {
    Member(AgreedMember),
    Seat(AgreedSeat),
    Permission(AgreedPermission),
    Setting(AgreedSetting),
    Extension(AgreedExtension),
    Link(AgreedLink),
}

impl Written {
    /// Returns `None` if no list takes this kind of change, or if no manifest names its node or agency.
    fn of(change: &Change, names: Names<'_>) -> Option<Self> {
        let number = i64::try_from(change.number).ok()?;
        Some(match &change.request {
            ChangeRequest::Role(node, role) => Self::Member(AgreedMember {
                node: names.node_name(node)?.to_string(),
                role: match role {
                    Role::Sealer => MemberRole::Sealer,
                    Role::Observer => MemberRole::Observer,
                    Role::Free => MemberRole::Free,
                },
                change: number,
                force: change.force,
            }),
            ChangeRequest::Weight(account, weight) => Self::Seat(AgreedSeat {
                agency: names.agency_name(account)?.to_string(),
                weight: i32::try_from(*weight).ok()?,
                change: number,
            }),
            ChangeRequest::Permission(permission, grantees) => {
                let mut allow: Vec<_> = grantees.entries().iter().map(|it| names.manifest_entry(it)).collect();
                allow.sort();
                Self::Permission(AgreedPermission {
                    permission: name_of(*permission),
                    allow,
                    change: number,
                })
            }
            ChangeRequest::Config(key, value) => Self::Setting(AgreedSetting {
                key: key.clone(),
                value: value.clone(),
                change: number,
            }),
            ChangeRequest::Extension(setting) => Self::Extension(AgreedExtension {
                name: setting.name.to_string(),
                version: i32::try_from(setting.version).ok()?,
                address: setting.address.to_string(),
                change: number,
            }),
            ChangeRequest::Link(setting) => Self::Link(AgreedLink {
                chain_id: i64::try_from(setting.peer.chain_id).ok()?,
                offer: setting.peer.to_string(),
                trust_days: i32::try_from(setting.trust_days).ok()?,
                generation: i32::try_from(setting.generation).ok()?,
                change: number,
            }),
            _ => return None,
        })
    }
}

/// Writes `change` as a single entry, which replaces the one for the same subject. Returns false if it has no such form.
fn set_entry(agreed: &mut Agreed, change: &Change, names: Names<'_>) -> bool {
    match Written::of(change, names) {
        Some(Written::Member(new)) => replace(&mut agreed.members, new, |one, other| one.node == other.node),
        Some(Written::Seat(new)) => replace(&mut agreed.committee, new, |one, other| one.agency == other.agency),
        Some(Written::Permission(new)) => replace(&mut agreed.permissions, new, |one, other| {
            one.permission == other.permission
        }),
        Some(Written::Setting(new)) => replace(&mut agreed.system_config, new, |one, other| one.key == other.key),
        Some(Written::Extension(new)) => replace(&mut agreed.extensions, new, |one, other| one.name == other.name),
        Some(Written::Link(new)) => replace(&mut agreed.links, new, |one, other| one.chain_id == other.chain_id),
        None => return false,
    }
    true
}

fn replace<T>(list: &mut Vec<T>, new: T, is_same: impl Fn(&T, &T) -> bool) {
    match list.iter_mut().find(|old| is_same(old, &new)) {
        Some(old) => *old = new,
        None => list.push(new),
    }
}
