//! The agent's file. Secrets are in other files, which it names.

use std::collections::BTreeSet;
use std::path::PathBuf;

use alloy_primitives::{Address, U256};
use serde::{Deserialize, Serialize};

use crate::Sides;

/// The configuration of one agent, as JSON. Relative paths begin at the folder of this file.
///
/// A running agent follows changes of this file and of all that it names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The name of the Bridge, for messages and metrics.
    pub bridge: String,
    /// The name of the agent's own agency.
    pub agency: String,
    /// The agent's secp256k1 key, as PKCS #8 in PEM.
    pub key_file: PathBuf,
    pub chains: Sides<Chain>,
    /// The ERC-20 token on the foreign chain.
    pub token: Address,
    /// The first owners whom this agency trusts. Without it, they are those of `settings`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founding: Option<Founding>,
    /// The settings that this agency declares. Those in the contracts stay in force until enough agents have signed the change.
    pub settings: Settings,
    /// The era that this agency declares (spec/bridge.md 5): 0 at first, and one more after each reconciliation.
    #[serde(default)]
    pub reconciled: u64,
    #[serde(default)]
    pub timing: Timing,
}

/// One of the two chains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Chain {
    /// Every endpoint must report it.
    pub chain_id: u64,
    pub endpoints: Endpoints,
    /// `Depth(0)` for a group.
    pub finality: Finality,
    /// This side's address in `spec.contracts`. Those of all other contracts follow from it.
    pub contracts: Address,
}

/// The JSON-RPC endpoints of a chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum Endpoints {
    /// The chain is a group, and these are the agency's own nodes. The agent believes any one of them.
    Nodes {
        /// Such as `https://node-0.trade:8545/group/1`.
        urls: Vec<String>,
        /// Needed for `https`.
        tls: Option<ClientTls>,
        /// For plain ports, a file for each URL with that node's admin token, which passes the permission read. One may be missing.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tokens: Vec<PathBuf>,
    },
    /// A file with a URL on each line. The agent believes an answer that more than half of them give. Such URLs may hold API keys, so
    /// messages name them by their position.
    File(PathBuf),
}

/// Files in PEM, for nodes whose RPC has TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientTls {
    /// The certificates to trust.
    pub ca_file: PathBuf,
    /// The client's certificate, followed by its issuers.
    pub certificate_file: PathBuf,
    pub key_file: PathBuf,
}

/// When a block counts as final.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Finality {
    /// Up to the block with the tag `finalized`.
    #[default]
    Finalized,
    /// Up to the block with the tag `safe`.
    Safe,
    /// Once this many blocks have followed it.
    Depth(u64),
}

/// The settings that the signers change together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Settings {
    /// All of them, in any order: one that is left out is voted out.
    pub signers: Vec<Signer>,
    pub threshold: u8,
    #[serde(default)]
    pub limits: Limits,
    /// The accounts on the group that may receive deposits. Without a list, all may.
    #[serde(default)]
    pub allow_list: Option<BTreeSet<Address>>,
    #[serde(default)]
    pub paused: bool,
}

/// The first owners of a bridge. A threshold of them could have kept a hidden way to the tokens, which no later change ends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founding {
    pub threshold: u8,
    pub accounts: BTreeSet<Address>,
}

impl Founding {
    /// That of a bridge which is deployed with these settings.
    pub fn of(settings: &Settings) -> Self {
        Self {
            threshold: settings.threshold,
            accounts: settings.signers.iter().map(|it| it.account).collect(),
        }
    }

    /// Whether all who reach the threshold of `found` also reach this one.
    pub fn admits(&self, found: &Self) -> bool {
        found.threshold >= self.threshold && found.accounts.is_subset(&self.accounts)
    }
}

/// An agency that signs, and the account of its agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Signer {
    pub agency: String,
    pub account: Address,
}

/// Limits in the token's smallest unit. One that is absent does not apply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Limits {
    /// The smallest transfer.
    pub minimum: Option<U256>,
    /// The largest transfer.
    pub per_transfer: Option<U256>,
    /// The most that is delivered in a day, in each direction.
    pub per_day: Option<U256>,
}

/// The agent's times, in milliseconds. Safety depends on none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Timing {
    /// The pause between two looks at the chains.
    pub poll_ms: u64,
    /// The time that an agent has for a delivery before the next one tries. It also replaces a transaction that waits this long.
    pub turn_ms: u64,
    /// A difference between the chains is reported after this time, since a lagging endpoint causes one too.
    pub patience_ms: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            poll_ms: 500,
            turn_ms: 30_000,
            patience_ms: 15_000,
        }
    }
}

/// The text is not a [`Config`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ConfigError(#[from] serde_json::Error);

impl Config {
    /// Reads the file's text.
    ///
    /// # Errors
    /// A field is missing, unknown or malformed. The message has its line.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        Ok(serde_json::from_str(text)?)
    }

    /// The file's text.
    pub fn render(&self) -> String {
        // Only a path that is not UTF-8 fails, and the agent then refuses the empty file.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}
