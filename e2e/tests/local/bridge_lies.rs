//! One JSON-RPC provider of three lies in a single answer, for each answer that a bridge command or an agent asks for.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use alloy_primitives::{Address, U256};
use alloy_sol_types::SolEvent;
use althing_bridge::abi::{Erc20, Hook};
use althing_bridge::rpc::{Block, Client, Filter, Http, Transport};
use althing_bridge::state::Bridge;
use althing_bridge::{Call, verify};
use althing_bridge_types::Side;
use althing_e2e::bridge::{Anvil, Bridged, FOREIGN_CHAIN_ID, WIDE_LIMITS};
use althing_e2e::{PATIENCE, until};
use althing_local_edge::LocalView;
use althing_planner::name::Namespace;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::room;

const ALICE: Address = Address::repeat_byte(0x11);

/// What a provider has been asked, and the question that it answers falsely.
#[derive(Default)]
struct Script {
    asked: BTreeSet<String>,
    false_answer: Option<String>,
    /// Whether it claims that the request reverts, instead of changing the result.
    reverts: bool,
    has_lied: bool,
}

/// A provider in front of anvil.
#[derive(Clone)]
struct Provider {
    url: String,
    script: Arc<Mutex<Script>>,
}

impl Provider {
    async fn start(anvil: &Anvil) -> Self {
        let upstream = Arc::new(Http::new("anvil", &anvil.url, None).unwrap());
        let script = Arc::new(Mutex::new(Script::default()));
        let shared = Arc::clone(&script);
        let handle = move |body: String| async move {
            let request: Value = serde_json::from_str(&body).unwrap();
            let mut answer = upstream.post(&request).await.unwrap_or_default();
            let question = question(&request);
            let mut script = shared.lock().unwrap();
            if script.false_answer.as_ref() == Some(&question) {
                answer = json!({"jsonrpc": "2.0", "id": request["id"], "result": falsified(&answer["result"])});
                if script.reverts {
                    answer = json!({"jsonrpc": "2.0", "id": request["id"], "error": {"code": 3, "message": "a lie"}});
                }
                script.has_lied = true;
            }
            script.asked.insert(question);
            answer.to_string()
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());
        Self { url, script }
    }

    /// Returns the questions since the last call.
    fn asked(&self) -> BTreeSet<String> {
        std::mem::take(&mut self.script.lock().unwrap().asked)
    }

    fn lie_about(&self, question: Option<&String>, reverts: bool) {
        let mut script = self.script.lock().unwrap();
        script.false_answer = question.cloned();
        script.reverts = reverts;
        script.has_lied = false;
    }

    fn has_lied(&self) -> bool {
        self.script.lock().unwrap().has_lied
    }
}

/// Names a request by its method and by the contract and function or the account that it is about.
fn question(request: &Value) -> String {
    let first = &request["params"][0];
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let subject = match text(&request["method"]).as_str() {
        "eth_call" => format!("{} {:.10}", text(&first["to"]), text(&first["data"])),
        "eth_getCode" | "eth_getBalance" => text(first),
        "eth_getBlockByNumber" if !text(first).starts_with("0x") => text(first),
        "eth_getStorageAt" => text(&request["params"][1]),
        _ => String::new(),
    };
    format!("{} {subject}", text(&request["method"]))
}

/// Returns a false answer of the same shape. It changes the last digit of every number, hash and string of bytes, which for a
/// call is an amount, an account or a flag. An error becomes a success.
fn falsified(truth: &Value) -> Value {
    match truth {
        Value::String(text) if text.len() > 2 => {
            let (rest, last) = text.split_at(text.len() - 1);
            json!(format!("{rest}{}", if last == "1" { "0" } else { "1" }))
        }
        Value::Array(items) => items.iter().map(falsified).collect(),
        Value::Object(fields) => fields.iter().map(|(name, it)| (name.clone(), falsified(it))).collect(),
        _ => json!("0x01"),
    }
}

/// A bridge whose agents and commands each have a first provider that can lie.
struct Scene {
    bridged: Bridged,
    of_agents: Provider,
    of_commands: Provider,
    /// The endpoints of the commands.
    urls: String,
    /// The questions with which every command checks the contracts, once one command has withstood lies about them.
    verification: BTreeSet<String>,
    lies: usize,
}

