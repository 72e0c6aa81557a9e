//! Describes how the fields of Kubernetes objects are compared: which lists are matched by key, which maps allow no
//! extra entries, and which strings are quantities.
//!
//! The rules follow the OpenAPI definitions (`x-kubernetes-list-map-keys`, `x-kubernetes-map-type`) and the API
//! server's defaults.

use crate::child::ChildKind;

/// Returns the fields that identify an element of the list at `path`, or `None` if the list is compared by position.
pub(super) fn list_keys(kind: ChildKind, path: &str) -> Option<&'static [&'static str]> {
    let field = path.rsplit('.').next().unwrap_or(path);
    match (kind, field) {
        (_, "ownerReferences") => Some(&["uid"]),
        (ChildKind::Service, "ports") => Some(&["port", "protocol"]),
        (ChildKind::StatefulSet, "ports") => Some(&["containerPort", "protocol"]),
        (ChildKind::StatefulSet, "containers" | "initContainers" | "volumes" | "env" | "imagePullSecrets") => {
            Some(&["name"])
        }
        (ChildKind::StatefulSet, "volumeMounts") => Some(&["mountPath"]),
        (ChildKind::StatefulSet, "tolerations") => Some(&["key", "operator", "value", "effect", "tolerationSeconds"]),
        _ => None,
    }
}

/// The policy for live keys or elements that the desired object lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extras {
    /// Other clients may add entries.
    Tolerated,
    /// Extra entries are unwanted and get removed, except for the listed keys, which the API server or an administrator
    /// fills in.
    Drift(&'static [&'static str]),
}

/// The fields of a pod spec that are tolerated when the operator does not set them. The API server fills them in, or an
/// administrator uses them to choose machines and registries.
const POD: &[&str] = &[
    "dnsPolicy",
    "imagePullSecrets",
    "nodeSelector",
    "preemptionPolicy",
    "priorityClassName",
    "restartPolicy",
    "runtimeClassName",
    "schedulerName",
    "serviceAccount",
    "tolerations",
    "topologySpreadConstraints",
];
const SERVICE: &[&str] = &[
    "allocateLoadBalancerNodePorts",
    "clusterIP",
    "clusterIPs",
    "externalTrafficPolicy",
    "healthCheckNodePort",
    "internalTrafficPolicy",
    "ipFamilies",
    "ipFamilyPolicy",
    "loadBalancerClass",
    "loadBalancerIP",
    "trafficDistribution",
];
const CONTAINER: &[&str] = &["terminationMessagePath"];
const PROBE: &[&str] = &["initialDelaySeconds", "successThreshold"];
const TEMPLATE: &str = "spec.template.spec";

/// Returns whether the live map or list at `path` may have entries that the desired object lacks.
pub(super) fn extras(kind: ChildKind, path: &str) -> Extras {
    match kind {
        ChildKind::Secret | ChildKind::ConfigMap if path == "data" => Extras::Drift(&[]),
        ChildKind::Service if path == "spec" => Extras::Drift(SERVICE),
        ChildKind::Service if path == "spec.ports[]" => Extras::Drift(&["appProtocol", "nodePort"]),
        ChildKind::Service if path.starts_with("spec.") => Extras::Drift(&[]),
        ChildKind::RoleBinding if path.starts_with("subjects") => Extras::Drift(&[]),
        ChildKind::NetworkPolicy | ChildKind::PodDisruptionBudget if path.starts_with("spec") => Extras::Drift(&[]),
        ChildKind::StatefulSet if path == "spec.selector.matchLabels" || path == "spec.updateStrategy" => {
            Extras::Drift(&[])
        }
        ChildKind::StatefulSet if path.starts_with(TEMPLATE) => match path.strip_prefix(TEMPLATE) {
            // Policy engines add to these at every write.
            Some(".nodeSelector" | ".tolerations[]" | ".imagePullSecrets[]" | ".affinity") => Extras::Tolerated,
            _ => Extras::Drift(of_template(path)),
        },
        _ => Extras::Tolerated,
    }
}

fn of_template(path: &str) -> &'static [&'static str] {
    let below = path.strip_prefix(TEMPLATE).unwrap_or(path);
    match below {
        "" => POD,
        ".containers[]" => CONTAINER,
        ".containers[].startupProbe" | ".containers[].livenessProbe" | ".containers[].readinessProbe" => PROBE,
        _ if below.ends_with("Probe.httpGet") => &["scheme"],
        ".containers[].resources.limits" | ".containers[].resources.requests" => &["ephemeral-storage"],
        _ => &[],
    }
}

/// Returns whether the string at `path` is a Kubernetes quantity, such as `1Gi`, which is compared by value.
pub(super) fn is_quantity(path: &str) -> bool {
    path.contains("resources.limits.") || path.contains("resources.requests.") || path.ends_with("emptyDir.sizeLimit")
}

/// Returns whether `path` is one of the fields that identify an object, which are never compared.
pub(super) fn is_identity(path: &str) -> bool {
    matches!(path, "apiVersion" | "kind" | "metadata.name" | "metadata.namespace")
}
