//! Follows the commands of the README, with the programs that are already built.

use std::time::Duration;

use althing_e2e::{Page, Shell};

use crate::room;

/// The time limit for the commands of one block.
const COMMANDS: Duration = Duration::from_secs(180);
/// Stands in for `make up`, on a copy of the sample to which the test can add a manifest.
const UP: &str = "althing up -f sample";

#[tokio::test]
async fn the_sample_is_healthy_and_takes_a_transaction_and_a_second_group() {
    let _room = room::enter().await;
    let readme = Page::read("../README.md").unwrap();
    let shell = Shell::new().unwrap();
    let run = async |commands: &str| shell.run_commands(commands, COMMANDS).await.unwrap();

    run("cp -r deploy/samples/quickstart sample").await;
    let summary = run(UP).await;
    assert_eq!(healthy_groups(&summary), 1, "{summary}");
    let status = run("althing status").await;
    assert!(status.contains("group 1: no agency alone can stop"), "{status}");
    let findings = run("althing doctor -o json || true").await;
    assert!(!findings.contains("PowerConcentrated"), "{findings}");

    let promised = readme.section("## Try it").unwrap().blocks("text").unwrap().concat();
    assert!(summary.contains(&promised), "{promised} is not in:\n{summary}");

    // The sample runs on other ports here, so the URL comes from the output of `up`. The README selects the group by its name.
    let url = summary.split_whitespace().find(|word| word.ends_with("/group/1"));
    let url = url.unwrap().replace("/group/1", "/group/trade");
    let send = |request: &str| format!("curl -sS -d @sample/requests/{request}.json {url}\n");
    let output = run(&(send("send") + &send("receipt"))).await;
    assert!(output.contains(r#""status":"0x1""#), "{output}");

    let manifest = &readme.blocks("yaml").unwrap()[0];
    std::fs::write(shell.folder().join("sample/payments.yaml"), manifest).unwrap();
    let summary = run(UP).await;
    assert_eq!(healthy_groups(&summary), 2, "{summary}");
    assert!(!summary.contains("no manifest"), "{summary}");

    run("rm sample/payments.yaml").await;
    let summary = run(UP).await;
    assert!(
        summary.contains("Group 2 has no manifest and keeps running"),
        "{summary}"
    );
}

/// Counts the groups in the output of `althing up` that have four live sealers and can tolerate a failure.
fn healthy_groups(summary: &str) -> usize {
    let is_healthy = |line: &&str| line.contains("4 of 4") && line.ends_with("healthy");
    summary.lines().filter(is_healthy).count()
}
