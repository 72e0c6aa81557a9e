//! `kubectl althing store verify`: the node's program runs in the node's pod, which has the credentials and may reach the server.

use althing_cli::store::{self, StoreBackend, VerifyArgs};
use althing_cli::terminal::output::{self, Format};
use althing_kubernetes::lower::CONTAINER;
use althing_kubernetes::names;
use althing_operator::name::NodeName;
use anyhow::{Context, anyhow};
use clap::Subcommand;
use k8s_openapi::api::core::v1::Pod;
use kube::api::AttachParams;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

use crate::backend::ClusterBackend;
use crate::target::Target;

/// The entry point of the node's image.
const PROGRAM: &str = "/althing-node";

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Check every row of a store against the certified headers, in the pod of its node
    Verify(VerifyArgs),
}

pub(crate) async fn run(target: &Target, Command::Verify(args): &Command, output: Format) -> anyhow::Result<bool> {
    let (backend, _) = ClusterBackend::connect(target).await?;
    store::verify(&backend, args, output).await
}

impl StoreBackend for ClusterBackend {
    fn nodes_with_store(&self) -> anyhow::Result<Vec<NodeName>> {
        let snapshot = self.snapshot();
        let nodes = snapshot.manifests.nodes.iter();
        let with_store = nodes.filter(|(_, node)| node.spec.storage.as_ref().is_some_and(|it| it.connection.is_some()));
        Ok(with_store.map(|(name, _)| name.clone()).collect())
    }

    fn nodes_with_backups(&self) -> anyhow::Result<Vec<NodeName>> {
        let snapshot = self.snapshot();
        let with_backups = snapshot
            .manifests
            .nodes
            .iter()
            .filter(|(_, node)| node.spec.backup.is_some());
        Ok(with_backups.map(|(name, _)| name.clone()).collect())
    }

    async fn run_node(&self, node: &NodeName, arguments: &[String]) -> anyhow::Result<(bool, String)> {
        let pods = self.api::<Pod>();
        let name = names::pod(node);
        let failed = |error: kube::Error| {
            anyhow!("run {PROGRAM} in pod {name}: {error}; the pod must run, and you need get and create on pods/exec")
        };
        let pod = pods.get(&name).await.map_err(failed)?;
        let mut containers = pod.spec.into_iter().flat_map(|spec| spec.containers);
        // They name the configuration.
        let own = containers.find(|it| it.name == CONTAINER).and_then(|it| it.args);
        let command = [&[PROGRAM.to_owned()], &own.unwrap_or_default()[..], arguments].concat();
        let parameters = AttachParams::default().container(CONTAINER);
        let mut process = pods.exec(&name, command, &parameters).await.map_err(failed)?;
        let streams = process.stdout().zip(process.stderr()).zip(process.take_status());
        let ((mut stdout, stderr), status) = streams.context("the API server gave no output of the pod")?;
        let mut report = String::new();
        let progress = async {
            let mut lines = BufReader::new(stderr).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                output::line_to_stderr(&line);
            }
        };
        let (read, ()) = futures::join!(stdout.read_to_string(&mut report), progress);
        read.with_context(|| format!("read the output of pod {name}"))?;
        let status = status.await;
        let status = status.with_context(|| format!("the connection to pod {name} ended before the program did"))?;
        Ok((status.status.as_deref() == Some("Success"), report))
    }
}
