//! An operator whose clock is wrong.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Operator, Options};
use anyhow::ensure;

use super::scene::{CONVERGED, Scene};

const TOLD: Duration = Duration::from_secs(60);

fn replica(name: &str) -> Options {
    Options {
        replica: Some(name.to_owned()),
        ..Options::default()
    }
}

pub(crate) async fn fast_clock_issues_nothing_and_locks_no_successor_out(case: Case) -> anyhow::Result<()> {
    let mut scene = Scene::under(&case, 1, replica("first")).await?;
    scene.operator.halt().await?;
    let mut options = replica("fast");
    let library = althing_e2e::faketime_library()?.display().to_string();
    let faked = [
        ("LD_PRELOAD", library.as_str()),
        ("FAKETIME", "+20d"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ];
    options.environment = faked.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let fast = Operator::start_with(&case, options).await?;
    let certificate = "secret/node-0-certificate";
    case.kubectl(&["delete", certificate]).await?;
    case.eventually("the Node to name the clock", TOLD, || async {
        let node = case.kubectl(&["get", "ledgernode/node-0", "--output=json"]).await?;
        ensure!(node.contains("set the clock that is wrong"), "{node}");
        Ok(())
    })
    .await?;
    ensure!(case.kubectl(&["get", certificate]).await.is_err(), "it was issued");

    fast.kill().await?;
    let _successor = Operator::start_with(&case, replica("successor")).await?;
    case.eventually("the certificate", CONVERGED, || async {
        case.kubectl(&["get", certificate]).await
    })
    .await?;
    Ok(())
}
