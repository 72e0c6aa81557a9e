//! Builds a group's canonical genesis document from its `spec.genesis`, the sealers' nodeIDs and the agencies'
//! accounts.
//!
//! The document is rendered only once. After that the recorded document takes precedence, because it is in block 0, and
//! a difference from the manifest is only reported.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{
    ConsensusType, EvmHash as SpecEvmHash, GroupGenesis, Predeploy as SpecPredeploy, StateType,
};
use althing_types::genesis::{
    Committee, ConsensusConfig, ConsensusKind, Cryptography, EvmHash, EvmOptions, Genesis, GenesisSnapshot,
    PROTOCOL_VERSION_DEFAULT, Predeploy, SNAPSHOT_INTERVAL_DEFAULT, Seat, StateKind, canonical_document,
    default_evm_chain_id, differences, parse_canonical,
};
use althing_types::permissions::Permissions;
use althing_types::{Address, B256, GroupId, NodeId, SealerSet};
use jiff::SignedDuration;

use crate::health::status::Reason;
use crate::kinds::{Outcome, PlanError, duration};
use crate::name::{AgencyName, NodeName};
use crate::permissions::{self, EntryError};
use crate::suite;

/// The minimum and maximum timeout of a consensus round (`spec.genesis.consensus.timeout`).
const TIMEOUT: (SignedDuration, SignedDuration) = (SignedDuration::from_millis(100), SignedDuration::from_secs(60));
/// The minimum and maximum of `spec.genesis.consensus.heartbeat`, the interval at which an idle group produces empty
/// blocks.
const HEARTBEAT: (SignedDuration, SignedDuration) = (SignedDuration::from_millis(100), SignedDuration::from_hours(1));
/// The minimum and maximum duration of a step, the time slot for one block in the Aura consensus.
const STEP: (SignedDuration, SignedDuration) = (SignedDuration::from_millis(100), SignedDuration::from_secs(10));

/// A group's genesis in parsed form, with its canonical text and the hash of that text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenesisDocument {
    /// The parsed genesis.
    pub genesis: Genesis,
    /// The genesis as canonical JSON text, from which the hash is computed.
    pub document: String,
    pub hash: B256,
}

/// Hashes a genesis document with the edition's hash function, Keccak-256 or SM3.
pub fn hash_of(cryptography: Cryptography, document: &str) -> B256 {
    suite::of(cryptography).hash_fn()(document.as_bytes())
}

impl GenesisDocument {
    /// Renders a genesis as its canonical document and hashes it. Fails if a node would reject the document.
    pub fn of(genesis: Genesis) -> Outcome<Self> {
        let bytes = canonical_document(&genesis);
        // Check the document with the node's parser before it is signed or recorded.
        parse_canonical(&bytes)
            .map_err(|error| PlanError::stalled(Reason::InvalidSpec, format!("spec.genesis: {error}")))?;
        let document = String::from_utf8(bytes).map_err(|error| PlanError::field("spec.genesis", error, "text"))?;
        Ok(Self {
            hash: hash_of(genesis.cryptography, &document),
            genesis,
            document,
        })
    }

    /// Parses and hashes a stored genesis document. Fails if the document is damaged.
    pub fn recorded(document: &str) -> Outcome<Self> {
        let genesis = parse_canonical(document.as_bytes()).map_err(|error| {
            PlanError::stalled(
                Reason::GenesisRecordDiffers,
                format!("the recorded genesis is damaged: {error}; put it back from a backup"),
            )
        })?;
        Ok(Self {
            hash: hash_of(genesis.cryptography, document),
            genesis,
            document: document.to_owned(),
        })
    }

    /// Describes the fields in which `other` differs from this genesis, or returns `None` if there are none. `here`
    /// labels this genesis's values and `there` the other's.
    pub fn describe_differences(&self, here: &str, other: &Genesis, there: impl std::fmt::Display) -> Option<String> {
        let found = differences(&self.genesis, other);
        let descriptions = found
            .iter()
            .map(|d| format!("{}: {here} {}, {there} {}", d.field, d.left, d.right));
        (!found.is_empty()).then(|| descriptions.collect::<Vec<_>>().join("; "))
    }

    /// Describes the fields in which `other`, rendered from a manifest, differs from this recorded genesis. Returns
    /// `None` if there are none.
    pub fn difference(&self, other: &Genesis) -> Option<String> {
        let found = differences(&self.genesis, other);
        let descriptions = found
            .iter()
            .map(|d| format!("{}: recorded {}, manifest {}", d.field, d.left, d.right));
        (!found.is_empty()).then(|| descriptions.collect::<Vec<_>>().join("; "))
    }
}

