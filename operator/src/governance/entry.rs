//! The entries of `spec.agreed`, as wishes a chain knows.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Agreed, AgreedSeat, MemberRole, SignedWishes};
use althing_governance::{Ballot, ChangeRequest, Governance, Role};
use althing_types::{Address, NodeId};

use crate::name::{AgencyName, NodeName};
use crate::permissions::{AGREED_FIELD, of_name, resolve};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The entry's path in the manifest.
    pub field: String,
    pub request: ChangeRequest,
    /// The number of the change.
    pub number: u64,
    /// Whether without proofs of life.
    pub force: bool,
}

impl Entry {
    /// The manifest path of a Node's entry.
    pub(crate) fn of_member(node: &str) -> String {
        format!("spec.agreed.members[{node}]")
    }

    /// The manifest path of a seat's entry.
    pub(crate) fn of_seat(agency: &str) -> String {
        format!("spec.agreed.committee[{agency}]")
    }

    /// The number under which it is voted for: its own; the next one where its change lapsed, so that what is still declared is not
    /// lost (ADR 0021).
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

    /// True for forced changes and changes of the committee (spec/governance.md 1).
    pub const fn needs_manual_approval(&self) -> bool {
        self.force || matches!(self.request, ChangeRequest::Weight(..) | ChangeRequest::Threshold(_))
    }
}

/// The entries that can be understood now, and of the others what they lack, in words.
pub fn entries(
    agreed: Option<&Agreed>,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> (Vec<Entry>, Vec<String>) {
    let Some(agreed) = agreed else {
        return (vec![], vec![]);
    };
    let members = agreed.members.iter().map(|member| {
        let field = Entry::of_member(&member.node);
        let node = nodes
            .get(member.node.as_str())
            .ok_or_else(|| format!("{field}: the nodeID of Node {} is not known yet", member.node))?;
        let role = match member.role {
            MemberRole::Sealer => Role::Sealer,
            MemberRole::Observer => Role::Observer,
            MemberRole::Free => Role::Free,
        };
        entry(field, ChangeRequest::Role(*node, role), member.change, member.force)
    });
    let seats = agreed.committee.iter().map(|seat| {
        let field = Entry::of_seat(&seat.agency);
        let account = accounts.get(seat.agency.as_str()).ok_or_else(|| {
            format!(
                "{field}: the governance account of Agency {} is not known yet",
                seat.agency
            )
        })?;
        let weight = u32::try_from(seat.weight).map_err(|_| format!("{field}.weight: found {}", seat.weight))?;
        entry(field, ChangeRequest::Weight(*account, weight), seat.change, false)
    });
    let settings = agreed.system_config.iter().map(|setting| {
        let field = format!("spec.agreed.systemConfig[{}]", setting.key);
        let request = ChangeRequest::Config(setting.key.clone(), setting.value.clone());
        entry(field, request, setting.change, false)
    });
    let permissions = agreed.permissions.iter().map(|declared| {
        let permission = of_name(declared.permission);
        let field = format!("{AGREED_FIELD}[{permission}]");
        let grantees = resolve(permission, &declared.allow, accounts).map_err(|error| format!("{field}: {error}"))?;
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

/// Converts an agency's requests to entries, skipping those that name an unknown Node.
pub fn requested_entries(
    agency: &AgencyName,
    wishes: &SignedWishes,
    nodes: &BTreeMap<NodeName, NodeId>,
    accounts: &BTreeMap<AgencyName, Address>,
) -> Vec<Entry> {
    let seat = wishes.seat.map(|seat| AgreedSeat {
        agency: agency.to_string(),
        weight: seat.weight,
        change: seat.change,
    });
    let agreed = Agreed {
        members: wishes.members.clone(),
        committee: seat.into_iter().collect(),
        ..Agreed::default()
    };
    entries(Some(&agreed), nodes, accounts).0
}

fn entry(field: String, request: ChangeRequest, change: i64, force: bool) -> Result<Entry, String> {
    let number = u64::try_from(change).ok().filter(|number| *number > 0);
    let number = number.ok_or_else(|| format!("{field}.change: found {change}; accepted: 1 or more"))?;
    Ok(Entry {
        field,
        request,
        number,
        force,
    })
}
