//! The system configuration that a group can vote on (FISCO BCOS 2.x, `SystemConfigPrecompiled`).

use std::ops::RangeInclusive;

use althing_types::Genesis;
use althing_types::extension::Extensions;
use althing_types::genesis::SNAPSHOT_INTERVALS;
use althing_types::ini_file::thousandths_text;
use althing_types::text::shortened;

use crate::{Governance, GovernanceRefusal, PROTOCOL_VERSION, Setting};

/// The number of characters of invalid input that an error quotes.
const QUOTED_CHARS_MAX: usize = 64;

/// The configuration key for the maximum number of transactions in a block.
const TX_COUNT_LIMIT: &str = "tx_count_limit";
/// The configuration key for the maximum gas of a transaction.
const TX_GAS_LIMIT: &str = "tx_gas_limit";
/// The configuration key for the timeout of a height's first consensus round, in seconds.
const CONSENSUS_TIMEOUT: &str = "consensus_timeout";
/// The configuration key for the idle time in seconds after which an empty block is made; 0 disables that. FISCO has no
/// such key.
const HEARTBEAT: &str = "heartbeat";
/// The configuration key for the number of blocks between two state snapshots. FISCO has no such key.
pub const SNAPSHOT_INTERVAL: &str = "snapshot_interval";

/// A system configuration key and the range of its valid values.
struct Key {
    name: &'static str,
    values: RangeInclusive<u64>,
    accepted: &'static str,
}

const KEYS: [Key; 6] = [
    Key {
        name: TX_COUNT_LIMIT,
        values: 1..=althing_types::codec::BLOCK_TRANSACTIONS_MAX as u64,
        accepted: "1 to 100000 transactions",
    },
    Key {
        // FISCO accepts 100000 and more. Votes and liveness attestations are transactions too, and cost more in a group
        // with many members. With a lower limit, the group could never vote to raise it again.
        name: TX_GAS_LIMIT,
        values: 10_000_000..=9_007_199_254_740_991,
        accepted: "10000000 gas, which votes and liveness attestations may need, to 2^53 - 1",
    },
    Key {
        // No round lasts longer than a minute (spec/ledger.md 3).
        name: CONSENSUS_TIMEOUT,
        values: 3..=60,
        accepted: "3 to 60 seconds",
    },
    Key {
        name: HEARTBEAT,
        values: 0..=3_600,
        accepted: "1 to 3600 seconds, or 0 for no empty blocks",
    },
    Key {
        name: SNAPSHOT_INTERVAL,
        values: SNAPSHOT_INTERVALS,
        accepted: "10 to 1000000 blocks",
    },
    Key {
        name: PROTOCOL_VERSION,
        values: 1..=65_535,
        accepted: "a version above the one in force, up to 65535",
    },
];

/// Returns the names of all system configuration keys.
pub fn setting_names() -> impl Iterator<Item = &'static str> {
    KEYS.into_iter().map(|key| key.name)
}

/// Validates a key and value of the system configuration, as is done for every vote on one.
///
/// # Errors
///
/// Returns [`GovernanceRefusal::Config`], which describes the accepted input, for an unknown key or an invalid value.
pub fn check_setting(key: &str, value: &str) -> Result<(), GovernanceRefusal> {
    let refusal = |accepted| GovernanceRefusal::Config {
        key: shortened(key, QUOTED_CHARS_MAX),
        value: shortened(value, QUOTED_CHARS_MAX),
        accepted,
    };
    let found = KEYS.iter().find(|found| found.name == key);
    let found = found.ok_or_else(|| {
        refusal("tx_count_limit, tx_gas_limit, consensus_timeout, heartbeat, snapshot_interval, protocol_version")
    })?;
    // Accept only the canonical spelling of a number, so that votes for the same value have the same id.
    let number = value.parse::<u64>().ok().filter(|number| number.to_string() == value);
    if number.is_some_and(|number| found.values.contains(&number)) {
        Ok(())
    } else {
        Err(refusal(found.accepted))
    }
}

/// The limits, timeouts, protocol version and extensions that apply to a block: the genesis values, unless a vote has changed them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SystemConfig {
    /// The maximum number of transactions in a block.
    pub transactions: u32,
    /// The maximum gas of one transaction.
    pub gas: u64,
    /// The timeout of a height's first consensus round, in milliseconds.
    pub timeout_ms: u64,
    /// The idle time after which an empty block is made, in milliseconds; 0 disables such blocks.
    pub heartbeat_ms: u64,
    /// The number of blocks that the group wants between two state snapshots.
    pub snapshot_interval: u64,
    pub protocol_version: u32,
    pub extensions: Extensions,
}

impl From<&Genesis> for SystemConfig {
    fn from(genesis: &Genesis) -> Self {
        Self {
            transactions: genesis.consensus.max_transactions,
            gas: genesis.gas_limit,
            timeout_ms: genesis.consensus.timeout_ms,
            heartbeat_ms: genesis.consensus.heartbeat_ms.unwrap_or_default(),
            snapshot_interval: genesis.snapshot_interval,
            protocol_version: genesis.protocol_version,
            extensions: genesis.extensions,
        }
    }
}

impl SystemConfig {
    /// Returns the value of a configuration key as text, or `None` for an unknown key. Times are in seconds, with
    /// decimals if the genesis has them.
    pub fn text(&self, key: &str) -> Option<String> {
        match key {
            TX_COUNT_LIMIT => Some(self.transactions.to_string()),
            TX_GAS_LIMIT => Some(self.gas.to_string()),
            CONSENSUS_TIMEOUT => Some(thousandths_text(self.timeout_ms)),
            HEARTBEAT => Some(thousandths_text(self.heartbeat_ms)),
            SNAPSHOT_INTERVAL => Some(self.snapshot_interval.to_string()),
            PROTOCOL_VERSION => Some(self.protocol_version.to_string()),
            _ => None,
        }
    }
}

impl Governance {
    /// Returns the configuration for the next block: `genesis` with the voted settings applied.
    pub fn system_config(&self, genesis: &SystemConfig) -> SystemConfig {
        let voted = |key| self.setting(key).and_then(|setting| setting.value.parse::<u64>().ok());
        let transactions = voted(TX_COUNT_LIMIT).and_then(|count| u32::try_from(count).ok());
        SystemConfig {
            transactions: transactions.unwrap_or(genesis.transactions),
            gas: voted(TX_GAS_LIMIT).unwrap_or(genesis.gas),
            timeout_ms: voted(CONSENSUS_TIMEOUT).map_or(genesis.timeout_ms, |seconds| seconds.saturating_mul(1_000)),
            heartbeat_ms: voted(HEARTBEAT).map_or(genesis.heartbeat_ms, |seconds| seconds.saturating_mul(1_000)),
            snapshot_interval: voted(SNAPSHOT_INTERVAL).unwrap_or(genesis.snapshot_interval),
            protocol_version: self.protocol_version().max(genesis.protocol_version),
            extensions: self.extensions,
        }
    }

    /// Returns the value that a vote has set for a configuration key, or `None` if the genesis value applies or the key
    /// is unknown.
    pub fn setting(&self, key: &str) -> Option<&Setting> {
        self.config.get(key)
    }
}
