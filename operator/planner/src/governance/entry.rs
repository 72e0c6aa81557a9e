//! Converts the entries of a Group's `spec.agreed` into change requests for the chain, resolving the names of Nodes and
//! Agencies to nodeIDs and accounts.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{
    Agreed, AgreedExtension, AgreedLink, AgreedMember, AgreedPermission, AgreedProposal, AgreedSeat, MemberRole,
    SignedRequests,
};
use althing_governance::{Change, ChangeRequest, ChangeSyntaxError, Governance, LinkError, LinkSetting, Role};
use althing_types::{Address, NodeId};

use crate::name::{AgencyName, NodeName};
use crate::permissions::{EntryError, of_name, resolve};

/// A governance change declared in a Group's `spec.agreed`, with names resolved to nodeIDs and accounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The entry's path in the manifest.
    pub field: String,
    pub request: ChangeRequest,
    /// The declared change number. The chain counts the changes of each subject, and accepts votes only for the next
    /// number.
    pub number: u64,
    /// Whether the governance change is to be applied without waiting for nodes to attest on the chain that they are
    /// running and in sync.
    pub force: bool,
    /// The list in `spec.agreed.proposals` that has the entry, or `None` if the entry is a vote of its own.
    pub list: Option<EntryList>,
}

/// The identity of a list in `spec.agreed.proposals`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryList {
    /// The list's position in the manifest.
    pub index: usize,
    /// The list's path in the manifest.
    pub field: String,
    /// The list's title, or an empty text.
    pub title: String,
}

impl Entry {
    /// Returns the entry as a change with its declared number.
    pub fn change(&self) -> Change {
        Change {
            request: self.request.clone(),
            number: self.number,
            force: self.force,
        }
    }

    /// Returns the change number to vote under. This is the declared number, unless the change was approved and expired
    /// before it was applied. It is then the next number, so that the change is voted on again (ADR 0012).
    pub fn number_on(&self, state: &Governance) -> u64 {
        if state.has_lapsed(&self.change()) {
            state.next_number(&self.request.subject())
        } else {
            self.number
        }
    }
}

/// Why an entry of `spec.agreed` cannot be turned into a change request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unresolved {
    #[error(
        "{field}: the nodeID of Node {node} is not known yet. Check that name; if it is right, its agency must first apply the Node"
    )]
    UnknownNode { field: String, node: String },
    #[error("{field}: the governance account of Agency {agency} is not known yet")]
    UnknownAccount { field: String, agency: String },
    #[error("{field}.weight: found {found}")]
    Weight { field: String, found: i32 },
    #[error("{field}: {error}")]
    Grantee { field: String, error: EntryError },
    #[error("{field}.change: found {found}; accepted: 1 or more")]
    ChangeNumber { field: String, found: i64 },
    #[error("{field}: {error}")]
    Syntax { field: String, error: ChangeSyntaxError },
    #[error("{field}: the proposal has no changes, or only those of deleted Nodes and Agencies; delete it")]
    Empty { field: String },
}

