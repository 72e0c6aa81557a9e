//! Applies the safety invariants to everything that a node does.

use std::path::Path;
use std::rc::Rc;

use althing_consensus::{Domains, RecoveredHeight, Settings, open_envelope, pbft, raft};
use althing_ledger::Ledger;
use althing_ledger::storage::Engine;
use althing_replica::env::Module;
use althing_replica::folder::LEDGER;
use althing_replica::{ForkMessage, HaltReason};
use althing_replication::MESSAGE_LIMIT_BYTES;
use althing_replication::sync::SyncMessage;
use althing_types::genesis::ConsensusKind;
use althing_types::{B256, HaltCause, NodeId, SealerSet};

use super::transport::ConsensusMessage;
use super::{Cluster, Phase};
use crate::env::disk::{DAMAGE, FOLDER, SyncedBytes};
use crate::env::frame::Frame;
use crate::env::host::BEGINNING_UNIX_MS;
use crate::invariants::history::Decided;
use crate::invariants::justified_votes::Height;
use crate::invariants::{Verdict, blocks, ledgers, proofs, require, stored};
use crate::swarm::{Fault, Feature};

/// For how long a node may rely on a peer's outdated status, including a stall of its own sync task.
const STALE_STATUS_MS: u64 = 20_000;

impl Cluster {
    /// Runs a check on the ledger of a running node. A liar's ledger is checked too, because only its messages are false.
    fn inspect(&mut self, n: usize, check: impl FnOnce(&mut Self, &Ledger) -> Verdict) {
        let Some(ledger) = self.nodes[n].replica().map(|replica| replica.ledger().clone()) else {
            return;
        };
        // Such a node is not ready while it is below its checkpoint, and no block that it commits goes unchecked.
        let is_waiting = self.nodes[n]
            .replica()
            .is_some_and(|replica| replica.awaited_checkpoint().is_some());
        if self.offers_false_chain(n) || (self.nodes[n].record.has_false_chain && is_waiting) {
            return;
        }
        self.nodes[n].disk.state().is_inspected = true;
        let verdict = check(self, &ledger);
        self.nodes[n].disk.state().is_inspected = false;
        let height = self.nodes[n].height();
        self.judge(format_args!("node {n}, block {height}"), verdict);
    }

    /// Checks the ledger with which a node has started.
    pub(super) fn check_opened(&mut self, n: usize) {
        self.nodes[n].record.is_refused = false;
        self.inspect(n, |cluster, ledger| {
            let height = ledger.head().height;
            require(
                height >= cluster.nodes[n].height(),
                "durability",
                "the acknowledged block is gone after a restart",
            )?;
            cluster.nodes[n].record.oldest = ledger.oldest().body;
            cluster.check_block(n, ledger, height)?;
            cluster.check_state(n, ledger)
        });
    }

    /// Checks a block that a node has acknowledged.
    pub(super) fn check_committed(&mut self, n: usize, height: u64) {
        self.nodes[n].record.has_false_chain = self.offers_false_chain(n);
        self.inspect(n, |cluster, ledger| {
            cluster.check_block(n, ledger, height)?;
            // Reading the whole state is slow, and a difference stays. The states of snapshots are those that joining nodes begin with.
            let is_sampled =
                ledger.snapshots().is_at(height) || (cluster.phase == Phase::Healing && height.is_multiple_of(3));
            let is_latest = ledger.head().height == height && !cluster.nodes[n].disk.state().has_no_power;
            if is_sampled && is_latest {
                cluster.check_state(n, ledger)?;
            }
            Ok(())
        });
    }

    /// Checks all that a node holds at the end of a run.
    pub(super) fn check_whole_ledger(&mut self, n: usize) {
        let fork = self.nodes[n].replica().and_then(|replica| replica.forked_at());
        self.inspect(n, |cluster, ledger| {
            require(fork.is_none(), "no false accusation", "it reports a fork")?;
            cluster.check_state(n, ledger)?;
            proofs::check(ledger)?;
            ledgers::check_contents(&cluster.plan, &cluster.history, ledger)
        });
    }

