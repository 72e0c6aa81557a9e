//! The state of PBFT and its main loop. Each step records one input, and then applies the protocol's rules (the
//! `rule_*` methods in the sibling modules) until none changes the state.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey};
use althing_types::{NodeId, SealerSet};

use super::future::FutureMessages;
use super::reasons::WorkReasons;
use super::round::{Round, SentMessage, SentRoundChange};
use super::timers::Timers;
use super::wire::ParsedMessage;
use super::{
    FAULT_MODEL, Message, Phase, PreparedClaim, RoundChange, RoundChangeMessage, SignedBy, SignedRecord, Tag, Vote,
    VoteCertificate, encode_message,
};
use crate::pace::Pace;
use crate::{
    Consensus, ConsensusStatus, Domains, Head, Input, Now, Output, PersistId, Record, Refusal, Settings, Slot, Timer,
    To, Unverified,
};

/// A message signed by this node, which counts locally only once it is durable.
#[derive(Debug)]
pub(super) enum UnsavedMessage {
    Vote(Vote),
    RoundChange(RoundChange, Option<Arc<VoteCertificate>>),
}

/// The PBFT state machine of one group on one node.
#[derive(Debug)]
pub struct Pbft {
    pub(super) key: Arc<dyn SigningKey>,
    pub(super) me: NodeId,
    pub(super) hash: HashFn,
    pub(super) domains: Domains,
    pub(super) settings: Settings,

    pub(super) now: Now,
    pub(super) started: bool,
    pub(super) halted: bool,
    pub(super) abstain_through: Option<u64>,
    pub(super) head: Head,
    pub(super) pace: Pace,
    /// The certificate of the head, for peers that are behind.
    pub(super) head_certificate: Option<Arc<VoteCertificate>>,
    pub(super) sealers: SealerSet,
    pub(super) round: Round,

    pub(super) connected: BTreeSet<NodeId>,
    /// The sealers whose last round as leader timed out. Their next round gets a shorter timeout.
    pub(super) missed: BTreeSet<NodeId>,
    pub(super) reasons: WorkReasons,
    pub(super) future: FutureMessages,
    /// The peers that are ahead of this node, each with the greatest height at which it has been seen.
    pub(super) ahead: BTreeMap<NodeId, u64>,
    /// When a peer was last sent the head's certificate.
    pub(super) certificate_sent_ms: BTreeMap<NodeId, u64>,
    /// Records of the vote log for heights not reached yet.
    pub(super) log: Vec<SignedRecord>,
    pub(super) unsaved: BTreeMap<PersistId, UnsavedMessage>,
    pub(super) next_persist: u64,
    pub(super) timers: Timers,
    pub(super) out: Vec<Output>,
}

impl Pbft {
    /// Creates a state machine that signs with `key`, for the ledger with this genesis hash. It does nothing before
    /// [`Input::Start`].
    pub fn new(key: Arc<dyn SigningKey>, hash: HashFn, genesis: B256, settings: Settings) -> Self {
        Self {
            me: NodeId::new(key.public_key()),
            key,
            hash,
            domains: genesis.into(),
            settings,
            now: Now::default(),
            started: false,
            halted: false,
            abstain_through: None,
            head: Head::default(),
            pace: Pace::default(),
            head_certificate: None,
            sealers: SealerSet::new(Vec::new()),
            round: Round::default(),
            connected: BTreeSet::new(),
            missed: BTreeSet::new(),
            reasons: WorkReasons::default(),
            future: FutureMessages::default(),
            ahead: BTreeMap::new(),
            certificate_sent_ms: BTreeMap::new(),
            log: Vec::new(),
            unsaved: BTreeMap::new(),
            next_persist: 0,
            timers: Timers::default(),
            out: Vec::new(),
        }
    }

    pub(super) fn on_input(&mut self, input: Input) {
        match input {
            Input::Start(start) => self.on_start(start),
            _ if !self.started => {}
            Input::Message(verified) => {
                if let Some(message) = verified.open() {
                    self.on_message(message);
                }
            }
            Input::Persisted(id) => self.on_persisted(id),
            Input::Built { slot, built } => self.on_built(slot, built),
            Input::Executed { hash, outcome } => self.on_executed(hash, outcome),
            Input::Imported {
                head,
                certificate,
                sealers,
                next_sealers,
                recovery,
            } => {
                let domains = self.domains.imported(head.height, recovery);
                if std::mem::replace(&mut self.domains, domains) != domains {
                    // The buffered messages were verified in the signing domain of the branch that a recovery
                    // abandoned.
                    self.future = FutureMessages::default();
                }
                self.on_imported(head, &certificate, &sealers, next_sealers);
            }
            Input::Work { reason, on } => self.on_work(reason, on),
            Input::Peer { id, up } => self.on_peer(id, up),
            Input::Timeout { timeout_ms } => self.on_timeout(timeout_ms),
            Input::Wake(Timer::Round) => self.on_round_timer(),
            Input::Wake(Timer::Seal) => self.timers.seal.wake(self.now, Timer::Seal, &mut self.out),
            Input::Wake(Timer::Resend) => self.on_resend_timer(),
            Input::Wake(Timer::Behind) => self.on_behind_timer(),
            // The rules try again in every step.
            Input::Wake(Timer::Sign) => {}
        }
    }

