//! The governance state of a group, and its expiry.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use althing_types::extension::Extensions;
use althing_types::genesis::PROTOCOL_VERSION_DEFAULT;
use althing_types::permissions::Permissions;
use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, FaultModel, Genesis, NodeId, SealerSet};

use crate::change::PROTOCOL_VERSION;
use crate::link::LinkSetting;
use crate::open::{Scope, StoredProposal};
use crate::records::{ApprovedChange, LapsedChange, Lease, LeaseWaiter, Proven};
use crate::{
    BlockTime, ChangeRequest, Event, GovernanceRefusal, LapseReason, PassedProposal, ProposalId, Role, Setting,
    Subject, Value,
};

/// A group's membership and pending decisions after a given block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Governance {
    pub(crate) genesis: B256,
    pub(crate) fault_model: FaultModel,
    pub(crate) members: BTreeMap<NodeId, Role>,
    pub(crate) seats: BTreeMap<Address, u32>,
    pub(crate) threshold: u32,
    pub(crate) epoch: u64,
    /// The last block that changed the committee, or restarted the group after a loss of quorum.
    pub(crate) epoch_since: Option<u64>,
    pub(crate) config: BTreeMap<String, Setting>,
    /// For each subject (the node, account or setting voted on) that a vote has ever changed, the sequence number of
    /// its last change.
    pub(crate) counters: BTreeMap<Subject, u64>,
    /// The number of changes of access rules that have passed. These subjects have no entry in `counters`, which would
    /// otherwise grow with every contract and table.
    pub(crate) access_changes: u64,
    /// The open proposals, oldest first. Each has at least one vote.
    pub(crate) proposals: Vec<StoredProposal>,
    /// The latest passed proposals that have a title, oldest first.
    pub(crate) passed: VecDeque<PassedProposal>,
    /// Recently withdrawn votes, each with the last height at which the account acted on a proposal with
    /// these subjects.
    pub(crate) ended: BTreeMap<(Scope, Address), u64>,
    /// The seats that have recently voided their earlier calls, each with the height of the block in which it did.
    pub(crate) voided: BTreeMap<Address, u64>,
    /// The role changes that are approved but not yet fully applied, in the order in which they are applied. Each
    /// is for another member.
    pub(crate) approved: VecDeque<ApprovedChange>,
    /// For each node, its latest approved role change, if that expired before it was applied.
    pub(crate) lapsed: BTreeMap<NodeId, LapsedChange>,
    pub(crate) proofs: BTreeMap<NodeId, Proven>,
    pub(crate) lease: Option<Lease>,
    /// The queue of accounts that wait for the node-restart lease.
    pub(crate) line: VecDeque<LeaseWaiter>,
    /// Every restart of the group after a loss of quorum, oldest first.
    pub(crate) recoveries: Vec<RecoveredHeight>,
    /// The operator accounts (permitted contract deployers), each with the height of the first block in which it has
    /// that status.
    pub(crate) operators: BTreeMap<Address, u64>,
    pub(crate) frozen: BTreeSet<Address>,
    pub(crate) permissions: Permissions,
    pub(crate) extensions: Extensions,
    /// The links to other groups, by the peer's EVM chain id.
    pub(crate) links: BTreeMap<u64, LinkSetting>,
    /// The proposal of an extension that was awaited when the latest liveness attestation arrived.
    pub(crate) attested_proposal: Option<ProposalId>,
    /// The height of the last block that changed the sealer set, with effect from the following block.
    pub(crate) sealers_changed_at: Option<u64>,
    /// Events since the last [`Self::take_events`]; not part of the state.
    pub(crate) events: Vec<Event>,
}

