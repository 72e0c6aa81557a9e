//! Whether a machine takes new pods, and whether it is about to be emptied.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use althing_operator::quantity;
use k8s_openapi::api::core::v1::{Node, ResourceRequirements, Taint, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

/// The taints by which a machine is emptied: what Kubernetes itself, the Cluster Autoscaler and Karpenter put on it before they evict.
const DRAIN_TAINTS: [&str; 4] = [
    "node.kubernetes.io/unschedulable",
    "ToBeDeletedByClusterAutoscaler",
    "karpenter.sh/disrupted",
    "karpenter.sh/disruption",
];

/// The facts that keep new pods from a machine; none by default.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ObservedMachine {
    /// Whether it is cordoned or about to be drained.
    pub is_drained: bool,
    /// Whether Karpenter wants to replace it. Its NodeClaim says so, not the machine.
    pub is_drifted: bool,
    /// Its taints that keep pods away which do not tolerate them.
    pub taints: Vec<Taint>,
    /// The resources that it has for all its pods.
    pub allocatable: BTreeMap<String, Quantity>,
}

impl ObservedMachine {
    /// Read from the object.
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

    /// A resource of which a container requests more than the whole machine has, and that amount. A request that is left out is the limit.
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

    /// The first taint that a pod does not tolerate.
    pub fn untolerated_taint(&self, tolerations: &[Toleration]) -> Option<&Taint> {
        let is_tolerated = |taint: &Taint| tolerations.iter().any(|it| tolerates(it, taint));
        self.taints.iter().find(|taint| !is_tolerated(taint))
    }
}

/// As the scheduler compares them: no key is every key, no effect every effect.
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
