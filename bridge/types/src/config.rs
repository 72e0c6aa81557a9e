//! The format of the bridge agent's configuration file. It contains no secrets, only the paths of files that do.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use alloy_primitives::{Address, B256, U256, keccak256};
use althing_types::NodeId;
use serde::{Deserialize, Serialize};

use crate::Sides;

/// The configuration of one bridge agent, stored as JSON. Relative paths are resolved from the configuration file's
/// folder.
///
/// A running agent reloads it when this file, or any file that it refers to, changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The name of the Bridge, for messages and metrics.
    pub bridge: String,
    /// The name of the bridge agent's own agency.
    pub agency: String,
    /// The bridge agent's secp256k1 key, as PKCS #8 in PEM.
    pub key_file: PathBuf,
    pub chains: Sides<Chain>,
    /// The ERC-20 token on the foreign chain.
    pub token: Address,
    /// The first owners and threshold of the contracts that this agency trusts. Defaults to those in `settings`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founding: Option<Founding>,
    /// The settings that this agency declares. The agent reports contracts that differ from them.
    pub settings: Settings,
    /// The number of deliveries a day for which this agent pays on a chain that charges for gas.
    pub paid_deliveries_per_day: u32,
    #[serde(default)]
    pub timing: Timing,
}

/// The agent's configuration for one of the bridge's two chains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Chain {
    /// The chain id, which every endpoint must report.
    pub chain_id: u64,
    pub endpoints: Endpoints,
    /// The rule for when a block of this chain is final. It is `Depth(0)` for a group, whose blocks are final at once.
    pub finality: Finality,
    /// The address of the `Founder` contract on this chain, from `spec.contracts`. The addresses of the bridge's other
    /// contracts are derived from it.
    pub contracts: Address,
    /// If the chain is a group, the agencies of its members. The agent stops while one agency controls that group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owners: Option<KnownOwners>,
}

/// The names of the agencies that own nodes and committee seats, as far as the manifests tell.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownOwners {
    pub nodes: BTreeMap<NodeId, String>,
    pub seats: BTreeMap<Address, String>,
}

/// The JSON-RPC endpoints of a chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub enum Endpoints {
    /// The chain is a group, and these are the agency's own nodes. The bridge agent believes any one of them.
    Nodes {
        /// The nodes' JSON-RPC URLs, such as `https://node-0.trade:8545/group/1`.
        urls: Vec<String>,
        /// The TLS credentials for connecting to the nodes, needed for `https` URLs.
        tls: Option<ClientTls>,
        /// For nodes without TLS, the file with each node's admin token, in the order of `urls`. The token satisfies
        /// the group's `read` permission. A missing file is tolerated.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tokens: Vec<PathBuf>,
    },
    /// A file with a URL on each line. The bridge agent believes an answer that more than half of them give. Such URLs
    /// may hold API keys, so messages name them by their position.
    File(PathBuf),
}

/// The PEM files with which the bridge agent connects to nodes whose RPC uses TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientTls {
    /// The certificates to trust.
    pub ca_file: PathBuf,
    /// The client's certificate, followed by its issuers.
    pub certificate_file: PathBuf,
    pub key_file: PathBuf,
}

/// The rule that decides when a block counts as final.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Finality {
    /// Blocks are final up to the one with the JSON-RPC tag `finalized`.
    #[default]
    Finalized,
    /// Blocks are final up to the one with the JSON-RPC tag `safe`.
    Safe,
    /// A block is final once this many blocks have followed it.
    Depth(u64),
}

/// The bridge settings that are stored in the contracts. Changing them takes a threshold of owners.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Settings {
    /// The complete list of signers, in any order.
    pub signers: Vec<Signer>,
    /// The number of agents that must sign a transfer or a pause, and of owners that must sign a proposal.
    pub threshold: u8,
    pub limits: Limits,
    pub withdrawal_fee: Fee,
    /// The accounts on the group that may receive tokens over the bridge. Without a list, all may.
    #[serde(default)]
    pub allow_list: Option<BTreeSet<Address>>,
    /// Whether this agency's agent signs a pause.
    #[serde(default)]
    pub paused: bool,
}

impl Settings {
    /// Returns the accounts of the agents, in ascending order.
    pub fn agents(&self) -> BTreeSet<Address> {
        self.signers.iter().map(|it| it.account).collect()
    }

