//! Protects certificates from a wrong system clock. After the clock has jumped, `up` renews certificates only if
//! `--accept-clock` is given.

use althing_local_edge::LocalEdge;
use althing_planner::edge::plan_once;
use althing_planner::manifest::Manifests;
use anyhow::ensure;
use jiff::Timestamp;

/// Fails if the system clock has jumped since the last `up` and the new time would cause certificates to be renewed,
/// unless `is_accepted`. Otherwise records the current time as trusted.
pub(super) fn check(edge: &mut LocalEdge, manifests: &Manifests, is_accepted: bool) -> anyhow::Result<()> {
    let now = Timestamp::now();
    if !is_accepted && let Some(jump) = edge.clock_jump(now)? {
        for namespace in manifests.namespaces.values() {
            ensure!(
                !plan_once(edge, manifests, namespace, now)?.renews_by_date(),
                "the clock says {now:.0}, and has jumped {} hours {} since the last althing up; with this time, certificates of {} would \
                 be reissued. Nothing was changed. Set the clock; if it is right, run this again with --accept-clock",
                jump.as_hours().abs(),
                if jump.is_negative() { "back" } else { "ahead" },
                namespace.namespace
            );
        }
    }
    Ok(edge.trust_clock(now)?)
}
