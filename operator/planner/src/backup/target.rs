//! Validates `spec.backup` of Consortiums and Nodes, and resolves it into the settings, Secrets and identity with which a
//! pod reaches its target.
//!
//! A node uses either the Consortium's target with all of the Consortium's Secrets, or its own target with none of them.
//! The two are never mixed, so the author of a Node cannot send the Consortium's credentials to another server.

use althing_crds::v1alpha1::{BackupSchedule, BackupTarget, ConsortiumBackup, ConsortiumSpec, NodeBackup};
use althing_types::backup::{BackupConfig, CA_FILE, CREDENTIAL_FILES, INTERVALS, KEY_FILE, SECRET_FOLDER};
use althing_types::key_backup::LEDGERS_FOLDER;
use jiff::SignedDuration;

use crate::backup::access::{BACKUP_SECRET, BackupAccess};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::{Context, Outcome, PlanError, duration};
use crate::manifest::{NamespaceManifests, read_spec};
use crate::name::{ConsortiumName, NodeName};
use crate::plan::user_secrets::CONSORTIUM_FOLDER;
use crate::plan::{SecretLabel, UserSecret, UserServiceAccount};

const AWS_AUDIENCE: &str = "sts.amazonaws.com";
const AZURE_AUDIENCE: &str = "api://AzureADTokenExchange";
const DEFAULT_VERIFY_INTERVAL: SignedDuration = SignedDuration::from_hours(7 * 24);

/// Returns the `spec.backup` that protects the namespace, with the name of its Consortium. Only the oldest Consortium
/// can declare it, so one that is added later cannot redirect the keys and ledgers of the first.
pub fn declared(manifests: &NamespaceManifests) -> Option<(&ConsortiumName, &ConsortiumBackup)> {
    let (name, object) = manifests.consortiums.iter().min_by_key(|(_, it)| {
        let created = it.metadata.creation_timestamp.as_ref().map(|time| time.0);
        (created, it.spec.backup.is_none())
    })?;
    Some((name, object.spec.backup.as_ref()?))
}

/// Returns the access to the root of a Consortium's target, for key backups. It has no encryption key.
pub fn of_keys(backup: &ConsortiumBackup) -> Result<BackupAccess, String> {
    consortium_access(backup).map_err(message)
}

/// Returns the access to a node's ledger backups, in its own target or in the Consortium's. Returns `None` if the node
/// has no backups, is external or does not exist.
pub fn of_node(manifests: &NamespaceManifests, node: &NodeName) -> Result<Option<BackupAccess>, String> {
    node_access(manifests, node).map_err(message)
}

/// Returns the time between two trial restores of a node's backups.
pub fn verify_interval(manifests: &NamespaceManifests, node: &NodeName) -> Result<SignedDuration, String> {
    let found = interval("verifyEvery", schedule_of(manifests, node).verify_every.as_deref());
    Ok(found.map_err(message)?.unwrap_or(DEFAULT_VERIFY_INTERVAL))
}

/// Returns the user's ServiceAccount that a node's pod runs as: the one that the Node names, or else the Consortium's if
/// the node uses the Consortium's target.
pub fn account_of(manifests: &NamespaceManifests, node: &NodeName) -> Option<UserServiceAccount> {
    let spec = &manifests.nodes.get(node)?.spec;
    if let Some(name) = &spec.service_account_name {
        return Some(UserServiceAccount {
            name: name.clone(),
            label: SecretLabel::UserOrAgency,
        });
    }
    let inherits = spec.external.is_none()
        && spec
            .backup
            .as_ref()
            .is_none_or(|it| !it.disabled && it.target.is_none());
    if !inherits {
        return None;
    }
    let (_, backup) = declared(manifests)?;
    Some(UserServiceAccount {
        name: backup.service_account_name.clone()?,
        label: SecretLabel::Consortium,
    })
}

