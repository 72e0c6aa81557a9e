//! Two agencies change the consensus protocol of a group, as docs/guides/import-state.md describes.

use althing_e2e::cluster::Case;
use althing_e2e::table;
use anyhow::ensure;
use serde_json::{Value, json};

use super::consortium::CONVERGENCE;
use super::sovereign::{Home, TWO_AGENCIES_NODES, form, group, tell_each_other, two_agencies};

const SEATS: [&str; 2] = ["agency-a", "agency-b"];

/// Runs `kubectl althing state` with these arguments and the agency's own file, and returns its JSON output.
async fn state(home: &Home, arguments: &str) -> anyhow::Result<Value> {
    let file = home.inbox().join("main.snapshot");
    let line = format!("state -o json {arguments} {}", file.display());
    let outcome = home.plugin.run(&Vec::from_iter(line.split(' '))).await?;
    ensure!(outcome.code == Some(0), "{outcome:?}");
    Ok(serde_json::from_str(&outcome.out)?)
}

pub(crate) async fn raft_group_with_tables_continues_as_a_pbft_group(case: Case) -> anyhow::Result<()> {
    let homes = two_agencies(&case).await?;
    let [a, b] = homes.as_slice() else {
        anyhow::bail!("two agencies")
    };
    let mut old = group(1, &TWO_AGENCIES_NODES, &SEATS);
    old["spec"]["genesis"]["consensus"] = json!({"type": "Raft"});
    form(&[a, b], &old).await?;
    let ledger = a.ledger(1, a.nodes());
    let account = ledger.account("a shop").await?;
    let rpc = ledger.rpc("node-0").await?;
    table::create(&account, &rpc).await?;
    table::add(&account, &rpc, "tea").await?;

    let snapshot = state(a, "export --group group-1 --node node-0 --out").await?["snapshot"].take();
    let of_same_block = format!("export --group group-1 --height {} --out", snapshot["sourceBlock"]);
    let of_b = case.eventually("B to export that block", CONVERGENCE, || state(b, &of_same_block));
    ensure!(of_b.await?["snapshot"] == snapshot, "B has another snapshot");

    let mut new = group(2, &TWO_AGENCIES_NODES, &SEATS);
    new["spec"]["genesis"]["snapshot"] = snapshot;
    for home in [a, b] {
        home.put("group-2.yaml", &new.to_string()).await?;
        home.text("ledgergroup/group-2", "genesisHash").await?;
    }
    tell_each_other(&[a, b]).await?;
    case.eventually("the Group to wait for its snapshot", CONVERGENCE, || async {
        let conditions = b.status("ledgergroup/group-2", "conditions").await?;
        let waits =
            |it: &Value| it["type"] == "Ready" && it["status"] == "False" && it["reason"] == "SnapshotNotLoaded";
        ensure!(
            conditions.as_array().is_some_and(|all| all.iter().any(waits)),
            "{conditions}"
        );
        Ok(())
    })
    .await?;
    state(b, "load --group group-2").await?;
    a.is_ready("Group", &["group-2"]).await?;
    let ledger = a.ledger(2, a.nodes());
    let rpc = ledger.rpc("node-0").await?;
    case.eventually("A to have the table", CONVERGENCE, || table::names(&rpc))
        .await?;
    table::add(&ledger.account("a shop").await?, &rpc, "salt").await?;
    let names = table::names(&rpc).await?;
    ensure!(names == ["tea", "salt"], "{names:?}");
    Ok(())
}
