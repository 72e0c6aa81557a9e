//! The error for a search over too many blocks, worded so that indexers retry with ranges that fit.
//!
//! | Client | Looks for | Then asks for |
//! | --- | --- | --- |
//! | FireFly's connector | "Response size is larger than", followed by "limit" | half as many blocks |
//! | Subsquid | "query returned more than", and "try with this block range" in any case | that range, and the rest |
//! | Ponder 0.16 | "Maximum allowed number of requested blocks is", or else "Try with this block range" | chunks of that number, or one block shorter than that range |
//!
//! Ponder keeps its chunk size for all later requests. It runs out of memory if that size is zero, and no wording makes
//! it divide a request for exactly two blocks.

use std::ops::RangeInclusive;

use crate::error::RpcError;

/// Creates the error for a search of the blocks `requested`, of which only those before `excess` stay within a limit.
/// `limit` is that limit with its unit.
pub(super) fn range_too_large(limit: &str, requested: RangeInclusive<u64>, excess: u64) -> RpcError {
    let (first, last) = requested.into_inner();
    let length = (last - first).saturating_add(1);
    let suggested = suggested_length(length, excess - first);
    let advice = match suggested {
        // Ponder ignores the lower-case words. It then stops, and names its option for the chunk size.
        1 if length == 2 => "Only the first block fits, so try",
        1 => "Maximum allowed number of requested blocks is 1 here. Try",
        _ => "Try",
    };
    let end = first + suggested - 1;
    RpcError::limit(format!(
        "Response size is larger than the limit of {limit}: the query returned more than one response can cover. \
         {advice} with this block range [{first:#x}, {end:#x}]"
    ))
}

/// Returns how many of the `requested` blocks to suggest, if the first `fitting` ones fit. It is the largest number
/// with which Ponder divides the request without making a chunk of two blocks.
fn suggested_length(requested: u64, fitting: u64) -> u64 {
    let avoids_pairs = |length: &u64| {
        let chunk = length - 1;
        chunk != 2 && requested % chunk != 2
    };
    (2..=fitting).rev().find(avoids_pairs).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: u64 = 6;

    /// Returns the message for a request of `length` blocks, of which `fitting` fit.
    fn message(length: u64, fitting: u64) -> String {
        range_too_large("9 bytes", FIRST..=FIRST + length - 1, FIRST + fitting).message
    }

    /// Returns the first and last block of the range that follows `words`.
    fn range_after(words: &str, message: &str) -> Option<(u64, u64)> {
        let (_, range) = message.split_once(&format!("{words} [0x"))?;
        let (first, last) = range.strip_suffix(']')?.split_once(", 0x")?;
        Some((
            u64::from_str_radix(first, 16).ok()?,
            u64::from_str_radix(last, 16).ok()?,
        ))
    }

    /// Returns the chunk size that Ponder reads from a message, or `None` if it gives up.
    fn chunk_of_ponder(message: &str) -> Option<u64> {
        if message.contains("Maximum allowed number of requested blocks is 1 ") {
            return Some(1);
        }
        range_after("Try with this block range", message).map(|(first, last)| last - first)
    }

    #[test]
    fn suggested_range_begins_the_request_and_fits() {
        for length in 2..70 {
            for fitting in 1..length {
                let message = message(length, fitting).to_lowercase();
                let (first, last) = range_after("try with this block range", &message).unwrap();
                assert_eq!(first, FIRST);
                assert!((FIRST..FIRST + fitting).contains(&last), "{message}");
                assert!(last + 10 > FIRST + fitting, "{message} is far below {fitting} blocks");
            }
        }
    }

    #[test]
    fn ponder_gets_chunks_that_are_neither_empty_nor_two_blocks_long() {
        for length in 3..70 {
            for fitting in 1..length {
                let chunk = chunk_of_ponder(&message(length, fitting)).unwrap();
                assert!((1..=fitting).contains(&chunk), "{chunk} for {fitting} of {length}");
                assert!(chunk != 2 && length % chunk != 2, "{chunk} for {fitting} of {length}");
            }
        }
    }

    #[test]
    fn ponder_reads_no_chunk_size_when_it_has_asked_for_two_blocks() {
        assert_eq!(chunk_of_ponder(&message(2, 1)), None);
    }
}
