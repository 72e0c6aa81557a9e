//! What Flux and Argo CD need to run as processes of this machine: a way to start a controller, and the definitions of their kinds.

use std::fs::File;
use std::path::Path;
use std::process::Stdio;

use anyhow::Context;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::site::Site;

/// Returns a command for a controller of the site's cluster; its first argument must be the program. The controller keeps its
/// temporary files in `folder`, and logs to `name.log` there. It ends when its `Child` is dropped or this process ends.
pub(crate) fn command(site: &Site, folder: &Path, name: &str) -> anyhow::Result<Command> {
    let path = folder.join(format!("{name}.log"));
    let log = File::create(&path).with_context(|| format!("create {}", path.display()))?;
    let mut command = Command::new("setpriv");
    command
        .args(["--pdeathsig", "KILL"])
        .env("KUBECONFIG", site.case().target().kubeconfig())
        .env("TMPDIR", folder)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .kill_on_drop(true);
    Ok(command)
}

/// Returns the definition of a kind that accepts any content. It stands in for one that comes with a part of the tool that is not
/// installed.
pub(crate) fn definition(group: &str, version: &str, kind: &str, plural: &str) -> Value {
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group,
            "names": {"kind": kind, "plural": plural},
            "scope": "Namespaced",
            "versions": [{
                "name": version, "served": true, "storage": true,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}},
            }],
        },
    })
}

/// Applies definitions, and waits until the API server serves their kinds.
pub(crate) async fn define(site: &Site, definitions: &[Value]) -> anyhow::Result<()> {
    for definition in definitions {
        site.case().apply(&definition.to_string()).await?;
    }
    let established = ["wait", "--for=condition=Established", "--timeout=30s", "crd", "--all"];
    site.kubectl(&established).await.map(drop)
}
