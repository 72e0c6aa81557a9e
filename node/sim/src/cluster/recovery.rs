//! Recoveries, as the committee and the administrators carry them out (docs/guides/quorum-recovery.md).

use std::rc::Rc;
use std::sync::Arc;

use althing_consensus::RecoveredHeight;
use althing_governance::Role;
use althing_replica::RecoveryFile;
use althing_types::recovery::AccountSignatureBytes;
use althing_types::{B256, GroupId, NodeId, Recovery, SealerSet};

use super::Cluster;
use super::event::Event;
use crate::invariants::history::Decided;
use crate::plan::SEALERS_MAX;

impl Cluster {
    /// The recoveries that a document vouches for, oldest first. It is itself the last.
    pub(super) fn vouched_by(&self, recovery: &Recovery) -> Vec<RecoveredHeight> {
        recovery.vouched(self.plan.crypto.suite.hash_fn())
    }

    /// Whether the committee's last recovery has abandoned this block.
    pub(super) fn is_abandoned(&self, block: &Decided) -> bool {
        let vouched = self
            .recoveries
            .last()
            .map(|last| self.vouched_by(last))
            .unwrap_or_default();
        vouched.into_iter().rfind(|recovery| recovery.height <= block.height()) != block.recovery()
    }

    /// The head of a node, if the node is honest, its ledger is intact, and no recovery has abandoned that block.
    pub(super) fn trusted_head(&self, n: usize) -> Option<&Rc<Decided>> {
        let node = &self.nodes[n];
        let is_sound = node.is_honest() && node.disk.state().damaged.is_none();
        node.record
            .head
            .as_ref()
            .filter(|head| is_sound && !self.is_abandoned(head))
    }

    /// The highest of the trusted heads.
    pub(crate) fn best_head(&self) -> Option<Rc<Decided>> {
        (0..self.nodes.len())
            .filter_map(|n| self.trusted_head(n))
            .max_by_key(|head| head.height())
            .cloned()
    }

    /// Signs a recovery from the newest block of the running nodes. The honest members that have this block become the sealers.
    pub(crate) fn sign_recovery(&mut self) -> Option<Arc<Recovery>> {
        let running = (0..self.nodes.len()).filter(|n| self.nodes[*n].process.is_some());
        let heads = running.filter_map(|n| Some((n, self.trusted_head(n)?)));
        let (_, head) = heads
            .clone()
            .max_by_key(|(_, head)| head.height())
            .filter(|(_, head)| {
                head.height() >= self.recoveries.last().map_or(self.setup_height, |last| last.height)
            })?;
        let survivors =
            heads.filter(|(n, own)| own.hash == head.hash && head.governance.role(&self.id(*n)) != Role::Free);
        let sealers: Vec<usize> = survivors.map(|(n, _)| n).take(SEALERS_MAX).collect();
        if sealers.is_empty() {
            return None;
        }
        let head = Rc::clone(head);
        let signers = self.majority(&head, |_| false);
        let mut recovery = self.recovery_document(&head, &sealers);
        self.sign_document(&mut recovery, &signers);
        let recovery = Arc::new(recovery);
        let digest = recovery.digest(self.plan.crypto.suite.hash_fn());
        self.say(format_args!(
            "the committee signs recovery {digest:#} from block {}, with the sealers {sealers:?}",
            recovery.height
        ));
        self.signed_recoveries.insert(digest, Arc::clone(&recovery));
        self.recoveries.push(Arc::clone(&recovery));
        Some(recovery)
    }

    pub(super) fn recovery_document(&self, head: &Decided, sealers: &[usize]) -> Recovery {
        let hash = self.plan.crypto.suite.hash_fn();
        let abstaining = sealers
            .iter()
            .map(|n| &self.nodes[*n])
            .filter(|node| node.abstains_at(head.height() + 1));
        Recovery {
            genesis: head.governance.genesis(),
            group: self.plan.genesis.group_id,
            height: head.height(),
            block: head.hash,
            replaces: self
                .recoveries
                .last()
                .filter(|last| last.block == head.hash)
                .map(|last| last.digest(hash)),
            earlier: head.governance.recoveries().to_vec(),
            sealers: SealerSet::new(sealers.iter().map(|n| self.id(*n)).collect()),
            incarnations: abstaining
                .filter_map(|node| Some(node.replica()?.incarnation()))
                .collect(),
            signatures: Vec::new(),
        }
    }

