//! Builds messages of PBFT and Aura by drawing each field from what a liar has seen.
//!
//! The composer knows which fields belong together, but no attack. Each field usually gets one of the values that would fit the
//! others, and now and then any other. Most messages are therefore valid or nearly so, which is where a missing check shows.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_consensus::pbft::{
    Committed, Message, Phase, PreparedClaim, Proposal, RoundChange, RoundChangeMessage, SignedBy, Vote,
    VoteCertificate,
};
use althing_consensus::{Candidate, Slot};
use althing_crypto::NodeKey;
use althing_types::{B256, Block, NodeId};

use super::context::LiarContext;
use super::material::Material;
use super::tree::Tree;

/// How often a message is followed by a flood of similar ones, per mille.
const FLOOD_RATE: u64 = 25;
const FLOOD_MESSAGES: u64 = 12;

pub(super) struct Composer<'a, 'b> {
    pub(super) context: &'a mut LiarContext<'b>,
    pub(super) material: &'a Material,
    /// The keys of the liar and its accomplices.
    pub(super) own_keys: &'a [Arc<dyn NodeKey>],
    /// Keys that belong to no member.
    pub(super) foreign_keys: &'a [Arc<dyn NodeKey>],
    /// The probability that a field does not fit, per mille.
    pub(super) error_rate: u64,
}

impl Composer<'_, '_> {
    /// Builds messages for about the round of `cue`, often of the same kind. Returns none if there is no material for them.
    pub(super) fn compose(&mut self, cue: &Message) -> Vec<Message> {
        let slot = self.slot(cue.slot());
        let kind = match cue {
            _ if self.context.leads(slot.view) && self.context.random.per_mille(400) => 0,
            _ if self.context.random.per_mille(300) => self.context.random.below(4),
            Message::Proposal(_) => 0,
            Message::Vote(_) => 1,
            Message::RoundChange(_) => 2,
            Message::Committed(_) => 3,
        };
        let messages = match kind {
            0 => self.proposal(slot).map(|proposal| {
                let votes = self.votes(proposal.slot(), proposal.candidate.hash);
                [vec![Message::Proposal(Box::new(proposal))], votes].concat()
            }),
            1 => self.block(slot).map(|block| self.votes(slot, block.hash)),
            2 => Some(vec![self.round_change_message(slot)]),
            _ => (self.certificate(slot.height, Phase::Commit))
                .map(|certificate| vec![Message::Committed(Committed { certificate })]),
        };
        let mut messages = messages.unwrap_or_default();
        if self.context.random.per_mille(FLOOD_RATE) {
            let flood = messages.last().map(|last| self.flood(last));
            messages.extend(flood.into_iter().flatten());
        }
        messages
    }

    /// Repeats a message for many following views or heights, which fills whatever its receiver keeps for each sender.
    fn flood(&mut self, message: &Message) -> Vec<Message> {
        let is_of_views = self.context.random.per_mille(700);
        let advance = |slot: &mut Slot, by: u64| {
            let number = if is_of_views { &mut slot.view } else { &mut slot.height };
            *number = number.saturating_add(by);
        };
        let copies = (1..=FLOOD_MESSAGES).map(|by| {
            let mut copy = message.clone();
            match &mut copy {
                Message::Vote(vote) => advance(&mut vote.slot, by),
                Message::RoundChange(it) => advance(&mut it.change.slot, by),
                Message::Proposal(it) => it.view = it.view.saturating_add(by),
                Message::Committed(it) => advance(&mut Arc::make_mut(&mut it.certificate).slot, by),
            }
            self.sign_again(&mut copy);
            copy
        });
        copies.collect()
    }

