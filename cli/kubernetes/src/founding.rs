//! The site of `kubectl althing init` and of the commands of invitations: a namespace, to which objects are applied.

use std::path::Path;

use althing_cli::founding::{self, Command, Site};
use althing_cli::status::{Platform, StatusClient};
use althing_cli::terminal::output::Format;
use althing_crds::v1alpha1::{Agency, Consortium, Group, Node};
use althing_kubernetes::names;
use althing_operator::bundle_gossip::manifests_of;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, Namespace};
use althing_operator::plan::Ports;
use anyhow::{Context, anyhow, bail};
use clap::Args;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Api, Client};
use serde_json::Value;

use crate::backend::ClusterBackend;
use crate::bundle::cluster::FIELD_MANAGER;
use crate::snapshot::{self, describe_api_error};
use crate::target::{Scope, Target};

#[derive(Debug, Args)]
pub(crate) struct NoArgs {}

struct Cluster<'a> {
    target: &'a Target,
    client: Client,
    namespace: Namespace,
}

pub(crate) async fn run(target: &Target, command: &Command<NoArgs>, output: Format) -> anyhow::Result<bool> {
    let (client, Scope::Namespace(name)) = target.connect().await? else {
        bail!("an agency acts in its namespace; name it with -n");
    };
    let cluster = Cluster {
        target,
        client,
        namespace: Namespace::new(name)?,
    };
    founding::run(&cluster, command, output).await
}

impl Site for Cluster<'_> {
    fn place(&self) -> Platform {
        Platform::Cluster
    }

    fn first_port(&self) -> u16 {
        Ports::FIRST.p2p
    }

    async fn applied(&self) -> anyhow::Result<NamespaceManifests> {
        let found = snapshot::read(&self.client, &Scope::Namespace(self.namespace.to_string())).await?;
        let found = found.into_iter().next();
        Ok(found.map_or_else(|| NamespaceManifests::new(self.namespace.clone()), |it| it.manifests))
    }

    async fn received(&self, agency: &AgencyName) -> anyhow::Result<Option<String>> {
        let api = Api::<ConfigMap>::namespaced(self.client.clone(), self.namespace.as_str());
        let found = api.get_opt(&names::bundle(agency)).await;
        let found = found.map_err(|error| anyhow!("read the bundle of {agency}: {}", describe_api_error(&error)))?;
        Ok(found.and_then(|it| manifests_of(it.data?.get(names::BUNDLE_FILE)?)))
    }

    /// Not forced: a field that was patched since is a difference from the folder, which its owner must settle.
    async fn apply(&self, _: &Path, objects: &[Value], _: bool) -> anyhow::Result<()> {
        let kinds = [
            ApiResource::erase::<Consortium>(&()),
            ApiResource::erase::<Agency>(&()),
            ApiResource::erase::<Node>(&()),
            ApiResource::erase::<Group>(&()),
        ];
        for dry_run in [true, false] {
            for object in objects {
                let kind = kinds
                    .iter()
                    .find(|it| object["kind"] == it.kind)
                    .context("an unknown kind")?;
                let name = object["metadata"]["name"]
                    .as_str()
                    .context("an object without a name")?;
                let api = Api::<DynamicObject>::namespaced_with(self.client.clone(), self.namespace.as_str(), kind);
                let mut params = PatchParams::apply(FIELD_MANAGER);
                params.dry_run = dry_run;
                api.patch(name, &params, &Patch::Apply(object)).await.map_err(|error| {
                    let kind = &kind.kind;
                    let why = describe_api_error(&error);
                    anyhow!(
                        "apply {kind}/{name}: {why}. The folder is written; correct the cause, and repeat this command"
                    )
                })?;
            }
        }
        Ok(())
    }

    async fn lookout(&self) -> anyhow::Result<StatusClient> {
        Ok(StatusClient::new(ClusterBackend::connect(self.target).await?.0))
    }
}