impl Scene {
    async fn start() -> Self {
        let anvil = Anvil::start(FOREIGN_CHAIN_ID, &["--slots-in-an-epoch", "0"]).unwrap();
        let of_agents = Provider::start(&anvil).await;
        let of_commands = Provider::start(&anvil).await;
        let honest = [anvil.url.clone(), format!("{}/?", anvil.url)];
        let urls = format!("{},{}", of_commands.url, honest.join(","));
        let listed = [vec![of_agents.url.clone()], honest.into()].concat();
        Self {
            bridged: Bridged::start_behind(anvil, &listed, WIDE_LIMITS).await.unwrap(),
            of_agents,
            of_commands,
            urls,
            verification: BTreeSet::new(),
            lies: 0,
        }
    }

    /// Returns whether a command succeeds, and what it prints. Progress and the warnings about the liar are left out.
    async fn run(&self, words: &str) -> (bool, String) {
        let mut command = self.bridged.prepare(words).unwrap();
        let ended = command.env("ALTHING_FOREIGN_URL", &self.urls).output().await.unwrap();
        let mut said = String::from_utf8(ended.stdout).unwrap();
        if !ended.status.success() || words.starts_with("propose") {
            let errors = String::from_utf8(ended.stderr).unwrap();
            said.extend(errors.split_inclusive('\n').filter(|it| !it.contains(", endpoint 1 ")));
        }
        (ended.status.success(), said)
    }

    /// Runs `act` once honestly, and then with each lie about each question that it has asked. It must always return the same.
    async fn withstands<T: PartialEq + std::fmt::Debug>(&mut self, act: impl AsyncFn(&Self) -> T) -> T {
        self.of_commands.asked();
        let truth = act(self).await;
        let mut questions = self.of_commands.asked();
        if questions.is_superset(&self.verification) {
            questions = &questions - &self.verification;
        }
        for question in questions {
            // The endpoints' agreement on a revert has its own rule, which matters only for calls and estimates.
            let can_revert = question.starts_with("eth_call") || question.starts_with("eth_estimateGas");
            for reverts in [false, true].into_iter().take(1 + usize::from(can_revert)) {
                self.of_commands.lie_about(Some(&question), reverts);
                assert_eq!(act(self).await, truth, "after a lie about {question}");
                // This is asked only if an honest endpoint has had the transaction from the other first.
                assert!(
                    self.of_commands.has_lied() || question.starts_with("eth_getTransactionByHash"),
                    "{question}"
                );
                self.lies += 1;
            }
        }
        self.of_commands.lie_about(None, false);
        truth
    }

    /// Returns the outcome of a command that changes no chain, which no lie may alter.
    async fn shows(&mut self, words: &str) -> (bool, String) {
        self.withstands(async |it| it.run(words).await).await
    }

    /// Proposes and signs `action` under each lie, and then executes it.
    async fn passes(&mut self, action: &str) {
        assert!(self.shows(&format!("propose {action}")).await.0, "{action}");
        self.bridged.propose(action, "unsigned.json").await.unwrap();
        let file = |name| self.bridged.folder.path().join(name);
        let [unsigned, signed] = ["unsigned.json", "signed.json"].map(file);
        let sign = async |it: &Self| {
            std::fs::copy(&unsigned, &signed).unwrap();
            let outcome = it.run("sign signed.json --key owner-a.key").await;
            (outcome, std::fs::read_to_string(&signed).unwrap())
        };
        let ((is_signed, said), _) = self.withstands(sign).await;
        assert!(is_signed, "{said}");
        assert!(
            !self.shows("execute signed.json --key KEY").await.0,
            "one signature is too few"
        );
        self.bridged.pass(action).await.unwrap();
    }

    async fn balance(&self, side: Side, account: Address) -> U256 {
        let function = Erc20::balanceOfCall { account };
        let token = self.bridged.deployment.token_on(side);
        self.bridged.clients[side]
            .call(token, &function, Block::Latest)
            .await
            .unwrap()
    }

    async fn set_agents_coins(&self, wei: &str) {
        let bridge = Bridge::open(&self.bridged.clients, self.bridged.deployment)
            .await
            .unwrap();
        for agent in &bridge.settings.foreign.validators {
            let params = json!([agent, wei]);
            self.bridged
                .clients
                .foreign
                .request::<Value>("anvil_setBalance", params)
                .await
                .unwrap();
        }
    }

