//! The governance state of a group, its limits and its expiry.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use althing_types::genesis::PROTOCOL_VERSION_DEFAULT;
use althing_types::permissions::Permissions;
use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, FaultModel, Genesis, NodeId, SealerSet};

use crate::config::PROTOCOL_VERSION;
use crate::records::{ApprovedChange, LapsedChange, Lease, Place, Proven, Vote};
use crate::{Ballot, BlockTime, Event, GovernanceRefusal, LapseReason, Role, Setting, Subject, Value};

/// Bounds on the state, so that no account can make the state large.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GovernanceLimits;

impl GovernanceLimits {
    /// Sealers and observers.
    pub const MEMBERS: usize = 1_024;
    /// Seats, as in genesis.
    pub const SEATS: usize = 256;
    /// Subjects that one account has open votes on.
    pub const VOTES_OF_AN_ACCOUNT: usize = 16;
    /// Approved changes that are not carried out yet.
    pub const APPROVED: usize = 64;
    /// Maximum number of operator accounts.
    pub const OPERATORS: usize = 256;
    /// Accounts that a change was ever about, as operators and as frozen ones: each keeps its number for good.
    pub const ACCOUNTS: usize = 4_096;
    /// Different lists that open votes ask for, for one permission.
    pub const PROPOSALS: usize = 3;
    /// Letters of a reason.
    pub const REASON_BYTES: usize = 128;
    /// Bytes of all of it. Everything else at its limit fits; the numbers of changes, one for every node and seat that ever had one,
    /// are what is left to grow.
    pub const BYTES: usize = 1 << 20;
}

/// A group's membership and pending decisions after a given block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Governance {
    pub(crate) genesis: B256,
    pub(crate) fault_model: FaultModel,
    pub(crate) members: BTreeMap<NodeId, Role>,
    pub(crate) seats: BTreeMap<Address, u32>,
    pub(crate) threshold: u32,
    pub(crate) epoch: u64,
    /// The last block that changed the committee, or recovered the group.
    pub(crate) epoch_since: Option<u64>,
    pub(crate) config: BTreeMap<String, Setting>,
    /// The number of the last change that passed, of each subject that ever had one.
    pub(crate) counters: BTreeMap<Subject, u64>,
    pub(crate) votes: BTreeMap<Subject, BTreeMap<Address, Vote>>,
    /// Recently withdrawn or expired votes, each with the last height at which the account acted on the subject.
    pub(crate) ended: BTreeMap<(Subject, Address), u64>,
    /// In the order in which they passed.
    pub(crate) approved: VecDeque<ApprovedChange>,
    /// The latest decision on each node, if it lapsed.
    pub(crate) lapsed: BTreeMap<NodeId, LapsedChange>,
    pub(crate) proofs: BTreeMap<NodeId, Proven>,
    pub(crate) lease: Option<Lease>,
    /// The accounts that wait for the lease.
    pub(crate) line: VecDeque<Place>,
    /// Every recovery of the chain, oldest first.
    pub(crate) recoveries: Vec<RecoveredHeight>,
    /// The operators, with the first block in which they are.
    pub(crate) operators: BTreeMap<Address, u64>,
    pub(crate) frozen: BTreeSet<Address>,
    pub(crate) permissions: Permissions,
    /// The last block that changed the sealers of the next one.
    pub(crate) sealers_changed_at: Option<u64>,
    /// Events since the last [`Self::take_events`]; not part of the state.
    pub(crate) events: Vec<Event>,
}

impl Governance {
    /// The state of block 0.
    pub fn new(genesis: &Genesis, genesis_hash: B256) -> Self {
        let sealers = genesis.sealers.as_slice().iter();
        let seats = genesis.committee.seats.iter();
        // A vote is checked against this state alone, and must not lower the version.
        let version = (genesis.protocol_version > PROTOCOL_VERSION_DEFAULT).then(|| {
            let value = genesis.protocol_version.to_string();
            (PROTOCOL_VERSION.to_owned(), Setting { value, since: 0 })
        });
        Self {
            genesis: genesis_hash,
            fault_model: genesis.consensus.kind.fault_model(),
            members: sealers.map(|node| (*node, Role::Sealer)).collect(),
            seats: seats.map(|seat| (seat.account, seat.weight)).collect(),
            threshold: genesis.committee.threshold,
            epoch: 0,
            epoch_since: None,
            config: version.into_iter().collect(),
            counters: BTreeMap::new(),
            votes: BTreeMap::new(),
            ended: BTreeMap::new(),
            approved: VecDeque::new(),
            lapsed: BTreeMap::new(),
            proofs: BTreeMap::new(),
            lease: None,
            line: VecDeque::new(),
            recoveries: vec![],
            operators: BTreeMap::new(),
            frozen: BTreeSet::new(),
            permissions: genesis.permissions.clone(),
            sealers_changed_at: None,
            events: vec![],
        }
    }

    /// The genesis hash of the group, which keeps its identities and signatures apart from those of others.
    pub const fn genesis(&self) -> B256 {
        self.genesis
    }

    pub const fn fault_model(&self) -> FaultModel {
        self.fault_model
    }

