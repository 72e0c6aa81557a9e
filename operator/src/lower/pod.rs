//! Builds the pod spec of a node. It meets the Pod Security Standard `restricted`. Settings that a running node can
//! reload are kept out of it, so that changing them needs no new pod.

use std::collections::BTreeMap;
use std::iter;

use althing_crds::v1alpha1::{Apart, MemberRole, Template};
use althing_key_files::PASSPHRASE;
use althing_planner::plan::Identity;
use althing_planner::quantity;
use althing_types::config::{DATA_BYTES_VARIABLE, MEMORY_BYTES_VARIABLE, PORTS_VARIABLE};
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
use super::{scheduling, security, store, user_secrets};
use crate::names::{self, MountedIdentity, label};
use crate::settings::Settings;

/// The names of a pod's ports.
pub(super) mod port {
    /// The name of the port for connections between nodes.
    pub(in crate::lower) const P2P: &str = "p2p";
    /// The name of the port for the channel protocol, which FISCO's SDKs use.
    pub(in crate::lower) const CHANNEL: &str = "channel";
    /// The name of the JSON-RPC port.
    pub(in crate::lower) const RPC: &str = "rpc";
    /// The name of the port for metrics and health probes.
    pub(in crate::lower) const METRICS: &str = "metrics";
}

/// The mount path of the node's configuration, certificates and keys. It must match
/// `althing_planner::plan::Folders::in_container`.
pub(crate) const CONFIG_FOLDER: &str = "/etc/althing";
/// The mount path of the node's data volume.
pub(crate) const DATA_FOLDER: &str = "/var/lib/althing";
/// The pod's termination grace period, in which the node commits its last block and closes its databases.
const GRACE_SECONDS: i64 = 60;

/// The topology key that spreads pods across machines.
pub(super) const HOSTNAME: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";
/// The maximum number of groups for which a pod gets anti-affinity rules. Each group costs the scheduler a pass over
/// all pods.
const SPREAD_GROUPS_MAX: usize = 16;

/// The name of the container that runs the node. The pod may also have injected sidecars.
pub const CONTAINER: &str = "node";
const CONFIG_VOLUME: &str = "config";
/// The name of the volume with the node's ledgers.
pub const DATA_VOLUME: &str = "data";

pub(super) fn pod(node: &NodeContext<'_>, image: &str) -> PodSpec {
    let base = base_pod(&node.builder.template, node.lowering.settings);
    let template = &node.builder.template;
    let account = node.account().map(|it| it.name);
    let consortium = node.builder.consortium.as_ref();
    let apart = consortium.map(|it| anti_affinity(it.as_str(), &sealer_labels(node), template.sealers_apart));
    PodSpec {
        tolerations: store::tolerations(node.store(), base.tolerations),
        service_account_name: Some(account.unwrap_or_else(|| names::node(&node.process.node))),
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
        affinity: scheduling::affinity(template, apart),
        topology_spread_constraints: serde_json::from_value(json(&template.topology_spread_constraints)).ok(),
        containers: vec![container(node, image)],
        volumes: Some(volumes(node)),
        ..base
    }
}

/// Returns the fields that the pods of nodes share with backup pods.
pub(crate) fn base_pod(template: &Template, settings: &Settings) -> PodSpec {
    PodSpec {
        node_selector: Some(template.node_selector.clone()).filter(|labels| !labels.is_empty()),
        affinity: scheduling::machine_affinity(template),
        // The manifest's types have the same JSON form as Kubernetes' own, and only add size limits.
        tolerations: serde_json::from_value(json(&template.tolerations)).ok(),
        image_pull_secrets: serde_json::from_value(json(&template.image_pull_secrets)).ok(),
        priority_class_name: template.priority_class_name.clone(),
        automount_service_account_token: Some(false),
        // A namespace with many Services would fill the environment with their addresses.
        enable_service_links: Some(false),
        security_context: Some(security::context(settings)),
        ..PodSpec::default()
    }
}

/// Returns whether the node listens on a privileged port (below 1024). The sysctl that allows this is set only then,
/// because some container runtimes reject it.
fn has_low_port(node: &NodeContext<'_>) -> bool {
    let ports = node.process.ports;
    [ports.p2p, ports.channel, ports.rpc, ports.metrics]
        .iter()
        .any(|port| *port < 1024)
}

/// Returns a pod label for each group in which the manifests make the node a sealer, up to `SPREAD_GROUPS_MAX`.
/// Anti-affinity rules select by these labels. A change restarts no pod, so a running pod keeps its original labels.
pub(super) fn sealer_labels(node: &NodeContext<'_>) -> BTreeMap<String, String> {
    let name = node.process.node.as_str();
    let groups = node.lowering.manifests.groups.iter();
    let sealer_labels = groups.filter(|(_, group)| group.spec.declared_role(name) == Some(MemberRole::Sealer));
    sealer_labels
        .take(SPREAD_GROUPS_MAX)
        .map(|(group, _)| (format!("{}{group}", label::SEALS), "true".to_owned()))
        .collect()
}

/// Returns the label, as key and value, of a pod whose template requires sealers to run on separate machines or in
/// separate zones. Returns `None` if separation is only preferred.
///
/// A required anti-affinity rule selects only pods with the same label. The scheduler also applies the rules of running
/// pods to a new pod, so a pod whose requirement was relaxed would otherwise wait until all others had restarted.
pub(super) fn apart_label(apart: Option<Apart>) -> Option<(String, String)> {
    let value = match apart? {
        Apart::Preferred => return None,
        Apart::Machines => "Machines",
        Apart::Zones => "Zones",
    };
    Some((label::APART.to_owned(), value.to_owned()))
}

