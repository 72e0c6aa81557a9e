//! Detects whether an external database has lost votes of this node, before the node votes again (spec/ledger.md 3, ADR
//! 0079).
//!
//! The node counts its votes, and sends the signed count, its *vote sequence*, to its peers. After a start it asks for
//! that value back. A peer that has a higher one than the vote log proves that the database was rolled back.
//!
//! ```text
//! vote:   sequence + 1, into the vote log with the vote ─▶ signed sequence to all ─▶ the vote
//! start:  ask ─▶ each sealer returns the last sequence that it got ─▶ one above the log's?  yes: abstain   no: vote
//! ```
//!
//! The check sits between the consensus and its host. While it waits for answers it holds back votes, which looks to
//! the consensus like a slow disk. Every protocol must tolerate that.

mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_consensus::{Consensus, Output, PersistId, Record, To, VoteSequence};
use althing_crypto::{SigningKey, Suite};
use althing_types::{B256, NodeId};

use self::wire::digest;
pub use self::wire::{Message, SignedVoteSequence};
use crate::{Abstention, LostVotes};

/// The interval at which the request for this node's last vote sequence (running vote count) is repeated to sealers
/// that have not answered.
const ASK_MS: u64 = 500;
/// How long a restarted node, asking its peers whether its database has lost votes, waits for the remaining sealers
/// after a quorum has answered. A quorum alone may consist of liars and of sealers that missed its last vote.
const GRACE_MS: u64 = 2_000;
/// The limit on the consensus outputs that are held back while a restarted node asks its peers whether its database has
/// lost votes, or while its key cannot sign. Above it, all messages, and the records of decided heights, are dropped. The bound is needed because a
/// node may follow a group for a long time without reaching a quorum of its sealers.
const HELD_MAX: usize = 64;

/// The node key, algorithms and genesis hash with which this node signs and verifies its vote sequence (running vote
/// count) in one group.
#[derive(Clone, Debug)]
pub struct Signer {
    pub key: Arc<dyn SigningKey>,
    pub suite: Arc<dyn Suite>,
    pub genesis: B256,
}

/// What the host must do after the vote log rollback check has handled a peer's message.
#[derive(Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Carry out these outputs directly, as if [`RollbackCheck::pass`] had returned them.
    Outputs(Vec<Output>),
    /// The peer has proved that votes are missing from the vote log. The host must call [`Abstention::lost`] and
    /// restart the consensus, as after [`Abstention::cited`].
    Lost(LostVotes),
    /// The peer has returned a vote sequence (running vote count) that this node never signed.
    Forged,
}

#[derive(Debug)]
struct Comparison {
    ask_ms: u64,
    /// The time at which the check for lost votes stops waiting for the remaining sealers. It is set once a quorum has
    /// answered.
    end_ms: Option<u64>,
}

/// The state machine of the vote log rollback check. It announces this node's vote sequence (running vote count),
/// remembers those of other sealers, and holds back votes after a start until peers have had the chance to show that
/// some were lost.
#[derive(Debug)]
pub struct RollbackCheck {
    signer: Signer,
    own: NodeId,
    has_store: bool,
    /// The digest of the quorum-recovery document under which this node votes; zero if the group never had one.
    recovery: B256,
    /// The digests of the quorum-recovery documents before the current one, with zero for the time before the first.
    /// Votes cast under them are no longer binding.
    superseded: Vec<B256>,
    /// The newest vote sequence (running vote count) in the vote log.
    sequence: VoteSequence,
    /// The id of the write that stores the newest vote sequence (running vote count); `None` if it was written before
    /// the consensus last started.
    sequence_id: Option<PersistId>,
    is_announced: bool,
    abstains_through: u64,
    comparison: Option<Comparison>,
    /// The vote log writes, and the messages that depend on them, that are held back until the comparison has ended and
    /// the key can sign their vote sequence.
    held: Vec<Output>,
    /// The peers that have answered the vote log rollback check since the process started. It is `None` if no answers
    /// are needed, because the node has already suspended voting or has no external database.
    answered: Option<BTreeSet<NodeId>>,
    /// The last vote sequence (running vote count) received from each other sealer. The signatures are not verified,
    /// because a false one is only ever returned to its sender.
    seen: BTreeMap<NodeId, SignedVoteSequence>,
}

