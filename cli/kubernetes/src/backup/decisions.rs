//! Records what a user decides about a restore: that the original is stopped, that missing keys are lost, that a group is new,
//! and that a newer key backup is given up. Each decision applies once, so none belongs in a manifest (ADR 0042).

use althing_cli::terminal::output::{self, Format};
use althing_operator::key_backup::restore_record::{self, NAME};
use althing_operator::names::{MANAGER, annotation};
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::restore::THIS_IS_A_COPY;
use althing_planner::edge::entropy::with_entropy;
use althing_planner::name::GroupName;
use althing_planner::plan::Restore;
use althing_types::key_backup::KeyBackupId;
use anyhow::{Context, anyhow, ensure};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use crate::snapshot::describe_api_error;

/// The record of the last restore of one namespace.
pub(crate) struct Record {
    api: Api<ConfigMap>,
    namespace: String,
    stored: Option<ConfigMap>,
}

impl Record {
    /// Reads the record of `namespace`, which need not have one.
    pub(crate) async fn read(client: &Client, namespace: &str) -> anyhow::Result<Self> {
        let api = Api::namespaced(client.clone(), namespace);
        let stored = api.get_opt(NAME).await.map_err(|error| failure("read", &error))?;
        Ok(Self {
            api,
            namespace: namespace.to_owned(),
            stored,
        })
    }

    /// Returns the last restore, or `None` if the namespace was neither restored nor copied.
    pub(super) fn restore(&self) -> Option<Restore> {
        self.stored.as_ref().map(|it| restore_record::read(&json!(it)))
    }

    /// Returns whether the namespace is a copy whose original nobody has declared stopped.
    pub(super) fn is_copy(&self) -> bool {
        self.restore().is_some_and(|it| !it.is_declared)
    }

    /// Fails if the namespace is such a copy.
    pub(crate) fn refuse_copy(&self) -> anyhow::Result<()> {
        ensure!(!self.is_copy(), "namespace {}: {THIS_IS_A_COPY}", self.namespace);
        Ok(())
    }

    /// Records a new restore, whose original is stopped. The decisions about an earlier one end, because they were made before
    /// the present loss.
    pub(super) async fn begin(&mut self, is_complete: bool) -> anyhow::Result<()> {
        if self.stored.is_none() {
            let params = PostParams {
                field_manager: Some(MANAGER.to_owned()),
                ..PostParams::default()
            };
            let created = self
                .api
                .create(&params, &serde_json::from_value(restore_record::undeclared())?)
                .await;
            self.stored = Some(created.map_err(|error| failure("create", &error))?);
        }
        let mut random = [0_u8; 4];
        with_entropy(|fill| fill(&mut random))?;
        let restore = Restore {
            id: format!("{:08x}", u32::from_be_bytes(random)),
            is_declared: true,
            is_complete,
            ..Restore::default()
        };
        // Without its annotation, the record covers the copied keys until the operator has annotated them anew.
        self.write(&restore, json!({"annotations": {annotation::UID: null}}))
            .await
    }

    /// Changes the declared restore.
    async fn change(mut self, edit: impl FnOnce(&mut Restore)) -> anyhow::Result<()> {
        self.refuse_copy()?;
        let restore = self.restore();
        let mut restore = restore.with_context(|| {
            format!(
                "namespace {} was not restored, so it needs no such decision",
                self.namespace
            )
        })?;
        edit(&mut restore);
        let version = self.stored.as_ref().and_then(ResourceExt::resource_version);
        self.write(&restore, json!({"resourceVersion": version})).await
    }

    async fn write(&mut self, restore: &Restore, mut metadata: serde_json::Value) -> anyhow::Result<()> {
        let uid = self.stored.as_ref().and_then(ResourceExt::uid).unwrap_or_default();
        metadata["uid"] = json!(uid);
        let patch = Patch::Merge(json!({"metadata": metadata, "data": restore_record::data(restore, &uid)}));
        let patched = self.api.patch(NAME, &PatchParams::default(), &patch).await;
        self.stored = Some(patched.map_err(|error| failure("change", &error))?);
        Ok(())
    }
}

fn failure(verb: &str, error: &kube::Error) -> anyhow::Error {
    anyhow!("{verb} ConfigMap {NAME}: {}", describe_api_error(error))
}

/// Runs `namespace complete-restore`.
pub(super) async fn complete(record: Record, format: Format) -> anyhow::Result<bool> {
    record.change(|restore| restore.is_complete = true).await?;
    report(
        "The restore is complete. The operator now generates the keys that are missing.",
        format,
    )
}

/// Runs `namespace start-group`.
pub(super) async fn start_group(record: Record, group: &str, format: Format) -> anyhow::Result<bool> {
    let name = GroupName::new(group).context("GROUP must be the name of a Group")?;
    record.change(|restore| restore.new_groups.extend([name])).await?;
    let text = format!(
        "A Group named {group} may now start from its genesis. This has no effect on a group of which a block is known. If you have already \
         applied the new Group, delete the pods of its sealers, one at a time."
    );
    report(&text, format)
}

/// Runs `namespace supersede-backup`.
pub(super) async fn supersede(
    record: Record,
    secrets: Api<Secret>,
    backup: &KeyBackupId,
    format: Format,
) -> anyhow::Result<bool> {
    record.refuse_copy()?;
    let name = backup.file_name();
    let patch = Patch::Merge(json!({"metadata": {"annotations": {annotation::SUPERSEDES: name}}}));
    let patched = secrets
        .patch_metadata(BACKUP_SECRET, &PatchParams::default(), &patch)
        .await;
    patched.map_err(|error| anyhow!("annotate Secret {BACKUP_SECRET}: {}", describe_api_error(&error)))?;
    let text = format!(
        "If {name} is the target's newest key backup, the operator now writes further ones. See the condition KeysBackedUp."
    );
    report(&text, format)
}

fn report(text: &str, format: Format) -> anyhow::Result<bool> {
    match format {
        Format::Json => output::json(&json!({"recorded": true}))?,
        Format::Table => output::text(&format!("{text}\n"))?,
    }
    Ok(true)
}