    fn check_state(&mut self, n: usize, ledger: &Ledger) -> Verdict {
        let storage = self.nodes[n]
            .process
            .as_ref()
            .map(|process| process.engines.open(&Path::new(FOLDER).join(LEDGER)));
        let storage = stored(storage.transpose(), "the ledger")?;
        if let Some(total) = ledgers::total_balance(ledger, &*storage)? {
            self.history.compare_balances(ledger.head().hash, total)?;
        }
        let digest = ledgers::state_digest(ledger, &*storage)?;
        self.history.compare_state(ledger.head().hash, digest)
    }

    fn check_block(&mut self, n: usize, ledger: &Ledger, height: u64) -> Verdict {
        let known = self
            .history
            .get(&stored(ledger.header(height), "a header")?.hash)
            .cloned();
        let is_new = known.is_none();
        let block = known.map_or_else(|| Decided::read(ledger, height).map(Rc::new), Ok)?;
        let record = &mut self.nodes[n].record;
        record.head = Some(Rc::clone(&block));
        record.highest = record.highest.max(height);
        if is_new {
            // A script goes on after a fork, and its committee then needs the tally of the other branch.
            let inserted = self.history.insert(&block);
            let counted = self.tallies.add(&self.plan, &self.history, &block);
            self.counts.refused_votes += inserted.and(counted)?;
        }
        let Some(parent) = self.history.get(&block.block.header.parent_hash).cloned() else {
            return require(
                height == self.plan.genesis.height(),
                "validity",
                "its parent was never committed",
            );
        };
        match block.carried_recovery() {
            Some(digest) => {
                require(
                    self.signed_recoveries.contains_key(&digest),
                    "governance",
                    "its recovery is not a valid one that a majority has signed",
                )?;
                require(
                    record.vouched.contains(&digest),
                    "recovery",
                    "its recovery was never installed on this node",
                )?;
            }
            None => require(
                !record.adopted.contains(&height),
                "recovery",
                "it lacks the recovery under which this node has voted",
            )?,
        }
        let certificate = stored(ledger.certificate(height), "a certificate")?;
        blocks::check_certificate(&self.plan, &block, &parent, &certificate)?;
        if is_new {
            self.count_block(n, &block, &parent, certificate.view);
            self.isolate_lone_committer(n);
            self.check_new_block(&block, &parent, certificate.view)?;
        }
        Ok(())
    }

    fn check_new_block(&self, block: &Decided, parent: &Decided, view: u64) -> Verdict {
        blocks::check_succession(&self.plan, block, parent)?;
        let latest_ms = (BEGINNING_UNIX_MS + self.clock.now_ms()).saturating_add_signed(self.greatest_clock_offset_ms);
        blocks::check_schedule(&self.plan, block, parent, view, latest_ms)?;
        if block.governance.protocol_version() > parent.governance.protocol_version() {
            let is_upgraded = |id: &NodeId| {
                self.nodes
                    .iter()
                    .any(|node| node.is_upgraded && self.plan.ids[node.identity] == *id)
            };
            require(
                block.governance.sealers().as_slice().iter().all(is_upgraded),
                "governance",
                "it raises the protocol version above that of a sealer's program",
            )?;
        }
        if !block.governance.extensions().is_empty() && block.carried_recovery().is_none() {
            let has_it = |id: &NodeId| {
                (0..self.nodes.len()).any(|n| self.has_extension(n) && self.plan.ids[self.nodes[n].identity] == *id)
            };
            // A recovery may have appointed any member.
            let is_old =
                |id: &NodeId| !parent.governance.extensions().is_empty() && parent.governance.sealers().contains(id);
            require(
                block
                    .governance
                    .sealers()
                    .as_slice()
                    .iter()
                    .all(|id| has_it(id) || is_old(id)),
                "governance",
                "it switches on an extension that a sealer lacks, or adds such a sealer",
            )?;
        }

        let author = block.block.section.proposer().and_then(|id| self.plan.identity(&id));
        let Some(author) = author.filter(|author| self.nodes[*author].is_honest()) else {
            return Ok(());
        };
        let consensus = self.plan.genesis.consensus;
        if consensus.kind == ConsensusKind::Aura {
            // A single sealer may decide the proposal in its vote log without ever sending it.
            let is_alone = blocks::sealers_of(block, parent).len() == 1;
            return require(
                is_alone || self.proposals.contains(&(author, block.hash)),
                "schedule",
                "its author has never proposed it",
            );
        }
        let may_be_empty = consensus.heartbeat_ms.is_some() || (view > 0 && consensus.kind == ConsensusKind::Pbft);
        require(
            may_be_empty || !block.block.transactions.is_empty(),
            "validity",
            "it is empty without need",
        )
    }

