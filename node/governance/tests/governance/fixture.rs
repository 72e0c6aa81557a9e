//! A group whose blocks come when a test says so.

use althing_governance::{
    BlockTime, Change, ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal, Proof, Proposal, ProposalId,
    Role,
};
use althing_types::genesis::{Committee, Genesis, Seat};
use althing_types::{Address, B256, GroupId, NodeId, SealerSet};

pub(crate) const SECOND: u64 = 1_000;
pub(crate) const MINUTE: u64 = 60 * SECOND;

pub(crate) fn node(number: u8) -> NodeId {
    NodeId::new([number; 64])
}

pub(crate) fn account(number: u8) -> Address {
    Address::repeat_byte(number)
}

/// Sealers 1 to `sealers`, seats 1 to `seats` of equal weight, passing above half of it.
pub(crate) fn genesis(sealers: u8, seats: u8) -> Genesis {
    let seat = |number| Seat {
        account: account(number),
        weight: 1,
    };
    let sealers = SealerSet::new((1..=sealers).map(node).collect());
    let plain = Genesis::with_defaults(20_260, GroupId::try_from(1).unwrap(), sealers).unwrap();
    Genesis {
        committee: Committee {
            seats: (1..=seats).map(seat).collect(),
            threshold: if seats == 0 { 0 } else { 50 },
        },
        ..plain
    }
}

/// A group and the block that is being made.
#[derive(Clone, Debug)]
pub(crate) struct Fixture {
    pub(crate) group: Governance,
    pub(crate) now: BlockTime,
}

impl Fixture {
    pub(crate) fn new(sealers: u8, seats: u8) -> Self {
        Self {
            group: Governance::new(&genesis(sealers, seats), B256::repeat_byte(9)),
            now: BlockTime {
                height: 1_000,
                unix_ms: 1_000_000 * SECOND,
            },
        }
    }

    /// A later block.
    pub(crate) fn next_block(&mut self, ms: u64) {
        self.now.height += 1;
        self.now.unix_ms += ms;
    }

    pub(crate) fn vote(&mut self, seat: u8, request: ChangeRequest) -> Result<GovernanceOutcome, GovernanceRefusal> {
        let number = self.group.next_number(&request.subject());
        self.ballot(seat, request, number, false)
    }

    pub(crate) fn ballot(
        &mut self,
        seat: u8,
        request: ChangeRequest,
        number: u64,
        force: bool,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.vote_for(seat, &Proposal::single(Change { request, number, force }))
    }

    /// Returns the proposal without a title that gives each request the next number of its subject.
    pub(crate) fn proposal(&self, requests: impl IntoIterator<Item = ChangeRequest>) -> Proposal {
        let changes = requests.into_iter().map(|request| self.group.next_change(request));
        Proposal::new("", changes.collect()).unwrap()
    }

    /// Returns the id of the proposal that has only `request`, with the next number.
    pub(crate) fn id(&self, request: ChangeRequest) -> ProposalId {
        self.group.id_of(&self.proposal([request]))
    }

    pub(crate) fn vote_for(&mut self, seat: u8, proposal: &Proposal) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.group.vote(self.now, account(seat), proposal, self.now.height)
    }

    /// Lets seats 1, 2 and 3 pass a proposal, which is enough of four.
    pub(crate) fn pass(&mut self, proposal: &Proposal) {
        assert_eq!(self.vote_for(1, proposal), Ok(GovernanceOutcome::Recorded));
        assert_eq!(self.vote_for(2, proposal), Ok(GovernanceOutcome::Recorded));
        assert_eq!(self.vote_for(3, proposal), Ok(GovernanceOutcome::Passed));
    }

    /// A copy of a vote that was decided after the block of this height.
    pub(crate) fn vote_as_of(
        &mut self,
        seat: u8,
        request: ChangeRequest,
        seen: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        let proposal = self.proposal([request]);
        self.group.vote(self.now, account(seat), &proposal, seen)
    }

    /// Seats 1 and 2 and 3 vote: enough of four.
    pub(crate) fn agree(&mut self, request: &ChangeRequest) {
        self.pass(&self.proposal([request.clone()]));
    }

    /// These nodes prove that they hold the last block.
    pub(crate) fn prove(&mut self, nodes: impl IntoIterator<Item = u8>) {
        for number in nodes {
            let proof = Proof {
                node: node(number),
                height: self.now.height - 1,
                unix_ms: self.now.unix_ms,
                version: 1,
                extensions: althing_types::extension::Extensions::NONE,
            };
            self.group.alive(self.now, &proof).unwrap();
        }
    }

    pub(crate) fn role(&self, number: u8) -> Role {
        self.group.role(&node(number))
    }

    pub(crate) fn sealers(&self) -> Vec<u8> {
        let sealers = self.group.sealers();
        sealers.as_slice().iter().map(|node| node.as_bytes()[0]).collect()
    }
}
