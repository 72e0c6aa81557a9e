//! Parses `group.N.genesis` into a [`Genesis`]. It accepts the key names of FISCO BCOS 2.x and those of the project's
//! seed documents.

use std::collections::BTreeSet;

use super::limits::{self, rule};
use super::{
    AccountText, Accounts, AccountsError, BLOCK_BYTES_DEFAULT, Committee, ConsensusConfig, ConsensusKind, Cryptography,
    EvmHash, EvmOptions, GAS_LIMIT_DEFAULT, Genesis, GenesisSnapshot, PROTOCOL_VERSION_DEFAULT, Predeploy,
    SNAPSHOT_INTERVAL_DEFAULT, Seat, StateKind, TIMEOUT_MS_DEFAULT, TRANSACTIONS_DEFAULT, default_evm_chain_id,
};
use crate::extension::{ExtensionSetting, Extensions};
use crate::ini_file::syntax::{boolean, choice, number, thousandths};
use crate::ini_file::{IniError, IniFile, SectionReader};
use crate::permissions::{Grantees, Permission, Permissions};
use crate::{GroupId, NodeId, SealerSet};

/// The default chain id, as in FISCO.
const CHAIN_ID_DEFAULT: u64 = 1;
/// The default percentage of the committee's weight that the votes for a change must exceed.
const THRESHOLD_DEFAULT: u32 = 50;

/// An error from parsing or validating a genesis.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GenesisError {
    /// The INI syntax, a key or a value is invalid.
    #[error(transparent)]
    Ini(#[from] IniError),
    /// A field is out of range or conflicts with another field.
    #[error("{source_name}: {field} is {found}; accepted is {accepted}")]
    Rule {
        /// The name of the file or document that has the error.
        source_name: String,
        /// The path of the invalid field in the canonical document, such as `consensus.timeoutMs`.
        field: &'static str,
        found: String,
        /// A description of the valid values.
        accepted: String,
    },
    /// The genesis accounts are invalid. The string names the file or document.
    #[error("{0}: accounts: {1}")]
    Accounts(String, AccountsError),
    /// The JSON document is malformed or not in canonical form.
    #[error("the canonical genesis document {0}")]
    Document(String),
}

/// Parses and validates the text of a `group.N.genesis`. Missing keys take FISCO's defaults. `file_name` is used only
/// in error messages.
///
/// # Errors
///
/// Fails on malformed INI, unknown keys, missing required keys, and invalid or conflicting values.
pub fn parse_genesis(file_name: &str, text: &str) -> Result<Genesis, GenesisError> {
    let mut file = IniFile::parse(file_name, text)?;
    let (consensus, sealers) = read_consensus(file_name, file.section(&["consensus"])?)?;
    let (state, snapshot_interval) = read_state(file.section(&["state"])?)?;
    let gas_limit = read_gas_limit(file.section(&["tx"])?)?;
    let (group_id, timestamp_ms) = read_group(file.section(&["group"])?)?;
    let (chain_id, cryptography, protocol_version) = read_chain(file.section(&["chain"])?)?;
    let mut evm = file.section(&["evm"])?;
    let extensions = read_extensions(file_name, &mut evm)?;
    let (evm_chain_id, evm_hash, evm_options) = read_evm(evm, chain_id, group_id)?;
    let (block_bytes, heartbeat_ms) = read_block(file.section(&["block"])?)?;
    let committee = read_committee(file_name, file.section(&["committee"])?)?;
    let accounts = read_accounts(file_name, file.section(&["accounts"])?)?;
    let predeploys = read_predeploys(file.section(&["predeploy"])?)?;
    let permissions = read_permissions(file.section(&["permissions"])?)?;
    let snapshot = read_snapshot(file.section(&["snapshot"])?)?;
    ignore_fisco_only(&mut file)?;
    file.finish()?;
    let genesis = Genesis {
        protocol_version,
        chain_id,
        group_id,
        cryptography,
        timestamp_ms,
        consensus: ConsensusConfig {
            heartbeat_ms,
            ..consensus
        },
        sealers,
        state,
        snapshot_interval,
        evm_chain_id,
        evm_hash,
        evm_options,
        extensions,
        gas_limit,
        block_bytes,
        accounts,
        committee,
        permissions,
        predeploys,
        snapshot,
    };
    limits::check(file_name, &genesis)?;
    Ok(genesis)
}