impl RollbackCheck {
    /// Creates the rollback check for a node that starts with this vote log. Without an external database
    /// (`has_store`), the node only remembers the vote sequences (running vote counts) of others.
    pub fn new(signer: Signer, log: &[Record], has_store: bool) -> Self {
        let compares = has_store && !Abstention::is_open(log);
        Self {
            own: NodeId::new(signer.key.public_key()),
            signer,
            has_store,
            recovery: B256::ZERO,
            superseded: Vec::new(),
            sequence: Record::sequence(log),
            sequence_id: None,
            is_announced: true,
            abstains_through: Record::abstention(log).unwrap_or(u64::MAX),
            comparison: compares.then_some(Comparison {
                ask_ms: 0,
                end_ms: None,
            }),
            held: Vec::new(),
            answered: compares.then(BTreeSet::new),
            seen: BTreeMap::new(),
        }
    }

    /// Returns whether votes are still held back while the node waits for its peers to say whether its database has
    /// lost votes.
    pub const fn is_comparing(&self) -> bool {
        self.comparison.is_some()
    }

    /// Sets the digests of all quorum-recovery documents that are in this node's ledger or that it has adopted, oldest
    /// first.
    pub fn set_recoveries(&mut self, digests: impl IntoIterator<Item = B256>) {
        self.superseded = std::iter::once(B256::ZERO).chain(digests).collect();
        self.recovery = self.superseded.pop().unwrap_or_default();
    }

    /// Drops the held-back outputs before the consensus starts or restarts. The argument is
    /// [`althing_consensus::Start::abstain_through`]; if it suspends voting indefinitely, the check for lost votes is
    /// unnecessary and ends.
    pub fn restart(&mut self, abstain_through: Option<u64>) {
        self.abstains_through = abstain_through.unwrap_or(self.abstains_through);
        self.sequence_id = None;
        self.held.clear();
        if abstain_through == Some(u64::MAX) {
            self.comparison = None;
            self.answered = None;
        }
    }

    /// Filters the outputs of a step of `core`, and returns those that the host must carry out now. Votes are held back
    /// while the start-up check for lost votes runs. Afterwards, a node with an external database logs and announces
    /// its vote sequence (running vote count) before each vote.
    pub fn pass(&mut self, outputs: Vec<Output>, core: &dyn Consensus) -> Vec<Output> {
        if self.is_comparing() {
            return self.hold_votes(outputs, core);
        }
        if !self.has_store {
            return outputs;
        }
        let before = (self.sequence, self.sequence_id, self.is_announced);
        let all = self.held.iter().chain(&outputs).cloned().collect();
        if let Some(sequenced) = self.add_sequences(all, core) {
            self.held.clear();
            return sequenced;
        }
        (self.sequence, self.sequence_id, self.is_announced) = before;
        let mut others = self.hold_votes(outputs, core);
        others.push(Output::RETRY_SIGNING);
        others
    }

    /// Moves the votes among `outputs` to the held ones, and returns the other outputs.
    fn hold_votes(&mut self, mut outputs: Vec<Output>, core: &dyn Consensus) -> Vec<Output> {
        if self.held.len() > HELD_MAX {
            let current = core.status().height;
            self.held
                .retain(|it| matches!(it, Output::Persist { height, .. } if *height >= current));
        }
        // A record must wait too. After a restart its vote would be repeated at once, and before that it would count in a certificate.
        let is_vote = |it: &mut Output| matches!(it, Output::Persist { .. } | Output::Send { after: Some(_), .. });
        self.held.extend(outputs.extract_if(.., is_vote));
        outputs
    }

    /// Inserts a raised vote sequence before each record, and its announcement before each vote. Returns `None` if the
    /// key fails to sign an announcement.
    fn add_sequences(&mut self, outputs: Vec<Output>, core: &dyn Consensus) -> Option<Vec<Output>> {
        let mut sequenced = Vec::with_capacity(outputs.len());
        for output in outputs {
            match output {
                // The vote sequence precedes the vote both in the log and on the network, so that no vote survives or
                // arrives without it.
                Output::Persist { id, height, .. } if height != u64::MAX => {
                    let is_lasting = height == Record::LASTING;
                    sequenced.push(self.raise(id, if is_lasting { core.status().height } else { height }));
                }
                Output::Send { after: Some(_), .. } if !self.is_announced => {
                    self.is_announced = true;
                    sequenced.push(self.announcement(To::All)?);
                }
                _ => {}
            }
            sequenced.push(output);
        }
        Some(sequenced)
    }

