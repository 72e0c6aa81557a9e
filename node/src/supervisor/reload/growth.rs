//! Measures how fast the data folder grows. The status and an alert use this rate to estimate when the disk will be
//! full.

use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::metrics::NodeMetrics;
use crate::os::disk::bytes_in;

const INTERVAL: Duration = Duration::from_secs(60);
/// The number of per-minute size samples that are kept. They cover a whole day, so that daily load cycles average out.
const SAMPLES_MAX: usize = 24 * 60;
/// The number of size samples up to which the growth rate is reported as 0. Over so short a time, the database's
/// write-ahead log would look like growth.
const SAMPLES_MIN: usize = 10;

/// Samples the size of the data folder to estimate its growth. It adds up the node's own files, because free space also
/// depends on other users of the disk.
#[derive(Debug, Default)]
pub(super) struct GrowthWatcher {
    samples: VecDeque<(Instant, u64)>,
}

impl GrowthWatcher {
    pub(super) fn poll(&mut self, folder: &Path, metrics: &NodeMetrics) {
        // The node's status needs the free space even if nobody requests the metrics.
        metrics.measure_disk(folder);
        if self.samples.back().is_none_or(|(at, _)| at.elapsed() >= INTERVAL) {
            self.add(Instant::now(), bytes_in(folder));
            metrics.data_growth(self.rate());
        }
    }

    fn add(&mut self, at: Instant, bytes: u64) {
        if self.samples.len() == SAMPLES_MAX {
            self.samples.pop_front();
        }
        self.samples.push_back((at, bytes));
    }

    /// Returns the growth rate in bytes per second, or 0 if there are too few samples.
    fn rate(&self) -> f64 {
        if self.samples.len() <= SAMPLES_MIN {
            return 0.0;
        }
        let (first, _) = &self.samples[0];
        let point = |(at, bytes): &(Instant, u64)| (at.duration_since(*first).as_secs_f64(), *bytes as f64);
        slope(&self.samples.iter().map(point).collect::<Vec<_>>())
    }
}

/// Returns the slope of the least-squares line through `points`. Pruning and compaction make the folder's size a
/// sawtooth, so the first and last samples alone would mislead.
fn slope(points: &[(f64, f64)]) -> f64 {
    let mean = |of: fn(&(f64, f64)) -> f64| points.iter().map(of).sum::<f64>() / points.len() as f64;
    let x = mean(|point| point.0);
    let y = mean(|point| point.1);
    let spread: f64 = points.iter().map(|point| (point.0 - x).powi(2)).sum();
    points.iter().map(|point| (point.0 - x) * (point.1 - y)).sum::<f64>() / spread
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(minutes: u64, bytes_at: impl Fn(u64) -> u64) -> f64 {
        let mut watcher = GrowthWatcher::default();
        let start = Instant::now();
        for minute in 0..=minutes {
            watcher.add(start + Duration::from_secs(60 * minute), bytes_at(minute));
        }
        watcher.rate().round()
    }

    #[test]
    fn rate_is_that_of_the_last_day_once_ten_minutes_have_passed() {
        assert_eq!([9, 10].map(|minutes| rate(minutes, |it| 6_000 * it)), [0.0, 100.0]);
        assert_eq!(rate(3_000, |minute| 6_000 * minute.min(1_000)), 0.0);
    }

    #[test]
    fn folder_that_is_pruned_every_hour_hardly_grows() {
        assert!(rate(24 * 60 - 1, |minute| 6_000 * (minute % 60)) < 1.0);
    }

    #[test]
    fn files_of_all_groups_count() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("group1")).unwrap();
        std::fs::write(folder.path().join("group1/a"), [0; 5]).unwrap();
        std::fs::write(folder.path().join("b"), [0; 2]).unwrap();
        assert_eq!([folder.path(), "/absent".as_ref()].map(bytes_in), [7, 0]);
    }
}