    fn count_block(&mut self, n: usize, block: &Decided, parent: &Decided, view: u64) {
        let height = block.height();
        let transactions = block.receipts.len();
        self.say(format_args!(
            "node {n} is the first to commit block {height}: {:#}, view {view}, {transactions} transactions",
            block.hash
        ));
        self.counts.blocks += 1;
        self.counts.transactions += transactions as u64;
        self.counts.later_views += u64::from(view > 0 && self.plan.genesis.consensus.kind != ConsensusKind::Raft);
        self.contracts
            .extend(block.receipts.iter().filter_map(|it| it.receipt.contract_address()));
        if block.governance.members() != parent.governance.members() {
            let roles: Vec<_> = self.plan.ids.iter().map(|id| block.governance.role(id)).collect();
            self.say(format_args!("the roles are now {roles:?}"));
        }
        let [before, after] = [parent, block].map(|it| (it.governance.seats(), it.governance.threshold()));
        if before != after {
            self.counts.committee_changes += 1;
            self.reached.features.insert(Feature::CommitteeChanges);
        }
        if block.carried_recovery().is_some() {
            self.counts.recoveries += 1;
            self.reached.features.insert(Feature::Recovery);
        } else if block.governance.sealers() != parent.governance.sealers() && self.phase != Phase::Setup {
            self.counts.membership_changes += 1;
            self.reached.features.insert(Feature::MembershipChanges);
        }
        if block.governance.lease().is_some_and(|it| it.granted) {
            self.reached.features.insert(Feature::Leases);
        }
        if block.block.section.protocol_version > parent.block.section.protocol_version {
            self.reached.features.insert(Feature::ProtocolUpgrade);
        }
        let mut logs = block.receipts.iter().flat_map(|it| &it.receipt.logs);
        if logs.any(|log| log.address == althing_program_generator::extension::ADDRESS) {
            self.reached.features.insert(Feature::Extension);
        }
    }

    /// Checks that a node has pruned only blocks that it may do without.
    pub(super) fn check_oldest(&mut self, n: usize) {
        self.inspect(n, |cluster, ledger| {
            let oldest = ledger.oldest().body;
            let first_pruned =
                std::mem::replace(&mut cluster.nodes[n].record.oldest, oldest).max(ledger.genesis().first_sealed());
            if oldest <= first_pruned {
                return Ok(());
            }
            cluster.reached.features.insert(Feature::Retention);
            let retention = |n: usize| cluster.plan.configs[cluster.nodes[n].identity].retention;
            let claims_copy = |other: &usize| {
                let node = &cluster.nodes[*other];
                let has_blocks = node.record.oldest <= first_pruned && node.height() + 1 >= oldest;
                let has_just_lost = node
                    .record
                    .lost_ledger_ms
                    .is_some_and(|at_ms| cluster.clock.now_ms() < at_ms + STALE_STATUS_MS);
                let keeps_all = !retention(*other).is_set() && (has_blocks || has_just_lost);
                *other != cluster.nodes[n].identity && (keeps_all || !node.is_honest())
            };
            let copies = (0..cluster.plan.ids.len()).filter(claims_copy).count();
            require(
                copies >= retention(n).copies as usize,
                "retention",
                format_args!("it has pruned blocks of which others keep only {copies} copies"),
            )?;
            ledgers::check_snapshot_is_kept(ledger)
        });
    }

    /// Checks a message of an honest node.
    pub(super) fn check_sent(&mut self, n: usize, to: &[usize], frame: &Frame, vote_log: Option<&SyncedBytes>) {
        // A node that is not yet listed may ask any peer for the ledger.
        let is_public = frame.module == Module::SnapshotRequests
            || (frame.module == Module::Forks
                && matches!(ForkMessage::decode(&frame.bytes), Ok(ForkMessage::Request(_))))
            || (frame.module == Module::Sync && !SyncMessage::is_blocks(&frame.bytes));
        let reaches_outsider = self.plan.outsider.is_some_and(|outsider| to.contains(&outsider));
        let verdict = require(
            is_public || !reaches_outsider,
            "confidentiality",
            "it sends the group's data to an outsider",
        )
        .and_then(|()| {
            require(
                frame.bytes.len() <= MESSAGE_LIMIT_BYTES,
                "frame limit",
                "it sends a message that no connection carries",
            )
        })
        .and_then(|()| self.check_vote(n, frame, vote_log));
        self.judge(format_args!("node {n}"), verdict);
    }

