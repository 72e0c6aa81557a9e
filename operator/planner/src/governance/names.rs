//! Translates the nodeIDs and accounts used on a chain into the names that a namespace's manifests give them. All text
//! that voters see about a governance change gets its names here.
//!
//! A key is *verified* if a manifest in the namespace names it. Neither the chain nor gossip adds a manifest, and the
//! commands that add a partner's Agency require its verification phrase (ADR 0089). A certificate verifies nothing,
//! because the registrar can issue one for a key of its own under any name.

use std::collections::BTreeMap;
use std::fmt;

use althing_crds::v1alpha1::PermissionStatus;
use althing_governance::{AccessRule, ChangeRequest, Governance, GovernanceRefusal, Proposal, Role, Subject, Value};
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, NodeId};
use serde::{Serialize, Serializer};

use super::entry::Entry;
use super::owners::Owners;
use crate::health::status::abridge_list;
use crate::name::{AgencyName, NodeName};

/// The maximum number of a permission's entries that a message lists. Longer lists are shown as a count.
const ENTRIES_SHOWN: usize = 8;

/// Lookup tables for showing nodeIDs and accounts by the names of a namespace's Nodes and Agencies.
#[derive(Clone, Copy, Debug)]
pub struct Names<'a> {
    pub nodes: &'a BTreeMap<NodeName, NodeId>,
    /// The governance account of each Agency.
    pub accounts: &'a BTreeMap<AgencyName, Address>,
}

/// A key that a governance change would give a right to, and that no manifest in the namespace names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnverifiedKey {
    /// A node that would become a sealer, or an observer, which reads all data of the group.
    Node(NodeId),
    /// An account that would get a committee seat, or more weight.
    Seat(Address),
    /// A new entry of a permission.
    Grantee(Permission, Grantee),
    /// An account that would get a right that manifests cannot declare, such as the operator role.
    Account(Address),
    /// An account that this rule would make a manager of a contract or a writer of a table.
    Access(Address, AccessRule),
}

impl fmt::Display for UnverifiedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(id) => write!(f, "node {id}"),
            Self::Seat(account) | Self::Account(account) | Self::Access(account, _) => write!(f, "account {account}"),
            Self::Grantee(_, grantee) => write!(f, "{grantee}"),
        }
    }
}