fn read_consensus(file: &str, mut section: SectionReader) -> Result<(ConsensusConfig, SealerSet), GenesisError> {
    let kinds = &[
        ("pbft", ConsensusKind::Pbft),
        ("raft", ConsensusKind::Raft),
        ("aura", ConsensusKind::Aura),
    ];
    let kind = section.value_or(&["consensus_type"], choice(kinds), ConsensusKind::Pbft)?;
    let keys = ["max_trans_num", "block_tx_count_limit"];
    let max_transactions = section.value_or(&keys, number(limits::TRANSACTIONS), TRANSACTIONS_DEFAULT)?;
    let timeout = section.value(&["consensus_timeout"], thousandths(limits::TIMEOUTS))?;
    let step_ms = section.value(&["step_duration"], thousandths(limits::STEPS))?;
    let accepted = "a nodeID of 128 hex digits";
    let nodes: Vec<NodeId> = section.list("node", accepted, |text| text.parse().ok())?;
    if nodes.is_empty() {
        return Err(section
            .missing("node.0", "the nodeID of at least one sealer, 128 hex digits")
            .into());
    }
    // These keys tune FISCO's rPBFT and Raft, but FISCO's tools write them into every file.
    section.ignore(&[
        "epoch_sealer_num",
        "epoch_block_num",
        "min_elect_time",
        "max_elect_time",
    ])?;
    section.finish()?;
    let mut seen = BTreeSet::new();
    if let Some(repeated) = nodes.iter().find(|node| !seen.insert(**node)) {
        return Err(rule(file, "sealers", format!("{repeated} twice"), "every sealer once"));
    }
    let timeout_ms = timeout.unwrap_or(TIMEOUT_MS_DEFAULT);
    Ok((
        ConsensusConfig {
            kind,
            max_transactions,
            timeout_ms,
            heartbeat_ms: None,
            step_ms,
        },
        SealerSet::new(nodes),
    ))
}

fn read_state(mut section: SectionReader) -> Result<(StateKind, u64), IniError> {
    let kinds = &[("storage", StateKind::Storage), ("mpt", StateKind::Mpt)];
    let state = section.value_or(&["type"], choice(kinds), StateKind::Storage)?;
    let intervals = number(limits::SNAPSHOT_INTERVALS);
    let interval = section.value_or(&["snapshot_interval"], intervals, SNAPSHOT_INTERVAL_DEFAULT)?;
    section.finish()?;
    Ok((state, interval))
}

fn read_snapshot(mut section: SectionReader) -> Result<Option<GenesisSnapshot>, IniError> {
    let accepted = "0x and 64 hex digits";
    let hash = section.optional(&["hash"], accepted, |text| text.parse().ok())?;
    let source_block = section.value(&["source_block"], number(limits::SOURCE_BLOCKS))?;
    let source_block_hash = section.optional(&["source_block_hash"], accepted, |text| text.parse().ok())?;
    let source_stopped = section.value_or(&["source_stopped"], boolean(), false)?;
    if hash.is_none() && (source_block.is_some() || source_block_hash.is_some() || source_stopped) {
        return Err(section.missing("hash", accepted));
    }
    section.finish()?;
    Ok(hash.map(|hash| GenesisSnapshot {
        hash,
        source_block,
        source_block_hash,
        source_stopped,
    }))
}

fn read_gas_limit(mut section: SectionReader) -> Result<u64, IniError> {
    let limit = section.value_or(&["gas_limit"], number(limits::GAS_LIMITS), GAS_LIMIT_DEFAULT)?;
    section.finish()?;
    Ok(limit)
}

fn read_group(mut section: SectionReader) -> Result<(GroupId, u64), IniError> {
    let accepted = "a group id from 1 to 32767";
    let id = section.optional(&["id"], accepted, |text| {
        GroupId::try_from(text.parse::<u32>().ok()?).ok()
    })?;
    let timestamp_ms = section.value_or(&["timestamp"], number(limits::TIMESTAMPS), 0)?;
    let id = id.ok_or_else(|| section.missing("id", accepted))?;
    section.finish()?;
    Ok((id, timestamp_ms))
}

fn read_chain(mut section: SectionReader) -> Result<(u64, Cryptography, u32), IniError> {
    let id = section.value_or(&["id"], number(limits::CHAIN_IDS), CHAIN_ID_DEFAULT)?;
    let cryptography = Cryptography::of_sm_crypto(section.value_or(&["sm_crypto"], boolean(), false)?);
    let version = section.value_or(
        &["protocol_version"],
        number(limits::PROTOCOL_VERSIONS),
        PROTOCOL_VERSION_DEFAULT,
    )?;
    section.finish()?;
    Ok((id, cryptography, version))
}

fn read_extensions(file: &str, section: &mut SectionReader) -> Result<Extensions, GenesisError> {
    let accepted = "a name, a version and an address, such as counter 1 0x5001 (docs/guides/extensions.md)";
    let settings: Vec<ExtensionSetting> = section.list("extension", accepted, |text| text.parse().ok())?;
    settings.into_iter().try_fold(Extensions::NONE, |all, setting| {
        let added = all.with(setting).ok().filter(|_| all.get(&setting.name).is_none());
        let accepted = "at most 16 extensions, with different names and different addresses";
        added.ok_or_else(|| rule(file, "extensions", setting, accepted))
    })
}

