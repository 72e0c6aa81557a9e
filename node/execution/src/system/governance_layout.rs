//! Stores the encoded governance state in the storage of contract 0x1100, as a linked list of slots that starts at slot 0:
//!
//! ```text
//! the next slot, or 0 at the end (2 bytes) | the length of the piece (1 byte) | a piece of the encoding (29 bytes)
//! ```
//!
//! Each row of the encoding starts a new piece, and a piece stays in its slot while it is unchanged. A call therefore
//! writes only the rows that it changes. In consecutive slots, one new member would move all later bytes, and a large
//! group could not pay for a vote.
//!
//! A slot that leaves the list keeps its value until it is used again, so that voiding many proposals is cheap too.

use alloy_primitives::map::HashMap;
use alloy_rlp::Header;
use althing_governance::Governance;
use althing_types::{Address, ChangeSet, StateError, StateReader, U256};

use super::addresses::GOVERNANCE;

/// The number of slots that the list can use.
const SLOTS: usize = 1 << u16::BITS;
const PIECE_BYTES: usize = 29;

/// The length and the padded bytes of a part of the encoding.
type Piece = [u8; 1 + PIECE_BYTES];

/// A stored governance state that cannot be decoded, with the reason.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the stored governance state is malformed: {0}")]
pub struct MalformedGovernance(String);

