//! Protects certificates from a wrong system clock. After the clock has jumped, certificates are renewed for the new time
//! only once `up` is given `--accept-clock`.

use althing_local_edge::LocalEdge;
use althing_planner::edge::plan_once;
use althing_planner::manifest::Manifests;
use anyhow::bail;
use jiff::Timestamp;

/// Fails if the system clock has jumped and the new time would cause certificates to be renewed, unless `is_accepted`.
/// Otherwise records the current time as trusted.
pub(super) fn check(edge: &mut LocalEdge, manifests: &Manifests, is_accepted: bool) -> anyhow::Result<()> {
    if !is_accepted && let (_, Some(jump)) = trusted_time(edge, manifests)? {
        bail!("{jump}. Nothing was changed. Set the clock; if it is right, run this again with --accept-clock");
    }
    Ok(edge.trust_clock(Timestamp::now())?)
}

/// Returns the time for which to plan. That is the present, unless the clock has jumped and the new time would cause
/// certificates to be renewed. It is then the time that the clock would show without the jump, with a description of the jump.
pub(crate) fn trusted_time(edge: &mut LocalEdge, manifests: &Manifests) -> anyhow::Result<(Timestamp, Option<String>)> {
    let now = Timestamp::now();
    if let Some(jump) = edge.clock_jump(now)? {
        for namespace in manifests.namespaces.values() {
            if plan_once(edge, manifests, namespace, now)?.renews_by_date() {
                let description = format!(
                    "the clock has jumped {} hours {}, to {}; with this time, certificates would be reissued",
                    jump.as_hours().abs(),
                    if jump.is_negative() { "back" } else { "ahead" },
                    now.strftime("%F"),
                );
                return Ok((now.checked_sub(jump)?, Some(description)));
            }
        }
    }
    // A full disk must not keep the supervisor from restarting nodes.
    let _ = edge.trust_clock(now);
    Ok((now, None))
}
