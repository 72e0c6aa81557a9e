//! The proposals that are open to a vote, in the form in which the state stores them and in the form that readers get.
//!
//! Every governance call pays for reading the whole state, so the stored form is compact. The new entries of a permission are
//! stored as their difference from the current ones. That is possible because a change of the permission voids the
//! proposal.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Bytes, Keccak256};
use althing_types::permissions::{Grantee, Grantees, Permissions};
use althing_types::{Address, B256};

use crate::{BlockTime, Change, ChangeRequest, Governance, Proposal, ProposalId, Subject, Value};

/// The bytes that are counted for each proposal and each change in addition to their contents. With this value,
/// the smallest allowance of a seat holds its full number of votes on single nodes.
const ROW_BYTES: usize = 12;

/// A proposal that has votes and has not passed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenProposal {
    pub id: ProposalId,
    pub proposal: Proposal,
    /// The accounts that have voted for the proposal, each with the block of its vote.
    pub votes: BTreeMap<Address, BlockTime>,
}

/// A proposal with a title that has passed. The state keeps the latest ones, so that a member whose vote was not needed
/// can still recognise the decision and update its manifests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PassedProposal {
    pub id: ProposalId,
    pub title: String,
    /// The height of the block with the deciding vote.
    pub height: u64,
}

/// The hash of a proposal's subjects. A seat has one vote among the proposals with the same scope.
pub(crate) type Scope = B256;

/// Computes the scope of a proposal from its sorted subjects.
pub(crate) fn scope<'a>(subjects: impl Iterator<Item = &'a Subject>) -> Scope {
    let mut hasher = Keccak256::new();
    for subject in subjects {
        let (kind, name) = subject.parts();
        hasher.update([kind]);
        hasher.update(alloy_rlp::encode(name.as_slice()));
    }
    hasher.finalize()
}

/// An open proposal as the state stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredProposal {
    pub(crate) id: ProposalId,
    pub(crate) title: String,
    pub(crate) changes: Vec<StoredChange>,
    pub(crate) votes: BTreeMap<Address, BlockTime>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredChange {
    pub(crate) subject: Subject,
    pub(crate) number: u64,
    /// The encoded new value. For a permission, it is the RLP list of the added and of the removed entries.
    pub(crate) value: Bytes,
    pub(crate) force: bool,
}

impl StoredProposal {
    /// Returns the stored form of `proposal`, without votes. `permissions` are the current ones.
    pub(crate) fn new(id: ProposalId, proposal: &Proposal, permissions: &Permissions) -> Self {
        let changes = proposal.changes().iter();
        Self {
            id,
            title: proposal.title().to_owned(),
            changes: changes.map(|change| StoredChange::new(change, permissions)).collect(),
            votes: BTreeMap::new(),
        }
    }

    /// Restores the proposal. Returns `None` only for a state that no chain has produced.
    pub(crate) fn proposal(&self, permissions: &Permissions) -> Option<Proposal> {
        let changes = self.changes.iter().map(|change| change.change(permissions));
        Proposal::new(self.title.clone(), changes.collect::<Option<_>>()?).ok()
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.changes.iter().map(|change| &change.subject)
    }

    pub(crate) fn scope(&self) -> Scope {
        scope(self.subjects())
    }

    /// Returns the size that counts against the limit of each seat that votes for the proposal, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let change_bytes = |change: &StoredChange| ROW_BYTES + change.subject.parts().1.len() + change.value.len();
        ROW_BYTES + self.id.len() + self.title.len() + self.changes.iter().map(change_bytes).sum::<usize>()
    }

    /// Returns the requested value if the proposal changes `subject` and nothing else. The subject must not be a
    /// permission.
    pub(crate) fn only_value(&self, subject: &Subject) -> Option<Value> {
        match self.changes.as_slice() {
            [change] if change.subject == *subject => Value::from_bytes(subject, &change.value),
            _ => None,
        }
    }
}