/// Lists all Secrets whose files a node gets: those of its database and disk encryption, and then those of its backups.
pub fn node_secrets(manifests: &NamespaceManifests, node: &NodeName, is_in_container: bool) -> Vec<UserSecret> {
    let object = manifests.nodes.get(node);
    let mut secrets = object.map_or_else(Vec::new, |it| UserSecret::of_node(&it.spec, is_in_container));
    if let Ok(Some(access)) = node_access(manifests, node) {
        secrets.extend(access.secrets);
    }
    secrets
}

/// Validates a Consortium's `spec.backup`.
///
/// What it refers to is checked only until the block has been accepted. A Secret that disappears later must not stop the
/// planning of the whole consortium.
pub(crate) fn check_consortium(ctx: &Context<'_>, name: &ConsortiumName, spec: &ConsortiumSpec) -> Outcome<()> {
    let object = ObjectRef::Consortium(name.clone());
    let accepted = ctx.observed.records.accepted.get(&object);
    // In a lost namespace, another Consortium could be applied first, and would get new keys instead of waiting for the restore.
    let shared = |other: &ConsortiumName| {
        let text =
            format!("a Consortium with spec.backup needs a namespace of its own, but Consortium {other} is here too");
        PlanError::stalled(Reason::InvalidSpec, text)
    };
    let Some(backup) = &spec.backup else {
        return match declared(ctx.manifests) {
            Some((other, _)) if accepted.is_none() => Err(shared(other)),
            _ => Ok(()),
        };
    };
    let access = consortium_access(backup)?;
    apply_schedule(
        &backup.schedule.clone().unwrap_or_default(),
        &mut BackupConfig::default(),
    )?;
    let accepted = accepted.and_then(|text| read_spec::<ConsortiumSpec>("Consortium", text)?.backup);
    let is_in_force = accepted.is_some() && declared(ctx.manifests).is_some_and(|(oldest, _)| oldest == name);
    if !is_in_force && let Some(other) = ctx.manifests.consortiums.keys().find(|other| *other != name) {
        return Err(shared(other));
    }
    if accepted.as_ref() == Some(backup) {
        return Ok(());
    }
    let field = "spec.backup.serviceAccountName";
    let account = backup.service_account_name.as_deref();
    if account.is_some_and(|it| ctx.manifests.nodes.contains_key(it)) {
        let found = "the name of a Node, which the operator uses for that Node's own ServiceAccount";
        return Err(PlanError::field(field, found, "another name"));
    }
    let missing = |field: &str, fault: &str| PlanError::pending(Reason::ReferenceMissing, format!("{field}: {fault}"));
    for secret in &access.secrets {
        if let Some(fault) = ctx
            .observed
            .credentials
            .secret_faults
            .get(&(object.clone(), secret.clone()))
        {
            return Err(missing(secret.field, fault));
        }
    }
    for ((_, faulty), fault) in &ctx.observed.credentials.account_faults {
        if faulty.label == SecretLabel::Consortium && account == Some(faulty.name.as_str()) {
            return Err(missing(field, fault));
        }
    }
    Ok(())
}

/// Validates those parts of a Node's `spec.backup` that depend on no other object.
pub(crate) fn check_node(backup: &NodeBackup) -> Outcome<()> {
    own_access(backup)?;
    apply_schedule(
        &backup.schedule.clone().unwrap_or_default(),
        &mut BackupConfig::default(),
    )
}

