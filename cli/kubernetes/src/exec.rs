//! Runs the node's program in the node's pod, which has the credentials for its database and its backup target.

use althing_cli::terminal::output;
use althing_operator::lower::CONTAINER;
use althing_operator::names;
use althing_planner::name::NodeName;
use anyhow::{Context, anyhow};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use kube::api::AttachParams;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

/// The path of the node's executable in its container image.
const PROGRAM: &str = "/althing-node";

/// Runs `althing-node` with `arguments` in the node's pod, and forwards its standard error. Returns whether it
/// succeeded, and its standard output.
pub(crate) async fn run_node(pods: Api<Pod>, node: &NodeName, arguments: &[String]) -> anyhow::Result<(bool, String)> {
    let name = names::pod(node);
    let failed = |error: kube::Error| {
        anyhow!("run {PROGRAM} in pod {name}: {error}; the pod must run, and you need get and create on pods/exec")
    };
    let pod = pods.get(&name).await.map_err(failed)?;
    let mut containers = pod.spec.into_iter().flat_map(|spec| spec.containers);
    // The container's own arguments tell the program where the node's configuration is.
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
