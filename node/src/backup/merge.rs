//! The rule by which small incremental backups are merged, so that frequent backups do not add up to a long chain
//! (ADR 0095).
//!
//! A new increment repeats the blocks of the small increments at the end of the chain, and thereby *supersedes* them.
//! Each remaining small increment is more than twice as large as its successor. A chain thus consists of large
//! increments, and of a number of small ones that is logarithmic in [`LARGE_BYTES`]. Large increments are never
//! uploaded again, so merging costs nothing under a heavy load.

/// The size of its encoded blocks from which an increment is large. A smaller one is stored inside its index.
pub(super) const LARGE_BYTES: usize = 1 << 20;

/// Returns whether a new increment supersedes the backup that it would otherwise continue. `new_bytes` includes the
/// increments that it supersedes already. `inline_bytes` is the size of the blocks inside the other backup's index,
/// which is 0 for a full backup or a large increment.
pub(super) const fn supersedes(new_bytes: usize, inline_bytes: usize) -> bool {
    inline_bytes > 0 && inline_bytes <= 2 * new_bytes
}

#[cfg(test)]
mod tests {
    use althing_types::backup::BackupConfig;

    use super::*;

    /// The bound on small increments that docs/guides/backup.md states.
    const SMALL_MAX: usize = 12;
    /// Less than any block with its certificate.
    const BLOCK_BYTES_MIN: usize = 256;

    /// The increments of one series that a restore reads, by size, and the bytes that were uploaded for them.
    #[derive(Default)]
    struct Chain {
        large: Vec<usize>,
        small: Vec<usize>,
        uploaded: usize,
    }

    impl Chain {
        fn add(&mut self, mut bytes: usize) {
            while supersedes(bytes, self.small.last().copied().unwrap_or(0)) {
                bytes += self.small.pop().unwrap();
            }
            self.uploaded += bytes;
            if bytes < LARGE_BYTES {
                self.small.push(bytes);
            } else {
                assert!(self.small.is_empty(), "a small increment precedes a large one");
                self.large.push(bytes);
            }
        }
    }

    /// Simulates four weeks with the default schedule, in which `load` gives the new bytes of each interval. Returns
    /// the ratio of uploaded bytes to new bytes.
    fn simulate(load: impl Fn(usize) -> usize) -> usize {
        let config = BackupConfig::default();
        let intervals = (config.full_interval_seconds / config.interval_seconds) as usize;
        let mut ratio = 0;
        for week in 0..4 {
            let mut chain = Chain::default();
            let mut total = 0;
            for interval in 0..intervals {
                let bytes = load(week * intervals + interval).max(BLOCK_BYTES_MIN);
                total += bytes;
                chain.add(bytes);
                assert!(chain.small.len() <= SMALL_MAX, "{:?}", chain.small);
                assert!(chain.large.len() <= total / LARGE_BYTES);
            }
            let retained: usize = chain.large.iter().chain(&chain.small).sum();
            assert_eq!(retained, total);
            ratio = ratio.max(chain.uploaded / total);
        }
        ratio
    }

    #[test]
    fn chain_grows_with_the_data_and_not_with_the_number_of_backups() {
        let loads: [fn(usize) -> usize; 5] = [
            |_| 0,
            |_| 30_000,
            |interval| (interval * 7_919) % 200_000,
            // Sizes that shrink just fast enough to escape merging.
            |interval| (LARGE_BYTES >> (interval % 14)) - 1 - interval % 14,
            |interval| if interval % 2_880 < 960 { 5 << 20 } else { 700 },
        ];
        for (number, load) in loads.into_iter().enumerate() {
            let ratio = simulate(load);
            assert!(ratio <= SMALL_MAX, "load {number} is uploaded {ratio} times");
        }
    }

    #[test]
    fn heavy_load_is_uploaded_once() {
        assert_eq!(simulate(|_| LARGE_BYTES), 1);
    }
}