/// Fails if a node that runs in a pod must not use its target, or the account that it inherits with that target. A target
/// of its own also requires that the namespace's keys are backed up.
pub(crate) fn check_in_pod(manifests: &NamespaceManifests, node: &NodeName) -> Outcome<()> {
    let Some(spec) = manifests.nodes.get(node).map(|it| &it.spec) else {
        return Ok(());
    };
    // Vault knows the node by its account, so the node would not get its data key under the Consortium's.
    let mut providers = spec.encryption.iter().flat_map(|it| it.providers());
    let logs_in = providers.any(|it| it.vault.is_some_and(|vault| vault.auth.kubernetes.is_some()));
    if logs_in && account_of(manifests, node).is_some_and(|it| it.label == SecretLabel::Consortium) {
        let found = "nothing, so the node would log in to Vault with the account of the Consortium's spec.backup";
        let accepted = "an account that may use both Vault and the backup target";
        return Err(PlanError::field("spec.serviceAccountName", found, accepted));
    }
    let backup = spec.backup.as_ref().filter(|it| !it.disabled);
    let Some(target) = backup.and_then(|it| it.target.as_ref()) else {
        return Ok(());
    };
    if let Some(folder) = &target.folder {
        let found = format!("the folder {folder}, which a pod cannot use");
        return Err(PlanError::field("spec.backup.target", found, "s3, azure or gcs"));
    }
    let config = target_config(target)?;
    let has_role = token_audience(&config).is_some();
    // Azure's and Google's tokens work for whoever receives them, and a metadata server may issue those of the machine.
    let sends_token = target.s3.is_none() && target.credentials_secret_name.is_none() && !has_role;
    if sends_token && (!config.endpoint.is_empty() || target.ca_secret_name.is_some()) {
        let found = "an endpoint or caSecretName, through which another server could obtain the pod's cloud identity";
        let accepted = "endpoint and caSecretName only together with credentialsSecretName or azure.clientId, or in the Consortium's target";
        return Err(PlanError::field("spec.backup.target", found, accepted));
    }
    // Without a role, the pod could get its machine's identity. Its default account may be meant for the Consortium's target.
    let is_shared = declared(manifests)
        .is_some_and(|(_, it)| it.target.credentials_secret_name.is_none() && it.service_account_name.is_none());
    let names_identity = target.credentials_secret_name.is_some() || spec.service_account_name.is_some();
    if !names_identity && (!has_role || is_shared) {
        let accepted = "a Secret's name, unless spec.serviceAccountName names an account with a workload identity";
        return Err(PlanError::field(
            "spec.backup.target.credentialsSecretName",
            "nothing",
            accepted,
        ));
    }
    // Only a key backup tells the operator that an empty namespace is a lost one.
    if declared(manifests).is_none() {
        let text = "spec.backup: ledger backups also need spec.backup in the Consortium, which backs up the keys. Without it, \
                    a lost namespace would come back as a new, empty chain (docs/guides/backup.md)";
        return Err(PlanError::pending(Reason::ReferenceMissing, text));
    }
    Ok(())
}

/// Does the work of [`of_node`], and fails with the state that the Node reports.
pub(crate) fn node_access(manifests: &NamespaceManifests, node: &NodeName) -> Outcome<Option<BackupAccess>> {
    let Some(object) = manifests.nodes.get(node).filter(|it| it.spec.external.is_none()) else {
        return Ok(None);
    };
    let shared = declared(manifests).map(|(_, it)| it);
    // By default, a pod runs under the account that has its Node's name.
    if shared.is_some_and(|it| it.service_account_name.as_deref() == Some(node.as_str())) {
        let found = "the name in the Consortium's spec.backup.serviceAccountName";
        return Err(PlanError::field("metadata.name", found, "another name"));
    }
    let own = object.spec.backup.clone().unwrap_or_default();
    if own.disabled {
        return Ok(None);
    }
    let mut access = match (own_access(&own)?, shared) {
        (Some(access), _) => access,
        (None, Some(shared)) => inherited_access(shared)?,
        (None, None) if object.spec.backup.is_none() => return Ok(None),
        (None, None) => {
            let text =
                "spec.backup: it has no target, and no Consortium has spec.backup; add either, or remove this field";
            return Err(PlanError::pending(Reason::ReferenceMissing, text));
        }
    };
    apply_schedule(&schedule_of(manifests, node), &mut access.config)?;
    access.config.restore_from = own.restore_from.unwrap_or_default();
    access.service_account = account_of(manifests, node).map(|it| it.name);
    Ok(Some(access))
}

