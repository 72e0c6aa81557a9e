//! Judges and describes a group's links to other groups (docs/guides/links.md).

use althing_crds::v1alpha1::{AgencyTolerance, Power};
use althing_governance::SolePower;
use althing_types::status::LinkStatus;
use jiff::Timestamp;

use crate::health::status::Reason;

/// How long sent messages may wait before that is a problem.
const BACKLOG_MS_MAX: u64 = 300_000;
/// How old the newest announcement may be. A relayer renews an idle link daily, and four times within a shorter trust period.
const AGE_MS_MAX: u64 = 2 * 86_400_000;

/// Returns the worst that one agency of a group can do to the peers of its links.
pub fn sole_power(tolerance: &AgencyTolerance) -> SolePower {
    let of_power = |power: &Power| match power {
        Power::BlockVote => SolePower::Nothing,
        Power::Stop => SolePower::Stop,
        Power::Fork => SolePower::Fork,
        Power::MakeBlocks | Power::DecideVote => SolePower::Forge,
    };
    let powers = tolerance.alone.iter().flat_map(|it| &it.powers);
    powers.map(of_power).max().unwrap_or(SolePower::Nothing)
}

/// Converts milliseconds since 1970 to a time in whole seconds.
pub fn moment(unix_ms: u64) -> Timestamp {
    Timestamp::from_second((unix_ms / 1_000).cast_signed()).unwrap_or(Timestamp::MAX)
}

/// Returns the problem that a link has at the time `now`, with its cause. A link that a vote has closed has none.
pub fn trouble(link: &LinkStatus, now: Timestamp) -> Option<(Reason, String)> {
    let now_ms = now.as_millisecond().max(0).unsigned_abs();
    let trust_ms = link.expires_ms.saturating_sub(link.announced_ms);
    let (reason, what) = if link.closed {
        return None;
    } else if let Some(why) = &link.frozen {
        let next = link.generation + 1;
        let advice = link
            .has_lost_messages
            .then(|| format!("; both committees must close it, and then open it with --generation {next}"));
        (
            Reason::LinkStopped,
            format!("is frozen, because {why}{}", advice.unwrap_or_default()),
        )
    } else if now_ms >= link.expires_ms {
        (
            Reason::LinkStopped,
            format!("has expired at {}", moment(link.expires_ms)),
        )
    } else if let Some(since_ms) = link
        .backlog_since_ms
        .filter(|it| now_ms.saturating_sub(*it) > BACKLOG_MS_MAX)
    {
        let count = link.unacknowledged;
        (
            Reason::LinkNotRelayed,
            format!(
                "has a backlog of {count}, which has not moved since {}",
                moment(since_ms)
            ),
        )
    } else if now_ms.saturating_sub(link.announced_ms) > AGE_MS_MAX.min(trust_ms / 2) {
        let [renewed, expires] = [link.announced_ms, link.expires_ms].map(moment);
        (
            Reason::LinkNotRelayed,
            format!("was last renewed at {renewed}, and expires at {expires}"),
        )
    } else {
        return None;
    };
    Some((reason, format!("the link to chain {} {what}", link.chain_id)))
}

/// Describes a link's backlog, age and expiry in one line.
pub fn describe(link: &LinkStatus) -> String {
    let state = match &link.frozen {
        _ if link.closed => "closed".to_owned(),
        Some(why) => format!("frozen, because {why}"),
        None => format!(
            "renewed at {}, expiry at {}",
            moment(link.announced_ms),
            moment(link.expires_ms)
        ),
    };
    format!(
        "link to chain {}, generation {}: {} sent and unacknowledged, {} received and unexecuted; {state}",
        link.chain_id, link.generation, link.unacknowledged, link.unexecuted
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    #[test]
    fn link_is_reported_before_it_expires() {
        let reason_after = |trust_hours: u64, hours: u64, backlog_since_ms| {
            let link = LinkStatus {
                expires_ms: trust_hours * HOUR_MS,
                backlog_since_ms,
                ..LinkStatus::default()
            };
            trouble(&link, moment(hours * HOUR_MS)).map(|it| it.0)
        };
        assert_eq!(reason_after(336, 48, None), None);
        assert_eq!(reason_after(336, 49, None), Some(Reason::LinkNotRelayed));
        assert_eq!(reason_after(24, 13, None), Some(Reason::LinkNotRelayed));
        assert_eq!(reason_after(24, 24, None), Some(Reason::LinkStopped));
        assert_eq!(reason_after(336, 1, Some(HOUR_MS)), None);
        assert_eq!(reason_after(336, 1, Some(0)), Some(Reason::LinkNotRelayed));
    }
}
