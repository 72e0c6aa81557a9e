//! Raft's leader election and heartbeats.
//!
//! A sealer that hears from no leader first collects pre-votes, and raises its term to ask for votes only if a majority
//! grants them. The winner sends heartbeats, and resigns when a majority stops answering.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::NodeId;

use super::Body;
use super::core::{Build, Raft, Role};
use crate::{Timer, To};

impl Raft {
    /// Enters a higher term, whose leader is not known yet.
    fn enter_term(&mut self, term: u64) {
        if term > self.term.current {
            self.term.current = term;
            self.resign();
        }
    }

    /// Gives up leading, following or campaigning. [`Self::rule_await_turn`] starts the next attempt.
    pub(super) fn resign(&mut self) {
        self.role = Role::Waiting;
        self.cancel_timers();
    }

    /// Starts the election timer if this node may vote and knows no leader. Returns whether it did.
    ///
    /// A new group holds its first election only when a block is needed, because a sealer with an empty vote log must
    /// first hear from its peers that nobody has voted yet, to rule out that it has lost votes (ADR 0007).
    pub(super) fn rule_await_turn(&mut self) -> bool {
        let is_due = !self.deadlines.contains_key(&Timer::Round)
            && matches!(self.role, Role::Waiting)
            && self.may_vote()
            && (self.term.current > 0 || self.has_work());
        if is_due {
            let aside_ms = self.aside_until_ms.saturating_sub(self.now.monotonic_ms);
            self.set_timer(Timer::Round, aside_ms + self.turn_ms());
        }
        is_due
    }

    /// Handles the expiry of the round timer. A leader checks that a majority still answers and that it is fit to lead,
    /// and resigns otherwise. Any other voting sealer starts a pre-vote.
    pub(super) fn on_round_timer(&mut self) {
        let quorum = self.quorum();
        let may_vote = self.may_vote();
        // If its clock was set back, a leader rejects its own block. It cannot propose another in this term, and a sole
        // sealer has no followers whose silence would end the term.
        let is_unfit = self.is_unfit() || self.rejects_proposal_of(self.term.current);
        let has_proposed = self.proposal().is_some();
        match &mut self.role {
            Role::Leader { .. } if is_unfit => self.step_aside(),
            Role::Leader { heard } if heard.len() + 1 >= quorum => {
                heard.clear();
                self.set_timer(Timer::Round, 2 * self.patience_ms());
            }
            // Followers that reject a proposal fall silent. If this node won again, it would have to repeat that block.
            Role::Leader { .. } if has_proposed => self.step_aside(),
            Role::Leader { .. } => self.resign(),
            _ if may_vote => self.start_pre_vote(),
            _ => self.resign(),
        }
    }

    /// Starts a pre-vote, which asks the sealers whether they would elect this node. A partitioned node therefore does
    /// not raise its term, and deposes no leader when it returns.
    fn start_pre_vote(&mut self) {
        let term = self.term.current.max(self.term.spent).saturating_add(1);
        self.role = Role::PreCandidate {
            term,
            support: BTreeSet::new(),
        };
        self.set_timer(Timer::Round, self.election_ms());
        self.save_term();
        self.send_in(
            term,
            To::All,
            Body::PreVote {
                acknowledged: self.acknowledged(),
            },
        );
        self.on_support(self.me, term);
    }

    pub(super) fn on_pre_vote(&mut self, sender: NodeId, term: u64, acknowledged: u64) {
        let is_led = match self.role {
            Role::Leader { .. } => true,
            Role::Follower { leader, heard_ms } => {
                leader != sender && self.now.monotonic_ms < heard_ms + self.patience_ms() * 3 / 4
            }
            Role::Waiting | Role::PreCandidate { .. } | Role::Candidate { .. } => false,
        };
        if is_led || !self.may_vote() {
            return;
        }
        // Enter the preceding term even if the pre-vote is refused, or the only node that can win might never learn
        // which term it needs. It also keeps every election within one term of a majority, which bounds the votes that
        // a lost disk held.
        self.enter_term(term.saturating_sub(1));
        if self.would_vote(term, acknowledged) {
            self.save_term();
            self.send_in(term, To::One(sender), Body::PreVoteGranted);
        }
    }

