//! `kubectl althing console`: FISCO's console commands about the nodes of a namespace.

use althing_cli::ExitStatus;
use althing_cli::console::{Access, ConsoleArgs, ConsoleBackend, RunningNode, run};
use althing_cli::status::Backend;
use althing_cli::terminal::output::Format;
use althing_cli::vote::NamespaceIndex;
use althing_crds::v1alpha1::Cryptography as Declared;
use althing_kubernetes::names;
use althing_operator::name::AgencyName;
use althing_operator::pki::PrivateKey;
use althing_types::genesis::Cryptography;
use anyhow::Context;
use serde_json::Value;

use crate::backend::ClusterBackend;
use crate::target::Target;

/// Opens the console on the nodes of a namespace.
pub(crate) async fn console(target: &Target, options: &ConsoleArgs, output: Format) -> anyhow::Result<ExitStatus> {
    let (backend, index) = ClusterBackend::connect(target).await?;
    run(ClusterConsole { backend, index }, options, output).await
}

struct ClusterConsole {
    backend: ClusterBackend,
    index: NamespaceIndex,
}

impl ConsoleBackend for ClusterConsole {
    fn index(&self) -> &NamespaceIndex {
        &self.index
    }

    fn program(&self) -> &'static str {
        "kubectl althing"
    }

    fn nodes(&self) -> anyhow::Result<Vec<RunningNode>> {
        let snapshot = self.backend.snapshot();
        let manifests = &snapshot.manifests;
        // The manifests list the groups, but the chain decides membership, so every node is a candidate for every group.
        let groups = manifests.groups.iter().filter_map(|(name, group)| {
            let id = althing_operator::group_id(group)?.get();
            Some((id, name.clone()))
        });
        let groups: Vec<_> = groups.collect();
        let running = self.backend.running().into_iter().filter_map(|(name, port)| {
            let declared = manifests.nodes.get(&name)?;
            Some(RunningNode {
                agency: AgencyName::new(declared.spec.agency.clone()).ok()?,
                end_point: format!("{}.{}.svc:{}", names::node(&name), self.backend.namespace(), port),
                name,
                groups: groups.clone(),
            })
        });
        Ok(running.collect())
    }

    async fn request(&self, node: &RunningNode, path: &str, request: &Value, access: Access) -> anyhow::Result<Value> {
        match access {
            Access::Public => self.backend.post(&node.name, path, request).await,
            Access::Admin => self.backend.administer(&node.name, path, request).await,
        }
    }

    async fn key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey> {
        self.backend.governance_key(agency).await
    }

    async fn cryptography(&self) -> anyhow::Result<Cryptography> {
        let snapshot = self.backend.snapshot();
        let consortiums = &snapshot.manifests.consortiums;
        let (_, consortium) = consortiums
            .first_key_value()
            .context("no Consortium is in this namespace")?;
        Ok(match consortium.spec.cryptography {
            Declared::Standard => Cryptography::Standard,
            Declared::SM => Cryptography::Sm,
        })
    }
}
