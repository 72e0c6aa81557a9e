//! The prestate tracer. The journal spans a block, so the part of one transaction is cut out of it for revm-inspectors.

use alloy_rpc_types_trace::geth::{PreStateConfig, PreStateFrame};
use althing_types::{Bytes, StateError, StateReader};
use revm::bytecode::Bytecode;
use revm::context::result::{ExecutionResult, ResultAndState, ResultGas};
use revm::database::InMemoryDB;
use revm::state::{Account, AccountInfo, EvmState, TransactionId};
use revm_inspectors::tracing::GethTraceBuilder;

use super::room::{Room, hex};
use crate::host::Host;

/// Bytes of an account beside its code, and of a slot, each before and after.
const ACCOUNT_BYTES: usize = 512;
const SLOT_BYTES: usize = 280;

pub(super) struct Prestate {
    config: PreStateConfig,
    /// The journal marks each account and slot with the last transaction that loaded it.
    transaction: TransactionId,
}

impl Prestate {
    pub(super) const fn new(config: PreStateConfig, host: &Host<'_>) -> Self {
        Self {
            config,
            transaction: host.journaled_state.inner.transaction_id,
        }
    }

    /// It is incomplete if the room is exceeded afterwards.
    pub(super) fn finish(
        self,
        host: &Host<'_>,
        state: &dyn StateReader,
        room: &mut Room,
    ) -> Result<PreStateFrame, StateError> {
        let mut before = InMemoryDB::default();
        let mut after = EvmState::default();
        let journal = host.journaled_state.inner.state.iter();
        for (address, account) in journal.filter(|(_, account)| account.transaction_id == self.transaction) {
            let mut old = account.original_info();
            let new = self.own_part(account);
            let is_unchanged = old == new.info && new.storage.is_empty() && !new.is_selfdestructed();
            if self.config.is_diff_mode() && is_unchanged {
                continue;
            }
            let mut bytes = ACCOUNT_BYTES + new.storage.len() * SLOT_BYTES;
            if self.config.code_enabled() {
                // Not through the block's cache, which counts the code that it loads against the next transaction's limit.
                if old.code.is_none() && !old.is_empty_code_hash() {
                    old.code = Some(Bytecode::new_legacy(state.code(&old.code_hash)?));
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
            // The library shows an end of a delegation (EIP-7702) like code that has not changed.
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

    /// An account without the slots and marks that earlier transactions left on it.
    fn own_part(&self, account: &Account) -> Account {
        let mut own = Account::from(account.info.clone());
        if self.config.storage_enabled() {
            let slots = account.storage.iter().filter(|(_, slot)| {
                slot.transaction_id == self.transaction && (slot.is_changed() || !self.config.is_diff_mode())
            });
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
