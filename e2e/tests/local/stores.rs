//! Sealers whose ledger and vote log are in a database server.

use std::time::Duration;

use althing_e2e::{Account, Consortium, Manifests, Member, Rpc, SeededRng, StorePlan, run, until};
use althing_servers::{Engine, PASSWORD, Server};
use althing_types::store::{StoreState, URI_FILE};
use tokio::process::Child;

use crate::room;
use althing_e2e::load::{Load, is_all_there};

const BLOCK: Duration = Duration::from_secs(30);
const ABSTAINS: &str = "votes were lost: this node abstains up to this height";

/// A group whose last sealers have a database each on one server, and a client of the first sealer.
struct Scene {
    consortium: Consortium,
    server: Server,
    manifests: Manifests,
    rpc: Rpc,
    account: Account,
    nonce: u64,
}

fn database(node: usize) -> String {
    format!("node{node}")
}

impl Scene {
    async fn start(engine: Engine, sealers: usize, stored: usize) -> Self {
        let server = Server::start(engine).unwrap();
        let mut manifests = Manifests::uniform(sealers, 1);
        for node in sealers - stored..sealers {
            let uri = server.uri(&database(node)).unwrap();
            manifests.stores.insert(node, StorePlan::new(uri));
        }
        let consortium = Consortium::start(&manifests).await.unwrap();
        let rpc = consortium.member(0).unwrap().rpc(1).unwrap();
        Self {
            account: consortium.account("stores", &rpc).await.unwrap(),
            consortium,
            server,
            manifests,
            rpc,
            nonce: 0,
        }
    }

    fn node(&self, number: usize) -> Member {
        self.consortium.member(number).unwrap()
    }

    async fn send(&mut self) -> alloy_primitives::B256 {
        let (raw, hash) = self.account.nothing(self.nonce);
        self.nonce += 1;
        self.rpc.send_raw(&raw).await.unwrap();
        hash
    }

    async fn blocks(&mut self, count: u64) {
        for _ in 0..count {
            let hash = self.send().await;
            self.rpc.mined(hash, BLOCK).await.unwrap();
        }
    }

    async fn has_caught_up(&self, node: &Member) {
        let height = self.rpc.height().await.unwrap();
        let nodes = [self.node(0), node.clone()];
        self.consortium.agreed(&nodes, 1, height, BLOCK).await.unwrap();
    }

    /// Runs a command of `althing`; all that it printed is the error if it failed.
    async fn althing(&self, arguments: &[&str]) -> Result<String, String> {
        let ended = run(self.consortium.althing().unwrap().args(arguments), BLOCK).await;
        ended.map_err(|error| error.to_string())
    }

    /// Waits for a state of the node's store, with a message that has these words.
    async fn reports(&self, node: &Member, state: StoreState, words: &str) {
        let is_reported = || async {
            let status = node.store(1).await;
            assert!(!format!("{status:?}").contains(PASSWORD), "{status:?}");
            status.is_some_and(|it| it.state == state && it.message.unwrap_or_default().contains(words))
        };
        let event = format!("the store of {} is {state:?} with '{words}'", node.name);
        until(&event, BLOCK, is_reported).await.unwrap();
    }
}

/// Waits for a line of the node's log.
async fn logs(node: &Member, text: &str) {
    let logged = || async { node.log().contains(text) };
    until(&format!("{} logs '{text}'", node.name), BLOCK, logged)
        .await
        .unwrap();
}

/// Stops a node that was started as it is, and starts it again.
async fn restart(node: &Member, process: &mut Child) {
    process.kill().await.unwrap();
    *process = node.start_as_it_is().unwrap();
}

