//! The state of Raft and its main loop. Each step records one input, and then applies the protocol's rules (the
//! `rule_*` methods in the sibling modules) until none changes the state.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{discriminant, take};
use std::sync::Arc;

use alloy_primitives::B256;
use althing_crypto::{HashFn, SigningKey};
use althing_types::{NodeId, SealerSet};

use super::record::{Acknowledged, Stored, Term};
use super::{Body, FAULT_MODEL, Message};
use crate::candidates::Candidates;
use crate::pace::Pace;
use crate::{
    Consensus, ConsensusStatus, Domains, FUTURE_HEIGHTS, Head, Input, Now, Output, PersistId, Refusal, Settings, Timer,
    To, WorkReason,
};

/// The amount by which the highest acceptable term grows with each height. It allows an election every second for half
/// a year without a block, and 2⁴⁰ heights.
const TERMS_PER_HEIGHT: u64 = 1 << 24;

/// The part that a node currently plays in Raft's leader election.
#[derive(Debug, Default)]
pub(super) enum Role {
    /// The node knows no leader. It waits to hear from one, or for its timer to start an election.
    #[default]
    Waiting,
    Follower {
        leader: NodeId,
        heard_ms: u64,
    },
    /// The node is a pre-candidate: it collects pre-votes for `term`, which it has not entered yet.
    PreCandidate {
        term: u64,
        support: BTreeSet<NodeId>,
    },
    Candidate {
        votes: BTreeSet<NodeId>,
    },
    /// The node leads the current term. `heard` has the sealers that answered a heartbeat since the last quorum check,
    /// each with the milliseconds by which its clock was ahead.
    Leader {
        heard: BTreeMap<NodeId, u64>,
    },
}

/// The state of the leader's request to build a block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Build {
    /// The leader may request a block: no build has run since the last new reason for one, such as new transactions.
    #[default]
    Open,
    Running,
    /// A block is being built, and may miss transactions that have arrived since the build began.
    Outdated,
    /// The last build produced no block. Another may start only for a new reason, such as new transactions.
    Ended,
}

/// A Raft log entry: a block's hash and the term in which it was proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) term: u64,
    pub(super) block: B256,
}

/// The state of the height being decided, across all its terms.
#[derive(Debug, Default)]
pub(super) struct Height {
    pub(super) candidates: Candidates,
    /// The proposal of the highest term, and the monotonic time in milliseconds at which it was made or received.
    pub(super) proposal: Option<(Entry, u64)>,
    /// The last proposal that this node acknowledged at this height, and its signature. The vote log has no signatures,
    /// so after a start there is none until the key has signed again.
    pub(super) own: Option<(Entry, Option<[u8; 64]>)>,
    /// The pending vote log write of this node's acknowledgement; `None` once it is durable.
    pub(super) unsaved: Option<PersistId>,
    /// The last proposal that each sealer acknowledged at this height, with the signature.
    pub(super) acks: BTreeMap<NodeId, (Entry, [u8; 64])>,
    pub(super) fetched: bool,
    pub(super) build: Build,
    /// The monotonic time since which the leader has been waiting for its own executor, either to build a block or to
    /// catch up with a follower that has decided this height.
    pub(super) waiting_since_ms: Option<u64>,
    /// For each sealer, the monotonic time at which the leader last resent its proposal, and the number of resends.
    pub(super) resent: BTreeMap<NodeId, (u64, u64)>,
}

