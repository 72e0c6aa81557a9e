//! `kubectl althing backup FILE` and `restore`, which save and restore the state that is neither in Git nor on a
//! volume: keys, certificates and the operator's records (docs/operations/backup.md).
//!
//! `archive` selects the objects, and `age` encrypts the file. A restore creates the missing objects. The only key that it
//! overwrites is one that cert-manager has just issued, and that was never used.

mod age;
pub(crate) mod ledger_pods;
mod rehearse;

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;

use althing_cli::terminal::output::{self, Format};
use althing_crds::HAS_BACKUP_ANNOTATION;
use althing_crds::v1alpha1::Consortium;
use althing_kubernetes::key_backup::archive::{Archive, CERTIFICATE_NAME, Item, Kind, is_rebuilding};
use althing_kubernetes::names::{MANAGER, label};
use althing_operator::controller::restore::{completes, format_id, has_backup, how_to_complete};
use althing_operator::edge::entropy::with_entropy;
use anyhow::{Context, anyhow, bail, ensure};
use clap::Args;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, PostParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use crate::backend::{ClusterBackend, Purpose};
use crate::snapshot::{self, describe_api_error};
use crate::target::{Scope, Target};

#[derive(Debug, Args)]
#[command(subcommand_negates_reqs = true, subcommand_precedence_over_arg = true)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    command: Option<BackupCommand>,
    /// The file to write; it must not exist
    #[arg(required = true)]
    file: Option<PathBuf>,
    /// An age or SSH public key to encrypt the backup to; may be given several times
    #[arg(short, long = "recipient", value_name = "KEY", required = true)]
    recipients: Vec<String>,
}

#[derive(Debug, clap::Subcommand)]
enum BackupCommand {
    #[command(flatten)]
    Shared(althing_cli::backup::Command),
    /// Check that the newest key backup opens and is complete, and that the ledgers restore; nothing is changed
    Rehearse(rehearse::RehearseArgs),
    /// Replace the ledgers of suspended nodes with their backups, optionally up to a height
    Restore(althing_cli::backup::RestoreOptions),
}

