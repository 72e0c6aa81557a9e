//! The transfers and pauses that agents sign, and those that they do not.

use alloy_primitives::{B256, U256};
use alloy_sol_types::SolCall;
use althing_bridge::abi::{Erc20, Hook};
use althing_bridge::testing::{self, TestToken};
use althing_bridge::{Call, Key, Signature};
use althing_bridge_types::{Cause, Finality, Side, Stage, Status, metrics};
use serde_json::json;

use crate::rig::{ALICE, Rig};

#[tokio::test]
async fn tokenbridge_equal_transfers_all_cross_and_one_agent_pays() {
    let mut rig = Rig::new().await;
    rig.agents.iter_mut().for_each(|it| it.config.timing.turn_ms = 600_000);
    rig.agents[2].start().unwrap();
    rig.warm_up().await;
    for _ in 0..6 {
        rig.withdraw(10).await;
    }
    let status = rig.completes(1, 6).await;
    assert_eq!(rig.balance(Side::Foreign, ALICE).await, 60);
    let mut paid = 0;
    for agent in 0..3 {
        paid += rig.nonce(Side::Foreign, agent).await;
    }
    assert_eq!(paid, 6);
    assert_eq!(
        status
            .transfers
            .iter()
            .filter(|it| it.stage == Stage::Delivered)
            .count(),
        7
    );
    let page = rig.agents[0].page("/metrics").await.unwrap();
    let series = format!("{}{{bridge=\"test\",agency=\"a\",side=\"home\"}} 6", metrics::SENT);
    assert!(page.contains(&series), "{page}");
}

#[tokio::test]
async fn tokenbridge_confirmations_do_not_stand_for_finality() {
    let mut rig = Rig::with(&["--slots-in-an-epoch", "4"], |_| ()).await;
    rig.declare(|it| it.config.chains.foreign.finality = Finality::Finalized);
    rig.mine(12).await;
    rig.start();
    rig.deposit(ALICE, 100).await;
    rig.mine(5).await;
    assert_eq!(rig.after_reading(0).await.transfers[0].stage, Stage::Confirming);
    assert_eq!(rig.nonce(Side::Home, 0).await, 0);

    rig.anvil(Side::Foreign, "anvil_reorg", json!([6, []])).await;
    rig.deposit(ALICE, 7).await;
    rig.mine(8).await;
    assert_eq!(rig.completes(1, 0).await.problems, []);
    assert_eq!(rig.balance(Side::Home, ALICE).await, 7);
}

#[tokio::test]
async fn tokenbridge_a_mint_without_a_deposit_stops_the_agents() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    let forged = rig.deployment.message(Side::Foreign, 99, ALICE, U256::from(500));
    let mut thieves = rig.keys[..2].to_vec();
    thieves.sort_by_key(Key::address);
    let digest = rig.deployment.digest(Side::Foreign, &forged, &rig.opened.home);
    let signatures: Vec<_> = thieves.iter().map(|it| it.sign(digest).unwrap()).collect();
    let call = rig
        .deployment
        .process(Side::Foreign, &forged, &rig.opened.home, &signatures);
    rig.clients.home.transact(&rig.user, &call).await.unwrap();
    rig.withdraw(10).await;
    let problem = rig.agents[0].reports(Cause::Unreconciled, "lacks 500").await.unwrap();
    assert!(problem.message.contains(&forged.id().to_string()), "{problem:?}");
    let alarm = rig.agents[0].reports(Cause::Deficit, "lacks 500").await.unwrap();
    assert!(alarm.remedy.contains("stolen"), "{alarm:?}");
    assert_eq!(rig.after_reading(0).await.transfers[0].signers.len(), 0);
}

#[tokio::test]
async fn hyperlane_a_surplus_stops_nothing_and_a_deficit_does() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    rig.fill_lock(1).await;
    rig.withdraw(10).await;
    assert_eq!(rig.completes(1, 1).await.problems, []);

    // The token takes 100 out of the lock, as one with an administrator can.
    let token = rig.deployment.token;
    let lock = rig.deployment.sides.foreign.router;
    let theft = Erc20::transferCall {
        to: rig.user.address(),
        amount: U256::from(100),
    };
    testing::fund(&rig.clients.foreign, lock).await.unwrap();
    rig.anvil(Side::Foreign, "anvil_impersonateAccount", json!([lock]))
        .await;
    let transaction = json!([{"from": lock, "to": token, "data": Call::new(token, &theft).data}]);
    rig.anvil(Side::Foreign, "eth_sendTransaction", transaction).await;
    for agent in &rig.agents[..2] {
        agent.reports(Cause::Deficit, "lacks 99").await.unwrap();
    }
    rig.withdraw(10).await;
    assert_eq!(rig.after_reading(0).await.transfers[0].signers.len(), 0);

    let to = lock;
    let amount = U256::from(99);
    let mint = Call::new(token, &TestToken::mintCall { to, amount });
    rig.clients.foreign.transact(&rig.user, &mint).await.unwrap();
    rig.completes(1, 2).await;
}