fn read_evm(mut section: SectionReader, chain_id: u64, group: GroupId) -> Result<(u64, EvmHash, EvmOptions), IniError> {
    let id = section.value(&["chain_id"], number(limits::EVM_CHAIN_IDS))?;
    let hashes = &[("keccak256", EvmHash::Keccak256), ("sm3", EvmHash::Sm3)];
    let hash = section.value_or(&["hash", "evm_hash"], choice(hashes), EvmHash::Keccak256)?;
    let options = EvmOptions {
        fisco_semantics: section.value_or(&["fisco_semantics"], boolean(), false)?,
        privacy_contracts: section.value_or(&["privacy_contracts"], boolean(), false)?,
    };
    // FISCO's free storage changes the gas table, which the protocol version fixes here.
    section.value(&["enable_free_storage"], choice(&[("false", ())]))?;
    let id = id.or_else(|| default_evm_chain_id(chain_id, group));
    let id = id.ok_or_else(|| section.missing("chain_id", "a number below 2^53"))?;
    section.finish()?;
    Ok((id, hash, options))
}

fn read_block(mut section: SectionReader) -> Result<(u64, Option<u64>), IniError> {
    let bytes = section.value_or(&["bytes"], number(limits::BLOCK_BYTES), BLOCK_BYTES_DEFAULT)?;
    let heartbeat = section.value(&["heartbeat_ms"], number(limits::HEARTBEATS))?;
    section.finish()?;
    Ok((bytes, heartbeat))
}

fn read_committee(file: &str, mut section: SectionReader) -> Result<Committee, GenesisError> {
    let threshold = section.value(&["threshold"], number(limits::THRESHOLDS))?;
    let mut seats = section.list(
        "seat",
        "address:weight, 0x and 40 hex digits, weight 1 to 1000000",
        read_seat,
    )?;
    seats.sort_unstable();
    match (seats.is_empty(), threshold) {
        (true, None) => {
            section.finish()?;
            return Ok(Committee::default());
        }
        (true, Some(_)) => return Err(section.missing("seat.0", "address:weight of at least one seat").into()),
        (false, _) => section.finish()?,
    }
    for (seat, next) in seats.iter().zip(seats.iter().skip(1)) {
        if seat.account == next.account {
            return Err(rule(
                file,
                "committee.seats",
                format!("{} twice", next.account),
                "every account once",
            ));
        }
    }
    Ok(Committee {
        seats,
        threshold: threshold.unwrap_or(THRESHOLD_DEFAULT),
    })
}

/// Reads the genesis accounts from `[accounts] list`, which is one line of JSON in the form of the canonical document.
fn read_accounts(file: &str, mut section: SectionReader) -> Result<Accounts, GenesisError> {
    let accepted = "a JSON list of objects with address, balance, code, nonce and storage";
    let texts: Option<Vec<AccountText>> =
        section.optional(&["list"], accepted, |text| serde_json::from_str(text).ok())?;
    section.finish()?;
    Accounts::try_from(texts.unwrap_or_default()).map_err(|error| GenesisError::Accounts(file.to_owned(), error))
}

fn read_seat(text: &str) -> Option<Seat> {
    let (account, weight) = text.split_once(':')?;
    let hex = account.strip_prefix("0x").filter(|hex| hex.len() == 40)?;
    let weight = weight.parse().ok().filter(|weight| limits::WEIGHTS.contains(weight))?;
    Some(Seat {
        account: hex.parse().ok()?,
        weight,
    })
}

/// Reads `[permissions]`. The section needs all three keys, so that a forgotten one does not admit everybody.
fn read_permissions(mut section: SectionReader) -> Result<Permissions, IniError> {
    let mut permissions = Permissions::default();
    if !section.is_present() {
        return Ok(permissions);
    }
    for permission in Permission::ALL {
        let accepted =
            "everybody, nobody, or up to 128 entries with commas between them (docs/guides/access-control.md)";
        let read = |text: &str| Grantees::parse(permission, text).ok();
        let grantees = section.optional(&[permission.as_str()], accepted, read)?;
        let grantees = grantees.ok_or_else(|| section.missing(permission.as_str(), accepted))?;
        permissions.set(permission, grantees);
    }
    section.finish()?;
    Ok(permissions)
}

fn read_predeploys(mut section: SectionReader) -> Result<BTreeSet<Predeploy>, IniError> {
    let mut found = BTreeSet::new();
    for (key, predeploy) in [
        ("multicall3", Predeploy::Multicall3),
        ("create2", Predeploy::Create2),
        ("erc1820", Predeploy::Erc1820),
    ] {
        if section.value_or(&[key], boolean(), false)? {
            found.insert(predeploy);
        }
    }
    section.finish()?;
    Ok(found)
}

/// Accepts and discards the sections that FISCO's tools write but that do not affect the ledger.
fn ignore_fisco_only(file: &mut IniFile) -> Result<(), IniError> {
    // Up to 2.0.0-rc2 the engine was named here; now it is each node's own choice.
    let mut section = file.section(&["storage"])?;
    section.ignore(&["type", "topic"])?;
    section.finish()?;
    let mut section = file.section(&["event_filter"])?;
    section.ignore(&["max_block_range", "max_block_per_process"])?;
    section.finish()
}