    /// Renews each signature in a message whose key the liar has.
    pub(super) fn sign_again(&self, message: &mut Message) {
        let sign = |by: &mut SignedBy, slot, phase, subject| {
            let mut keys = self.own_keys.iter().chain(self.foreign_keys);
            if let Some(key) = keys.find(|key| NodeId::new(key.public_key()) == by.sealer) {
                *by = self.context.sign_with(&**key, slot, phase, subject);
            }
        };
        let sign_change = |change: &mut RoundChange| {
            let subject = change.subject(self.context.hash);
            sign(&mut change.by, change.slot, Phase::RoundChange, subject);
        };
        let sign_certificate = |certificate: &mut Arc<VoteCertificate>| {
            let it = Arc::make_mut(certificate);
            it.votes.iter_mut().for_each(|by| sign(by, it.slot, it.phase, it.block));
        };
        match message {
            Message::Proposal(proposal) => {
                let slot = proposal.slot();
                sign(&mut proposal.by, slot, Phase::Propose, proposal.candidate.hash);
                proposal.round_changes.iter_mut().for_each(sign_change);
                proposal.certificate.iter_mut().for_each(sign_certificate);
            }
            Message::Vote(vote) => sign(&mut vote.by, vote.slot, vote.phase, vote.block),
            Message::RoundChange(message) => {
                sign_change(&mut message.change);
                message.certificate.iter_mut().for_each(sign_certificate);
            }
            Message::Committed(committed) => sign_certificate(&mut committed.certificate),
        }
    }

    fn errs(&mut self) -> bool {
        self.context.random.per_mille(self.error_rate)
    }

    fn quorum(&self) -> usize {
        self.context.plan.quorum(self.context.sealers.len().max(1))
    }

    fn slot(&mut self, fitting: Slot) -> Slot {
        if !self.errs() {
            return fitting;
        }
        let random = &mut *self.context.random;
        match random.below(3) {
            0 => Slot {
                view: random.near(fitting.view),
                ..fitting
            },
            1 => Slot {
                height: random.near(fitting.height),
                ..fitting
            },
            _ => random.choose(self.material.slots()).unwrap_or(fitting),
        }
    }

    /// Draws a block that was seen in this round, or else at its height.
    fn block(&mut self, slot: Slot) -> Option<Candidate> {
        let wanted = self.slot(slot);
        let is_exact = self.context.random.per_mille(700) && self.material.blocks().any(|(at, _)| at == wanted);
        let fits = |at: &Slot| at.height == wanted.height && (at.view == wanted.view || !is_exact);
        let blocks = self.material.blocks().filter(|(at, _)| fits(at));
        self.context.random.choose(blocks).map(|(_, block)| block.clone())
    }

    fn block_with_hash(&self, hash: B256) -> Option<Candidate> {
        let mut blocks = self.material.blocks().map(|(_, block)| block);
        blocks.find(|block| block.hash == hash).cloned()
    }

    /// Returns a new, a known or a mutated block.
    fn any_block(&mut self, slot: Slot) -> Option<Candidate> {
        let known = self.block(slot).filter(|_| self.context.random.per_mille(600));
        let block = known.or_else(|| self.context.block())?;
        if self.context.random.per_mille(500) {
            return Some(block);
        }
        let donor = self.context.random.choose(self.material.blocks());
        let donors = Vec::from_iter(donor.map(|(_, donor)| Tree::parse(&donor.bytes)));
        let mut tree = Tree::parse(&block.bytes);
        tree.mutate(self.context.random, self.context.hash, &donors);
        Some(match Block::decode(&tree.encode(), self.context.hash) {
            Ok(mutated) if self.context.random.per_mille(500) => self.context.reseal(mutated),
            Ok(mutated) => self.context.candidate(&mutated),
            Err(_) => block,
        })
    }

    /// Votes for a block in one or both phases.
    fn votes(&mut self, slot: Slot, block: B256) -> Vec<Message> {
        let mut votes = Vec::new();
        for phase in [Phase::Prepare, Phase::Commit] {
            if self.context.random.per_mille(800) {
                let by = self.signer(slot, phase, block);
                votes.push(Message::Vote(Vote { slot, phase, block, by }));
            }
        }
        votes
    }

