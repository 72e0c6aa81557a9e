//! The sample of seed 004, on a cluster.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Ledger, Operator, sample};
use althing_e2e::{RpcError, seals_in_turn};
use anyhow::ensure;
use serde_json::json;

use super::consortium::{CONVERGENCE, whole};
use super::keys::light;

const NODES: [&str; 5] = ["node-0", "node-1", "node-2", "node-3", "node-4"];

pub(crate) async fn home_chain_has_four_peers_each_and_seals_in_turn(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    case.apply(&light(&sample("home-chain", case.namespace())?)?).await?;
    whole(&case, CONVERGENCE).await?;
    let stranger = Ledger::new(&case, 1, &NODES);
    let application_at = async |node: &str| {
        let object = format!("ledgernode/{node}");
        let agency = case
            .kubectl(&["get", &object, "--output=jsonpath={.spec.agency}"])
            .await?;
        stranger.clone().for_application_of(&agency).rpc(node).await
    };
    for node in NODES {
        case.eventually(&format!("four peers of {node}"), CONVERGENCE, || async {
            let peers = application_at(node).await?.quantity("net_peerCount", json!([])).await?;
            ensure!(peers == 4, "it has {peers}");
            Ok(())
        })
        .await?;
        let answer = stranger.rpc(node).await?.height().await;
        let is_refused = matches!(answer, Err(RpcError::Refused { code: 4100, .. }));
        ensure!(is_refused, "{node} answers a client without a certificate: {answer:?}");
    }
    seals_in_turn(&application_at("node-4").await?, NODES.len(), 2).await?;
    operator.stop().await
}
