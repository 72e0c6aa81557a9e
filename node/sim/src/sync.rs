//! Carries out the outputs of the node's own sync, and imports blocks as its executor does.

use std::time::Duration;

use alloy_primitives::Bytes;
use althing_consensus::{BlockDecoder, Input, Outcome, To};
use althing_replication::import::{check_place, height_signed_by};
use althing_replication::sync::{SyncEvent, SyncMessage, SyncOutput, SyncedBlock};
use althing_types::NodeId;

use crate::block::{self, Block, Reader};
use crate::cluster::Cluster;
use crate::disk::StoredBlock;
use crate::event::Event;
use crate::lines::Lane;
use crate::network::Module;

impl Cluster {
    pub(crate) fn sync_step(&mut self, n: usize, event: SyncEvent) {
        let now = self.now(n);
        let outputs = self.with_machines(n, |it, host| it.sync.step(now, host, event));
        self.apply_sync(n, outputs);
    }

    pub(crate) fn sync_message(&mut self, from: usize, to: usize, bytes: &Bytes) {
        let (now, peer) = (self.now(to), self.id(from));
        let outputs = self.with_machines(to, |it, host| it.sync.receive(now, host, peer, bytes));
        self.apply_sync(to, outputs);
        if self.nodes[to].liar.is_some()
            && let Ok(SyncMessage::Status(status)) = SyncMessage::decode(bytes)
        {
            let identity = self.nodes[from].identity;
            let lies = self.lie(to, |liar, context| liar.heard(context, identity, status));
            self.send_all(to, lies.unwrap_or_default());
        }
    }

    pub(crate) fn serve(&mut self, n: usize) {
        let now_ms = self.clock.now_ms();
        let answer = self.with_machines(n, |it, host| it.sync.serve(now_ms, host, &|| Duration::ZERO));
        self.apply_sync(n, answer.into_iter().collect());
    }

    fn apply_sync(&mut self, n: usize, mut outputs: Vec<SyncOutput>) {
        self.apply_old_sync_rules(n, &mut outputs);
        for output in outputs {
            match output {
                SyncOutput::Send { to, message } => {
                    for other in self.peers(n, to) {
                        self.send_sync(n, other, message.clone());
                    }
                }
                SyncOutput::Import { peer, blocks } => {
                    let (after, process) = (self.disk_ms(15, 500), self.nodes[n].process);
                    let event = Event::Import {
                        node: n,
                        process,
                        peer,
                        blocks,
                    };
                    self.clock.after(after, event);
                }
                SyncOutput::AbstainThrough(end) => self.abstain_through(n, end),
                SyncOutput::SubmitBarrier => self.submit_barrier(n),
                SyncOutput::MayBegin => self.release_work(n),
                SyncOutput::NotDue => {}
                SyncOutput::Malformed { peer, .. } | SyncOutput::Punish(peer) => self.punish(n, peer),
            }
        }
    }

    /// Sends a message, after any Byzantine alteration.
    fn send_sync(&mut self, n: usize, to: usize, message: SyncMessage) {
        let message = match message {
            SyncMessage::Status(status) => {
                let told = self.lie(n, |liar, context| liar.status(context, status));
                let told = told.unwrap_or(status);
                self.oracle.counts.false_heights += u64::from(told.height != status.height);
                SyncMessage::Status(told)
            }
            SyncMessage::Blocks(blocks) if self.nodes[n].liar.is_some() => {
                let count = blocks.len();
                let told = self.lie(n, |liar, context| liar.blocks(context, blocks)).flatten();
                self.oracle.counts.withheld_blocks += (count - told.as_ref().map_or(0, Vec::len)) as u64;
                let Some(told) = told else { return };
                SyncMessage::Blocks(told)
            }
            other => other,
        };
        let (lane, content) = match &message {
            SyncMessage::Status(_) => (Lane::Consensus, 0),
            SyncMessage::Request(_) => (Lane::Bulk, 0),
            SyncMessage::Blocks(blocks) => (
                Lane::Bulk,
                blocks.iter().map(|it| block::content_bytes(&it.block)).sum(),
            ),
        };
        self.send_on_connection(n, to, (lane, Module::Sync), message.encode(), content);
    }

    /// Closes the connections to a peer, which dials again.
    pub(crate) fn punish(&mut self, n: usize, peer: NodeId) {
        if !self.nodes[n].faulty {
            self.oracle.punished(n, peer);
        }
        for other in self.peers(n, To::One(peer)) {
            self.connect(n, other, false);
            self.connect(other, n, false);
        }
        let again = self.random.between(100, 2_000);
        self.clock.after(again, Event::Links);
    }

    /// Writes blocks up to the first bad one, and tells the core of the last.
    pub(crate) fn import(&mut self, n: usize, peer: NodeId, blocks: Vec<SyncedBlock>) {
        self.flush(n);
        let is_snapshot = self.plan.joins_from_snapshot && self.nodes[n].ledger.head().height == 0;
        let (mut last, mut signed, mut is_refused) = (None, None, false);
        for synced in blocks {
            let ledger = &self.nodes[n].ledger;
            if synced.certificate.height <= ledger.head().height {
                continue;
            }
            let sealers = self.plan.sealers(ledger.epoch());
            let Some(stored) = self.verified(n, synced) else {
                is_refused = true;
                break;
            };
            signed = height_signed_by(&self.id(n), &stored.certificate, &sealers).or(signed);
            last = Some(Input::Imported {
                head: stored.block.head(self.hash()),
                certificate: stored.certificate.clone(),
                sealers,
                next_sealers: self.plan.sealers(stored.epoch),
                recovery: None,
            });
            self.oracle.counts.imported += u64::from(!self.nodes[n].faulty);
            self.decide(n, stored);
            self.flush(n);
        }
        if let Some(imported) = last {
            self.detect_lost_votes(n, signed.filter(|_| !is_snapshot));
            self.feed(n, imported);
            self.pool_changed(n);
        }
        if is_refused {
            self.sync_step(n, SyncEvent::Refused { peer });
        }
        self.sync_step(n, SyncEvent::ImportDone);
    }

    fn verified(&mut self, n: usize, SyncedBlock { block, certificate }: SyncedBlock) -> Option<StoredBlock> {
        let (head, epoch) = (self.nodes[n].ledger.head(), self.nodes[n].ledger.epoch());
        let summary = Reader::new(self.hash()).describe(&block)?;
        check_place((head.height, head.hash), &summary, &certificate).ok()?;
        let (protocol, sealers) = (self.plan.protocol, self.plan.sealers(epoch));
        let certified = protocol.verify_certificate(&certificate, self.suite.as_ref(), self.genesis.into(), &sealers);
        certified.ok()?;
        if let Outcome::Invalid { reason } = self.execute(n, &block) {
            self.oracle.halted(n, summary.height, &reason);
            return None;
        }
        let block = Block::decode(&block)?;
        Some(StoredBlock {
            epoch: self.plan.epoch_after(epoch, &block),
            block,
            hash: summary.hash,
            certificate,
        })
    }
}
