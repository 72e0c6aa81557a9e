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
    let file = |name: &str| a.inbox().join(name).display().to_string();
    let [invitation, application, welcome] = ["invitation", "application", "welcome"].map(file);
    types(
        &a,
        &["init", "trade", "--agency=agency-a", "--nodes=node-0,node-1,node-2"],
    )
    .await?;
    types(&a, &["invite", "agency-b", "--out", &invitation]).await?;
    types(&b, &["join", &invitation, "--nodes=node-3", "--out", &application]).await?;
    let phrase = std::fs::read_to_string(b.folder().join("application-phrase.txt"))?;
    types(&a, &["admit", &application, "--phrase", &phrase, "--out", &welcome]).await?;
    let phrase = std::fs::read_to_string(a.folder().join("phrase.txt"))?;
    types(&b, &["accept", &welcome, "--phrase", &phrase]).await?;
    a.is_ready("Group", &["group-1"]).await?;
    Ok(vec![a, b])
}
