//! The pod of a node: passes Pod Security `restricted`, and says nothing that changes while the node need not restart.

use std::collections::BTreeMap;
use std::iter;

use althing_crds::v1alpha1::{Apart, MemberRole};
use althing_key_files::PASSPHRASE;
use althing_operator::plan::Identity;
use althing_types::config::PORTS_VARIABLE;
use k8s_openapi::api::core::v1::{
    Affinity, Capabilities, ConfigMapProjection, Container, ContainerPort, EnvVar, HTTPGetAction, KeyToPath,
    NodeAffinity, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolumeClaimVolumeSource,
    PodAffinityTerm, PodAntiAffinity, PodSecurityContext, PodSpec, Probe, ProjectedVolumeSource, ResourceRequirements,
    SecretProjection, SecurityContext, Sysctl, Volume, VolumeMount, VolumeProjection, WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::node::{NodeContext, json};
use super::{given, security, store};
use crate::names::{self, MountedIdentity, label};

/// The names of a pod's ports.
pub(super) mod port {
    /// Node to node.
    pub(in crate::lower) const P2P: &str = "p2p";
    /// FISCO's channel protocol.
    pub(in crate::lower) const CHANNEL: &str = "channel";
    /// JSON-RPC.
    pub(in crate::lower) const RPC: &str = "rpc";
    /// Metrics and health.
    pub(in crate::lower) const METRICS: &str = "metrics";
}

/// The node's own files; `althing_operator::plan::Folders::in_container` knows them too.
const CONFIG_FOLDER: &str = "/etc/althing";
/// The volume.
const DATA_FOLDER: &str = "/var/lib/althing";
/// Time for the last block to be committed and the databases to be closed.
const GRACE_SECONDS: i64 = 60;

/// The labels of machines by which pods are spread.
const HOSTNAME: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";
/// Each group by which a pod is spread costs the scheduler a pass over all pods.
const SPREAD_GROUPS_MAX: usize = 16;

/// The name of the container that is the node; others may add more.
pub const CONTAINER: &str = "node";
const CONFIG_VOLUME: &str = "config";
/// The name of the volume with the node's ledgers.
pub const DATA_VOLUME: &str = "data";

pub(super) fn pod(node: &NodeContext<'_>, image: &str) -> PodSpec {
    let template = &node.builder.template;
    PodSpec {
        node_selector: Some(template.node_selector.clone()).filter(|labels| !labels.is_empty()),
        // The manifest's types are Kubernetes' own with bounds.
        tolerations: store::tolerations(node.store(), serde_json::from_value(json(&template.tolerations)).ok()),
        image_pull_secrets: serde_json::from_value(json(&template.image_pull_secrets)).ok(),
        priority_class_name: template.priority_class_name.clone(),
        service_account_name: Some(names::node(&node.process.node)),
        automount_service_account_token: Some(false),
        // A namespace with many Services would fill the environment with their addresses.
        enable_service_links: Some(false),
        termination_grace_period_seconds: Some(GRACE_SECONDS),
        security_context: Some(PodSecurityContext {
            sysctls: has_low_port(node).then(|| {
                vec![Sysctl {
                    name: "net.ipv4.ip_unprivileged_port_start".to_owned(),
                    value: "0".to_owned(),
                }]
            }),
            ..security::context(node.lowering.settings)
        }),
        affinity: node
            .builder
            .consortium
            .as_ref()
            .map(|consortium| anti_affinity(consortium.as_str(), &sealer_labels(node), template.sealers_apart)),
        containers: vec![container(node, image)],
        volumes: Some(volumes(node)),
        ..PodSpec::default()
    }
}

/// Whether a port of the node takes rights that its user does not have. Some runtimes refuse the setting that lifts that.
fn has_low_port(node: &NodeContext<'_>) -> bool {
    let ports = node.process.ports;
    [ports.p2p, ports.channel, ports.rpc, ports.metrics]
        .iter()
        .any(|port| *port < 1024)
}

/// Labels for the groups in which manifests make the node a sealer. They count when a pod is placed; a change of them restarts no pod,
/// so a running pod keeps those that it was made with.
pub(super) fn sealer_labels(node: &NodeContext<'_>) -> BTreeMap<String, String> {
    let name = node.process.node.as_str();
    let groups = node.lowering.manifests.groups.iter();
    let sealer_labels = groups.filter(|(_, group)| {
        let mut members = group.spec.agreed.iter().flat_map(|agreed| &agreed.members);
        match members.find(|member| member.node == name) {
            Some(member) => member.role == MemberRole::Sealer,
            None => group.spec.genesis.sealers.iter().any(|sealer| sealer == name),
        }
    });
    sealer_labels
        .take(SPREAD_GROUPS_MAX)
        .map(|(group, _)| (format!("{}{group}", label::SEALS), "true".to_owned()))
        .collect()
}

/// The label of a sealer that demands to stand apart. The scheduler also holds a new pod to the demands of those that run, so a demand
/// selects only pods that make the same one: else a pod whose demand was relaxed would wait for the restart of all others.
pub(super) fn apart_label(apart: Option<Apart>) -> Option<(String, String)> {
    let value = match apart? {
        Apart::Preferred => return None,
        Apart::Machines => "Machines",
        Apart::Zones => "Zones",
    };
    Some((label::APART.to_owned(), value.to_owned()))
}

/// Sealers of one group prefer different machines and, less, different zones: one machine lost should be one sealer lost. The other nodes
/// of the consortium matter where that leaves a choice. `apart` turns one of the preferences into a demand.
fn anti_affinity(consortium: &str, sealer_labels: &BTreeMap<String, String>, apart: Option<Apart>) -> Affinity {
    let term = |weight, topology: &str, more: &[(&String, &String)]| {
        let mut labels = BTreeMap::from([
            (label::NAME.to_owned(), label::ALTHING_NODE.to_owned()),
            (label::PART_OF.to_owned(), consortium.to_owned()),
        ]);
        labels.extend(more.iter().map(|&(label, value)| (label.clone(), value.clone())));
        WeightedPodAffinityTerm {
            weight,
            pod_affinity_term: PodAffinityTerm {
                topology_key: topology.to_owned(),
                label_selector: Some(LabelSelector {
                    match_labels: Some(labels),
                    match_expressions: None,
                }),
                ..PodAffinityTerm::default()
            },
        }
    };
    let groups = sealer_labels
        .iter()
        .flat_map(|group| [term(100, HOSTNAME, &[group]), term(50, ZONE, &[group])]);
    let terms = groups.chain([term(10, HOSTNAME, &[]), term(5, ZONE, &[])]);
    let demanded = match apart.filter(|_| !sealer_labels.is_empty()) {
        None | Some(Apart::Preferred) => None,
        Some(Apart::Machines) => Some(HOSTNAME),
        Some(Apart::Zones) => Some(ZONE),
    };
    let demands = |(topology, (key, value))| {
        let of_group = |group| term(0, topology, &[group, (&key, &value)]).pod_affinity_term;
        sealer_labels.iter().map(of_group).collect()
    };
    Affinity {
        pod_anti_affinity: Some(PodAntiAffinity {
            preferred_during_scheduling_ignored_during_execution: Some(terms.collect()),
            required_during_scheduling_ignored_during_execution: demanded.zip(apart_label(apart)).map(demands),
        }),
        node_affinity: (demanded == Some(ZONE)).then(in_a_zone),
        ..Affinity::default()
    }
}

/// The scheduler counts a machine without a zone as apart from all others, and would put every sealer on it.
fn in_a_zone() -> NodeAffinity {
    let has_zone = NodeSelectorRequirement {
        key: ZONE.to_owned(),
        operator: "Exists".to_owned(),
        values: None,
    };
    let term = NodeSelectorTerm {
        match_expressions: Some(vec![has_zone]),
        match_fields: None,
    };
    NodeAffinity {
        required_during_scheduling_ignored_during_execution: Some(NodeSelector {
            node_selector_terms: vec![term],
        }),
        ..NodeAffinity::default()
    }
}

fn container(node: &NodeContext<'_>, image: &str) -> Container {
    let ports = node.process.ports;
    let named = |name: &str, number: u16| ContainerPort {
        name: Some(name.to_owned()),
        container_port: i32::from(number),
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    };
    let mount = |volume: &str, folder: &str, read_only: Option<bool>| VolumeMount {
        name: volume.to_owned(),
        mount_path: folder.to_owned(),
        read_only,
        ..VolumeMount::default()
    };
    Container {
        name: CONTAINER.to_owned(),
        image: Some(image.to_owned()),
        image_pull_policy: Some("IfNotPresent".to_owned()),
        args: Some(vec!["-c".to_owned(), format!("{CONFIG_FOLDER}/config.ini")]),
        // The mounted config.ini is that of the next pod already; a container that is restarted in place keeps the ports of this one.
        env: Some(vec![EnvVar {
            name: PORTS_VARIABLE.to_owned(),
            value: Some(ports.to_string()),
            value_from: None,
        }]),
        ports: Some(vec![
            named(port::P2P, ports.p2p),
            named(port::CHANNEL, ports.channel),
            named(port::RPC, ports.rpc),
            named(port::METRICS, ports.metrics),
        ]),
        resources: Some(store::resources(
            node.store(),
            node.disk_size(),
            node.spec.resources.clone().unwrap_or_else(default_resources),
        )),
        // Opening a large ledger after a crash takes a while: five minutes until the node must answer.
        startup_probe: Some(probe("/livez", 1, 300)),
        // A node that is slow is not dead, and a restart costs its group a vote: a minute of silence.
        liveness_probe: Some(probe("/livez", 10, 6)),
        // Probe often, because the group's lease is held until the node is ready. Ten seconds of failures make it unready. One serving
        // group is enough, so that an outage in another group does not cut off this group's clients.
        readiness_probe: Some(probe("/readyz?group=any", 2, 5)),
        security_context: Some(restricted()),
        // A node that refuses to start logs the reason last, which puts it into the pod's status.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        volume_mounts: Some(vec![
            mount(CONFIG_VOLUME, CONFIG_FOLDER, Some(true)),
            mount(DATA_VOLUME, DATA_FOLDER, None),
        ]),
        ..Container::default()
    }
}

