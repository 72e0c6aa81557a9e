//! Connects the node's own block sync to the model, and imports blocks by the node's own rules, in the order of its executor.

use std::time::Duration;

use alloy_primitives::B256;
use althing_consensus::{BlockDecoder, Domains, Input, OtherBranch, Record, RecoveredHeight};
use althing_replication::import::{Misplaced, check_place};
use althing_replication::sync::{BlockSync, Local, SyncEvent, SyncHost, SyncOutput, SyncedBlock, TransactionStatus};
use althing_sim::block::{Block, Reader};
use althing_types::NodeId;

use super::world::{Event, GENESIS, StoredBlock, World, carries};

/// Why an honest peer's block was not imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Refusal {
    OtherParent,
    WithoutRecovery,
    NotInstalled,
}

/// A node as its sync sees it. All nodes stay members: a recovery makes observers of the sealers that it leaves out.
struct Host<'a> {
    world: &'a World,
    node: usize,
}

impl Host<'_> {
    fn stored(&self, height: u64) -> Option<&StoredBlock> {
        let index = usize::try_from(height.checked_sub(1)?).ok()?;
        self.world.peers[self.node].chain.get(index)
    }
}

impl SyncHost for Host<'_> {
    fn has_own_waiting(&self, _: std::ops::RangeInclusive<u64>) -> bool {
        false
    }

    fn local(&self) -> Local {
        let peer = &self.world.peers[self.node];
        let (head, sealers) = (self.world.head(self.node), self.world.sealers_after(&peer.chain));
        let voted = peer.log.iter().any(Record::is_signed);
        Local::new(head, sealers, voted, &peer.core.status(), peer.halted)
    }

    fn is_member(&self, _: &NodeId) -> bool {
        true
    }

    fn was_member(&self, _: &NodeId, _: u64) -> bool {
        true
    }

    fn receives_status(&self, _: &NodeId) -> bool {
        true
    }

    fn connected(&self) -> Vec<NodeId> {
        let others = self.world.others_up(self.node);
        others.into_iter().map(|other| self.world.ids[other]).collect()
    }

    /// Answers arrive whole.
    fn received_bytes(&self, _: &NodeId) -> u64 {
        0
    }

    fn transaction_status(&self, _: &B256) -> TransactionStatus {
        TransactionStatus::Unknown
    }

    fn hash(&self, height: u64) -> Option<B256> {
        self.stored(height).map(|stored| stored.hash)
    }

    fn block(&self, height: u64) -> Option<SyncedBlock> {
        self.stored(height).map(|stored| SyncedBlock {
            block: stored.block.encode(),
            certificate: stored.certificate.clone(),
        })
    }
}

impl World {
    pub(super) fn sync_step(&mut self, node: usize, event: SyncEvent) {
        let now = self.now();
        self.with_sync(node, |sync, host| sync.step(now, host, event));
    }

    pub(super) fn sync_message(&mut self, from: usize, node: usize, bytes: &[u8]) {
        let (now, peer) = (self.now(), self.ids[from]);
        if self.peers[from].up {
            self.with_sync(node, |sync, host| sync.receive(now, host, peer, bytes));
        }
    }

    pub(super) fn wake_sync(&mut self, node: usize) {
        let now_ms = self.now_ms;
        self.peers[node].wake_ms.take_if(|at_ms| *at_ms <= now_ms);
        self.sync_step(node, SyncEvent::Wake);
        self.with_sync(node, |sync, host| {
            sync.serve(now_ms, host, &|| Duration::ZERO).into_iter().collect()
        });
    }

