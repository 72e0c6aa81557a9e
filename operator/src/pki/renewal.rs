//! Decides when a certificate is renewed: a leaf after two thirds of its lifetime, and an authority after half. A
//! jitter is added so that a consortium's certificates are not all renewed at once. Renewal keeps the key.

use jiff::{SignedDuration, Timestamp};

use super::inspect::CertificateFacts;

/// The divisor that bounds the renewal jitter: at most 1/24 of the certificate's lifetime.
const JITTER_PART: i64 = 24;

/// Returns the time at which a certificate becomes due for renewal. `seed` determines the jitter, so the same seed
/// gives the same time.
pub fn moment(facts: &CertificateFacts, seed: u64) -> Timestamp {
    let life = facts
        .not_after
        .as_second()
        .saturating_sub(facts.not_before.as_second())
        .max(0);
    let wait = if facts.is_ca { life / 2 } else { life / 3 * 2 };
    let jitter = i64::try_from(seed % u64::try_from(life / JITTER_PART + 1).unwrap_or(1)).unwrap_or(0);
    let wait = SignedDuration::from_secs(wait.saturating_add(jitter));
    facts.not_before.checked_add(wait).unwrap_or(facts.not_after)
}

/// Returns the seed for a certificate's renewal jitter: the first 64 bits of its fingerprint, which are effectively
/// random.
pub fn seed(facts: &CertificateFacts) -> u64 {
    facts
        .fingerprint
        .get(..16)
        .and_then(|digits| u64::from_str_radix(digits, 16).ok())
        .unwrap_or(0)
}

/// Returns whether the certificate is due for renewal at `now`.
pub fn is_due(facts: &CertificateFacts, now: Timestamp) -> bool {
    now >= moment(facts, seed(facts))
}
