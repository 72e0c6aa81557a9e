//! The files that the web console's forms write are taken by `kubectl apply` as they are.

use althing_e2e::Browser;
use althing_e2e::cluster::Case;
use anyhow::{Context, ensure};
use serde_json::json;

use super::consortium::{CONVERGENCE, Running, node_id};
use super::kubectl::Plugin;
use super::votes::agreed;

pub(crate) async fn files_of_the_forms_are_taken_by_kubectl_apply(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 4).await?;
    let plugin = Plugin::new(&case)?;
    let mut browser = Browser::start_with(&mut plugin.command(&["web"])).await?;
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("written.yaml").display().to_string();
    let download = "await page.goto(args[0], { waitUntil: 'commit' });
        const [it] = await Promise.all([page.waitForEvent('download'), page.click('#download')]); await it.saveAs(args[1])";

    // This one replaces a Group whose genesis is recorded, and so immutable.
    let role = "/make/role?group=group-1&node=node-3&role=Observer";
    browser.run(download, json!([role, file])).await?;
    case.kubectl(&["apply", "-f", &file]).await?;
    let status = agreed(&case).await?;
    let node = node_id(&case, "node-3").await?;
    ensure!(status["observers"] == json!([node]), "{status}");

    // The API server's verdict is enough for the others: further pods would only take time.
    for form in ["node", "group", "seat?group=group-1&agency=agency-a&weight=2"] {
        browser.run(download, json!([format!("/make/{form}"), file])).await?;
        let applied = case.kubectl(&["apply", "--dry-run=server", "-f", &file]).await;
        applied.with_context(|| format!("the form {form}"))?;
    }
    browser.finish().await?;
    running.ledger.advance(CONVERGENCE).await?;
    running.ends_well().await
}
