//! Builds *backup pods* and reads their results. A backup pod runs one command of `althing-node` against a backup target,
//! with the tenant's identity and network access, so that the operator never connects to a target.
//!
//! The pod's result is its termination message. Its label `app.kubernetes.io/name` differs from that of a node's pod, so
//! no Service, PodDisruptionBudget or affinity rule selects it. This module does no I/O.

use althing_crds::v1alpha1::StorePhase;
use althing_planner::backup::access::BackupAccess;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::template;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::NodeName;
use althing_types::text::{printable, with_ellipsis};
use k8s_openapi::api::core::v1::{
    ConfigMapProjection, Container, EmptyDirVolumeSource, EnvVar, EphemeralVolumeSource, PersistentVolumeClaimSpec,
    PersistentVolumeClaimTemplate, Pod, PodSpec, ProjectedVolumeSource, Volume, VolumeProjection,
    VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::core::ObjectMeta;

use crate::child::ChildBuilder;
use crate::lower::user_secrets::{backup_token, mounts_secret, projection};
use crate::lower::{
    CONFIG_FOLDER, CONTAINER, DATA_FOLDER, base_container, base_pod, default_resources, disk_size, mount,
    with_ephemeral_storage,
};
use crate::names::{self, annotation};
use crate::settings::Settings;

/// The file to which a backup pod's command writes its result. Kubernetes keeps 4096 bytes of it.
pub const RESULT_FILE: &str = "/dev/termination-log";
/// The time that a pod may take to rebuild a node's ledgers from their backups.
pub const LEDGER_DEADLINE_SECONDS: i64 = 3 * 86_400;

/// The obstacle of a pod whose scratch volume has no PersistentVolumeClaim yet.
pub const NO_CLAIM: &str = "the claim for its scratch volume has not been created; check that the namespace's ResourceQuota has room \
                            for one more PersistentVolumeClaim and its storage";

/// The termination grace period. It is short, because every command may be killed at any moment.
const GRACE_SECONDS: i64 = 1;
/// The permissions of the mounted files. They do not rely on `fsGroup`, which [`leave_ids_to_platform`] removes.
const FILE_MODE: i32 = 0o444;
const FILES_VOLUME: &str = "files";
const SCRATCH_VOLUME: &str = "scratch";
const MESSAGE_CHARS_MAX: usize = 1_000;

/// The description of a backup pod.
#[derive(Clone, Debug)]
pub struct BackupPod<'a> {
    pub name: String,
    /// The Consortium or Node whose template applies. The pod is deleted with it.
    pub owner: ObjectRef,
    pub image: String,
    pub access: &'a BackupAccess,
    /// The arguments of `althing-node`.
    pub args: Vec<String>,
    /// The files of the working directory, in addition to those of `access`.
    pub files: Vec<VolumeProjection>,
    pub scratch: Option<Scratch>,
    /// The time after which the pod fails. It counts only from when a machine accepts the pod.
    pub deadline_seconds: i64,
}

/// An empty disk that takes the place of a node's data volume, and is deleted with the pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scratch {
    /// A generic ephemeral volume.
    Claim { size: String, class: Option<String> },
    /// An `emptyDir`, for a node that has no persistent volume either.
    EmptyDir { size: String },
}

impl Scratch {
    /// Returns a disk like that of `node`. `claim` is the spec of its PersistentVolumeClaim, which may have grown beyond
    /// the size in the manifest.
    pub fn like(node: &althing_crds::v1alpha1::Node, claim: Option<PersistentVolumeClaimSpec>) -> Self {
        let declared = disk_size(&node.spec).to_owned();
        let store = node.status.as_ref().and_then(|status| status.store);
        if store.is_some_and(|store| store.phase == StorePhase::Stored) {
            return Self::EmptyDir { size: declared };
        }
        let claim = claim.unwrap_or_default();
        let requested = claim.resources.and_then(|it| it.requests?.remove("storage"));
        let declared_class = || node.spec.storage.as_ref()?.storage_class_name.clone();
        Self::Claim {
            size: requested.map_or(declared, |size| size.0),
            class: claim.storage_class_name.or_else(declared_class),
        }
    }

    fn volume(&self, metadata: ObjectMeta) -> Volume {
        let mut volume = Volume {
            name: SCRATCH_VOLUME.to_owned(),
            ..Volume::default()
        };
        match self.clone() {
            Self::EmptyDir { size } => {
                volume.empty_dir = Some(EmptyDirVolumeSource {
                    size_limit: Some(Quantity(size)),
                    ..EmptyDirVolumeSource::default()
                });
            }
            Self::Claim { size, class } => {
                let spec = PersistentVolumeClaimSpec {
                    access_modes: Some(vec!["ReadWriteOncePod".to_owned()]),
                    storage_class_name: class,
                    resources: Some(VolumeResourceRequirements {
                        requests: Some([("storage".to_owned(), Quantity(size))].into()),
                        ..VolumeResourceRequirements::default()
                    }),
                    ..PersistentVolumeClaimSpec::default()
                };
                volume.ephemeral = Some(EphemeralVolumeSource {
                    volume_claim_template: Some(PersistentVolumeClaimTemplate {
                        metadata: Some(metadata),
                        spec,
                    }),
                });
            }
        }
        volume
    }
}