impl Serialize for UnverifiedKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'a> Names<'a> {
    /// Returns the name of the Node with this nodeID, or `None` if no manifest names it.
    pub fn node_name(&self, id: &NodeId) -> Option<&'a NodeName> {
        self.nodes
            .iter()
            .find_map(|(name, known)| (known == id).then_some(name))
    }

    /// Returns a node's name for display, or the first digits of its nodeID if no manifest names it.
    pub fn node_label(&self, id: &NodeId) -> String {
        self.node_name(id).map_or_else(|| id.short(), ToString::to_string)
    }

    /// Returns [`Self::node_label`], followed by the node's agency if that is known.
    pub fn node_with_agency(&self, id: &NodeId, owners: &Owners) -> String {
        match owners.of_node(id) {
            Some(agency) => format!("{} of {agency}", self.node_label(id)),
            None => self.node_label(id),
        }
    }

    /// Names the sealers that a group is waiting for, each with its agency. Returns `None` if there are none.
    pub fn silent_note(&self, silent: &[NodeId], owners: &Owners) -> Option<String> {
        let mut names: Vec<_> = silent.iter().map(|id| self.node_with_agency(id, owners)).collect();
        names.sort();
        (!names.is_empty()).then(|| format!("silent sealers: {}", names.join(", ")))
    }

    /// Returns the name of the Agency with this governance account, or `None` if no manifest names it.
    pub fn agency_name(&self, account: &Address) -> Option<&'a AgencyName> {
        self.accounts
            .iter()
            .find_map(|(name, known)| (known == account).then_some(name))
    }

    /// Returns a display name for the subject of a vote. Nodes and agencies are shown by name if known, and otherwise
    /// by nodeID or account. Settings are shown by key.
    pub fn subject(&self, subject: &Subject) -> String {
        match subject {
            Subject::Node(id) => self.node_name(id).map_or_else(|| id.to_string(), ToString::to_string),
            Subject::Seat(account) => self.agency(account),
            Subject::Threshold => "threshold".to_owned(),
            Subject::Config(key) => key.clone(),
            Subject::Extension(name) => format!("extension {name}"),
            Subject::Link(chain_id) => format!("link to chain {chain_id}"),
            Subject::Operator(account) => format!("operator {}", self.agency(account)),
            Subject::Account(account) => format!("frozen {}", self.agency(account)),
            Subject::Permission(permission) => format!("permission {permission}"),
            Subject::Access(AccessRule::Frozen { contract }) => format!("frozen contract {contract}"),
            Subject::Access(AccessRule::Manager { contract, account }) => {
                format!("manager {} of contract {contract}", self.agency(account))
            }
            Subject::Access(AccessRule::Writer { table, account }) => {
                format!("writer {} of table {table}", self.agency(account))
            }
        }
    }

    /// Returns the name of the Agency that owns `account`, or the address itself if none is known.
    pub fn agency(&self, account: &Address) -> String {
        self.agency_name(account)
            .map_or_else(|| account.to_string(), ToString::to_string)
    }

    /// Returns a permission's entry as a manifest writes it, such as `agency/bank-c`.
    pub fn manifest_entry(&self, grantee: &Grantee) -> String {
        match (grantee, self.agency_of(grantee)) {
            (Grantee::Agency(_) | Grantee::Administrator(_), Some(agency)) => format!("agency/{agency}"),
            (Grantee::Certificate { name, .. }, Some(agency)) => format!("certificate/{agency}/{name}"),
            _ => grantee.to_string(),
        }
    }

    /// Describes a permission's entry for voters. Unlike [`Self::manifest_entry`], it also names the agency whose
    /// governance account is listed as a plain account.
    pub fn grantee(&self, grantee: &Grantee) -> String {
        match (grantee, self.agency_of(grantee)) {
            (Grantee::Account(_) | Grantee::Factory(_), Some(agency)) => format!("{grantee} ({agency})"),
            _ => self.manifest_entry(grantee),
        }
    }

    fn agency_of(&self, grantee: &Grantee) -> Option<&'a AgencyName> {
        self.agency_name(account_of(grantee)?)
    }

    /// Lists all entries of a permission, separated by commas. An empty list is `nobody`.
    pub fn grantees(&self, grantees: &Grantees) -> String {
        let mut entries: Vec<_> = grantees.entries().iter().map(|entry| self.grantee(entry)).collect();
        entries.sort();
        if entries.is_empty() {
            grantees.to_string()
        } else {
            entries.join(",")
        }
    }

    /// Returns a chain's current read, send and deploy permissions for the Group's status, with known agencies shown by
    /// name. The list is empty if no permission was ever set.
    pub fn permissions(&self, governance: &Governance) -> Vec<PermissionStatus> {
        let status = |permission| {
            let entries = governance.permissions().get(permission).entries().iter();
            let mut allow: Vec<_> = entries.map(|grantee| self.manifest_entry(grantee)).collect();
            allow.sort();
            let last = governance.next_number(&Subject::Permission(permission)) - 1;
            PermissionStatus {
                permission: crate::permissions::name_of(permission),
                allow,
                change: i64::try_from(last).unwrap_or(i64::MAX),
            }
        };
        let all = Permission::ALL.map(status);
        let is_stated = governance.permissions().stated().next().is_some() || all.iter().any(|it| it.change > 0);
        if is_stated { all.into() } else { vec![] }
    }

    /// Formats a governance value in the spelling of manifests. A long permission list is shown as a count.
    pub fn value(&self, value: &Value) -> String {
        match value {
            Value::Role(role) => role_text(*role).to_owned(),
            Value::Number(number) => number.to_string(),
            Value::Text(text) => text.clone(),
            Value::Flag(true) => "Yes".to_owned(),
            Value::Flag(false) => "No".to_owned(),
            Value::Extension(Some(setting)) if setting.is_on() => {
                format!("version {} at {}", setting.version, setting.address)
            }
            Value::Extension(_) => "off".to_owned(),
            Value::Link(Some(setting)) if setting.is_open() => {
                format!(
                    "open, trusted for {} days, generation {}",
                    setting.trust_days, setting.generation
                )
            }
            Value::Link(_) => "closed".to_owned(),
            Value::Grantees(grantees) => match grantees.entries().len() {
                0..=ENTRIES_SHOWN => self.grantees(grantees),
                count => format!("{count} entries"),
            },
        }
    }

    /// Describes a requested change in a sentence, such as "node-1 is to be Sealer".
    pub fn request(&self, request: &ChangeRequest) -> String {
        let subject = self.subject(&request.subject());
        match request {
            ChangeRequest::Weight(_, 0) => format!("{subject} is to lose its seat"),
            ChangeRequest::Weight(_, weight) => format!("{subject} is to have a seat of weight {weight}"),
            ChangeRequest::Access(AccessRule::Frozen { contract }, true) => {
                format!("contract {contract} is to be frozen")
            }
            ChangeRequest::Access(AccessRule::Frozen { contract }, false) => {
                format!("contract {contract} is to be unfrozen")
            }
            ChangeRequest::Frozen(account, true) => format!("the account of {} is to be frozen", self.agency(account)),
            ChangeRequest::Frozen(account, false) => {
                format!("the account of {} is to be unfrozen", self.agency(account))
            }
            ChangeRequest::Access(_, true) => format!("{subject} is to be added"),
            ChangeRequest::Access(_, false) => format!("{subject} is to be removed"),
            _ => format!("{subject} is to be {}", self.value(&request.to())),
        }
    }

    /// Describes a proposal by its title, or else by its changes. The title is not checked.
    pub fn proposal(&self, proposal: &Proposal) -> String {
        if !proposal.title().is_empty() {
            return proposal.title().to_owned();
        }
        let changes: Vec<_> = proposal.requests().map(|request| self.request(request)).collect();
        abridge_list(changes.iter()).join("; ")
    }

    /// Names what a proposal would change, without the new values.
    pub fn subjects(&self, proposal: &Proposal) -> String {
        let subjects: Vec<_> = proposal.subjects().map(|subject| self.subject(&subject)).collect();
        abridge_list(subjects.iter()).join(", ")
    }

    /// Describes why the chain refuses `proposal`, with the name of the refused change if there are several.
    pub fn refusal(&self, proposal: &Proposal, refusal: &GovernanceRefusal) -> String {
        match refusal {
            GovernanceRefusal::InChange { index, refusal } if let Some(change) = proposal.changes().get(*index) => {
                format!("{}: {refusal}", self.subject(&change.request.subject()))
            }
            refusal => refusal.to_string(),
        }
    }

    /// Returns the keys to which `request` would give a right that they lack in `state`, and that no manifest names.
    /// Taking a right away needs no verification.
    ///
    /// `entries` are those of the Group's `spec.agreed`. One names an account only until its number is used, and only
    /// for the right that it declares, because adopting a proposal copies every account of a permission from the chain. A committee seat
    /// always needs an Agency.
    pub fn unverified(&self, state: &Governance, request: &ChangeRequest, entries: &[Entry]) -> Vec<UnverifiedKey> {
        let is_named = |account: &Address| {
            let declares = |change: &ChangeRequest| {
                change == request || (change.subject() == request.subject() && lists(change, account))
            };
            let mut open = entries
                .iter()
                .filter(|it| it.number >= state.next_number(&it.request.subject()));
            self.agency_name(account).is_some() || open.any(|it| declares(&it.request))
        };
        let key = match request {
            ChangeRequest::Role(node, to) => {
                // Compare with the role that was last decided, because cancelling a pending removal is also a gain.
                let is_demotion = state.target_value(&request.subject()) == Value::Role(Role::Sealer);
                let gains = *to != Role::Free && !is_demotion;
                (gains && self.node_name(node).is_none()).then_some(UnverifiedKey::Node(*node))
            }
            ChangeRequest::Weight(account, weight) => {
                let gains = *weight > state.seats().get(account).copied().unwrap_or_default();
                (gains && self.agency_name(account).is_none()).then_some(UnverifiedKey::Seat(*account))
            }
            ChangeRequest::Permission(permission, grantees) => {
                let added = grantees
                    .entries()
                    .difference(state.permissions().get(*permission).entries());
                let unnamed = added.filter(|entry| account_of(entry).is_some_and(|account| !is_named(account)));
                return unnamed
                    .map(|entry| UnverifiedKey::Grantee(*permission, entry.clone()))
                    .collect();
            }
            ChangeRequest::Operator(account, is_granted) => {
                (*is_granted && !is_named(account)).then_some(UnverifiedKey::Account(*account))
            }
            ChangeRequest::Access(
                rule @ (AccessRule::Manager { account, .. } | AccessRule::Writer { account, .. }),
                is_set,
            ) => (*is_set && !is_named(account)).then(|| UnverifiedKey::Access(*account, rule.clone())),
            // Unfreezing only restores the rights that an account had.
            ChangeRequest::Frozen(..)
            | ChangeRequest::Access(AccessRule::Frozen { .. }, _)
            | ChangeRequest::Threshold(_)
            | ChangeRequest::Extension(_)
            | ChangeRequest::Link(_)
            | ChangeRequest::Config(..) => None,
        };
        key.into_iter().collect()
    }
}

/// Returns the account that identifies a permission's entry, or `None` for `everybody`.
pub const fn account_of(grantee: &Grantee) -> Option<&Address> {
    match grantee {
        Grantee::Everybody => None,
        Grantee::Agency(account)
        | Grantee::Certificate { agency: account, .. }
        | Grantee::Account(account)
        | Grantee::Administrator(account)
        | Grantee::Factory(account) => Some(account),
    }
}

/// Returns whether `change` sets a permission that has an entry for `account`.
fn lists(change: &ChangeRequest, account: &Address) -> bool {
    let ChangeRequest::Permission(_, grantees) = change else {
        return false;
    };
    grantees
        .entries()
        .iter()
        .any(|entry| account_of(entry) == Some(account))
}

/// Returns a node's role as manifests spell it.
pub const fn role_text(role: Role) -> &'static str {
    match role {
        Role::Sealer => "Sealer",
        Role::Observer => "Observer",
        Role::Free => "Free",
    }
}
