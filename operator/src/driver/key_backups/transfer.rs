//! Performs the actions of key backups: runs the backup pod, and writes the backup Secret and the ciphertext.
//!
//! The operator may stop between any two requests. An upload is therefore recorded before its ConfigMaps are created, and
//! a pod is deleted before its result is recorded. Repeating a pod's command is harmless.

use alloy_primitives::{hex, keccak256};
use althing_crds::v1alpha1::ConsortiumBackup;
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::target::of_keys;
use althing_planner::edge::entropy::with_entropy;
use althing_types::backup::KEY_FILE;
use althing_types::key_backup::KeyBackups;
use anyhow::{Context as _, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMapProjection, VolumeProjection};
use serde_json::{Map, json};
use tracing::info;

use super::survey::Survey;
use crate::apply::{CreateOutcome, Target, WriteError};
use crate::backup_pod::{BackupPod, PodOutcome, key_backup_args};
use crate::cache::Kind;
use crate::child::{ChildBuilder, ChildKind, Retention};
use crate::driver::context::Context;
use crate::driver::snapshot::NamespaceSnapshot;
use crate::driver::{backup_pods, user_secrets};
use crate::key_backup::archive::Item;
use crate::key_backup::contents::stored;
use crate::names::{ORIGIN_FILE, annotation, label};
use althing_key_backup::decide::{SUPERSEDED_MAX, Situation};
use althing_key_backup::encryption;
use althing_key_backup::provenance::UNLESS_BROKEN_INTO;
use althing_key_backup::record::{Backup, Listing, Record, Upload};

/// The name of the pod that lists the target or uploads a backup.
pub(super) const POD: &str = "althing-key-backup";
const DEADLINE_SECONDS: i64 = 600;
/// The size of the ciphertext in one ConfigMap, which can hold 1 MiB.
const PART_BYTES: usize = 512 << 10;

/// The result of an action that has not failed.
pub(super) enum Effect {
    /// The backup Secret was written, so the snapshot is out of date.
    Recorded,
    /// The pod has not ended. The text says what keeps it from starting, if that is known.
    Running(Option<String>),
    /// The namespace has no backup Secret, and the target holds the backup with this name.
    Found(String),
}

/// The inputs that all actions share.
pub(super) struct Transfer<'a> {
    pub(super) context: &'a Context,
    pub(super) snapshot: &'a NamespaceSnapshot,
    /// The builder for objects of the Consortium that declares the backups.
    pub(super) builder: ChildBuilder<'a>,
    pub(super) spec: &'a ConsortiumBackup,
    pub(super) image: String,
    pub(super) record: Record,
}

