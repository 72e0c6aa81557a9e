//! Builds the genesis block from a group's genesis. This block has no proposer and no transactions.

use alloy_consensus::constants::{EMPTY_OMMER_ROOT_HASH, EMPTY_ROOT_HASH};
use althing_types::{B256, Block, Genesis, HashFn, Header, Section};

/// Builds a group's genesis block, with an Ethereum London header and the genesis hash in its consensus metadata (`Section`).
pub(super) fn genesis_block(genesis: &Genesis, genesis_hash: B256, state_root: B256, hash: HashFn) -> Block {
    let section = Section {
        protocol_version: genesis.protocol_version,
        unix_ms: genesis.timestamp_ms,
        proposer: Default::default(),
        next_sealers: genesis.sealers.hash(hash),
        genesis: Some(genesis_hash),
        proof_roots: None,
        totals: None,
        snapshot_schedule: None,
        snapshot: None,
    };
    let header = Header {
        number: genesis.height(),
        parent_hash: genesis.parent_hash(),
        ommers_hash: EMPTY_OMMER_ROOT_HASH,
        state_root,
        transactions_root: EMPTY_ROOT_HASH,
        receipts_root: EMPTY_ROOT_HASH,
        gas_limit: genesis.gas_limit,
        timestamp: genesis.timestamp_ms / 1000,
        extra_data: section.hash(hash).into(),
        base_fee_per_gas: Some(0),
        ..Header::default()
    };
    Block {
        header,
        section,
        transactions: Vec::new(),
    }
}