    /// Returns the accounts of the owners, in ascending order.
    pub fn owners(&self) -> BTreeSet<Address> {
        self.signers.iter().map(|it| it.owner).collect()
    }

    /// Returns a hash of the settings, by which a status names those that it was compared with.
    pub fn fingerprint(&self) -> B256 {
        // No key of a map is of a type that JSON lacks.
        keccak256(serde_json::to_vec(self).unwrap_or_default())
    }
}

/// Returns whether `threshold` of `count` accounts is a valid threshold: a majority that no single account reaches.
pub const fn is_majority(threshold: usize, count: usize) -> bool {
    threshold >= 2 && threshold <= count && 2 * threshold > count
}

/// The owners and threshold with which a bridge's multi-signature wallets were deployed. They must be trusted
/// permanently, because a threshold of them could have installed a back door that no later change removes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founding {
    pub threshold: u8,
    pub accounts: BTreeSet<Address>,
}

impl Founding {
    /// Returns the initial owners and threshold of a bridge deployed with `settings`.
    pub fn of(settings: &Settings) -> Self {
        Self {
            threshold: settings.threshold,
            accounts: settings.owners(),
        }
    }

    /// Returns whether an agency accepts these first owners: their threshold is no lower than in `trusted`, and they include no
    /// other accounts. Without `trusted`, the owners in its `settings` count.
    pub fn is_accepted(&self, trusted: Option<&Self>, settings: &Settings) -> bool {
        let trusted = trusted.cloned().unwrap_or_else(|| Self::of(settings));
        self.threshold >= trusted.threshold && self.accounts.is_subset(&trusted.accounts)
    }
}

/// An agency that signs for the bridge, and its two accounts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Signer {
    pub agency: String,
    /// The account of its agent, which signs transfers and pauses.
    pub account: Address,
    /// Its account among the owners of the contracts, which signs proposals. No agent has this key.
    pub owner: Address,
}

/// Limits on transfer amounts, in the token's smallest unit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Limits {
    /// The minimum amount of one transfer.
    pub minimum: U256,
    /// The maximum amount of one transfer.
    pub maximum: U256,
    /// The amount that may be sent, and that may be delivered, per day in each direction.
    pub daily: U256,
}

/// The price of a transfer, which its sender pays on top of the amount. The default is no fee.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Fee {
    /// The part that every transfer pays, in the token's smallest unit.
    pub flat: U256,
    /// The part that grows with the amount, in hundredths of a percent.
    pub basis_points: u16,
}

impl Fee {
    /// The highest accepted value of `basis_points`, which is 10%.
    pub const BASIS_POINTS_MAX: u16 = 1000;

    /// Returns the fee for a transfer of `amount`. The proportional part is rounded up, as in the hook contract.
    pub fn of(self, amount: U256) -> U256 {
        let share = amount.saturating_mul(U256::from(self.basis_points));
        self.flat.saturating_add(share.div_ceil(U256::from(10_000)))
    }

    /// Returns the largest amount that `balance` covers together with its fee.
    pub fn largest_amount(self, balance: U256) -> U256 {
        let rest = balance.saturating_sub(self.flat).saturating_mul(U256::from(10_000));
        rest / U256::from(10_000 + u32::from(self.basis_points))
    }
}

/// The bridge agent's intervals and timeouts, in milliseconds. They do not affect safety.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Timing {
    /// The pause between two polls of the chains.
    pub poll_ms: u64,
    /// How long one bridge agent has to deliver a transfer before the next agent tries. A transaction that is pending
    /// for this long is also replaced.
    pub turn_ms: u64,
    /// How long an inconsistency between the chains must last before it is reported. A lagging endpoint causes brief
    /// inconsistencies.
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

/// The error for text that cannot be parsed as a [`Config`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ConfigError(#[from] serde_json::Error);

impl Config {
    /// Parses a configuration from JSON.
    ///
    /// # Errors
    ///
    /// Fails if a field is missing, unknown or malformed. The message includes the line number.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        Ok(serde_json::from_str(text)?)
    }

    /// Serialises the configuration as indented JSON.
    pub fn render(&self) -> String {
        // Only a path that is not UTF-8 fails, and the agent then refuses the empty file.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}