    /// Returns whether this node would vote in `term` for a candidate whose last acknowledgement at this height was in
    /// the term `acknowledged`.
    ///
    /// The candidate must be as up to date as this node, because a block that a majority acknowledged may have been
    /// decided. A group of two is exempt: a block that the candidate has not acknowledged was not decided there.
    fn would_vote(&self, term: u64, acknowledged: u64) -> bool {
        let is_up_to_date = acknowledged >= self.acknowledged() || self.quorum() == self.sealers.len();
        self.may_vote() && term > self.term.spent && term >= self.term.current && is_up_to_date
    }

    pub(super) fn on_support(&mut self, sender: NodeId, of_term: u64) {
        let quorum = self.quorum();
        let Role::PreCandidate { term, support } = &mut self.role else {
            return;
        };
        if *term != of_term || !support.insert(sender) || support.len() < quorum {
            return;
        }
        self.term.current = of_term;
        self.term.spent = of_term;
        self.role = Role::Candidate { votes: BTreeSet::new() };
        self.set_timer(Timer::Round, self.election_ms());
        self.save_term();
        self.send(
            To::All,
            Body::RequestVote {
                acknowledged: self.acknowledged(),
            },
        );
        self.on_vote(self.me, of_term);
    }

    pub(super) fn on_stand(&mut self, candidate: NodeId, term: u64, acknowledged: u64) {
        self.enter_term(term);
        if self.would_vote(term, acknowledged) {
            self.term.spent = term;
            self.resign();
            self.set_timer(Timer::Round, self.election_ms());
            self.save_term();
            self.send(To::One(candidate), Body::Vote { candidate });
        }
    }

    pub(super) fn on_vote(&mut self, sender: NodeId, term: u64) {
        let quorum = self.quorum();
        let Role::Candidate { votes } = &mut self.role else {
            return;
        };
        if term != self.term.current || !votes.insert(sender) || votes.len() < quorum {
            return;
        }
        self.role = Role::Leader { heard: BTreeMap::new() };
        self.height.build = Build::Open;
        self.height.waiting_since_ms = None;
        self.height.resent.clear();
        self.set_timer(Timer::Round, 2 * self.patience_ms());
        self.beat();
    }

    pub(super) fn beat(&mut self) {
        self.set_timer(Timer::Resend, self.heartbeat_ms());
        self.send(To::All, Body::Heartbeat);
    }

    /// Becomes a follower of `leader` and restarts the election timer, unless `term` is outdated or this node leads it.
    /// Returns whether this node now follows `leader`.
    pub(super) fn follow(&mut self, leader: NodeId, term: u64) -> bool {
        self.enter_term(term);
        if term < self.term.current || self.is_leader() {
            return false;
        }
        self.role = Role::Follower {
            leader,
            heard_ms: self.now.monotonic_ms,
        };
        self.set_timer(Timer::Round, self.election_ms());
        true
    }

    pub(super) fn on_heartbeat(&mut self, leader: NodeId, term: u64) {
        // Silence lets the others replace a leader whose block this node cannot acknowledge.
        if self.rejects_proposal_of(term) {
            return;
        }
        let follows = self.follow(leader, term);
        if !self.may_vote() {
            return;
        }
        // The answer's term also deposes an old leader.
        let proposed = self.height.proposal.map_or(0, |(entry, _)| entry.term);
        let unix_ms = self.now.unix_ms;
        self.send(To::One(leader), Body::Follow { proposed, unix_ms });
        if follows {
            self.repeat_ack(leader);
        }
    }

    pub(super) fn on_follow(&mut self, sender: NodeId, term: u64, unix_ms: u64, lacks_proposal: bool) {
        self.enter_term(term);
        if let Role::Leader { heard } = &mut self.role
            && term == self.term.current
        {
            // A delay only makes a clock seem less far ahead.
            heard.insert(sender, unix_ms.saturating_sub(self.now.unix_ms));
            if lacks_proposal {
                self.repeat_proposal(sender);
            }
        }
    }
}
