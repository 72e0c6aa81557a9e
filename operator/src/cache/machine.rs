//! The cached state of a machine (a Kubernetes node): whether it accepts new pods, and whether it is about to be
//! drained.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use althing_planner::quantity;
use k8s_openapi::api::core::v1::{Node, ResourceRequirements, Taint, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

/// The taints that announce a drain. Kubernetes, the Cluster Autoscaler and Karpenter put them on a machine before its
/// pods are evicted.
const DRAIN_TAINTS: [&str; 4] = [
    "node.kubernetes.io/unschedulable",
    "ToBeDeletedByClusterAutoscaler",
    "karpenter.sh/disrupted",
    "karpenter.sh/disruption",
];

/// The properties of a machine (a Kubernetes node) that can keep pods from being scheduled on it. The default value
/// restricts nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedMachine {
    /// Whether the machine is cordoned or about to be drained.
    pub is_drained: bool,
    /// Whether Karpenter wants to replace the machine. This comes from the `Drifted` condition of its NodeClaim.
    pub is_drifted: bool,
    /// The machine's taints that prevent scheduling, which excludes `PreferNoSchedule` taints.
    pub taints: Vec<Taint>,
    /// The total resources that the machine offers to pods, by resource name.
    pub allocatable: BTreeMap<String, Quantity>,
}

impl ObservedMachine {
    /// Extracts the cached fields from a Kubernetes Node object.
    pub fn of(machine: &Node) -> Self {
        let spec = machine.spec.as_ref();
        let is_cordoned = spec.is_some_and(|spec| spec.unschedulable.unwrap_or_default());
        let taints = spec.and_then(|spec| spec.taints.as_ref()).into_iter().flatten();
        let taints: Vec<Taint> = taints
            .filter(|taint| taint.effect != "PreferNoSchedule")
            .cloned()
            .collect();
        Self {
            is_drained: is_cordoned || taints.iter().any(|taint| DRAIN_TAINTS.contains(&taint.key.as_str())),
            is_drifted: false,
            taints,
            allocatable: machine
                .status
                .as_ref()
                .and_then(|status| status.allocatable.clone())
                .unwrap_or_default(),
        }
    }

    /// Finds a resource of which `wanted` requests more than the whole machine has. Returns its name and the machine's
    /// allocatable amount. An omitted request defaults to the limit.
    pub fn shortage(&self, wanted: &ResourceRequirements) -> Option<(&str, &str)> {
        self.allocatable.iter().find_map(|(resource, size)| {
            let request = wanted
                .requests
                .iter()
                .chain(&wanted.limits)
                .find_map(|all| all.get(resource))?;
            (quantity::compare(&request.0, &size.0)? == Ordering::Greater)
                .then_some((resource.as_str(), size.0.as_str()))
        })
    }

    /// Returns the first taint of the machine that none of `tolerations` matches.
    pub fn untolerated_taint(&self, tolerations: &[Toleration]) -> Option<&Taint> {
        let is_tolerated = |taint: &Taint| tolerations.iter().any(|it| tolerates(it, taint));
        self.taints.iter().find(|taint| !is_tolerated(taint))
    }
}

/// Returns whether a toleration matches a taint. As in the scheduler, an empty key or effect matches every key or
/// effect.
fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    let any_or = |wanted: &Option<String>, found: &str| {
        let wanted = wanted.as_deref().unwrap_or_default();
        wanted.is_empty() || wanted == found
    };
    let is_any_value = toleration.operator.as_deref() == Some("Exists");
    let value = taint.value.as_deref().unwrap_or_default();
    any_or(&toleration.effect, &taint.effect)
        && any_or(&toleration.key, &taint.key)
        && (is_any_value || toleration.value.as_deref().unwrap_or_default() == value)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn machine(taint: &serde_json::Value) -> ObservedMachine {
        let machine = json!({"metadata": {"name": "m"}, "spec": {"taints": [taint]}});
        ObservedMachine::of(&serde_json::from_value(machine).unwrap())
    }

    #[test]
    fn a_taint_closes_a_machine_to_pods_that_do_not_tolerate_it() {
        let closed = machine(&json!({"key": "maintenance", "value": "1", "effect": "NoSchedule"}));
        let tolerations = |it: serde_json::Value| vec![serde_json::from_value(it).unwrap()];
        assert!(!closed.is_drained && closed.untolerated_taint(&[]).is_some());
        for (toleration, is_open) in [
            (json!({"operator": "Exists"}), true),
            (json!({"key": "maintenance", "value": "1"}), true),
            (json!({"key": "maintenance", "value": "2"}), false),
            (
                json!({"key": "maintenance", "operator": "Exists", "effect": "NoExecute"}),
                false,
            ),
        ] {
            let found = closed.untolerated_taint(&tolerations(toleration.clone()));
            assert_eq!(found.is_none(), is_open, "{toleration}");
        }
        let preferred = machine(&json!({"key": "a", "effect": "PreferNoSchedule"}));
        assert_eq!(preferred, ObservedMachine::default());
        for key in ["karpenter.sh/disrupted", "ToBeDeletedByClusterAutoscaler"] {
            assert!(
                machine(&json!({"key": key, "effect": "NoSchedule"})).is_drained,
                "{key}"
            );
        }
    }
}
