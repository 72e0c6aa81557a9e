//! Implements `SyncHost`, through which the block sync state machine reads the ledger, the pool and the state of the
//! network.

use std::ops::RangeInclusive;
use std::sync::atomic::Ordering;

use althing_consensus::Head;
use althing_execution::governance;
use althing_replication::sync::{Local, SyncHost, SyncedBlock, TransactionStatus};
use althing_types::{B256, NodeId, Part};
use tracing::warn;

use crate::context::Context;

impl SyncHost for Context {
    fn local(&self) -> Local {
        let stored = self.ledger.head();
        let head = Head {
            height: stored.height,
            hash: stored.hash,
            unix_ms: stored.unix_ms(),
        };
        let voted = self.voted.load(Ordering::Relaxed);
        let halted = self.halt.reason().is_some();
        Local {
            genesis_height: self.ledger.genesis().height(),
            available: self.available(),
            is_below_checkpoint: self.awaited_checkpoint().is_some(),
            can_sign: self.key.fault().is_none(),
            ..Local::new(head, stored.next_sealers.clone(), voted, &self.consensus.load(), halted)
        }
    }

    fn is_member(&self, peer: &NodeId) -> bool {
        self.group_sender.members().receives(peer)
    }

    fn was_member(&self, peer: &NodeId, height: u64) -> bool {
        let ledger = &self.ledger;
        let sealers = ledger.sealers(height).ok().flatten();
        if sealers.is_some_and(|sealers| sealers.contains(peer)) {
            return true;
        }
        let before = height.checked_sub(1).and_then(|before| ledger.state_at(before).ok());
        let before = before.and_then(|state| governance(&state).ok().flatten());
        before.is_some_and(|before| before.members().contains_key(peer))
    }

    fn receives_status(&self, peer: &NodeId) -> bool {
        self.group_sender.members().receives_status(peer)
    }

    fn connected(&self) -> Vec<NodeId> {
        self.group_sender.network().peers()
    }

    fn received_bytes(&self, peer: &NodeId) -> u64 {
        self.group_sender.network().received_bytes(peer)
    }

    fn has_own_waiting(&self, ages_ms: RangeInclusive<u64>) -> bool {
        let found = self
            .pool
            .waiting_hashes(1, |origin, age_ms| origin.is_ours() && ages_ms.contains(&age_ms));
        !found.is_empty()
    }

    fn holds_sync(&self, highest: u64) -> bool {
        let next = self.ledger.head().height + 1;
        let trusted = self.trusted.lock();
        let is_unproved = next <= trusted.trust.height() && trusted.ancestors.hash(next).is_none();
        is_unproved || self.joining.holds_sync(highest.max(trusted.trust.height()))
    }

    fn transaction_status(&self, hash: &B256) -> TransactionStatus {
        // The pool is asked first, because a transaction leaves it only after its block is in the ledger.
        if self.pool.get(hash).is_some() {
            return TransactionStatus::Pending;
        }
        match self.ledger.transaction_position(hash) {
            Ok(Some((height, _))) => TransactionStatus::Committed { height },
            Ok(None) | Err(_) => TransactionStatus::Unknown,
        }
    }

    fn hash(&self, height: u64) -> Option<B256> {
        self.ledger.header(height).ok().flatten().map(|header| header.hash)
    }

    fn block(&self, height: u64) -> Option<SyncedBlock> {
        if height < self.ledger.oldest_sealed(Part::Body) {
            return None;
        }
        let warn = |error: &_| warn!(height, "a block cannot be read for a peer: {error}");
        let stored = self.ledger.block(height).inspect_err(warn).ok()??;
        Some(SyncedBlock {
            block: stored.block.encode().into(),
            certificate: self.ledger.certificate(height).inspect_err(warn).ok()??,
        })
    }
}
