//! Estimates when a node's disk will be full, and decides when it needs more space.

use althing_types::status::DiskStatus;
use serde::Serialize;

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

/// An estimate of how long a node's free disk space will last at the current rate of growth.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DiskForecast {
    pub free_bytes: u64,
    pub bytes_per_day: u64,
    /// The number of whole days until the disk is full.
    pub days_left: u64,
}

impl DiskForecast {
    /// Computes the forecast for a disk. Returns `None` if the node has not measured any growth of its data.
    pub fn of(disk: DiskStatus) -> Option<Self> {
        Some(Self {
            free_bytes: disk.free_bytes,
            bytes_per_day: disk.growth_bytes_per_day,
            days_left: disk.free_bytes.checked_div(disk.growth_bytes_per_day)?,
        })
    }

    /// Returns whether the disk will be full in less than two weeks.
    pub const fn runs_out(&self) -> bool {
        self.days_left < DAYS_MIN
    }

    /// Formats the time until the disk is full, for example as "3 days" or "over 10 years".
    pub fn lasts(&self) -> String {
        match self.days_left {
            0 => "less than a day".to_owned(),
            1 => "1 day".to_owned(),
            3_654.. => "over 10 years".to_owned(),
            days => format!("{days} days"),
        }
    }
}

impl std::fmt::Display for DiskForecast {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let free = self.free_bytes >> 20;
        let daily = self.bytes_per_day.div_ceil(1 << 20);
        write!(f, "{} ({free} MiB free, {daily} MiB more a day)", self.lasts())
    }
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
