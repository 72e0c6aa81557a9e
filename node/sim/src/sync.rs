//! Block sync: nodes announce heights, and request, verify and import missing blocks.

use althing_consensus::{Input, Outcome};
use althing_types::NodeId;

use crate::byzantine::Recipient;
use crate::cluster::Cluster;
use crate::disk::StoredBlock;
use crate::event::Event;
use crate::network::Packet;

/// The interval between status announcements.
pub(crate) const STATUS_MS: u64 = 1_000;

impl Cluster {
    /// Announces a node's height to its peers, and gossips the recent transactions to it again.
    pub(crate) fn status(&mut self, n: usize) {
        self.clock.after(STATUS_MS, Event::Status { node: n });
        if !self.nodes.get(n).is_some_and(|node| node.up) {
            return;
        }
        let others: Vec<usize> = self
            .nodes
            .get(n)
            .map(|node| node.connected.iter().copied().collect())
            .unwrap_or_default();
        for other in others {
            self.on_connect(n, other);
        }
        for transaction in self.recent() {
            self.gossip(n, transaction);
        }
    }

    /// Requests the missing blocks from a random peer of `from`.
    pub(crate) fn fetch(&mut self, n: usize, from: &[NodeId]) {
        let asked = from
            .get(self.random.index(from.len()))
            .and_then(|id| self.plan.identity(id));
        let mine = self.nodes.get(n).map(|node| node.ledger.head().height);
        if let (Some(identity), Some(mine)) = (asked, mine) {
            self.send(n, Recipient::One(identity), &Packet::Request(mine));
        }
    }

    pub(crate) fn ask(&mut self, n: usize, other: usize, above: u64) {
        if let Some(identity) = self.nodes.get(other).map(|node| node.identity) {
            self.send(n, Recipient::One(identity), &Packet::Request(above));
        }
    }

    /// Verifies each block's certificate, executes and writes the block, and notifies the core.
    pub(crate) fn import(&mut self, n: usize, blocks: Vec<StoredBlock>) {
        let reader = self.hash();
        self.flush(n);
        for mut stored in blocks {
            let Some(node) = self.nodes.get(n) else { return };
            let (head, epoch) = (node.ledger.head(), node.ledger.epoch());
            let bytes = stored.block.encode();
            let sealers = self.plan.sealers(epoch);
            let next = stored.block.height == head.height + 1 && stored.block.hash(reader) == stored.hash;
            let is_for_block =
                stored.certificate.block == stored.hash && stored.certificate.height == stored.block.height;
            let suite = self.suite.as_ref();
            let certified =
                self.plan
                    .protocol
                    .verify_certificate(&stored.certificate, suite, self.genesis.into(), &sealers);
            if !next || !is_for_block || certified.is_err() {
                continue;
            }
            let Outcome::Valid { next_sealers } = self.execute(n, &bytes) else {
                continue;
            };
            stored.epoch = self.plan.epoch_after(epoch, &stored.block);
            let head = stored.block.head(reader);
            let certificate = stored.certificate.clone();
            self.oracle.counts.imported += u64::from(self.nodes.get(n).is_some_and(|node| !node.faulty));
            self.decide(n, stored);
            self.flush(n);
            self.feed(
                n,
                Input::Imported {
                    head,
                    certificate,
                    sealers,
                    next_sealers,
                    recovery: None,
                },
            );
            for input in self.work(n) {
                self.feed(n, input);
            }
        }
    }

    pub(crate) fn answer(&mut self, from: usize, to: usize, above: u64) {
        let blocks = self
            .nodes
            .get(to)
            .map(|node| node.ledger.above(above))
            .unwrap_or_default();
        let lied = self.lie(to, |liar, context| liar.blocks(context, blocks.clone()));
        let recipient = self.nodes.get(from).map(|node| Recipient::One(node.identity));
        if let Some(recipient) = recipient {
            self.send(to, recipient, &Packet::Blocks(lied.unwrap_or(blocks)));
        }
    }
}
