//! The operator's startup settings.

use althing_operator::name::Namespace;
use jiff::SignedDuration;

/// The operator's startup settings that affect children.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The image of nodes whose manifest names none, when they are made.
    pub node_image: String,
    /// The images that nodes may run; all when empty.
    pub allowed_images: Vec<String>,
    /// The image of the agents of bridges.
    pub bridge_image: String,
    /// How long one node runs a new image before a second gets it.
    pub canary_period: SignedDuration,
    /// The DNS domain of the cluster, such as `cluster.local`.
    pub cluster_domain: String,
    /// The namespace in which the operator runs.
    pub operator_namespace: String,
    /// Whether the platform gives pods their user and group ids.
    pub assigned_ids: bool,
}

impl Settings {
    /// The DNS names of a Service, from the shortest to the fully qualified one.
    pub(crate) fn service_names(&self, service: &str, namespace: &Namespace) -> [String; 4] {
        [
            service.to_owned(),
            format!("{service}.{namespace}"),
            format!("{service}.{namespace}.svc"),
            format!("{service}.{namespace}.svc.{}", self.cluster_domain),
        ]
    }
}
