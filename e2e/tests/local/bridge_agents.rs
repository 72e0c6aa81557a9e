//! The agents of a bridge with real groups (spec/bridge.md). The cases start the agents themselves, to kill them and to hold a key.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, U256};
use althing_bridge::abi::{Erc20, Hook};
use althing_bridge::agent::testing::Agent;
use althing_bridge::rpc::{Block, Client, Http, Transport};
use althing_bridge::testing::{self, Anvil, Owners};
use althing_bridge::{Artifacts, Call, Deployment, Key, Party, Signature, Unsigned, deploy, read_settings};
use althing_bridge_types::{Cause, Finality, Side, Sides, Timing};
use althing_e2e::{Consortium, Manifests, PATIENCE, SeededRng, binary, run, until};
use serde_json::{Value, json};

use crate::room;

const ALICE: Address = Address::repeat_byte(0xa1);
const QUICK: Timing = Timing {
    poll_ms: 250,
    turn_ms: 4000,
    patience_ms: 5000,
};

struct Scene {
    agents: Vec<Agent>,
    keys: Vec<Key>,
    consortium: Consortium,
    clients: Sides<Client>,
    deployment: Deployment,
    user: Key,
    anvil: Anvil,
}

impl Scene {
    /// The foreign chain is an anvil. A majority of the signers is the threshold.
    async fn new(manifests: &Manifests, signers: u8) -> Self {
        let consortium = Consortium::start(manifests).await.unwrap();
        let nodes = consortium.members().unwrap();
        let anvil = Anvil::start(31_337, &[]).unwrap();
        let urls: Sides<Vec<String>> = Sides {
            foreign: vec![anvil.url.clone()],
            home: nodes.iter().map(|it| it.rpc(1).unwrap().url().to_owned()).collect(),
        };
        let connect = async |side: Side| {
            let rpc = althing_e2e::Rpc::new(&urls[side][0]).unwrap();
            let node = |url: &String| -> Box<dyn Transport> { Box::new(Http::new("a node", url, None).unwrap()) };
            Client::of_nodes(
                rpc.quantity("eth_chainId", json!([])).await.unwrap(),
                urls[side].iter().map(node).collect(),
            )
        };
        let clients = Sides {
            foreign: connect(Side::Foreign).await,
            home: connect(Side::Home).await,
        };
        let seeds: Vec<String> = (0..signers).map(|it| format!("signer-{it}")).collect();
        let keys: Vec<Key> = seeds.iter().map(|it| testing::key(it).unwrap()).collect();
        let settings = testing::settings(&keys, signers / 2 + 1);
        let user = testing::key("user").unwrap();
        for key in keys.iter().chain([&user]) {
            testing::fund(&clients.foreign, key.address()).await.unwrap();
        }
        let token = testing::deploy_token(&clients.foreign, &user).await.unwrap();
        let parties = Sides::from_fn(|side| Party {
            client: &clients[side],
            key: &user,
        });
        let artifacts = Artifacts::find().unwrap();
        let deployment = deploy(parties, token, &settings, &artifacts, &|_| ()).await.unwrap();
        let owners = Owners {
            clients: &clients,
            deployment: &deployment,
            agents: &keys,
            sender: &user,
        };
        owners.resume().await.unwrap();
        let spender = deployment.sides.foreign.router;
        let amount = U256::MAX;
        let approval = Call::new(token, &Erc20::approveCall { spender, amount });
        clients.foreign.transact(&user, &approval).await.unwrap();
        let program = binary(althing_bridge_types::PROGRAM).unwrap();
        let agent =
            |seed: &String| Agent::new(&program, consortium.scratch(), seed, &deployment, &urls, &settings).unwrap();
        Self {
            agents: seeds.iter().map(agent).collect(),
            keys,
            consortium,
            clients,
            deployment,
            user,
            anvil,
        }
    }

    fn start(&mut self, timing: Timing) {
        for agent in &mut self.agents {
            agent.config.timing = timing;
            agent.start().unwrap();
        }
    }

