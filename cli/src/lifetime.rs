//! Parses the option `--expires-in`, which tokens and invitations share.

use jiff::{SignedDuration, Span, SpanRelativeTo};

/// The longest lifetime, in days. It bounds how long an entry must stay in the list of revoked tokens.
const DAYS_MAX: i64 = 366;

/// Parses a lifetime such as `90m` or `30d`. The error says what is accepted.
pub(crate) fn parse(text: &str) -> Result<SignedDuration, String> {
    let span = text.parse::<Span>().ok();
    let lifetime = span.and_then(|it| it.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    let lifetime = lifetime.filter(|it| (1..=DAYS_MAX * 86_400).contains(&it.as_secs()));
    lifetime.ok_or_else(|| format!("accepted are 1s to {DAYS_MAX}d, in units of up to weeks"))
}