impl Governance {
    /// Creates the governance state of block 0 from the genesis.
    pub fn new(genesis: &Genesis, genesis_hash: B256) -> Self {
        let sealers = genesis.sealers.as_slice().iter();
        let seats = genesis.committee.seats.iter();
        // Copy the genesis version into the state: a vote is checked against this state alone, and must not lower the
        // version.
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
            access_changes: 0,
            proposals: vec![],
            passed: VecDeque::new(),
            ended: BTreeMap::new(),
            voided: BTreeMap::new(),
            approved: VecDeque::new(),
            lapsed: BTreeMap::new(),
            proofs: BTreeMap::new(),
            lease: None,
            line: VecDeque::new(),
            recoveries: vec![],
            operators: BTreeMap::new(),
            frozen: BTreeSet::new(),
            permissions: genesis.permissions.clone(),
            extensions: genesis.extensions,
            links: BTreeMap::new(),
            attested_proposal: None,
            sealers_changed_at: None,
            events: vec![],
        }
    }

    /// Returns the links that votes have opened, also those that are closed again, by the peer's chain id.
    pub const fn links(&self) -> &BTreeMap<u64, LinkSetting> {
        &self.links
    }

    /// Returns the group's genesis hash, which distinguishes its proposals' ids and signatures from those of other groups.
    pub const fn genesis(&self) -> B256 {
        self.genesis
    }

    /// Returns whether the group's consensus tolerates Byzantine faults or only crashes.
    pub const fn fault_model(&self) -> FaultModel {
        self.fault_model
    }

    /// Returns the number of sealers that must agree on the next block.
    pub fn quorum(&self) -> usize {
        self.fault_model.quorum(self.sealers().len())
    }

    /// Returns the number of sealers that can be down without stalling the group.
    pub fn faults_tolerated(&self) -> usize {
        self.fault_model.faults_tolerated(self.sealers().len())
    }

    /// Returns the sealers of the next block.
    pub fn sealers(&self) -> SealerSet {
        SealerSet::new(self.of_role(Role::Sealer).collect())
    }

    /// Returns the group's observers, in ascending order of nodeID.
    pub fn observers(&self) -> Vec<NodeId> {
        self.of_role(Role::Observer).collect()
    }

    fn of_role(&self, wanted: Role) -> impl Iterator<Item = NodeId> {
        let members = self.members.iter();
        members.filter(move |(_, role)| **role == wanted).map(|(node, _)| *node)
    }

    /// Returns the group's sealers and observers, each with its role.
    pub const fn members(&self) -> &BTreeMap<NodeId, Role> {
        &self.members
    }

    /// Returns a node's role in the group, which is [`Role::Free`] if it is not a member.
    pub fn role(&self, node: &NodeId) -> Role {
        self.members.get(node).copied().unwrap_or(Role::Free)
    }

    /// Returns the committee's accounts, each with its voting weight.
    pub const fn seats(&self) -> &BTreeMap<Address, u32> {
        &self.seats
    }

    /// Returns whether an account may vote and request node-restart leases: it has a committee seat, or the group has
    /// no committee.
    pub fn may_decide(&self, account: &Address) -> bool {
        self.seats.is_empty() || self.seats.contains_key(account)
    }

    /// Returns the operator accounts (permitted contract deployers), each with the height of the first block in which
    /// it has that status.
    pub const fn operators(&self) -> &BTreeMap<Address, u64> {
        &self.operators
    }

    /// Returns the frozen accounts, whose transactions have no effect.
    pub const fn frozen(&self) -> &BTreeSet<Address> {
        &self.frozen
    }

    /// Returns the height of the last block that changed the sealers. The former sealers have certified that block.
    pub const fn sealers_changed_at(&self) -> Option<u64> {
        self.sealers_changed_at
    }

    /// Returns the percentage of the committee's weight that a change must exceed to pass.
    pub const fn threshold(&self) -> u32 {
        self.threshold
    }

    /// Returns the committee's epoch: the number of committee changes and recoveries from quorum loss so far.
    pub const fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns the value of a system configuration key, if a vote has set it.
    pub fn config(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|setting| setting.value.as_str())
    }

    /// Returns the sequence number that a vote for the next change of `subject` must carry.
    pub fn next_number(&self, subject: &Subject) -> u64 {
        if let Subject::Access(_) = subject {
            // A change keeps its number while it has votes, even if other rules change meanwhile. When it passes, the shared
            // counter moves beyond every number that a vote can have carried.
            let open = self.open_changes(subject).next().map(|change| change.number);
            return open.unwrap_or_else(|| self.access_changes.saturating_add(1));
        }
        self.counters.get(subject).copied().unwrap_or(0).saturating_add(1)
    }

    /// Returns the state without the records that have expired at `now`. Readers need this, because only a call removes
    /// them from storage.
    #[must_use]
    pub fn as_of(mut self, now: BlockTime) -> Self {
        self.expire(now);
        self.events.clear();
        self
    }

    /// Returns the committee weight that a change needs: the smallest that is strictly above the threshold. Returns 0
    /// in a group without a committee, where any one vote is enough.
    pub fn required_weight(&self) -> u64 {
        match self.seats.values().map(|weight| u64::from(*weight)).sum::<u64>() {
            0 => 0,
            // A state from an untrusted node can have any weights and any threshold.
            all => all.saturating_mul(u64::from(self.threshold)) / 100 + 1,
        }
    }

    /// Returns whether no proposal can pass without the vote of `account`.
    pub fn is_indispensable(&self, account: &Address) -> bool {
        let others = self.seats.iter().filter(|(seat, _)| *seat != account);
        others.map(|(_, weight)| u64::from(*weight)).sum::<u64>() < self.required_weight()
    }

    /// Returns the group's node-restart lease, if one is requested or granted.
    pub const fn lease(&self) -> Option<&Lease> {
        self.lease.as_ref()
    }

    /// Returns whether members should send liveness attestations, because a role change, a node-restart lease, a
    /// protocol upgrade or an extension is pending.
    pub fn needs_proofs(&self) -> bool {
        // A queue for the lease counts too: the blocks with the attestations advance the time that expires an unused
        // reservation.
        !self.approved.is_empty()
            || self.lease.is_some()
            || !self.line.is_empty()
            || self.agreed_version().is_some()
            || self.agreed_extension().is_some()
    }

    /// Returns the value that `subject` will have once its approved change is applied, or its current value if none is
    /// pending.
    pub fn target_value(&self, subject: &Subject) -> Value {
        let Subject::Node(node) = subject else {
            return self.value(subject);
        };
        let approved = self.approved.iter().rev().find(|found| found.node == *node);
        approved.map_or_else(|| self.value(subject), |found| Value::Role(found.to))
    }

    /// Returns whether `request` would change nothing, because its subject has that value or is approved to get it.
    /// This is false for an access rule, because those are stored outside this state.
    pub fn is_in_force(&self, request: &ChangeRequest) -> bool {
        // Compare with the target, not the current role: a vote for the current role cancels a pending change.
        !matches!(request, ChangeRequest::Access(..)) && self.target_value(&request.subject()) == request.to()
    }

    /// Returns the value that `request` would replace. For an access rule this is the opposite of the requested value,
    /// because the system contracts refuse a vote that would change nothing.
    pub fn replaced_value(&self, request: &ChangeRequest) -> Value {
        match request {
            ChangeRequest::Access(_, is_set) => Value::Flag(!is_set),
            _ => self.value(&request.subject()),
        }
    }

    /// Returns the current value of `subject`, ignoring changes that are approved but not yet applied.
    ///
    /// Access rules are stored outside this state, so the result has no meaning for them.
    pub fn value(&self, subject: &Subject) -> Value {
        match subject {
            Subject::Node(node) => Value::Role(self.role(node)),
            Subject::Seat(account) => Value::Number(self.seats.get(account).copied().unwrap_or(0)),
            Subject::Threshold => Value::Number(self.threshold),
            Subject::Config(key) => Value::Text(self.config(key).unwrap_or_default().to_owned()),
            Subject::Operator(account) => Value::Flag(self.operators.contains_key(account)),
            Subject::Account(account) => Value::Flag(self.frozen.contains(account)),
            Subject::Access(_) => Value::Flag(false),
            Subject::Permission(permission) => Value::Grantees(self.permissions.get(*permission).clone()),
            Subject::Extension(name) => Value::Extension(self.extensions.get(name)),
            Subject::Link(chain_id) => Value::Link(self.links.get(chain_id).copied().map(Box::new)),
        }
    }

    /// Drains the events recorded since the last call, in order.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Checks that the account is on the governance committee. Without a committee every account is admitted, as in
    /// FISCO.
    pub(crate) fn check_seat(&self, account: &Address) -> Result<(), GovernanceRefusal> {
        if self.may_decide(account) {
            Ok(())
        } else {
            Err(GovernanceRefusal::NoSeat(*account))
        }
    }

    /// Removes expired records. Nothing runs at the end of a block, so every call does this first.
    pub(crate) fn expire(&mut self, now: BlockTime) {
        for stored in &mut self.proposals {
            // A copy of an expired vote needs no record in `ended`, because it names a block of a week ago.
            stored.votes.retain(|_, at| !at.is_expired(now));
        }
        self.proposals.retain(|stored| !stored.votes.is_empty());
        self.prune_replay_records(now);
        // A removal never expires, or a node could stay by obstructing it for long enough.
        let approved = std::mem::take(&mut self.approved).into_iter();
        let (kept, old): (VecDeque<_>, VecDeque<_>) =
            approved.partition(|found| !found.at.is_expired(now) || self.is_removal(found));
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