async fn takeover(engine: Engine) {
    let _room = room::enter().await;
    let mut scene = Scene::start(engine, 2, 1).await;
    scene.blocks(3).await;
    let old = scene.node(1);
    old.freeze().unwrap();
    let successor = old.twin(&scene.consortium.scratch().join("successor")).unwrap();
    successor.lose_disk().unwrap();
    let mut process = successor.start_as_it_is().unwrap();
    // No block is made without its vote, so an abstention would never end.
    scene.blocks(3).await;
    scene.has_caught_up(&successor).await;

    // Now the old process is the only one that the first sealer could make a block with.
    process.kill().await.unwrap();
    let votes = || scene.server.rows(&database(1), 1, "votes").unwrap();
    let height = scene.rpc.height().await.unwrap();
    let stored = votes();
    let waiting = scene.send().await;
    old.thaw().unwrap();
    scene.reports(&old, StoreState::Fenced, "another process").await;
    old.kill().await.unwrap();
    let _again = old.start_as_it_is().unwrap();
    scene.reports(&old, StoreState::Fenced, "another process").await;
    assert_eq!(scene.rpc.height().await.unwrap(), height);
    assert_eq!(scene.server.rows(&database(1), 1, "votes").unwrap(), stored);

    // The old process still runs, and must not keep its successor out.
    let _process = successor.start_as_it_is().unwrap();
    scene.rpc.mined(waiting, BLOCK).await.unwrap();
    assert!(!scene.node(0).log().contains("equivocation"));
    scene.althing(&["store", "verify"]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn successor_votes_at_once_on_postgresql() {
    takeover(Engine::PostgreSql).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn successor_votes_at_once_on_mongodb() {
    takeover(Engine::MongoDb).await;
}

/// With two sealers, one needless abstention stops the load.
async fn kills(engine: Engine) {
    let _room = room::enter().await;
    let scene = Scene::start(engine, 2, 1).await;
    let clients = [0, 1].map(|node| scene.node(node).rpc(1).unwrap());
    let mut accounts = Vec::new();
    for worker in 0..4 {
        let seed = format!("worker {worker}");
        accounts.push(scene.consortium.account(&seed, &scene.rpc).await.unwrap());
    }
    let load = Load::start(accounts, &clients);
    let mut dice = SeededRng::of(57);
    let goes_on = async |more: u64| {
        let wanted = load.count() + more;
        let load = &load;
        let acknowledged = || async move { load.count() >= wanted };
        until("more acknowledged transactions", BLOCK, acknowledged)
            .await
            .unwrap();
    };
    for round in 1..=30 {
        goes_on(5 + dice.below(10)).await;
        let node = scene.node(1);
        let choice = dice.below(5);
        let kills_node = choice >= 2;
        let loses_disk = choice == 3;
        let kills_server = choice != 2 && choice != 3;
        println!("round {round}: node {kills_node}, disk {loses_disk}, server {kills_server}");
        if kills_server {
            scene.server.kill().unwrap();
        }
        if kills_node {
            node.kill().await.unwrap();
        }
        if loses_disk {
            node.lose_disk().unwrap();
        }
        if kills_server {
            scene.server.restart().unwrap();
        }
        if kills_node {
            scene.consortium.up().await.unwrap();
        }
    }
    goes_on(5).await;
    scene.althing(&["store", "verify", "node-1"]).await.unwrap();
    let acknowledged = load.stop().await;
    let members = scene.consortium.members().unwrap();
    let height = scene.consortium.ledgers_are_equal(1, &members, BLOCK).await.unwrap();
    is_all_there(&acknowledged, &clients[1]).await;
    println!("{} acknowledged transactions in {height} blocks", acknowledged.len());

    let (key, mut value) = scene.server.rows(&database(1), 1, "accounts").unwrap().remove(0);
    *value.last_mut().unwrap() ^= 1;
    scene.server.set_row(&database(1), 1, "accounts", &key, &value).unwrap();
    let said = scene.althing(&["store", "verify", "--group", "1"]).await.unwrap_err();
    let row = format!("accounts {}", alloy_primitives::hex::encode(key));
    assert!(said.contains(&row), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn store_equals_the_chain_after_kills_on_postgresql() {
    kills(Engine::PostgreSql).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn store_equals_the_chain_after_kills_on_mongodb() {
    kills(Engine::MongoDb).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_names_each_fault_of_its_store_and_resumes() {
    let _room = room::enter().await;
    let mut scene = Scene::start(Engine::PostgreSql, 4, 2).await;
    scene.blocks(2).await;
    let node = scene.node(3);
    let neighbour = scene.node(2);
    let file = node.folder.join("store").join(URI_FILE);
    let own = scene.manifests.stores[&3].uri.clone();
    let port = format!(":{}", scene.server.port());
    let wrong_password = format!("{PASSWORD}x");
    node.stop().await.unwrap();
    let mut process = node.start_as_it_is().unwrap();
    for (uri, state, said) in [
        (own.replace(PASSWORD, &wrong_password), StoreState::Refused, "password"),
        (own.replace(&port, ":1"), StoreState::Unreachable, ":1 "),
        (
            scene.manifests.stores[&2].uri.clone(),
            StoreState::Refused,
            "belongs to",
        ),
    ] {
        std::fs::write(&file, uri).unwrap();
        restart(&node, &mut process).await;
        scene.reports(&node, state, said).await;
        // The others need the neighbour's vote.
        scene.blocks(1).await;
        for command in [
            &["status", "-o", "json"][..],
            &["doctor"],
            &["store", "verify", "node-3"],
        ] {
            let (Ok(said) | Err(said)) = scene.althing(command).await;
            assert!(!said.contains(PASSWORD), "{said}");
        }
        std::fs::write(&file, &own).unwrap();
        scene.has_caught_up(&node).await;
    }

    let set = |statement: &str| {
        for statement in [statement, "SELECT pg_reload_conf()"] {
            scene.server.sql(&database(3), statement).unwrap();
        }
    };
    set("ALTER SYSTEM SET fsync = off");
    restart(&node, &mut process).await;
    scene.reports(&node, StoreState::Refused, "fsync").await;
    set("ALTER SYSTEM RESET fsync");
    scene.reports(&node, StoreState::Ready, "").await;

    // Two of four sealers are on this server.
    scene.server.kill().unwrap();
    let waiting = scene.send().await;
    scene.reports(&node, StoreState::Unreachable, "").await;
    scene.server.restart().unwrap();
    scene.rpc.mined(waiting, BLOCK).await.unwrap();
    for node in [node, neighbour] {
        scene.has_caught_up(&node).await;
        assert!(!node.log().contains(ABSTAINS), "{}", node.name);
        for log in std::fs::read_dir(node.folder.join("log")).unwrap() {
            let log = log.unwrap().path();
            assert!(!std::fs::read_to_string(&log).unwrap().contains(PASSWORD), "{log:?}");
        }
    }
}

/// Node 3 has lost its disk, and its store some blocks.
async fn restored() -> Scene {
    let mut scene = Scene::start(Engine::PostgreSql, 4, 1).await;
    scene.blocks(2).await;
    let backup = scene.server.back_up().unwrap();
    // Without node 2, node 3 votes for every block.
    scene.node(2).kill().await.unwrap();
    scene.blocks(3).await;
    scene.node(3).kill().await.unwrap();
    scene.node(3).lose_disk().unwrap();
    scene.server.restore(&backup).unwrap();
    scene
}

async fn abstains_and_votes_again(mut scene: Scene) {
    scene.consortium.up().await.unwrap();
    logs(&scene.node(3), ABSTAINS).await;
    scene.blocks(3).await;
    scene.node(2).kill().await.unwrap();
    scene.blocks(2).await;
    scene.althing(&["store", "verify"]).await.unwrap();
    let said = scene.althing(&["down", "--delete", "--yes"]).await.unwrap();
    assert!(said.contains("The databases of node-3 are left"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn sealer_abstains_when_peers_show_its_store_is_behind() {
    let _room = room::enter().await;
    let scene = restored().await;
    let node = scene.node(3);
    let mut process = node.start_as_it_is().unwrap();
    logs(&node, "peers hold a vote of this node").await;
    process.kill().await.unwrap();
    abstains_and_votes_again(scene).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sealer_abstains_when_its_store_is_declared_restored() {
    let _room = room::enter().await;
    let mut scene = Scene::start(Engine::PostgreSql, 4, 1).await;
    scene.blocks(2).await;
    // Nothing is missing, so the declaration is the only cause.
    scene.manifests.stores.get_mut(&3).unwrap().restored = 1;
    scene.manifests.write(scene.consortium.manifests()).unwrap();
    abstains_and_votes_again(scene).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sealer_returns_from_a_restore_that_was_declared() {
    let _room = room::enter().await;
    let mut scene = restored().await;
    scene.manifests.stores.get_mut(&3).unwrap().restored = 1;
    scene.manifests.write(scene.consortium.manifests()).unwrap();
    abstains_and_votes_again(scene).await;
}