/// The part of Pod Security `restricted` that each container has to state.
pub(super) fn restricted() -> SecurityContext {
    SecurityContext {
        allow_privilege_escalation: Some(false),
        capabilities: Some(Capabilities {
            add: None,
            drop: Some(vec!["ALL".to_owned()]),
        }),
        read_only_root_filesystem: Some(true),
        ..SecurityContext::default()
    }
}

pub(super) fn probe(path: &str, period: i32, failures: i32) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String(port::METRICS.to_owned()),
            ..HTTPGetAction::default()
        }),
        period_seconds: Some(period),
        timeout_seconds: Some(5),
        failure_threshold: Some(failures),
        ..Probe::default()
    }
}

/// Resources for a node whose manifest sets none: enough for a small ledger, with a limit.
pub fn default_resources() -> ResourceRequirements {
    let quantities = |cpu: &str, memory: &str| {
        Some(BTreeMap::from([
            ("cpu".to_owned(), Quantity(cpu.to_owned())),
            ("memory".to_owned(), Quantity(memory.to_owned())),
        ]))
    };
    ResourceRequirements {
        requests: quantities("100m", "256Mi"),
        limits: quantities("2", "1Gi"),
        ..ResourceRequirements::default()
    }
}

/// How a certificate Secret's files are called in the folder; none where they are called as in the Secret, so that pods stay as they
/// are.
fn renamed(mounted: &MountedIdentity) -> Option<Vec<KeyToPath>> {
    let item = |(key, path): (&str, &str)| KeyToPath {
        key: key.to_owned(),
        path: path.to_owned(),
        ..KeyToPath::default()
    };
    let is_renamed = mounted.public().any(|(key, path)| key != path);
    is_renamed.then(|| mounted.public().map(item).collect())
}