impl<'a> BackupPod<'a> {
    /// Describes a pod that verifies the ledger backups of the node whose nodeID is `from`, with the public files of `node`.
    pub fn verification(
        name: String,
        node: &NodeName,
        from: &str,
        image: String,
        access: &'a BackupAccess,
        scratch: Scratch,
    ) -> Self {
        let config = VolumeProjection {
            config_map: Some(ConfigMapProjection {
                name: names::config(node),
                ..ConfigMapProjection::default()
            }),
            ..VolumeProjection::default()
        };
        Self {
            name,
            owner: ObjectRef::Node(node.clone()),
            image,
            access,
            args: vec![
                format!("--config={CONFIG_FOLDER}/config.ini"),
                "backup".to_owned(),
                "verify".to_owned(),
                format!("--from={from}"),
                format!("--result={RESULT_FILE}"),
            ],
            files: vec![config],
            scratch: Some(scratch),
            deadline_seconds: LEDGER_DEADLINE_SECONDS,
        }
    }

    /// Builds the pod. It meets the Pod Security Standard `restricted`.
    pub fn to_pod(&self, manifests: &NamespaceManifests) -> Pod {
        let template = template::inherited(manifests, &self.owner);
        let (own_account, node) = match &self.owner {
            ObjectRef::Node(name) => (names::node(name), manifests.nodes.get(name)),
            _ => (names::BACKUP_PODS.to_owned(), None),
        };
        let resources = node.and_then(|node| node.spec.resources.clone());
        let mut resources = resources.unwrap_or_else(default_resources);
        let mut volumes = vec![self.files_volume()];
        let mut mounts = vec![mount(FILES_VOLUME, CONFIG_FOLDER, Some(true))];
        if let Some(scratch) = &self.scratch {
            // Without the operator's labels, the claim is not taken for a node's.
            volumes.push(scratch.volume(ObjectMeta {
                labels: Some(template.labels.clone()),
                ..ObjectMeta::default()
            }));
            mounts.push(mount(SCRATCH_VOLUME, DATA_FOLDER, None));
        }
        if let Some(Scratch::EmptyDir { size }) = &self.scratch {
            resources = with_ephemeral_storage(resources, size);
        }
        let variables = template.env.iter().map(|(name, value)| EnvVar {
            name: name.clone(),
            value: Some(value.clone()),
            value_from: None,
        });
        let container = Container {
            args: Some(self.args.clone()),
            env: Some(variables.collect()),
            working_dir: Some(CONFIG_FOLDER.to_owned()),
            resources: Some(resources),
            volume_mounts: Some(mounts),
            ..base_container(&self.image)
        };
        let spec = PodSpec {
            service_account_name: Some(self.access.service_account.clone().unwrap_or(own_account)),
            containers: vec![container],
            volumes: Some(volumes),
            ..base_pod(&template, &Settings::default())
        };
        one_off(manifests, &self.owner, &self.name, spec, self.deadline_seconds)
    }

    fn files_volume(&self) -> Volume {
        let mut sources = self.files.clone();
        sources.extend(self.access.secrets.iter().map(projection));
        sources.extend(backup_token(self.access));
        Volume {
            name: FILES_VOLUME.to_owned(),
            projected: Some(ProjectedVolumeSource {
                default_mode: Some(FILE_MODE),
                sources: Some(sources),
                ..ProjectedVolumeSource::default()
            }),
            ..Volume::default()
        }
    }
}

/// Returns the arguments of `althing-node key-backup COMMAND`. `name` selects a backup.
pub fn key_backup_args(command: &str, access: &BackupAccess, name: Option<String>) -> Vec<String> {
    let mut args = vec![
        "key-backup".to_owned(),
        command.to_owned(),
        format!("--target={}", serde_json::json!(access.config)),
        format!("--result={RESULT_FILE}"),
    ];
    args.extend(name.map(|name| format!("--name={name}")));
    args
}

