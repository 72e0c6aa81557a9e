//! The messages that a liar has seen or sent, from which it builds new ones.

use std::collections::{BTreeMap, VecDeque};

use althing_consensus::pbft::{Message, Phase, RoundChange, Vote};
use althing_consensus::{Candidate, Slot};
use althing_replica::env::Module;
use althing_types::B256;

use crate::env::frame::Frame;
use crate::random::Random;

/// The newest items, and a random sample of all earlier ones.
#[derive(Debug)]
struct Sample<T, const SIZE: usize> {
    newest: VecDeque<T>,
    earlier: Vec<T>,
}

impl<T, const SIZE: usize> Default for Sample<T, SIZE> {
    fn default() -> Self {
        Self {
            newest: VecDeque::new(),
            earlier: Vec::new(),
        }
    }
}

impl<T, const SIZE: usize> Sample<T, SIZE> {
    fn add(&mut self, random: &mut Random, item: T) {
        self.newest.push_back(item);
        if self.newest.len() > SIZE
            && let Some(oldest) = self.newest.pop_front()
        {
            if self.earlier.len() < SIZE {
                self.earlier.push(oldest);
            } else if random.per_mille(200) {
                self.earlier[random.index(SIZE)] = oldest;
            }
        }
    }

    fn iter(&self) -> impl Iterator<Item = &T> {
        self.earlier.iter().chain(&self.newest)
    }
}

/// What a liar remembers of all heights, views and signing domains.
#[derive(Debug, Default)]
pub(super) struct Material {
    /// The frames of each module and first byte, so that frequent messages do not displace rare ones.
    frames: BTreeMap<(Module, Option<u8>), Sample<Frame, 4>>,
    messages: Sample<Message, 128>,
    /// The digests of the recoveries that messages have named.
    pub(super) recoveries: Vec<B256>,
}

impl Material {
    pub(super) fn add_frame(&mut self, random: &mut Random, frame: &Frame) {
        let kind = (frame.module, frame.bytes.first().copied());
        self.frames.entry(kind).or_default().add(random, frame.clone());
    }

    pub(super) fn add_message(&mut self, random: &mut Random, message: &Message) {
        if !self.messages.newest.contains(message) {
            self.messages.add(random, message.clone());
        }
    }

    /// Draws a frame whose module and first byte `suits` accepts.
    pub(super) fn frame(&self, random: &mut Random, suits: impl Fn(Module, Option<u8>) -> bool) -> Option<&Frame> {
        let kinds = self.frames.iter().filter(|((module, kind), _)| suits(*module, *kind));
        let (_, sample) = random.choose(kinds)?;
        random.choose(sample.iter())
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = Slot> {
        self.messages.iter().map(Message::slot)
    }

    /// Every PREPARE and COMMIT, also those within certificates.
    pub(super) fn votes(&self) -> Vec<Vote> {
        let mut votes = Vec::new();
        for message in self.messages.iter() {
            let certificate = match message {
                Message::Vote(vote) => {
                    votes.push(*vote);
                    None
                }
                Message::Proposal(proposal) => proposal.certificate.as_ref(),
                Message::RoundChange(message) => message.certificate.as_ref(),
                Message::Committed(committed) => Some(&committed.certificate),
            };
            votes.extend(certificate.into_iter().flat_map(|it| {
                it.votes.iter().map(|by| Vote {
                    slot: it.slot,
                    phase: it.phase,
                    block: it.block,
                    by: *by,
                })
            }));
        }
        votes.retain(|vote| matches!(vote.phase, Phase::Prepare | Phase::Commit));
        votes
    }

    /// Every round change, also those within proposals.
    pub(super) fn round_changes(&self) -> impl Iterator<Item = &RoundChange> {
        self.messages.iter().flat_map(|message| match message {
            Message::RoundChange(message) => std::slice::from_ref(&message.change),
            Message::Proposal(proposal) => &proposal.round_changes,
            Message::Vote(_) | Message::Committed(_) => &[],
        })
    }

    /// Every block, with the round of the message that carried it.
    pub(super) fn blocks(&self) -> impl Iterator<Item = (Slot, &Candidate)> {
        self.messages.iter().filter_map(|message| match message {
            Message::Proposal(proposal) => Some((proposal.slot(), &proposal.candidate)),
            Message::RoundChange(message) => Some((message.change.slot, message.candidate.as_ref()?)),
            Message::Vote(_) | Message::Committed(_) => None,
        })
    }
}
