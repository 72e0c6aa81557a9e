//! Rate-limits the log lines that peers and clients can trigger, so that they cannot rotate older entries out of the
//! log.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use althing_rpc::audit;
use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The maximum number of lines that one log statement may write per `PERIOD`. It suffices for every peer to connect and
/// disconnect.
const LINES_MAX: usize = 120;
const PERIOD: Duration = Duration::from_secs(60);

/// A `tracing` layer that rate-limits each warning and error statement, each info statement with a `peer` field, and the
/// refusals in the audit log. Debug output and the audit log's administrative calls are not limited.
#[derive(Debug, Default)]
pub(crate) struct LogLimit(Mutex<HashMap<Identifier, (Instant, usize)>>);

impl<S: Subscriber> Layer<S> for LogLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let statement = event.metadata();
        let is_limited = match statement.target() {
            audit::CALLS => false,
            audit::REFUSALS => true,
            _ if *statement.level() == Level::INFO => statement.fields().field("peer").is_some(),
            _ => *statement.level() <= Level::WARN,
        };
        if !is_limited {
            return true;
        }
        let mut statements = self.0.lock();
        let now = Instant::now();
        let (since, lines) = statements.entry(statement.callsite()).or_insert((now, 0));
        if now.duration_since(*since) >= PERIOD {
            *since = now;
            *lines = 0;
        }
        *lines += 1;
        let lines = *lines;
        drop(statements);
        if lines == LINES_MAX + 1 {
            tracing::warn!(
                statement = statement.name(),
                "a line repeats too often and is left out for the rest of a minute"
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
                tracing::info!(target: audit::CALLS, peer, "administered");
                tracing::info!(target: audit::REFUSALS, "forged");
            }
            tracing::warn!("halted");
        });
        let text = std::fs::read_to_string(file).unwrap();
        let lines = ["refused", "connected", "committed", "administered", "forged", "halted"]
            .map(|word| text.matches(word).count());
        assert_eq!(lines, [LINES_MAX, LINES_MAX, 500, 500, LINES_MAX, 1]);
    }
}