    /// Signs a message, or sometimes uses a signature that does not belong there.
    fn signer(&mut self, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        if self.errs() && self.context.random.per_mille(300) {
            return self.false_signature(slot, phase, subject);
        }
        self.context.sign(slot, phase, subject)
    }

    /// Returns a signature that must not count: a stranger's, one of another message, or a forged one.
    fn false_signature(&mut self, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        let random = &mut *self.context.random;
        let key = &self.foreign_keys[random.index(self.foreign_keys.len())];
        let sealer = random.choose(self.context.sealers.as_slice()).copied();
        let is_near = random.per_mille(700);
        let others = self.material.votes().into_iter();
        let other = random.choose(others.filter(|it| !is_near || it.slot.height == slot.height));
        match (random.below(4), other, sealer) {
            (0, Some(other), _) => other.by,
            (1, _, Some(sealer)) => self.context.forge(sealer),
            _ => self.context.sign_with(&**key, slot, phase, subject),
        }
    }

    /// Makes a list of signed items as long as a quorum, and sorts it. It fills a short list with `false_item`, or with
    /// repetitions, or leaves it short.
    fn quorum_of<T: Clone>(
        &mut self,
        items: Vec<T>,
        signer: fn(&T) -> NodeId,
        false_item: impl Fn(&mut Self) -> T,
    ) -> Vec<T> {
        let mut items = self.context.random.shuffled(items);
        if self.errs() {
            items.truncate(self.quorum() - 1);
        } else if self.context.random.per_mille(700) {
            items.truncate(self.quorum());
        }
        let filling = self.context.random.below(5);
        let missing = self.quorum().saturating_sub(items.len());
        for _ in 0..missing {
            match filling {
                0 => {}
                1 => items.extend(items.first().cloned()),
                _ => items.push(false_item(self)),
            }
        }
        if !self.errs() {
            items.sort_by_key(signer);
        }
        items
    }

    /// Collects the votes for some block of this height, preferably one that has a quorum.
    fn certificate(&mut self, height: u64, phase: Phase) -> Option<Arc<VoteCertificate>> {
        let height = self.slot(Slot { height, view: 0 }).height;
        let other_phase = if phase == Phase::Commit {
            Phase::Prepare
        } else {
            Phase::Commit
        };
        let phase = if self.errs() { other_phase } else { phase };
        let mut seen: BTreeMap<(Slot, B256), BTreeMap<NodeId, SignedBy>> = BTreeMap::new();
        for (slot, block) in self.material.blocks().filter(|(slot, _)| slot.height == height) {
            seen.entry((slot, block.hash)).or_default();
        }
        for vote in self.material.votes() {
            if (vote.slot.height, vote.phase) == (height, phase) {
                seen.entry((vote.slot, vote.block))
                    .or_default()
                    .insert(vote.by.sealer, vote.by);
            }
        }
        // Only the chosen block is signed. With real signatures, signing all of them would take most of a run's time.
        let own_ids: Vec<_> = self.own_keys.iter().map(|key| NodeId::new(key.public_key())).collect();
        let quorum = self.quorum();
        let has_quorum = |votes: &BTreeMap<NodeId, SignedBy>| {
            let added = own_ids.iter().filter(|id| !votes.contains_key(id));
            votes.len() + added.count() >= quorum
        };
        if seen.values().any(has_quorum) && self.context.random.per_mille(800) {
            seen.retain(|_, votes| has_quorum(votes));
        }
        let ((slot, block), mut votes) = self.context.random.choose(seen)?;
        let own = self.own_keys.iter();
        let own = own.map(|key| self.context.sign_with(&**key, slot, phase, block));
        votes.extend(own.map(|by| (by.sealer, by)));
        let false_vote = |it: &mut Self| it.false_signature(slot, phase, block);
        let votes = self.quorum_of(votes.into_values().collect(), |by| by.sealer, false_vote);
        Some(Arc::new(VoteCertificate {
            slot,
            phase,
            block,
            votes,
        }))
    }