impl StoredChange {
    fn new(change: &Change, permissions: &Permissions) -> Self {
        let value = match &change.request {
            ChangeRequest::Permission(permission, new) => {
                let current = permissions.get(*permission);
                alloy_rlp::encode(vec![difference(new, current), difference(current, new)])
            }
            request => request.to().to_bytes(),
        };
        Self {
            subject: change.request.subject(),
            number: change.number,
            value: value.into(),
            force: change.force,
        }
    }

    fn change(&self, permissions: &Permissions) -> Option<Change> {
        let value = match &self.subject {
            Subject::Permission(permission) => {
                let lists: Vec<Bytes> = alloy_rlp::decode_exact(&self.value).ok()?;
                let [added, removed] = lists.as_slice() else {
                    return None;
                };
                let added = Grantees::of_bytes(added)?;
                let removed = Grantees::of_bytes(removed)?;
                let kept = permissions.get(*permission).entries().difference(removed.entries());
                let entries: BTreeSet<Grantee> = kept.chain(added.entries()).cloned().collect();
                Value::Grantees(Grantees::new(entries).ok()?)
            }
            subject => Value::from_bytes(subject, &self.value)?,
        };
        Some(Change {
            request: ChangeRequest::of(&self.subject, &value)?,
            number: self.number,
            force: self.force,
        })
    }
}

/// Encodes the entries of `all` that are not in `excluded`.
fn difference(all: &Grantees, excluded: &Grantees) -> Bytes {
    let entries = all.entries().difference(excluded.entries()).cloned();
    // A part of a valid list is within the limits too.
    Grantees::new(entries).map_or_default(|entries| entries.to_bytes().into())
}

impl Governance {
    /// Returns the open proposals, oldest first.
    pub fn proposals(&self) -> impl Iterator<Item = OpenProposal> {
        self.proposals.iter().filter_map(|stored| {
            let proposal = stored.proposal(&self.permissions)?;
            Some(OpenProposal {
                // Computed again, so that an untrusted node cannot show one list under the id of another.
                id: self.id_of(&proposal),
                proposal,
                votes: stored.votes.clone(),
            })
        })
    }

    /// Returns the latest passed proposals that have a title, oldest first. Their titles differ.
    pub fn passed_proposals(&self) -> impl DoubleEndedIterator<Item = &PassedProposal> {
        self.passed.iter()
    }

    /// Returns the id of `proposal` in this group and the current committee epoch.
    pub fn id_of(&self, proposal: &Proposal) -> ProposalId {
        proposal.id(self.genesis, self.epoch)
    }

    /// Returns the block in which `account` voted for the open proposal `id`, or `None` if it has no such vote.
    pub fn vote_of(&self, id: &ProposalId, account: &Address) -> Option<BlockTime> {
        self.stored(id)?.votes.get(account).copied()
    }

    /// Returns the committee weight that has voted for the proposal `id`, which is 0 if it is not open.
    pub fn weight_for(&self, id: &ProposalId) -> u64 {
        let voters = self.stored(id).into_iter().flat_map(|stored| stored.votes.keys());
        self.weight_of(&voters.copied().collect())
    }

    /// Returns the votes that a call of FISCO's contracts about `subject` could join, with the value that each requests:
    /// those for proposals without a title that change nothing else. They are sorted by account.
    pub fn single_votes(&self, subject: &Subject) -> BTreeMap<Address, Value> {
        let mut votes = BTreeMap::new();
        for stored in self.proposals.iter().filter(|stored| stored.title.is_empty()) {
            if let Some(value) = stored.only_value(subject) {
                votes.extend(stored.votes.keys().map(|account| (*account, value.clone())));
            }
        }
        votes
    }

    pub(crate) fn stored(&self, id: &ProposalId) -> Option<&StoredProposal> {
        self.proposals.iter().find(|stored| stored.id == *id)
    }

    /// Returns the changes of `subject` in all open proposals.
    pub(crate) fn open_changes(&self, subject: &Subject) -> impl Iterator<Item = &StoredChange> {
        let changes = self.proposals.iter().flat_map(|stored| &stored.changes);
        changes.filter(move |change| change.subject == *subject)
    }
}
