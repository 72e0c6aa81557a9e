//! The desired state of the relayers of links between groups (docs/guides/links.md).
//!
//! A relayer is the command `link relay`, with one folder for its own group and one for the peer.

use std::collections::BTreeMap;

use althing_types::Address;
use althing_types::genesis::Cryptography;
use serde::Serialize;

use super::{Identity, UserSecret};
use crate::name::{AgencyName, GroupName, NodeName};

/// The names of a relayer's folders: for its own group, and for the peer.
pub const FOLDERS: [&str; 2] = ["own", "peer"];
/// The name of the file with the URLs of a group's nodes.
pub const URLS_FILE: &str = "urls";
/// The name of the file with a bearer token for all of those nodes.
pub const TOKEN_FILE: &str = "token";
/// The editions for which an agency's relayers have a key.
pub const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

/// Returns the name of the file with the key that signs in a group of this edition.
pub const fn key_file(edition: Cryptography) -> &'static str {
    match edition {
        Cryptography::Standard => "account.key",
        Cryptography::Sm => "sm-account.key",
    }
}

/// Returns the name of the file with a token for only the node at `position` in [`URLS_FILE`], counted from 0.
pub fn node_token_file(position: usize) -> String {
    format!("{TOKEN_FILE}.{}", position + 1)
}

/// The desired relayers, by their group and the chain id of its peer. A relayer that is not in the map is stopped.
pub type Relayers = BTreeMap<GroupName, BTreeMap<u64, Relayer>>;

/// A relayer that should run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Relayer {
    pub agency: AgencyName,
    /// The chain ids of the two groups, in the order of [`FOLDERS`].
    pub chain_ids: [u64; 2],
    /// Its accounts, in the order of [`EDITIONS`].
    pub accounts: [Address; 2],
    /// How it reaches the two groups, in the order of [`FOLDERS`].
    pub sides: [Access; 2],
}

/// The way in which a relayer reaches a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Access {
    /// Through these nodes of its agency, each with its URL. It authenticates with the agency's client certificate on
    /// Kubernetes, and with the nodes' admin tokens on one machine.
    Nodes(Vec<(NodeName, String)>),
    /// As a user's Secret says.
    Secret(UserSecret),
}

impl Relayer {
    /// Returns its arguments for `althing` or the kubectl plugin, if its [`FOLDERS`] are in `home`. It gives up on a group that it
    /// cannot use, so that the cause appears in its Group's status.
    pub fn arguments(&self, home: &str) -> Vec<String> {
        let command = ["link", "relay", "--give-up", "--chains"]
            .map(str::to_owned)
            .into_iter();
        let command = command.chain(self.chain_ids.map(|it| it.to_string()));
        command
            .chain(FOLDERS.map(|folder| format!("{home}/{folder}")))
            .collect()
    }

    /// Returns the identity of each of its keys, with the name of the key's file.
    pub fn keys(&self) -> [(Identity, &'static str); 2] {
        EDITIONS.map(|edition| (Identity::relayer(&self.agency, edition), key_file(edition)))
    }
}

/// Returns the content of [`URLS_FILE`] for `nodes`.
pub fn urls(nodes: &[(NodeName, String)]) -> String {
    nodes.iter().flat_map(|(_, url)| [url, "\n"]).collect()
}
