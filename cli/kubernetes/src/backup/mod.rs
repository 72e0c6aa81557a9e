//! `kubectl althing namespace backup FILE` and `restore`, which save and restore the state that is neither in Git nor on a
//! volume: keys, certificates and the operator's records (docs/guides/backup.md).
//!
//! A restore reads a file, or has `download` fetch the operator's backup through a `pod`. The package
//! `althing-key-backup` decrypts it, and decides whether it belongs in the namespace, with the signs that `original` finds. `decisions` records that.
//! The restore then creates the missing objects, and `groups` recovers
//! the ledgers. The only key that it overwrites is one that cert-manager has just issued, and that was never used.

pub(crate) mod decisions;
mod download;
mod groups;
pub(crate) mod ledger_pods;
mod original;
mod pod;
mod rehearse;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use althing_cli::terminal::output::{self, Format};
use althing_operator::key_backup::archive::{Archive, CERTIFICATE_NAME, Item, Kind, has_genesis, is_rebuilding};
use althing_operator::names::{MANAGER, label};
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::restore::how_to_complete;
use althing_planner::backup::target::declared;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::Namespace;
use althing_planner::plan::Platform;
use althing_types::key_backup::KeyBackupId;
use anyhow::{Context, anyhow, bail, ensure};
use clap::Args;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Secret};
use kube::api::{ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, PostParams};
use kube::{Api, Client, ResourceExt};
use serde::Serialize;
use serde_json::json;

use self::decisions::Record;
use crate::snapshot::{self, describe_api_error};
use crate::target::{Scope, Target};
use althing_cli::restore_groups::{Outcome, RecoverArgs};
use althing_cli::wait::Wait;
use althing_key_backup::encryption;
use althing_key_backup::provenance::{OLD_NODES_MUST_BE_OFF, Provenance, left_out, parse_backup_name};
use althing_key_backup::revocations::{LastRevocation, check_revocations, stale_revocations};

/// How long a restore waits for cert-manager to issue a pair.
const ISSUER_TIMEOUT: Duration = Duration::from_mins(1);

/// The subcommands of `kubectl althing namespace`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Write the keys, certificates and genesis records of the namespace to an encrypted file
    Backup(BackupArgs),
    /// Restore a lost namespace from its backup target, a file or a copy; no key in use is overwritten
    Restore(RestoreArgs),
    /// Restore the backups on scratch volumes, compare them with the live ledgers, and print a report; nothing is changed
    Rehearse(rehearse::RehearseArgs),
    /// Accept that the keys which a restored namespace still lacks are lost, so that the operator generates new ones
    CompleteRestore,
    /// Declare that a group of a restored namespace has never had a block, so that it starts at block 0. If it has had one, this
    /// forks it
    StartGroup {
        /// The name of the Group, which you should apply afterwards
        group: String,
    },
    /// Give up a key backup that is newer than the namespace, so that the operator writes backups again. They lack the keys that
    /// only this one has
    SupersedeBackup {
        /// The backup that the condition KeysBackedUp names
        #[arg(value_name = "NAME", value_parser = parse_backup_name)]
        backup: KeyBackupId,
    },
}

