//! A new program on one machine, and suspension.

use std::io::Write;
use std::path::Path;
use std::time::Duration;

use althing_e2e::{Consortium, Manifests, binary, run, until};

use crate::room;

const SOON: Duration = Duration::from_secs(60);

/// The node's program with other contents, as a new release has them.
fn release(path: &Path) -> anyhow::Result<()> {
    std::fs::copy(binary("althing-node")?, path)?;
    Ok(std::fs::File::options().append(true).open(path)?.write_all(b"next")?)
}

/// The nodes that run this file.
fn running(consortium: &Consortium, program: &Path) -> Vec<String> {
    let members = consortium.members().unwrap_or_default().into_iter();
    let runs_it = |pid| std::fs::read_link(format!("/proc/{pid}/exe")).is_ok_and(|it| it == program);
    members.filter(|it| runs_it(it.pid)).map(|it| it.name).collect()
}

async fn althing(consortium: &Consortium, command: &str) -> anyhow::Result<String> {
    run(consortium.althing()?.arg(command), SOON).await
}

#[tokio::test(flavor = "multi_thread")]
async fn new_program_stops_where_it_ends_and_else_reaches_all() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await?;
    let next = consortium.scratch().canonicalize()?.join("althing-node");
    release(&next)?;
    let path = next.to_string_lossy();
    let options = |seconds| ["--node-binary", &path, "--canary-seconds", seconds];

    let log = consortium.scratch().join("up.log");
    let output = std::fs::File::create(&log)?;
    let mut up = consortium.up_command(&options("600"))?;
    let mut up = up
        .stdout(output.try_clone()?)
        .stderr(output)
        .kill_on_drop(true)
        .spawn()?;
    // A node that ends before `up` has seen it start causes another error.
    until("the canary period begins", SOON, || async {
        std::fs::read_to_string(&log).is_ok_and(|it| it.contains("runs on the canary"))
    })
    .await?;
    let first = running(&consortium, &next);
    for member in consortium.members()?.iter().filter(|it| first.contains(&it.name)) {
        member.kill().await?;
    }
    assert!(
        !tokio::time::timeout(althing_e2e::patience(SOON), up.wait())
            .await??
            .success()
    );
    let said = std::fs::read_to_string(&log)?;
    assert!(
        said.contains("has crashed on") && said.contains("former program"),
        "{said}"
    );
    assert_eq!(running(&consortium, &next).len(), 1);
    let status = consortium.althing()?.arg("status").output().await?;
    assert_eq!(String::from_utf8(status.stdout)?.matches("althing-node@").count(), 2);

    // The way back has no canary period, and restarts only the node that had the new program.
    let before = consortium.members()?;
    consortium.up_with(&["--canary-seconds", "600"]).await?;
    let mut restarted = consortium.members()?;
    restarted.retain(|now| before.iter().all(|it| it.pid != now.pid));
    assert_eq!((restarted.len(), running(&consortium, &next).len()), (1, 0));
    consortium.up_with(&options("1")).await?;
    assert_eq!(running(&consortium, &next).len(), 4);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn suspended_nodes_are_no_fault_and_keep_their_ledgers() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = Manifests::uniform(4, 1);
    let consortium = Consortium::start(&manifests).await?;
    let first = consortium.agreed(&consortium.members()?, 1, 1, SOON).await?;
    let declare = |text: String| std::fs::write(consortium.manifests().join("consortium.yaml"), text);
    for (before, after, left) in [
        ("{name: node-2}\nspec: {", "suspend: true, ", 3),
        ("  chainId: 20260\n", "  suspend: true\n", 0),
    ] {
        declare(manifests.render().replace(before, &format!("{before}{after}")))?;
        consortium.up().await?;
        assert_eq!(consortium.members()?.len(), left);
        assert_eq!(
            althing(&consortium, "status").await?.matches("suspended").count(),
            4 - left
        );
        althing(&consortium, "doctor").await?;
    }
    declare(manifests.render())?;
    consortium.up().await?;
    assert_eq!(consortium.agreed(&consortium.members()?, 1, 1, SOON).await?, first);
    Ok(())
}
