//! Transactions that trigger bugs in execution halt no node (ADR 0120). `althing-node-next` has the bugs planted.

use alloy_primitives::{Bytes, TxKind};
use althing_e2e::{Consortium, Manifests, PATIENCE, binary, run, until_some};
use althing_test_faults::Bug;
use anyhow::ensure;

use crate::room;

/// Each bug, with the words by which `doctor` names it.
const BUGS: [(Bug, &str); 6] = [
    // The residue comes first, while no leader checks its blocks before it proposes them.
    (Bug::Residue, "stateRoot is"),
    (Bug::Panic, "execution panicked: a planted panic"),
    (Bug::Error, "execution failed: a planted error"),
    (Bug::SealingError, "storage was written for account"),
    (Bug::ResidueOfUndo, "stateRoot is"),
    (Bug::Mint, "it creates 1 wei"),
];

#[tokio::test(flavor = "multi_thread")]
async fn group_goes_on_and_doctor_names_each_planted_bug() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let programs = tempfile::tempdir()?;
    std::os::unix::fs::symlink(binary("althing")?, programs.path().join("althing"))?;
    std::os::unix::fs::symlink(binary("althing-node-next")?, programs.path().join("althing-node"))?;
    let consortium = Consortium::start_with_programs(&Manifests::uniform(4, 1), Some(programs.path())).await?;
    let nodes = consortium.members()?;
    let rpc = nodes[0].rpc(1)?;
    let honest = consortium.account("honest", &rpc).await?;

    for (nonce, (bug, cause)) in (0..).zip(BUGS) {
        let sender = consortium.account(&format!("{bug:?}"), &rpc).await?;
        let (raw, faulty) = sender.sign(0, TxKind::Call(bug.address()), Bytes::new(), 21_000);
        rpc.send_raw(&raw).await?;
        let sound = rpc.send_raw(&honest.nothing(nonce).0).await?;
        rpc.mined(sound, PATIENCE).await?;

        let headline = format!("transaction {faulty} from {}", sender.address());
        let said = until_some("doctor to name the transaction", PATIENCE, || async {
            let said = run(consortium.althing().ok()?.arg("doctor"), PATIENCE).await;
            Some(said.unwrap_or_else(|error| error.to_string())).filter(|said| said.contains(&headline))
        })
        .await?;
        let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
        let (_, finding) = words.split_once(&headline).unwrap();
        let (why, _) = finding.split_once("Report this bug").unwrap();
        ensure!(why.contains(cause), "{bug:?}: {said}");

        let mut is_refused = false;
        for node in &nodes {
            let answer = node.rpc(1)?.send_raw(&raw).await;
            is_refused |= answer.is_err_and(|error| error.to_string().contains("triggers a fault"));
        }
        ensure!(
            is_refused,
            "{bug:?}: the node that dropped the transaction takes it again"
        );
    }

    consortium.ledgers_are_equal(1, &nodes, PATIENCE).await?;
    for node in &nodes {
        assert_eq!(node.metric("althing_group_halted{group=\"1\"}").await, Some(0.0));
        assert!(!node.log().contains('\u{1b}'), "a panic's message is sanitised");
    }
    Ok(())
}
