//! A liar without a script. It replaces, mutates, repeats and withholds messages of every module, differently for each peer.

use std::sync::Arc;

use althing_consensus::pbft::{Message, encode_message};
use althing_consensus::{Domains, RecoveredHeight, open_envelope};
use althing_crypto::NodeKey;
use althing_replica::env::Module;
use althing_types::{Bytes, Lane};

use super::composer::Composer;
use super::context::LiarContext;
use super::material::Material;
use super::tree::Tree;
use crate::env::frame::Frame;
use crate::env::suite::Crypto;
use crate::random::Random;

/// The number of keys that belong to no member. It is more than a message may have signatures of.
const FOREIGN_KEYS: u8 = 6;
/// The number of messages in a second to which it may react. Its lies provoke answers, which would otherwise multiply.
const REACTIONS_MAX: u32 = 40;

/// How often a liar does what, per mille. Peers disconnect it for a malformed message, so the rates vary between runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rates {
    /// Sends something else in place of a consensus message.
    replacement: u64,
    /// Reacts to a consensus message with one of its own.
    reaction: u64,
    /// Draws a field that does not fit the others.
    error: u64,
    /// Mutates a consensus message that it has built.
    mutation: u64,
    /// Replaces a message of another module, or reacts to one.
    other_modules: u64,
}

/// A Byzantine node that draws its messages at random.
#[derive(Debug)]
pub(crate) struct Fuzzer {
    pub(crate) rates: Rates,
    /// Its own key and those of the other liars.
    pub(crate) own_keys: Vec<Arc<dyn NodeKey>>,
    foreign_keys: Vec<Arc<dyn NodeKey>>,
    material: Material,
    /// The present second, and the number of reactions in it.
    reactions: (u64, u32),
}

impl Fuzzer {
    pub(crate) fn new(random: &mut Random, crypto: &Crypto, identity: usize) -> Self {
        let mut rate = |choices: &[u64]| choices[random.index(choices.len())];
        Self {
            rates: Rates {
                replacement: rate(&[200, 500, 900]),
                reaction: rate(&[50, 300, 700]),
                error: rate(&[20, 80, 200]),
                mutation: rate(&[0, 50, 300]),
                other_modules: rate(&[0, 50, 400]),
            },
            own_keys: vec![Arc::clone(&crypto.keys[identity])],
            foreign_keys: (0..FOREIGN_KEYS).map(|number| crypto.foreign_key(number)).collect(),
            material: Material::default(),
            reactions: (0, 0),
        }
    }

    /// Returns what to send to which of `peers` in place of `frame`. `whole` is the same message, if `frame` is its compact form.
    pub(crate) fn outgoing(
        &mut self,
        context: &mut LiarContext<'_>,
        peers: &[usize],
        frame: &Frame,
        whole: &Frame,
    ) -> Vec<(usize, Frame)> {
        self.material.add_frame(context.random, frame);
        let cue = self.remember(context, whole);
        let rate = match cue {
            // It leads few rounds, and a proposal has the most fields.
            Some(Message::Proposal(_)) => self.rates.replacement.max(800),
            Some(_) => self.rates.replacement,
            None => self.rates.other_modules,
        };
        if !context.random.per_mille(rate) {
            return peers.iter().map(|peer| (*peer, frame.clone())).collect();
        }
        // One version can get a quorum, and many try more lies.
        let count = [1, 1, 2, peers.len(), peers.len()][context.random.index(5)];
        let versions = (0..count.max(1)).map(|_| {
            let truth = vec![frame.clone()];
            let original = if context.random.per_mille(800) { whole } else { frame };
            match context.random.below(10) {
                0 => truth,
                1 => Vec::new(),
                2 | 3 => [self.lies(context, original, cue.as_ref()), truth].concat(),
                _ => self.lies(context, original, cue.as_ref()),
            }
        });
        let versions: Vec<_> = versions.collect();
        distribute(context.random, peers, &versions)
    }

    /// Returns what to send to which of `peers` on receiving `frame`.
    pub(crate) fn incoming(
        &mut self,
        context: &mut LiarContext<'_>,
        peers: &[usize],
        frame: &Frame,
    ) -> Vec<(usize, Frame)> {
        let cue = self.remember(context, frame);
        let second = context.unix_ms / 1_000;
        if self.reactions.0 != second {
            self.reactions = (second, 0);
        }
        let rate = if cue.is_some() {
            self.rates.reaction
        } else {
            self.rates.other_modules / 4
        };
        if self.reactions.1 == REACTIONS_MAX || !context.random.per_mille(rate) {
            return Vec::new();
        }
        self.reactions.1 += 1;
        let mut versions = vec![self.lies(context, frame, cue.as_ref())];
        if context.random.per_mille(500) {
            versions.push(Vec::new());
        }
        distribute(context.random, peers, &versions)
    }

