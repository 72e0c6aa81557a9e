//! Follows docs/guides/extensions.md: the example is built outside the workspace, and switched on in a running group.

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell, binary, first_missing, repository};
use anyhow::Context;

use crate::room;

/// The time limit for the commands of one block. One of them compiles the node's own crates again.
const COMMANDS: Duration = Duration::from_secs(1_800);
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";
/// The address of the sample's group on the page.
const URL: &str = "http://127.0.0.1:8545/group/1";

/// Lets Cargo reuse the workspace's compiled dependencies, for which it needs the same folder and the same settings.
fn share_build_directory(shell: &mut Shell) -> anyhow::Result<std::path::PathBuf> {
    let program = binary("althing-node")?;
    let target = program.ancestors().nth(2).context("find the build directory")?;
    shell.set("CARGO_TARGET_DIR", target);
    let manifest = std::fs::read_to_string(repository().join("Cargo.toml"))?;
    let profiles = &manifest[manifest.find("\n[profile.dev]").context("find the profiles")?..];
    let own = std::fs::read_to_string(repository().join(".cargo/config.toml")).unwrap_or_default();
    std::fs::create_dir(shell.folder().join(".cargo"))?;
    std::fs::write(shell.folder().join(".cargo/config.toml"), own + profiles)?;
    Ok(target.to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn example_is_built_outside_the_workspace_and_switched_on_by_a_vote() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let page = Page::read("guides/extensions.md")?;
    let mut shell = Shell::new()?;
    shell.set("ALTHING", repository());
    shell.install("cast", &repository().join(CAST))?;
    let target = share_build_directory(&mut shell)?;
    let build = page.section("## Build the example")?;
    shell.run_commands(&build.blocks("sh")?[0], COMMANDS).await?;
    std::os::unix::fs::symlink(target, shell.folder().join("counter-node/target"))?;
    let run = async |commands: &str| {
        let script = format!("{MACHINE_FUNCTIONS}\ncd counter-node\n{commands}");
        shell.run_commands(&script, COMMANDS).await
    };
    // Runs the block `index` of a section, and compares what it prints with the section's block of text `shown`.
    let follow = async |section: &Page, index: usize, shown: usize, url: &str| {
        let printed = run(&section.blocks("sh")?[index].replace(URL, url)).await?;
        let missing = first_missing(&section.blocks("text")?[shown], &printed, |text| text);
        anyhow::ensure!(missing.is_none(), "{missing:?} is not in:\n{printed}");
        Ok(())
    };
    follow(&build, 1, 0, URL).await?;

    let vote = page.section("## Switch it on by a vote")?;
    let summary = run(&vote.blocks("sh")?[0]).await?;
    let url = summary.split_whitespace().find(|word| word.ends_with("/group/1"));
    let url = url.context("`up` prints no URL")?;
    run(&vote.blocks("sh")?[1]).await?;
    // The page's reader is slower than the sealers' attestations.
    run("eventually '[ $(althing approvals | grep -c lacks) = 4 ]'").await?;
    follow(&vote, 2, 0, url).await?;
    let findings = run("doctor").await?;
    assert!(findings.contains("lacks"), "{findings}");
    follow(&vote, 3, 1, url).await?;
    follow(&page.section("## Call it")?, 0, 0, url).await?;

    let fields = run("althing state export --group 1 --out counter.snapshot").await?;
    let listed = r#"extensions: [{"name":"counter","version":1,"address":"0x5001"}]"#;
    assert!(fields.contains(listed), "{fields}");

    // The stock program stops the group on its node, and the ledger there stays usable.
    run(&format!(
        r#"althing stop importer-0
        cd "$ALTHING_STATE"/quickstart/nodes/importer-0
        {} -c config.ini >stock.txt 2>&1 &
        trap "kill $!; wait $! || true" EXIT
        eventually "grep -r 'version 1 of the extension counter, which this program does not have' stock.txt log""#,
        binary("althing-node")?.display()
    ))
    .await?;
    run("althing restart importer-0").await?;

    run(&page.section("## Build an image")?.blocks("sh")?[0]).await?;
    assert!(shell.folder().join("counter-node/image/node.tar").is_file());
    Ok(())
}