impl BackupCommand {
    async fn run(&self, target: &Target, format: Format) -> anyhow::Result<bool> {
        let connect = || ClusterBackend::connect(target, Purpose::Command);
        match self {
            Self::Shared(command) => althing_cli::backup::run(&connect().await?, command, format).await,
            Self::Rehearse(options) => Box::pin(rehearse::run(target, options, format)).await,
            Self::Restore(options) => althing_cli::backup::restore(&connect().await?, options, format).await,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The backup file to restore
    file: PathBuf,
    /// The file with the private key of one of the backup's recipients
    #[arg(short, long, value_name = "FILE")]
    identity: PathBuf,
    /// Only decrypt the backup and compare it with the namespace
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn backup(target: &Target, options: &BackupArgs, format: Format) -> anyhow::Result<bool> {
    if let Some(command) = &options.command {
        return Box::pin(command.run(target, format)).await;
    }
    let file = options.file.as_ref().context("name the file to write")?;
    let store = Store::connect(target).await?;
    let scope = Scope::Namespace(store.namespace.clone());
    let snapshot = snapshot::read(&store.client, &scope).await?.into_iter().next();
    let manifests = snapshot
        .with_context(|| format!("no consortium, agency, group or node in {scope}"))?
        .manifests;
    let (archive, warnings) = Archive::of(&manifests, store.all_with_given().await?)?;
    for warning in warnings {
        output::line_to_stderr(&format!("althing: {warning}"));
    }
    let encrypted = age::encrypt(&serde_json::to_vec(&archive)?, &options.recipients)?;
    let name = file.display();
    let written = File::create_new(file).and_then(|mut file| file.write_all(&encrypted).and_then(|()| file.sync_all()));
    written.with_context(|| format!("write the new file {name}"))?;
    let titles: Vec<_> = archive.items.iter().map(Item::title).collect();
    match format {
        Format::Json => output::json(&json!({"written": titles}))?,
        Format::Table => output::text(&format!("{} objects of {scope} are in {name}\n", titles.len()))?,
    }
    if !has_backup(&manifests) {
        output::line_to_stderr(&format!(
            "althing: annotate the Consortium {HAS_BACKUP_ANNOTATION}: \"true\" in Git, so that an empty cluster waits for the restore \
             instead of making new keys"
        ));
    }
    Ok(true)
}

pub(crate) async fn restore(target: &Target, options: &RestoreArgs, format: Format) -> anyhow::Result<bool> {
    let read = || Archive::parse(&age::decrypt(&fs::read(&options.file)?, &options.identity)?);
    let mut archive = read().with_context(|| format!("read {}", options.file.display()))?;
    archive.items.iter_mut().for_each(Item::add_missing_checkpoints);
    archive.items.iter_mut().for_each(Item::forget_uid);
    // An issuer's pairs come first: once the other objects exist, the operator uses whichever pair it finds.
    archive.items.sort_by_key(|item| item.authority().is_none());
    let store = Store::connect(target).await?;
    let existing = store.all().await?;
    ensure!(
        !archive.is_foreign_to(&existing),
        "nothing was restored: the file holds none of the keys that namespace {} has. Check the namespace and the file",
        store.namespace
    );
    let mut missing = vec![];
    let mut kept = vec![];
    let mut unused = vec![];
    let mut conflicts = vec![];
    for item in &archive.items {
        match store.get(item).await? {
            None => missing.push(item),
            Some(live) if item.conflicts_with(&live) => match live.unused_certificate(&existing) {
                Some(certificate) if live.authority() == item.authority() => unused.push((item, certificate)),
                _ => conflicts.push(item.title()),
            },
            Some(_) => kept.push(item.title()),
        }
    }
    ensure!(
        conflicts.is_empty(),
        "nothing was restored: namespace {} has other keys or records in {}. Check the namespace and the file; if the operator has just made \
         them, see docs/operations/backup.md",
        store.namespace,
        conflicts.join(", ")
    );
    let incomplete = "the restore is incomplete; remove the cause and run it again";
    let id = if is_rebuilding(&missing, &existing) && !options.dry_run {
        Some(store.begin_restore().await?)
    } else {
        store.open_restore().await?
    };
    let mut replaced = vec![];
    for (item, certificate) in unused {
        if !options.dry_run {
            store.delete_requests(&certificate).await.context(incomplete)?;
            store.replace(item).await.context(incomplete)?;
        }
        replaced.push(item.title());
    }
    for item in &missing {
        store.create(item, options.dry_run).await.context(incomplete)?;
    }
    let created: Vec<_> = missing.into_iter().map(Item::title).collect();
    let verb = if options.dry_run { "would be" } else { "were" };
    match format {
        Format::Json => output::json(&json!({
            "created": created, "replaced": replaced, "kept": kept, "openRestore": id, "dryRun": options.dry_run,
        }))?,
        Format::Table => {
            let mut lines = vec![format!(
                "{} objects {verb} created, {} were there",
                created.len(),
                kept.len()
            )];
            lines.extend(
                replaced
                    .iter()
                    .map(|it| format!("the unused key and certificate in {it} {verb} replaced")),
            );
            lines.extend(id.as_deref().map(how_to_complete));
            output::text(&format!("{}\n", lines.join("\n")))?;
        }
    }
    let newer = archive.lacks(&store.all_with_given().await?);
    if !newer.is_empty() {
        output::line_to_stderr(&format!(
            "althing: the file lacks {}; write a new backup",
            newer.join(", ")
        ));
    }
    Ok(newer.is_empty() || !options.dry_run)
}

/// A client that lists, reads and creates the Secrets and ConfigMaps of one namespace.
struct Store {
    client: Client,
    namespace: String,
}

impl Store {
    async fn connect(target: &Target) -> anyhow::Result<Self> {
        match target.connect().await? {
            (client, Scope::Namespace(namespace)) => Ok(Self { client, namespace }),
            (_, Scope::All) => bail!("a backup is of one namespace; name it with -n"),
        }
    }

    fn api(&self, kind: Kind) -> Api<DynamicObject> {
        let resource = match kind {
            Kind::ConfigMap => ApiResource::erase::<ConfigMap>(&()),
            Kind::Secret => ApiResource::erase::<Secret>(&()),
        };
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }

    async fn all(&self) -> anyhow::Result<Vec<Item>> {
        let own = |kind| self.list(kind, label::OWNER);
        Ok([own(Kind::ConfigMap).await?, own(Kind::Secret).await?].concat())
    }

    /// Lists the operator's Secrets and ConfigMaps, together with the Secrets that users have provided for nodes.
    async fn all_with_given(&self) -> anyhow::Result<Vec<Item>> {
        let given = format!("{},!{}", label::SECRET_OF, label::OWNER);
        Ok([self.all().await?, self.list(Kind::Secret, &given).await?].concat())
    }

    async fn list(&self, kind: Kind, labels: &str) -> anyhow::Result<Vec<Item>> {
        let found = self.api(kind).list(&ListParams::default().labels(labels)).await;
        let found = found.map_err(|error| anyhow!("list {kind:?}s: {}", describe_api_error(&error)))?;
        found.iter().map(|object| item(kind, object)).collect()
    }

    async fn get(&self, wanted: &Item) -> anyhow::Result<Option<Item>> {
        let found = self.api(wanted.kind).get_opt(&wanted.metadata.name).await;
        let found = found.map_err(|error| anyhow!("read {}: {}", wanted.title(), describe_api_error(&error)))?;
        found.map(|object| item(wanted.kind, &object)).transpose()
    }

    /// Records a restore and returns its id. The id is always new, even if the last restore is still open: Git may have
    /// decisions with that id, which were made before the present loss.
    async fn begin_restore(&self) -> anyhow::Result<String> {
        let mut random = [0_u8; 4];
        with_entropy(|fill| fill(&mut random))?;
        let id = format_id(random);
        let record = Item::restore_record(&id);
        match self.get(&record).await? {
            Some(_) => self.replace(&record).await?,
            None => self.create(&record, false).await?,
        }
        Ok(id)
    }

    /// Returns the id of the namespace's last restore, unless a Consortium has completed it.
    async fn open_restore(&self) -> anyhow::Result<Option<String>> {
        let record = self.get(&Item::restore_record("")).await?;
        let Some(id) = record.as_ref().and_then(Item::restore_id) else {
            return Ok(None);
        };
        let api = Api::<Consortium>::namespaced(self.client.clone(), &self.namespace);
        let consortiums = list_if_defined(&api, "Consortiums").await?;
        let is_open = !consortiums.iter().any(|it| completes(it, id));
        Ok(is_open.then(|| id.to_owned()))
    }

    /// Deletes the CertificateRequests of a Certificate. cert-manager issues a new key if the one in the Secret differs from
    /// that of its last request, but accepts a Secret for which it has no request.
    async fn delete_requests(&self, certificate: &str) -> anyhow::Result<()> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("cert-manager.io", "v1", "CertificateRequest"));
        let api = Api::<DynamicObject>::namespaced_with(self.client.clone(), &self.namespace, &resource);
        for request in list_if_defined(&api, "CertificateRequests").await? {
            if request
                .annotations()
                .get(CERTIFICATE_NAME)
                .is_some_and(|it| it == certificate)
            {
                let name = request.name_any();
                let deleted = api.delete(&name, &DeleteParams::default()).await.map(drop);
                deleted.map_err(|error| anyhow!("delete CertificateRequest {name}: {}", describe_api_error(&error)))?;
            }
        }
        Ok(())
    }

    async fn replace(&self, item: &Item) -> anyhow::Result<()> {
        let object: DynamicObject = serde_json::from_value(json!(item))?;
        let replaced = self
            .api(item.kind)
            .replace(&item.metadata.name, &PostParams::default(), &object)
            .await;
        replaced
            .map(drop)
            .map_err(|error| anyhow!("replace {}: {}", item.title(), describe_api_error(&error)))
    }

    async fn create(&self, item: &Item, dry_run: bool) -> anyhow::Result<()> {
        let params = PostParams {
            dry_run,
            field_manager: Some(MANAGER.to_owned()),
        };
        let created = self
            .api(item.kind)
            .create(&params, &serde_json::from_value(json!(item))?)
            .await;
        created
            .map(drop)
            .map_err(|error| anyhow!("create {}: {}", item.title(), describe_api_error(&error)))
    }
}

/// Lists the objects of a custom resource. A cluster that lacks its definition has none.
async fn list_if_defined<K>(api: &Api<K>, what: &str) -> anyhow::Result<Vec<K>>
where
    K: kube::Resource + Clone + serde::de::DeserializeOwned + std::fmt::Debug,
{
    match api.list(&ListParams::default()).await {
        Ok(found) => Ok(found.items),
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(vec![]),
        Err(error) => bail!("list {what}: {}", describe_api_error(&error)),
    }
}

/// Converts a Kubernetes object into a backup item. `kind` is needed because objects in a list response do not state
/// their kind.
fn item(kind: Kind, object: &DynamicObject) -> anyhow::Result<Item> {
    let mut value = json!(object);
    value["apiVersion"] = json!("v1");
    value["kind"] = json!(kind);
    Ok(serde_json::from_value(value)?)
}
