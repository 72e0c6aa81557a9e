//! The operator that refreshes checkpoints, and the former founders against whom checkpoints protect.

use althing_governance::Role;
use althing_replica::env::Module;
use althing_replication::snapshot::{Ask, Item};
use althing_replication::sync::SyncMessage;
use althing_types::genesis::genesis_hash;
use althing_types::{Checkpoint, CheckpointFile};

use super::Cluster;
use super::event::Event;
use super::faults::LostFiles;
use crate::byzantine::Misconduct;
use crate::env::frame::Frame;
use crate::invariants::history::Decided;
use crate::swarm::{Fault, Feature};

impl Cluster {
    /// Whether the nodes have checkpoint files, which say that the group has had blocks.
    pub(super) fn has_checkpoint_files(&self) -> bool {
        self.nodes.iter().any(|node| node.checkpoint_file.is_some())
    }

    /// Changes a node's checkpoint file, which is created if necessary.
    pub(crate) fn edit_checkpoint(&mut self, n: usize, edit: impl FnOnce(&mut CheckpointFile)) {
        let genesis = || CheckpointFile::new(genesis_hash(&self.plan.genesis, self.plan.crypto.suite.hash_fn()));
        let file = self.nodes[n].checkpoint_file.get_or_insert_with(genesis);
        let before = file.clone();
        edit(file);
        if let Some(Checkpoint { height, hash, .. }) = file.checkpoint
            && *file != before
        {
            let seen = file.seen_height;
            self.say(format_args!(
                "node {n} gets checkpoint {height} {hash:#}, and was seen at block {seen}"
            ));
            self.reload_files(n);
        }
    }

    /// Lets a running node read its checkpoint file and its recovery file.
    pub(super) fn reload_files(&mut self, n: usize) {
        let node = &self.nodes[n];
        if let Some(replica) = node.replica() {
            replica.install(
                node.checkpoint_file.clone().and_then(|file| file.checkpoint),
                node.recovery_file.clone(),
            );
        }
        self.apply_effects(n);
    }

    /// Gives each node the checkpoint that it reports, or else that of another honest node.
    pub(super) fn refresh_checkpoints(&mut self) {
        if self.nodes.iter().all(|node| !node.has_blocks()) {
            return;
        }
        for n in 0..self.nodes.len() {
            if self.offers_false_chain(n) {
                continue;
            }
            self.edit_checkpoint(n, |_| {});
            if !self.plan.has(Feature::Checkpoints) || self.random.per_mille(500) {
                continue;
            }
            let reported = |n: usize| {
                if !self.nodes[n].is_honest() {
                    return None;
                }
                self.nodes[n].replica()?.latest_checkpoint()
            };
            let own = reported(n);
            let other = self.random.index(self.nodes.len());
            let Some(latest) = own.clone().or_else(|| reported(other)) else {
                continue;
            };
            // A run is far shorter than the interval between two refreshes.
            let has_aged = self.random.per_mille(300);
            self.edit_checkpoint(n, |file| {
                if let Some(old) = file
                    .checkpoint
                    .as_mut()
                    .filter(|old| has_aged && latest.is_newer_than(old))
                {
                    old.unix_ms = 0;
                }
                if own.is_some() {
                    file.refresh_from_own_node(&latest)
                } else {
                    file.refresh_from_other_node(&latest)
                }
            });
        }
    }

    /// Replaces a checkpoint that has crossed a recovery which the committee has withdrawn since, or whose block is lost while only
    /// former members have the newest remaining one. A member must fetch that block before it can be the sealer of a recovery.
    pub(super) fn correct_checkpoint(&mut self, n: usize) {
        let vouched = self
            .recoveries
            .last()
            .map(|last| self.vouched_by(last))
            .unwrap_or_default();
        let trusted = self.nodes[n]
            .checkpoint_file
            .as_ref()
            .and_then(|file| file.checkpoint.as_ref());
        let is_wrong = trusted.is_some_and(|it| !vouched.starts_with(&it.recoveries) && !it.is_abandoned_by(&vouched));
        let Some(head) = self.best_head() else { return };
        let is_member_with_head = |other: usize| {
            head.governance.role(&self.id(other)) != Role::Free
                && self.trusted_head(other).is_some_and(|own| own.hash == head.hash)
        };
        let is_lost =
            trusted.is_some_and(|it| it.height > head.height()) && !(0..self.nodes.len()).any(is_member_with_head);
        if is_wrong || is_lost {
            self.stop(n);
            self.edit_checkpoint(n, |file| {
                file.checkpoint = Some(checkpoint_at(&head));
                file.seen_height = 0;
            });
            self.start(n);
        }
    }

