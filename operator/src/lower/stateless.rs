//! Builds the StatefulSet of a program that keeps no data and has no part in consensus: a bridge agent, a relayer, a signer or the shared web
//! console. Kubernetes replaces its pod as soon as the template changes.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::network::matching;
use super::{pod, scheduling, security};
use crate::child::ChildBuilder;
use crate::names;
use crate::settings::Settings;

/// The parts of a stateless program's pod that differ between programs.
pub(super) struct Stateless {
    /// The name of the pod's ServiceAccount, and of the StatefulSet's governing Service.
    pub name: String,
    /// The pod's labels besides those of its owner and its template. They must include `selector`.
    pub labels: BTreeMap<String, String>,
    pub selector: BTreeMap<String, String>,
    /// Whether the pod gets a token for the API server.
    pub has_api_token: bool,
    /// The container's name, image, arguments, ports, resources and probes.
    pub container: Value,
    /// The folder in which the container finds `files`.
    pub folder: &'static str,
    /// The sources of the pod's projected volume.
    pub files: Vec<Value>,
}

impl Stateless {
    /// Returns the spec of the StatefulSet, with the metadata and scheduling settings of `builder`.
    pub(super) fn stateful_set(self, builder: &ChildBuilder<'_>, settings: &Settings) -> Value {
        let template = &builder.template;
        let mut labels = template.labels.clone();
        labels.extend(names::labels(&builder.owner.object, builder.consortium.as_ref()));
        labels.extend(self.labels);
        let mut container = self.container;
        container["imagePullPolicy"] = json!("IfNotPresent");
        container["securityContext"] = json!(pod::restricted());
        container["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
        container["volumeMounts"] = json!([{"name": "config", "mountPath": self.folder, "readOnly": true}]);
        let mut pod = json!({
            "nodeSelector": Some(&template.node_selector).filter(|it| !it.is_empty()),
            "affinity": scheduling::machine_affinity(template),
            "tolerations": template.tolerations,
            "imagePullSecrets": template.image_pull_secrets,
            "priorityClassName": template.priority_class_name,
            "serviceAccountName": self.name,
            "automountServiceAccountToken": self.has_api_token,
            "enableServiceLinks": false,
            "terminationGracePeriodSeconds": 10,
            "securityContext": security::context(settings),
            "containers": [container],
            "volumes": [{"name": "config", "projected": {"defaultMode": security::file_mode(settings), "sources": self.files}}],
        });
        if let Value::Object(fields) = &mut pod {
            fields.retain(|_, value| !value.is_null());
        }
        json!({
            "serviceName": self.name,
            "replicas": 1,
            // `OrderedReady` would never replace a pod that does not start.
            "podManagementPolicy": "Parallel",
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}},
            "revisionHistoryLimit": 3,
            "selector": matching(self.selector),
            "template": {"metadata": {"labels": labels, "annotations": template.annotations}, "spec": pod},
        })
    }
}