    fn sign_document(&self, recovery: &mut Recovery, signers: &[u64]) {
        let digest = recovery.digest(self.plan.crypto.suite.hash_fn());
        let signatures = signers
            .iter()
            .map(|account| self.plan.crypto.account(*account).sign(&digest).to_bytes());
        recovery.add_signatures(signatures.flat_map(|bytes| AccountSignatureBytes::try_from(&bytes[..])));
    }

    /// Signs a recovery that each administrator installs at a time of their own.
    pub(super) fn recover_slowly(&mut self) {
        let Some(recovery) = self.sign_recovery() else { return };
        let within_ms = [500, 10_000][self.random.index(2)];
        for node in 0..self.nodes.len() {
            self.clock.after(
                self.random.below(within_ms),
                Event::Install(node, Arc::clone(&recovery)),
            );
        }
    }

    /// Gives a node a recovery that makes it a sealer, and that is invalid in one respect, or a file that is no recovery.
    pub(super) fn forge_recovery(&mut self, n: usize) -> bool {
        let Some(head) = self
            .trusted_head(n)
            .filter(|head| self.recoveries.is_empty() && head.height() >= self.setup_height)
            .cloned()
        else {
            return false;
        };
        if self.random.per_mille(80) {
            self.say(format_args!("node {n} gets a recovery file that cannot be parsed"));
            self.nodes[n].recovery_file = RecoveryFile::Unusable("it is no recovery".to_owned());
            self.reload_files(n);
            return true;
        }
        let mut recovery = self.recovery_document(&head, &[n]);
        let [minority, majority] = [self.minority(&head), self.majority(&head, |_| false)];
        let flaw = self.random.below(8);
        match flaw {
            0 if self.random.per_mille(500) => recovery.group = GroupId::try_from(2_u32).expect("2 is a group number"),
            0 => recovery.genesis = B256::ZERO,
            1 => recovery.block = head.block.header.parent_hash,
            2 => recovery.earlier.push(RecoveredHeight {
                height: 0,
                digest: head.hash,
            }),
            3 => recovery.sealers = SealerSet::new(vec![self.id(n), NodeId::new([0xdd; 64])]),
            _ => {}
        }
        self.sign_document(&mut recovery, if flaw <= 4 { &majority } else { &minority });
        match flaw {
            4 => recovery.incarnations.push(B256::repeat_byte(0xff)),
            5 => recovery.signatures = vec![recovery.signatures; 3].concat(),
            _ => {}
        }
        self.install(n, Some(Arc::new(recovery)));
        true
    }

    /// Writes a node's `group.N.recovery`, or removes it.
    pub(crate) fn install(&mut self, n: usize, recovery: Option<Arc<Recovery>>) {
        let vouched = recovery.as_ref().map(|it| self.vouched_by(it)).unwrap_or_default();
        let file = recovery.map_or(RecoveryFile::None, RecoveryFile::Document);
        if self.nodes[n].recovery_file == file {
            return;
        }
        match vouched.last() {
            Some(last) => self.say(format_args!(
                "node {n} gets recovery {:#} for block {}",
                last.digest, last.height
            )),
            None => self.say(format_args!("the recovery file of node {n} is removed")),
        }
        let node = &mut self.nodes[n];
        node.record.vouched.extend(vouched.iter().map(|it| it.digest));
        node.recovery_file = file;
        self.reload_files(n);
    }

    /// Whether an honest node has the block from which the last recovery starts, or a later one of that branch.
    ///
    /// A node that is refused at that block does not count, because its database may have gone on without the recovery. The
    /// administrators would otherwise remove all other ledgers, and then that one too.
    fn can_follow_last_recovery(&self) -> bool {
        let Some(last) = self.recoveries.last() else {
            return true;
        };
        (0..self.nodes.len()).any(|n| {
            let node = &self.nodes[n];
            let is_installed = node.recovery_file == RecoveryFile::Document(Arc::clone(last));
            let needed = last.height + u64::from(node.record.is_refused && is_installed);
            self.trusted_head(n).is_some_and(|head| head.height() >= needed)
        })
    }

    /// Installs the committee's last recovery on all nodes. If no honest node can follow it, because the old sealers have returned in time
    /// and gone on, the committee withdraws it.
    pub(super) fn settle_recovery(&mut self) {
        if !self.can_follow_last_recovery() && self.recoveries.pop().is_some() {
            self.say(format_args!("the committee withdraws its recovery"));
        }
        for node in 0..self.nodes.len() {
            self.install(node, self.recoveries.last().cloned());
        }
    }
}
