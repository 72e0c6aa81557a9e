//! The canonical document of a genesis: its unique byte representation, which agencies hash and sign and which is
//! stored with block 0.
//!
//! The document is JSON without white space. Keys are in alphabetical order, and nodeIDs and accounts are in lower case
//! and sorted. Defaults are written out, except for the fields marked `skip_serializing_if`. Any other form is
//! rejected, so that one genesis never has two hashes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    Accounts, Committee, ConsensusConfig, ConsensusKind, Cryptography, EvmHash, EvmOptions, FORMAT_VERSION, Genesis,
    GenesisAccount, GenesisError, GenesisSnapshot, Predeploy, SNAPSHOT_INTERVAL_DEFAULT, Seat, StateKind, limits,
};
use crate::extension::Extensions;
use crate::permissions::{Grantees, PermissionError, Permissions};
use crate::{Address, B256, GroupId, HashFn, NodeId, SealerSet};

/// The maximum size of a canonical genesis document in bytes. It has room for the most sealers, governance committee
/// members and accounts allowed.
pub const DOCUMENT_BYTES_MAX: usize = 256 * 1024;

/// The JSON structure of the canonical genesis document. Fields are serialised in declaration order, which must stay
/// alphabetical.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Document {
    #[serde(default, skip_serializing_if = "Accounts::is_empty")]
    accounts: Accounts,
    block_bytes: u64,
    chain_id: u64,
    committee: CommitteeDocument,
    consensus: ConsensusDocument,
    cryptography: Cryptography,
    evm_chain_id: u64,
    evm_hash: EvmHash,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    extensions: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    fisco_semantics: bool,
    format_version: u32,
    gas_limit: u64,
    group_id: GroupId,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    permissions: BTreeMap<String, String>,
    predeploys: BTreeSet<Predeploy>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    privacy_contracts: bool,
    protocol_version: u32,
    sealers: Vec<NodeId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    snapshot: Option<GenesisSnapshot>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    snapshot_interval: Option<u64>,
    state: StateKind,
    timestamp_ms: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct CommitteeDocument {
    seats: Vec<SeatDocument>,
    threshold: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct SeatDocument {
    account: String,
    weight: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct ConsensusDocument {
    heartbeat_ms: Option<u64>,
    max_transactions: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    step_ms: Option<u64>,
    timeout_ms: u64,
    r#type: ConsensusKind,
}

/// Serialises a genesis as canonical JSON. Equal values always give the same bytes.
pub fn canonical_document(genesis: &Genesis) -> Vec<u8> {
    // Serialisation cannot fail: all map keys are strings, and the output is in memory.
    serde_json::to_vec(&Document::from(genesis)).unwrap_or_default()
}

/// Parses the canonical JSON document of a genesis.
///
/// # Errors
///
/// Fails if the document is too long, malformed, of another format version or not in canonical form, or if the genesis
/// is invalid.
pub fn parse_canonical(bytes: &[u8]) -> Result<Genesis, GenesisError> {
    if bytes.len() > DOCUMENT_BYTES_MAX {
        let text = format!("has {} bytes; at most {DOCUMENT_BYTES_MAX} are accepted", bytes.len());
        return Err(GenesisError::Document(text));
    }
    let document: Document =
        serde_json::from_slice(bytes).map_err(|e| GenesisError::Document(format!("cannot be read: {e}")))?;
    if document.format_version != FORMAT_VERSION {
        let text = format!(
            "has format version {}; accepted is {FORMAT_VERSION}",
            document.format_version
        );
        return Err(GenesisError::Document(text));
    }
    let genesis = document.into_genesis()?;
    limits::check("the canonical genesis document", &genesis)?;
    if canonical_document(&genesis) != bytes {
        let text = "is not canonical: accepted is JSON without white space, keys sorted, lists ascending, no repeats";
        return Err(GenesisError::Document(text.to_owned()));
    }
    Ok(genesis)
}

/// Returns the genesis hash, which identifies a group's chain: `hash` applied to the canonical document.
pub fn genesis_hash(genesis: &Genesis, hash: HashFn) -> B256 {
    hash(&canonical_document(genesis))
}

/// A field whose value differs between two genesis configurations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GenesisDifference {
    /// The path of the field in the canonical document, such as `consensus.timeoutMs`.
    pub field: String,
    /// The field's value in the first genesis, as JSON.
    pub left: String,
    /// The field's value in the second genesis, as JSON.
    pub right: String,
}

/// Returns the fields in which two genesis configurations differ, including at most four accounts. The list is empty if
/// they are equal.
pub fn differences(left: &Genesis, right: &Genesis) -> Vec<GenesisDifference> {
    let as_value = |genesis| {
        let mut document = Document::from(genesis);
        document.accounts = Accounts::default();
        serde_json::to_value(document).unwrap_or_default()
    };
    let mut found = account_differences(&left.accounts, &right.accounts);
    compare("", &as_value(left), &as_value(right), &mut found);
    found
}

/// Returns the first four accounts that differ. Code and storage are summarised, because the result appears in logs and
/// statuses.
fn account_differences(left: &Accounts, right: &Accounts) -> Vec<GenesisDifference> {
    const SHOWN_MAX: usize = 4;
    let addresses: BTreeSet<_> = left.iter().chain(right.iter()).map(|(address, _)| address).collect();
    let summary = |account: Option<&GenesisAccount>| account.map_or_else(|| "null".to_owned(), GenesisAccount::summary);
    let difference = |address: &Address| GenesisDifference {
        field: format!("accounts[{address:#x}]"),
        left: summary(left.get(address)),
        right: summary(right.get(address)),
    };
    let differing = addresses.into_iter().filter(|it| left.get(it) != right.get(it));
    differing.take(SHOWN_MAX).map(difference).collect()
}

fn compare(field: &str, left: &serde_json::Value, right: &serde_json::Value, found: &mut Vec<GenesisDifference>) {
    let (Some(left_fields), Some(right_fields)) = (left.as_object(), right.as_object()) else {
        if left != right {
            found.push(GenesisDifference {
                field: field.to_owned(),
                left: left.to_string(),
                right: right.to_string(),
            });
        }
        return;
    };
    // A field that has its default may be left out on either side.
    for name in left_fields.keys().chain(right_fields.keys()).collect::<BTreeSet<_>>() {
        let path = if field.is_empty() {
            name.clone()
        } else {
            format!("{field}.{name}")
        };
        let left_value = left_fields.get(name).unwrap_or(&serde_json::Value::Null);
        let right_value = right_fields.get(name).unwrap_or(&serde_json::Value::Null);
        compare(&path, left_value, right_value, found);
    }
}

impl From<&Genesis> for Document {
    fn from(genesis: &Genesis) -> Self {
        let seat = |seat: &Seat| SeatDocument {
            account: format!("{:#x}", seat.account),
            weight: seat.weight,
        };
        let permissions = genesis.permissions.stated();
        Self {
            accounts: genesis.accounts.clone(),
            block_bytes: genesis.block_bytes,
            chain_id: genesis.chain_id,
            committee: CommitteeDocument {
                seats: genesis.committee.seats.iter().map(seat).collect(),
                threshold: genesis.committee.threshold,
            },
            consensus: ConsensusDocument {
                heartbeat_ms: genesis.consensus.heartbeat_ms,
                max_transactions: genesis.consensus.max_transactions,
                step_ms: genesis.consensus.step_ms,
                timeout_ms: genesis.consensus.timeout_ms,
                r#type: genesis.consensus.kind,
            },
            cryptography: genesis.cryptography,
            evm_chain_id: genesis.evm_chain_id,
            evm_hash: genesis.evm_hash,
            extensions: genesis.extensions.texts(),
            format_version: FORMAT_VERSION,
            gas_limit: genesis.gas_limit,
            group_id: genesis.group_id,
            fisco_semantics: genesis.evm_options.fisco_semantics,
            permissions: permissions
                .map(|(permission, grantees)| (permission.to_string(), grantees.to_string()))
                .collect(),
            predeploys: genesis.predeploys.clone(),
            privacy_contracts: genesis.evm_options.privacy_contracts,
            protocol_version: genesis.protocol_version,
            sealers: genesis.sealers.as_slice().to_vec(),
            snapshot: genesis.snapshot,
            snapshot_interval: Some(genesis.snapshot_interval).filter(|it| *it != SNAPSHOT_INTERVAL_DEFAULT),
            state: genesis.state,
            timestamp_ms: genesis.timestamp_ms,
        }
    }
}

impl Document {
    fn into_genesis(self) -> Result<Genesis, GenesisError> {
        let seat = |seat: SeatDocument| match seat.account.parse() {
            Ok(account) => Ok(Seat {
                account,
                weight: seat.weight,
            }),
            Err(_) => Err(limits::rule(
                "the canonical genesis document",
                "committee.seats.account",
                seat.account,
                "0x and 40 hex digits",
            )),
        };
        Ok(Genesis {
            protocol_version: self.protocol_version,
            chain_id: self.chain_id,
            group_id: self.group_id,
            cryptography: self.cryptography,
            timestamp_ms: self.timestamp_ms,
            consensus: ConsensusConfig {
                kind: self.consensus.r#type,
                max_transactions: self.consensus.max_transactions,
                timeout_ms: self.consensus.timeout_ms,
                heartbeat_ms: self.consensus.heartbeat_ms,
                step_ms: self.consensus.step_ms,
            },
            sealers: SealerSet::new(self.sealers),
            state: self.state,
            snapshot_interval: self.snapshot_interval.unwrap_or(SNAPSHOT_INTERVAL_DEFAULT),
            evm_chain_id: self.evm_chain_id,
            evm_hash: self.evm_hash,
            evm_options: EvmOptions {
                fisco_semantics: self.fisco_semantics,
                privacy_contracts: self.privacy_contracts,
            },
            extensions: Extensions::parse(&self.extensions)
                .map_err(|error| GenesisError::Document(format!("has a wrong extension: {error}")))?,
            gas_limit: self.gas_limit,
            block_bytes: self.block_bytes,
            accounts: self.accounts,
            committee: Committee {
                seats: self.committee.seats.into_iter().map(seat).collect::<Result<_, _>>()?,
                threshold: self.committee.threshold,
            },
            permissions: permissions(&self.permissions)
                .map_err(|error| GenesisError::Document(format!("has wrong permissions: {error}")))?,
            predeploys: self.predeploys,
            snapshot: self.snapshot,
        })
    }
}

fn permissions(stated: &BTreeMap<String, String>) -> Result<Permissions, PermissionError> {
    let mut permissions = Permissions::default();
    for (name, grantees) in stated {
        let permission = name.parse()?;
        permissions.set(permission, Grantees::parse(permission, grantees)?);
    }
    Ok(permissions)
}