    /// Runs a step of a node that is up, schedules its next wake-up, and carries out the outputs.
    fn with_sync(&mut self, node: usize, step: impl FnOnce(&mut BlockSync, &Host<'_>) -> Vec<SyncOutput>) {
        let Some(mut sync) = self.peers[node].sync.take() else {
            return;
        };
        let outputs = step(&mut sync, &Host { world: self, node });
        if let Some(at_ms) = sync.wake_ms()
            && self.peers[node].wake_ms.is_none_or(|planned_ms| at_ms < planned_ms)
        {
            self.peers[node].wake_ms = Some(at_ms);
            self.after(at_ms.saturating_sub(self.now_ms), Event::WakeSync { node });
        }
        self.peers[node].sync = Some(sync);
        for output in outputs {
            match output {
                SyncOutput::Send { to, message } => self.send_sync(node, to, &message.encode()),
                SyncOutput::Import { peer, blocks } => self.import(node, peer, blocks),
                SyncOutput::Malformed { .. } | SyncOutput::Punish(_) => panic!("node {node} drops an honest peer"),
                // The group has begun, and a node with a new disk abstains to the end. The cluster covers both rules.
                _ => {}
            }
        }
    }

    /// Writes blocks up to the first of another branch, and tells the core of the last.
    fn import(&mut self, node: usize, peer: NodeId, blocks: Vec<SyncedBlock>) {
        let mut last = None;
        for synced in blocks {
            if self.peers[node].halted || synced.certificate.height <= self.head(node).height {
                continue;
            }
            match self.import_one(node, synced) {
                Ok(imported) => last = Some(imported),
                Err(refusal) => {
                    self.refusals.insert((node, refusal));
                    self.sync_step(node, SyncEvent::OtherBranch { peer });
                    break;
                }
            }
        }
        if let Some(imported) = last {
            self.feed(node, imported);
            self.work(node);
            self.adopt_if_due(node);
            self.sync_step(node, SyncEvent::Committed);
        }
        self.sync_step(node, SyncEvent::ImportDone);
    }

    fn import_one(&mut self, node: usize, SyncedBlock { block, certificate }: SyncedBlock) -> Result<Input, Refusal> {
        let (suite, parent) = (self.crypto.suite.clone(), self.head(node));
        let summary = Reader::new(suite.hash_fn()).describe(&block).unwrap();
        match check_place((parent.height, parent.hash), &summary, &certificate) {
            Err(Misplaced::Parent { .. }) => return Err(Refusal::OtherParent),
            placed => placed.expect("all nodes are honest"),
        }
        let block = Block::decode(&block).unwrap();
        let recovery = carries(&block).then(|| self.digest().unwrap());
        let refusal = self
            .facts(node)
            .check_import(recovery)
            .err()
            .map(|branch| match branch {
                OtherBranch::Without(_) => Refusal::WithoutRecovery,
                OtherBranch::NotInstalled(_) => Refusal::NotInstalled,
            });
        if let Some(refusal) = refusal.filter(|refusal| self.overlooked != Some(*refusal)) {
            return Err(refusal);
        }
        // Only a recovery changes the sealers here, and its own block is already theirs.
        let sealers = self.next_sealers(node, &block);
        let height = block.height;
        let carried = recovery.map(|digest| RecoveredHeight { height, digest });
        let crossed = carried.or_else(|| self.recovered_head(node));
        let recovery = crossed.map(|it| it.digest);
        let under =
            |digest: Option<B256>| Domains::new(GENESIS, digest.map(|digest| RecoveredHeight { height, digest }));
        for digest in [recovery, None, Some(B256::ZERO)] {
            assert_eq!(
                self.protocol
                    .verify_certificate(&certificate, suite.as_ref(), under(digest), &sealers)
                    .is_ok(),
                digest == recovery,
                "a certificate is a proof in its own domain, and in no other"
            );
        }
        self.peers[node].domains = self.peers[node].domains.imported(height, crossed);
        self.peers[node].chain.push(StoredBlock {
            block,
            hash: summary.hash,
            certificate: certificate.clone(),
        });
        Ok(Input::Imported {
            head: self.head(node),
            certificate,
            next_sealers: sealers.clone(),
            sealers,
            recovery: crossed,
        })
    }
}
