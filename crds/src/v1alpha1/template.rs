//! Metadata and scheduling settings of the Kubernetes objects that the operator creates.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Metadata and scheduling settings of created objects. An Agency inherits its Consortium's template, and a Node its
/// Agency's. Maps of strings are merged, and other fields are replaced.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Template {
    /// Labels of every created object, including pods.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub labels: BTreeMap<String, String>,
    /// Annotations of every created object, each at most 1,024 bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
    /// The node selector of the pods: labels that a Kubernetes node must have to run them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub node_selector: BTreeMap<String, String>,
    /// The tolerations of the pods, as in a pod spec.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub tolerations: Option<Vec<Toleration>>,
    /// The affinity of the pods, as in a pod spec. `nodeAffinity` applies to all pods, and `podAffinity` and
    /// `podAntiAffinity` to those of nodes. It is added to the rules that keep sealers apart, and replaces none of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "super::schemas::kubernetes_object")]
    pub affinity: Option<Value>,
    /// The topology spread constraints of the nodes' pods, as in a pod spec.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "super::schemas::kubernetes_objects")]
    pub topology_spread_constraints: Option<Vec<Value>>,
    /// The PriorityClass of pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
    )]
    pub priority_class_name: Option<String>,
    /// Secrets with credentials for the registry of the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 8))]
    pub image_pull_secrets: Option<Vec<PullSecret>>,
    /// Environment variables of the nodes' containers. The allowed names are `TOKIO_WORKER_THREADS`,
    /// `RAYON_NUM_THREADS`, `MIMALLOC_PURGE_DELAY` and `RUST_BACKTRACE`, and each value is a whole number.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub env: BTreeMap<String, String>,
    /// Environment variables of the nodes' containers whose values are in Secrets, as `VARIABLE: secret-name`. The value is
    /// the Secret's entry with the variable's name. That name must be in capitals, must not be one of those for `env`, and
    /// must not begin with `ALTHING_` or `LD_`. The Secret needs the label `althing.dev/secret-of`: `consortium.NAME` in a
    /// Consortium's template, and otherwise `agency.NAME` or `node.NAME`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub secret_env: BTreeMap<String, String>,
    /// The anti-affinity between the pods of a group's sealers. Defaults to `Preferred`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sealers_apart: Option<Apart>,
    /// Restricts outgoing traffic with a NetworkPolicy. If set, even to `{}`, pods may reach only DNS, their peers,
    /// their external databases, S3, Vault and the destinations in `allow`. A change restarts no node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub egress: Option<Egress>,
}

/// The anti-affinity between the pods of a group's sealers (validators). `Preferred`, the default, spreads them over
/// Kubernetes nodes and zones where possible. `Machines` requires different Kubernetes nodes, and `Zones` different
/// zones; a pod that cannot be scheduled that way stays pending.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Apart {
    /// Sealers run on different machines and in different zones where the scheduler has a choice.
    Preferred,
    /// Sealers must run on different machines.
    Machines,
    /// Sealers must run in different zones.
    Zones,
}

/// The connections that pods may open.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Egress {
    /// The CIDR ranges of the peers and databases outside the cluster, such as `192.0.2.0/24`. If empty, pods may
    /// connect to their ports at any address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 4, max = 43)))]
    pub networks: Vec<String>,
    /// Additional destinations to which pods may connect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub allow: Vec<EgressRule>,
}

/// A destination to which pods may connect. At least one field is required.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct EgressRule {
    /// The destination's CIDR range, such as `192.0.2.0/24` or `2001:db8::/32`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 4, max = 43))]
    pub network: Option<String>,
    /// A namespace, all of whose pods may be reached. If neither this field nor `network` is set, `port` is allowed at
    /// any address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: Option<String>,
    /// The destination's TCP port. Behind a Service, this is the port of the pods (`targetPort`).
    /// If unset, all ports and protocols are allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: Option<i32>,
}

/// A pod toleration, with limits on its values.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Toleration {
    /// The key of the taint. If unset, every key matches and `operator` must be `Exists`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 317))]
    pub key: Option<String>,
    /// How the taint is matched: `Equal` (the default) compares its value, and `Exists` matches any value and requires
    /// `value` to be unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 6), regex(pattern = "^(Equal|Exists)$"))]
    pub operator: Option<String>,
    /// The value of the taint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub value: Option<String>,
    /// The taint effect to tolerate: `NoSchedule`, `PreferNoSchedule` or `NoExecute`. If unset, every effect matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16), regex(pattern = "^(NoSchedule|PreferNoSchedule|NoExecute)$"))]
    pub effect: Option<String>,
    /// With `NoExecute`: seconds until the pod is evicted. If unset, it is never evicted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 31_536_000))]
    pub toleration_seconds: Option<i64>,
}

/// A reference to a Secret of this namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct PullSecret {
    /// The name of the Secret.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
    )]
    pub name: String,
}
