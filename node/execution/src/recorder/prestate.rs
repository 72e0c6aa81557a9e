//! Implements geth's `prestateTracer`. The accounts and slots in the transaction's journal are passed to
//! revm-inspectors.

use alloy_rpc_types_trace::geth::{PreStateConfig, PreStateFrame};
use althing_types::{Bytes, StateError};
use revm::bytecode::Bytecode;
use revm::context::result::{ExecutionResult, ResultAndState, ResultGas};
use revm::database::InMemoryDB;
use revm::state::{Account, AccountInfo, EvmState};
use revm_inspectors::tracing::GethTraceBuilder;

use super::room::{Room, hex};
use crate::host::Host;

/// The bytes that an account's old and new values count towards the trace size limit, excluding code and storage.
/// `SLOT_BYTES` is the equivalent for a slot.
const ACCOUNT_BYTES: usize = 512;
const SLOT_BYTES: usize = 280;

/// The state of `prestateTracer` for one transaction.
pub(super) struct Prestate {
    config: PreStateConfig,
}

impl Prestate {
    pub(super) const fn new(config: PreStateConfig) -> Self {
        Self { config }
    }

    /// Builds the trace of the accounts that the transaction accessed. The result is incomplete if it exhausts the size
    /// budget `room`, which the caller must check.
    pub(super) fn finish(self, host: &Host<'_>, room: &mut Room) -> Result<PreStateFrame, StateError> {
        let mut before = InMemoryDB::default();
        let mut after = EvmState::default();
        for (address, account) in &host.journaled_state.inner.state {
            let mut old = account.original_info();
            let new = self.shown_part(account);
            let is_unchanged = old == new.info && new.storage.is_empty() && !new.is_selfdestructed();
            if self.config.is_diff_mode() && is_unchanged {
                continue;
            }
            let mut bytes = ACCOUNT_BYTES + new.storage.len() * SLOT_BYTES;
            if self.config.code_enabled() {
                if old.code.is_none() && !old.is_empty_code_hash() {
                    old.code = Some(Bytecode::new_legacy(
                        host.journaled_state.database.bytes(&old.code_hash)?,
                    ));
                }
                let length = |info: &AccountInfo| info.code.as_ref().map_or(0, Bytecode::len);
                bytes += hex(length(&old).max(length(&new.info)));
            }
            if !room.take(bytes) {
                break;
            }
            before.insert_account_info(*address, old);
            after.insert(*address, new);
        }
        // The library asks for a result and does not read it.
        let unread: ExecutionResult = ExecutionResult::Revert {
            gas: ResultGas::default(),
            logs: Vec::new(),
            output: Bytes::new(),
        };
        let outcome = ResultAndState::new(unread, after);
        let Ok(mut frame) = GethTraceBuilder::new(Vec::new()).geth_prestate_traces(&outcome, &self.config, &before);
        if let PreStateFrame::Diff(diff) = &mut frame {
            // The library reports a removed delegation (EIP-7702) as unchanged code.
            for (address, after) in &mut diff.post {
                let had_code = diff
                    .pre
                    .get(address)
                    .is_some_and(|it| it.code.as_ref().is_some_and(|code| !code.is_empty()));
                if had_code
                    && outcome
                        .state
                        .get(address)
                        .is_some_and(|it| it.info.is_empty_code_hash())
                {
                    after.code = Some(Bytes::new());
                }
            }
        }
        Ok(frame)
    }

    /// Returns a copy of `account` with only the slots and status flags that the trace shows.
    fn shown_part(&self, account: &Account) -> Account {
        let mut own = Account::from(account.info.clone());
        if self.config.storage_enabled() {
            let slots = account
                .storage
                .iter()
                .filter(|(_, slot)| slot.is_changed() || !self.config.is_diff_mode());
            own.storage = slots.map(|(key, slot)| (*key, slot.clone())).collect();
        }
        if account.is_created_locally() {
            own.mark_created();
        }
        if account.is_selfdestructed_locally() {
            own.mark_selfdestruct();
        }
        own
    }
}
