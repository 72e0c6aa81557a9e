//! Proposals: lists of changes that pass or fail as a whole (spec/governance.md 1).

use alloy_primitives::{Bytes, keccak256};
use alloy_rlp::RlpEncodable;
use althing_types::B256;

use crate::{Change, ChangeRequest, GovernanceLimits, Subject};

/// The hash that identifies a proposal in one group and committee epoch. It covers the title and every change.
pub type ProposalId = B256;

/// The domain separator that distinguishes a proposal's id from all other hashes.
const DOMAIN: &str = "althing/proposal/v1";

/// A list of changes on which a committee votes as a whole. A single change is a list of one.
///
/// The changes are sorted by subject and concern different subjects, so equal lists have equal ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    title: String,
    changes: Vec<Change>,
}

/// The reason why a title and a list of changes do not form a [`Proposal`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposalError {
    #[error("a proposal needs at least one change")]
    Empty,
    #[error(
        "a proposal can have at most {} changes; divide it into several proposals",
        GovernanceLimits::CHANGES
    )]
    TooLong,
    #[error(
        "the title of a proposal consists of at most {} printable ASCII characters",
        GovernanceLimits::TITLE_BYTES
    )]
    Title,
    #[error("the proposal changes \"{0}\" twice; keep one of the two changes")]
    Repeated(Subject),
    #[error("only the change of a node's role can be forced")]
    Force,
    #[error("protocol_version must be the only change of its proposal, because it also waits for every sealer")]
    Version,
    #[error("an extension must be the only change of its proposal, because it also waits for every sealer")]
    Extension,
    /// The text of the change at this position, counted from 1, is malformed.
    #[error("change {position} of the proposal is malformed: {error}")]
    Malformed {
        position: usize,
        error: crate::ChangeSyntaxError,
    },
}

#[derive(RlpEncodable)]
struct IdPayload<'a> {
    domain: &'a str,
    genesis: B256,
    epoch: u64,
    title: &'a str,
    changes: Vec<IdChange>,
}

#[derive(RlpEncodable)]
struct IdChange {
    kind: u8,
    subject: Bytes,
    number: u64,
    value: Bytes,
    force: bool,
}

impl Proposal {
    /// Creates a proposal from changes in any order. The title may be empty.
    ///
    /// The chain gives the title no meaning. Programs that show it to voters must check it against the changes.
    ///
    /// # Errors
    ///
    /// Fails if the title is invalid, or if the list is empty, too long, or has changes that cannot be combined.
    pub fn new(title: impl Into<String>, mut changes: Vec<Change>) -> Result<Self, ProposalError> {
        let title = title.into();
        if !is_valid_title(&title) {
            return Err(ProposalError::Title);
        }
        if changes.is_empty() {
            return Err(ProposalError::Empty);
        }
        if changes.len() > GovernanceLimits::CHANGES {
            return Err(ProposalError::TooLong);
        }
        changes.sort_by_cached_key(|change| change.request.subject());
        let subjects: Vec<_> = changes.iter().map(|change| change.request.subject()).collect();
        if let Some([repeated, _]) = subjects.array_windows().find(|[first, second]| first == second) {
            return Err(ProposalError::Repeated(repeated.clone()));
        }
        if subjects.len() > 1 && subjects.contains(&Subject::protocol_version()) {
            return Err(ProposalError::Version);
        }
        if subjects.len() > 1 && subjects.iter().any(Subject::is_extension) {
            return Err(ProposalError::Extension);
        }
        let is_wrongly_forced = |change: &Change| change.force && !matches!(change.request, ChangeRequest::Role(..));
        if changes.iter().any(is_wrongly_forced) {
            return Err(ProposalError::Force);
        }
        Ok(Self { title, changes })
    }

    /// Creates the proposal without a title that has only `change`. `force` is ignored unless it changes a role.
    pub fn single(mut change: Change) -> Self {
        change.force &= matches!(change.request, ChangeRequest::Role(..));
        Self {
            title: String::new(),
            changes: vec![change],
        }
    }

    /// Parses the arguments of the governance contract's function `vote`: a title, and changes separated by `;`.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::new`], or if a change is malformed.
    pub fn parse(title: &str, changes: &str) -> Result<Self, ProposalError> {
        if changes.is_empty() {
            return Err(ProposalError::Empty);
        }
        // Counted first, so that the work of parsing is bounded.
        if changes.split(';').nth(GovernanceLimits::CHANGES).is_some() {
            return Err(ProposalError::TooLong);
        }
        let parsed = changes.split(';').zip(1..).map(|(text, position)| {
            text.parse()
                .map_err(|error| ProposalError::Malformed { position, error })
        });
        Self::new(title, parsed.collect::<Result<_, _>>()?)
    }

    /// Returns the title, which is empty if the proposal has none.
    pub fn title(&self) -> &str {
        &self.title
    }

    /// Returns the changes, sorted by subject. There is at least one.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Returns the changes in the form that [`Self::parse`] reads.
    pub fn changes_text(&self) -> String {
        let changes: Vec<_> = self.changes.iter().map(ToString::to_string).collect();
        changes.join("; ")
    }

    /// Returns what each change requests, without its number.
    pub fn requests(&self) -> impl Iterator<Item = &ChangeRequest> {
        self.changes.iter().map(|change| &change.request)
    }

    /// Returns the subjects of the changes, in ascending order.
    pub fn subjects(&self) -> impl Iterator<Item = Subject> {
        self.requests().map(ChangeRequest::subject)
    }

    /// Returns whether the proposal changes a seat or the threshold. If it passes, all other proposals are void.
    pub fn changes_committee(&self) -> bool {
        self.subjects().any(|subject| subject.changes_committee())
    }

    /// Returns whether one of the changes skips the liveness checks.
    pub fn is_forced(&self) -> bool {
        self.changes.iter().any(|change| change.force)
    }

    /// Computes the proposal's id in the group with this genesis hash and committee epoch. It is a Keccak-256 hash in
    /// both cryptographic editions.
    pub fn id(&self, genesis: B256, epoch: u64) -> ProposalId {
        let changes = self.changes.iter().map(|change| {
            let (kind, subject) = change.request.subject().parts();
            IdChange {
                kind,
                subject: subject.into(),
                number: change.number,
                value: change.request.to().to_bytes().into(),
                force: change.force,
            }
        });
        keccak256(alloy_rlp::encode(IdPayload {
            domain: DOMAIN,
            genesis,
            epoch,
            title: &self.title,
            changes: changes.collect(),
        }))
    }
}

/// Returns whether `title` is short and safe to print.
pub(crate) fn is_valid_title(title: &str) -> bool {
    title.len() <= GovernanceLimits::TITLE_BYTES && title.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}
