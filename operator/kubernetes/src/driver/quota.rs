//! The refusal of a ResourceQuota. A dry run is counted beside the pod that it would replace, so that pod's use is taken off again.

use std::collections::BTreeMap;

use althing_operator::quantity::nanos;
use k8s_openapi::api::core::v1::{Container, Pod};

/// Amounts by the quota's name of the resource, in thousand-millionths.
type Amounts<'a> = BTreeMap<&'a str, i128>;

/// The resources of which a pod asks for more than its quota has left.
#[derive(Debug)]
pub(super) struct Excess<'a> {
    requested: Amounts<'a>,
    used: Amounts<'a>,
    limited: Amounts<'a>,
}

impl<'a> Excess<'a> {
    /// Reads `… exceeded quota: NAME, requested: a=1,b=2, used: …, limited: …`; none for any other refusal.
    pub(super) fn parse(message: &'a str) -> Option<Self> {
        let (_, rest) = message.split_once("exceeded quota: ")?.1.split_once(", requested: ")?;
        let (requested, rest) = rest.split_once(", used: ")?;
        let (used, limited) = rest.split_once(", limited: ")?;
        Some(Self {
            requested: amounts(requested)?,
            used: amounts(used)?,
            limited: amounts(limited)?,
        })
    }

    /// Whether the request is within the quota once this pod is gone.
    pub(super) fn fits_without(&self, pod: &Pod) -> bool {
        self.requested.iter().all(|(resource, requested)| {
            let of = |amounts: &Amounts<'_>| amounts.get(resource).copied().unwrap_or_default();
            let others = of(&self.used).saturating_sub(usage(pod, resource));
            others.saturating_add(*requested) <= of(&self.limited)
        })
    }
}

fn amounts(list: &str) -> Option<Amounts<'_>> {
    let pairs = list.split(',').map(|pair| pair.split_once('='));
    pairs.map(|pair| Some((pair?.0, nanos(pair?.1)?))).collect()
}

/// The amount that a quota counts for a pod's containers, injected sidecars included.
fn usage(pod: &Pod, resource: &str) -> i128 {
    if matches!(resource, "pods" | "count/pods") {
        return nanos("1").unwrap_or_default();
    }
    let amount = |container: &Container| {
        let resources = container.resources.as_ref()?;
        let quantity = match resource.strip_prefix("limits.") {
            Some(name) => resources.limits.as_ref()?.get(name),
            None => resources
                .requests
                .as_ref()?
                .get(resource.trim_start_matches("requests.")),
        };
        nanos(&quantity?.0)
    };
    let containers = pod.spec.iter().flat_map(|spec| {
        let initial = spec.init_containers.iter().flatten();
        let sidecars = initial.filter(|container| container.restart_policy.as_deref() == Some("Always"));
        spec.containers.iter().chain(sidecars)
    });
    containers.filter_map(amount).fold(0, i128::saturating_add)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn successor_fits_when_its_predecessor_frees_enough() {
        let resources = json!({"limits": {"memory": "1Gi"}, "requests": {"cpu": "100m"}});
        let pod = json!({"spec": {"containers": [{"name": "node", "resources": resources}]}});
        let pod: Pod = serde_json::from_value(pod).unwrap();
        for (requested, used, limited, fits) in [
            (
                "limits.memory=1Gi,pods=1",
                "limits.memory=4Gi,pods=4",
                "limits.memory=4Gi,pods=4",
                true,
            ),
            ("limits.memory=1025Mi", "limits.memory=4Gi", "limits.memory=4Gi", false),
            ("cpu=150m", "cpu=400m", "cpu=450m", true),
            ("requests.cpu=151m", "requests.cpu=400m", "requests.cpu=450m", false),
            ("pods=1", "pods=4", "pods=3", false),
        ] {
            let message = format!(
                "pods \"a\" is forbidden: exceeded quota: q, requested: {requested}, used: {used}, limited: {limited}"
            );
            assert_eq!(Excess::parse(&message).unwrap().fits_without(&pod), fits, "{message}");
        }
        assert!(Excess::parse("failed quota: q: must specify limits.cpu").is_none());
    }
}
