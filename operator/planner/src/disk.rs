//! Decides when a node's disk needs more space.

use althing_types::status::DiskStatus;

/// The number of remaining days below which a disk counts as running out of space. The alert `AlthingDiskRunsOut` uses
/// the same threshold.
pub const DAYS_MIN: u64 = 14;

/// Returns whether a disk needs more space: less than a fifth is free, or less than half and that runs out within
/// [`DAYS_MIN`] days.
pub const fn is_short(disk: DiskStatus) -> bool {
    // The forecast alone is not enough, because a node that catches up grows far faster than it will afterwards.
    let runs_out = disk.free_bytes < disk.size_bytes / 2 && disk.free_bytes / DAYS_MIN < disk.growth_bytes_per_day;
    runs_out || disk.free_bytes < disk.size_bytes / 5
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_is_short_when_nearly_full_or_half_full_and_running_out() {
        for (size_bytes, free_bytes, growth_bytes_per_day, expected) in [
            (100, 20, 0, false),
            (100, 19, 0, true),
            (100, 50, u64::MAX, false),
            (100, 49, u64::MAX, true),
            (100, 28, 2, false),
            (100, 27, 2, true),
            (0, 0, 0, false),
        ] {
            let disk = DiskStatus {
                size_bytes,
                free_bytes,
                growth_bytes_per_day,
            };
            assert_eq!(is_short(disk), expected, "{disk:?}");
        }
    }
}
