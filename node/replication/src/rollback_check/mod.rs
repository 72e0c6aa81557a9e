//! Finds out whether a store has lost votes of this node, before the node votes again (spec/ledger.md 3, ADR 0079).
//!
//! ```text
//! vote:   mark + 1, into the vote log with the vote ─▶ signed mark to all ─▶ the vote
//! start:  ask ─▶ each sealer returns the last mark that it got ─▶ one above the log's?  yes: abstain   no: vote
//! ```
//!
//! It stands between a consensus and its host. While it compares, it acts like a slow disk, which every protocol must bear.

mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_consensus::{Consensus, Output, PersistId, Record, To, VoteSequence};
use althing_crypto::{NodeKey, Suite};
use althing_types::{B256, NodeId};

use self::wire::digest;
pub use self::wire::{Message, SignedVoteSequence};
use crate::{Abstention, LostVotes};

/// The interval at which silent sealers are asked again.
const ASK_MS: u64 = 500;
/// The wait for the other sealers after a quorum has answered. A quorum alone may consist of liars and of sealers that missed the vote.
const GRACE_MS: u64 = 2_000;
/// Above so many held outputs, the messages and the records of decided heights are dropped. A node may follow a group for long
/// without reaching its quorum.
const HELD_MAX: usize = 64;

/// This node in one group.
#[derive(Clone, Debug)]
pub struct Signer {
    pub key: Arc<dyn NodeKey>,
    pub suite: Arc<dyn Suite>,
    pub genesis: B256,
}

/// The result of a peer's message.
#[derive(Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Carry these out, as [`Takeover::pass`] has returned them.
    Outputs(Vec<Output>),
    /// As after [`Abstention::cited`]; the host calls [`Abstention::lost`].
    Lost(LostVotes),
    /// The peer has shown a mark that this node never signed.
    Forged,
}

#[derive(Debug)]
struct Comparison {
    /// Records, and the messages that depend on them.
    held: Vec<Output>,
    ask_ms: u64,
    /// Set when a quorum has answered.
    end_ms: Option<u64>,
}

#[derive(Debug)]
pub struct Takeover {
    signer: Signer,
    own: NodeId,
    has_store: bool,
    /// The digest of the recovery under which this node votes; zero before the first.
    recovery: B256,
    /// The earlier values of that digest. Votes that were cast under them bind nobody any more.
    superseded: Vec<B256>,
    /// The newest mark in the vote log.
    mark: VoteSequence,
    /// Its record, unless it is from before this consensus started.
    mark_id: Option<PersistId>,
    is_announced: bool,
    abstains_through: u64,
    comparison: Option<Comparison>,
    /// The peers that have answered this process. None when an abstention has made all answers irrelevant.
    answered: Option<BTreeSet<NodeId>>,
    /// The last mark of each other sealer. They are not verified: a false one is shown to its sender alone.
    seen: BTreeMap<NodeId, SignedVoteSequence>,
}

impl Takeover {
    /// A node without a store only remembers the marks of others.
    pub fn new(signer: Signer, log: &[Record], has_store: bool) -> Self {
        let compares = has_store && !Abstention::is_open(log);
        Self {
            own: NodeId::new(signer.key.public_key()),
            signer,
            has_store,
            recovery: B256::ZERO,
            superseded: Vec::new(),
            mark: Record::mark(log),
            mark_id: None,
            is_announced: true,
            abstains_through: Record::abstention(log).unwrap_or(u64::MAX),
            comparison: compares.then(|| Comparison {
                held: Vec::new(),
                ask_ms: 0,
                end_ms: None,
            }),
            answered: compares.then(BTreeSet::new),
            seen: BTreeMap::new(),
        }
    }

    pub const fn is_comparing(&self) -> bool {
        self.comparison.is_some()
    }

    /// Sets the digests of all recoveries that this node has crossed or adopted, oldest first.
    pub fn set_recoveries(&mut self, digests: impl IntoIterator<Item = B256>) {
        self.superseded = std::iter::once(B256::ZERO).chain(digests).collect();
        self.recovery = self.superseded.pop().unwrap_or_default();
    }

    /// Called before each start of the consensus, with [`althing_consensus::Start::abstain_through`].
    pub fn restart(&mut self, abstain_through: Option<u64>) {
        self.abstains_through = abstain_through.unwrap_or(self.abstains_through);
        self.mark_id = None;
        if abstain_through == Some(u64::MAX) {
            (self.comparison, self.answered) = (None, None);
        } else if let Some(comparison) = &mut self.comparison {
            comparison.held.clear();
        }
    }

    /// Takes the outputs of a step of `core`, and returns those that the host is to carry out now.
    pub fn pass(&mut self, mut outputs: Vec<Output>, core: &dyn Consensus) -> Vec<Output> {
        if let Some(Comparison { held, .. }) = &mut self.comparison {
            // A record must wait too. After a restart its vote would be repeated at once, and before that it would count in a certificate.
            let is_vote = |it: &mut Output| matches!(it, Output::Persist { .. } | Output::Send { after: Some(_), .. });
            let votes: Vec<Output> = outputs.extract_if(.., is_vote).collect();
            if held.len() > HELD_MAX {
                let current = core.status().height;
                held.retain(|it| matches!(it, Output::Persist { height, .. } if *height >= current));
            }
            held.extend(votes);
            return outputs;
        }
        if !self.has_store {
            return outputs;
        }
        let mut marked = Vec::with_capacity(outputs.len());
        for output in outputs {
            match output {
                // The mark goes first both times, so that no vote survives or arrives without it.
                Output::Persist { id, height, .. } if height != u64::MAX => {
                    let is_lasting = height == Record::LASTING;
                    marked.push(self.raise(id, if is_lasting { core.status().height } else { height }));
                }
                Output::Send { after: Some(_), .. } if !self.is_announced => {
                    self.is_announced = true;
                    marked.push(self.announcement(To::All));
                }
                _ => {}
            }
            marked.push(output);
        }
        marked
    }

