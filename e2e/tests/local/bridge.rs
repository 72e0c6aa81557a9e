//! A bridge between anvil and a group, through `althing up` and `althing bridge`.

use std::io::Write;

use alloy_primitives::{Address, U256};
use althing_bridge::Call;
use althing_bridge::abi::Erc20;
use althing_bridge::state::Bridge;
use althing_bridge::testing::fund;
use althing_bridge_types::{PROGRAM, Side, Stage, Transfer};
use althing_e2e::bridge::{Bridged, SUPPLY};
use althing_e2e::{PATIENCE, binary, repository, run, until};
use althing_local_edge::LocalView;
use althing_operator::name::Namespace;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::room;

const ALICE: Address = Address::repeat_byte(0x11);

async fn transfer(bridged: &Bridged, words: &str) -> Transfer {
    let said = bridged.command(&format!("{words} -o json")).await.unwrap();
    serde_json::from_str::<Vec<Transfer>>(&said).unwrap().remove(0)
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_are_deposited_and_withdrawn() {
    let _room = room::enter().await;
    let bridged = Bridged::start("  limits: {maximum: \"5000000000\"}\n").await.unwrap();
    let user = bridged.user.address();
    let refusal = bridged.command("deposit 6 --key KEY").await.unwrap_err().to_string();
    assert!(refusal.contains("above the limit for a transfer"), "{refusal}");
    let said = bridged.command("deposit 2.5 --key KEY").await.unwrap();
    assert_eq!(said, format!("deposit of 2.5 TEST for {user}: delivered\n"));
    let said = bridged
        .command(&format!("withdraw 1 --key KEY --to {ALICE}"))
        .await
        .unwrap();
    assert_eq!(said, format!("withdrawal of 1 TEST for {ALICE}: delivered\n"));

    let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
    let balances = [
        (Side::Foreign, user, SUPPLY - 2_500_000_000),
        (Side::Foreign, ALICE, 1_000_000_000),
        (Side::Home, user, 1_500_000_000),
    ];
    for (side, account, units) in balances {
        assert_eq!(bridge.balance(side, account).await.unwrap(), U256::from(units));
    }

    // The token takes one unit out of the lock.
    let foreign = &bridged.clients.foreign;
    let lock = bridged.deployment.sides.foreign.router;
    fund(foreign, lock).await.unwrap();
    let to = ALICE;
    let amount = U256::ONE;
    let theft = Call::new(bridged.deployment.token, &Erc20::transferCall { to, amount });
    let theft = json!([{"from": lock, "to": theft.to, "data": theft.data}]);
    for (method, params) in [
        ("anvil_impersonateAccount", json!([lock])),
        ("eth_sendTransaction", theft),
    ] {
        foreign.request::<Value>(method, params).await.unwrap();
    }
    let is_shown = || async { bridged.command("status").await.unwrap().contains("deficit") };
    until("the deficit", PATIENCE, is_shown).await.unwrap();
    let refusal = bridged.command("deposit 1 --key KEY").await.unwrap_err().to_string();
    assert!(refusal.contains("the bridge has stopped"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_delivers_a_withdrawal_while_the_agents_lack_gas() {
    let _room = room::enter().await;
    let bridged = Bridged::start("").await.unwrap();
    transfer(&bridged, "deposit 1 --key KEY").await;
    let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
    for agent in &bridge.settings.foreign.validators {
        let emptied = bridged
            .clients
            .foreign
            .request::<Value>("anvil_setBalance", json!([agent, "0x0"]));
        emptied.await.unwrap();
    }
    let hash = transfer(&bridged, "withdraw 1 --key KEY --no-wait").await.transaction;
    let is_signed = || async { transfer(&bridged, &format!("status {hash}")).await.stage == Stage::Deliverable };
    until("the signatures", PATIENCE, is_signed).await.unwrap();
    let delivered = transfer(&bridged, &format!("deliver {hash} --key KEY")).await;
    assert_eq!(delivered.stage, Stage::Delivered);
    let held = bridge.balance(Side::Foreign, bridged.user.address()).await;
    assert_eq!(held.unwrap(), U256::from(SUPPLY));
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_restart_for_another_program_and_for_no_other_cause() {
    let _room = room::enter().await;
    let bridged = Bridged::start("").await.unwrap();
    let consortium = &bridged.consortium;
    let namespace = Namespace::new("default").unwrap();
    let [node, agent] = ["althing-node", PROGRAM].map(|name| {
        let copy = consortium.scratch().join(name);
        std::fs::copy(binary(name).unwrap(), &copy).unwrap();
        copy
    });
    let pids = || {
        let agents = LocalView::new(&consortium.state()).agents(&namespace).unwrap();
        [0, 1].map(|it| agents[it].pid.unwrap())
    };
    let before = pids();
    let options = ["--node-binary", node.to_str().unwrap()];
    consortium.up_with(&options).await.unwrap();
    assert_eq!(pids(), before);

    let release = std::fs::File::options().append(true).open(&agent);
    release.unwrap().write_all(b"next").unwrap();
    consortium.up_with(&options).await.unwrap();
    for pid in pids() {
        let program = std::fs::read_link(format!("/proc/{pid}/exe")).unwrap();
        assert_eq!(program, agent.canonicalize().unwrap());
    }
    assert_eq!(transfer(&bridged, "deposit 1 --key KEY").await.stage, Stage::Delivered);
}

/// Runs Hyperlane's command line with a registry that has only the two chains.
async fn hyperlane(bridged: &Bridged, words: &str) -> String {
    let folder = bridged.consortium.scratch().join("registry");
    let group = bridged.consortium.member(0).unwrap().rpc(1).unwrap();
    for (side, url) in [(Side::Foreign, bridged.anvil.url.as_str()), (Side::Home, group.url())] {
        let own = bridged.deployment.sides[side];
        let chain = folder.join("chains").join(side.name());
        let metadata = json!({
            "name": side.name(), "protocol": "ethereum", "chainId": own.chain_id, "domainId": own.domain, "rpcUrls": [{"http": url}],
            "nativeToken": {"name": "Ether", "symbol": "ETH", "decimals": 18},
        });
        std::fs::create_dir_all(&chain).unwrap();
        std::fs::write(chain.join("metadata.yaml"), metadata.to_string()).unwrap();
        std::fs::write(
            chain.join("addresses.yaml"),
            json!({"mailbox": own.mailbox.to_string()}).to_string(),
        )
        .unwrap();
    }
    let program = repository().join("e2e/clients/hyperlane/node_modules/.bin/hyperlane");
    assert!(program.exists(), "run scripts/setup.sh hyperlane");
    let mut command = Command::new("node");
    command
        .arg(program)
        .args(words.split(' '))
        .args(["--yes", "--registry"])
        .arg(&folder);
    run(command.current_dir(&folder), 4 * PATIENCE).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn hyperlanes_command_line_reads_the_bridge_and_a_delivery() {
    let _room = room::enter().await;
    let bridged = Bridged::start("").await.unwrap();
    let Transfer { id, transaction, .. } = transfer(&bridged, "deposit 1 --key KEY").await;
    let said = hyperlane(&bridged, &format!("status --origin foreign --dispatchTx {transaction}")).await;
    assert!(said.contains(&format!("Message {id} was delivered")), "{said}");

    let lock = bridged.deployment.sides.foreign;
    let said = hyperlane(
        &bridged,
        &format!("warp read --chain foreign --address {}", lock.router),
    )
    .await;
    let owner = lock.safe.to_string();
    let token = bridged.deployment.token.to_string();
    for words in [
        "type: collateral",
        "messageIdMultisigIsm",
        "threshold: 2",
        &owner,
        &token,
    ] {
        assert!(said.contains(words), "{words} in {said}");
    }
}