/// The values besides `spec.genesis` that are needed to build a genesis.
#[derive(Clone, Copy, Debug)]
pub struct GenesisInputs<'a> {
    /// The consortium's chain id.
    pub chain_id: u64,
    /// The consortium's set of algorithms: standard or SM.
    pub cryptography: Cryptography,
    /// The group's number.
    pub group_id: GroupId,
    /// The known nodeIDs by Node name, for resolving the names of the sealers.
    pub sealers: &'a BTreeMap<NodeName, NodeId>,
    /// The known governance accounts by Agency name, for resolving committee seats and permissions.
    pub accounts: &'a BTreeMap<AgencyName, Address>,
}

/// Builds a genesis from a Group's `spec.genesis`, with names resolved and all defaults filled in.
///
/// # Errors
///
/// Returns `PlanError::Pending` while a nodeID or an account is unknown, and `PlanError::Stalled` for an invalid field.
pub fn make(spec: &GroupGenesis, inputs: &GenesisInputs<'_>) -> Outcome<Genesis> {
    let number = |field: &str, value: i64| {
        u64::try_from(value).map_err(|_| PlanError::field(field, value, "a positive whole number"))
    };
    let default_id = default_evm_chain_id(inputs.chain_id, inputs.group_id);
    let evm_chain_id = match spec.evm_chain_id {
        Some(id) => number("spec.genesis.evmChainId", id)?,
        None => default_id.ok_or_else(|| PlanError::field("spec.chainId", inputs.chain_id, "1 to 274877906942"))?,
    };
    let timestamp_ms = spec.timestamp.0.as_millisecond();
    let evm_hash = match (spec.evm_hash, inputs.cryptography) {
        (SpecEvmHash::Keccak256, _) => EvmHash::Keccak256,
        (SpecEvmHash::SM3, Cryptography::Sm) => EvmHash::Sm3,
        (SpecEvmHash::SM3, Cryptography::Standard) => {
            let accepted = "Keccak256 in the standard edition";
            return Err(PlanError::field("spec.genesis.evmHash", "SM3", accepted));
        }
    };
    let protocol_version = spec.protocol_version.map_or(Ok(PROTOCOL_VERSION_DEFAULT), |version| {
        u32::try_from(version).map_err(|_| PlanError::field("spec.genesis.protocolVersion", version, "1 to 65535"))
    })?;
    Ok(Genesis {
        accounts: crate::accounts::of_spec(&spec.accounts)?,
        protocol_version,
        chain_id: inputs.chain_id,
        group_id: inputs.group_id,
        cryptography: inputs.cryptography,
        timestamp_ms: number("spec.genesis.timestamp", timestamp_ms)?,
        consensus: consensus(spec)?,
        sealers: sealers(spec, inputs)?,
        state: match spec.state {
            StateType::Storage => StateKind::Storage,
            StateType::MPT => StateKind::Mpt,
        },
        snapshot_interval: spec.snapshot_interval.map_or(Ok(SNAPSHOT_INTERVAL_DEFAULT), |blocks| {
            number("spec.genesis.snapshotInterval", blocks)
        })?,
        evm_chain_id,
        evm_hash,
        evm_options: EvmOptions {
            fisco_semantics: spec.fisco_semantics,
            privacy_contracts: spec.privacy_contracts,
        },
        extensions: crate::extensions::of_genesis(&spec.extensions)?,
        gas_limit: number("spec.genesis.gasLimit", spec.gas_limit)?,
        block_bytes: number("spec.genesis.blockBytes", spec.block_bytes)?,
        committee: committee(spec, inputs)?,
        permissions: initial_permissions(spec, inputs)?,
        predeploys: spec.predeploys.iter().map(predeploy).collect(),
        snapshot: snapshot(spec)?,
    })
}

fn snapshot(spec: &GroupGenesis) -> Outcome<Option<GenesisSnapshot>> {
    let Some(snapshot) = &spec.snapshot else {
        return Ok(None);
    };
    if !spec.accounts.is_empty() {
        let accepted = "either accounts or a snapshot; put the accounts into the snapshot";
        return Err(PlanError::field(
            "spec.genesis.accounts",
            "given with a snapshot",
            accepted,
        ));
    }
    let hash = |field: &str, text: &String| {
        text.parse()
            .map_err(|_| PlanError::field(field, text, "0x and 64 hex digits"))
    };
    let block = |number| {
        u64::try_from(number)
            .map_err(|_| PlanError::field("spec.genesis.snapshot.sourceBlock", number, "a block number"))
    };
    let block_hash = |text| hash("spec.genesis.snapshot.sourceBlockHash", text);
    Ok(Some(GenesisSnapshot {
        hash: hash("spec.genesis.snapshot.hash", &snapshot.hash)?,
        source_block: snapshot.source_block.map(block).transpose()?,
        source_block_hash: snapshot.source_block_hash.as_ref().map(block_hash).transpose()?,
        source_stopped: snapshot.source_stopped,
    }))
}

