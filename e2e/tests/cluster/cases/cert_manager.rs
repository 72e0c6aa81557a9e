//! Runs cert-manager's controllers as a process of this machine. They watch one namespace, so other cases are not affected.

use std::process::Stdio;

use althing_e2e::cluster::{Case, Layout};
use althing_e2e::{go_module, repository};
use anyhow::Context;
use tokio::process::{Child, Command};

/// Installs cert-manager's definitions, and starts its controllers for the case's namespace. They end with the returned value.
pub(super) async fn start(case: &Case) -> anyhow::Result<Child> {
    let module = go_module("cert-manager", "github.com/cert-manager/cert-manager").await?;
    let definitions = module.join("deploy/crds").display().to_string();
    case.kubectl(&["apply", "--server-side", "-f", &definitions]).await?;
    case.kubectl(&[
        "wait",
        "--for=condition=Established",
        "--timeout=170s",
        "-f",
        &definitions,
    ])
    .await?;
    let program = Layout::new("any", None)?.program("cert-manager");
    Command::new("setpriv")
        .args(["--pdeathsig", "KILL"])
        .arg(program.context("run scripts/setup.sh cert-manager")?)
        .arg(case.target().kubeconfig())
        .arg(case.namespace())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .context("start cert-manager")
}

/// Returns the sample's Issuer and Certificate, which fill the Secret `chain-pair` for the Consortium `trade`.
pub(super) fn manifests() -> anyhow::Result<String> {
    let sample = std::fs::read_to_string(repository().join("deploy/samples/cert-manager/issuer/certificate.yaml"))?;
    Ok(sample
        .replace("  namespace: issued\n", "")
        .replace(": issued", ": trade"))
}
