//! Size checks for a state from an untrusted node. They are not part of decoding, so that they can never halt a ledger.

use std::collections::BTreeMap;

use crate::open::{StoredChange, StoredProposal};
use crate::proposal::is_valid_title;
use crate::{Governance, GovernanceLimits, Subject};

impl Governance {
    /// Returns whether the state's texts and lists are within the [`GovernanceLimits`]. Check this on a state
    /// from an untrusted node, because readers copy a text and scan a list once for each vote. The threshold must be a
    /// percentage, because readers multiply the committee's weight by it.
    pub fn is_plausible(&self) -> bool {
        let is_short = |text: &String| text.len() <= GovernanceLimits::REASON_BYTES;
        let counts = [
            (self.members.len(), GovernanceLimits::MEMBERS),
            (self.seats.len(), GovernanceLimits::SEATS),
            (self.line.len(), GovernanceLimits::SEATS),
            (self.approved.len(), GovernanceLimits::MEMBERS),
            (self.passed.len(), GovernanceLimits::PASSED),
            (
                self.proposals.len(),
                self.seats.len().max(1) * GovernanceLimits::VOTES_OF_AN_ACCOUNT,
            ),
        ];
        let is_plausible_change = |change: &StoredChange| match &change.subject {
            Subject::Config(key) => is_short(key) && change.value.len() <= GovernanceLimits::REASON_BYTES,
            _ => true,
        };
        let is_plausible_proposal = |stored: &StoredProposal| {
            stored.votes.len() <= GovernanceLimits::SEATS
                && stored.changes.len() <= GovernanceLimits::CHANGES
                && stored.changes.iter().all(is_plausible_change)
        };
        counts.into_iter().all(|(count, limit)| count <= limit)
            && self.threshold <= 100
            && self
                .config
                .iter()
                .all(|(key, setting)| is_short(key) && is_short(&setting.value))
            && self.proposals.iter().all(is_plausible_proposal)
            && self.passed.iter().all(|passed| is_valid_title(&passed.title))
            && self.lease.iter().all(|lease| is_short(&lease.reason))
    }

    /// Estimates the state's size in memory, in bytes. That can be many times the size of its encoding, because each
    /// proposal has its own map of votes.
    pub fn memory_bytes(&self) -> usize {
        let proposal_bytes = |stored: &StoredProposal| {
            768 + stored.bytes() + map_bytes(&stored.votes) + size_of::<StoredChange>() * stored.changes.len()
        };
        let proposals: usize = self.proposals.iter().map(proposal_bytes).sum();
        let rows = map_bytes(&self.members)
            + map_bytes(&self.proofs)
            + map_bytes(&self.seats)
            + map_bytes(&self.config)
            + map_bytes(&self.counters)
            + map_bytes(&self.ended)
            + map_bytes(&self.voided)
            + map_bytes(&self.lapsed)
            + map_bytes(&self.operators);
        let short = self.frozen.len() + self.line.len() + self.recoveries.len();
        let lists = self.permissions.stated();
        let grantees: usize = lists.map(|(_, grantees)| grantees.entries().len()).sum();
        proposals + 256 * (self.approved.len() + self.passed.len() + grantees) + 64 * short + rows
    }
}

/// Estimates the memory that a map uses, in bytes, assuming that the nodes of its B-tree are half empty.
fn map_bytes<K, V>(map: &BTreeMap<K, V>) -> usize {
    2 * size_of::<(K, V)>() * map.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Setting;

    fn empty_state() -> Governance {
        // The layout, then a list of the genesis hash and twenty-one empty fields.
        let fields = alloy_primitives::hex!("80c0c0c0c0c0c0c08080808080c0c0c0c0c0c0c0c0");
        Governance::decode(&[&[1, 0xf6, 0xa0][..], &[0; 32], &fields].concat()).unwrap()
    }

    #[test]
    fn state_is_charged_for_proofs() {
        let mut state = empty_state();
        let proven = crate::records::Proven {
            unix_ms: 1,
            version: 1,
            has_extension: None,
        };
        state.proofs = (0..100)
            .map(|n| (althing_types::NodeId::new([n; 64]), proven))
            .collect();
        assert!(state.memory_bytes() >= 100 * 128);
    }

    #[test]
    fn threshold_that_is_no_percentage_is_implausible_and_overflows_nothing() {
        let mut state = empty_state();
        state.seats = [1, 2]
            .map(|n| (althing_types::Address::repeat_byte(n), u32::MAX))
            .into();
        state.threshold = u32::MAX;
        assert!(!state.is_plausible());
        assert!(state.required_weight() > 2 * u64::from(u32::MAX));
    }

    #[test]
    fn state_is_implausible_when_a_number_has_many_zeros() {
        let mut state = empty_state();
        for (zeros, expected) in [(1, true), (500_000, false)] {
            state.config.insert(
                "heartbeat".to_owned(),
                Setting {
                    value: "0".repeat(zeros),
                    since: 1,
                },
            );
            assert_eq!(Governance::decode(&state.encode()).unwrap().is_plausible(), expected);
        }
    }
}