/// The Raft state machine of one group on one node.
#[derive(Debug)]
pub(super) struct Raft {
    pub(super) key: Arc<dyn SigningKey>,
    pub(super) me: NodeId,
    pub(super) hash: HashFn,
    pub(super) domains: Domains,
    pub(super) settings: Settings,
    pub(super) now: Now,
    pub(super) started: bool,
    pub(super) halted: bool,
    pub(super) abstain_through: u64,
    pub(super) head: Head,
    /// The term in which the last block was committed.
    pub(super) head_term: u64,
    pub(super) sealers: SealerSet,
    pub(super) term: Term,
    /// The last [`Term`] in the vote log.
    pub(super) saved_term: Option<Term>,
    pub(super) role: Role,
    pub(super) height: Height,
    /// This node's acknowledgements from the vote log for heights that the ledger has not reached.
    pub(super) log: Vec<Acknowledged>,
    /// Buffered messages for the next few heights: the last of each kind from each sealer at each height.
    pub(super) early: Vec<Message>,
    pub(super) connected: BTreeSet<NodeId>,
    pub(super) work: BTreeSet<WorkReason>,
    pub(super) pace: Pace,
    /// The monotonic time before which this node starts no election, after it has resigned because it could not lead
    /// properly.
    pub(super) aside_until_ms: u64,
    pub(super) deadlines: BTreeMap<Timer, u64>,
    /// The latest write to the vote log. Every outgoing message is held back until it is durable.
    pub(super) last_record: Option<PersistId>,
    pub(super) out: Vec<Output>,
}

impl Raft {
    pub(super) fn new(key: Arc<dyn SigningKey>, hash: HashFn, domains: Domains, settings: Settings) -> Self {
        Self {
            me: NodeId::new(key.public_key()),
            key,
            hash,
            domains,
            settings,
            now: Now::default(),
            started: false,
            halted: false,
            abstain_through: 0,
            head: Head::default(),
            head_term: 0,
            sealers: SealerSet::new(Vec::new()),
            term: Term::default(),
            saved_term: None,
            role: Role::Waiting,
            height: Height::default(),
            log: Vec::new(),
            early: Vec::new(),
            connected: BTreeSet::new(),
            work: BTreeSet::new(),
            pace: Pace::default(),
            aside_until_ms: 0,
            deadlines: BTreeMap::new(),
            last_record: None,
            out: Vec::new(),
        }
    }

    fn on_input(&mut self, input: Input) {
        match input {
            Input::Start(start) => self.on_start(start),
            _ if !self.started || self.halted => {}
            Input::Message(verified) => verified.open().into_iter().for_each(|it| self.on_message(it)),
            Input::Persisted(id) => self.on_persisted(id),
            Input::Built { slot, built } => self.on_built(slot, built),
            Input::Executed { hash, outcome } => drop(self.height.candidates.set_state(&hash, outcome.into())),
            Input::Imported {
                head,
                certificate,
                next_sealers,
                recovery,
                ..
            } => {
                let domains = self.domains.imported(head.height, recovery);
                if std::mem::replace(&mut self.domains, domains) != domains {
                    // The buffered messages were verified in the signing domain of the branch that a recovery
                    // abandoned.
                    self.early.clear();
                }
                self.on_imported(head, certificate.view, next_sealers);
            }
            Input::Work { reason, on } => self.on_work(reason, on),
            Input::Peer { id, up } => self.on_peer(id, up),
            Input::Timeout { timeout_ms } => {
                self.settings.timeout_ms = Settings::with_timeout_ms(timeout_ms).timeout_ms
            }
            Input::Wake(timer) => self.on_wake(timer),
        }
    }