    async fn transfer(&self, origin: Side, recipient: Address, amount: u64) {
        let call = self.deployment.transfer(origin, recipient, U256::from(amount));
        self.clients[origin].transact(&self.user, &call).await.unwrap();
    }

    async fn balance(&self, side: Side, account: Address) -> u64 {
        let token = self.deployment.token_on(side);
        let function = Erc20::balanceOfCall { account };
        self.clients[side]
            .call(token, &function, Block::Latest)
            .await
            .unwrap()
            .to()
    }

    async fn anvil(&self, method: &str, params: Value) {
        self.clients.foreign.request::<Value>(method, params).await.unwrap();
    }

    async fn completes(&self, deposits: u64, withdrawals: u64) {
        for agent in &self.agents {
            agent.completes(deposits, withdrawals).await.unwrap();
        }
    }

    /// The last signer signs a deposit that does not exist, and tries to deliver it alone.
    async fn cheat(&self, nonce: u32) {
        let key = self.keys.last().unwrap();
        let hook = self.deployment.sides.home.hook;
        let forged = self
            .deployment
            .message(Side::Foreign, nonce, key.address(), U256::from(1_000_000));
        let home = read_settings(&self.clients.home, &self.deployment, Side::Home)
            .await
            .unwrap();
        let signature = key.sign(self.deployment.digest(Side::Foreign, &forged, &home)).unwrap();
        let Signature { r, s, v } = signature;
        let subject = forged.id();
        let entries = vec![Hook::Entry {
            subject,
            nonce,
            epoch: 1,
            r,
            s,
            v,
            ..Hook::Entry::default()
        }];
        let publication = Call::new(hook, &Hook::publishCall { entries });
        self.clients.home.transact(key, &publication).await.unwrap();
        let thrice = self.deployment.process(Side::Foreign, &forged, &home, &[signature; 3]);
        self.clients.home.transact(key, &thrice).await.unwrap_err();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn three_hundred_transfers_complete_once_through_all_faults() {
    const DEPTH: u64 = 4;
    const STOCK: u64 = 1_000_000;
    let _room = room::enter().await;
    let mut scene = Scene::new(&Manifests::uniform(4, 1), 5).await;
    // The fifth agency runs no honest agent.
    scene.agents.pop();
    let url = scene.anvil.url.clone();
    for agent in &mut scene.agents {
        agent.config.chains.foreign.finality = Finality::Depth(DEPTH);
        agent.set_urls(&[&url]).unwrap();
    }
    scene.start(QUICK);
    scene.transfer(Side::Foreign, scene.user.address(), STOCK).await;
    scene.anvil("anvil_mine", json!([DEPTH])).await;
    scene.completes(1, 0).await;

    // Each transfer has a recipient of its own, whose balance tells how often it was delivered.
    let mut rng = SeededRng::of(59);
    let mut expected = BTreeMap::new();
    let mut dead_agent = 0;
    let mut node_is_dead = false;
    for number in 0..300_u64 {
        let origin = Side::BOTH[number as usize % 2];
        let amount = 1 + rng.below(1000);
        let recipient = Address::from_word(U256::from(0xabc_0000 + number).into());
        scene.transfer(origin, recipient, amount).await;
        expected.insert((origin.other(), recipient), amount);
        match number % 30 {
            // The deposits so far become final. One more does not, and is taken back with all deliveries beside it.
            7 | 21 => {
                scene.anvil("anvil_mine", json!([DEPTH])).await;
                let kept = scene.clients.foreign.height().await.unwrap();
                let undone = scene.user.address();
                scene.transfer(Side::Foreign, undone, 0xdead).await;
                scene.transfer(Side::Home, recipient, 1).await;
                *expected.entry((Side::Foreign, recipient)).or_default() += 1;
                scene.anvil("evm_setAutomine", json!([false])).await;
                let depth = scene.clients.foreign.height().await.unwrap() - kept;
                if depth <= DEPTH {
                    scene.anvil("anvil_reorg", json!([depth, []])).await;
                } else {
                    *expected.entry((Side::Home, undone)).or_default() += 0xdead;
                }
                scene.anvil("evm_setAutomine", json!([true])).await;
            }
            3 | 18 => {
                dead_agent = rng.index(4);
                scene.agents[dead_agent].kill();
            }
            12 | 27 => scene.agents[dead_agent].start().unwrap(),
            10 => {
                node_is_dead = number % 60 == 10;
                if node_is_dead {
                    scene.consortium.member(rng.index(4)).unwrap().kill().await.unwrap();
                }
            }
            25 if node_is_dead => drop(scene.consortium.up().await.unwrap()),
            15 => scene.cheat(number as u32 / 2 + 1).await,
            _ => {}
        }
        for agent in &scene.agents {
            let status = agent.status().await.unwrap_or_default();
            assert!(
                status.problems.iter().all(|it| it.cause > Cause::Unreconciled),
                "{status:?}"
            );
        }
        // A check that does not rely on the agents. No transfer begins between these two readings, so their order is safe.
        let home = &scene.clients.home;
        let lock = scene
            .balance(Side::Foreign, scene.deployment.sides.foreign.router)
            .await;
        let wrapped_token = scene.deployment.sides.home.router;
        let supply = home
            .call(wrapped_token, &Erc20::totalSupplyCall, Block::Latest)
            .await
            .unwrap();
        assert!(supply <= U256::from(lock), "{supply} wrapped tokens for {lock} tokens");
    }
    scene.anvil("evm_setIntervalMining", json!([1])).await;
    let late = expected.remove(&(Side::Home, scene.user.address())).unwrap_or_default() / 0xdead;
    scene.completes(151 + late, 170).await;
    for ((side, recipient), amount) in expected {
        assert_eq!(scene.balance(side, recipient).await, amount, "{recipient} on {side}");
    }
    assert_eq!(scene.balance(Side::Home, scene.keys[4].address()).await, 0);
    for agent in &scene.agents {
        agent.reports(Cause::FalseSignature, "agency-e").await.unwrap();
        let sums = agent.completes(151 + late, 170).await.unwrap().sums.unwrap();
        assert_eq!(sums.locked, sums.supply);
        let log = agent.log();
        assert!(!log.contains("Deficit") && !log.contains("Unreconciled"), "{log}");
    }
    println!("{} of 20 reorganisations took a deposit back", 20 - late);
    assert!(late < 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_stops_the_bridge_until_it_is_reconciled() {
    let _room = room::enter().await;
    let mut scene = Scene::new(&Manifests::uniform(4, 1), 2).await;
    scene.start(QUICK);
    scene.transfer(Side::Foreign, scene.user.address(), 1000).await;
    scene.completes(1, 0).await;
    let nodes = scene.consortium.members().unwrap();
    scene.consortium.ledgers_are_equal(1, &nodes, PATIENCE).await.unwrap();

    // The only node that survives has missed a withdrawal, which is paid.
    nodes[0].kill().await.unwrap();
    scene.transfer(Side::Home, ALICE, 100).await;
    scene.completes(1, 1).await;
    for node in &nodes[1..] {
        node.kill().await.unwrap();
    }
    let _survivor = nodes[0].start_as_it_is().unwrap();
    let rpc = nodes[0].rpc(1).unwrap();
    until("node-0 to answer", PATIENCE, || async { rpc.height().await.is_ok() })
        .await
        .unwrap();
    let mut recover = scene.consortium.althing().unwrap();
    recover.args([
        "recover",
        "group-1",
        "--sealers",
        "node-0",
        "--as",
        "agency-a",
        "--force",
    ]);
    let document = run(&mut recover, PATIENCE).await.unwrap();
    std::fs::write(nodes[0].folder.join("conf/group.1.recovery"), document).unwrap();

    // One agent has run all the time, and one starts with nothing.
    scene.agents[1].start().unwrap();
    for agent in &scene.agents {
        agent
            .reports(Cause::Unreconciled, "was recovered in block")
            .await
            .unwrap();
    }
    scene.transfer(Side::Home, ALICE, 30).await;
    for agent in &scene.agents {
        let is_seen = |it: &althing_bridge_types::Status| it.transfers.iter().any(|it| it.amount == U256::from(30));
        assert!(agent.until(is_seen).await.unwrap().transfers[0].signers.is_empty());
        agent.reports(Cause::Unreconciled, "lacks 100").await.unwrap();
    }

    // The steps of docs/guides/quorum-recovery.md.
    for is_paused in [true, false] {
        for agent in &mut scene.agents {
            agent.config.settings.paused = is_paused;
            agent.write().unwrap();
        }
        for agent in &scene.agents {
            let compared = Some(agent.config.settings.fingerprint());
            let is_set = |it: &althing_bridge_types::Status| {
                it.compared == compared && it.chains.iter().any(|it| it.foreign.paused && it.home.paused)
            };
            agent.until(is_set).await.unwrap();
        }
    }
    let refill = Erc20::transferCall {
        to: scene.deployment.sides.foreign.router,
        amount: U256::from(100),
    };
    let refill = Call::new(scene.deployment.token, &refill);
    scene.clients.foreign.transact(&scene.user, &refill).await.unwrap();
    let owners = Owners {
        clients: &scene.clients,
        deployment: &scene.deployment,
        agents: &scene.keys,
        sender: &scene.user,
    };
    owners.resume().await.unwrap();
    scene.completes(1, 1).await;
    assert_eq!(scene.balance(Side::Foreign, ALICE).await, 130);
}

/// Prints the time of a deposit, that of 1,000, and an agent's memory.
#[tokio::test(flavor = "multi_thread")]
async fn new_agents_catch_up_with_a_thousand_deposits() {
    const COUNT: u64 = 1000;
    let _room = room::enter().await;
    let mut manifests = Manifests::uniform(1, 1);
    manifests.groups[0].consensus = "type: Aura, stepDuration: 2s";
    let mut scene = Scene::new(&manifests, 5).await;
    let client = &scene.clients.foreign;
    let user = &scene.user;
    let call = scene.deployment.transfer(Side::Foreign, ALICE, U256::ONE);
    let mut transaction = Unsigned {
        chain_id: client.chain_id(),
        nonce: client.nonce(user.address(), Block::Latest).await.unwrap(),
        gas: 400_000,
        fees: client.fees().await.unwrap(),
        to: call.to.into(),
        data: call.data,
    };
    scene.anvil("evm_setAutomine", json!([false])).await;
    for number in 1..=COUNT {
        scene
            .anvil(
                "eth_sendRawTransaction",
                json!([user.sign_transaction(&transaction).unwrap().1]),
            )
            .await;
        transaction.nonce += 1;
        if number % 50 == 0 {
            scene.anvil("anvil_mine", json!([1])).await;
        }
    }
    scene.anvil("evm_setAutomine", json!([true])).await;

    let mut begun = Instant::now();
    scene.start(Timing::default());
    scene.completes(COUNT, 0).await;
    println!(
        "five new agents sign and deliver {COUNT} deposits: {:.1?}",
        begun.elapsed()
    );
    let peak = |agent: &Agent| {
        let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid().unwrap())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim().to_owned()
    };
    println!("an agent's peak memory meanwhile: {}", peak(&scene.agents[0]));
    begun = Instant::now();
    scene.agents[0].start().unwrap();
    scene.agents[0].completes(COUNT, 0).await.unwrap();
    println!(
        "a new agent reads them: {:.1?}, with {}",
        begun.elapsed(),
        peak(&scene.agents[0])
    );

    let mut times: Vec<Duration> = Vec::new();
    for number in 1..=5 {
        scene.transfer(Side::Foreign, ALICE, 1).await;
        begun = Instant::now();
        let arrived = || async { scene.balance(Side::Home, ALICE).await == COUNT + number };
        until("a deposit", PATIENCE, arrived).await.unwrap();
        times.push(begun.elapsed());
    }
    println!("from finality to delivery, with steps of 2 s: {times:.1?}");
}
