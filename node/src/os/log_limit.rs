//! Rate-limits the log lines that peers and clients can trigger, so that they cannot rotate older entries out of the
//! log.

use std::collections::HashMap;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use althing_rpc::audit;
use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The maximum number of lines that one log statement may write per `PERIOD`. It suffices for every peer to connect and
/// disconnect.
const LINES_MAX: usize = 120;
/// The number of subjects that have a limit of their own in the audit log at one time, and that limit. Without it,
/// anonymous requests could push out the refusals of a known client.
const SUBJECTS_MAX: usize = 64;
const SUBJECT_LINES_MAX: usize = 20;
const PERIOD: Duration = Duration::from_secs(60);

/// A `tracing` layer that rate-limits each warning and error statement, each info statement with a `peer` field, and the
/// refusals and uses of tokens in the audit log. Debug output and the rest of the audit log are not limited here.
#[derive(Debug, Default)]
pub(crate) struct LogLimit {
    /// The start of each statement's period, and its number of lines since then.
    statements: Mutex<HashMap<Identifier, (Instant, usize)>>,
    /// The same for each subject of the audit log's refusals.
    subjects: Mutex<HashMap<String, (Instant, usize)>>,
}

impl LogLimit {
    /// Counts a refusal against the limit of its verified subject. Returns `false` if it has no such subject, or that has
    /// no room. The line then counts against the limit of its statement.
    fn subject_has_room(&self, event: &Event<'_>, now: Instant) -> bool {
        let mut subject = None;
        event.record(&mut |field: &Field, value: &dyn Debug| {
            if field.name() == "subject" {
                subject = Some(format!("{value:?}"));
            }
        });
        let Some(subject) = subject else { return false };
        let mut subjects = self.subjects.lock();
        subjects.retain(|_, (since, _)| now.duration_since(*since) < PERIOD);
        if subjects.len() >= SUBJECTS_MAX && !subjects.contains_key(&subject) {
            return false;
        }
        let (_, lines) = subjects.entry(subject).or_insert((now, 0));
        *lines += 1;
        *lines <= SUBJECT_LINES_MAX
    }
}

impl<S: Subscriber> Layer<S> for LogLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let statement = event.metadata();
        let is_limited = match statement.target() {
            audit::COMPLETE => false,
            audit::LIMITED => true,
            _ if *statement.level() == Level::INFO => statement.fields().field("peer").is_some(),
            _ => *statement.level() <= Level::WARN,
        };
        let now = Instant::now();
        if !is_limited || (statement.target() == audit::LIMITED && self.subject_has_room(event, now)) {
            return true;
        }
        let mut statements = self.statements.lock();
        let (since, lines) = statements.entry(statement.callsite()).or_insert((now, 0));
        let mut left_out = 0;
        if now.duration_since(*since) >= PERIOD {
            *since = now;
            left_out = std::mem::take(lines).saturating_sub(LINES_MAX);
        }
        *lines += 1;
        let lines = *lines;
        drop(statements);
        if left_out > 0 {
            tracing::warn!(
                statement = statement.name(),
                left_out,
                "repeated log lines were suppressed"
            );
        }
        if lines == LINES_MAX + 1 {
            tracing::warn!(
                statement = statement.name(),
                "a log line repeats too often and is suppressed for the rest of the minute"
            );
        }
        lines <= LINES_MAX
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[test]
    fn statement_is_dropped_alone_when_a_peer_repeats_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let log = tracing_subscriber::fmt().with_writer(file.reopen().unwrap()).finish();
        tracing::subscriber::with_default(log.with(LogLimit::default()), || {
            for peer in 0..500 {
                tracing::warn!("refused");
                tracing::info!(peer, "connected");
                tracing::info!("committed");
                tracing::info!(target: audit::COMPLETE, peer, "administered");
                let subject = (peer == 499).then_some("insider");
                tracing::info!(target: audit::LIMITED, subject, "forged");
            }
            tracing::warn!("halted");
        });
        let text = std::fs::read_to_string(file).unwrap();
        let lines = ["refused", "connected", "committed", "administered", "forged", "halted"]
            .map(|word| text.matches(word).count());
        assert_eq!(lines, [LINES_MAX, LINES_MAX, 500, 500, LINES_MAX + 1, 1]);
        assert!(text.contains("insider"));
    }
}
