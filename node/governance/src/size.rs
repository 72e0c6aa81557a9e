//! Size checks for a state from an untrusted node. They are not part of decoding, so that they can never halt a ledger.

use crate::{Governance, GovernanceLimits, Subject, Value};

impl Governance {
    /// Whether texts and lists are near the [`GovernanceLimits`]. Readers copy a text, and scan a list, once for each vote.
    pub fn is_plausible(&self) -> bool {
        let is_short = |text: &String| text.len() <= GovernanceLimits::REASON_BYTES;
        let counts = [
            (self.members.len(), GovernanceLimits::MEMBERS),
            (self.seats.len(), GovernanceLimits::SEATS),
            (self.approved.len(), GovernanceLimits::APPROVED),
        ];
        let voters = self.votes.values().map(|votes| (votes.len(), GovernanceLimits::SEATS));
        let mut votes = self.votes.values().flat_map(|votes| votes.values());
        // Twice, because a limit is checked at the vote, and changes that are approved already can exceed it.
        voters.chain(counts).all(|(count, limit)| count <= 2 * limit)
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

    /// Estimates its bytes in memory, which can be twenty times those of its encoding: each subject of a vote has its own map.
    pub fn memory_bytes(&self) -> usize {
        let votes: usize = self.votes.values().map(|votes| votes.len()).sum();
        let rows = self.members.len()
            + self.seats.len()
            + self.config.len()
            + self.counters.len()
            + self.ended.len()
            + self.lapsed.len();
        768 * (self.votes.len() + self.approved.len()) + 256 * votes + 128 * rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Setting;

    #[test]
    fn state_is_implausible_when_a_number_has_many_zeros() {
        // The layout, then a list of the genesis hash and fourteen empty fields.
        let fields = alloy_primitives::hex!("c0c0c08080c0c0c0c0c0c0c08080");
        let mut state = Governance::decode(&[&[2, 0xef, 0xa0][..], &[0; 32], &fields].concat()).unwrap();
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
