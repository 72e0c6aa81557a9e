//! Runs the `constructor` of an account in a chain specification of Parity, which creates the contract at a given address.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_crypto::StandardSuite;
use althing_types::genesis::{EvmHash, GAS_LIMIT_DEFAULT, SNAPSHOT_INTERVAL_DEFAULT, TIMEOUT_MS_DEFAULT};
use althing_types::{Address, Bytes, ChangeSet, GroupId, StateReader};
use revm::context::TxEnv;
use revm::primitives::TxKind;

use crate::evm::{Purpose, machine, transact};
use crate::host::effects;
use crate::state::{AncestorPolicy, StateCache};
use crate::{BlockContext, BlockLimits, ChainIds, Rules, decode_revert_reason, system_addresses};

/// The reason why a constructor created no contract.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its constructor fails: {0}")]
pub struct ConstructorError(String);

/// Runs `init_code` as the constructor of a contract at `address`, and returns its changes to `state`. As in Parity, the
/// sender is address 0, and the block has the number 0. `state` must have neither code nor a nonce at `address`.
///
/// # Errors
///
/// Fails if the constructor reverts, halts, or exceeds the limits of a read-only call.
pub fn run_constructor(
    state: &dyn StateReader,
    address: Address,
    init_code: Bytes,
    chain_id: u64,
    unix_seconds: u64,
) -> Result<ChangeSet, ConstructorError> {
    let failed = |why: &dyn std::fmt::Display| ConstructorError(why.to_string());
    let rules = Rules::of_version(1, Arc::new(StandardSuite), EvmHash::Keccak256).map_err(|error| failed(&error))?;
    let block = BlockContext {
        number: 0,
        unix_ms: unix_seconds.saturating_mul(1_000),
        beneficiary: Address::ZERO,
        ids: ChainIds {
            evm: chain_id,
            chain: chain_id,
            group: GroupId::try_from(1).map_err(|error| failed(&error))?,
        },
        limits: BlockLimits {
            transactions: 1,
            bytes: u64::MAX,
            gas: GAS_LIMIT_DEFAULT,
            timeout_ms: TIMEOUT_MS_DEFAULT,
            heartbeat_ms: 0,
            snapshot_interval: SNAPSHOT_INTERVAL_DEFAULT,
            resources: crate::ResourceLimits::for_timeout(TIMEOUT_MS_DEFAULT),
        },
    };
    let never = AtomicBool::new(false);
    let cache = StateCache::new(state, AncestorPolicy::MayBeMissing);
    let mut machine = machine(&rules, &block, rules.block_env(&block), cache, &never);
    machine.ctx.chain.next_contract = Some(address);
    let transaction = TxEnv {
        gas_limit: block.limits.gas,
        kind: TxKind::Create,
        data: init_code,
        chain_id: None,
        ..TxEnv::default()
    };
    let work = block.limits.resources.call_work;
    let outcome =
        transact(&mut machine, transaction, Purpose::Call, work).map_err(|error| failed(&format!("{error:?}")))?;
    if !outcome.result.is_success() {
        let reason = outcome.result.output().and_then(|output| decode_revert_reason(output));
        return Err(failed(
            &reason
                .as_deref()
                .unwrap_or("it reverts or halts without a message")
                .escape_debug(),
        ));
    }
    let effects = effects(&mut machine.ctx);
    let state = &mut machine.ctx.journaled_state.database;
    state.commit(effects);
    let mut changes = state.changes();
    // The creation has only raised the nonce of its sender.
    changes.accounts.remove(&Address::ZERO);
    // The other chain had no system contracts. One of them has recorded the sender as the new contract's manager.
    let system: Vec<_> = system_addresses(rules.version(), rules.options()).collect();
    changes.storage.retain(|(owner, _), _| !system.contains(owner));
    Ok(changes)
}