    pub(super) fn offers_false_chain(&self, n: usize) -> bool {
        self.nodes[n].record.has_false_chain && self.plan.retires(&self.id(n))
    }

    /// Lets the founders begin again at the genesis. All other nodes get a checkpoint from after the founders' removal, because a quorum
    /// of a node's checkpoint is outside the fault model.
    pub(super) fn begin_false_chain(&mut self) -> bool {
        let head = self.best_head().map(|head| head.hash).unwrap_or_default();
        let Some(checkpoint) = self
            .history
            .branch(&head)
            .find(|it| it.height() == self.setup_height)
            .map(|it| checkpoint_at(it))
        else {
            return false;
        };
        let (founders, others): (Vec<usize>, _) = (0..self.nodes.len()).partition(|n| self.plan.retires(&self.id(*n)));
        for n in others {
            self.edit_checkpoint(n, |file| file.refresh_from_other_node(&checkpoint));
        }
        founders.iter().for_each(|n| self.become_false_founder(*n));
        founders.iter().for_each(|n| self.start(*n));
        let within_ms = [5_000, 30_000][self.random.index(2)];
        for _ in 0..self.random.between(1, 60) {
            self.clock
                .after(self.random.below(within_ms), Event::ExtendFalseChain(founders[0]));
        }
        true
    }

    /// Stops a founder and deletes its data, so that it begins a second chain at its next start and offers that chain to every node.
    pub(crate) fn become_false_founder(&mut self, n: usize) {
        self.plan.selected.faults.insert(Fault::FalseChain);
        self.lose_files(n, LostFiles::Everything);
        self.say(format_args!("node {n} begins a false chain"));
        self.plan.configs[n].sync.allow_free_node = true;
        self.plan.configs[n].archive = true;
        self.plan.configs[n].retention = althing_types::config::Retention::default();
        self.nodes[n].checkpoint_file = None;
        self.nodes[n].misconduct = Some(Misconduct::Duplicate);
        self.nodes[n].record.has_false_chain = true;
    }

    /// Changes what the founders of a false chain hear, so that their honest replicas behave like attackers: they do not learn the true
    /// chain, and they offer their snapshot whatever the asker's checkpoint is.
    pub(super) fn filter_for_false_chain(&self, from: usize, to: usize, frame: Frame) -> Option<Frame> {
        if !self.offers_false_chain(to) || self.offers_false_chain(from) {
            return Some(frame);
        }
        match (frame.module, Ask::decode(&frame.bytes)) {
            (Module::Sync, _) if SyncMessage::is_blocks(&frame.bytes) => None,
            (
                Module::SnapshotRequests,
                Ok(
                    ask @ Ask {
                        item: Item::Offer { .. },
                        ..
                    },
                ),
            ) => {
                let head = self.nodes[to].replica()?.ledger().head();
                let item = Item::Offer {
                    height: head.height,
                    block: head.hash,
                };
                Some(Frame {
                    bytes: Ask { item, ..ask }.encode(),
                    ..frame
                })
            }
            _ => Some(frame),
        }
    }

    pub(super) fn extend_false_chain(&mut self, n: usize) {
        if !self.load_genesis_snapshot(n) {
            let transaction = self.document(n, 1);
            self.submit(n, vec![transaction]);
        }
    }
}

fn checkpoint_at(block: &Decided) -> Checkpoint {
    Checkpoint {
        height: block.height(),
        hash: block.hash,
        unix_ms: block.block.section.unix_ms,
        sealers: block.governance.sealers(),
        recoveries: block.governance.recoveries().to_vec(),
    }
}
