//! Simplifies the bytes of a case that fails.

/// The maximum number of candidates that are tried, which bounds the time to about a minute.
const ATTEMPTS_MAX: usize = 3_000;

/// Returns bytes that are shorter or have more zeros than `bytes`, and for which `still_fails` holds too.
///
/// Zeros and missing bytes select the simplest alternatives, so the result is a case with fewer and shorter programs.
pub fn shrink(mut bytes: Vec<u8>, mut still_fails: impl FnMut(&[u8]) -> bool) -> Vec<u8> {
    let mut attempts = 0..ATTEMPTS_MAX;
    let mut span = bytes.len().next_power_of_two();
    while span > 0 {
        let mut start = 0;
        while start < bytes.len() {
            let range = start..bytes.len().min(start + span);
            let mut without = bytes.clone();
            without.drain(range.clone());
            let mut cleared = bytes.clone();
            cleared[range].fill(0);
            let mut is_better = |candidate: &[u8]| attempts.next().is_some() && still_fails(candidate);
            if is_better(&without) {
                bytes = without;
                continue;
            }
            if cleared != bytes && is_better(&cleared) {
                bytes = cleared;
            }
            start += span;
        }
        span /= 2;
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_bytes_that_cause_the_failure_remain() {
        let fails = |bytes: &[u8]| bytes.get(2) == Some(&3) && bytes.contains(&70);
        assert_eq!(shrink((1..=100).collect(), fails), [0, 0, 3, 70]);
    }
}
