//! A chain takes back final blocks (spec/bridge.md 5).

use althing_bridge::Call;
use althing_bridge_types::{Cause, Side, Stage, Status};
use serde_json::json;

use crate::rig::{ALICE, Rig};

#[tokio::test]
async fn a_reorganisation_beyond_finality_gets_no_second_signature() {
    let mut rig = Rig::new().await;
    rig.agents[0].start().unwrap();
    rig.deposit(ALICE, 100).await;
    let is_signed = |it: &Status| it.transfers.iter().any(|it| it.signers.len() == 1);
    rig.agents[0].until(is_signed).await.unwrap();
    rig.anvil(Side::Foreign, "anvil_reorg", json!([1, []])).await;
    rig.deposit(ALICE, 7).await;
    rig.agents[0]
        .reports(Cause::Unreconciled, "has taken back its final block")
        .await
        .unwrap();

    // With nothing, it finds its own signature on the group.
    rig.start();
    let problem = rig.agents[0]
        .reports(Cause::Unreconciled, "this agent has signed")
        .await;
    assert!(problem.unwrap().remedy.contains("propose resume --bridge test"));
    assert_eq!(rig.nonce(Side::Home, 0).await, 1);
    rig.resume().await;
    assert_eq!(rig.completes(1, 0).await.problems, []);
    assert_eq!(rig.balance(Side::Home, ALICE).await, 7);
}

#[tokio::test]
async fn a_restore_stops_new_agents_and_voids_old_signatures() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    let backup = rig.anvil(Side::Home, "evm_snapshot", json!([])).await;
    rig.withdraw(100).await;
    rig.completes(1, 1).await;
    // A second withdrawal is signed but not paid, and its sender keeps the signatures.
    for key in &rig.keys {
        rig.anvil(Side::Foreign, "anvil_setBalance", json!([key.address(), "0x0"]))
            .await;
    }
    rig.mine(1).await;
    rig.withdraw(200).await;
    let is_signed = |it: &Status| it.transfers[0].stage == Stage::Deliverable;
    let kept = Call {
        to: rig.deployment.sides.foreign.mailbox,
        data: rig.agents[0].until(is_signed).await.unwrap().transfers[0]
            .delivery
            .clone()
            .unwrap(),
    };

    rig.declare(althing_bridge::agent::testing::Agent::kill);
    rig.anvil(Side::Home, "evm_revert", json!([backup])).await;
    for key in &rig.keys {
        althing_bridge::testing::fund(&rig.clients.foreign, key.address())
            .await
            .unwrap();
    }
    rig.withdraw(30).await;
    rig.start();
    rig.agents[0].reports(Cause::Unreconciled, "lacks 100").await.unwrap();
    assert_eq!(rig.after_reading(0).await.transfers[0].signers.len(), 0);

    // A new epoch does not excuse the deficit.
    rig.resume().await;
    let has_begun = |it: &Status| it.chains.iter().any(|it| it.foreign.epoch == 2);
    rig.agents[0].until(has_begun).await.unwrap();
    rig.agents[0].reports(Cause::Deficit, "lacks 100").await.unwrap();
    let refusal = rig.clients.foreign.transact(&rig.user, &kept).await.unwrap_err();
    assert!(refusal.to_string().contains("another epoch"), "{refusal}");
    rig.fill_lock(100).await;
    rig.completes(1, 1).await;
    rig.start();
    assert_eq!(rig.completes(1, 1).await.problems, []);
    assert_eq!(rig.balance(Side::Foreign, ALICE).await, 130);
}

#[tokio::test]
async fn a_restore_to_before_a_reconciliation_needs_another() {
    let mut rig = Rig::new().await;
    let backup = rig.anvil(Side::Home, "evm_snapshot", json!([])).await;
    rig.resume().await;
    rig.warm_up().await;
    rig.anvil(Side::Home, "evm_revert", json!([backup])).await;
    rig.agents[1].start().unwrap();
    for agent in &rig.agents[..2] {
        agent
            .reports(Cause::Unreconciled, "the group has not executed the last resumption")
            .await
            .unwrap();
    }
    rig.resume().await;
    rig.completes(1, 0).await;
    assert_eq!(rig.balance(Side::Home, rig.user.address()).await, 1000);
}