    /// The quorum of the next block.
    pub fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers().len())
    }

    pub fn faults_tolerated(&self) -> usize {
        self.fault_model.faults_tolerated(self.sealers().len())
    }

    /// The sealers of the next block.
    pub fn sealers(&self) -> SealerSet {
        SealerSet::new(self.of_role(Role::Sealer).collect())
    }

    /// The observers, ascending.
    pub fn observers(&self) -> Vec<NodeId> {
        self.of_role(Role::Observer).collect()
    }

    fn of_role(&self, wanted: Role) -> impl Iterator<Item = NodeId> {
        let members = self.members.iter();
        members.filter(move |(_, role)| **role == wanted).map(|(node, _)| *node)
    }

    /// Sealers and observers.
    pub const fn members(&self) -> &BTreeMap<NodeId, Role> {
        &self.members
    }

    /// Returns [`Role::Free`] for a node that is not a member.
    pub fn role(&self, node: &NodeId) -> Role {
        self.members.get(node).copied().unwrap_or(Role::Free)
    }

    /// The seats with their weights, ascending by account.
    pub const fn seats(&self) -> &BTreeMap<Address, u32> {
        &self.seats
    }

    /// Whether an account may take part in decisions: it has a seat, or there is no committee.
    pub fn may_decide(&self, account: &Address) -> bool {
        self.seats.is_empty() || self.seats.contains_key(account)
    }

    /// The operators, ascending, with the first block in which they are.
    pub const fn operators(&self) -> &BTreeMap<Address, u64> {
        &self.operators
    }

    /// The accounts whose transactions do nothing.
    pub const fn frozen(&self) -> &BTreeSet<Address> {
        &self.frozen
    }

    /// Above which percentage of the weight a change passes.
    pub const fn threshold(&self) -> u32 {
        self.threshold
    }

    /// How many committee changes there were.
    pub const fn epoch(&self) -> u64 {
        self.epoch
    }

    /// A value of the system configuration that was voted on.
    pub fn config(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|setting| setting.value.as_str())
    }

    /// The number that the next change of a subject has.
    pub fn next_number(&self, subject: &Subject) -> u64 {
        self.counters.get(subject).copied().unwrap_or(0).saturating_add(1)
    }

    /// The open votes by subject and account.
    pub const fn votes(&self) -> &BTreeMap<Subject, BTreeMap<Address, Vote>> {
        &self.votes
    }

    /// The state without the records that have expired at `now`. Readers need this, because only a call removes them from storage.
    #[must_use]
    pub fn as_of(mut self, now: BlockTime) -> Self {
        self.expire(now);
        self.events.clear();
        self
    }

    /// The vote of an account on a subject.
    pub fn vote_of(&self, subject: &Subject, account: &Address) -> Option<&Vote> {
        self.votes.get(subject)?.get(account)
    }

    /// Whether the vote of an account on a subject is this one.
    pub fn has_voted(&self, account: &Address, ballot: &Ballot) -> bool {
        let vote = self.vote_of(&ballot.request.subject(), account);
        vote.is_some_and(|vote| vote.to == ballot.request.to() && vote.force == ballot.force)
    }

    /// The weight that a change needs: the smallest that is strictly above the threshold; 0 where one vote is enough because there is
    /// no committee.
    pub fn required_weight(&self) -> u64 {
        match self.seats.values().map(|weight| u64::from(*weight)).sum::<u64>() {
            0 => 0,
            all => all * u64::from(self.threshold) / 100 + 1,
        }
    }

    /// The lease that is asked for or granted.
    pub const fn lease(&self) -> Option<&Lease> {
        self.lease.as_ref()
    }

    /// Whether members should prove that they live: something waits for it.
    pub fn needs_proofs(&self) -> bool {
        // The blocks of the proofs also move the time that ends an unused turn.
        !self.approved.is_empty() || self.lease.is_some() || !self.line.is_empty() || self.agreed_version().is_some()
    }

    /// A subject's target value: the latest approved one if it is still pending, otherwise the current one.
    pub fn target_value(&self, subject: &Subject) -> Value {
        let Subject::Node(node) = subject else {
            return self.value(subject);
        };
        let approved = self.approved.iter().rev().find(|found| found.node == *node);
        approved.map_or_else(|| self.value(subject), |found| Value::Role(found.to))
    }

    /// A subject's current value.
    pub fn value(&self, subject: &Subject) -> Value {
        match subject {
            Subject::Node(node) => Value::Role(self.role(node)),
            Subject::Seat(account) => Value::Number(self.seats.get(account).copied().unwrap_or(0)),
            Subject::Threshold => Value::Number(self.threshold),
            Subject::Config(key) => Value::Text(self.config(key).unwrap_or_default().to_owned()),
            Subject::Operator(account) => Value::Flag(self.operators.contains_key(account)),
            Subject::Account(account) => Value::Flag(self.frozen.contains(account)),
            Subject::Permission(permission) => Value::Grantees(self.permissions.get(*permission).clone()),
        }
    }

    /// Drains the events recorded since the last call, in order.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Checks that the account has a seat. Without a committee every account is admitted, as in FISCO.
    pub(crate) fn check_seat(&self, account: &Address) -> Result<(), GovernanceRefusal> {
        if self.may_decide(account) {
            Ok(())
        } else {
            Err(GovernanceRefusal::NoSeat(*account))
        }
    }

    /// Removes expired records. Nothing runs at the end of a block, so every call does this first.
    pub(crate) fn expire(&mut self, now: BlockTime) {
        for (subject, votes) in &mut self.votes {
            for (account, vote) in votes.extract_if(.., |_, vote| vote.at.is_expired(now)) {
                self.ended.insert((subject.clone(), account), vote.at.height);
            }
        }
        self.votes.retain(|_, votes| !votes.is_empty());
        self.prune_ended(now);
        let (kept, old): (VecDeque<_>, VecDeque<_>) =
            self.approved.drain(..).partition(|found| !found.at.is_expired(now));
        self.approved = kept;
        for found in old {
            let lapsed = LapsedChange {
                to: found.to,
                force: found.force,
                first_number: found.first_number,
            };
            self.lapsed.insert(found.node, lapsed);
            self.events.push(Event::Lapsed {
                id: found.id,
                why: LapseReason::Expired,
            });
        }
        self.expire_lease(now);
    }
}