/// Converts the consensus protocol of a manifest into that of a genesis document.
pub const fn consensus_kind(kind: ConsensusType) -> ConsensusKind {
    match kind {
        ConsensusType::PBFT => ConsensusKind::Pbft,
        ConsensusType::Raft => ConsensusKind::Raft,
        ConsensusType::Aura => ConsensusKind::Aura,
    }
}

fn consensus(spec: &GroupGenesis) -> Outcome<ConsensusConfig> {
    let milliseconds = |field: &str, text: &str, range: (SignedDuration, SignedDuration)| {
        let parsed = duration::parse(field, text, range.0, range.1)?;
        u64::try_from(parsed.as_millis()).map_err(|_| PlanError::field(field, text, "a duration"))
    };
    let heartbeat = spec.consensus.heartbeat.as_deref();
    let step = spec.consensus.step_duration.as_deref();
    let max = spec.consensus.max_transactions;
    Ok(ConsensusConfig {
        kind: consensus_kind(spec.consensus.kind),
        max_transactions: u32::try_from(max)
            .map_err(|_| PlanError::field("spec.genesis.consensus.maxTransactions", max, "1 to 100000"))?,
        timeout_ms: milliseconds("spec.genesis.consensus.timeout", &spec.consensus.timeout, TIMEOUT)?,
        heartbeat_ms: heartbeat
            .map(|text| milliseconds("spec.genesis.consensus.heartbeat", text, HEARTBEAT))
            .transpose()?,
        step_ms: step
            .map(|text| milliseconds("spec.genesis.consensus.stepDuration", text, STEP))
            .transpose()?,
    })
}

fn sealers(spec: &GroupGenesis, inputs: &GenesisInputs<'_>) -> Outcome<SealerSet> {
    let ids = spec.sealers.iter().map(|name| {
        let id = inputs.sealers.get(name.as_str());
        id.copied().ok_or_else(|| {
            PlanError::pending(
                Reason::DependencyNotReady,
                format!("spec.genesis.sealers: the nodeID of Node {name} is not known yet"),
            )
        })
    });
    let ids = ids.collect::<Outcome<Vec<_>>>()?;
    let set = SealerSet::new(ids.clone());
    if set.len() == ids.len() {
        Ok(set)
    } else {
        Err(PlanError::field(
            "spec.genesis.sealers",
            "two nodes with one nodeID",
            "every identity once",
        ))
    }
}

fn committee(spec: &GroupGenesis, inputs: &GenesisInputs<'_>) -> Outcome<Committee> {
    let Some(committee) = &spec.committee else {
        return Ok(Committee::default());
    };
    let seats = committee.seats.iter().map(|seat| {
        let account = inputs.accounts.get(seat.agency.as_str()).ok_or_else(|| {
            let text = format!(
                "spec.genesis.committee: the governance account of Agency {} is not known yet",
                seat.agency
            );
            PlanError::pending(Reason::DependencyNotReady, text)
        })?;
        let weight = u32::try_from(seat.weight)
            .map_err(|_| PlanError::field("spec.genesis.committee.seats.weight", seat.weight, "1 to 1000000"))?;
        Ok(Seat {
            account: *account,
            weight,
        })
    });
    let mut seats = seats.collect::<Outcome<Vec<_>>>()?;
    seats.sort();
    let accounts: BTreeSet<_> = seats.iter().map(|seat| seat.account).collect();
    if accounts.len() != seats.len() {
        return Err(PlanError::field(
            "spec.genesis.committee.seats",
            "two agencies with one account",
            "every account once",
        ));
    }
    let threshold = u32::try_from(committee.threshold)
        .map_err(|_| PlanError::field("spec.genesis.committee.threshold", committee.threshold, "50 to 99"))?;
    Ok(Committee { seats, threshold })
}

fn initial_permissions(spec: &GroupGenesis, inputs: &GenesisInputs<'_>) -> Outcome<Permissions> {
    let mut all = Permissions::default();
    for (permission, entries) in permissions::of_genesis(spec.permissions.as_ref()) {
        let grantees = permissions::resolve(permission, entries, inputs.accounts).map_err(|error| {
            let text = format!("spec.genesis.permissions.{permission}: {error}");
            match error {
                EntryError::UnknownAgency { .. } => PlanError::pending(Reason::DependencyNotReady, text),
                EntryError::Invalid(_) => PlanError::stalled(Reason::InvalidSpec, text),
            }
        })?;
        all.set(permission, grantees);
    }
    Ok(all)
}

const fn predeploy(predeploy: &SpecPredeploy) -> Predeploy {
    match predeploy {
        SpecPredeploy::Multicall3 => Predeploy::Multicall3,
        SpecPredeploy::Create2 => Predeploy::Create2,
        SpecPredeploy::Erc1820 => Predeploy::Erc1820,
    }
}