/// The reason why the governance state could not be loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GovernanceStateError {
    /// The state could not be read.
    #[error(transparent)]
    Read(#[from] StateError),
    /// The slots were read, but hold no governance state.
    #[error(transparent)]
    Malformed(#[from] MalformedGovernance),
}

/// The slots of a stored governance state, in the order of the list, each with its piece.
#[derive(Debug, Default)]
pub(super) struct Layout(Vec<(u16, Piece)>);

impl Layout {
    /// Returns the slots and values to write, so that the list holds `encoded` instead. Returns `None` if it does not fit.
    pub(super) fn changes(&self, encoded: &[u8]) -> Option<Vec<(U256, U256)>> {
        let before: HashMap<u16, U256> = self.words().collect();
        let after = self.place(pieces(encoded)?)?;
        let changed = after.words().filter(|(slot, word)| before.get(slot) != Some(word));
        Some(changed.map(|(slot, word)| (U256::from(slot), word)).collect())
    }

    fn words(&self) -> impl Iterator<Item = (u16, U256)> {
        let next = self.0.iter().skip(1).map(|(slot, _)| *slot).chain([0]);
        self.0.iter().zip(next).map(|((slot, piece), next)| {
            let word = U256::from(next) << (8 * piece.len()) | U256::from_be_slice(piece);
            (*slot, word)
        })
    }

    /// Chooses a slot for each piece, such that few values change.
    fn place(&self, pieces: Vec<Piece>) -> Option<Self> {
        // A piece that occurs several times says nothing about which of its rows is meant.
        let mut unique: HashMap<&Piece, Option<u16>> = HashMap::default();
        for (slot, piece) in self.0.iter().skip(1) {
            unique.entry(piece).and_modify(|it| *it = None).or_insert(Some(*slot));
        }
        let later = pieces.iter().skip(1).map(|piece| unique.remove(piece).flatten());
        let mut slots: Vec<Option<u16>> = std::iter::once(Some(0)).chain(later).collect();
        let mut is_taken = vec![false; slots.len().max(self.0.len())];
        let mut take = |slot: u16| {
            let index = usize::from(slot);
            is_taken.resize(is_taken.len().max(index + 1), false);
            is_taken.get_mut(index).is_some_and(|it| !std::mem::replace(it, true))
        };
        for slot in slots.iter().flatten() {
            take(*slot);
        }
        // Any other piece takes the slot that has followed its predecessor's, which leaves that link as it is.
        let successors: HashMap<u16, u16> = self.0.array_windows().map(|[it, next]| (it.0, next.0)).collect();
        let mut previous = None;
        for slot in &mut slots {
            *slot = slot.or_else(|| successors.get(&previous?).copied().filter(|next| take(*next)));
            previous = *slot;
        }
        let mut free = (0..=u16::MAX).filter(|slot| take(*slot));
        let placed = slots.into_iter().zip(pieces);
        let placed = placed.map(|(slot, piece)| Some((slot.or_else(|| free.next())?, piece)));
        placed.collect::<Option<_>>().map(Self)
    }
}

/// Divides an encoded governance state into pieces. It consists of a version byte and an RLP list of fields, and the
/// items of a field that is a list are its rows.
fn pieces(encoded: &[u8]) -> Option<Vec<Piece>> {
    let mut starts = vec![0];
    let mut rest = encoded.get(1..)?;
    Header::decode(&mut rest).ok()?;
    while !rest.is_empty() {
        let field = Header::decode(&mut rest).ok()?;
        let (mut rows, after) = rest.split_at_checked(field.payload_length)?;
        rest = after;
        while field.list && !rows.is_empty() {
            starts.push(encoded.len() - after.len() - rows.len());
            let row = Header::decode(&mut rows).ok()?;
            rows = rows.get(row.payload_length..)?;
            starts.push(encoded.len() - after.len() - rows.len());
        }
    }
    starts.push(encoded.len());
    let mut pieces = vec![];
    for [start, end] in starts.array_windows() {
        for bytes in encoded.get(*start..*end)?.chunks(PIECE_BYTES) {
            let mut piece = [0; 1 + PIECE_BYTES];
            let [length, padded @ ..] = &mut piece;
            *length = u8::try_from(bytes.len()).ok()?;
            padded.get_mut(..bytes.len())?.copy_from_slice(bytes);
            pieces.push(piece);
        }
    }
    Some(pieces)
}

/// Reads the governance state slot by slot through `read`, and decodes it. Returns `None` if none is stored.
pub(super) fn load<E: From<MalformedGovernance>>(
    mut read: impl FnMut(U256) -> Result<U256, E>,
) -> Result<Option<(Governance, Layout)>, E> {
    let mut layout = Layout::default();
    let mut bytes = vec![];
    let mut slot = 0;
    loop {
        let word = read(U256::from(slot))?;
        if slot == 0 && word.is_zero() {
            return Ok(None);
        }
        let [high, low, piece @ ..] = word.to_be_bytes::<32>();
        let [length, padded @ ..] = &piece;
        let data = padded.get(..usize::from(*length)).filter(|_| layout.0.len() < SLOTS);
        bytes.extend_from_slice(data.ok_or_else(|| MalformedGovernance("its length is impossible".to_owned()))?);
        layout.0.push((slot, piece));
        slot = u16::from_be_bytes([high, low]);
        if slot == 0 {
            break;
        }
    }
    let found = Governance::decode(&bytes).map_err(|error| MalformedGovernance(error.to_string()))?;
    Ok(Some((found, layout)))
}

/// Loads the group's governance state from `state`. Returns `None` if none is stored.
///
/// # Errors
///
/// Fails if the state is unreadable or corrupt.
pub fn governance(state: &dyn StateReader) -> Result<Option<Governance>, GovernanceStateError> {
    governance_from_slots(|address, slot| state.storage(address, slot))
}

/// Reads the governance state through a function that returns an account's storage slot.
///
/// # Errors
/// Fails if a read fails, or the stored value is malformed.
pub fn governance_from_slots(
    read: impl Fn(&Address, &U256) -> Result<U256, StateError>,
) -> Result<Option<Governance>, GovernanceStateError> {
    let found = load(|slot| Ok::<_, GovernanceStateError>(read(&GOVERNANCE, &slot)?))?;
    Ok(found.map(|(governance, _)| governance))
}

/// Returns the governance state after a block's `changes` are applied to `state`, or `None` if they do not affect it.
///
/// # Errors
///
/// Fails if the state is unreadable or corrupt.
pub fn changed_governance(
    state: &dyn StateReader,
    changes: &ChangeSet,
) -> Result<Option<Governance>, GovernanceStateError> {
    let first = (GOVERNANCE, U256::ZERO);
    let is_of_it = |key: &(Address, U256)| key.0 == GOVERNANCE;
    if !changes
        .storage
        .range(first..)
        .next()
        .is_some_and(|(key, _)| is_of_it(key))
    {
        return Ok(None);
    }
    governance_from_slots(|address, slot| match changes.storage.get(&(*address, *slot)) {
        Some(value) => Ok(*value),
        None => state.storage(address, slot),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A state from a snapshot is read before anybody has checked it.
    #[test]
    fn list_with_a_cycle_or_an_overlong_piece_is_malformed() {
        let word = |next: u64, length: u64| U256::from(next << 8 | length) << (8 * PIECE_BYTES);
        for word in [word(1, 1), word(0, 30)] {
            let found = governance_from_slots(|_, _| Ok(word));
            assert!(matches!(found, Err(GovernanceStateError::Malformed(_))), "{found:?}");
        }
    }

    mod long {
        use althing_governance::{BlockTime, ChangeRequest, GovernanceLimits, Proposal, Role};
        use althing_types::genesis::{Committee, Seat};
        use althing_types::permissions::{Grantee, Grantees, Permission};
        use althing_types::{B256, Genesis, GroupId, NodeId, SealerSet};

        use super::*;
        use crate::system::storage::READ_GAS;

        const NOW: BlockTime = BlockTime {
            height: 1 << 31,
            unix_ms: 1 << 42,
        };

        fn account(number: usize) -> Address {
            Address::ZERO.create(number as u64)
        }

        fn role(number: usize, role: Role) -> ChangeRequest {
            let mut id = [0xff; 64];
            id[..20].copy_from_slice(account(number).as_slice());
            ChangeRequest::Role(NodeId::new(id), role)
        }

        fn vote(group: &mut Governance, seat: usize, title: &str, requests: &[ChangeRequest]) {
            let changes = requests.iter().map(|request| group.next_change(request.clone()));
            let proposal = Proposal::new(title, changes.collect()).unwrap();
            group.vote(NOW, account(seat), &proposal, NOW.height).unwrap();
        }

        /// A state that no call can pay for would end all votes for good.
        #[test]
        fn largest_state_leaves_a_million_of_the_lowest_gas_limit() {
            let seat = |number| Seat {
                account: account(number),
                weight: if number == 0 { 1_000_000 } else { 1 },
            };
            let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
            let genesis = Genesis {
                committee: Committee {
                    seats: (0..GovernanceLimits::SEATS).map(seat).collect(),
                    threshold: 50,
                },
                ..Genesis::with_defaults(1, GroupId::try_from(1).unwrap(), sealers).unwrap()
            };
            let mut group = Governance::new(&genesis, B256::ZERO);
            let former = GovernanceLimits::MEMBERS - 1..GovernanceLimits::NODES_AND_SEATS;
            let accounts = 1_000..1_000 + GovernanceLimits::ACCOUNTS;
            let entries = Grantees::new((0..Grantees::COUNT_MAX).map(|it| Grantee::Account(account(it)))).unwrap();
            for requests in [
                Vec::from_iter(former.clone().take(512).map(|it| role(it, Role::Observer))),
                Vec::from_iter(former.clone().take(512).map(|it| role(it, Role::Free))),
                Vec::from_iter(former.clone().skip(512).map(|it| role(it, Role::Observer))),
                Vec::from_iter(former.clone().skip(512).map(|it| role(it, Role::Free))),
                Vec::from_iter((0..255).map(|it| role(it, Role::Sealer))),
                Vec::from_iter((255..former.start).map(|it| role(it, Role::Observer))),
                Vec::from_iter(accounts.map(|it| ChangeRequest::Frozen(account(it), true))),
                Vec::from(Permission::ALL.map(|it| ChangeRequest::Permission(it, entries.clone()))),
            ] {
                for (index, list) in requests.chunks(GovernanceLimits::CHANGES).enumerate() {
                    vote(&mut group, 0, &format!("{index:80}"), list);
                }
            }
            // Each of the 16 proposals of a seat has a 16th of its bytes.
            for seat in 1..GovernanceLimits::SEATS {
                for index in 0..GovernanceLimits::VOTES_OF_AN_ACCOUNT {
                    let thaw = ChangeRequest::Frozen(account(1_000 + index), false);
                    vote(&mut group, seat, &format!("{seat:51}"), &[thaw]);
                }
            }
            let slots = pieces(&group.encode()).unwrap().len() as u64;
            assert!(slots * READ_GAS < 9_000_000, "{slots}");
        }
    }
}