    fn raise(&mut self, id: PersistId, height: u64) -> Output {
        self.mark = VoteSequence {
            height: self.mark.height.max(height),
            count: self.mark.count + 1,
        };
        (self.mark_id, self.is_announced) = (Some(id), false);
        Output::Persist {
            id,
            height: Record::MARKED,
            record: Record::Marked(self.mark).encode(),
        }
    }

    fn announcement(&self, to: To) -> Output {
        let signed = SignedVoteSequence {
            mark: self.mark,
            recovery: self.recovery,
            signature: self
                .signer
                .key
                .sign(&digest(&self.signer, self.recovery, self.mark))
                .into(),
        };
        Output::Send {
            to,
            message: Message::VoteSequence(signed).encode(),
            after: self.mark_id,
        }
    }

    /// For a peer that connects. It is asked also after the comparison, and before it is told a mark, which replaces the one that it has.
    pub fn connected(&self, peer: NodeId) -> Vec<Output> {
        let asks = self.answered.as_ref().is_some_and(|it| !it.contains(&peer));
        let tells = self.has_store && !self.is_comparing() && self.mark != VoteSequence::default();
        let ask = asks.then(|| send(peer, &Message::Ask));
        ask.into_iter()
            .chain(tells.then(|| self.announcement(To::One(peer))))
            .collect()
    }

    pub fn receive(&mut self, peer: NodeId, message: Message, core: &dyn Consensus, now_ms: u64) -> Reaction {
        match message {
            Message::VoteSequence(signed) => {
                if self.seen.insert(peer, signed).is_none() {
                    let sealers = core.status().sealers;
                    self.seen.retain(|peer, _| sealers.contains(peer));
                }
                Reaction::Outputs(Vec::new())
            }
            Message::Ask => Reaction::Outputs(vec![send(peer, &Message::Seen(self.seen.get(&peer).copied()))]),
            Message::Seen(shown) => {
                // Only a peer's first answer costs a verification.
                let is_first = self.answered.as_mut().is_some_and(|it| it.insert(peer));
                // A mark under an unknown recovery counts, because the store may have been restored to a time before that recovery.
                let is_missing = |it: &SignedVoteSequence| {
                    it.mark > self.mark
                        && it.mark.height > self.abstains_through
                        && !self.superseded.contains(&it.recovery)
                };
                match shown.filter(|it| is_first && is_missing(it)) {
                    Some(missing) => self.judge(&missing),
                    None => Reaction::Outputs(self.wake(core, now_ms)),
                }
            }
        }
    }

    fn judge(&self, signed: &SignedVoteSequence) -> Reaction {
        let SignedVoteSequence {
            mark,
            recovery,
            signature,
        } = signed;
        let suite = &self.signer.suite;
        let digest = digest(&self.signer, *recovery, *mark);
        match suite.verify_node(self.own.as_bytes(), &digest, signature.as_slice()) {
            Ok(()) => Reaction::Lost(LostVotes {
                height: mark.height,
                known: self.mark.height,
            }),
            Err(_) => Reaction::Forged,
        }
    }

    /// When the host has to call [`Self::wake`].
    pub fn wake_ms(&self) -> Option<u64> {
        self.comparison.as_ref().map(|it| it.ask_ms)
    }

    /// Asks again, or ends the comparison and returns the outputs that it has held.
    pub fn wake(&mut self, core: &dyn Consensus, now_ms: u64) -> Vec<Output> {
        let (Some(comparison), Some(answered)) = (&mut self.comparison, &self.answered) else {
            return Vec::new();
        };
        let status = core.status();
        let others = status.sealers.as_slice().iter().filter(|it| **it != self.own);
        let silent: Vec<NodeId> = others.filter(|it| !answered.contains(it)).copied().collect();
        // No block is made without a quorum anyway, so waiting for one stops no group that could go on.
        if status.sealers.len() - silent.len() >= status.quorum() {
            comparison.end_ms.get_or_insert(now_ms + GRACE_MS);
        }
        if silent.is_empty() || comparison.end_ms.is_some_and(|end_ms| end_ms <= now_ms) {
            let held = std::mem::take(&mut comparison.held);
            self.comparison = None;
            return self.pass(held, core);
        }
        if now_ms < comparison.ask_ms {
            return Vec::new();
        }
        comparison.ask_ms = now_ms + ASK_MS;
        silent.into_iter().map(|peer| send(peer, &Message::Ask)).collect()
    }
}

fn send(peer: NodeId, message: &Message) -> Output {
    Output::Send {
        to: To::One(peer),
        message: message.encode(),
        after: None,
    }
}