/// Converts `spec.agreed` into change requests. Returns the entries that could be resolved, and an error for each that
/// could not, for example because a nodeID is not yet known. The entries of a list are adjacent, and a list with an
/// error is left out as a whole.
pub fn entries(
    agreed: Option<&Agreed>,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> (Vec<Entry>, Vec<Unresolved>) {
    const PATH: &str = "spec.agreed";
    let Some(agreed) = agreed else {
        return (vec![], vec![]);
    };
    let members = agreed.members.iter().map(|it| member_entry(PATH, it, nodes));
    let seats = agreed.committee.iter().map(|it| seat_entry(PATH, it, accounts));
    let settings = agreed.system_config.iter().map(|setting| {
        let field = format!("{PATH}.systemConfig[{}]", setting.key);
        let request = ChangeRequest::Config(setting.key.clone(), setting.value.clone());
        entry(field, request, setting.change, false)
    });
    let permissions = agreed.permissions.iter().map(|it| permission_entry(PATH, it, accounts));
    let extensions = agreed.extensions.iter().map(|it| extension_entry(PATH, it));
    let singles = members
        .chain(seats)
        .chain(settings)
        .chain(permissions)
        .chain(extensions)
        .chain(agreed.links.iter().map(|it| link_entry(PATH, it)));
    let lists = agreed.proposals.iter().enumerate();
    let lists = lists.map(|(index, list)| entries_of_proposal(index, list, nodes, accounts));
    let mut resolved = vec![];
    let mut unresolved = vec![];
    for found in singles.map(|entry| Ok(vec![entry?])).chain(lists) {
        match found {
            Ok(entries) => resolved.extend(entries),
            Err(why) => unresolved.push(why),
        }
    }
    (resolved, unresolved)
}

/// Converts the list at `index` of `spec.agreed.proposals`. Fails with the first entry that cannot be resolved.
pub(super) fn entries_of_proposal(
    index: usize,
    proposal: &AgreedProposal,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> Result<Vec<Entry>, Unresolved> {
    let key = proposal.title.clone().unwrap_or_else(|| index.to_string());
    let path = format!("spec.agreed.proposals[{key}]");
    let members = proposal.members.iter().map(|it| member_entry(&path, it, nodes));
    let seats = proposal.committee.iter().map(|it| seat_entry(&path, it, accounts));
    let permissions = proposal.permissions.iter();
    let permissions = permissions.map(|it| permission_entry(&path, it, accounts));
    let others = proposal.other_changes.iter().enumerate().map(|(position, text)| {
        let field = format!("{path}.otherChanges[{position}]");
        match text.parse::<Change>() {
            Ok(change) => {
                let number = i64::try_from(change.number).unwrap_or_default();
                entry(field, change.request, number, change.force)
            }
            Err(error) => Err(Unresolved::Syntax { field, error }),
        }
    });
    let all = members.chain(seats).chain(permissions).chain(others);
    let mut entries = all.collect::<Result<Vec<_>, _>>()?;
    if entries.is_empty() {
        return Err(Unresolved::Empty { field: path });
    }
    for entry in &mut entries {
        entry.list = Some(EntryList {
            index,
            field: path.clone(),
            title: proposal.title.clone().unwrap_or_default(),
        });
    }
    Ok(entries)
}

fn member_entry(path: &str, member: &AgreedMember, nodes: &BTreeMap<NodeName, NodeId>) -> Result<Entry, Unresolved> {
    let field = format!("{path}.members[{}]", member.node);
    let node = nodes.get(member.node.as_str()).ok_or_else(|| Unresolved::UnknownNode {
        field: field.clone(),
        node: member.node.clone(),
    })?;
    let role = match member.role {
        MemberRole::Sealer => Role::Sealer,
        MemberRole::Observer => Role::Observer,
        MemberRole::Free => Role::Free,
    };
    entry(field, ChangeRequest::Role(*node, role), member.change, member.force)
}

fn seat_entry(path: &str, seat: &AgreedSeat, accounts: &BTreeMap<AgencyName, Address>) -> Result<Entry, Unresolved> {
    let field = format!("{path}.committee[{}]", seat.agency);
    let account = accounts
        .get(seat.agency.as_str())
        .ok_or_else(|| Unresolved::UnknownAccount {
            field: field.clone(),
            agency: seat.agency.clone(),
        })?;
    let weight = u32::try_from(seat.weight).map_err(|_| Unresolved::Weight {
        field: field.clone(),
        found: seat.weight,
    })?;
    entry(field, ChangeRequest::Weight(*account, weight), seat.change, false)
}

fn extension_entry(path: &str, declared: &AgreedExtension) -> Result<Entry, Unresolved> {
    let field = format!("{path}.extensions[{}]", declared.name);
    match crate::extensions::setting(&declared.name, declared.version, &declared.address) {
        Ok(setting) => entry(field, ChangeRequest::Extension(setting), declared.change, false),
        Err(error) => Err(Unresolved::Syntax {
            field,
            error: error.into(),
        }),
    }
}

fn link_entry(path: &str, declared: &AgreedLink) -> Result<Entry, Unresolved> {
    let field = format!("{path}.links[{}]", declared.chain_id);
    match link_setting(declared) {
        Ok(setting) => entry(field, ChangeRequest::Link(Box::new(setting)), declared.change, false),
        Err(error) => Err(Unresolved::Syntax {
            field,
            error: error.into(),
        }),
    }
}

fn link_setting(declared: &AgreedLink) -> Result<LinkSetting, LinkError> {
    let setting = LinkSetting {
        peer: declared.offer.parse()?,
        trust_days: u32::try_from(declared.trust_days).map_err(|_| LinkError::Range)?,
        generation: u32::try_from(declared.generation).map_err(|_| LinkError::Range)?,
    };
    let is_same_chain = u64::try_from(declared.chain_id) == Ok(setting.peer.chain_id);
    is_same_chain.then_some(setting).ok_or(LinkError::Peer)
}

fn permission_entry(
    path: &str,
    declared: &AgreedPermission,
    accounts: &BTreeMap<AgencyName, Address>,
) -> Result<Entry, Unresolved> {
    let permission = of_name(declared.permission);
    let field = format!("{path}.permissions[{:?}]", declared.permission);
    let grantees = resolve(permission, &declared.allow, accounts).map_err(|error| Unresolved::Grantee {
        field: field.clone(),
        error,
    })?;
    let request = ChangeRequest::Permission(permission, grantees);
    entry(field, request, declared.change, false)
}

/// Converts an agency's requests for node roles or a committee seat into governance changes, skipping those that name
/// an unknown Node.
pub fn requested_entries(
    agency: &AgencyName,
    requests: &SignedRequests,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> Vec<Entry> {
    let seat = requests.seat.map(|seat| AgreedSeat {
        agency: agency.to_string(),
        weight: seat.weight,
        change: seat.change,
    });
    let agreed = Agreed {
        members: requests.members.clone(),
        committee: seat.into_iter().collect(),
        ..Agreed::default()
    };
    entries(Some(&agreed), nodes, accounts).0
}

fn entry(field: String, request: ChangeRequest, change: i64, force: bool) -> Result<Entry, Unresolved> {
    let number = u64::try_from(change).ok().filter(|number| *number > 0);
    let number = number.ok_or_else(|| Unresolved::ChangeNumber {
        field: field.clone(),
        found: change,
    })?;
    Ok(Entry {
        field,
        request,
        number,
        force,
        list: None,
    })
}
