//! Translates the nodeIDs and accounts used on a chain into the names that a namespace's manifests give them.

use std::collections::BTreeMap;

use althing_governance::{ChangeId, Subject};
use althing_types::{Address, NodeId};

use crate::name::{AgencyName, NodeName};

/// The number of characters of a change id, including `0x`, shown in messages and tables.
const ID_LETTERS: usize = 14;

/// Lookup tables for showing nodeIDs and accounts by the names of a namespace's Nodes and Agencies.
#[derive(Clone, Copy, Debug)]
pub struct Names<'a> {
    pub nodes: &'a BTreeMap<NodeName, NodeId>,
    /// The governance account of each Agency.
    pub accounts: &'a BTreeMap<AgencyName, Address>,
}

impl Names<'_> {
    /// Returns a display name for the subject of a vote. Nodes and agencies are shown by name if known, and otherwise
    /// by nodeID or account. Settings are shown by key.
    pub fn subject(&self, subject: &Subject) -> String {
        match subject {
            Subject::Node(id) => {
                let known = self.nodes.iter().find(|(_, known)| *known == id);
                known.map_or_else(|| id.to_string(), |(name, _)| name.to_string())
            }
            Subject::Seat(account) => self.agency(account),
            Subject::Threshold => "threshold".to_owned(),
            Subject::Config(key) => key.clone(),
            Subject::Operator(account) => format!("operator {account}"),
            Subject::Account(account) => format!("frozen {account}"),
            Subject::Permission(permission) => format!("permission {permission}"),
        }
    }

    /// Returns the name of the Agency that owns `account`, or the address itself if none is known.
    pub fn agency(&self, account: &Address) -> String {
        let known = self.accounts.iter().find(|(_, known)| *known == account);
        known.map_or_else(|| account.to_string(), |(name, _)| name.to_string())
    }
}

/// Returns a change id abbreviated for display.
pub fn short(id: &ChangeId) -> String {
    id.to_string().chars().take(ID_LETTERS).collect()
}
