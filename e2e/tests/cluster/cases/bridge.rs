//! A Bridge, set up as docs/operations/bridges.md says. Anvil runs on the host, which pods reach through their gateway.

use alloy_sol_types::SolCall;
use althing_bridge::abi::Erc20;
use althing_bridge::rpc::Block;
use althing_bridge::testing::{Anvil, SUPPLY, deploy_token, fund, key};
use althing_e2e::bridge::with_four_agencies;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator};
use althing_e2e::{binary, run};
use anyhow::{Context, ensure};
use serde_json::json;
use tokio::process::Command;

use super::consortium::{API, CONVERGENCE, manifests, whole};

pub(crate) async fn applied_bridge_carries_a_deposit_and_a_withdrawal(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let anvil = Anvil::start(31_337, &["--host", &host])?;
    let user = key("user")?;
    let foreign = anvil.client()?;
    fund(&foreign, user.address()).await?;
    let token = deploy_token(&foreign, &user).await?;
    let folder = tempfile::tempdir()?;
    let key_file = folder.path().join("user.key");
    std::fs::write(&key_file, alloy_primitives::keccak256("user").to_string())?;
    let plugin = async |words: &str| {
        let mut command = Command::new(binary("kubectl-althing")?);
        command.env("KUBECONFIG", case.target().kubeconfig());
        command
            .arg("bridge")
            .args(words.split(' '))
            .args(["-n", case.namespace(), "--key"])
            .arg(&key_file);
        run(&mut command, CONVERGENCE).await
    };

    let _operator = Operator::start(&case).await?;
    let nodes = with_four_agencies(&manifests(4));
    case.apply(&format!(
        "{nodes}---\n{{apiVersion: v1, kind: Secret, metadata: {{name: foreign}}, stringData: {{urls: '{}'}}}}",
        anvil.url
    ))
    .await?;
    whole(&case, CONVERGENCE).await?;
    let spec = json!({
        "group": "group-1", "token": {"address": token}, "signers": [{"agency": "agency-a"}, {"agency": "agency-b"}], "threshold": 2,
        "limits": {"minimum": "1", "daily": "1000000000000"},
        "foreign": {"chainId": anvil.chain_id, "endpointsSecretName": "foreign", "finality": {"depth": 0}},
    });
    case.apply(&format!(
        "{{{API}, kind: Bridge, metadata: {{name: rlc}}, spec: {spec}}}"
    ))
    .await?;
    let bridge = Object::of(&case, "bridges", "rlc");
    bridge
        .wait_for_condition("Reconciling", "NotDeployed", CONVERGENCE)
        .await?;
    for signer in bridge.get().await?["status"]["signers"].as_array().context("signers")? {
        fund(&foreign, serde_json::from_value(signer["account"].clone())?).await?;
    }

    let contracts = plugin("deploy -o json").await?;
    bridge.change(&serde_json::from_str(&contracts)?).await?;
    let refusal = bridge
        .wait_for_condition("Reconciling", "WrongEndpoints", CONVERGENCE)
        .await?;
    ensure!(refusal.contains("althing.dev/secret-of=bridge.rlc"), "{refusal}");
    let agents = async || {
        let sets = case.list("statefulsets").await?;
        anyhow::Ok(
            sets.iter()
                .filter(|it| it["metadata"]["labels"]["althing.dev/kind"] == "Bridge")
                .count(),
        )
    };
    ensure!(agents().await? == 0, "an agent has a Secret without the label");
    case.kubectl(&["label", "secret", "foreign", "althing.dev/secret-of=bridge.rlc"])
        .await?;
    whole(&case, CONVERGENCE).await?;

    plugin("deposit 3").await?;
    plugin("withdraw 1").await?;
    let balance = Erc20::balanceOfCall::new((user.address(),));
    let left = foreign.call(token, &balance, Block::Latest).await?;
    ensure!(
        left == alloy_primitives::U256::from(SUPPLY - 2_000_000_000),
        "the user has {left}"
    );

    // The plugin signs with the agents' keys from their Secrets.
    let file = folder.path().join("pause.json").display().to_string();
    let bare = async |words: &[&str]| {
        let mut command = Command::new(binary("kubectl-althing")?);
        command.env("KUBECONFIG", case.target().kubeconfig());
        run(
            command.args(["bridge", "-n", case.namespace()]).args(words),
            CONVERGENCE,
        )
        .await
    };
    std::fs::write(&file, bare(&["propose", "pause", "--chain", "foreign"]).await?)?;
    bare(&["sign", &file, "--as", "agency-a"]).await?;
    let refusal = plugin(&format!("execute {file}"))
        .await
        .err()
        .context("one agency paused the bridge")?;
    ensure!(
        refusal.to_string().contains("1 of 2 signatures (agency-a)"),
        "{refusal}"
    );
    bare(&["sign", &file, "--as", "agency-b"]).await?;
    plugin(&format!("execute {file}")).await?;

    let refusal = bridge.delete().await.err().context("a deployed Bridge was deleted")?;
    ensure!(format!("{refusal:#}").contains("allowDelete"), "{refusal:#}");
    let mut removal = json!({"spec": {"contracts": null}});
    let refusal = bridge
        .change(&removal)
        .await
        .err()
        .context("its contracts were removed")?;
    ensure!(format!("{refusal:#}").contains("allowDelete"), "{refusal:#}");
    removal["spec"]["allowDelete"] = json!(true);
    bridge.change(&removal).await?;
    case.eventually("the agents to go", CONVERGENCE, || async {
        ensure!(agents().await? == 0, "they are there");
        Ok(())
    })
    .await?;
    ensure!(
        case.get("secret/rlc.agency-a-agent-key").await?.is_some(),
        "its key is gone"
    );
    Ok(())
}