/// The Secrets with a certificate and with its key; of the latter exactly the key, and the passphrase that a node's own key may have.
fn secrets(mounted: &MountedIdentity, mode: i32) -> Vec<VolumeProjection> {
    let secret = |secret: String, items: Option<Vec<KeyToPath>>, optional| VolumeProjection {
        secret: Some(SecretProjection {
            name: secret,
            items,
            optional,
        }),
        ..VolumeProjection::default()
    };
    let key = KeyToPath {
        key: names::KEY_FILE.to_owned(),
        path: mounted.key.to_owned(),
        mode: Some(mode),
        ..KeyToPath::default()
    };
    let passphrase = KeyToPath {
        key: PASSPHRASE.to_owned(),
        path: format!("{}.{PASSPHRASE}", mounted.key),
        mode: Some(mode),
        ..KeyToPath::default()
    };
    let certificate = names::certificate_secret(&mounted.identity).unwrap_or_default();
    let private = |item, optional| secret(names::key_secret(&mounted.identity), Some(vec![item]), optional);
    let mut all = vec![secret(certificate, renamed(mounted), None), private(key, None)];
    all.extend(matches!(mounted.identity, Identity::Node(_)).then(|| private(passphrase, Some(true))));
    all
}

/// One folder of everything the node reads, and its volume. The ConfigMap is taken whole, so that a file more is no other pod.
fn volumes(node: &NodeContext<'_>) -> Vec<Volume> {
    let name = &node.process.node;
    let mode = security::file_mode(node.lowering.settings);
    let public = VolumeProjection {
        config_map: Some(ConfigMapProjection {
            name: names::config(name),
            ..ConfigMapProjection::default()
        }),
        ..VolumeProjection::default()
    };
    let of_people = node.lowering.desired.secrets.get(name).into_iter().flatten();
    let sources = iter::once(public)
        .chain(node.mounted.iter().flat_map(|mounted| secrets(mounted, mode)))
        .chain(of_people.map(given::projection))
        .collect();
    let empty_dir = store::disposable_disk(node.store(), node.disk_size());
    vec![
        Volume {
            name: CONFIG_VOLUME.to_owned(),
            projected: Some(ProjectedVolumeSource {
                default_mode: Some(mode),
                sources: Some(sources),
                ..ProjectedVolumeSource::default()
            }),
            ..Volume::default()
        },
        Volume {
            name: DATA_VOLUME.to_owned(),
            persistent_volume_claim: empty_dir.is_none().then(|| PersistentVolumeClaimVolumeSource {
                claim_name: names::data(name),
                read_only: None,
            }),
            empty_dir,
            ..Volume::default()
        },
    ]
}