fn consortium_access(backup: &ConsortiumBackup) -> Outcome<BackupAccess> {
    if backup.target.folder.is_some() {
        return Err(PlanError::field("spec.backup.target", "a folder", "s3, azure or gcs"));
    }
    let mut access = target_access(&backup.target, CONSORTIUM_FOLDER, SecretLabel::Consortium)?;
    access.service_account.clone_from(&backup.service_account_name);
    Ok(access)
}

/// Returns the access to the ledgers in a Consortium's target.
fn inherited_access(backup: &ConsortiumBackup) -> Outcome<BackupAccess> {
    let mut access = consortium_access(backup)?;
    access.config.target = format!("{}/{LEDGERS_FOLDER}", access.config.target);
    access.secrets.push(generated_key());
    Ok(access)
}

/// Describes the Secret with the key that the operator generates for the ledgers in a Consortium's target.
pub fn generated_key() -> UserSecret {
    UserSecret {
        field: "the Consortium's spec.backup",
        name: BACKUP_SECRET.to_owned(),
        label: None,
        folder: CONSORTIUM_FOLDER,
        files: &[KEY_FILE],
        required_key: Some(KEY_FILE),
        blocks_start: false,
    }
}

/// Returns the access to the target that a Node names, or `None` if it names none.
fn own_access(backup: &NodeBackup) -> Outcome<Option<BackupAccess>> {
    let (target, key) = match (&backup.target, &backup.encryption_key_secret_name) {
        (Some(target), Some(key)) => (target, key),
        (None, None) => return Ok(None),
        _ => {
            let found = "only one of target and encryptionKeySecretName";
            return Err(PlanError::field("spec.backup", found, "both, or neither"));
        }
    };
    let mut access = target_access(target, SECRET_FOLDER, SecretLabel::UserOrAgency)?;
    access.secrets.push(UserSecret {
        field: "spec.backup.encryptionKeySecretName",
        name: key.clone(),
        label: Some(SecretLabel::UserOrAgency),
        folder: SECRET_FOLDER,
        files: &[KEY_FILE],
        required_key: Some(KEY_FILE),
        blocks_start: false,
    });
    Ok(Some(access))
}

/// Returns the access to the root of `target`. Its credentials need `label`, and their files go into `folder`.
fn target_access(target: &BackupTarget, folder: &'static str, label: SecretLabel) -> Outcome<BackupAccess> {
    let mut config = target_config(target)?;
    folder.clone_into(&mut config.secret_folder);
    let token_audience = token_audience(&config);
    if token_audience.is_some() && !config.workload_identity {
        let found = "credentialsSecretName together with s3.roleArn or azure.clientId";
        return Err(PlanError::field("spec.backup.target", found, "only one of them"));
    }
    let credentials = target.credentials_secret_name.iter().map(|name| UserSecret {
        field: "spec.backup.target.credentialsSecretName",
        name: name.clone(),
        label: Some(label),
        folder,
        files: CREDENTIAL_FILES,
        required_key: None,
        blocks_start: false,
    });
    let authority = target.ca_secret_name.iter().map(|name| UserSecret {
        field: UserSecret::BACKUP_CA_FIELD,
        name: name.clone(),
        label: None,
        folder,
        files: &[CA_FILE],
        required_key: Some(CA_FILE),
        blocks_start: false,
    });
    Ok(BackupAccess {
        config,
        secrets: credentials.chain(authority).collect(),
        service_account: None,
        token_audience,
    })
}

/// Returns the audience of the ServiceAccount token that a target exchanges for credentials, if it names a role.
fn token_audience(config: &BackupConfig) -> Option<&'static str> {
    if config.role_arn.is_empty() {
        (!config.client_id.is_empty()).then_some(AZURE_AUDIENCE)
    } else {
        Some(AWS_AUDIENCE)
    }
}

