//! Records a node's startup settings in an annotation on its pod. The operator reads them back to decide whether the
//! node needs a restart.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::KeyProvider;
use althing_planner::name::{AgencyName, Namespace, NodeName};
use althing_planner::plan::{Container, Ports, Process, ProcessGroup};
use althing_types::{B256, NodeId};
use serde::{Deserialize, Serialize};

/// The startup settings of a node, as recorded in an annotation on its pod.
///
/// This is a [`Process`] without its groups. A running node loads those from its files, so they must not change the pod
/// template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodProcess {
    pub namespace: Namespace,
    /// The name of the Node manifest.
    pub node: NodeName,
    pub agency: AgencyName,
    /// The node's public key, which identifies it to its peers.
    pub node_id: NodeId,
    /// The ports on which the node listens.
    pub ports: Ports,
    /// The container settings, such as image and resources, that were requested for the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<Container>,
    /// A digest of the configuration that the node reads only at startup. A change requires a restart.
    pub restart_digest: B256,
    /// The folder and name of each user's Secret that the pod mounts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub secrets: BTreeSet<(String, String)>,
    /// The providers in `spec.encryption`: the current one, and then the previous one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key_providers: Vec<KeyProvider>,
    /// The server and the target of the node's ledger backups, if it takes any. `restart_digest` covers them too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_place: Option<[String; 2]>,
}

impl PodProcess {
    /// Returns the settings to record on a pod that runs `process`.
    pub fn of(process: &Process) -> Self {
        Self {
            namespace: process.namespace.clone(),
            node: process.node.clone(),
            agency: process.agency.clone(),
            node_id: process.node_id,
            ports: process.ports,
            container: process.container.clone(),
            restart_digest: process.restart_digest,
            secrets: process.secrets.clone(),
            key_providers: process.key_providers.clone(),
            backup_place: process.backup_place.clone(),
        }
    }

    /// Parses the value of a pod's `althing.dev/process` annotation.
    ///
    /// # Errors
    ///
    /// Fails if the text is not the JSON form of these settings.
    pub fn read(annotation: &str) -> Result<Self, serde_json::Error> {
        serde_json::from_str(annotation)
    }

    /// Serialises the settings as JSON for the pod's annotation. Equal settings give the same text.
    pub fn to_annotation(&self) -> String {
        // Serialisation cannot fail, because every field consists of strings and numbers.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Converts the recorded settings back to a `Process`, adding the groups that the node currently runs.
    pub fn with_groups(self, groups: Vec<ProcessGroup>) -> Process {
        Process {
            namespace: self.namespace,
            node: self.node,
            agency: self.agency,
            node_id: self.node_id,
            ports: self.ports,
            groups,
            container: self.container,
            restart_digest: self.restart_digest,
            secrets: self.secrets,
            key_providers: self.key_providers,
            backup_place: self.backup_place,
        }
    }
}
