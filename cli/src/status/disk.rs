//! Estimates from a node's metrics when its disk will be full.

use althing_planner::disk::DAYS_MIN;
use serde::Serialize;

use crate::metrics::{Sample, named};

const DAY_SECONDS: f64 = 86_400.0;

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
    /// Computes the disk forecast from a node's metrics. Returns `None` if the node has not measured any growth of its
    /// data.
    pub fn of(metrics: &[Sample]) -> Option<Self> {
        let value = |name| named(metrics, name).next().map(|sample| sample.value);
        let free_bytes = value("althing_data_free_bytes")? as u64;
        let bytes_per_day = (value("althing_data_growth_bytes_per_second")? * DAY_SECONDS) as u64;
        Some(Self {
            free_bytes,
            bytes_per_day,
            days_left: free_bytes.checked_div(bytes_per_day)?,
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
    use crate::metrics::sample;

    #[test]
    fn days_are_told_only_when_the_data_grow() {
        let told = |rate: &str| {
            let text = format!("althing_data_free_bytes 10737418240\nalthing_data_growth_bytes_per_second {rate}");
            let forecast = DiskForecast::of(&text.lines().filter_map(sample).collect::<Vec<_>>());
            forecast.map(|it| (it.to_string(), it.runs_out()))
        };
        let words = "2 days (10240 MiB free, 4120 MiB more a day)";
        assert_eq!(told("50000.0"), Some((words.to_owned(), true)));
        assert!(told("0.5").is_some_and(|(words, runs_out)| words.starts_with("over 10 years") && !runs_out));
        assert_eq!(["0.0", "-7.0", "NaN"].map(told), [None, None, None]);
    }
}
