//! Bounds what users and endpoints can make the agent spend on gas (spec/bridge.md 4).

use super::outbox::Purpose;

const DAY_MS: u64 = 86_400_000;
/// The highest gas limit for a delivery or a pause, which need at most a third of it. A recipient whose code the token calls,
/// or endpoints with a false estimate, could otherwise choose what the agent pays.
const GAS_MAX: u64 = 1_000_000;
/// The highest gas limit for publishing signatures, of which one transaction has up to 200.
const PUBLICATION_GAS_MAX: u64 = 3_000_000;

/// Returns the highest gas limit that the agent accepts for a transaction with these `purposes`.
pub(super) fn gas_max(purposes: &[Purpose]) -> u64 {
    match purposes {
        [Purpose::Publish(_), ..] => PUBLICATION_GAS_MAX,
        _ => GAS_MAX,
    }
}

/// Counts the deliveries for which the agent pays on one chain. A day's number is available at first, and used ones come
/// back evenly over 24 hours.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Budget {
    /// The time at which the whole number is available again, in milliseconds.
    full_at_ms: u64,
}

impl Budget {
    /// Returns how many transactions the agent may pay for now, if it pays for `per_day`.
    pub(super) fn available(self, per_day: u32, now_ms: u64) -> usize {
        let free_ms = DAY_MS.saturating_sub(self.full_at_ms.saturating_sub(now_ms));
        (free_ms * u64::from(per_day) / DAY_MS) as usize
    }

    /// Counts one transaction.
    pub(super) fn spend(&mut self, per_day: u32, now_ms: u64) {
        self.full_at_ms = self.full_at_ms.max(now_ms) + DAY_MS / u64::from(per_day.max(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn budget_is_used_up_and_comes_back_evenly() {
        let mut budget = Budget::default();
        for left in (1..=24).rev() {
            assert_eq!(budget.available(24, 5), left);
            budget.spend(24, 5);
        }
        let after_hours = [0, 1, 12, 100].map(|hours| budget.available(24, 5 + hours * 3_600_000));
        assert_eq!(after_hours, [0, 1, 12, 24]);
        assert_eq!(Budget::default().available(0, 5), 0);
    }
}
