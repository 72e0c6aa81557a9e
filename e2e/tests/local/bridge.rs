//! A bridge between anvil and a group, through `althing up` and `althing bridge`.

use std::io::Write;

use alloy_primitives::{Address, U256, hex};
use althing_bridge::Call;
use althing_bridge::abi::Erc20;
use althing_bridge::state::Bridge;
use althing_bridge::testing::{fund, key};
use althing_bridge_types::{PROGRAM, Side, Stage, Transfer};
use althing_e2e::bridge::{Bridged, OWNERS, SUPPLY, WIDE_LIMITS};
use althing_e2e::{PATIENCE, Page, binary, repository, run, until};
use althing_governance::fisco_abi::{LIFE_CYCLE, LifeCycle};
use althing_local_edge::LocalView;
use althing_planner::name::Namespace;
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
    let bridged = Bridged::start(&WIDE_LIMITS.replace("daily", "maximum: \"5000000000\", daily"))
        .await
        .unwrap();
    let user = bridged.user.address();
    let refusal = bridged.command("deposit 6 --key KEY").await.unwrap_err().to_string();
    assert!(refusal.contains("above the limit for a transfer"), "{refusal}");
    let said = bridged.command("deposit 2.5 --key KEY").await.unwrap();
    assert_eq!(said, format!("deposit of 2.5 TEST for {user}: delivered\n"));
    let refusal = bridged.command("withdraw 2.5 --key KEY").await.unwrap_err().to_string();
    assert!(refusal.contains("the fee of 0.0025 TEST comes on top"), "{refusal}");
    let said = bridged
        .command(&format!("withdraw 1 --key KEY --to {ALICE}"))
        .await
        .unwrap();
    assert_eq!(said, format!("withdrawal of 1 TEST for {ALICE}: delivered\n"));

    let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
    let balances = [
        (Side::Foreign, user, SUPPLY - 2_500_000_000),
        (Side::Foreign, ALICE, 1_000_000_000),
        (Side::Home, user, 1_499_000_000),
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
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    transfer(&bridged, "deposit 2 --key KEY").await;
    let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
    for agent in &bridge.settings.foreign.validators {
        let emptied = bridged
            .clients
            .foreign
            .request::<Value>("anvil_setBalance", json!([agent, "0x0"]));
        emptied.await.unwrap();
    }
    let hash = transfer(&bridged, "withdraw 1 --key KEY --no-wait")
        .await
        .transaction
        .unwrap();
    let is_signed = || async { transfer(&bridged, &format!("status {hash}")).await.stage == Stage::Deliverable };
    until("the signatures", PATIENCE, is_signed).await.unwrap();
    let delivered = transfer(&bridged, &format!("deliver {hash} --key KEY")).await;
    assert_eq!(delivered.stage, Stage::Delivered);
    let held = bridge.balance(Side::Foreign, bridged.user.address()).await;
    assert_eq!(held.unwrap(), U256::from(SUPPLY - 1_000_000_000));
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_restart_for_another_program_and_for_no_other_cause() {
    let _room = room::enter().await;
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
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

#[tokio::test(flavor = "multi_thread")]
async fn deployer_cannot_freeze_the_contracts_and_agents_notice_another_manager() {
    let _room = room::enter().await;
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    let contracts = bridged.deployment.sides.home;
    for (_, target) in contracts.all() {
        let freeze = Call::new(LIFE_CYCLE, &LifeCycle::freezeCall { target });
        bridged.clients.home.transact(&bridged.user, &freeze).await.unwrap();
    }
    let deposit = transfer(&bridged, "deposit 1 --key KEY").await;
    assert_eq!(deposit.stage, Stage::Delivered);
    assert_eq!(
        transfer(&bridged, "withdraw all --key KEY").await.amount,
        U256::from(999_000_999)
    );

    for agency in ["agency-a", "agency-b", "agency-c"] {
        let mut vote = bridged.consortium.althing().unwrap();
        vote.args(["console", "--as", agency, "grantContractStatusManager"]);
        run(vote.args([contracts.router, ALICE].map(|it| it.to_string())), PATIENCE)
            .await
            .unwrap();
    }
    let refusal = bridged.command("status").await.unwrap_err().to_string();
    assert!(refusal.contains("instead of only the Safe"), "{refusal}");
    doctor_says(&bridged, "instead of only the Safe").await;
    // The commands for an emergency still work.
    bridged
        .command(&format!("status {}", deposit.transaction.unwrap()))
        .await
        .unwrap();
    bridged.command("propose call --chain group hook:0x00").await.unwrap();
    let refusal = bridged.command("propose change").await.unwrap_err().to_string();
    assert!(refusal.contains("already have the settings"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_sign_only_what_their_manifest_declares() {
    let _room = room::enter().await;
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    let refusal = async |words: &str| bridged.command(words).await.unwrap_err().to_string();
    let file = bridged.manifests.path().join("all.yaml");
    let before = std::fs::read_to_string(&file).unwrap();
    let after = before.replace("minimum: \"1\"", "minimum: \"7\"");
    std::fs::write(&file, &after).unwrap();
    bridged.consortium.up().await.unwrap();
    doctor_says(&bridged, "`althing bridge propose change --bridge test`").await;
    bridged.propose("change", "change.json").await.unwrap();
    std::fs::write(&file, before).unwrap();
    let said = refusal("sign change.json --key owner-a.key").await;
    assert!(said.contains("not the change that your manifest declares"), "{said}");
    std::fs::write(&file, after).unwrap();
    assert!(refusal("sign change.json --key KEY").await.contains("is not an owner"));

    // The second owner's key is on another machine, which sees only the digests.
    bridged.command("sign change.json --key owner-a.key").await.unwrap();
    assert!(
        refusal("execute change.json --key KEY")
            .await
            .contains("1 of 2 signatures (agency-a)")
    );
    let said = bridged.command("sign change.json").await.unwrap();
    let digests = said
        .split("sign the digest ")
        .skip(1)
        .map(|it| it[..66].parse().unwrap());
    let offline = key(OWNERS[1]).unwrap();
    let options = digests.map(|it| format!(" --signature {}", hex::encode(offline.sign(it).unwrap().bytes())));
    bridged
        .command(&format!("sign change.json{}", options.collect::<String>()))
        .await
        .unwrap();
    bridged
        .command("execute change.json --key KEY --as agency-a")
        .await
        .unwrap();
    assert!(refusal("propose change").await.contains("already have the settings"));

    bridged
        .propose(&format!("collect-fees --to {ALICE}"), "fees.json")
        .await
        .unwrap();
    assert!(
        refusal("sign fees.json --key owner-a.key")
            .await
            .contains("name it with --payee")
    );

    // This code answers every call with the number 3, which is not the number of decimals that the bridge was deployed for.
    bridged.propose("resume", "resume.json").await.unwrap();
    let code = json!([bridged.deployment.token, "0x600360005260206000f3"]);
    bridged
        .clients
        .foreign
        .request::<Value>("anvil_setCode", code)
        .await
        .unwrap();
    let said = refusal("sign resume.json --key owner-a.key").await;
    assert!(said.contains("the token has 3 decimals"), "{said}");
}

async fn doctor_says(bridged: &Bridged, words: &str) {
    let says = || async {
        let output = bridged
            .consortium
            .althing()
            .unwrap()
            .arg("doctor")
            .output()
            .await
            .unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        said.split_whitespace().collect::<Vec<_>>().join(" ").contains(words)
    };
    until(words, 2 * PATIENCE, says).await.unwrap();
}

/// No `althing up` runs after the votes, so it is the agents that pause.
#[tokio::test(flavor = "multi_thread")]
async fn bridge_is_paused_while_a_vote_lets_one_agency_fork_the_group() {
    let _room = room::enter().await;
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    let vote = async |agency: &str, command: &str| {
        let mut vote = bridged.consortium.althing().unwrap();
        run(vote.args(["console", "--as", agency, command, "node-3"]), PATIENCE)
            .await
            .unwrap()
    };
    for (command, is_unsafe) in [("addObserver", true), ("addSealer", false)] {
        let said = vote("agency-a", command).await;
        assert_eq!(said.contains("Bridge test will pause"), is_unsafe, "{said}");
        vote("agency-b", command).await;
        vote("agency-c", command).await;
        if is_unsafe {
            let is_paused = || async {
                let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
                bridge.settings.foreign.paused && bridge.settings.home.paused
            };
            until("the agents to pause the bridge", PATIENCE, is_paused)
                .await
                .unwrap();
            doctor_says(&bridged, "alone can fork the group").await;
            let refusal = bridged.command("propose resume").await.unwrap_err().to_string();
            assert!(refusal.contains("must stay paused"), "{refusal}");
        }
    }
    doctor_says(&bridged, "`althing bridge propose resume --bridge test`").await;
    bridged.pass("resume").await.unwrap();
    let is_open = || async { !bridged.command("status").await.unwrap().contains("refused") };
    until("the agents to report", PATIENCE, is_open).await.unwrap();
    assert_eq!(transfer(&bridged, "deposit 1 --key KEY").await.stage, Stage::Delivered);
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_follow_the_emergency_page() {
    let _room = room::enter().await;
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    bridged.consortium.suspend_supervisor().unwrap();
    let agents = LocalView::new(&bridged.consortium.state()).agents(&Namespace::new("default").unwrap());
    for agent in agents.unwrap() {
        run(
            Command::new("kill").args(["-KILL", &agent.pid.unwrap().to_string()]),
            PATIENCE,
        )
        .await
        .unwrap();
    }
    // The commands send no deposit while the agents are down, but the contracts accept one.
    let deployment = bridged.deployment;
    let amount = U256::from(1_500_000_000);
    let spender = deployment.sides.foreign.router;
    let foreign = &bridged.clients.foreign;
    let approval = Call::new(
        deployment.token,
        &Erc20::approveCall {
            spender,
            amount: U256::MAX,
        },
    );
    foreign.transact(&bridged.user, &approval).await.unwrap();
    let deposit = deployment.transfer(Side::Foreign, ALICE, amount);
    let hash = foreign
        .transact(&bridged.user, &deposit)
        .await
        .unwrap()
        .transaction_hash;
    let second = foreign
        .transact(&bridged.user, &deposit)
        .await
        .unwrap()
        .transaction_hash;

    let page = Page::read("add-ons/bridge-emergency.md").unwrap();
    let follow = async |section: &str| {
        let commands = page.section(section).unwrap().blocks("sh").unwrap().concat();
        let commands = commands.replace("HASH", &hash.to_string()).replace("/rlc.", "/test.");
        let commands = commands.replace("MANIFESTS", &bridged.manifests.path().display().to_string());
        let mut shell = Command::new("bash");
        let programs = binary("althing").unwrap().parent().unwrap().display().to_string();
        shell.env("ALTHING_STATE", bridged.consortium.state());
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
        run(
            shell.args(["-euc", &commands]).current_dir(bridged.folder.path()),
            4 * PATIENCE,
        )
        .await
        .unwrap()
    };
    let said = follow("## Pause the bridge").await;
    assert!(
        said.contains("pause the bridge") && said.contains("2 of 2 signatures (agency-a, agency-b)"),
        "{said}"
    );
    let bridge = Bridge::open(&bridged.clients, deployment).await.unwrap();
    assert!(bridge.settings.foreign.paused && bridge.settings.home.paused);
    let refusal = bridged
        .command("execute pause.json --key KEY")
        .await
        .unwrap_err()
        .to_string();
    assert!(refusal.contains("already been executed"), "{refusal}");

    let too_early = bridged.command(&format!("propose refund {hash} --to {ALICE}")).await;
    assert!(too_early.unwrap_err().to_string().contains("propose `cancel` first"));
    let said = follow("## Return a locked deposit").await;
    let user = bridged.user.address();
    assert!(
        said.contains(&format!(
            "pay 1.5 TEST to {user}, as the refund of the deposit with nonce 0 for {ALICE}"
        )),
        "{said}"
    );
    assert_eq!(
        bridge.balance(Side::Foreign, user).await.unwrap(),
        U256::from(SUPPLY) - amount
    );
    assert_eq!(
        transfer(&bridged, &format!("status {hash}")).await.stage,
        Stage::Refunded
    );
    bridged.pass(&format!("cancel {second}")).await.unwrap();
    bridged
        .propose(&format!("refund {second} --to {ALICE}"), "diverted.json")
        .await
        .unwrap();
    let refusal = bridged.command("sign diverted.json --key owner-a.key").await;
    let refusal = refusal.unwrap_err().to_string();
    assert!(refusal.contains(&format!("instead of {user}")), "{refusal}");
    let sign = format!("sign diverted.json --key owner-a.key --payee {ALICE}");
    bridged.command(&sign).await.unwrap();
    // No option signs the refund of a transfer that is not cancelled, such as this one of one unit more.
    bridged
        .propose(&format!("refund {second} --to {ALICE}"), "diverted.json")
        .await
        .unwrap();
    let file = bridged.folder.path().join("diverted.json");
    let [real, other] = [amount, amount + U256::ONE].map(|it| format!("{it:064x}"));
    std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace(&real, &other)).unwrap();
    let refusal = bridged
        .command(&format!("{sign} --unrestricted"))
        .await
        .unwrap_err()
        .to_string();
    assert!(refusal.contains("could be paid twice"), "{refusal}");

    // The new agents never mint the returned deposit.
    follow("## Replace stolen keys").await;
    let status: Value = serde_json::from_str(&bridged.command("status -o json").await.unwrap()).unwrap();
    let account: Address = serde_json::from_value(status["signers"][0]["account"].clone()).unwrap();
    assert!(!bridge.settings.foreign.validators.contains(&account));
    fund(foreign, account).await.unwrap();
    follow("## Resume the bridge").await;
    let is_open = || async { !bridged.command("status").await.unwrap().contains("refused") };
    until("the bridge to open", PATIENCE, is_open).await.unwrap();
    assert_eq!(transfer(&bridged, "deposit 1 --key KEY").await.stage, Stage::Delivered);
    assert_eq!(bridge.balance(Side::Home, ALICE).await.unwrap(), U256::ZERO);
    let resumed = Bridge::open(&bridged.clients, deployment).await.unwrap();
    assert!(resumed.settings.foreign.validators.contains(&account));

    // An agency that executes only the group's half of a pause does not keep the others from signing the rest.
    bridged.propose("pause", "whole.json").await.unwrap();
    bridged.pass("pause --chain group").await.unwrap();
    let refusal = bridged
        .command("sign whole.json --key owner-a.key")
        .await
        .unwrap_err()
        .to_string();
    assert!(refusal.contains("not signed for the group"), "{refusal}");
    assert!(
        bridged
            .command("execute whole.json --key KEY")
            .await
            .unwrap_err()
            .to_string()
            .contains("1 of 2 signatures")
    );

    // The lock can still be paused when the group is down.
    for node in bridged.consortium.members().unwrap() {
        node.kill().await.unwrap();
    }
    bridged.pass("pause --chain foreign").await.unwrap();
    let refusal = foreign
        .transact(&bridged.user, &deployment.transfer(Side::Foreign, ALICE, U256::ZERO))
        .await;
    assert!(refusal.unwrap_err().to_string().contains("paused"));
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
    let bridged = Bridged::start(WIDE_LIMITS).await.unwrap();
    let Transfer { id, transaction, .. } = transfer(&bridged, "deposit 1 --key KEY").await;
    let transaction = transaction.unwrap();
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
