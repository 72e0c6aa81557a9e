//! Blocks of the foreign chain with more transfers than an endpoint returns in one answer.

use alloy_primitives::U256;
use alloy_sol_types::SolCall;
use althing_bridge::testing::{self, Stray, TestToken};
use althing_bridge::{Call, Unsigned};
use althing_bridge_types::{Side, Status};
use serde_json::json;

use crate::rig::{ALICE, Rig};

/// The number of transfers in each transaction of a crowded block.
const BATCH: u64 = 50;

/// Starts a bridge whose foreign chain admits very large blocks, and gives the user wrapped tokens.
async fn roomy_rig() -> Rig {
    let mut rig = Rig::with(&["--gas-limit", "10000000000"], |_| ()).await;
    rig.declare(|it| it.config.timing.turn_ms = 20_000);
    rig.warm_up().await;
    rig
}

/// Mines one block that has `count / BATCH` transactions with `call`.
async fn mine_crowded_block(rig: &Rig, call: Call, count: u64) {
    let client = &rig.clients.foreign;
    let before = client.height().await.unwrap();
    let mut transaction = Unsigned {
        chain_id: client.chain_id(),
        nonce: client
            .nonce(rig.user.address(), althing_bridge::rpc::Block::Latest)
            .await
            .unwrap(),
        gas: 16_000_000,
        fees: client.fees().await.unwrap(),
        to: call.to.into(),
        data: call.data,
    };
    rig.anvil(Side::Foreign, "evm_setAutomine", json!([false])).await;
    let mut last = None;
    for _ in 0..count / BATCH {
        let (hash, raw) = rig.user.sign_transaction(&transaction).unwrap();
        rig.anvil(Side::Foreign, "eth_sendRawTransaction", json!([raw])).await;
        transaction.nonce += 1;
        last = Some(hash);
    }
    // The block may take longer than a request waits, and its last receipt shows when it is there.
    let _ = client.request::<serde_json::Value>("evm_mine", json!([])).await;
    assert_eq!(
        client.confirm(last.unwrap()).await.unwrap().block_number.to::<u64>(),
        before + 1
    );
    rig.anvil(Side::Foreign, "evm_setAutomine", json!([true])).await;
}

async fn stray_deliveries_stop_nothing(count: u64) {
    let mut rig = roomy_rig().await;
    let stray = testing::deploy_stray(&rig.clients.foreign, &rig.user).await.unwrap();
    let foreign = rig.deployment.sides.foreign;
    let deliver = Stray::deliverCall::new((foreign.mailbox, foreign.domain, U256::from(BATCH)));
    mine_crowded_block(&rig, Call::new(stray, &deliver), count).await;
    rig.agents[1].start().unwrap();
    rig.withdraw(10).await;
    assert_eq!(rig.completes(1, 1).await.problems, []);
}

/// Returns the bridge once a deposit and a withdrawal have arrived that were made after a block of `count` tiny deposits.
async fn transfers_pass_a_crowd_of_deposits(count: u64) -> Rig {
    let mut rig = roomy_rig().await;
    let token = rig.deployment.token;
    let mint = Call::new(token, &TestToken::mintCall::new((token, U256::from(count))));
    rig.clients.foreign.transact(&rig.user, &mint).await.unwrap();
    let Call { to, data } = rig.deployment.transfer(Side::Foreign, ALICE, U256::ONE);
    let repeat = TestToken::repeatCall::new((to, data, U256::from(BATCH)));
    mine_crowded_block(&rig, Call::new(token, &repeat), count).await;
    rig.agents[1].start().unwrap();
    rig.deposit(rig.user.address(), 1_000_000).await;
    rig.withdraw(10).await;
    let have_arrived = |status: &Status| {
        let is_paid = status
            .chains
            .iter()
            .any(|it| it.home.sent == 1 && it.home.under_way == 0);
        is_paid && status.sums.is_some_and(|it| it.supply >= U256::from(1_000_000))
    };
    let status = rig.agents[1].until(have_arrived).await.unwrap();
    assert_eq!(status.chains.unwrap().foreign.sent, count + 2);
    rig
}

#[tokio::test]
async fn hyperlane_a_stray_delivery_stops_nothing() {
    stray_deliveries_stop_nothing(BATCH).await;
}

#[tokio::test]
async fn all_deposits_of_a_crowded_block_arrive() {
    let rig = transfers_pass_a_crowd_of_deposits(300).await;
    rig.completes(302, 1).await;
    assert_eq!(rig.balance(Side::Home, ALICE).await, 300);
}

mod long {
    use super::*;

    #[tokio::test]
    async fn block_with_20_000_stray_deliveries_stops_nothing() {
        stray_deliveries_stop_nothing(20_000).await;
    }

    #[tokio::test]
    async fn block_with_20_000_deposits_only_delays_the_bridge() {
        let rig = transfers_pass_a_crowd_of_deposits(20_000).await;
        // Anvil needs many minutes for all deliveries. These are more than the agents sign at once.
        // Each hundred has its own time limit, so that only a standstill fails the test.
        for left in (175..200).rev().map(|hundreds| hundreds * 100) {
            let is_draining = |status: &Status| {
                status.obstacle().is_none() && status.chains.iter().any(|it| it.foreign.under_way < left)
            };
            rig.agents[0].until(is_draining).await.unwrap();
        }
    }
}