#[tokio::test]
async fn harmony_a_dishonest_agency_is_named_and_spoils_nothing() {
    let mut rig = Rig::new().await;
    rig.deposit(ALICE, 100).await;
    let message = |amount: u64| rig.deployment.message(Side::Foreign, 0, ALICE, U256::from(amount));
    let publish = async |key: &Key, subject: B256, digest: B256| {
        let Signature { r, s, v } = key.sign(digest).unwrap();
        let entries = vec![Hook::Entry {
            subject,
            epoch: 1,
            r,
            s,
            v,
            ..Hook::Entry::default()
        }];
        let call = Call::new(rig.deployment.sides.home.hook, &Hook::publishCall { entries });
        rig.clients.home.transact(key, &call).await.unwrap();
    };
    let real = message(100);
    let forged = message(9000);
    for key in [&rig.keys[2], &rig.user] {
        publish(
            key,
            forged.id(),
            rig.deployment.digest(Side::Foreign, &forged, &rig.opened.home),
        )
        .await;
    }
    let spoiler = Hook::Entry {
        subject: real.id(),
        epoch: 1,
        v: 27,
        ..Hook::Entry::default()
    };
    rig.agents[0].start().unwrap();
    let named = rig.agents[0]
        .reports(Cause::FalseSignature, &forged.id().to_string())
        .await;
    assert!(named.unwrap().message.starts_with("agency-c"));

    let entries = vec![spoiler];
    let call = Call::new(rig.deployment.sides.home.hook, &Hook::publishCall { entries });
    rig.clients.home.transact(&rig.keys[2], &call).await.unwrap();
    rig.agents[0].reports(Cause::FalseSignature, "invalid").await.unwrap();
    rig.agents[1].start().unwrap();
    assert_eq!(rig.completes(1, 0).await.problems.len(), 1);
    assert_eq!(rig.balance(Side::Home, ALICE).await, 100);
}

#[tokio::test]
async fn tokenbridge_new_validators_sign_the_transfers_under_way() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    rig.agents[1].kill();
    rig.withdraw(10).await;

    // Agency D takes the place of B, and all three must sign. The old validators sign the withdrawal, but cannot pay for it.
    let next = testing::settings(&[0, 2, 3].map(|it| rig.keys[it].clone()), 3);
    for agent in [0, 2, 3] {
        let account = rig.keys[agent].address();
        rig.anvil(Side::Foreign, "anvil_setBalance", json!([account, "0x0"]))
            .await;
        testing::fund(&rig.clients.home, account).await.unwrap();
        rig.agents[agent].config.settings = next.clone();
    }
    rig.agents[3].start().unwrap();
    rig.agents[3].reports(Cause::NotASigner, "").await.unwrap();
    for agent in [0, 2] {
        rig.agents[agent].start().unwrap();
    }
    let is_signed = |it: &Status| it.transfers.iter().any(|it| it.stage == Stage::Deliverable);
    rig.agents[0].until(is_signed).await.unwrap();
    rig.agents[0]
        .reports(Cause::SettingsDiffer, "set 3 agents")
        .await
        .unwrap();
    for side in Side::BOTH {
        rig.owners(&rig.keys).change(side, &next).await.unwrap();
    }
    testing::fund(&rig.clients.foreign, rig.keys[3].address())
        .await
        .unwrap();
    rig.agents[3].until(|it| it.problems.is_empty()).await.unwrap();
    let status = rig.agents[3].completes(1, 1).await.unwrap();
    assert_eq!(status.chains.unwrap().home.threshold, 3);
    assert_eq!(rig.balance(Side::Foreign, ALICE).await, 10);
    rig.agents[1].start().unwrap();
    rig.agents[1].reports(Cause::NotASigner, "").await.unwrap();
}

#[tokio::test]
async fn threshold_of_agents_pauses_and_only_the_owners_resume() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    rig.agents[0].config.settings.paused = true;
    rig.agents[0].write().unwrap();
    rig.agents[0]
        .reports(Cause::SettingsDiffer, "1 of 2 agents")
        .await
        .unwrap();
    rig.withdraw(10).await;
    rig.completes(1, 1).await;

    rig.declare(|it| it.config.settings.paused = true);
    let is_paused = |it: &Status| it.chains.iter().any(|it| it.foreign.paused && it.home.paused);
    rig.agents[1].until(is_paused).await.unwrap();
    rig.declare(|it| it.config.settings.paused = false);
    let problem = rig.agents[0].reports(Cause::SettingsDiffer, "is paused").await.unwrap();
    assert!(problem.remedy.contains("propose resume"), "{problem:?}");
    assert!(is_paused(&rig.after_reading(1).await));
    rig.resume().await;
    rig.withdraw(10).await;
    assert_eq!(rig.completes(1, 2).await.problems, []);
}