/// Converts a target into the node's settings.
fn target_config(target: &BackupTarget) -> Outcome<BackupConfig> {
    let text = |field: &Option<String>| field.clone().unwrap_or_default();
    let url = |scheme: &str, bucket: &str, prefix: &Option<String>| match prefix {
        Some(prefix) => format!("{scheme}://{bucket}/{prefix}"),
        None => format!("{scheme}://{bucket}"),
    };
    let common = BackupConfig {
        proxy: text(&target.proxy),
        workload_identity: target.credentials_secret_name.is_none(),
        ..BackupConfig::default()
    };
    match (&target.s3, &target.azure, &target.gcs, &target.folder) {
        (Some(s3), None, None, None) => {
            let encryption = s3.server_side_encryption.as_ref();
            Ok(BackupConfig {
                target: url("s3", &s3.bucket, &s3.prefix),
                endpoint: text(&s3.endpoint),
                region: s3.region.as_ref().unwrap_or(&common.region).clone(),
                role_arn: text(&s3.role_arn),
                sts_endpoint: text(&s3.sts_endpoint),
                server_side_encryption: encryption.is_some(),
                kms_key_id: encryption.and_then(|it| it.kms_key_id.clone()).unwrap_or_default(),
                ..common
            })
        }
        (None, Some(azure), None, None) => Ok(BackupConfig {
            target: url("azure", &azure.container, &azure.prefix),
            endpoint: text(&azure.endpoint),
            account: azure.account.clone(),
            client_id: text(&azure.client_id),
            tenant_id: text(&azure.tenant_id),
            ..common
        }),
        (None, None, Some(gcs), None) => Ok(BackupConfig {
            target: url("gs", &gcs.bucket, &gcs.prefix),
            endpoint: text(&gcs.endpoint),
            ..common
        }),
        (None, None, None, Some(folder)) => Ok(BackupConfig {
            target: folder.clone(),
            ..BackupConfig::default()
        }),
        _ => Err(PlanError::field(
            "spec.backup.target",
            "no provider, or several",
            "exactly one of s3, azure, gcs and folder",
        )),
    }
}

/// Returns a Node's schedule, with each unset field taken from the Consortium's.
fn schedule_of(manifests: &NamespaceManifests, node: &NodeName) -> BackupSchedule {
    let own = manifests.nodes.get(node).and_then(|it| it.spec.backup.as_ref());
    let own = own.and_then(|it| it.schedule.clone()).unwrap_or_default();
    let shared = declared(manifests)
        .and_then(|(_, it)| it.schedule.clone())
        .unwrap_or_default();
    BackupSchedule {
        every: own.every.or(shared.every),
        full_every: own.full_every.or(shared.full_every),
        keep: own.keep.or(shared.keep),
        verify_every: own.verify_every.or(shared.verify_every),
    }
}

/// Validates a schedule, and copies the fields that concern the node into `config`.
fn apply_schedule(schedule: &BackupSchedule, config: &mut BackupConfig) -> Outcome<()> {
    if let Some(every) = interval("every", schedule.every.as_deref())? {
        config.interval_seconds = every.as_secs().unsigned_abs();
    }
    if let Some(every) = interval("fullEvery", schedule.full_every.as_deref())? {
        config.full_interval_seconds = every.as_secs().unsigned_abs();
    }
    if let Some(keep) = schedule.keep.and_then(|it| u32::try_from(it).ok()) {
        config.keep = keep;
    }
    interval("verifyEvery", schedule.verify_every.as_deref()).map(drop)
}

fn interval(name: &str, text: Option<&str>) -> Outcome<Option<SignedDuration>> {
    let field = format!("spec.backup.schedule.{name}");
    let from = SignedDuration::from_secs(*INTERVALS.start() as i64);
    let to = SignedDuration::from_secs(*INTERVALS.end() as i64);
    text.map(|text| duration::parse(&field, text, from, to)).transpose()
}

fn message(error: PlanError) -> String {
    match error {
        PlanError::Pending(cause) | PlanError::Stalled(cause) => cause.message,
    }
}
