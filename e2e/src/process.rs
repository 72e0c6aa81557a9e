//! Running a program to its end.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail};
use tokio::process::Command;

use crate::binaries::repository;

/// How long the Go tool may take to download a module.
const DOWNLOAD: Duration = Duration::from_secs(120);

/// Runs it; its output when it ended well, else an error with the end of what it said.
pub async fn run(command: &mut Command, bound: Duration) -> anyhow::Result<String> {
    let patience = crate::patience(bound);
    let name = format!("{:?}", command.as_std());
    command.stdin(Stdio::null()).kill_on_drop(true);
    let ended = tokio::time::timeout(patience, command.output()).await;
    let output = ended.with_context(|| format!("{name}: still running after {patience:?}"))?;
    let output = output.with_context(|| format!("start {name}"))?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        bail!(
            "{name}: {}\n{said}\n{}",
            output.status,
            String::from_utf8_lossy(&output.stderr)
        );
    }
    Ok(said)
}

/// Returns the folder with the source of a Go module, at the version that `e2e/cluster/tools/TOOL` pins.
pub async fn go_module(tool: &str, module: &str) -> anyhow::Result<PathBuf> {
    let mut command = Command::new("go");
    command
        .current_dir(repository().join("e2e/cluster/tools").join(tool))
        .env("GOWORK", "off")
        .args(["mod", "download", "-json", module]);
    let answer: serde_json::Value = serde_json::from_str(&run(&mut command, DOWNLOAD).await?)?;
    Ok(answer["Dir"].as_str().context("the folder of the module")?.into())
}