    fn raise(&mut self, id: PersistId, height: u64) -> Output {
        self.sequence = VoteSequence {
            height: self.sequence.height.max(height),
            count: self.sequence.count + 1,
        };
        self.sequence_id = Some(id);
        self.is_announced = false;
        Output::Persist {
            id,
            height: Record::SEQUENCE,
            record: Record::Sequence(self.sequence).encode(),
        }
    }

    /// Returns the message with the signed vote sequence, or `None` if the key fails.
    fn announcement(&self, to: To) -> Option<Output> {
        let digest = digest(&self.signer, self.recovery, self.sequence);
        let signed = SignedVoteSequence {
            sequence: self.sequence,
            recovery: self.recovery,
            signature: self.signer.key.try_sign(digest.as_slice()).ok()?.into(),
        };
        Some(Output::Send {
            to,
            message: Message::VoteSequence(signed).encode(),
            after: self.sequence_id,
        })
    }

    /// Returns the messages for a peer that has just connected: a request for the vote sequence (running vote count)
    /// that it holds for this node, and then the current one.
    ///
    /// A peer that has not answered yet is asked even after the start-up check for lost votes has ended. The request
    /// comes first, because the announcement replaces the value that the peer holds.
    pub fn connected(&self, peer: NodeId) -> Vec<Output> {
        let asks = self.answered.as_ref().is_some_and(|it| !it.contains(&peer));
        let tells = self.has_store && !self.is_comparing() && self.sequence != VoteSequence::default();
        let ask = asks.then(|| send(peer, &Message::Ask));
        ask.into_iter()
            .chain(tells.then(|| self.announcement(To::One(peer))).flatten())
            .collect()
    }

    /// Handles a peer's message: stores its vote sequence (running vote count), answers its request, or compares its
    /// answer with this node's vote log.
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
                // A vote sequence under an unknown recovery counts, because the database may have been restored to a
                // time before that recovery.
                let is_missing = |it: &SignedVoteSequence| {
                    it.sequence > self.sequence
                        && it.sequence.height > self.abstains_through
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
            sequence,
            recovery,
            signature,
        } = signed;
        let suite = &self.signer.suite;
        let digest = digest(&self.signer, *recovery, *sequence);
        match suite.verify_node(self.own.as_bytes(), &digest, signature.as_slice()) {
            Ok(()) => Reaction::Lost(LostVotes {
                height: sequence.height,
                known: self.sequence.height,
            }),
            Err(_) => Reaction::Forged,
        }
    }

    /// Returns when the host must call [`Self::wake`], or `None` if no check for lost votes is running.
    pub fn wake_ms(&self) -> Option<u64> {
        self.comparison.as_ref().map(|it| it.ask_ms)
    }

    /// Repeats the request for this node's last announced vote count to sealers that have not answered. Once all have
    /// answered or the grace period is over, ends the check and returns the held-back outputs instead.
    pub fn wake(&mut self, core: &dyn Consensus, now_ms: u64) -> Vec<Output> {
        let (Some(comparison), Some(answered)) = (&mut self.comparison, &self.answered) else {
            return Vec::new();
        };
        let status = core.status();
        let others = status.sealers.as_slice().iter().filter(|it| **it != self.own);
        let silent: Vec<NodeId> = others.filter(|it| !answered.contains(it)).copied().collect();
        // No block is made without a quorum anyway, so waiting for one stalls no group that could make progress.
        if status.sealers.len() - silent.len() >= status.quorum() {
            comparison.end_ms.get_or_insert(now_ms + GRACE_MS);
        }
        if silent.is_empty() || comparison.end_ms.is_some_and(|end_ms| end_ms <= now_ms) {
            self.comparison = None;
            return self.pass(Vec::new(), core);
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
