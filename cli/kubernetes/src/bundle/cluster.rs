//! Exports bundles (files of agencies' certificates and addresses) from a namespace of a cluster, and imports them into
//! one.

use std::path::Path;

use althing_cli::bundle::export::{self, GenesisDocuments, signed_groups};
use althing_cli::bundle::import::{Document, plan_import};
use althing_cli::bundle::{Confirmation, ExportArgs, ImportArgs, import_into};
use althing_cli::terminal::output::Format;
use althing_crds::v1alpha1::Consortium;
use althing_operator::names;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, Namespace};
use anyhow::{Context, anyhow, bail};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::json;

use super::balancers;
use crate::snapshot::{self, describe_api_error};
use crate::target::{Scope, Target};

/// The field manager name for server-side apply. It is the one that `kubectl apply --server-side` uses, so that either
/// tool can update the fields that the other wrote.
pub(crate) const FIELD_MANAGER: &str = "kubectl";

/// Writes the namespace's bundle (a file of agencies' certificates and addresses) to standard output. Returns false if
/// something had to be left out.
pub(super) async fn export(target: &Target, args: &ExportArgs, output: Format) -> anyhow::Result<bool> {
    let (client, scope) = target.connect().await?;
    if scope == Scope::All {
        bail!("a bundle is exported from only one namespace; name it with -n");
    }
    let snapshot = snapshot::read(&client, &scope).await?;
    let Some(snapshot) = snapshot.first() else {
        bail!("no consortium, agency, group or node in {scope}");
    };
    export::check_names(&snapshot.manifests, args)?;
    let mut notes = vec![];
    let genesis = read_genesis_documents(&client, &snapshot.manifests, args, &mut notes).await;
    let documents = export::documents(&snapshot.manifests, args, &genesis, &mut notes);
    let nodes = export::own_nodes(&snapshot.manifests, args);
    notes.extend(balancers::unadvertised_addresses(&client, snapshot.manifests.namespace.as_str(), nodes).await);
    export::write(&documents, &notes, &scope.to_string(), output)
}

async fn read_genesis_documents(
    client: &Client,
    manifests: &NamespaceManifests,
    args: &ExportArgs,
    notes: &mut Vec<String>,
) -> GenesisDocuments {
    let mut found = GenesisDocuments::new();
    for (name, _) in signed_groups(manifests, args) {
        match document_of(client, manifests.namespace.as_str(), name).await {
            Ok(document) => drop(found.insert(name.clone(), document)),
            Err(error) => notes.push(format!(
                "Group/{name} is exported without its genesis document: {}",
                althing_cli::describe_error(&error)
            )),
        }
    }
    found
}

async fn document_of(client: &Client, namespace: &str, group: &GroupName) -> anyhow::Result<String> {
    let name = names::genesis(group);
    let api: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let found = api
        .get_opt(&name)
        .await
        .map_err(|error| anyhow::anyhow!("{}", describe_api_error(&error)))?;
    let mut data = found
        .and_then(|found| found.data)
        .with_context(|| format!("ConfigMap/{name} is not there"))?;
    let document = data.remove(names::GENESIS_FILE);
    document.with_context(|| format!("ConfigMap/{name} has no {}", names::GENESIS_FILE))
}

/// Prints the changes that importing a bundle (a file of agencies' certificates and addresses) would make. Returns
/// false if the import would be refused.
pub(super) async fn compare(target: &Target, args: &ImportArgs, output: Format) -> anyhow::Result<bool> {
    let (_, current) = read_manifests(target).await?;
    plan_import(&current, args)?.print_diff(output)
}

/// Imports a bundle (a file of agencies' certificates and addresses) into the namespace, or into `folder` if there is
/// one. If any of its objects is refused, applies nothing and returns false.
pub(super) async fn import(
    target: &Target,
    args: &ImportArgs,
    folder: Option<&Path>,
    output: Format,
) -> anyhow::Result<bool> {
    let (client, current) = read_manifests(target).await?;
    let plan = plan_import(&current, args)?;
    if let Some(folder) = folder {
        import_into(folder, &current.namespace, &plan)?;
    } else if plan.is_accepted() {
        let written = plan.documents_to_write(&current.namespace);
        for document in &written {
            dry_run(&client, current.namespace.as_str(), document).await?;
        }
        for confirmation in plan.confirmations() {
            confirm(&client, &current, confirmation).await?;
        }
        for document in &written {
            apply(&client, current.namespace.as_str(), document, false).await?;
        }
    }
    plan.print_result(output)
}

/// Writes `spec.confirmedKeys` of a Consortium.
async fn confirm(client: &Client, current: &NamespaceManifests, confirmation: &Confirmation) -> anyhow::Result<()> {
    let name = &confirmation.consortium;
    let api: Api<Consortium> = Api::namespaced(client.clone(), current.namespace.as_str());
    let patch = json!({"spec": {"confirmedKeys": confirmation.entries}});
    let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(&patch)).await;
    patched
        .map(drop)
        .map_err(|error| anyhow!("Consortium/{name}: {}", describe_api_error(&error)))
}

/// Reads the namespace's manifests, which are empty if it has no Althing objects.
pub(super) async fn read_manifests(target: &Target) -> anyhow::Result<(Client, NamespaceManifests)> {
    let (client, scope) = target.connect().await?;
    let Scope::Namespace(name) = &scope else {
        bail!("a bundle is read into one namespace; name it with -n");
    };
    let namespace = Namespace::new(name.clone()).with_context(|| format!("the namespace {name}"))?;
    let snapshot = snapshot::read(&client, &scope).await?.into_iter().next();
    let current = snapshot.map_or_else(|| NamespaceManifests::new(namespace), |snapshot| snapshot.manifests);
    Ok((client, current))
}

/// Applies one manifest from another agency's exported bundle as a dry run, and fails if the resulting spec would
/// differ from what that agency signed. That happens when another field manager owns a field that the bundle lacks,
/// because server-side apply keeps such a field.
async fn dry_run(client: &Client, namespace: &str, document: &Document) -> anyhow::Result<()> {
    let outcome = apply(client, namespace, document, true).await?;
    let Some(left) = document.difference(&outcome.data["spec"]) else {
        return Ok(());
    };
    let path = left.field.replace('.', "/");
    bail!(
        "{}: {} would stay as it is, because another field manager owns it; the bundle has {}. Nothing was applied. Remove the field \
         first: kubectl patch {} {} -n {namespace} --type=json --patch='[{{\"op\": \"remove\", \"path\": \"/{path}\"}}]'",
        document.object(),
        left.field,
        left.after.as_deref().unwrap_or("no such field"),
        document.kind.plural,
        document.name,
    )
}

async fn apply(
    client: &Client,
    namespace: &str,
    document: &Document,
    is_dry_run: bool,
) -> anyhow::Result<DynamicObject> {
    let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), namespace, &document.kind);
    let mut params = PatchParams::apply(FIELD_MANAGER).force();
    params.dry_run = is_dry_run;
    let applied = api.patch(&document.name, &params, &Patch::Apply(&document.value)).await;
    applied.map_err(|error| anyhow!("{}: {}", document.object(), describe_api_error(&error)))
}