    /// Adds a frame to the material, and returns its message if it is one of the consensus.
    fn remember(&mut self, context: &mut LiarContext<'_>, frame: &Frame) -> Option<Message> {
        self.material.add_frame(context.random, frame);
        let message = frame.pbft(context.hash)?;
        self.material.add_message(context.random, &message);
        let (recovery, _) = open_envelope(&frame.bytes);
        let recoveries = &mut self.material.recoveries;
        recoveries.extend(recovery.filter(|it| !recoveries.contains(it)));
        Some(message)
    }

    fn lies(&mut self, context: &mut LiarContext<'_>, original: &Frame, cue: Option<&Message>) -> Vec<Frame> {
        let lies = match cue {
            Some(cue) if context.random.per_mille(900) => self.composed(context, original, cue),
            _ if context.random.per_mille(750) => vec![self.mutated(context, original)],
            _ => {
                let old = self
                    .material
                    .frame(context.random, |_, _| true)
                    .unwrap_or(original)
                    .clone();
                vec![if context.random.per_mille(500) {
                    self.mutated(context, &old)
                } else {
                    old
                }]
            }
        };
        context.counts.lies += lies.len() as u64;
        lies
    }

    /// Builds consensus messages, usually in the signing domain of `original`.
    fn composed(&mut self, context: &mut LiarContext<'_>, original: &Frame, cue: &Message) -> Vec<Frame> {
        let (mut recovery, _) = open_envelope(&original.bytes);
        if context.random.per_mille(self.rates.error) {
            let known = self.material.recoveries.iter().copied().map(Some);
            recovery = context.random.choose(known.chain([None])).flatten();
        }
        context.domains = context
            .domains
            .with(recovery.map(|digest| RecoveredHeight { height: 0, digest }));
        let mut frames = Vec::new();
        for message in self.composer(context).compose(cue) {
            // Its later lies can build on a new block, but not on a false signature.
            if let Message::Proposal(proposal) = &message {
                let mut bare = proposal.clone();
                (bare.round_changes, bare.certificate) = (Vec::new(), None);
                self.material.add_message(context.random, &Message::Proposal(bare));
            }
            let frame = consensus_frame(context.domains, &message);
            let is_mutated = context.random.per_mille(self.rates.mutation);
            frames.push(if is_mutated {
                self.mutated(context, &frame)
            } else {
                frame
            });
        }
        frames
    }

    /// Changes a field or two of a frame. A consensus message then usually gets valid signatures again.
    fn mutated(&self, context: &mut LiarContext<'_>, frame: &Frame) -> Frame {
        let is_same_kind = |module, kind| module == frame.module && kind == frame.bytes.first().copied();
        let similar = self.material.frame(context.random, is_same_kind);
        let any = self.material.frame(context.random, |_, _| true);
        let donors = Vec::from_iter(similar.into_iter().chain(any).map(|it| Tree::parse(&it.bytes)));
        let mut tree = Tree::parse(&frame.bytes);
        for _ in 0..[1, 1, 1, 2][context.random.index(4)] {
            tree.mutate(context.random, context.hash, &donors);
        }
        // No change of one item leaves nothing, not even the kind byte.
        let bytes = if context.random.per_mille(5) {
            Bytes::new()
        } else {
            tree.encode()
        };
        let mutated = Frame { bytes, ..*frame };
        match mutated.pbft(context.hash) {
            Some(mut message) if context.random.per_mille(900) => {
                self.composer(context).sign_again(&mut message);
                consensus_frame(context.domains, &message)
            }
            _ => mutated,
        }
    }

    const fn composer<'a, 'b>(&'a self, context: &'a mut LiarContext<'b>) -> Composer<'a, 'b> {
        Composer {
            context,
            material: &self.material,
            own_keys: self.own_keys.as_slice(),
            foreign_keys: self.foreign_keys.as_slice(),
            error_rate: self.rates.error,
        }
    }
}

fn consensus_frame(domains: Domains, message: &Message) -> Frame {
    Frame {
        lane: Lane::Consensus,
        module: Module::Consensus,
        bytes: domains.wrap(u64::MAX, encode_message(message)),
    }
}

/// Deals the versions out to the peers in a random order.
fn distribute(random: &mut Random, peers: &[usize], versions: &[Vec<Frame>]) -> Vec<(usize, Frame)> {
    let dealt = random.shuffled(peers).into_iter().zip(versions.iter().cycle());
    dealt
        .flat_map(|(peer, frames)| frames.iter().map(|frame| (*peer, frame.clone())))
        .collect()
}
