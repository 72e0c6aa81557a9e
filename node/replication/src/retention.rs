//! Decides which old blocks this node may prune because enough other members keep them (ADR 0094).

use std::collections::BTreeSet;

use althing_types::{Address, Oldest};

use crate::sync::Status;

/// The agency that runs a peer. A certificate alone does not identify it, because the registrar can certify any number
/// of keys, under any names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerAgency {
    /// The agency of this node.
    Own,
    /// Another agency, by the governance account to which this node's configuration assigns the peer's CA key.
    Other(Address),
    /// The configuration does not list the peer's CA key, which may therefore belong to any agency.
    Unknown,
}

/// Another member of the group, with its recent announcement of the blocks that it holds.
#[derive(Clone, Copy, Debug)]
pub struct Member {
    pub status: Status,
    pub agency: PeerAgency,
}

/// How many other members keep the old blocks, and how far this node may therefore prune.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepers {
    /// The number of members that do not prune, and whose history reaches back at least as far as this node's. The
    /// members of each other agency count as one, and those of unknown agencies add nothing to another agency's.
    pub count: usize,
    /// The height below which enough other members hold the blocks for this node to prune them; 0 if there are too few.
    pub below: u64,
}

/// Computes how far this node may prune. A block must be kept by `copies` other members, or by one of the same agency
/// that has an external database. `own` describes the oldest data that this node still has.
///
/// A member that prunes never counts. Otherwise all would see that the others still have a block, and drop it together.
/// All members of another agency count as one copy, because that agency can withhold or lose them together. Members of
/// unknown agencies count as one copy too, but only for blocks that no known other agency keeps, since it may own them.
pub fn keepers(copies: u32, own: &Oldest, members: &[Member]) -> Keepers {
    let keeps = |member: &&Member| {
        let available = &member.status.available;
        let has_all = available.oldest.body <= own.body.max(1) && available.oldest.receipt <= own.receipt.max(1);
        has_all && !available.is_pruning
    };
    let end = |member: &Member| member.status.height.saturating_add(1);
    let mut highest_first: Vec<&Member> = members.iter().filter(keeps).collect();
    highest_first.sort_unstable_by_key(|member| std::cmp::Reverse(member.status.height));
    let mut accounts = BTreeSet::new();
    let mut other_copies = 0;
    highest_first.retain(|member| {
        match member.agency {
            PeerAgency::Own => return true,
            PeerAgency::Other(account) => {
                accounts.insert(account);
            }
            PeerAgency::Unknown => {}
        }
        let before = other_copies;
        other_copies = accounts.len().max(1);
        other_copies > before
    });
    let ends: Vec<u64> = highest_first.into_iter().map(end).collect();
    let by_copies = match (copies as usize).checked_sub(1) {
        Some(last) => ends.get(last).copied(),
        None => Some(u64::MAX),
    };
    // Only a database of this node's agency suffices alone: one false claim by another agency must not be enough to
    // lose history.
    let is_own_store = |member: &&Member| member.agency == PeerAgency::Own && member.status.available.has_store;
    let by_store = members.iter().filter(keeps).filter(is_own_store).map(end).max();
    Keepers {
        count: ends.len(),
        below: by_copies.max(by_store).unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use althing_types::{AvailableRange, B256};

    use super::*;

    /// Returns a member whose agency differs from those of members with other heights.
    fn member(height: u64, change: impl FnOnce(&mut AvailableRange, &mut bool)) -> Member {
        let mut available = AvailableRange::default();
        let mut is_of_own_agency = false;
        change(&mut available, &mut is_of_own_agency);
        let status = Status {
            height,
            hash: B256::ZERO,
            begun: true,
            unix_ms: 0,
            abstains_through: 0,
            can_sign: true,
            available,
            distance: None,
        };
        let agency = if is_of_own_agency {
            PeerAgency::Own
        } else {
            PeerAgency::Other(Address::repeat_byte(height as u8))
        };
        Member { status, agency }
    }

    fn whole(height: u64) -> Member {
        member(height, |_, _| {})
    }

    fn below(copies: u32, members: &[Member]) -> u64 {
        keepers(copies, &Oldest::default(), members).below
    }

    #[test]
    fn blocks_may_go_up_to_the_height_that_enough_members_have() {
        assert_eq!(below(2, &[whole(9), whole(u64::MAX), whole(5)]), 10);
        assert_eq!(below(2, &[whole(9)]), 0);
        assert_eq!(below(0, &[]), u64::MAX);
    }

    #[test]
    fn another_agency_counts_once_at_its_best_height() {
        let of = |agency, height| Member {
            agency,
            ..whole(height)
        };
        let other = PeerAgency::Other(Address::repeat_byte(1));
        let found = keepers(2, &Oldest::default(), &[of(other, 9), of(other, 9)]);
        assert_eq!(found, Keepers { count: 1, below: 0 });
        assert_eq!(below(2, &[of(other, 5), of(other, 9), whole(20)]), 10);
        assert_eq!(below(2, &[of(other, 8), of(other, 9), whole(3)]), 4);
        assert_eq!(below(2, &[of(PeerAgency::Own, 9), of(PeerAgency::Own, 9)]), 10);
    }

    #[test]
    fn unknown_agency_is_no_copy_beside_another_agency() {
        let of = |agency, height| Member {
            agency,
            ..whole(height)
        };
        let unknown = |height| of(PeerAgency::Unknown, height);
        assert_eq!(below(2, &[unknown(20), unknown(20)]), 0);
        assert_eq!(below(2, &[unknown(20), whole(9), unknown(5)]), 0);
        assert_eq!(below(2, &[unknown(20), whole(9), whole(5)]), 6);
        assert_eq!(below(1, &[unknown(20), whole(9)]), 21);
        assert_eq!(below(2, &[unknown(20), of(PeerAgency::Own, 9)]), 10);
    }

    #[test]
    fn member_does_not_count_when_it_prunes_or_lacks_a_block() {
        assert_eq!(below(1, &[member(9, |it, _| it.is_pruning = true)]), 0);
        let joined = member(90, |it, _| it.oldest.receipt = 50);
        assert_eq!(below(1, &[joined]), 0);
        let own = Oldest {
            receipt: 50,
            ..Oldest::default()
        };
        assert_eq!(keepers(1, &own, &[joined]), Keepers { count: 1, below: 91 });
    }

    #[test]
    fn one_store_suffices_only_when_it_is_the_own_agency_s() {
        let stored = |is_own| member(9, |it, own| (it.has_store, *own) = (true, is_own));
        assert_eq!((below(2, &[stored(true)]), below(2, &[stored(false)])), (10, 0));
        assert_eq!(below(2, &[member(9, |_, own| *own = true)]), 0);
    }
}