    /// Applies the protocol's rules until none changes the state, and then updates the timers. The loop ends because
    /// each application makes progress, such as casting a vote or deciding a height.
    pub(super) fn apply_rules(&mut self) {
        // After any change the evaluation restarts at the first rule, so a decision or a view jump takes precedence over signing.
        while !self.halted
            && (self.rule_future()
                || self.rule_decide()
                || self.rule_jump()
                || self.rule_announce_view()
                || self.rule_propose()
                || self.rule_vote())
        {}
        if !self.halted {
            self.update_timers();
        }
    }

    /// Dispatches by height: current messages are processed, future ones buffered, and past ones may be answered with a certificate.
    pub(super) fn on_message(&mut self, message: Message) {
        let height = message.slot().height;
        if height > self.round.slot.height {
            self.on_ahead(message);
        } else if height < self.round.slot.height {
            self.on_passed(&message);
        } else {
            self.on_current(message);
        }
    }

    pub(super) fn on_current(&mut self, message: Message) {
        match message {
            Message::Proposal(proposal) => self.on_proposal(*proposal),
            Message::Vote(vote) => self.on_vote(vote),
            Message::RoundChange(message) => self.on_round_change(*message),
            Message::Committed(committed) => self.on_committed(committed.certificate),
        }
    }

    // Queries shared by the rules.

    pub(super) fn quorum(&self) -> usize {
        FAULT_MODEL.quorum(self.sealers.len())
    }

    /// Returns f + 1, where f is the number of faults tolerated: the smallest number of sealers that must include an
    /// honest one.
    pub(super) fn weak_quorum(&self) -> usize {
        FAULT_MODEL.faults_tolerated(self.sealers.len()) + 1
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.leader_of(self.round.slot.view)
    }

    /// Returns whether this node votes at the current height: it is a sealer, and has not suspended voting after the
    /// loss of its vote log.
    pub(super) fn may_vote(&self) -> bool {
        let abstains = self
            .abstain_through
            .is_some_and(|through| self.round.slot.height <= through);
        self.sealers.contains(&self.me) && !abstains
    }

    /// Returns the other sealers whose votes are missing after a failed round. If no quorum has reached this node's
    /// view, they are the sealers that have not. Otherwise they are those that have never, at this height, voted in the
    /// last phase in which this node has.
    fn missing_votes(&self) -> Vec<NodeId> {
        let view = self.round.slot.view;
        if view == 0 {
            return Vec::new();
        }
        let mut voters = self.present_from(view);
        if voters.len() >= self.quorum() {
            let phases = [&self.round.commits, &self.round.prepares].into_iter();
            let mut senders = phases.map(|votes| votes.senders_from(0).collect::<BTreeSet<_>>());
            voters = senders.find(|senders| senders.contains(&self.me)).unwrap_or(voters);
        }
        self.sealers
            .as_slice()
            .iter()
            .filter(|it| !voters.contains(it))
            .copied()
            .collect()
    }

    pub(super) fn refuse(&mut self, sender: NodeId, reason: Refusal) {
        self.out.push(Output::Refused { sender, reason });
    }

    // Actions shared by the rules.

    /// Signs a message. If the key fails, returns `None` and asks for a later step in which to try again.
    pub(super) fn sign(&mut self, slot: Slot, phase: Phase, subject: B256) -> Option<SignedBy> {
        let Slot { height, view } = slot;
        let digest = Tag {
            genesis: self.domains.at(height, self.hash),
            height,
            view,
            phase,
            subject,
        }
        .digest(self.hash);
        let Ok(signature) = self.key.try_sign(digest.as_slice()) else {
            self.out.push(Output::RETRY_SIGNING);
            return None;
        };
        Some(SignedBy {
            sealer: self.me,
            signature,
        })
    }

    pub(super) fn sign_change(&mut self, slot: Slot, claim: Option<PreparedClaim>) -> Option<RoundChange> {
        let unsigned = RoundChange {
            slot,
            claim,
            by: SignedBy {
                sealer: self.me,
                signature: [0; 64],
            },
        };
        Some(RoundChange {
            by: self.sign(slot, Phase::RoundChange, unsigned.subject(self.hash))?,
            ..unsigned
        })
    }

