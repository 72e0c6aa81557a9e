//! Justified votes: an honest sealer of PBFT or Aura signs only what the messages so far allow (spec/ledger.md 3).
//!
//! A missing check of a proposal becomes a fork only after a long series of coincidences. These rules fail at its first step.

use std::collections::{BTreeMap, BTreeSet};

use althing_consensus::Slot;
use althing_consensus::pbft::{Message, Phase, Proposal, SignedBy, Tag, Vote};
use althing_types::{B256, NodeId, SealerSet};

use super::history::Decided;
use super::{Verdict, require};
use crate::plan::Plan;

const NAME: &str = "justified vote";

/// What decides about the votes at one height.
pub(crate) struct Height<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) parent: &'a Decided,
    /// The signing domain.
    pub(crate) domain: B256,
    pub(crate) sealers: SealerSet,
    /// The number of sealers that may sign anything.
    pub(crate) liars: usize,
    /// The blocks that the replica of each identity has proposed, unless a fuzzer has sent them.
    pub(crate) proposed: &'a BTreeSet<(usize, B256)>,
}

/// The votes of honest nodes and the proposals of liars.
#[derive(Debug, Default)]
pub(crate) struct Justifications {
    /// The voters for each block, by signing domain, round and phase.
    votes: BTreeMap<(B256, Slot, Phase), BTreeMap<B256, BTreeSet<NodeId>>>,
    /// The proposals that liars have sent, by receiver, round and block.
    lies: BTreeMap<(NodeId, Slot, B256), Vec<Proposal>>,
    /// The blocks of the compact messages that liars have sent to each receiver. Only a liar's replica makes those, so they are valid.
    compact: BTreeSet<(NodeId, B256)>,
}

impl Justifications {
    pub(crate) fn add_lie(&mut self, receiver: NodeId, proposal: Proposal) {
        let known = self
            .lies
            .entry((receiver, proposal.slot(), proposal.candidate.hash))
            .or_default();
        if !known.contains(&proposal) {
            known.push(proposal);
        }
    }

    pub(crate) fn add_compact(&mut self, receiver: NodeId, block: B256) {
        self.compact.insert((receiver, block));
    }

    /// Records an honest node's vote, and returns whether it is new.
    pub(crate) fn add_vote(&mut self, domain: B256, vote: &Vote) -> bool {
        let blocks = self.votes.entry((domain, vote.slot, vote.phase)).or_default();
        blocks.entry(vote.block).or_default().insert(vote.by.sealer)
    }

    /// Checks a message that an honest node has signed.
    pub(crate) fn check(&self, height: &Height<'_>, message: &Message) -> Verdict {
        let Some(sender) = message.sender() else { return Ok(()) };
        require(
            height.sealers.contains(&sender),
            NAME,
            "it signs although it is no sealer",
        )?;
        match message {
            Message::Proposal(proposal) => require(
                height.is_valid(proposal),
                NAME,
                format_args!("its proposal in {:?} is out of turn or unjustified", proposal.slot()),
            ),
            Message::Vote(vote) if vote.phase == Phase::Prepare => self.check_prepare(height, vote),
            Message::Vote(vote) => {
                // Its own PREPARE may have reached only its vote log.
                let prepared = self.votes.get(&(height.domain, vote.slot, Phase::Prepare));
                let others = prepared.and_then(|it| it.get(&vote.block)).into_iter().flatten();
                require(
                    others.filter(|it| **it != sender).count() + 1 + height.liars >= height.quorum(),
                    NAME,
                    format_args!("it commits in {:?} without a quorum of PREPAREs", vote.slot),
                )
            }
            Message::RoundChange(_) | Message::Committed(_) => Ok(()),
        }
    }

    fn check_prepare(&self, height: &Height<'_>, vote: &Vote) -> Verdict {
        let leader = height.leader(vote.slot.view);
        let is_of_replica = leader == vote.by.sealer
            || self.compact.contains(&(vote.by.sealer, vote.block))
            || (height.plan.identity(&leader)).is_some_and(|it| height.proposed.contains(&(it, vote.block)));
        let mut lies = self
            .lies
            .get(&(vote.by.sealer, vote.slot, vote.block))
            .into_iter()
            .flatten();
        require(
            is_of_replica || lies.any(|it| height.is_valid(it)),
            NAME,
            format_args!(
                "it prepares {:#} in {:?} without a valid proposal",
                vote.block, vote.slot
            ),
        )?;
        let first = Slot { view: 0, ..vote.slot };
        let earlier =
            (self.votes).range((height.domain, first, Phase::Propose)..(height.domain, vote.slot, Phase::Propose));
        let mut commits = earlier
            .filter(|((.., phase), _)| *phase == Phase::Commit)
            .flat_map(|(_, blocks)| blocks);
        require(
            !commits.any(|(block, voters)| *block != vote.block && voters.len() + height.liars >= height.quorum()),
            NAME,
            format_args!(
                "it prepares {:#} in {:?}, although another block may be decided",
                vote.block, vote.slot
            ),
        )
    }
}

impl Height<'_> {
    fn quorum(&self) -> usize {
        self.plan.quorum(self.sealers.len())
    }

    fn leader(&self, view: u64) -> NodeId {
        let first = match self.plan.genesis.consensus.step_ms {
            Some(step_ms) => self.parent.block.section.unix_ms / step_ms + 1,
            None => self.parent.height() + 1,
        };
        let count = self.sealers.len() as u64;
        self.sealers.as_slice()[((first % count + view % count) % count) as usize]
    }

    fn is_signed(&self, by: &SignedBy, Slot { height, view }: Slot, phase: Phase, subject: B256) -> bool {
        let suite = &self.plan.crypto.suite;
        let tag = Tag {
            genesis: self.domain,
            height,
            view,
            phase,
            subject,
        };
        let digest = tag.digest(suite.hash_fn());
        self.sealers.contains(&by.sealer) && suite.verify_node(by.sealer.as_bytes(), &digest, &by.signature).is_ok()
    }

    /// Returns whether the leader has signed a proposal that extends the parent, and that a quorum's round changes allow.
    fn is_valid(&self, proposal: &Proposal) -> bool {
        let slot = proposal.slot();
        let block = proposal.candidate.hash;
        if proposal.by.sealer != self.leader(slot.view)
            || !self.is_signed(&proposal.by, slot, Phase::Propose, block)
            || proposal.candidate.parent != self.parent.hash
        {
            return false;
        }
        if slot.view == 0 {
            return proposal.round_changes.is_empty() && proposal.certificate.is_none();
        }
        let hash = self.plan.crypto.suite.hash_fn();
        let changes = proposal.round_changes.iter();
        let valid = changes
            .clone()
            .filter(|it| self.is_signed(&it.by, slot, Phase::RoundChange, it.subject(hash)));
        if BTreeSet::from_iter(valid.map(|it| it.by.sealer)).len() < self.quorum() {
            return false;
        }
        let Some(view) = changes.filter_map(|it| Some(it.claim?.view)).max() else {
            return proposal.certificate.is_none();
        };
        let votes = proposal.certificate.iter().flat_map(|it| &it.votes);
        let valid = votes.filter(|by| self.is_signed(by, Slot { view, ..slot }, Phase::Prepare, block));
        view < slot.view && BTreeSet::from_iter(valid.map(|by| by.sealer)).len() >= self.quorum()
    }
}
