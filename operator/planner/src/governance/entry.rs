//! Converts the entries of a Group's `spec.agreed` into change requests for the chain, resolving the names of Nodes and
//! Agencies to nodeIDs and accounts.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Agreed, AgreedSeat, MemberRole, SignedRequests};
use althing_governance::{Ballot, ChangeRequest, Governance, Role};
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
}

impl Entry {
    /// Returns the manifest path of the entry that declares the role of `node`.
    pub(crate) fn of_member(node: &str) -> String {
        format!("spec.agreed.members[{node}]")
    }

    /// Returns the manifest path of the entry that declares the committee seat of `agency`.
    pub(crate) fn of_seat(agency: &str) -> String {
        format!("spec.agreed.committee[{agency}]")
    }

    /// Returns the change number to vote under. This is the declared number, unless the change was approved and expired
    /// before it was applied. It is then the next number, so that the change is voted on again (ADR 0021).
    pub fn number_on(&self, state: &Governance) -> u64 {
        let ballot = Ballot {
            request: self.request.clone(),
            number: self.number,
            force: self.force,
        };
        if state.has_lapsed(&ballot) {
            state.next_number(&self.request.subject())
        } else {
            self.number
        }
    }

    /// Returns whether a person must cast the vote, which is the case for forced changes and changes of the committee
    /// (spec/governance.md 1).
    pub const fn needs_manual_approval(&self) -> bool {
        self.force || matches!(self.request, ChangeRequest::Weight(..) | ChangeRequest::Threshold(_))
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
}

/// Converts `spec.agreed` into change requests. Returns the entries that could be resolved, and an error for each that
/// could not, for example because a nodeID is not yet known.
pub fn entries(
    agreed: Option<&Agreed>,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> (Vec<Entry>, Vec<Unresolved>) {
    let Some(agreed) = agreed else {
        return (vec![], vec![]);
    };
    let members = agreed.members.iter().map(|member| {
        let field = Entry::of_member(&member.node);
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
    });
    let seats = agreed.committee.iter().map(|seat| {
        let field = Entry::of_seat(&seat.agency);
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
    });
    let settings = agreed.system_config.iter().map(|setting| {
        let field = format!("spec.agreed.systemConfig[{}]", setting.key);
        let request = ChangeRequest::Config(setting.key.clone(), setting.value.clone());
        entry(field, request, setting.change, false)
    });
    let permissions = agreed.permissions.iter().map(|declared| {
        let permission = of_name(declared.permission);
        let field = format!("spec.agreed.permissions[{:?}]", declared.permission);
        let grantees = resolve(permission, &declared.allow, accounts).map_err(|error| Unresolved::Grantee {
            field: field.clone(),
            error,
        })?;
        entry(
            field,
            ChangeRequest::Permission(permission, grantees),
            declared.change,
            false,
        )
    });
    let mut resolved = vec![];
    let mut unresolved = vec![];
    for entry in members.chain(seats).chain(settings).chain(permissions) {
        match entry {
            Ok(entry) => resolved.push(entry),
            Err(why) => unresolved.push(why),
        }
    }
    (resolved, unresolved)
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
    })
}