    pub(super) fn persist(&mut self, record: impl Into<Record>, unsaved: Option<UnsavedMessage>) -> PersistId {
        let record = record.into();
        let id = PersistId(self.next_persist);
        self.next_persist += 1;
        if let Some(unsaved) = unsaved {
            self.unsaved.insert(id, unsaved);
        }
        self.out.push(Output::Persist {
            id,
            height: record.height(),
            record: record.encode(),
        });
        id
    }

    pub(super) fn send(&mut self, to: To, message: &Message, after: Option<PersistId>) {
        self.out.push(Output::Send {
            to,
            message: self.domains.wrap(message.slot().height, encode_message(message)),
            after,
        });
    }

    /// Sends a newly signed message once it is durable, and keeps it for resending.
    pub(super) fn send_own(&mut self, phase: Phase, view: u64, message: Message, after: PersistId) {
        self.send(To::All, &message, Some(after));
        self.round.own.insert(
            phase,
            SentMessage {
                view,
                message,
                after: Some(after),
            },
        );
    }

    /// Counts this node's own votes in the vote log records up to `id`, which have just become durable.
    fn on_persisted(&mut self, id: PersistId) {
        self.round.unsent_proposal.take_if(|proposal| *proposal <= id);
        let later = self.unsaved.split_off(&PersistId(id.0.saturating_add(1)));
        for (_, unsaved) in std::mem::replace(&mut self.unsaved, later) {
            self.count_own(unsaved);
        }
    }

    /// Counts this node's own durable message, unless its height is already decided.
    pub(super) fn count_own(&mut self, unsaved: UnsavedMessage) {
        match unsaved {
            UnsavedMessage::Vote(vote) if vote.slot.height == self.round.slot.height => {
                let votes = if vote.phase == Phase::Commit {
                    &mut self.round.commits
                } else {
                    &mut self.round.prepares
                };
                votes.add(vote.slot.view, vote.block, &vote.by);
            }
            UnsavedMessage::RoundChange(change, proof) if change.slot.height == self.round.slot.height => {
                self.round.round_changes.add(change, proof);
            }
            UnsavedMessage::Vote(_) | UnsavedMessage::RoundChange(..) => {}
        }
    }

    fn on_peer(&mut self, id: NodeId, up: bool) {
        if id == self.me {
            return;
        }
        if up {
            self.connected.insert(id);
            self.resend_to(id);
        } else {
            self.connected.remove(&id);
        }
    }

    /// Resends this node's messages of the current view, verbatim, to a peer that has connected. Those of abandoned views are not resent.
    fn resend_to(&mut self, peer: NodeId) {
        let view = self.round.slot.view;
        let current = self.round.own.values().filter(|own| own.view >= view);
        let own: Vec<_> = current.map(|own| (own.message.clone(), own.after)).collect();
        for (message, after) in own {
            self.send(To::One(peer), &message, after);
        }
        if let Some(own) = self.round.own_change.clone() {
            let message = self.change_message(&own, self.leader() == Some(peer));
            self.send(To::One(peer), &message, own.after);
        }
    }

    /// Builds the message for this node's round change. The prepared certificate and its block are attached only if
    /// `for_leader` is set, because only the new view's leader needs them.
    pub(super) fn change_message(&self, own: &SentRoundChange, for_leader: bool) -> Message {
        let claimed = if for_leader { own.change.claim } else { None };
        Message::RoundChange(Box::new(RoundChangeMessage {
            change: own.change,
            certificate: if for_leader { own.proof.clone() } else { None },
            candidate: claimed.and_then(|claim| self.round.candidates.get(&claim.block).cloned()),
        }))
    }
}

impl Consensus for Pbft {
    fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        if self.halted && !matches!(input, Input::Start(_)) {
            return Vec::new();
        }
        self.now = now;
        self.on_input(input);
        if self.started && !self.halted {
            self.apply_rules();
        }
        std::mem::take(&mut self.out)
    }

    fn is_redundant(&self, message: &dyn Unverified) -> bool {
        let message = (message as &dyn Any).downcast_ref::<ParsedMessage>();
        let vote = message.and_then(ParsedMessage::vote);
        vote.is_some_and(|(slot, phase, block)| self.is_vote_redundant(slot, phase, block))
    }

    fn status(&self) -> ConsensusStatus {
        let Slot { height, view } = self.round.slot;
        ConsensusStatus {
            head: self.head,
            height,
            view,
            failed_rounds: view,
            leader: self.leader(),
            sealers: self.sealers.clone(),
            fault_model: FAULT_MODEL,
            sealing: self.sealers.contains(&self.me),
            connected: self.connected.iter().copied().collect(),
            missing_votes: self.missing_votes(),
            abstaining_through: self.abstain_through.filter(|through| height <= *through),
            halted: self.halted,
        }
    }
}