    fn check_vote(&mut self, n: usize, frame: &Frame, vote_log: Option<&SyncedBytes>) -> Verdict {
        let Some(message) = self.decode(frame) else {
            return Ok(());
        };
        self.check_recorded(n, &message, vote_log);
        let (recovery, _) = open_envelope(&frame.bytes);
        let next_height = self.nodes[n].height() + 1;
        let signed = recovery.and_then(|digest| self.signed_recoveries.get(&digest));
        if signed.is_some_and(|it| it.recovered_height() == next_height) {
            self.nodes[n].record.adopted.insert(next_height);
        }
        match message {
            ConsensusMessage::Raft(message) => {
                let node = &mut self.nodes[n];
                if matches!(message.body, raft::Body::Ack { .. })
                    && node.clock_offset_ms + self.clock_jump_ms > Settings::default().ahead_ms_max.cast_signed()
                {
                    node.record.future_block = Some(message.height);
                }
                let sealers = self.sealers_at(n, recovery, message.height).map(|it| it.len());
                let (_, votes) = self.votes.entry(recovery).or_default();
                votes.sent(n, &message, sealers)
            }
            ConsensusMessage::Pbft(message) => {
                let (votes, _) = self.votes.entry(recovery).or_default();
                votes.sent(n, &message)?;
                self.check_justification(n, recovery, &message)
            }
        }
    }

    /// Returns the sealers that decide a height under a recovery, if that height follows the node's last acknowledged block.
    fn sealers_at(&self, n: usize, recovery: Option<B256>, height: u64) -> Option<SealerSet> {
        let parent = self.nodes[n]
            .record
            .head
            .as_ref()
            .filter(|it| it.height() + 1 == height)?;
        let signed = recovery.and_then(|digest| self.signed_recoveries.get(&digest));
        let recovered = signed.filter(|it| it.recovered_height() == height);
        Some(recovered.map_or_else(|| parent.governance.sealers(), |it| it.sealers.clone()))
    }

    fn check_justification(&mut self, n: usize, recovery: Option<B256>, message: &pbft::Message) -> Verdict {
        let Some(parent) = &self.nodes[n].record.head else {
            return Ok(());
        };
        let height = message.slot().height;
        let recovered = recovery.map(|digest| RecoveredHeight { height, digest });
        let domain = Domains::new(parent.governance.genesis(), recovered).at(height, self.plan.crypto.suite.hash_fn());
        match message {
            pbft::Message::Vote(vote) if !self.justifications.add_vote(domain, vote) => return Ok(()),
            pbft::Message::RoundChange(it) => self.counts.locks += u64::from(it.certificate.is_some()),
            _ => {}
        }
        let sealers = self.sealers_at(n, recovery, height);
        let Some(sealers) = sealers.filter(|it| self.tolerates_liars(it.as_slice(), 0)) else {
            return Ok(());
        };
        let height = Height {
            plan: &self.plan,
            parent,
            domain,
            liars: self.liars_among(sealers.as_slice()),
            sealers,
            proposed: &self.proposals,
        };
        self.justifications.check(&height, message)
    }

    /// Records the block of a proposal that a node's replica has made, unless a fuzzer decides what becomes of it.
    pub(super) fn note_proposal(&mut self, n: usize, frame: &Frame) {
        if self.nodes[n].is_fuzzer() {
            return;
        }
        let block = match self.decode(frame) {
            Some(ConsensusMessage::Pbft(pbft::Message::Proposal(proposal))) => Some(proposal.candidate.hash),
            Some(_) => None,
            None => frame.compact_block(),
        };
        self.proposals
            .extend(block.map(|block| (self.nodes[n].identity, block)));
    }

