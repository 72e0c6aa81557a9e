//! The processes that this run has started, and the back-off with which a supervisor starts them again.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

/// The longest delay between two starts of one process.
const DELAY_MAX: Duration = Duration::from_mins(5);
/// How long a process must have run for its next crash to count as the first.
pub(super) const STABLE_AFTER: Duration = Duration::from_mins(10);

/// The child processes of this run, which are kept so that those that exit can be reaped.
#[derive(Debug, Default)]
pub(super) struct Children {
    all: Vec<Child>,
    /// Whether repeated starts are delayed. A command starts a process at once, because a person has asked for that.
    pub backs_off: bool,
    /// For each working directory, the number of recent starts and the time of the last one.
    starts: BTreeMap<PathBuf, (u32, Instant)>,
}

impl Children {
    pub(super) fn push(&mut self, child: Child) {
        self.all.push(child);
    }

    /// Removes the processes that have exited from the process table.
    pub(super) fn reap(&mut self) {
        self.all.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
    }

    /// Returns whether the process of `folder` may be started at `now`.
    pub(super) fn may_start(&self, folder: &Path, now: Instant) -> bool {
        let last = self.starts.get(folder).filter(|_| self.backs_off);
        last.is_none_or(|(count, at)| now - *at >= DELAY_MAX.min(Duration::from_secs(1 << (*count).min(16))))
    }

    /// Records an attempt to start the process of `folder`.
    pub(super) fn note_start(&mut self, folder: &Path, now: Instant) {
        let recent = self.starts.get(folder).filter(|(_, at)| now - *at < STABLE_AFTER);
        let count = recent.map_or(0, |(count, _)| count.saturating_add(1));
        self.starts.insert(folder.to_owned(), (count, now));
    }

    /// Ends all delays, because a person may have removed their causes.
    pub(super) fn forget_starts(&mut self) {
        self.starts.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_doubles_up_to_five_minutes_and_ends_after_a_stable_run() {
        let mut children = Children {
            backs_off: true,
            ..Children::default()
        };
        let folder = Path::new("node-0");
        let began = Instant::now();
        let mut start_from = |first: u64| {
            let at = |second| began + Duration::from_secs(second);
            let second = (first..first + 400)
                .find(|it| children.may_start(folder, at(*it)))
                .unwrap();
            children.note_start(folder, at(second));
            second
        };
        let mut last = start_from(0);
        let delays = [(); 11].map(|()| {
            let before = last;
            last = start_from(before);
            last - before
        });
        assert_eq!(delays, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        let after_stable_run = start_from(last + 600);
        assert_eq!(start_from(after_stable_run), after_stable_run + 1);
    }
}