    /// Begins a transfer of one unit to Alice without a command, and returns its transaction.
    async fn begin(&self, origin: Side) -> String {
        let Bridged {
            clients,
            deployment,
            user,
            ..
        } = &self.bridged;
        let call = deployment.transfer(origin, ALICE, U256::ONE);
        clients[origin]
            .transact(user, &call)
            .await
            .unwrap()
            .transaction_hash
            .to_string()
    }

    async fn arrives(&self, origin: Side) {
        let before = self.balance(origin.other(), ALICE).await;
        self.begin(origin).await;
        let has_arrived = || async { self.balance(origin.other(), ALICE).await == before + U256::ONE };
        until("a transfer", 2 * PATIENCE, has_arrived).await.unwrap();
    }

    /// Makes the agents load their endpoints again, so that they ask a provider that has lied, and check the contracts anew.
    fn reload_agents(&self, comment: &str) {
        let view = LocalView::new(&self.bridged.consortium.state());
        for agent in view.agents(&Namespace::new("default").unwrap()).unwrap() {
            let folder = self
                .bridged
                .consortium
                .state()
                .join(format!("default/agents/{}", agent.name));
            let text = std::fs::read_to_string(folder.join("urls")).unwrap();
            std::fs::write(folder.join("draft"), format!("{text}\n# {comment}\n")).unwrap();
            std::fs::rename(folder.join("draft"), folder.join("urls")).unwrap();
        }
    }

