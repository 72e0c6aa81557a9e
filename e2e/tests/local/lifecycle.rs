//! Up, up again, down.

use std::time::{Duration, Instant};

use althing_e2e::{Consortium, report_time, repository};

use crate::room;

#[tokio::test(flavor = "multi_thread")]
async fn sample_starts_twice_and_is_removed_cleanly() {
    let _room = room::enter().await;
    let sample = repository().join("deploy").join("samples").join("four-agencies");
    let consortium = Consortium::start_folder(&sample).await.unwrap();
    let members = consortium.members().unwrap();
    assert_eq!(members.len(), 6, "{members:?}");
    for (group, number) in [(1, 0), (2, 4)] {
        let height = consortium
            .member(number)
            .unwrap()
            .rpc(group)
            .unwrap()
            .height()
            .await
            .unwrap();
        assert!(height > 1, "group {group} is at height {height}");
        let log = consortium.member(number).unwrap().log();
        assert!(!log.contains("block committed"), "each block has a line:\n{log}");
        let summary = format!("ledger{{chain=20260 group={group}}}: blocks committed");
        assert!(log.contains(&summary), "no line names the ledger:\n{log}");
    }

    let again = Instant::now();
    let table = consortium.up().await.unwrap();
    report_time("the second up", again.elapsed(), Duration::from_secs(10)).unwrap();
    assert!(
        table.contains("6 of 6 nodes are ready") && table.trim_end().ends_with("althing web"),
        "{table}"
    );
    // Without -f, `up` takes the manifests of the last time.
    let mut shown = String::new();
    for command in ["up", "status"] {
        let output = consortium.althing().unwrap().arg(command).output().await.unwrap();
        shown = String::from_utf8(output.stdout).unwrap();
        assert!(
            output.status.success(),
            "{shown}{}",
            String::from_utf8_lossy(&output.stderr)
        );
        assert!(shown.lines().all(|line| line.chars().count() <= 80), "{shown}");
    }
    let names = members.iter().map(|member| member.name.as_str());
    for words in names.chain(["PBFT", "4 of 4", "one more failure stops it"]) {
        assert!(shown.contains(words), "{words} is not in the tables:\n{shown}");
    }
    let same: Vec<u32> = consortium.members().unwrap().iter().map(|member| member.pid).collect();
    assert_eq!(
        same,
        members.iter().map(|member| member.pid).collect::<Vec<_>>(),
        "a second up restarted a node"
    );

    consortium.down().await.unwrap();
    for member in &members {
        assert!(!member.is_alive(), "{} still runs as {}", member.name, member.pid);
    }
}
