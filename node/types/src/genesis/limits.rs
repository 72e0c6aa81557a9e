//! Genesis validation, independent of the source format: numeric ranges and rules between fields.

use std::ops::RangeInclusive;

use super::{AccountFault, AccountsError, ConsensusConfig, ConsensusKind, Genesis, GenesisError, GoverningAccounts};
use crate::codec::{BLOCK_CONTENT_BYTES_MAX, SEALERS_MAX};

/// The largest integer that JavaScript clients can read without loss of precision.
const SAFE_INTEGER: u64 = (1 << 53) - 1;

/// The protocol versions that a genesis may name. A node supports fewer, and checks its own limit when it opens the
/// group.
pub(super) const PROTOCOL_VERSIONS: RangeInclusive<u32> = 1..=65_535;
/// The valid chain ids of a consortium: those from which [`super::default_evm_chain_id`] can derive an EVM chain id.
pub const CHAIN_IDS: RangeInclusive<u64> = 1..=SAFE_INTEGER / 32_768;
/// The valid EVM chain ids, limited to what wallets can represent.
pub(super) const EVM_CHAIN_IDS: RangeInclusive<u64> = 1..=SAFE_INTEGER;
/// The valid range for the time of block 0, in milliseconds since 1970.
pub(super) const TIMESTAMPS: RangeInclusive<u64> = 0..=SAFE_INTEGER;
/// The valid numbers of the block from which a genesis snapshot was taken. The group continues these numbers, and
/// Raft's terms suffice for 2^40 heights, so nine tenths of those remain.
pub const SOURCE_BLOCKS: RangeInclusive<u64> = 0..=100_000_000_000;
/// The lowest gas limit of a group with a genesis snapshot. It covers the intrinsic gas of a chunk of the usual size, and no vote
/// can raise it until the snapshot is loaded.
const SNAPSHOT_GAS_LIMIT_MIN: u64 = 10_000_000;
/// The valid range for the limit on transactions per block.
pub(super) const TRANSACTIONS: RangeInclusive<u32> = 1..=crate::codec::BLOCK_TRANSACTIONS_MAX;
/// The valid range for the timeout of the first consensus round, in milliseconds. No round may last longer than a
/// minute (spec/ledger.md 3).
pub(super) const TIMEOUTS: RangeInclusive<u64> = 100..=60_000;
/// The valid range for the interval between an idle group's empty blocks, in milliseconds.
pub(super) const HEARTBEATS: RangeInclusive<u64> = 100..=3_600_000;
/// The valid range for the duration of an Aura step (one proposer's time slot), in milliseconds. Nodes regularly attest
/// on the chain that they are running. With longer steps, two missed ones would take over half the lifetime of such an
/// attestation, and the group would count as stalled.
pub(super) const STEPS: RangeInclusive<u64> = 100..=10_000;
/// The valid range for the gas limit of a transaction. The minimum is that of FISCO's `tx_gas_limit`.
pub(super) const GAS_LIMITS: RangeInclusive<u64> = 100_000..=SAFE_INTEGER;
/// The valid range for the block size limit, in bytes.
pub(super) const BLOCK_BYTES: RangeInclusive<u64> = 65_536..=BLOCK_CONTENT_BYTES_MAX as u64;
/// The valid range for the number of blocks between two state snapshots.
pub const SNAPSHOT_INTERVALS: RangeInclusive<u64> = 10..=1_000_000;
/// The valid range for the voting weight of a member of the governance committee.
pub(super) const WEIGHTS: RangeInclusive<u32> = 1..=1_000_000;
/// The valid range for the committee's threshold: the percentage of the total weight that votes must exceed
/// (spec/governance.md 1).
pub(super) const THRESHOLDS: RangeInclusive<u32> = 50..=99;
/// The maximum number of seats in a governance committee.
pub(super) const SEATS_MAX: usize = 256;

/// Validates the numeric ranges of a genesis and the rules between its fields. `source` names the file or document in
/// errors.
pub(super) fn check(source: &str, genesis: &Genesis) -> Result<(), GenesisError> {
    let range = |field, found: u64, range: RangeInclusive<u64>| {
        if range.contains(&found) {
            Ok(())
        } else {
            Err(rule(
                source,
                field,
                found,
                format!("{} to {}", range.start(), range.end()),
            ))
        }
    };
    let small = |range: &RangeInclusive<u32>| u64::from(*range.start())..=u64::from(*range.end());
    range(
        "protocolVersion",
        genesis.protocol_version.into(),
        small(&PROTOCOL_VERSIONS),
    )?;
    range("chainId", genesis.chain_id, CHAIN_IDS)?;
    range("timestampMs", genesis.timestamp_ms, TIMESTAMPS)?;
    if let Some(snapshot) = &genesis.snapshot {
        range(
            "snapshot.sourceBlock",
            snapshot.source_block.unwrap_or(0),
            SOURCE_BLOCKS,
        )?;
        range("gasLimit", genesis.gas_limit, SNAPSHOT_GAS_LIMIT_MIN..=SAFE_INTEGER)?;
        if !genesis.accounts.is_empty() {
            let accepted = "either accounts or a snapshot; put the accounts into the snapshot";
            return Err(rule(source, "accounts", "given with a snapshot", accepted));
        }
    }
    range(
        "consensus.maxTransactions",
        genesis.consensus.max_transactions.into(),
        small(&TRANSACTIONS),
    )?;
    range("consensus.timeoutMs", genesis.consensus.timeout_ms, TIMEOUTS)?;
    range(
        "consensus.heartbeatMs",
        genesis.consensus.heartbeat_ms.unwrap_or(*HEARTBEATS.start()),
        HEARTBEATS,
    )?;
    range("evmChainId", genesis.evm_chain_id, EVM_CHAIN_IDS)?;
    range("gasLimit", genesis.gas_limit, GAS_LIMITS)?;
    range("blockBytes", genesis.block_bytes, BLOCK_BYTES)?;
    range("snapshotInterval", genesis.snapshot_interval, SNAPSHOT_INTERVALS)?;
    check_steps(source, &genesis.consensus)?;
    if !(1..=SEALERS_MAX).contains(&genesis.sealers.len()) {
        return Err(rule(
            source,
            "sealers",
            genesis.sealers.len(),
            format!("1 to {SEALERS_MAX} sealers"),
        ));
    }
    check_accounts(genesis).map_err(|error| GenesisError::Accounts(source.to_owned(), error))?;
    check_extensions(source, genesis)?;
    check_committee(source, genesis)
}

