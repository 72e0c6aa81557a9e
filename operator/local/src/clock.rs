//! Detects a jump of the wall clock between two runs, by comparing it with the system's uptime, which cannot be set. A
//! wrong clock would give certificates wrong dates.

use std::fs;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::ProcessId;

/// The smallest change of the wall clock that counts as a jump. Smaller ones are corrections by a time service, and
/// harm no certificate.
const JUMP_MIN: SignedDuration = SignedDuration::from_hours(1);

/// How often the stored reading is replaced. It is the earliest time that is believed after a reboot.
const RENEWAL_INTERVAL: SignedDuration = SignedDuration::from_mins(10);

/// A simultaneous reading of the wall clock and the system's uptime, with the id of the current boot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClockSnapshot {
    now: Timestamp,
    boot: String,
    /// The seconds since the system booted, including time spent suspended (proc(5)).
    uptime_seconds: i64,
}

impl ClockSnapshot {
    /// Reads the uptime and the boot id, and pairs them with the wall-clock time `now`. Returns `None` if `/proc`
    /// cannot be read.
    pub(super) fn take(now: Timestamp) -> Option<Self> {
        let uptime = fs::read_to_string("/proc/uptime").ok()?;
        Some(Self {
            now,
            boot: ProcessId::of(std::process::id())?.boot,
            uptime_seconds: uptime.split('.').next()?.parse().ok()?,
        })
    }

    /// Returns whether `earlier` is recent enough to stand for this reading, so that it need not be replaced.
    pub(super) fn is_close_to(&self, earlier: &Self) -> bool {
        self.boot == earlier.boot && self.now.duration_since(earlier.now).abs() < RENEWAL_INTERVAL
    }

    /// Returns how far the wall clock has jumped since `earlier`, or `None` if by less than an hour. A negative value
    /// is a jump backwards, the only kind that is detectable across a reboot.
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
