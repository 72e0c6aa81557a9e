//! Maps the keys on a chain to the agencies that own them.

use std::collections::BTreeMap;

use althing_bridge_types::KnownOwners;
use althing_types::{Address, NodeId};

use crate::name::{AgencyName, NodeName};
use crate::pki::claimed_keys::ClaimedKeys;

/// The name of an agency, or `None` for an owner that this namespace does not know.
pub(super) type Owner = Option<String>;

/// The agencies to which nodeIDs and governance accounts belong, according to a namespace's manifests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owners {
    pub(super) nodes: BTreeMap<NodeId, Owner>,
    pub(super) accounts: BTreeMap<Address, Owner>,
    /// The accounts of each agency's replaced governance keys.
    pub(super) former: BTreeMap<AgencyName, Vec<Address>>,
    /// The unverified accounts that are announced as each agency's next one. They have no known owner.
    pub(super) announced: BTreeMap<AgencyName, Vec<Address>>,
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
            ..Self::default()
        }
    }

    /// Adds the accounts of an agency's `former` governance keys, and the signing requests and certificates that have
    /// `announced` a new one.
    #[must_use]
    pub fn with_keys(mut self, agency: &AgencyName, former: &[Address], announced: &[String]) -> Self {
        for account in former {
            self.accounts
                .entry(*account)
                .or_insert_with(|| Some(agency.to_string()));
            let known = self.former.entry(agency.clone()).or_default();
            known.extend((!known.contains(account)).then_some(*account));
        }
        for keys in announced.iter().filter_map(|pem| ClaimedKeys::read(pem)) {
            self.announced.entry(agency.clone()).or_default().push(keys.account);
        }
        self
    }

    /// Returns the accounts of an agency's replaced governance keys, from the oldest to the newest.
    pub fn former_accounts(&self, agency: &AgencyName) -> &[Address] {
        self.former.get(agency).map_or(&[], Vec::as_slice)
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

    /// Returns the nodes that are known to belong to `agency`.
    pub fn nodes_of<'a>(&'a self, agency: &'a str) -> impl Iterator<Item = NodeId> + 'a {
        let owned = self
            .nodes
            .iter()
            .filter(move |(_, owner)| owner.as_deref() == Some(agency));
        owned.map(|(id, _)| *id)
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