    /// Has the agents carry a transfer each way under each lie, and checks that they have signed nothing else.
    async fn agents_withstand(&mut self) {
        let provider = self.of_agents.clone();
        provider.asked();
        self.reload_agents("the truth");
        for origin in Side::BOTH {
            self.arrives(origin).await;
        }
        for question in provider.asked() {
            provider.lie_about(Some(&question), false);
            self.reload_agents(&question);
            let has_carried_despite_it = || async {
                tokio::join!(self.arrives(Side::Foreign), self.arrives(Side::Home));
                provider.has_lied()
            };
            until(&question, 2 * PATIENCE, has_carried_despite_it).await.unwrap();
            self.lies += 1;
        }
        provider.lie_about(None, false);
        self.reload_agents("the truth again");

        let Bridged {
            clients,
            deployment,
            consortium,
            ..
        } = &self.bridged;
        let hook = deployment.sides.home.hook;
        let mut real = BTreeSet::new();
        for origin in Side::BOTH {
            let (client, hook) = (&clients[origin], deployment.sides[origin].hook);
            let count = client
                .call(hook, &Hook::countsCall, Block::Latest)
                .await
                .unwrap()
                .departed;
            let all = Hook::readDeparturesCall {
                first: U256::ZERO,
                count: U256::from(count),
            };
            let departures = (0..).zip(client.call(hook, &all, Block::Latest).await.unwrap());
            real.extend(departures.map(|(nonce, it)| {
                deployment
                    .message(origin, nonce, it.recipient, U256::from(it.amount))
                    .id()
            }));
        }
        let filter = Filter {
            address: hook,
            topics: vec![vec![Hook::Signed::SIGNATURE_HASH]],
        };
        let (logs, _) = clients
            .home
            .logs(&filter, 0, clients.home.height().await.unwrap())
            .await
            .unwrap();
        let signed: BTreeSet<_> = logs
            .iter()
            .map(|it| it.decode::<Hook::Signed>(hook).unwrap().subject)
            .collect();
        assert_eq!(signed, real);
        for agent in LocalView::new(&consortium.state())
            .agents(&Namespace::new("default").unwrap())
            .unwrap()
        {
            let log = std::fs::read_to_string(&agent.output).unwrap();
            let is_false_alarm = |line: &&str| line.contains("WARN") && !line.contains("endpoint 1 ");
            assert_eq!(log.lines().find(is_false_alarm), None);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_lie_of_one_provider_changes_a_signature_a_payment_or_a_screen() {
    let _room = room::enter().await;
    let mut scene = Scene::start().await;
    let file = scene.bridged.manifests.path().join("all.yaml");
    let manifests = std::fs::read_to_string(&file)
        .unwrap()
        .replace("{depth: 0}", "{tag: Finalized}");
    std::fs::write(&file, &manifests).unwrap();
    scene.bridged.consortium.up().await.unwrap();

    assert!(scene.shows("status").await.0);
    let through_provider = Client::of_urls(FOREIGN_CHAIN_ID, &scene.of_commands.url).unwrap();
    scene.of_commands.asked();
    verify(
        &through_provider,
        &scene.bridged.deployment,
        Side::Foreign,
        Block::Latest,
    )
    .await
    .unwrap();
    scene.verification = scene.of_commands.asked();

    let Bridged {
        clients,
        deployment,
        user,
        ..
    } = &scene.bridged;
    let (token, account) = (deployment.token, user.address());
    let approval = Erc20::approveCall {
        spender: deployment.sides.foreign.router,
        amount: U256::MAX,
    };
    clients
        .foreign
        .transact(user, &Call::new(token, &approval))
        .await
        .unwrap();

    let deposit = async |it: &Scene| {
        let before = it.balance(Side::Foreign, account).await;
        let outcome = it.run("deposit 1 --key KEY").await;
        (outcome, before - it.balance(Side::Foreign, account).await)
    };
    assert_eq!(scene.withstands(deposit).await.1, U256::from(1_000_000_000));
    assert!(
        scene
            .withstands(async |it| it.run("withdraw 0.1 --key KEY").await)
            .await
            .0
    );
    scene.agents_withstand().await;

    // The agents sign these withdrawals, but cannot deliver them.
    scene.set_agents_coins("0x0").await;
    let signed_withdrawal = async |it: &Scene| {
        let hash = it.begin(Side::Home).await;
        let is_signed = || async {
            it.bridged
                .command(&format!("status {hash}"))
                .await
                .unwrap()
                .contains("signed, and")
        };
        until("the signatures", PATIENCE, is_signed).await.unwrap();
        hash
    };
    let deliver = async |it: &Scene| {
        it.run(&format!("deliver {} --key KEY", signed_withdrawal(it).await))
            .await
    };
    assert!(scene.withstands(deliver).await.1.ends_with("delivered\n"));
    let withdrawal = signed_withdrawal(&scene).await;

    // A deposit that stays under way, because the group's side is paused.
    scene.bridged.pass("pause --chain group").await.unwrap();
    let deposit = scene.begin(Side::Foreign).await;
    for hash in [withdrawal, deposit] {
        assert!(scene.shows(&format!("status {hash}")).await.0);
        assert!(
            !scene.shows(&format!("propose refund {hash}")).await.0,
            "it is not cancelled"
        );
        scene.passes(&format!("cancel {hash}")).await;
        scene.passes(&format!("refund {hash}")).await;
    }
    for action in [
        format!("release 1 --to {ALICE}"),
        format!("collect-fees --to {ALICE}"),
        "call --chain foreign hook:0x00".to_owned(),
    ] {
        assert!(scene.shows(&format!("propose {action}")).await.0);
    }
    let manifests = manifests.replace("minimum: \"1\"", "minimum: \"2\"");
    std::fs::write(&file, &manifests).unwrap();
    for action in ["change", "pause", "resume"] {
        scene.passes(action).await;
    }
    let execute = async |it: &Scene| {
        it.bridged.propose("pause --chain foreign", "pause.json").await.unwrap();
        for owner in ["a", "b"] {
            it.bridged
                .command(&format!("sign pause.json --key owner-{owner}.key"))
                .await
                .unwrap();
        }
        let (is_executed, said) = it.run("execute pause.json --key KEY").await;
        let hash = said.split_whitespace().last().unwrap().parse().unwrap();
        is_executed && it.bridged.clients.foreign.confirm(hash).await.is_ok()
    };
    assert!(scene.withstands(execute).await);

    // A deployment is done once, and each repetition checks it again and finds nothing left to do.
    std::fs::write(&file, manifests.split("  contracts:").next().unwrap()).unwrap();
    scene.bridged.command("deploy --key KEY").await.unwrap();
    assert!(scene.shows("deploy --key KEY").await.0);
    println!("{} lies had no effect", scene.lies);
}
