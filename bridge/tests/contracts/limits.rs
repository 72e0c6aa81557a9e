//! The hook's refusals.

use alloy_primitives::{Address, B256, U256};
use althing_bridge::Call;
use althing_bridge::abi::{Hook, Router};
use althing_bridge_types::Side::{self, Foreign, Home};
use althing_bridge_types::{Fee, Limits, Settings};
use serde_json::json;

use crate::rig::{ALICE, BOB, Rig, refused};

fn limits(minimum: u64, maximum: u64, daily: u64) -> Limits {
    let [minimum, maximum, daily] = [minimum, maximum, daily].map(U256::from);
    Limits {
        minimum,
        maximum,
        daily,
    }
}

/// Gives the user wrapped tokens.
async fn funded(adjust: impl FnOnce(&mut Settings)) -> Rig {
    let rig = Rig::with(adjust).await;
    let message = rig.begin(Foreign, rig.user.address(), 100).await;
    rig.deliver(Foreign, &message).await.unwrap();
    rig
}

async fn pass_hours(rig: &Rig, side: Side, hours: u64) {
    rig.anvil(side, "evm_increaseTime", json!([hours * 3600])).await;
    rig.anvil(side, "evm_mine", json!([])).await;
}

#[tokio::test]
async fn hyperlane_a_recipient_that_would_lose_the_tokens_is_refused() {
    let rig = funded(|_| ()).await;
    for origin in Side::BOTH {
        refused(rig.transfer(origin, Address::ZERO, 1).await, "address 0");
        let there = rig.deployment.sides[origin.other()];
        for recipient in [there.router, there.mailbox, there.safe, rig.deployment.token] {
            refused(rig.transfer(origin, recipient, 1).await, "a contract of the bridge");
        }
        let long = Router::transferRemoteCall {
            destination: there.domain,
            recipient: B256::repeat_byte(1),
            amount: U256::ONE,
        };
        let call = Call::new(rig.deployment.sides[origin].router, &long);
        refused(rig.send(origin, &call).await, "no address");
        refused(rig.transfer(origin, ALICE, 0).await, "below the minimum");
    }
}

#[tokio::test]
async fn tokenbridge_dust_cannot_use_up_the_agents_gas() {
    let rig = funded(|it| it.limits = limits(10, 100, 100)).await;
    refused(rig.transfer(Foreign, ALICE, 9).await, "below the minimum");
    refused(rig.transfer(Home, ALICE, 8).await, "below the minimum");
    rig.transfer(Home, ALICE, 10).await.unwrap();
}

#[tokio::test]
async fn hyperlane_a_deposit_above_a_limit_is_refused_at_the_origin() {
    let rig = funded(|it| it.limits = limits(1, 100, 120)).await;
    refused(
        rig.transfer(Foreign, ALICE, 101).await,
        "above the limit for a transfer",
    );
    refused(rig.transfer(Foreign, ALICE, 21).await, "left of the daily limit");
    pass_hours(&rig, Foreign, 12).await;
    assert_eq!(rig.unchecked().amounts(Foreign).await.unwrap().left, U256::from(80));
    rig.transfer(Foreign, ALICE, 80).await.unwrap();
}

#[tokio::test]
async fn a_group_that_counts_milliseconds_has_days_of_24_hours() {
    let rig = funded(|it| it.limits = limits(1, 100, 120)).await;
    let begin = 4_000_000_000_000_u64;
    rig.anvil(Foreign, "evm_setNextBlockTimestamp", json!([begin])).await;
    rig.transfer(Foreign, ALICE, 100).await.unwrap();
    pass_hours(&rig, Foreign, 1000).await;
    assert_eq!(rig.unchecked().amounts(Foreign).await.unwrap().left, U256::from(25));
}

