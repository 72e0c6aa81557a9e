//! The agents' own transactions.

use alloy_primitives::{Address, Bytes};
use althing_bridge::rpc::Block;
use althing_bridge::{Fees, Unsigned, testing};
use althing_bridge_types::{Cause, Side};
use serde_json::json;

use crate::rig::{ALICE, Rig};

#[tokio::test]
async fn an_agent_without_gas_signs_and_another_delivers() {
    let mut rig = Rig::new().await;
    let poor = rig.keys[0].address();
    rig.anvil(Side::Foreign, "anvil_setBalance", json!([poor, "0x1"])).await;
    rig.start();
    rig.deposit(rig.user.address(), 100).await;
    rig.agents[1].completes(1, 0).await.unwrap();
    rig.withdraw(10).await;
    rig.withdraw(10).await;
    rig.agents[1].completes(1, 2).await.unwrap();
    rig.agents[0]
        .reports(Cause::NoGas, "1 wei on the foreign chain")
        .await
        .unwrap();
    testing::fund(&rig.clients.foreign, poor).await.unwrap();
    rig.completes(1, 2).await;
}

#[tokio::test]
async fn a_stuck_nonce_and_a_rising_price_are_outbid() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    rig.anvil(Side::Foreign, "evm_setAutomine", json!([false])).await;
    // Each agent has left a transaction in the pool before a restart.
    let Fees { max, tip } = rig.clients.foreign.fees().await.unwrap();
    for key in &rig.keys[..2] {
        let (_, raw) = key
            .sign_transaction(&Unsigned {
                chain_id: rig.clients.foreign.chain_id(),
                nonce: 0,
                gas: 21_000,
                fees: Fees { max: max * 2, tip },
                to: Address::ZERO.into(),
                data: Bytes::new(),
            })
            .unwrap();
        rig.anvil(Side::Foreign, "eth_sendRawTransaction", json!([raw])).await;
    }
    rig.withdraw(10).await;
    rig.agents[0]
        .reports(Cause::TransactionsStuck, "nonce 0")
        .await
        .unwrap();

    // No block takes less than fifty times the old price.
    let price = format!("{:#x}", max * 50);
    for _ in 0..1000 {
        rig.anvil(Side::Foreign, "anvil_setNextBlockBaseFeePerGas", json!([price]))
            .await;
        rig.mine(1).await;
        rig.after_reading(0).await;
        if rig.balance(Side::Foreign, ALICE).await > 0 {
            break;
        }
    }
    assert_eq!(rig.balance(Side::Foreign, ALICE).await, 10);
    let nonce = async |agent: usize| {
        rig.clients
            .foreign
            .nonce(rig.keys[agent].address(), Block::Latest)
            .await
            .unwrap()
    };
    assert!(nonce(0).await <= 1 && nonce(1).await <= 1);
}