/// Builds the affinity rules that spread a group's sealers across machines and, with less weight, across zones, so that
/// losing one machine loses only one sealer. The consortium's other nodes are spread with a lower weight still. `apart`
/// turns the preference for separate machines or zones into a requirement.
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
    let demanded = match apart {
        _ if sealer_labels.is_empty() => None,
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

/// Builds a node affinity that requires a machine with a zone label. Zone anti-affinity does not apply to a machine
/// without that label, so the scheduler could put every sealer on it.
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

/// Returns the environment variables of the node's container.
fn environment(node: &NodeContext<'_>) -> Vec<EnvVar> {
    let variable = |name: &str, value: String| EnvVar {
        name: name.to_owned(),
        value: Some(value),
        value_from: None,
    };
    // The mounted config.ini may already be that of the next pod. A container that restarts in place must keep this pod's ports.
    let mut variables = vec![variable(PORTS_VARIABLE, node.process.ports.to_string())];
    if store::disposable_disk(node.store(), node.disk_size()).is_some()
        && let Some(bytes) = quantity::bytes(node.disk_size())
    {
        variables.push(variable(DATA_BYTES_VARIABLE, bytes.to_string()));
    }
    if let Some(bytes) = node
        .spec
        .resources
        .as_ref()
        .and_then(memory_request)
        .and_then(quantity::bytes)
    {
        variables.push(variable(MEMORY_BYTES_VARIABLE, bytes.to_string()));
    }
    let declared = node.builder.template.env.iter();
    variables.extend(declared.map(|(name, value)| variable(name, value.clone())));
    let from_secrets = node.builder.template.secret_env.iter();
    variables.extend(from_secrets.map(|(name, secret)| user_secrets::variable(name, secret)));
    variables
}

/// Returns the memory that the scheduler reserves for a container. As in Kubernetes, a missing request equals the limit.
fn memory_request(resources: &ResourceRequirements) -> Option<&str> {
    let mut amounts = [&resources.requests, &resources.limits].into_iter().flatten();
    amounts.find_map(|it| it.get("memory")).map(|it| it.0.as_str())
}

fn container(node: &NodeContext<'_>, image: &str) -> Container {
    let ports = node.process.ports;
    let named = |name: &str, number: u16| ContainerPort {
        name: Some(name.to_owned()),
        container_port: i32::from(number),
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    };
    Container {
        args: Some(vec!["-c".to_owned(), format!("{CONFIG_FOLDER}/config.ini")]),
        env: Some(environment(node)),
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
        // Allow five minutes for startup, because opening a large ledger after a crash takes a while.
        startup_probe: Some(probe("/livez", 1, 300)),
        // Restart only after a minute without a response: the node may just be slow, and a restart costs its group a
        // vote.
        liveness_probe: Some(probe("/livez", 10, 6)),
        // Probe often, because the group's lease is held until the node is ready. Ten seconds of failures make it unready. One serving
        // group is enough, so that an outage in another group does not cut off this group's clients.
        readiness_probe: Some(probe("/readyz?group=any", 2, 5)),
        volume_mounts: Some(vec![
            mount(CONFIG_VOLUME, CONFIG_FOLDER, Some(true)),
            mount(DATA_VOLUME, DATA_FOLDER, None),
        ]),
        ..base_container(image)
    }
}

/// Returns the fields that every container of `althing-node` has.
pub(crate) fn base_container(image: &str) -> Container {
    Container {
        name: CONTAINER.to_owned(),
        image: Some(image.to_owned()),
        image_pull_policy: Some("IfNotPresent".to_owned()),
        security_context: Some(restricted()),
        // A node that refuses to start logs the reason last, which puts it into the pod's status.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        ..Container::default()
    }
}

/// Returns the mount of `volume` at `folder`.
pub(crate) fn mount(volume: &str, folder: &str, read_only: Option<bool>) -> VolumeMount {
    VolumeMount {
        name: volume.to_owned(),
        mount_path: folder.to_owned(),
        read_only,
        ..VolumeMount::default()
    }
}

/// Returns the container security context that the Pod Security Standard `restricted` requires, with a read-only root
/// file system.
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

/// Returns the CPU and memory requests and limits for a node whose manifest sets none. They are enough for a small
/// ledger.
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

/// Maps the entries of a certificate Secret to their file names in the pod. Returns `None` if the names are the same,
/// which leaves the pod template unchanged.
fn renamed(mounted: &MountedIdentity) -> Option<Vec<KeyToPath>> {
    let item = |(key, path): (&str, &str)| KeyToPath {
        key: key.to_owned(),
        path: path.to_owned(),
        ..KeyToPath::default()
    };
    let is_renamed = mounted.public().any(|(key, path)| key != path);
    is_renamed.then(|| mounted.public().map(item).collect())
}

/// Returns the volume sources that mount an identity's certificate Secret and key Secret. From the latter they take
/// only the key and, for the node's own identity, an optional passphrase, with the file permissions `mode`.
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

/// Builds the two volumes of a node's pod: a projected volume with all configuration and Secrets, and the data volume.
/// The ConfigMap is mounted as a whole, so that adding a file does not change the pod template.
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
        .chain(super::vault::tokens(node.process))
        .chain(node.mounted.iter().flat_map(|mounted| secrets(mounted, mode)))
        .chain(node.backup().as_ref().and_then(user_secrets::backup_token))
        .chain(of_people.map(user_secrets::projection))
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
