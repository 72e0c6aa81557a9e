//! Groups the entries of `spec.agreed` into the proposals that a namespace supports, and compares their change numbers
//! with the chain.

use std::cmp::Ordering;

use althing_governance::{Change, ChangeRequest, Governance, Proposal, ProposalError};

use super::Entry;

/// One vote that the manifest declares: a list from `spec.agreed.proposals`, or a single entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Declared<'a> {
    /// The path of the list or the entry in the manifest.
    pub(super) field: &'a str,
    /// The title of the list, or an empty text.
    pub(super) title: &'a str,
    pub(super) entries: Vec<&'a Entry>,
}

/// Where a declared vote stands, judged by its change numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress<'a> {
    /// Every entry has the next number of its subject, so the committee can vote.
    Open,
    /// Every entry has the next number, but declares the value that its subject has already.
    InForce,
    /// The single entry's number has been used, for the declared value.
    Passed(&'a Entry),
    /// This entry's number has been used by another change.
    Outdated(&'a Entry),
    /// This entry's number is higher than the next one.
    TooEarly(&'a Entry),
}

impl<'a> Declared<'a> {
    fn single(entry: &'a Entry) -> Self {
        Self {
            field: &entry.field,
            title: "",
            entries: vec![entry],
        }
    }

    /// Returns the proposal to vote for.
    ///
    /// # Errors
    ///
    /// Fails if the entries cannot form one list, for example because two have the same subject.
    pub(super) fn proposal(&self, state: &Governance) -> Result<Proposal, ProposalError> {
        let changes = self.entries.iter().map(|entry| Change {
            number: entry.number_on(state),
            ..entry.change()
        });
        Proposal::new(self.title, changes.collect())
    }

    /// Compares the change numbers with those that `state` expects next.
    pub(super) fn progress(&self, state: &Governance) -> Progress<'a> {
        let with_order = |order| {
            let mut entries = self.entries.iter().copied();
            entries.find(|entry| entry.number_on(state).cmp(&state.next_number(&entry.request.subject())) == order)
        };
        let is_in_force = self.entries.iter().all(|entry| state.is_in_force(&entry.request));
        match (with_order(Ordering::Less), with_order(Ordering::Greater)) {
            (Some(entry), _) if is_in_force && self.entries.len() == 1 => Progress::Passed(entry),
            (Some(entry), _) => Progress::Outdated(entry),
            (None, Some(entry)) => Progress::TooEarly(entry),
            (None, None) if is_in_force => Progress::InForce,
            (None, None) => Progress::Open,
        }
    }
}

/// Returns the votes that `entries` declare in `state`.
///
/// A list stays whole until the chain has used all its numbers. From then on its entries count singly, like those outside
/// a list. An entry whose number has been used is left out if a later entry is about the same subject.
pub(super) fn declared<'a>(entries: &'a [Entry], state: &Governance) -> Vec<Declared<'a>> {
    let is_used = |entry: &Entry| entry.number < state.next_number(&entry.request.subject());
    let rank = |entry: &Entry| (entry.number, state.is_in_force(&entry.request));
    let is_superseded = |entry: &Entry| {
        let subject = entry.request.subject();
        let is_later = |other: &Entry| other.request.subject() == subject && rank(other) > rank(entry);
        // The governance state does not show access rules, so there is nothing to compare once they are decided.
        is_used(entry) && (matches!(entry.request, ChangeRequest::Access(..)) || entries.iter().any(is_later))
    };
    let mut all = vec![];
    for group in entries.chunk_by(|one, next| one.list.is_some() && one.list == next.list) {
        match group.first().and_then(|entry| entry.list.as_ref()) {
            Some(list) if !group.iter().all(is_used) => all.push(Declared {
                field: &list.field,
                title: &list.title,
                entries: group.iter().collect(),
            }),
            _ => all.extend(group.iter().filter(|entry| !is_superseded(entry)).map(Declared::single)),
        }
    }
    all
}