/// Builds a pod that runs `althing-node` with `args` on the volume of a stopped node. `spec` is the pod template of the
/// node's StatefulSet, so unlike other backup pods, this one has the node's keys.
///
/// The volume admits one pod at a time, so the node cannot start until this pod has ended.
pub fn in_place_of(
    manifests: &NamespaceManifests,
    node: &NodeName,
    name: &str,
    mut spec: PodSpec,
    args: &[String],
) -> Pod {
    spec.containers.retain(|container| container.name == CONTAINER);
    for container in &mut spec.containers {
        let all = container.args.get_or_insert_default();
        all.extend_from_slice(args);
        all.push(format!("--result={RESULT_FILE}"));
        container.ports = None;
        container.startup_probe = None;
        container.liveness_probe = None;
        container.readiness_probe = None;
    }
    // The affinity stays: a new volume is provisioned where this pod runs, and the node must be able to run there too.
    let owner = ObjectRef::Node(node.clone());
    one_off(manifests, &owner, name, spec, LEDGER_DEADLINE_SECONDS)
}

/// Builds a pod that runs `spec` once, with the metadata of a backup pod of `owner`.
fn one_off(manifests: &NamespaceManifests, owner: &ObjectRef, name: &str, spec: PodSpec, deadline_seconds: i64) -> Pod {
    let template = template::inherited(manifests, owner);
    let mut labels = template.labels;
    labels.extend(names::labels(owner, manifests.consortium_of(owner).as_ref()));
    labels.extend(names::backup_pod_selector(owner));
    let builder = ChildBuilder::of(manifests, owner);
    let reference = builder.and_then(|builder| serde_json::from_value(builder.reference()).ok());
    Pod {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(manifests.namespace.to_string()),
            labels: Some(labels),
            annotations: Some(template.annotations),
            owner_references: reference.map(|reference| vec![reference]),
            ..ObjectMeta::default()
        },
        spec: Some(PodSpec {
            restart_policy: Some("Never".to_owned()),
            active_deadline_seconds: Some(deadline_seconds),
            termination_grace_period_seconds: Some(GRACE_SECONDS),
            ..spec
        }),
        status: None,
    }
}

/// Returns whether a node's StatefulSet mounts all Secrets of `access`, which shows that the operator has allowed their use.
pub fn is_applied(access: &BackupAccess, set: &serde_json::Value) -> bool {
    access.secrets.iter().all(|secret| mounts_secret(set, secret))
}

/// Removes a pod's user and group IDs, for a platform such as OpenShift that assigns them and rejects others.
pub fn leave_ids_to_platform(pod: &mut Pod) {
    if let Some(context) = pod.spec.as_mut().and_then(|spec| spec.security_context.as_mut()) {
        context.run_as_user = None;
        context.run_as_group = None;
        context.fs_group = None;
    }
}

/// The state of a backup pod's command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PodOutcome {
    /// The command has not ended. `obstacle` says what keeps it from starting, if that is known.
    Running { obstacle: Option<String> },
    /// The command has succeeded, with this result.
    Succeeded(String),
    /// The command has failed or was killed, for this reason.
    Failed(String),
}

/// Reads the state of a backup pod's command. The container decides, because an injected sidecar may outlive it.
pub fn outcome(pod: &Pod) -> PodOutcome {
    let status = pod.status.clone().unwrap_or_default();
    let mut containers = status.container_statuses.into_iter().flatten();
    let container = containers.find(|container| container.name == CONTAINER);
    let state = container.and_then(|container| container.state).unwrap_or_default();
    let has_failed = status.phase.as_deref() == Some("Failed");
    // An eviction or the deadline is explained only in the pod's own status.
    let was_stopped = has_failed && status.reason.is_some();
    match state.terminated {
        Some(end) if end.exit_code == 0 => PodOutcome::Succeeded(end.message.unwrap_or_default()),
        Some(end) if !was_stopped => {
            let message = end.message.unwrap_or_default();
            let last_line = message.trim().lines().next_back().map(str::to_owned);
            PodOutcome::Failed(match last_line {
                Some(line) if end.exit_code == 1 => describe([Some(line)]),
                _ => describe([end.reason, Some(format!("exit code {}", end.exit_code)), Some(message)]),
            })
        }
        _ if has_failed => {
            let failed = Some("the pod has failed".to_owned());
            PodOutcome::Failed(describe([failed, status.reason, status.message]))
        }
        _ => {
            let mut conditions = status.conditions.into_iter().flatten();
            let unscheduled = conditions.find(|it| it.type_ == "PodScheduled" && it.status == "False");
            let unscheduled = unscheduled.map(|it| match it.message {
                // The scheduler does not learn why the claim of an ephemeral volume is refused.
                Some(message) if message.contains("ephemeral volume controller") => NO_CLAIM.to_owned(),
                message => describe([it.reason, message]),
            });
            // The ordinary steps of a start have a reason, but no message.
            let waiting = state.waiting.filter(|it| it.message.is_some());
            PodOutcome::Running {
                obstacle: waiting.map(|it| describe([it.reason, it.message])).or(unscheduled),
            }
        }
    }
}

