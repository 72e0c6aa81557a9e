//! Two companies that have founded a group by invitation, for cases that go on from there.

use althing_e2e::Edition;
use althing_e2e::cluster::Case;
use anyhow::ensure;

use super::sovereign::{Home, Reach};

async fn types(home: &Home, words: &[&str]) -> anyhow::Result<()> {
    let folder = home.folder().to_string_lossy();
    let outcome = home.plugin.run(&[words, &["-f", &folder]].concat()).await?;
    ensure!(outcome.code == Some(0), "{words:?}: {outcome:?}");
    Ok(())
}

/// Agency A with node-0 to node-2, and agency B with node-3, which seal group-1.
pub(crate) async fn founded(case: &Case) -> anyhow::Result<Vec<Home>> {
    let a = Home::new(
        case,
        Edition::Standard,
        ("agency-a", &["node-0", "node-1", "node-2"]),
        Reach::Names,
    )
    .await?;
    let b = Home::new(case, Edition::Standard, ("agency-b", &["node-3"]), Reach::Names).await?;
    found((&a, &[]), (&b, &[])).await?;
    Ok(vec![a, b])
}

/// Runs the commands with which agency A and agency B found group-1. Each comes with further options for its `init`
/// or `join`.
pub(crate) async fn found((a, init): (&Home, &[&str]), (b, join): (&Home, &[&str])) -> anyhow::Result<()> {
    let file = |name: &str| a.inbox().join(name).display().to_string();
    let [invitation, application, welcome] = ["invitation", "application", "welcome"].map(file);
    let [a_nodes, b_nodes] = [a, b].map(|home| format!("--nodes={}", home.nodes().join(",")));
    types(a, &[&["init", "trade", "--agency=agency-a", &a_nodes], init].concat()).await?;
    types(a, &["invite", "agency-b", "--out", &invitation]).await?;
    types(
        b,
        &[&["join", &invitation, &b_nodes, "--out", &application], join].concat(),
    )
    .await?;
    types(a, &["admit", &application, "--out", &welcome]).await?;
    let phrase = std::fs::read_to_string(a.folder().join("founding-phrase.txt"))?;
    types(a, &["accept", &welcome, "--phrase", &phrase, "--no-wait"]).await?;
    types(b, &["accept", &welcome, "--phrase", &phrase]).await?;
    a.is_ready("Group", &["group-1"]).await
}