    /// Records a liar's message to a peer, if it is a proposal in its own name.
    pub(super) fn note_lie(&mut self, n: usize, peer: usize, frame: &Frame) {
        // The hash that a compact message states is only a hint, which a liar may have changed.
        let whole = self.expand(n, frame);
        match self.decode(whole.as_ref().unwrap_or(frame)) {
            Some(ConsensusMessage::Pbft(pbft::Message::Proposal(proposal))) if proposal.by.sealer == self.id(n) => {
                self.justifications.add_lie(self.id(peer), *proposal);
            }
            Some(_) => {}
            None => {
                if let Some(block) = frame.compact_block() {
                    self.justifications.add_compact(self.id(peer), block);
                }
            }
        }
    }

    /// Checks that no honest sealer takes the group for higher than it is, which would keep it from ever being in sync.
    pub(super) fn check_believed_heights(&mut self) {
        // A node announces a block that it has decided, which may not be written yet.
        let highest = self.nodes.iter().map(|it| it.record.highest + 2).max();
        for n in 0..self.nodes.len() {
            let node = &self.nodes[n];
            let Some(replica) = node.replica() else { continue };
            let status = replica.consensus();
            let is_protected = node.is_honest()
                && !node.record.has_false_chain
                && node.height() > self.setup_height
                && status.sealing
                && self.tolerates_liars(status.sealers.as_slice(), 0);
            let believed = replica.sync().highest.map(|it| it.height);
            let verdict = require(
                !is_protected || believed <= highest,
                "progress",
                "it believes a height that only liars announce",
            );
            self.judge(format_args!("node {n}"), verdict);
        }
    }

    /// Checks that an honest node blames only a liar.
    pub(super) fn check_accusation(&mut self, n: usize, accused: &NodeId, offence: &str) {
        if !self.nodes[n].is_honest() {
            return;
        }
        let Some(accused) = self.plan.identity(accused) else {
            return;
        };
        let is_guilty = !self.nodes[accused].is_honest();
        let verdict = require(
            is_guilty,
            "no false accusation",
            format_args!("it accuses the honest node {accused} of {offence}"),
        );
        self.judge(format_args!("node {n}"), verdict);
    }

    /// Checks that a node which misses one of its votes has lost a vote log.
    pub(super) fn check_lost_votes(&mut self, n: usize, height: u64) {
        self.counts.lost_votes += 1;
        self.nodes[n].record.is_recovering = true;
        let is_explained = height <= self.nodes[n].record.lost_votes_through || !self.nodes[n].is_honest();
        let verdict = require(
            is_explained,
            "durability",
            format_args!("its vote at height {height} is missing from a vote log that it never lost"),
        );
        self.judge(format_args!("node {n}"), verdict);
    }

    /// Checks that a fault of this very node explains why it has halted or does not start.
    pub(super) fn check_halt(&mut self, n: usize, reason: &HaltReason) {
        self.say(format_args!("node {n} halts: {reason}"));
        let node = &self.nodes[n];
        let disk = node.disk.state();
        let fault = match reason.cause {
            HaltCause::DiskFull if disk.is_full => Some(Fault::FullDisk),
            HaltCause::Storage | HaltCause::Internal if reason.message.contains(DAMAGE) => Some(Fault::CorruptLedger),
            _ => None,
        };
        drop(disk);
        let lacks_version = reason.cause == HaltCause::ProtocolVersion && !node.is_upgraded;
        let lacks_extension = reason.cause == HaltCause::Extension && !self.has_extension(n);
        let is_fenced = reason.cause == HaltCause::Fenced && node.successor.is_some();
        // With recoveries, a true ledger and a true checkpoint can be of different branches.
        let may_differ =
            node.record.has_false_chain || !self.signed_recoveries.is_empty() || !node.record.vouched.is_empty();
        let is_refused = match reason.cause {
            HaltCause::Checkpoint => may_differ,
            HaltCause::StoreRefused => {
                self.reached.faults.contains(&Fault::DatabaseRollback)
                    && reason.message.contains("was restored to block")
            }
            _ => false,
        };
        self.nodes[n].record.is_refused = is_refused;
        self.reached.faults.extend(fault);
        self.judge(
            format_args!("node {n} has halted"),
            require(
                fault.is_some() || lacks_version || lacks_extension || is_fenced || is_refused,
                "containment",
                reason,
            ),
        );
    }
}
