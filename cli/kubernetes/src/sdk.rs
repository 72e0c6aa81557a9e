//! `kubectl althing sdk`: copies the credentials and configuration of an agency's applications from their Secret to a
//! folder, or to a Secret in another namespace.
//!
//! Users run this with their own permissions, because the operator never copies a key (spec/safety.md 3).

use std::path::PathBuf;

use althing_cli::sdk::{SdkArgs, SdkFolder};
use althing_cli::terminal::output::{self, Format};
use althing_operator::names::{self, label};
use althing_operator::secrets;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::AgencyName;
use althing_planner::plan::Identity;
use althing_planner::sdk;
use anyhow::{anyhow, ensure};
use clap::{ArgGroup, Args};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::PostParams;
use kube::{Api, ResourceExt};

use crate::backend::{ClusterBackend, Purpose};
use crate::snapshot::describe_api_error;
use crate::target::Target;

/// The annotation that records the origin of a copied SDK Secret, as `NAMESPACE/AGENCY`. The copy has none of the
/// operator's labels, because those would make an operator read it.
const SOURCE_ANNOTATION: &str = "althing.dev/sdk-of";

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("place").required(true).args(["out", "to_namespace"])))]
pub(crate) struct Options {
    #[command(flatten)]
    sdk: SdkArgs,
    /// The folder to write; run the command again to renew it
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Write a Secret to this namespace instead; run the command again to renew it
    #[arg(long, value_name = "NAMESPACE")]
    to_namespace: Option<String>,
    /// The name of that Secret
    #[arg(long, value_name = "NAME", default_value = "althing-sdk", conflicts_with = "out")]
    secret: String,
}

pub(crate) async fn run(target: &Target, options: &Options, format: Format) -> anyhow::Result<bool> {
    let backend = ClusterBackend::connect(target, Purpose::Command).await?;
    let agency = &options.sdk.agency;
    let here = backend.namespace();
    let snapshot = backend.snapshot();
    let agencies = snapshot.manifests.agencies.iter();
    let own: Vec<_> = agencies
        .filter(|(_, it)| it.spec.external.is_none())
        .map(|(name, _)| name.as_str())
        .collect();
    ensure!(
        own.contains(&agency.as_str()),
        "no agency {agency} has its keys in namespace {here}; there are: {}",
        own.join(", ")
    );
    let secret = names::key_secret(&Identity::Sdk(agency.clone()));
    let files = secrets::texts(&backend.secret(&secret).await?);
    let peers = files.get(sdk::CONFIG).map(|text| sdk::peers(text)).unwrap_or_default();
    let folder = SdkFolder::new(&options.sdk, files, peers)?;
    if let Some(out) = &options.out {
        folder.write(out, format)?;
        if options.sdk.peers.is_empty() {
            output::warning(
                "these are cluster IPs; outside the cluster, name the address of a load balancer with --peer",
            );
        }
    }
    if let Some(there) = &options.to_namespace {
        let destination = format!("Secret {} in namespace {there}", options.secret);
        let api = Api::namespaced(backend.api::<Secret>().into_client(), there);
        copy(
            &folder,
            &api,
            (&options.secret, &destination),
            format!("{here}/{agency}"),
        )
        .await?;
        let steps = format!(
            "Mount it at {}, and label the pod {}=true.\n",
            sdk::MOUNT_PATH,
            label::CLIENT
        );
        folder.report(&destination, sdk::MOUNT_PATH, &steps, format)?;
        if there != here && !admits(&snapshot.manifests, agency, there) {
            output::warning(format!(
                "no node of {agency} admits namespace {there} yet; add it to spec.rpc.clientNamespaces of the Nodes, or to \
                 spec.local.service.clientNamespaces of one of their Groups"
            ));
        }
    }
    Ok(true)
}

/// Writes the SDK files to the Secret `name`, which `destination` describes in messages. An existing Secret is updated
/// only if it was copied from the same `source`.
async fn copy(
    folder: &SdkFolder,
    api: &Api<Secret>,
    (name, destination): (&str, &str),
    source: String,
) -> anyhow::Result<()> {
    let failed = |error| anyhow!("write {destination}: {}", describe_api_error(&error));
    let found = api.get_opt(name).await.map_err(failed)?;
    let is_new = found.is_none();
    let mut secret = found.unwrap_or_default();
    ensure!(
        is_new || secret.annotations().get(SOURCE_ANNOTATION) == Some(&source),
        "{destination} already exists and is no copy of {source}; nothing was changed. Choose another name with --secret"
    );
    let changes = folder.changes(destination, sdk::MOUNT_PATH, &secrets::texts(&secret))?;
    let changes = changes
        .into_iter()
        .map(|(file, text)| (file, ByteString(text.into_bytes())));
    secret.data.get_or_insert_default().extend(changes);
    secret.metadata.name = Some(name.to_owned());
    secret.annotations_mut().insert(SOURCE_ANNOTATION.to_owned(), source);
    // Both requests fail if somebody else has written since the Secret was read.
    let written = if is_new {
        api.create(&PostParams::default(), &secret).await
    } else {
        api.replace(name, &PostParams::default(), &secret).await
    };
    written.map(drop).map_err(failed)
}

/// Returns whether the manifests list `namespace` as a client namespace of one of the agency's nodes or their groups,
/// so that a NetworkPolicy lets its client pods connect.
fn admits(manifests: &NamespaceManifests, agency: &AgencyName, namespace: &str) -> bool {
    let own = manifests
        .nodes
        .values()
        .filter(|node| node.spec.agency == agency.as_str());
    let joined = own
        .clone()
        .flat_map(|node| &node.status)
        .flat_map(|status| &status.groups);
    let groups = joined.filter_map(|name| manifests.groups.get(name.as_str()));
    let by_nodes = own
        .flat_map(|node| &node.spec.rpc)
        .flat_map(|rpc| &rpc.client_namespaces);
    let services = groups.filter_map(|group| group.spec.service());
    by_nodes
        .chain(services.flat_map(|service| &service.client_namespaces))
        .any(|admitted| admitted == namespace)
}

#[cfg(test)]
mod tests {
    use althing_crds::examples;
    use althing_planner::name::{GroupName, Namespace, NodeName};
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn group_admits_only_to_the_agencies_of_its_nodes() {
        let mut node = examples::node();
        let mut group = examples::group();
        let agency = AgencyName::new(&node.spec.agency).unwrap();
        group.spec.local = from_value(json!({"service": {"clientNamespaces": ["far"]}})).unwrap();
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        manifests.groups.insert(GroupName::new("one").unwrap(), group);
        for (joined, is_admitted) in [("two", false), ("one", true)] {
            node.status = from_value(json!({"groups": [joined]})).unwrap();
            manifests.nodes.insert(NodeName::new("node").unwrap(), node.clone());
            assert_eq!(admits(&manifests, &agency, "far"), is_admitted);
        }
    }
}