/// Joins untrusted texts into one line of bounded length.
fn describe<const N: usize>(parts: [Option<String>; N]) -> String {
    let parts: Vec<_> = parts.into_iter().flatten().filter(|part| !part.is_empty()).collect();
    printable(&with_ellipsis(&parts.join(": "), MESSAGE_CHARS_MAX))
}

/// The cached fields of a backup pod that the operator has created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedBackupPod {
    /// The digest of the pod as the operator submitted it, including its owner's UID.
    pub digest: String,
    /// The UID of the pod's controller.
    pub owner_uid: String,
    /// The time for which the pod was scheduled, if it is a verification.
    pub due: Option<jiff::Timestamp>,
    pub outcome: PodOutcome,
}

impl ObservedBackupPod {
    /// Extracts the cached fields. Returns `None` for any other pod, and for a copy that has lost its owner.
    pub fn of(pod: &Pod) -> Option<Self> {
        let annotations = pod.metadata.annotations.as_ref()?;
        let mut owners = pod.metadata.owner_references.iter().flatten();
        Some(Self {
            digest: annotations.get(annotation::POD_DIGEST)?.clone(),
            due: annotations.get(annotation::DUE).and_then(|due| due.parse().ok()),
            owner_uid: owners.find(|owner| owner.controller == Some(true))?.uid.clone(),
            outcome: outcome(pod),
        })
    }
}

#[cfg(test)]
mod tests {
    use althing_types::backup::BackupConfig;
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::child::ChildKind;
    use crate::testing::{Fixture, node};

    #[test]
    fn verification_has_no_key_and_no_backup_pod_is_selected_as_a_node() {
        let fixture = Fixture::four_agencies();
        let manifests = &fixture.manifests;
        let name = node("node-0");
        let access = BackupAccess {
            config: BackupConfig::default(),
            secrets: vec![],
            service_account: None,
            token_audience: None,
        };
        let grown = from_value(json!({"resources": {"requests": {"storage": "77Gi"}}})).unwrap();
        let scratch = Scratch::like(&manifests.nodes[&name], Some(grown));
        let verification = BackupPod::verification("a".to_owned(), &name, "00", "image".to_owned(), &access, scratch);
        let verification = verification.to_pod(manifests);
        let volumes = json!(verification)["spec"]["volumes"].to_string();
        assert!(
            volumes.contains("77Gi") && volumes.contains("node-0-config"),
            "{volumes}"
        );
        assert!(
            !volumes.contains("secret") && !volumes.contains("node-0-data"),
            "{volumes}"
        );

        let mut set = fixture.child(ChildKind::StatefulSet, "node-0").body;
        let spec = from_value(set["spec"]["template"]["spec"].take()).unwrap();
        for pod in [verification, in_place_of(manifests, &name, "b", spec, &[])] {
            let pod = json!(pod);
            for (key, value) in names::pod_selector(&name) {
                assert_ne!(pod["metadata"]["labels"][&key], value);
            }
            assert_eq!(pod["metadata"]["ownerReferences"], set["metadata"]["ownerReferences"]);
            assert!(!pod.to_string().contains("Probe"), "{pod}");
        }
    }

    #[test]
    fn outcome_follows_the_command_and_explains_a_kill() {
        let of = |mut status: Value, state: Value| {
            status["containerStatuses"] = json!([
                {"name": "sidecar", "state": {"terminated": {"exitCode": 0}}},
                {"name": CONTAINER, "state": state},
            ]);
            outcome(&from_value(json!({"status": status})).unwrap())
        };
        let ended = |code: i32, message: &str| json!({"terminated": {"exitCode": code, "message": message}});
        let failed = |why: &str| PodOutcome::Failed(why.to_owned());
        assert_eq!(of(json!({}), ended(0, "{}")), PodOutcome::Succeeded("{}".to_owned()));
        assert_eq!(of(json!({}), ended(1, "block 5\nno bucket\n")), failed("no bucket"));
        assert_eq!(of(json!({}), ended(137, "")), failed("exit code 137"));
        let evicted = json!({"phase": "Failed", "reason": "Evicted"});
        assert_eq!(of(evicted, ended(137, "")), failed("the pod has failed: Evicted"));
        let waiting = json!({"waiting": {"reason": "ErrImagePull", "message": "not found"}});
        let obstacle = Some("ErrImagePull: not found".to_owned());
        assert_eq!(of(json!({}), waiting), PodOutcome::Running { obstacle });
        let message =
            "0/1 nodes are available: waiting for ephemeral volume controller to create the persistentvolumeclaim";
        let unscheduled = json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": message}]});
        let obstacle = Some(NO_CLAIM.to_owned());
        assert_eq!(of(unscheduled, json!({})), PodOutcome::Running { obstacle });
    }
}