/// Runs a `namespace` subcommand, and returns whether it succeeded.
pub(crate) async fn run(target: &Target, command: &Command, format: Format) -> anyhow::Result<bool> {
    match command {
        Command::Backup(options) => Box::pin(backup(target, options, format)).await,
        Command::Restore(options) => Box::pin(restore(target, options, format)).await,
        Command::Rehearse(options) => Box::pin(rehearse::run(target, options, format)).await,
        Command::CompleteRestore => {
            let store = Store::connect(target).await?;
            Box::pin(decisions::complete(store.record().await?, format)).await
        }
        Command::StartGroup { group } => {
            let store = Store::connect(target).await?;
            Box::pin(decisions::start_group(store.record().await?, group, format)).await
        }
        Command::SupersedeBackup { backup } => {
            let store = Store::connect(target).await?;
            let secrets = Api::namespaced(store.client.clone(), &store.namespace);
            Box::pin(decisions::supersede(store.record().await?, secrets, backup, format)).await
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// The file to write; it must not exist
    file: PathBuf,
    /// An age or SSH public key to encrypt the backup to; may be given several times
    #[arg(short, long = "recipient", value_name = "KEY", required = true)]
    recipients: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// A file that `namespace backup` has written [default: the newest backup in the Consortium's target]
    #[arg(requires = "identity")]
    file: Option<PathBuf>,
    /// Restore this object of the target's folder keys/ instead of the newest
    #[arg(long, value_name = "NAME", value_parser = parse_backup_name, conflicts_with = "file", requires = "identity")]
    backup: Option<KeyBackupId>,
    /// The file with the private key of one of the backup's recipients. Only a copied namespace can be restored without it
    #[arg(short, long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// The origin that the backup must have: the part of the Consortium's former status.keyBackup.name before the hyphen. Needed
    /// to restore a lost namespace from its target
    #[arg(long, value_name = "ORIGIN")]
    origin: Option<String>,
    /// Declare that the nodes of this namespace, which wrote the backup, and of every other copy of it are stopped for good, in
    /// every cluster. Needed unless the restore repairs that very namespace
    #[arg(long, value_name = "NAMESPACE")]
    original_stopped: Option<String>,
    /// When you last revoked or replaced a client key or a token: never, or a time such as 2027-01-08T14:30:00Z. An older backup is
    /// refused. Needed to restore a lost namespace from its target
    #[arg(long, value_name = "TIME")]
    last_revocation: Option<LastRevocation>,
    /// Start the nodes of a copied namespace on its copied volumes. That is safe only if the original had stopped before they were copied
    #[arg(long)]
    keep_volumes: bool,
    /// Only decrypt the backup and compare it with the namespace
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    groups: RecoverArgs,
}

/// The result of `restore`. The lists name objects as `Kind/name`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct RestoreReport {
    created: Vec<String>,
    replaced: Vec<String>,
    /// The objects of a copied namespace of which the backup has a newer version.
    updated: Vec<String>,
    kept: Vec<String>,
    /// Whether the user has to complete the restore.
    is_open: bool,
    dry_run: bool,
    /// The outcome of `--recover` for each Group.
    groups: BTreeMap<String, Outcome>,
}

impl RestoreReport {
    /// Describes what has happened to the objects of the backup.
    fn summary(&self) -> String {
        let verb = if self.dry_run { "would be" } else { "were" };
        let mut lines = vec![format!(
            "{} objects {verb} created, {} were there",
            self.created.len(),
            self.kept.len()
        )];
        lines.extend(
            self.replaced
                .iter()
                .map(|it| format!("the unused key and certificate in {it} {verb} replaced")),
        );
        if !self.updated.is_empty() {
            lines.push(format!(
                "{} objects that are older than the backup {verb} replaced",
                self.updated.len()
            ));
        }
        lines.extend(self.is_open.then(|| how_to_complete(Platform::Cluster)));
        lines.join("\n")
    }
}

async fn backup(target: &Target, options: &BackupArgs, format: Format) -> anyhow::Result<bool> {
    let file = &options.file;
    let store = Store::connect(target).await?;
    // The file would name the copy as its original.
    store.record().await?.refuse_copy()?;
    let scope = Scope::Namespace(store.namespace.clone());
    let snapshot = snapshot::read(&store.client, &scope).await?.into_iter().next();
    let manifests = snapshot
        .with_context(|| format!("no consortium, agency, group or node in {scope}"))?
        .manifests;
    let (archive, warnings) = Archive::of(&manifests, store.all_with_given().await?)?;
    for warning in warnings {
        output::warning(warning);
    }
    let encrypted = encryption::encrypt_file(&options.recipients, &serde_json::to_vec(&archive)?)?;
    let name = file.display();
    let written = File::create_new(file).and_then(|mut file| file.write_all(&encrypted).and_then(|()| file.sync_all()));
    written.with_context(|| format!("write the new file {name}"))?;
    let titles: Vec<_> = archive.items.iter().map(Item::title).collect();
    match format {
        Format::Json => output::json(&json!({"written": titles}))?,
        Format::Table => output::text(&format!("{} objects of {scope} are in {name}\n", titles.len()))?,
    }
    if declared(&manifests).is_none() {
        output::warning(
            "no Consortium has spec.backup, so restore this file before the manifests reach an empty namespace. Otherwise the \
             operator generates new keys (docs/guides/disaster-recovery.md)",
        );
    }
    Ok(true)
}

async fn restore(target: &Target, options: &RestoreArgs, format: Format) -> anyhow::Result<bool> {
    let store = Store::connect(target).await?;
    let namespace = &store.namespace;
    let mut record = store.record().await?;
    let (mut archive, last_write) = Box::pin(read_archive(&store, &record, options)).await?;
    let manifests = if options.file.is_some() && !record.is_copy() {
        None
    } else {
        let scope = Scope::Namespace(namespace.clone());
        let found = Box::pin(snapshot::read(&store.client, &scope)).await?.pop();
        found.map(|it| it.manifests)
    };
    Box::pin(check_provenance(
        &store,
        &record,
        &archive,
        manifests.as_ref(),
        last_write,
        options,
    ))
    .await
    .context("nothing was restored")?;
    archive.items.iter_mut().for_each(Item::add_missing_checkpoints);
    archive.items.iter_mut().for_each(Item::forget_uid);
    // An issuer's pairs come first: once the other objects exist, the operator uses whichever pair it finds.
    archive.items.sort_by_key(|item| item.authority().is_none());
    if let Err(error) = Box::pin(store.wait_for_issuer(&archive)).await {
        output::warning(format!(
            "{error:#}. If cert-manager issues a new key later, a rollover to that key follows"
        ));
    }
    // Compare first, because the operator may generate keys as soon as the restore has ended.
    let mut live = store.all_with_given().await?;
    if let Some(manifests) = &manifests {
        archive.ignore_unused(manifests, &mut live);
    }
    let newer = archive.lacks(&live);
    if let Some(manifests) = manifests
        .as_ref()
        .filter(|_| options.identity.is_some() && options.file.is_none())
    {
        let planted = archive.leave_out_planted(manifests, &store.all_with_given().await?);
        left_out(&planted).into_iter().for_each(output::warning);
    }
    let mut report = Box::pin(restore_objects(&store, &mut record, &archive, options)).await?;
    let print = |text: &str| match format {
        Format::Table => output::text(&format!("{text}\n")),
        Format::Json => Ok(()),
    };
    print(&report.summary())?;
    if !newer.is_empty() {
        let source = if options.file.is_some() { "file" } else { "backup" };
        output::warning(format!(
            "the {source} lacks {}, which the namespace has, so a newer backup is needed. If the reason is that one of your Secrets got a \
             new key by mistake, delete that Secret and run this command again",
            newer.join(", ")
        ));
    }
    if options.groups.recover {
        let recovered = Box::pin(groups::recover(target, &options.groups)).await;
        report.groups = recovered
            .context("the keys are restored, but not all groups; remove the cause and run this command again")?;
        for (name, outcome) in &report.groups {
            print(&format!("Group {name} {}", outcome.message))?;
        }
    } else if !options.dry_run {
        print(&format!(
            "Next: once all manifests are applied, the nodes restore their ledgers; watch kubectl althing status -n {namespace}\n\
             If a group has lost the disks of all its members, run this command again with --recover"
        ))?;
    }
    if format == Format::Json {
        output::json(&report)?;
    }
    Ok((newer.is_empty() || !options.dry_run) && !report.groups.values().any(|it| it.is_stalled))
}

/// Returns the backup that `options` select. If it comes from the target, also returns when that last received an object.
async fn read_archive(
    store: &Store,
    record: &Record,
    options: &RestoreArgs,
) -> anyhow::Result<(Archive, Option<Timestamp>)> {
    let Some(identity) = &options.identity else {
        ensure!(
            record.restore().is_some(),
            "the operator has found no copied keys in namespace {}, so give --identity with the private key for your backups",
            store.namespace
        );
        if options.original_stopped.is_none() {
            record.refuse_copy()?;
        }
        let original = Namespace::new(options.original_stopped.as_ref().unwrap_or(&store.namespace).as_str());
        let archive = Archive::of_copy(original.context("--original-stopped")?, store.all_with_given().await?);
        return Ok((archive, None));
    };
    if let Some(file) = &options.file {
        let read = || Archive::parse(&encryption::decrypt(&fs::read(file)?, identity)?);
        return Ok((read().with_context(|| format!("read {}", file.display()))?, None));
    }
    let (downloaded, archive) =
        download::fetch(&store.client, &store.namespace, identity, options.backup.as_ref()).await?;
    output::line_to_stderr(&format!("downloaded the key backup {}", downloaded.id.file_name()));
    let last_write = downloaded.last_write.and_then(|it| Timestamp::from_second(it).ok());
    if let Some(time) = last_write {
        output::line_to_stderr(&format!("the target was last written to at {time}"));
    }
    Ok((archive, last_write))
}

/// Collects the [`Provenance`] of `archive`, and checks it. `last_write` is when the target last received an object, if that is known.
async fn check_provenance(
    store: &Store,
    record: &Record,
    archive: &Archive,
    manifests: Option<&NamespaceManifests>,
    mut last_write: Option<Timestamp>,
    options: &RestoreArgs,
) -> anyhow::Result<()> {
    let source = archive.namespace.as_str();
    let destination_origin = store.origin_of(&store.namespace).await?;
    let source_origin = store.origin_of(source).await?;
    let origin = archive.origin();
    let accounts = manifests.map(|it| archive.proven_accounts(it)).unwrap_or_default();
    let live = store.all().await?;
    let running = Box::pin(original::nodes_in_cluster(store, archive)).await?;
    let consortiums = manifests.into_iter().flat_map(|it| it.consortiums.values());
    let applied_at = consortiums
        .filter_map(|it| it.metadata.creation_timestamp.as_ref().map(|time| time.0))
        .min();
    // A namespace whose nodes may run writes to the target and answers by itself. Keys do not show that, because Git may supply them.
    let is_idle = record.is_copy() || (record.restore().is_none() && !has_genesis(&live));
    let foreign = |write: Option<Timestamp>| write.filter(|time| is_idle && Some(*time) > applied_at);
    let provenance = Provenance {
        platform: Platform::Cluster,
        is_file: options.file.is_some() || options.identity.is_none(),
        origin: origin.as_deref(),
        accounts: &accounts,
        source,
        source_origin: source_origin.as_deref(),
        destination: &store.namespace,
        destination_origin: destination_origin.as_deref(),
        expected_origin: options.origin.as_deref(),
        is_original: (options.identity.is_some() || !record.is_copy()) && archive.was_written_among(&live),
        running: &running,
        foreign_write: foreign(last_write),
        copied_volumes: &[],
        original_stopped: options.original_stopped.as_deref(),
    };
    provenance.check_origin()?;
    if options.dry_run {
        return Ok(());
    }
    provenance.check_single_copy(Timestamp::now())?;
    if !provenance.is_file && !provenance.is_original {
        check_revocations(archive.time(), options.last_revocation, manifests)?;
    }
    if !is_idle || provenance.is_original {
        return Ok(());
    }

    // These checks take longer, so they come last.
    let mut answering = vec![];
    if let Some(manifests) = manifests {
        answering = Box::pin(original::nodes_at_their_addresses(archive, manifests)).await;
        if last_write.is_none() && declared(manifests).is_some() {
            last_write = Some(Box::pin(download::last_write(&store.client, &store.namespace)).await?);
        }
        if let Some(time) = last_write.filter(|_| answering.is_empty()) {
            last_write = Some(Box::pin(original::watch_target(store, manifests, time)).await?);
        }
    }
    let mut copied_volumes = vec![];
    if record.is_copy() && !options.keep_volumes {
        copied_volumes = store.claims().await?;
    }
    let provenance = Provenance {
        running: &answering,
        foreign_write: foreign(last_write),
        copied_volumes: &copied_volumes,
        ..provenance
    };
    provenance.check_single_copy(Timestamp::now())
}

/// Creates the objects of `archive` that the namespace lacks. Writes nothing if the namespace uses other keys.
async fn restore_objects(
    store: &Store,
    record: &mut Record,
    archive: &Archive,
    options: &RestoreArgs,
) -> anyhow::Result<RestoreReport> {
    let existing = store.all().await?;
    ensure!(
        !archive.is_foreign_to(&existing),
        "nothing was restored: the backup holds none of the keys that namespace {} has. Check the namespace and the backup",
        store.namespace
    );
    // Everywhere but in a copy, the live objects are at least as new as a backup.
    let copied_backup = Archive::of_copy(archive.namespace.clone(), existing.clone()).id();
    let is_newer = record.is_copy() && archive.id().map(|it| it.number) > copied_backup.map(|it| it.number);
    let mut outdated = vec![];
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
            Some(live) if is_newer && (item.updates(&live) || item.is_backup_secret()) => outdated.push(item),
            Some(_) => kept.push(item.title()),
        }
    }
    ensure!(
        conflicts.is_empty(),
        "nothing was restored: namespace {} has other keys or records in {} than the backup. Check the namespace and the backup; if the \
         operator has just generated new keys, see docs/guides/disaster-recovery.md#restore-from-a-file",
        store.namespace,
        conflicts.join(", ")
    );
    let incomplete = "the restore is incomplete; remove the cause and run it again";
    // This precedes the declaration, after which the operator would hand the copy's old client keys to the nodes.
    for item in outdated.iter().filter(|_| !options.dry_run) {
        store.update(item).await.context(incomplete)?;
    }
    // The operator generates no key while this Secret is missing, and it is written last.
    let is_awaited = missing
        .iter()
        .any(|it| it.kind == Kind::Secret && it.metadata.name == BACKUP_SECRET);
    // An interrupted restore may have been of another backup, so its record is replaced.
    let is_interrupted = is_awaited && record.restore().is_some();
    if (record.is_copy() || is_interrupted || is_rebuilding(&missing, &existing)) && !options.dry_run {
        output::warning(OLD_NODES_MUST_BE_OFF);
        let is_from_target = options.identity.is_some() && options.file.is_none();
        let is_newest = is_from_target && options.backup.is_none();
        if !is_from_target {
            output::warning(stale_revocations(Platform::Cluster));
        }
        let lacks_no_key = is_awaited || (record.is_copy() && missing.is_empty());
        record.begin(is_newest && lacks_no_key).await?;
    }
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
    Ok(RestoreReport {
        created: missing.into_iter().map(Item::title).collect(),
        replaced,
        updated: outdated.into_iter().map(Item::title).collect(),
        kept,
        is_open: record.restore().is_some_and(|it| it.is_declared && !it.is_complete),
        dry_run: options.dry_run,
        groups: BTreeMap::new(),
    })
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
            (_, Scope::All) => bail!("this command covers only one namespace; name it with -n"),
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

    /// Returns the origin of `namespace`, if it has a backup Secret that the user may read.
    async fn origin_of(&self, namespace: &str) -> anyhow::Result<Option<String>> {
        let secret = self.secret_in(namespace, BACKUP_SECRET).await?;
        Ok(secret.and_then(|it| it.origin()))
    }

    /// Reads a Secret of any namespace. Another namespace has none if the user may not read it.
    async fn secret_in(&self, namespace: &str, name: &str) -> anyhow::Result<Option<Item>> {
        let resource = ApiResource::erase::<Secret>(&());
        let api = Api::<DynamicObject>::namespaced_with(self.client.clone(), namespace, &resource);
        match api.get_opt(name).await {
            Ok(found) => found.map(|secret| item(Kind::Secret, &secret)).transpose(),
            Err(kube::Error::Api(status)) if status.code == 403 && namespace != self.namespace => Ok(None),
            Err(error) => bail!(
                "read Secret {name} in namespace {namespace}: {}",
                describe_api_error(&error)
            ),
        }
    }

    async fn record(&self) -> anyhow::Result<Record> {
        Box::pin(Record::read(&self.client, &self.namespace)).await
    }

    /// Lists the names of the nodes' PersistentVolumeClaims.
    async fn claims(&self) -> anyhow::Result<Vec<String>> {
        let api = Api::<PersistentVolumeClaim>::namespaced(self.client.clone(), &self.namespace);
        let found = api.list_metadata(&ListParams::default().labels(label::OWNER)).await;
        let found = found.map_err(|error| anyhow!("list PersistentVolumeClaims: {}", describe_api_error(&error)))?;
        Ok(found.iter().map(ResourceExt::name_any).collect())
    }

    fn cert_manager_api(&self, kind: &str) -> Api<DynamicObject> {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("cert-manager.io", "v1", kind));
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }

    /// Waits until cert-manager has issued the Certificates whose Secrets are in the backup. An issuance that is under way
    /// would overwrite the restored pair.
    async fn wait_for_issuer(&self, archive: &Archive) -> anyhow::Result<()> {
        let api = self.cert_manager_api("Certificate");
        let mut wait = Wait::new(ISSUER_TIMEOUT);
        for pair in archive.items.iter().filter(|it| it.authority().is_some()) {
            let secret = pair.metadata.name.as_str();
            let is_pending = |it: &DynamicObject| {
                it.data["spec"]["secretName"] == secret && (!has_condition(it, "Ready") || has_condition(it, "Issuing"))
            };
            while list_if_defined(&api, "Certificates").await?.iter().any(is_pending) {
                wait.pause(format!("cert-manager has not issued Secret {secret}"))
                    .await?;
            }
        }
        Ok(())
    }

    /// Deletes the CertificateRequests of a Certificate. cert-manager issues a new key if the one in the Secret differs from
    /// that of its last request, but accepts a Secret for which it has no request.
    async fn delete_requests(&self, certificate: &str) -> anyhow::Result<()> {
        let api = self.cert_manager_api("CertificateRequest");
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

    /// Replaces an object even if it is immutable. The backup Secret is mutable, and protected from deletion.
    async fn update(&self, item: &Item) -> anyhow::Result<()> {
        if item.is_backup_secret() {
            return self.replace(item).await;
        }
        let deleted = self
            .api(item.kind)
            .delete(&item.metadata.name, &DeleteParams::default())
            .await;
        deleted.map_err(|error| anyhow!("delete {}: {}", item.title(), describe_api_error(&error)))?;
        self.create(item, false).await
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

/// Returns whether the object's condition of this type is `True`.
fn has_condition(object: &DynamicObject, kind: &str) -> bool {
    let mut conditions = object.data["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|it| it["type"] == kind && it["status"] == "True")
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