    /// Returns a claim for a round change into `slot`, usually the one that the certificate would prove.
    fn claim(&mut self, slot: Slot, certificate: &VoteCertificate) -> PreparedClaim {
        let other = self.errs().then(|| self.block(certificate.slot)).flatten();
        // Only the next leader sees the proof, so any earlier view fits.
        let view = if self.context.random.per_mille(300) {
            self.context.random.below(slot.view)
        } else {
            self.slot(certificate.slot).view
        };
        let block = other.map_or(certificate.block, |it| it.hash);
        PreparedClaim { view, block }
    }

    /// Draws a lock at this height, or none.
    fn lock(&mut self, height: u64) -> Option<Arc<VoteCertificate>> {
        let has_lock = self.context.random.per_mille(600);
        has_lock.then(|| self.certificate(height, Phase::Prepare)).flatten()
    }

    fn round_change_message(&mut self, slot: Slot) -> Message {
        let view = slot.view.saturating_add([0, 0, 1, 1, 2][self.context.random.index(5)]);
        let lock = self.lock(slot.height);
        let claim = lock.as_deref().map(|it| self.claim(Slot { view, ..slot }, it));
        let candidate = claim.and_then(|it| self.block_with_hash(it.block));
        Message::RoundChange(Box::new(RoundChangeMessage {
            change: self.context.change(Slot { view, ..slot }, claim),
            certificate: lock.filter(|_| self.context.random.per_mille(800)),
            candidate: candidate.filter(|_| self.context.random.per_mille(800)),
        }))
    }

    /// Collects the round changes of one round, with new ones of the liar's own.
    fn round_changes(&mut self, slot: Slot) -> Vec<RoundChange> {
        let wanted = self.slot(slot);
        let seen = self.material.round_changes().filter(|it| it.slot == wanted);
        let mut changes: BTreeMap<NodeId, RoundChange> = seen.map(|it| (it.by.sealer, *it)).collect();
        for key in self.own_keys {
            let claim = self.lock(slot.height).map(|it| self.claim(slot, &it));
            let change = self.context.change_with(&**key, slot, claim);
            changes.insert(change.by.sealer, change);
        }
        self.quorum_of(
            changes.into_values().collect(),
            |change| change.by.sealer,
            |it| {
                let unsigned = it.context.change(slot, None);
                let by = it.false_signature(slot, Phase::RoundChange, unsigned.subject(it.context.hash));
                RoundChange { by, ..unsigned }
            },
        )
    }

    /// Proposes a block in the view of `near` if the liar leads it, and otherwise in a close one that it leads.
    fn proposal(&mut self, near: Slot) -> Option<Proposal> {
        let views = near.view.saturating_sub(2)..=near.view.saturating_add(2);
        let is_any = self.errs();
        let views = Vec::from_iter(views.filter(|view| is_any || self.context.leads(*view)));
        let view = if views.contains(&near.view) && self.context.random.per_mille(800) {
            near.view
        } else {
            self.context.random.choose(views)?
        };
        let slot = Slot { view, ..near };
        let is_justified = (view > 0) != self.errs();
        let round_changes = if is_justified {
            self.round_changes(slot)
        } else {
            Vec::new()
        };
        let needs_lock = round_changes.iter().any(|it| it.claim.is_some());
        let has_lock = self
            .context
            .random
            .per_mille(if needs_lock { 800 } else { self.error_rate });
        let certificate = has_lock
            .then(|| self.certificate(slot.height, Phase::Prepare))
            .flatten();
        let locked = certificate.as_ref().and_then(|it| self.block_with_hash(it.block));
        let candidate = locked.filter(|_| !self.errs()).or_else(|| self.any_block(slot))?;
        let height = candidate.height;
        Some(Proposal {
            view,
            by: self.signer(Slot { height, view }, Phase::Propose, candidate.hash),
            candidate,
            round_changes,
            certificate,
        })
    }
}
