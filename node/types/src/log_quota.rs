//! Limits the number of log lines that each client can cause, and counts the lines that are left out.
//!
//! A limit for all clients together would let one of them use it up, and so hide the others. [`LogQuota`] has no clock: its
//! owner ends a period every [`PERIOD`], and logs the counts that it gets back.

use std::collections::BTreeMap;
use std::time::Duration;

/// The length of the period to which a quota applies.
pub const PERIOD: Duration = Duration::from_secs(60);

/// The decision about one log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The line is within the quota.
    Write,
    /// The line is the first of its count to be left out. Log that fact now, because a crash would lose the count.
    FirstDropped,
    /// The line is left out, like an earlier one.
    Dropped,
}

/// The number of lines that each client has caused in the current period. `C` identifies a client.
#[derive(Debug)]
pub struct LogQuota<C> {
    lines_max: u64,
    clients_max: usize,
    /// The lines of each client, including those that were left out.
    lines: BTreeMap<C, u64>,
    /// The lines of the clients that arrived after `lines` was full. All of them were left out.
    of_other_clients: u64,
}

impl<C: Ord + Clone> LogQuota<C> {
    /// Creates a quota of `lines_max` lines per period for each of the first `clients_max` clients in that period.
    pub const fn new(lines_max: u64, clients_max: usize) -> Self {
        Self {
            lines_max,
            clients_max,
            lines: BTreeMap::new(),
            of_other_clients: 0,
        }
    }

    /// Counts one line of `client`, and decides whether it is written.
    pub fn take(&mut self, client: &C) -> Verdict {
        if self.lines.len() < self.clients_max && !self.lines.contains_key(client) {
            self.lines.insert(client.clone(), 0);
        }
        let (lines, lines_max) = match self.lines.get_mut(client) {
            Some(lines) => (lines, self.lines_max),
            None => (&mut self.of_other_clients, 0),
        };
        *lines += 1;
        match lines.saturating_sub(lines_max) {
            0 => Verdict::Write,
            1 => Verdict::FirstDropped,
            _ => Verdict::Dropped,
        }
    }

    /// Starts a new period. Returns the clients that have lost lines in the old one, each with the number of those lines.
    /// `None` stands for all clients beyond `clients_max`.
    pub fn end_period(&mut self) -> Vec<(Option<C>, u64)> {
        let known = std::mem::take(&mut self.lines).into_iter();
        let known = known.map(|(client, lines)| (Some(client), lines.saturating_sub(self.lines_max)));
        let others = (None, std::mem::take(&mut self.of_other_clients));
        known.chain([others]).filter(|(_, dropped)| *dropped > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Verdict::{Dropped, FirstDropped, Write};
    use super::*;

    #[test]
    fn every_line_is_written_or_counted_for_its_client() {
        let mut quota = LogQuota::new(2, 2);
        let verdicts = ["loud", "loud", "loud", "loud", "quiet", "third", "fourth", "quiet"].map(|it| quota.take(&it));
        assert_eq!(
            verdicts,
            [Write, Write, FirstDropped, Dropped, Write, FirstDropped, Dropped, Write]
        );
        assert_eq!(quota.end_period(), [(Some("loud"), 2), (None, 2)]);
        assert_eq!(quota.take(&"third"), Write);
        assert_eq!(quota.end_period(), []);
    }
}
