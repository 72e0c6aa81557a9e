//! Checks whether replacing a pod would exceed a ResourceQuota. A dry run cannot tell, because it counts the new pod in
//! addition to the one that it would replace.

use althing_planner::quantity::nanos;
use k8s_openapi::api::core::v1::{Container, Pod, ResourceQuota};

/// Extracts the quota's name from the API server's "exceeded quota" message. Returns `None` for any other message.
pub(super) fn named_in(refusal: &str) -> Option<&str> {
    Some(refusal.split_once("exceeded quota: ")?.1.split_once(',')?.0)
}

/// Describes the first quota that would be exceeded if the pod `next` replaced `running`, or returns `None`.
///
/// Quotas with scopes may not apply to the pod, so they are skipped, except for the one that the API server `named` in
/// its rejection.
pub(super) fn exceeded(quotas: &[ResourceQuota], named: &str, running: &Pod, next: &Pod) -> Option<String> {
    quotas.iter().find_map(|quota| {
        let name = quota.metadata.name.as_ref()?;
        let spec = quota.spec.as_ref()?;
        let status = quota.status.as_ref()?;
        if name != named && (spec.scopes.is_some() || spec.scope_selector.is_some()) {
            return None;
        }
        status.hard.iter().flatten().find_map(|(resource, hard)| {
            let used = &status.used.as_ref()?.get(resource)?.0;
            let hard = &hard.0;
            let after = nanos(used)?.saturating_add(growth(resource, running, next)?);
            (after > nanos(hard)?)
                .then(|| format!("exceeded quota: {name} allows {resource}={hard}, and {used} are in use"))
        })
    })
}

/// Returns the change in the use of a quota's `resource` when the pod `next` replaces `running`, in billionths of its
/// unit. Returns `None` if the pod does not use the resource.
///
/// Everything that admission adds (defaults, sidecars, overhead) is assumed to stay the same.
fn growth(resource: &str, running: &Pod, next: &Pod) -> Option<i128> {
    if matches!(resource, "pods" | "count/pods") {
        return Some(0);
    }
    let next = next.spec.as_ref()?.containers.first()?;
    let running = running
        .spec
        .as_ref()?
        .containers
        .iter()
        .find(|it| it.name == next.name)?;
    let before = amount(running, resource);
    Some(amount(next, resource).or(before)?.saturating_sub(before.unwrap_or(0)))
}

/// Returns how much a container uses of a quota's `resource`, such as `limits.cpu`, in billionths of its unit. An
/// omitted request defaults to the limit.
fn amount(container: &Container, resource: &str) -> Option<i128> {
    let resources = container.resources.as_ref()?;
    let (name, requests) = match resource.strip_prefix("limits.") {
        Some(name) => (name, None),
        None => (resource.trim_start_matches("requests."), resources.requests.as_ref()),
    };
    nanos(
        &requests
            .into_iter()
            .chain(&resources.limits)
            .find_map(|all| all.get(name))?
            .0,
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn quota_is_exceeded_only_when_the_successor_outgrows_it() {
        let [running, next] = ["1Gi", "2Gi"].map(|memory| {
            let resources = json!({"limits": {"memory": memory}, "requests": {"cpu": "100m"}});
            from_value::<Pod>(json!({"spec": {"containers": [{"name": "node", "resources": resources}]}})).unwrap()
        });
        for (resource, used, hard, is_exceeded) in [
            ("pods", "4", "4", false),
            ("pods", "4", "3", true),
            ("cpu", "400m", "400m", false),
            ("limits.memory", "4Gi", "5Gi", false),
            ("limits.memory", "4Gi", "5119Mi", true),
            ("requests.memory", "4Gi", "4Gi", true),
            ("secrets", "9", "1", false),
        ] {
            let status = json!({"used": {resource: used}, "hard": {resource: hard}});
            let quota = from_value(json!({"metadata": {"name": "q"}, "spec": {}, "status": status})).unwrap();
            assert_eq!(
                exceeded(&[quota], "another", &running, &next).is_some(),
                is_exceeded,
                "{status}"
            );
        }
    }
}
