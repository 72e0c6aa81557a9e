//! Maps the keys on a chain to the agencies that own them.

use std::collections::BTreeMap;

use althing_bridge_types::KnownOwners;
use althing_types::{Address, NodeId};

use crate::name::{AgencyName, NodeName};

/// The name of an agency, or `None` for an owner that this namespace does not know.
pub(super) type Owner = Option<String>;

/// The agencies to which nodeIDs and governance accounts belong, according to a namespace's manifests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owners {
    pub(super) nodes: BTreeMap<NodeId, Owner>,
    pub(super) accounts: BTreeMap<Address, Owner>,
}

impl Owners {
    /// Creates the lookup from a namespace's nodeIDs and accounts. `agency_of` returns the agency of a Node, if it is
    /// known. A key that two agencies claim has no known owner.
    pub fn new<'a>(
        nodes: &BTreeMap<NodeName, NodeId>,
        accounts: &BTreeMap<AgencyName, Address>,
        agency_of: impl Fn(&NodeName) -> Option<&'a str>,
    ) -> Self {
        Self {
            nodes: undisputed(nodes.iter().filter_map(|(name, id)| Some((*id, agency_of(name)?)))),
            accounts: undisputed(accounts.iter().map(|(name, account)| (*account, name.as_str()))),
        }
    }

    /// Returns the nodes and accounts whose owner is known, for the configuration of a bridge's agent.
    pub fn known(&self) -> KnownOwners {
        fn known<K: Copy + Ord>(all: &BTreeMap<K, Owner>) -> BTreeMap<K, String> {
            all.iter()
                .filter_map(|(key, owner)| Some((*key, owner.clone()?)))
                .collect()
        }
        KnownOwners {
            nodes: known(&self.nodes),
            seats: known(&self.accounts),
        }
    }

    /// Returns the name of the agency that owns a node, if it is known.
    pub fn of_node(&self, id: &NodeId) -> Option<&str> {
        self.nodes.get(id)?.as_deref()
    }
}

/// Maps each key to the agency that claims it, or to `None` if several do.
pub(super) fn undisputed<'a, K: Ord>(claims: impl Iterator<Item = (K, &'a str)>) -> BTreeMap<K, Owner> {
    let mut owners = BTreeMap::new();
    for (key, agency) in claims {
        let owner = owners.entry(key).or_insert_with(|| Some(agency.to_owned()));
        owner.take_if(|first| first != agency);
    }
    owners
}
