//! Size checks for a state from an untrusted node. They are not part of decoding, so that they can never halt a ledger.

use std::collections::BTreeMap;

use crate::{Governance, GovernanceLimits, Subject, Value};

impl Governance {
    /// Returns whether the state's texts and lists are roughly within the [`GovernanceLimits`]. Check this on a state
    /// from an untrusted node, because readers copy a text and scan a list once for each vote. The threshold must be a
    /// percentage, because readers multiply the committee's weight by it.
    pub fn is_plausible(&self) -> bool {
        let is_short = |text: &String| text.len() <= GovernanceLimits::REASON_BYTES;
        let counts = [
            (self.members.len(), GovernanceLimits::MEMBERS),
            (self.seats.len(), GovernanceLimits::SEATS),
            (self.line.len(), GovernanceLimits::SEATS),
            (self.approved.len(), GovernanceLimits::APPROVED),
        ];
        let voters = self.votes.values().map(|votes| (votes.len(), GovernanceLimits::SEATS));
        let mut votes = self.votes.values().flat_map(|votes| votes.values());
        // Allow twice the limit: it is checked at the vote, and changes that are already approved can exceed it.
        voters.chain(counts).all(|(count, limit)| count <= 2 * limit)
            && self.threshold <= 100
            && self
                .config
                .iter()
                .all(|(key, setting)| is_short(key) && is_short(&setting.value))
            && !self
                .votes
                .keys()
                .any(|subject| matches!(subject, Subject::Config(key) if !is_short(key)))
            && !votes.any(|vote| matches!(&vote.to, Value::Text(text) if !is_short(text)))
            && self.lease.iter().all(|lease| is_short(&lease.reason))
    }

    /// Estimates the state's size in memory, in bytes. That can be twenty times the size of its encoding, because each
    /// subject with votes has its own map.
    pub fn memory_bytes(&self) -> usize {
        let votes: usize = self.votes.values().map(|votes| votes.len()).sum();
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
        let lists = self
            .permissions
            .stated()
            .map(|(_, grantees)| grantees)
            .chain(self.proposed_grantees());
        let grantees: usize = lists.map(|grantees| grantees.entries().len()).sum();
        768 * (self.votes.len() + self.approved.len()) + 256 * (votes + grantees) + 64 * short + rows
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
        // The layout, then a list of the genesis hash and fourteen empty fields.
        let fields = alloy_primitives::hex!("c0c0c08080c0c0c0c0c0c0c08080");
        Governance::decode(&[&[1, 0xef, 0xa0][..], &[0; 32], &fields].concat()).unwrap()
    }

    #[test]
    fn state_is_charged_for_proofs() {
        let mut state = empty_state();
        let proven = crate::records::Proven { unix_ms: 1, version: 1 };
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
