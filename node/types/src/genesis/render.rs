//! Writes a [`Genesis`] as the text of `group.N.genesis`.

use super::{ConsensusKind, EvmHash, Genesis, Predeploy, SNAPSHOT_INTERVAL_DEFAULT, StateKind};
use crate::ini_file::{IniWriter, thousandths_text};
use crate::permissions::Permission;

/// Writes a `group.N.genesis` that [`super::parse_genesis`] reads back to the same value.
pub fn render_genesis(genesis: &Genesis) -> String {
    let mut ini = IniWriter::default();
    write_consensus(&mut ini, genesis);
    ini.section("state").plain("type", state_name(genesis.state));
    if genesis.snapshot_interval != SNAPSHOT_INTERVAL_DEFAULT {
        ini.plain("snapshot_interval", genesis.snapshot_interval);
    }
    ini.section("tx").plain("gas_limit", genesis.gas_limit);
    ini.section("group")
        .plain("id", genesis.group_id)
        .plain("timestamp", genesis.timestamp_ms);
    ini.section("chain")
        .plain("id", genesis.chain_id)
        .plain("sm_crypto", genesis.cryptography.sm_crypto())
        .plain("protocol_version", genesis.protocol_version);
    ini.section("evm")
        .plain("chain_id", genesis.evm_chain_id)
        .plain("hash", hash_name(genesis.evm_hash));
    if genesis.evm_options.fisco_semantics {
        ini.plain("fisco_semantics", true);
    }
    if genesis.evm_options.privacy_contracts {
        ini.plain("privacy_contracts", true);
    }
    for (index, setting) in genesis.extensions.iter().enumerate() {
        ini.plain(&format!("extension.{index}"), setting);
    }
    ini.section("block").plain("bytes", genesis.block_bytes);
    if let Some(heartbeat_ms) = genesis.consensus.heartbeat_ms {
        ini.plain("heartbeat_ms", heartbeat_ms);
    }
    if !genesis.committee.seats.is_empty() {
        ini.section("committee").plain("threshold", genesis.committee.threshold);
        for (index, seat) in genesis.committee.seats.iter().enumerate() {
            ini.plain(
                &format!("seat.{index}"),
                format_args!("{:#x}:{}", seat.account, seat.weight),
            );
        }
    }
    if genesis.permissions.stated().next().is_some() {
        ini.section("permissions");
        for permission in Permission::ALL {
            ini.plain(permission.as_str(), genesis.permissions.get(permission));
        }
    }
    if !genesis.accounts.is_empty() {
        ini.section("accounts").plain("list", genesis.accounts.json());
    }
    if let Some(snapshot) = &genesis.snapshot {
        ini.section("snapshot").plain("hash", snapshot.hash);
        if let Some(block) = snapshot.source_block {
            ini.plain("source_block", block);
        }
        if let Some(hash) = snapshot.source_block_hash {
            ini.plain("source_block_hash", hash);
        }
        if snapshot.source_stopped {
            ini.plain("source_stopped", true);
        }
    }
    ini.section("predeploy");
    for (word, predeploy) in [("multicall3", Predeploy::Multicall3), ("create2", Predeploy::Create2)] {
        ini.plain(word, genesis.predeploys.contains(&predeploy));
    }
    // Written only if enabled, so that the existing files of other groups do not change.
    if genesis.predeploys.contains(&Predeploy::Erc1820) {
        ini.plain("erc1820", true);
    }
    ini.finish()
}

fn write_consensus(ini: &mut IniWriter, genesis: &Genesis) {
    ini.section("consensus")
        .plain("consensus_type", kind_word(genesis.consensus.kind))
        .plain("max_trans_num", genesis.consensus.max_transactions)
        .plain("consensus_timeout", thousandths_text(genesis.consensus.timeout_ms));
    if let Some(step_ms) = genesis.consensus.step_ms {
        ini.plain("step_duration", thousandths_text(step_ms));
    }
    for (index, sealer) in genesis.sealers.as_slice().iter().enumerate() {
        ini.plain(&format!("node.{index}"), sealer);
    }
}

const fn kind_word(kind: ConsensusKind) -> &'static str {
    match kind {
        ConsensusKind::Pbft => "pbft",
        ConsensusKind::Raft => "raft",
        ConsensusKind::Aura => "aura",
    }
}

const fn state_name(state: StateKind) -> &'static str {
    match state {
        StateKind::Storage => "storage",
        StateKind::Mpt => "mpt",
    }
}

const fn hash_name(hash: EvmHash) -> &'static str {
    match hash {
        EvmHash::Keccak256 => "keccak256",
        EvmHash::Sm3 => "sm3",
    }
}