    pub(super) fn on_message(&mut self, message: Message) {
        let Message {
            sender,
            height,
            parent,
            term,
            ..
        } = message;
        let is_current = height == self.next_height();
        if !self.sealers.contains(&sender) {
            return self.refuse(sender, Refusal::NotASealer);
        }
        if is_current && parent != self.head.hash {
            return self.refuse(sender, Refusal::WrongParent);
        }
        // Leader and followers are often a block apart.
        let is_of_any_height = matches!(message.body, Body::Heartbeat | Body::Follow { .. });
        match message.body {
            _ if !is_current && !is_of_any_height => self.keep_early(message),
            _ if term > self.term_max() => self.refuse(sender, Refusal::TooFarAhead),
            // A node that is behind may have its term from a former sealer, which could raise it again and again.
            _ if height < self.next_height() && term > self.term.current => {}
            Body::Heartbeat => self.on_heartbeat(sender, term),
            Body::Follow { proposed, unix_ms } => {
                if height > self.next_height() {
                    self.height.waiting_since_ms.get_or_insert(self.now.monotonic_ms);
                }
                self.on_follow(sender, term, unix_ms, is_current && proposed < term);
            }
            Body::PreVote { acknowledged } => self.on_pre_vote(sender, term, acknowledged),
            Body::PreVoteGranted => self.on_support(sender, term),
            Body::RequestVote { acknowledged } => self.on_stand(sender, term, acknowledged),
            Body::Vote { candidate } if candidate == self.me => self.on_vote(sender, term),
            Body::Vote { .. } => {}
            Body::Propose(candidate) => self.on_proposal(sender, term, &candidate),
            Body::Ack { block, signature } => self.count_ack(sender, Entry { term, block }, signature),
        }
    }

    /// Buffers a message for one of the next few heights, and drops any other. The majority does not wait for a slower
    /// member, which without this buffer would have to fetch every block.
    fn keep_early(&mut self, message: Message) {
        if !(1..=FUTURE_HEIGHTS).contains(&message.height.saturating_sub(self.next_height())) {
            return;
        }
        if matches!(message.body, Body::PreVote { .. }) {
            // The election may need this node, which votes only at its own height.
            self.out.push(Output::Fetch {
                height: message.height - 1,
                hash: None,
                from: vec![message.sender],
            });
        }
        let place = |it: &Message| (it.sender, it.height, discriminant(&it.body));
        self.early.retain(|it| place(it) != place(&message));
        self.early.push(message);
    }

    /// Records whether a reason to build a block, such as pending transactions, currently applies.
    /// `WorkReason::Waiting` is ignored: followers need not watch individual transactions, because a Raft leader that
    /// cannot build resigns by itself.
    fn on_work(&mut self, reason: WorkReason, on: bool) {
        if !on || matches!(reason, WorkReason::Waiting(_)) {
            self.work.remove(&reason);
            return;
        }
        self.work.insert(reason);
        self.height.build = match self.height.build {
            Build::Running | Build::Outdated => Build::Outdated,
            Build::Open | Build::Ended => Build::Open,
        };
    }

    fn on_peer(&mut self, id: NodeId, up: bool) {
        if up {
            self.connected.insert(id);
            if self.is_leader() {
                self.send(To::One(id), Body::Heartbeat);
            }
        } else if self.connected.remove(&id) && self.leader() == Some(id) {
            self.resign();
        }
    }

    pub(super) const fn next_height(&self) -> u64 {
        self.head.height.saturating_add(1)
    }

    /// Returns the highest Raft term that is accepted in a message at the current height. The limit grows with the
    /// height, and is higher for the first block after a recovery from quorum loss.
    ///
    /// A lagging node still trusts sealers that may have been removed since. The limit keeps them from pushing its term
    /// so high that none is left for later elections. A limit based on the last block's term would not work, because
    /// the term need not have grown since their removal.
    fn term_max(&self) -> u64 {
        let is_recovered = self
            .domains
            .recovered()
            .is_some_and(|it| it.height == self.next_height());
        let of_heights = self.next_height().saturating_mul(TERMS_PER_HEIGHT);
        of_heights.saturating_add(if is_recovered { TERMS_PER_HEIGHT / 2 } else { 0 })
    }

    pub(super) fn quorum(&self) -> usize {
        FAULT_MODEL.quorum(self.sealers.len())
    }

    pub(super) const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    pub(super) const fn leader(&self) -> Option<NodeId> {
        match self.role {
            Role::Follower { leader, .. } => Some(leader),
            Role::Leader { .. } => Some(self.me),
            Role::Waiting | Role::PreCandidate { .. } | Role::Candidate { .. } => None,
        }
    }

