//! The simulated shell around a core: ledger, pool, block building and execution.

use alloy_primitives::Bytes;
use althing_consensus::{BuiltBlock, Input, Outcome, Slot};
use althing_replication::sync::SyncEvent;

use crate::block::Block;
use crate::cluster::Cluster;
use crate::disk::StoredBlock;
use crate::invariants::Commitment;

impl Cluster {
    /// Records a final decision and queues the block for writing.
    pub(crate) fn decide(&mut self, n: usize, stored: StoredBlock) {
        self.oracle.schedule.latest_ms = self.latest_unix_ms();
        let Some(node) = self.nodes.get_mut(n) else { return };
        if !node.faulty {
            let StoredBlock {
                block,
                hash,
                certificate,
                ..
            } = &stored;
            self.oracle.committed(
                Commitment {
                    node: n,
                    block,
                    hash: *hash,
                    certificate,
                },
                &self.plan,
            );
        }
        self.trace.committed(self.clock.now_ms(), n, &stored);
        // A restarted core can decide a height again.
        if stored.block.height > node.ledger.head().height + node.decided.len() as u64 {
            node.decided.push_back(stored);
        }
    }

    /// Writes the decided blocks. The real executor runs jobs in order, so later jobs must see them.
    pub(crate) fn flush(&mut self, n: usize) {
        while let Some(stored) = self.nodes[n].decided.pop_front() {
            let forgotten = self.with_machines(n, |it, _| it.abstention.forgets(stored.block.height));
            let (node, transactions) = (&mut self.nodes[n], stored.block.transactions.len());
            node.log.prune(stored.block.height, forgotten);
            node.pool.included(&stored.block.transactions);
            node.ledger.write(stored);
            let is_writing = !node.decided.is_empty();
            let restart = self.with_machines(n, |machines, _| {
                machines.pool_report.written(transactions);
                machines.abstention.written(is_writing)
            });
            if restart.is_some() {
                self.start_core(n, restart);
            }
            self.sync_step(n, SyncEvent::Committed);
            self.pool_changed(n);
        }
    }

    /// Executes a block over the ledger's head, as every node does.
    pub(crate) fn execute(&self, n: usize, bytes: &Bytes) -> Outcome {
        let invalid = |reason: &str| Outcome::Invalid {
            reason: reason.to_owned(),
        };
        let (Some(node), Some(block)) = (self.nodes.get(n), Block::decode(bytes)) else {
            return invalid("no block");
        };
        let head = node.ledger.head();
        if (block.parent, block.height) != (head.hash, head.height + 1) {
            return invalid("it does not extend the head");
        }
        if block.corrupt || block.unix_ms <= head.unix_ms {
            return invalid("the state root differs");
        }
        if !self.plan.is_in_step(&head, &block, node.ledger.epoch()) {
            return invalid("it does not fit the schedule");
        }
        let unknown = |transaction: &u64| !self.submitted.contains(transaction);
        if block
            .transactions
            .iter()
            .any(|t| unknown(t) || node.ledger.includes(*t))
        {
            return invalid("a transaction does not execute");
        }
        Outcome::Valid {
            next_sealers: self.plan.sealers(self.plan.epoch_after(node.ledger.epoch(), &block)),
        }
    }

    pub(crate) fn build(&mut self, n: usize, slot: Slot, parent: althing_consensus::Head, may_be_empty: bool) {
        let unix_ms = self.unix_ms(n);
        let salt = self.random.any();
        let hash = self.hash();
        self.flush(n);
        let Some(node) = self.nodes.get(n) else { return };
        let transactions = node.pool.offer(&self.plan);
        let current = node.ledger.head() == parent && parent.height + 1 == slot.height;
        let empty = transactions.is_empty() && !may_be_empty;
        let built = (current && !empty).then(|| {
            let proposer = u8::try_from(node.identity).unwrap_or_default();
            let sealers = self.plan.sealers(node.ledger.epoch());
            let unix_ms = self.plan.block_ms(&parent, unix_ms, node.identity, &sealers);
            let height = slot.height;
            let block = Block {
                height,
                parent: parent.hash,
                unix_ms,
                proposer,
                salt,
                corrupt: false,
                transactions,
            };
            self.oracle.schedule.built(block.hash(hash));
            BuiltBlock {
                candidate: block.candidate(hash),
                next_sealers: self.plan.sealers(self.plan.epoch_after(node.ledger.epoch(), &block)),
            }
        });
        self.feed(n, Input::Built { slot, built });
    }
}