impl Transfer<'_> {
    pub(super) fn namespace(&self) -> &str {
        self.snapshot.plan.namespace.as_str()
    }

    /// Lists the target. If neither the target nor the namespace knows of a backup, creates the backup Secret.
    pub(super) async fn list(&self, situation: &Situation) -> anyhow::Result<Effect> {
        // A mistyped recipient is reported before any key is generated.
        encryption::encrypt(&self.spec.recipients, &[])?;
        let found = match Box::pin(self.run_pod("list", None)).await? {
            PodOutcome::Running { obstacle } => return Ok(Effect::Running(obstacle)),
            PodOutcome::Failed(why) => bail!("spec.backup.target cannot be listed: {why}"),
            PodOutcome::Succeeded(result) => parse(&result)?,
        };
        let listing = self.listing(situation, &found);
        if listing.newest == 0
            && let Some(other) = found.newest.first()
        {
            ensure!(
                situation.uid.is_none(),
                "spec.backup.target holds {}, a backup of another namespace; give each namespace its own prefix",
                other.file_name()
            );
            return Ok(Effect::Found(other.file_name()));
        }
        let mut record = self.record.clone();
        record.note_listing(listing, situation.completed_restore.as_deref());
        match situation.uid {
            Some(_) => Box::pin(self.store(&record)).await,
            None => {
                record.lock_out.clone_from(&situation.lock_out);
                Box::pin(self.create_secret(&record)).await
            }
        }
    }

    /// Binds the record to the backup Secret, which is new or restored.
    pub(super) async fn adopt(&self) -> anyhow::Result<Effect> {
        let secret = self.context.writer.secret(self.namespace(), BACKUP_SECRET).await?;
        let secret = secret.unwrap_or_default();
        let origin = Item::of_secret(&secret).ok().and_then(|it| it.origin());
        let origin = origin
            .with_context(|| format!("Secret {BACKUP_SECRET} lacks {ORIGIN_FILE}; delete it, then restore it"))?;
        let mut record = self.record.clone();
        record.adopt(secret.metadata.uid.as_deref().unwrap_or_default(), origin);
        Box::pin(self.store(&record)).await
    }

    /// Encrypts the backup `number`, and stores the ciphertext in ConfigMaps. The API server refuses those in a namespace
    /// that is being deleted, so its remains are never uploaded.
    pub(super) async fn prepare(&self, survey: &Survey, number: u32) -> anyhow::Result<Effect> {
        let writer = &self.context.writer;
        let backup = Backup {
            number,
            // A status stores whole seconds.
            time: Timestamp::from_second(self.snapshot.now.as_second())?,
            contents: survey.situation.contents.clone(),
        };
        let inside = self.record.inside(&backup);
        let ciphertext = Box::pin(survey.encrypt(writer, self.snapshot, self.spec, &inside)).await?;
        let upload = Upload {
            backup,
            hash: keccak256(&ciphertext),
            parts: u8::try_from(ciphertext.len().div_ceil(PART_BYTES))?,
        };
        let names = upload.part_names();
        let mut record = self.record.clone();
        record.upload = Some(upload);
        Box::pin(self.store(&record)).await?;
        let target = Target::of(ChildKind::ConfigMap.into());
        for (name, bytes) in names.into_iter().zip(ciphertext.chunks(PART_BYTES)) {
            let content = Map::from_iter([
                ("immutable".to_owned(), json!(true)),
                (
                    "binaryData".to_owned(),
                    json!({ name.as_str(): STANDARD.encode(bytes) }),
                ),
            ]);
            let mut body = self
                .builder
                .child(ChildKind::ConfigMap, name, Retention::Owned, content)
                .body;
            // Without the operator's labels, the ConfigMap is neither cached nor pruned.
            body["metadata"]["labels"] = json!(self.builder.template.labels);
            Box::pin(writer.create_unwatched(self.namespace(), &target, &body)).await?;
        }
        Ok(Effect::Recorded)
    }

    /// Uploads the prepared backup.
    pub(super) async fn put(&self, situation: &Situation, upload: &Upload) -> anyhow::Result<Effect> {
        let name = self.record.file_name(upload.backup.number);
        let target = Target::of(ChildKind::ConfigMap.into());
        let last_part = upload.part_names().pop().unwrap_or_default();
        let outcome = if self
            .context
            .writer
            .exists(self.namespace(), &target, &last_part)
            .await?
        {
            Box::pin(self.run_pod("put", Some(upload))).await?
        } else {
            PodOutcome::Failed(format!("ConfigMap {last_part} was deleted or could not be created"))
        };
        let mut record = self.record.clone();
        match outcome {
            PodOutcome::Running { obstacle } => Ok(Effect::Running(obstacle)),
            PodOutcome::Succeeded(result) => {
                record.confirm(self.listing(situation, &parse(&result)?));
                info!(namespace = %self.namespace(), "the keys and records are in backup {name}");
                Box::pin(self.store(&record)).await
            }
            PodOutcome::Failed(why) => {
                // The next listing shows whether the backup has arrived all the same.
                record.listing = None;
                Box::pin(self.store(&record)).await?;
                ensure!(
                    !self.record.is_behind(),
                    "{why}; {}",
                    self.describe_newer(upload.backup.number)
                );
                bail!("backup {name} cannot be uploaded: {why}")
            }
        }
    }

    /// Returns the command that restores the namespace.
    pub(super) fn restore_command(&self) -> String {
        format!(
            "kubectl althing namespace restore -n {} --identity FILE",
            self.namespace()
        )
    }

    /// Tells the user what to do about the backup `number`, which is newer than the namespace.
    pub(super) fn describe_newer(&self, number: u32) -> String {
        if number > SUPERSEDED_MAX {
            return format!(
                "the target holds {}, whose number is too high to continue from. Find out who can write to the target, \
                 and replace its credentials. Once all nodes have their ledgers, choose another prefix in spec.backup.target",
                self.record.file_name(number)
            );
        }
        format!(
            "the target holds a newer backup than this namespace knows. Make sure that no copy of the namespace runs elsewhere, \
             and restore what is missing with {}. Then run kubectl althing namespace supersede-backup -n {} {}. {UNLESS_BROKEN_INTO}",
            self.restore_command(),
            self.namespace(),
            self.record.file_name(number)
        )
    }

    fn listing(&self, situation: &Situation, found: &KeyBackups) -> Listing {
        Listing {
            target: situation.target,
            time: situation.now,
            newest: self.record.newest_in(found),
        }
    }

    /// Starts or checks the pod for `althing-node key-backup COMMAND`. A pod that has ended is deleted.
    async fn run_pod(&self, command: &str, upload: Option<&Upload>) -> anyhow::Result<PodOutcome> {
        let manifests = &self.snapshot.cached.manifests;
        let owner = &self.builder.owner.object;
        let access = of_keys(self.spec).map_err(anyhow::Error::msg)?;
        if let Some(fault) = Box::pin(user_secrets::backup_fault(
            &self.context.writer,
            manifests,
            owner,
            &access,
        ))
        .await?
        {
            return Ok(PodOutcome::Running { obstacle: Some(fault) });
        }
        let name = upload.map(|it| self.record.file_name(it.backup.number));
        let mut args = key_backup_args(command, &access, name);
        if upload.is_none() {
            args.extend(self.record.listing_options());
        }
        let parts = upload.map(Upload::part_names).unwrap_or_default();
        args.extend_from_slice(&parts);
        let description = BackupPod {
            name: POD.to_owned(),
            owner: owner.clone(),
            image: self.image.clone(),
            access: &access,
            args,
            files: parts.into_iter().map(projection).collect(),
            scratch: None,
            deadline_seconds: DEADLINE_SECONDS,
        };
        let pod = Box::new(description.to_pod(manifests));
        let outcome = Box::pin(backup_pods::run(self.context, self.namespace(), &pod)).await?;
        if !matches!(outcome, PodOutcome::Running { .. }) {
            Box::pin(backup_pods::remove(self.context, self.namespace(), POD)).await?;
        }
        Ok(outcome)
    }

    async fn create_secret(&self, record: &Record) -> anyhow::Result<Effect> {
        let key = record.ledger_key(&random_hex()?);
        let data = json!({KEY_FILE: STANDARD.encode(key), ORIGIN_FILE: STANDARD.encode(random_hex()?)});
        // It is not immutable, because a kubelet would then keep giving its pods the Secret that a lock-out has deleted.
        let content = Map::from_iter([("type".to_owned(), json!("Opaque")), ("data".to_owned(), data)]);
        let annotations = [(annotation::KEY_BACKUP.to_owned(), record.to_text())].into();
        let name = BACKUP_SECRET.to_owned();
        let secret = self
            .builder
            .annotated(ChildKind::Secret, name, Retention::Protected, &annotations, content);
        let target = Target::of(Kind::Secret);
        let created = self
            .context
            .writer
            .create(self.namespace(), &target, &secret.body)
            .await?;
        ensure!(
            created == CreateOutcome::Created,
            "Secret {BACKUP_SECRET} exists, but the operator does not see it; it needs the label {}={}",
            label::MANAGED_BY,
            label::ALTHING
        );
        self.context.metrics.count_write();
        Ok(Effect::Recorded)
    }

    /// Replaces the record, unless it has changed since the snapshot. Deletes the ciphertext of an upload that has ended.
    async fn store(&self, record: &Record) -> anyhow::Result<Effect> {
        let writer = &self.context.writer;
        let (entry, _) = stored(&self.snapshot.objects).context("the backup Secret is gone")?;
        let patch = json!({"metadata": {
            "uid": entry.uid,
            "resourceVersion": entry.resource_version,
            "annotations": {annotation::KEY_BACKUP: record.to_text()},
        }});
        writer
            .merge(self.namespace(), &Target::of(Kind::Secret), BACKUP_SECRET, &patch)
            .await?;
        self.context.metrics.count_write();
        if let Some(ended) = &self.record.upload
            && record.upload.as_ref() != Some(ended)
        {
            Box::pin(self.delete_parts(ended)).await?;
        }
        Ok(Effect::Recorded)
    }

    async fn delete_parts(&self, upload: &Upload) -> Result<(), WriteError> {
        let target = Target::of(ChildKind::ConfigMap.into());
        for name in upload.part_names() {
            self.context
                .writer
                .delete_unwatched(self.namespace(), &target, &name)
                .await?;
        }
        Ok(())
    }
}

fn parse(result: &str) -> anyhow::Result<KeyBackups> {
    serde_json::from_str(result)
        .context("the result of the backup pod cannot be read; check the Consortium's spec.image")
}

fn projection(name: String) -> VolumeProjection {
    VolumeProjection {
        config_map: Some(ConfigMapProjection {
            name,
            ..ConfigMapProjection::default()
        }),
        ..VolumeProjection::default()
    }
}

/// Returns 64 random hex digits.
fn random_hex() -> anyhow::Result<String> {
    let mut bytes = [0_u8; 32];
    with_entropy(|fill| fill(&mut bytes))?;
    Ok(hex::encode(bytes))
}
