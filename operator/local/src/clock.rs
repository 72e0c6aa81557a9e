//! Notices that the calendar has jumped since the last run, by the time since the boot, which cannot be set.

use std::fs;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::ProcessId;

/// Less is a correction by a time service, and harms no certificate.
const JUMP_MIN: SignedDuration = SignedDuration::from_hours(1);

/// Both clocks at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClockSnapshot {
    now: Timestamp,
    boot: String,
    /// Suspended time included (proc(5)).
    uptime_seconds: i64,
}

impl ClockSnapshot {
    /// `None` if `/proc` cannot be read.
    pub(super) fn take(now: Timestamp) -> Option<Self> {
        let uptime = fs::read_to_string("/proc/uptime").ok()?;
        Some(Self {
            now,
            boot: ProcessId::of(std::process::id())?.boot,
            uptime_seconds: uptime.split('.').next()?.parse().ok()?,
        })
    }

    /// How far the calendar has jumped since `earlier`; negative is back. Across a boot only a jump back shows.
    pub(super) fn jump_since(&self, earlier: &Self) -> Option<SignedDuration> {
        let shown = self.now.duration_since(earlier.now);
        let jump = if self.boot == earlier.boot {
            shown.saturating_sub(SignedDuration::from_secs(
                self.uptime_seconds.saturating_sub(earlier.uptime_seconds),
            ))
        } else {
            shown.min(SignedDuration::ZERO)
        };
        (jump.abs() >= JUMP_MIN).then_some(jump)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jump_is_the_time_that_the_machine_has_not_lived_through() {
        let at = |hours: i64, boot: &str, uptime_hours: i64| ClockSnapshot {
            now: Timestamp::from_second(hours * 3600).unwrap(),
            boot: boot.to_owned(),
            uptime_seconds: uptime_hours * 3600,
        };
        let jump = |later: ClockSnapshot| later.jump_since(&at(100, "a", 1)).map(|it| it.as_hours());
        assert_eq!(jump(at(5100, "a", 5001)), None);
        assert_eq!(jump(at(5100, "a", 2)), Some(4999));
        assert_eq!(jump(at(5100, "b", 0)), None);
        assert_eq!(jump(at(50, "b", 0)), Some(-50));
    }
}
