//! A deal between two groups, whose link a relayer of the operator serves (docs/guides/links.md).

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::SolCall;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Ledger, Object, Operator};
use althing_e2e::trade::{self, OPEN, Terms, Trader, balanceOfCall, deal_id, offerCall, payCall, statesCall};
use althing_e2e::{binary, run, until};
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use super::consortium::{CONVERGENCE, manifests, whole};

async fn plugin(case: &Case, words: &str) -> anyhow::Result<String> {
    let mut command = Command::new(binary("kubectl-althing")?);
    command.env("KUBECONFIG", case.target().kubeconfig());
    run(
        command.args(words.split(' ')).args(["-n", case.namespace()]),
        CONVERGENCE,
    )
    .await
}

/// Declares the link of the Group `own` to `peer`, and casts the votes of these agencies.
pub(super) async fn open_link(case: &Case, own: &str, peer: &str, voters: &[&str]) -> anyhow::Result<()> {
    let offer: Value = serde_json::from_str(&plugin(case, &format!("link offer --group {peer} -o json")).await?)?;
    let link =
        json!({"chainId": offer["chainId"], "offer": offer["offer"], "trustDays": 14, "generation": 1, "change": 1});
    let group = Object::group(case, own);
    group.change(&json!({"spec": {"agreed": {"links": [link]}}})).await?;
    let id = case.eventually("the proposal to wait for a person", CONVERGENCE, || async {
        let change = group.get().await?["status"]["changes"][0].clone();
        ensure!(change.to_string().contains("must approve"), "{change}");
        change["id"].as_str().map(str::to_owned).context("it has no id")
    });
    let id = id.await?;
    for voter in voters {
        plugin(case, &format!("vote {id} --as {voter}")).await?;
    }
    Ok(())
}

pub(crate) async fn relayer_of_the_operator_settles_a_deal(case: Case) -> anyhow::Result<()> {
    let _operator = Operator::start(&case).await?;
    let one_group = manifests(1);
    let (_, group) = one_group.rsplit_once("---\n").context("find the Group")?;
    let second = group.replace("group-1", "group-2").replace("groupId: 1", "groupId: 2");
    case.apply(&format!("{one_group}---\n{second}")).await?;
    let [delivery, payment] = trade::compile().await?;
    whole(&case, CONVERGENCE).await?;
    let trader = async |group, code| {
        let ledger = Ledger::new(&case, group, &["node-0"]);
        Trader::deploy(ledger.rpc("node-0").await?, ledger.account("a trader").await?, code).await
    };
    let mut seller = trader(1, &delivery).await?;
    let mut payer = trader(2, &payment).await?;
    seller.pair_with(&payer).await?;
    payer.pair_with(&seller).await?;
    open_link(&case, "group-1", "group-2", &["agency-a"]).await?;
    open_link(&case, "group-2", "group-1", &["agency-a"]).await?;

    // The offer crosses while the relayer reaches the peer by a Secret, as that of another consortium.
    let client = case
        .get("secrets/agency-a-sdk-key")
        .await?
        .context("find the client's key")?;
    let urls = json!({"urls": format!("https://node-0.{}.svc:8545/group/2", case.namespace())});
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "peer"}, "data": client["data"], "stringData": urls});
    case.apply(&secret.to_string()).await?;
    let group = Object::group(&case, "group-1");
    let declare = async |relayers: Value| group.change(&json!({"spec": {"local": {"relayers": relayers}}})).await;
    declare(json!([{"chainId": payer.chain_id, "agency": "agency-a", "endpointsSecretName": "peer"}])).await?;
    case.eventually("the Secret to be refused", CONVERGENCE, || async {
        let conditions = group.get().await?["status"]["conditions"].to_string();
        ensure!(
            conditions.contains("althing.dev/secret-of=group.group-1"),
            "{conditions}"
        );
        Ok(())
    })
    .await?;
    let set = format!("statefulsets/group-1-{}-relay", payer.chain_id);
    ensure!(
        case.get(&set).await?.is_none(),
        "the relayer has a Secret without the label"
    );
    case.kubectl(&["label", "secret", "peer", "althing.dev/secret-of=group.group-1"])
        .await?;

    let buyer = Address::repeat_byte(0xb0);
    let terms = Terms {
        payer: payer.account.address(),
        payee: buyer,
        price: U256::from(5),
        deadline: U256::from(u64::MAX),
    };
    let offer = offerCall::new((B256::ZERO, buyer, U256::from(7), Address::ZERO, terms));
    ensure!(seller.send(seller.contract, [offer]).await? == 1);
    let id = deal_id(seller.account.address(), B256::ZERO);
    let has_arrived = || async { payer.read(payer.contract, statesCall::new((id,))).await == Some(OPEN) };
    until("the offer", CONVERGENCE, has_arrived).await?;

    // The decision crosses after the relayer has been removed, and declared again with the agency's own nodes.
    declare(json!([])).await?;
    case.eventually("the relayer to be removed", CONVERGENCE, || async {
        let pod = case.get(&format!("{}-0", set.replace("statefulsets", "pods"))).await?;
        ensure!(case.get(&set).await?.is_none() && pod.is_none());
        Ok(())
    })
    .await?;
    ensure!(payer.send(payer.contract, [payCall::new((id,))]).await? == 1);
    declare(json!([{"chainId": payer.chain_id, "agency": "agency-a"}])).await?;
    let is_delivered = || async { seller.read(seller.token, balanceOfCall::new((buyer,))).await == Some(7) };
    until("the delivery", CONVERGENCE, is_delivered).await?;
    let status = group.get().await?["status"].clone();
    ensure!(status["relayers"][0]["account"].is_string(), "{status}");
    Ok(())
}