fn check_extensions(source: &str, genesis: &Genesis) -> Result<(), GenesisError> {
    for setting in genesis.extensions.iter() {
        if !setting.is_on() {
            return Err(rule(source, "extensions", setting, "a version from 1"));
        }
        let account = genesis.accounts.get(&setting.address.full());
        if account.is_some_and(|account| !account.code.is_empty()) {
            let accepted = "an address at which the genesis has no contract";
            return Err(rule(source, "extensions", setting, accepted));
        }
    }
    Ok(())
}

fn check_steps(source: &str, consensus: &ConsensusConfig) -> Result<(), GenesisError> {
    let field = "consensus.stepMs";
    let durations = format!("{} to {}", STEPS.start(), STEPS.end());
    match (consensus.kind, consensus.step_ms, consensus.heartbeat_ms) {
        (ConsensusKind::Aura, None, _) => {
            let accepted = format!(
                "{durations}, because Aura seals by the clock, one block per step: set step_duration, in seconds"
            );
            Err(rule(source, field, "none", accepted))
        }
        (ConsensusKind::Aura, Some(found), _) if !STEPS.contains(&found) => Err(rule(source, field, found, durations)),
        (ConsensusKind::Aura, _, Some(found)) => {
            let accepted = "none, because Aura makes a block in every step";
            Err(rule(source, "consensus.heartbeatMs", found, accepted))
        }
        (ConsensusKind::Aura, ..) | (_, None, _) => Ok(()),
        (_, Some(found), _) => Err(rule(source, field, found, "none, because only Aura has steps")),
    }
}

/// Rejects a genesis account that has the address of a predeployed contract, or that puts code on a seat or an
/// administrator.
fn check_accounts(genesis: &Genesis) -> Result<(), AccountsError> {
    let predeployed = genesis.predeploys.iter().map(|predeploy| predeploy.address());
    if let Some(address) = predeployed
        .clone()
        .find(|address| genesis.accounts.get(address).is_some())
    {
        let why = AccountFault::PredeployAddress;
        return Err(AccountsError::Account(address, why));
    }
    let governing = GoverningAccounts::of(genesis);
    let contracts = genesis.accounts.iter().filter(|(_, account)| !account.code.is_empty());
    for address in contracts.map(|(address, _)| *address).chain(predeployed) {
        let checked = governing.check_code_at(&address);
        checked.map_err(|why| AccountsError::Account(address, why))?;
    }
    Ok(())
}

fn check_committee(source: &str, genesis: &Genesis) -> Result<(), GenesisError> {
    let committee = &genesis.committee;
    if committee.seats.is_empty() {
        if genesis.permissions.stated().next().is_some() {
            let accepted = "permissions only with a committee, since without one any account could change them";
            return Err(rule(source, "permissions", "given without a committee", accepted));
        }
        return match committee.threshold {
            0 => Ok(()),
            found => Err(rule(source, "committee.threshold", found, "0 without seats")),
        };
    }
    if committee.seats.len() > SEATS_MAX {
        return Err(rule(
            source,
            "committee.seats",
            committee.seats.len(),
            format!("at most {SEATS_MAX} seats"),
        ));
    }
    if !THRESHOLDS.contains(&committee.threshold) {
        return Err(rule(source, "committee.threshold", committee.threshold, "50 to 99"));
    }
    for (seat, next) in committee.seats.iter().zip(committee.seats.iter().skip(1)) {
        if seat.account >= next.account {
            return Err(rule(
                source,
                "committee.seats",
                next.account,
                "every account once, in ascending order",
            ));
        }
    }
    match committee.seats.iter().find(|seat| !WEIGHTS.contains(&seat.weight)) {
        None => Ok(()),
        Some(seat) => Err(rule(source, "committee.seats.weight", seat.weight, "1 to 1000000")),
    }
}

pub(super) fn rule(source: &str, field: &'static str, found: impl ToString, accepted: impl ToString) -> GenesisError {
    GenesisError::Rule {
        source_name: source.to_owned(),
        field,
        found: found.to_string(),
        accepted: accepted.to_string(),
    }
}