#[tokio::test]
async fn false_signatures_mint_no_more_than_the_daily_limit() {
    let rig = Rig::with(|it| it.limits = limits(1, 100, 120)).await;
    refused(
        rig.deliver(Foreign, &rig.invented(121)).await,
        "above the whole daily limit",
    );
    rig.deliver(Foreign, &rig.invented(100)).await.unwrap();
    refused(
        rig.deliver(Foreign, &rig.invented(21)).await,
        "the daily limit is used up",
    );
}

#[tokio::test]
async fn lowered_daily_limit_bounds_every_delivery() {
    let rig = Rig::start().await;
    let [small, large] = [
        rig.begin(Foreign, ALICE, 50).await,
        rig.begin(Foreign, ALICE, 100).await,
    ];
    let lower = Settings {
        limits: limits(1, 10, 60),
        ..rig.settings.clone()
    };
    rig.change(Home, &lower, &rig.keys).await;
    refused(rig.deliver(Foreign, &large).await, "above the whole daily limit");
    rig.deliver(Foreign, &small).await.unwrap();
    rig.change(Home, &rig.settings, &rig.keys).await;
    rig.deliver(Foreign, &large).await.unwrap();
}

#[tokio::test]
async fn safe_cannot_switch_the_limits_off() {
    let rig = Rig::start().await;
    let unlimited = Limits {
        daily: U256::MAX,
        ..limits(1, 1, 1)
    };
    for limits in [limits(0, 1, 1), limits(1, 2, 1), unlimited] {
        let configure = Hook::configureCall {
            limits: limits.into(),
            ..Hook::configureCall::default()
        };
        let call = Call::new(rig.deployment.sides.home.hook, &configure);
        refused(rig.by_hand(Home, call).await, "GS013");
    }
}

#[tokio::test]
async fn withdrawal_costs_its_fee_and_the_safe_collects_it() {
    let fee = Fee {
        flat: U256::from(3),
        basis_points: 150,
    };
    let rig = funded(|it| it.withdrawal_fee = fee).await;
    assert_eq!(fee.of(U256::from(70)), U256::from(5));
    refused(rig.transfer(Home, ALICE, 96).await, "exceeds balance");
    let withdrawal = rig.begin(Home, ALICE, 70).await;
    rig.deliver(Home, &withdrawal).await.unwrap();
    assert_eq!(rig.balance(Foreign, ALICE).await, 70);
    assert_eq!(rig.balance(Home, rig.user.address()).await, 25);
    let collect = Call::new(
        rig.deployment.sides.home.hook,
        &Hook::collectFeesCall { recipient: BOB },
    );
    rig.by_hand(Home, collect).await.unwrap();
    assert_eq!(rig.balance(Home, BOB).await, 5);
    for side in Side::BOTH {
        assert_eq!(rig.unchecked().amounts(side).await.unwrap().held, U256::from(30));
    }
}

#[tokio::test]
async fn the_allow_list_binds_deposits_and_traps_no_funds() {
    let user = althing_bridge::testing::key("user").unwrap().address();
    let rig = funded(|it| it.allow_list = Some([user].into())).await;
    refused(rig.transfer(Foreign, ALICE, 1).await, "not on the allow-list");
    let only_alice = Settings {
        allow_list: Some([ALICE].into()),
        ..rig.settings.clone()
    };
    assert_eq!(rig.change(Foreign, &only_alice, &rig.keys).await, 1);
    assert_eq!(rig.change(Home, &only_alice, &rig.keys).await, 0);
    rig.transfer(Foreign, ALICE, 1).await.unwrap();
    refused(rig.transfer(Foreign, user, 1).await, "not on the allow-list");
    let withdrawal = rig.begin(Home, BOB, 90).await;
    rig.deliver(Home, &withdrawal).await.unwrap();
}

#[tokio::test]
async fn a_token_that_begins_to_take_a_fee_mints_nothing_more() {
    let rig = funded(|_| ()).await;
    rig.adopt(1).await;
    refused(rig.transfer(Foreign, ALICE, 1000).await, "would not cover its deposits");
}