#[tokio::test]
async fn nomad_changed_code_or_a_bad_file_stops_the_signing() {
    let mut rig = Rig::new().await;
    rig.warm_up().await;
    rig.agents[0].replace("key", "secret words").unwrap();
    let problem = rig.agents[0].reports(Cause::BadConfig, "key").await.unwrap();
    assert!(!problem.message.contains("secret words"));

    let module = rig.deployment.sides.home.multisig_code;
    let code = rig.anvil(Side::Home, "eth_getCode", json!([module, "latest"])).await;
    let changed = format!("{}00", code.as_str().unwrap());
    rig.anvil(Side::Home, "anvil_setCode", json!([module, changed])).await;
    rig.agents[1]
        .reports(Cause::WrongContracts, "other code")
        .await
        .unwrap();

    rig.deposit(ALICE, 5).await;
    rig.anvil(Side::Home, "anvil_setCode", json!([module, code])).await;
    let key = alloy_primitives::keccak256("a").to_string();
    rig.agents[0].replace("key", &key).unwrap();
    rig.completes(2, 0).await;
}

#[tokio::test]
async fn hyperlane_a_transfer_above_the_limit_holds_up_no_other() {
    let mut rig = Rig::with(&[], |it| {
        it.limits.maximum = U256::from(1000);
        it.limits.daily = U256::from(1000);
    })
    .await;
    let next_day = async |rig: &Rig, side| {
        rig.anvil(side, "evm_increaseTime", json!([86_400])).await;
        rig.anvil(side, "anvil_mine", json!([1])).await;
    };
    rig.deposit(ALICE, 900).await;
    rig.start();
    rig.completes(1, 0).await;
    next_day(&rig, Side::Foreign).await;
    rig.deposit(ALICE, 800).await;
    rig.deposit(ALICE, 50).await;
    rig.agents[0]
        .reports(Cause::Undeliverable, "daily limit")
        .await
        .unwrap();
    let is_passed = |it: &Status| it.sums.is_some_and(|it| it.supply == U256::from(950));
    assert!(rig.agents[0].until(is_passed).await.unwrap().obstacle().is_none());
    next_day(&rig, Side::Home).await;
    rig.completes(3, 0).await;
}

#[tokio::test]
async fn a_weaker_founding_than_the_declared_one_is_refused() {
    let mut rig = Rig::new().await;
    rig.deposit(ALICE, 5).await;
    let founding = rig.agents[0].config.founding.clone();
    rig.declare(|it| it.config.founding = None);
    rig.agents[0].config.settings.threshold = 3;
    rig.agents[1].config.settings.signers.pop();
    rig.start();
    for agent in 0..2 {
        let problem = rig.agents[agent]
            .reports(Cause::WrongContracts, "{threshold: 2, ")
            .await;
        assert!(problem.unwrap().remedy.contains("spec.contracts.founding"));
        assert_eq!(rig.nonce(Side::Home, agent).await, 0);
    }
    rig.declare(|it| it.config.founding.clone_from(&founding));
    rig.completes(1, 0).await;
}

#[tokio::test]
async fn cancelled_and_refunded_deposit_leaves_the_agents_healthy() {
    let mut rig = Rig::new().await;
    rig.deposit(ALICE, 100).await;
    let id = rig.deployment.message(Side::Foreign, 0, ALICE, U256::from(100)).id();
    let refund = Hook::refundCall {
        nonce: 0,
        recipient: ALICE,
        amount: U256::from(100),
        payee: ALICE,
    };
    let hooks = rig.deployment.sides;
    for (side, call) in [
        (
            Side::Home,
            Call::new(hooks.home.hook, &Hook::cancelCall::new((0, ALICE, U256::from(100)))),
        ),
        (Side::Foreign, Call::new(hooks.foreign.hook, &refund)),
    ] {
        rig.owners(&rig.keys).execute(side, &[call]).await.unwrap();
    }
    rig.start();
    rig.deposit(ALICE, 5).await;
    let status = rig.completes(2, 0).await;
    assert_eq!(status.problems, []);
    assert!(
        status
            .transfers
            .iter()
            .any(|it| it.id == id && it.stage == Stage::Cancelled)
    );
    assert_eq!(rig.balance(Side::Home, ALICE).await, 5);
    rig.agents[0]
        .until(|it| it.transfers.iter().all(|it| it.transaction.is_some()))
        .await
        .unwrap();
}
