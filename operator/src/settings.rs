//! The operator's startup settings.

use althing_planner::name::Namespace;
use jiff::SignedDuration;

/// The operator's startup settings that affect planning and the generated objects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The image for new nodes whose manifest names none.
    pub node_image: String,
    /// The patterns of the images that nodes may run. An empty list allows all images.
    pub allowed_images: Vec<String>,
    /// The container image of bridge agents.
    pub bridge_image: String,
    /// The container image of shared web consoles.
    pub console_image: String,
    /// How long one canary node runs a new image before a second node gets it.
    pub canary_period: SignedDuration,
    /// The DNS domain of the cluster, such as `cluster.local`.
    pub cluster_domain: String,
    /// The namespace in which the operator runs.
    pub operator_namespace: String,
    /// Whether the platform assigns the user and group IDs of pods, as OpenShift does.
    pub assigned_ids: bool,
}

impl Settings {
    /// Returns the DNS names of a Service, from the shortest to the fully qualified one.
    pub(crate) fn service_names(&self, service: &str, namespace: &Namespace) -> [String; 4] {
        [
            service.to_owned(),
            format!("{service}.{namespace}"),
            format!("{service}.{namespace}.svc"),
            format!("{service}.{namespace}.svc.{}", self.cluster_domain),
        ]
    }
}