    /// Returns whether this node may vote: it is a sealer, has not suspended voting because of lost votes, and has no
    /// logged acknowledgement above the current height. Such a record shows that the ledger was lost, so the records of
    /// the current height may have been pruned.
    pub(super) fn may_vote(&self) -> bool {
        self.sealers.contains(&self.me) && self.next_height() > self.abstain_through && self.log.is_empty()
    }

    pub(super) fn has_work(&self) -> bool {
        self.work.contains(&WorkReason::Pool) || self.work.contains(&WorkReason::Heartbeat)
    }

    /// Returns the last term in which this node acknowledged a block of the current height, or 0 if it has not.
    pub(super) fn acknowledged(&self) -> u64 {
        self.height.own.map_or(0, |(entry, _)| entry.term)
    }

    /// Returns how many terms have begun since the one in which the last block was committed.
    pub(super) const fn elections(&self) -> u64 {
        self.term.current.saturating_sub(self.head_term)
    }

    /// Returns the other sealers that have not granted this node's pre-vote or, outside a pre-vote, have acknowledged no
    /// block at this height although this node has.
    fn missing_votes(&self) -> Vec<NodeId> {
        let is_missing = |sealer: &NodeId| match &self.role {
            Role::PreCandidate { support, .. } => !support.contains(sealer),
            _ => self.height.acks.contains_key(&self.me) && !self.height.acks.contains_key(sealer),
        };
        self.sealers.as_slice().iter().copied().filter(is_missing).collect()
    }

    pub(super) fn refuse(&mut self, sender: NodeId, reason: Refusal) {
        self.out.push(Output::Refused { sender, reason });
    }

    pub(super) fn persist(&mut self, height: u64, record: alloy_primitives::Bytes) -> PersistId {
        let id = PersistId(self.last_record.map_or(0, |last| last.0 + 1));
        self.last_record = Some(id);
        self.out.push(Output::Persist { id, height, record });
        id
    }

    /// Writes the term and vote to the vote log if they have changed. It must be called before sending any message that
    /// promises something. The first such record also shows that this node has begun to take part in consensus.
    pub(super) fn save_term(&mut self) {
        if self.saved_term.replace(self.term) != Some(self.term) {
            let record = Stored::Term(self.term);
            self.persist(record.height(), record.encode());
        }
    }

    pub(super) fn send(&mut self, to: To, body: Body) {
        self.send_in(self.term.current, to, body);
    }

    pub(super) fn send_in(&mut self, term: u64, to: To, body: Body) {
        let sender = self.me;
        let height = self.next_height();
        let parent = self.head.hash;
        let message = Message {
            sender,
            height,
            parent,
            term,
            body,
        };
        self.out.push(Output::Send {
            to,
            message: self.domains.wrap(height, message.encode()),
            after: self.last_record,
        });
    }
}

impl Consensus for Raft {
    fn step(&mut self, now: Now, input: Input) -> Vec<Output> {
        self.now = now;
        self.on_input(input);
        while self.started
            && !self.halted
            && (self.rule_sign_restored()
                || self.rule_decide()
                || self.rule_propose()
                || self.rule_acknowledge()
                || self.rule_await_turn())
        {}
        take(&mut self.out)
    }

    fn status(&self) -> ConsensusStatus {
        let resent = self.height.resent.values().map(|(_, times)| *times).max();
        ConsensusStatus {
            head: self.head,
            height: self.next_height(),
            view: self.term.current,
            failed_rounds: self.elections().saturating_add(resent.unwrap_or(0)),
            leader: self.leader(),
            sealers: self.sealers.clone(),
            fault_model: FAULT_MODEL,
            sealing: self.sealers.contains(&self.me),
            connected: self.connected.iter().copied().collect(),
            missing_votes: self.missing_votes(),
            abstaining_through: Some(self.abstain_through).filter(|through| self.next_height() <= *through),
            halted: self.halted,
        }
    }
}
