//! One of four members tries to use up the votes of the others, and to delay its own expulsion. Each company has its own
//! state directory, and the honest ones act only through their commands.

use std::fs;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, Bytes, TxKind};
use alloy_sol_types::SolCall;
use althing_e2e::{Account, PATIENCE, Rpc, Shell, report_time, until, until_some};
use althing_governance::abi::Lists::addAccountsCall;
use althing_governance::fisco_abi::LifeCycle::{grantManagerCall, listManagerCall, revokeManagerCall};
use althing_governance::fisco_abi::{LIFE_CYCLE, PERMISSION};
use althing_governance::{ChangeRequest, Governance, GovernanceLimits, LeaseRequest, Proposal, Role, abi};
use althing_planner::exchange::bundle_gossip::{Contents, SignedBundle};
use althing_planner::pki::{PrivateKey, signature};
use althing_planner::plan::KeyPurpose;
use althing_types::NodeId;
use serde_json::{Value, json};

use super::attempts::COUNTER;
use super::scene::call_params;
use crate::membership::{id, newest_block};
use crate::room;

const COMMANDS: Duration = Duration::from_secs(300);
/// How soon after its last vote an expulsion is complete.
const EXPULSION: Duration = Duration::from_secs(30);
const PARTNERS: [&str; 3] = ["bank", "carrier", "mill"];
const RIVAL: &str = "rival";
const APPLICANT: &str = "applicant";

const FOUND: &str = r#"bank init trade --agency bank --closed --invite carrier,mill,rival -f bank
    for it in carrier mill rival; do $it join $it-invitation.yaml -f $it; done
    bank admit *-application.yaml -f bank
    accept() { $1 accept group-1-welcome.yaml --phrase "$(cat bank/founding-phrase.txt)" -f "$@"; }
    for it in bank carrier mill; do accept $it --no-wait; done
    accept rival
    for it in bank carrier mill; do $it up -f $it; done
"#;

struct Scene {
    desk: Shell,
    /// The administrator's client of the bank's node, which also relays the rival's transactions.
    rpc: Rpc,
    chain_id: u64,
}

impl Scene {
    async fn start() -> Self {
        let mut desk = Shell::new().unwrap();
        for company in PARTNERS.into_iter().chain([RIVAL, APPLICANT]) {
            desk.add_machine(company).unwrap();
        }
        desk.run_commands(FOUND, COMMANDS).await.unwrap();
        let rpc = desk.member("bank", "bank-0").unwrap().admin(1).unwrap();
        let chain_id = rpc.quantity("eth_chainId", json!([])).await.unwrap();
        Self { desk, rpc, chain_id }
    }

    /// Runs commands, and returns their output with single spaces between its words.
    async fn run(&self, commands: &str) -> String {
        let output = self.desk.run_commands(commands, COMMANDS).await.unwrap();
        output.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Waits until `approvals` of `company` lists a proposal that `is_wanted`, and returns it.
    async fn listed(&self, company: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        let look = || async {
            let output = self
                .desk
                .run_commands(&format!("{company} approvals -o json"), COMMANDS)
                .await;
            let all: Vec<Value> = serde_json::from_str(&output.unwrap()).unwrap();
            all.into_iter().find(&is_wanted)
        };
        until_some(&format!("a proposal to be listed at {company}"), PATIENCE, look)
            .await
            .unwrap()
    }

    /// Runs `vote` as `company` once its node has the proposal, and returns the output, which may be a refusal.
    async fn vote(&self, company: &str, id: impl ToString, options: &str) -> String {
        let id = id.to_string();
        self.listed(company, |it| it["id"] == id).await;
        self.run(&format!("{company} vote {id} {options} -f {company} 2>&1 || true"))
            .await
    }

    fn key(&self, company: &str, kind: &str) -> String {
        let identities = self.desk.namespace_of(company).join("identities");
        fs::read_to_string(identities.join(format!("{kind}/{company}/key.pem"))).unwrap()
    }

    fn account(&self, company: &str) -> Account {
        Account::from_pem(&self.key(company, "governance"), self.chain_id).unwrap()
    }

    fn node(&self, company: &str) -> NodeId {
        id(&self.desk.member(company, &format!("{company}-0")).unwrap())
            .parse()
            .unwrap()
    }

    async fn view(&self, to: Address, input: impl Into<Bytes>) -> Bytes {
        self.rpc.call("eth_call", call_params(to, input)).await.unwrap()
    }

    async fn governance(&self) -> Governance {
        let output = self.view(abi::ADDRESS, abi::state()).await;
        Governance::decode(&abi::decode_state(&output).unwrap()).unwrap()
    }

    /// Sends a transaction, and returns its receipt in FISCO's format. Panics unless it succeeds.
    async fn send(&self, account: &Account, to: TxKind, input: impl Into<Bytes>) -> Value {
        let nonce = self
            .rpc
            .quantity("eth_getTransactionCount", json!([account.address(), "latest"]));
        let (raw, hash) = account.sign(nonce.await.unwrap(), to, input.into(), 10_000_000);
        self.rpc.send_raw(&raw).await.unwrap();
        assert_eq!(self.rpc.mined(hash, PATIENCE).await.unwrap().status, "0x1");
        self.rpc.call("getTransactionReceipt", json!([1, hash])).await.unwrap()
    }

    /// Calls the governance contract with the key of `company`, and returns the reason for a refusal as the error.
    async fn govern(&self, company: &str, input: Bytes) -> Result<(), String> {
        let receipt = self.send(&self.account(company), abi::ADDRESS.into(), input).await;
        let output: Bytes = receipt["output"].as_str().unwrap().parse().unwrap();
        let (code, reason) = abi::decode_result(&output).unwrap();
        if code < 0 { Err(reason) } else { Ok(()) }
    }

    async fn cast(&self, company: &str, proposal: &Proposal) -> Result<(), String> {
        self.govern(company, abi::vote(proposal, newest_block(&self.rpc).await))
            .await
    }

    async fn proposal(&self, title: &str, requests: impl IntoIterator<Item = ChangeRequest>) -> Proposal {
        let state = self.governance().await;
        Proposal::new(title, requests.into_iter().map(|it| state.next_change(it)).collect()).unwrap()
    }

    /// Lets the rival open proposals until the chain refuses one, and returns how many it has then.
    async fn fill_allowance(&self) -> usize {
        for byte in 1.. {
            let freeze = self
                .proposal("", [ChangeRequest::Frozen(Address::repeat_byte(byte), true)])
                .await;
            if let Err(reason) = self.cast(RIVAL, &freeze).await {
                assert!(reason.starts_with("LimitReached"), "{reason}");
                break;
            }
        }
        let rival = self.account(RIVAL).address();
        let state = self.governance().await;
        state.proposals().filter(|it| it.votes.contains_key(&rival)).count()
    }

    async fn deploy(&self, account: &Account) -> Address {
        let receipt = self.send(account, TxKind::Create, COUNTER).await;
        receipt["contractAddress"].as_str().unwrap().parse().unwrap()
    }

    async fn managers(&self, target: Address) -> Vec<Address> {
        let output = self.view(LIFE_CYCLE, listManagerCall { target }.abi_encode()).await;
        listManagerCall::abi_decode_returns(&output).unwrap().managers
    }

    /// Returns the public bundle of the rival that the operator of `company` has stored.
    fn bundle_at(&self, company: &str) -> SignedBundle {
        let stored = fs::read_to_string(self.desk.namespace_of(company).join("bundles.json")).unwrap();
        let stored: Value = serde_json::from_str(&stored).unwrap();
        let record: Value = serde_json::from_str(stored[RIVAL].as_str().unwrap()).unwrap();
        serde_json::from_value(record["bundle"].clone()).unwrap()
    }

    /// Lets the rival sign a bundle without its node, and waits until every partner's operator has stored it.
    async fn stop_publishing_node(&self) {
        let mut bundle = self.bundle_at("bank");
        let mut contents: Contents = serde_json::from_str(&bundle.body).unwrap();
        contents.nodes.pop_first().unwrap();
        bundle.body = serde_json::to_string(&contents).unwrap();
        bundle.sequence += 1;
        let key = PrivateKey::from_pem(KeyPurpose::Identity, &self.key(RIVAL, "agency-ca")).unwrap();
        bundle.signature = signature::sign(&key, &bundle.signed()).unwrap().into();
        let answer: Value = self
            .rpc
            .call("althing_exchangeBundles", json!([[], [bundle]]))
            .await
            .unwrap();
        assert_eq!(answer["refusals"], json!([]));
        for partner in PARTNERS {
            let has_arrived = || async { self.bundle_at(partner) == bundle };
            until("the bundle without a node", PATIENCE, has_arrived).await.unwrap();
        }
    }

    /// Lets the applicant request the role of an observer for 16 more nodes, which it does not run. The bank declares
    /// them too, because it would otherwise ignore the request.
    async fn request_observers(&self) {
        let names: Vec<_> = (0..=16).map(|number| format!("{APPLICANT}-{number}")).collect();
        for name in &names[1..] {
            let node = |spec| json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {"name": name}, "spec": spec});
            for (company, spec) in [
                (APPLICANT, json!({"agency": APPLICANT, "suspend": true})),
                ("bank", json!({"agency": APPLICANT, "external": {}})),
            ] {
                let file = self.desk.folder().join(format!("{company}/{name}.yaml"));
                fs::write(file, node(spec).to_string()).unwrap();
            }
        }
        let file = self.desk.folder().join("applicant/group-1.yaml");
        let mut group: Value = serde_yaml::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
        let members = names
            .iter()
            .map(|node| json!({"node": node, "role": "Observer", "change": 1}));
        group["spec"]["agreed"] = json!({"members": Vec::from_iter(members)});
        fs::write(file, serde_yaml::to_string(&group).unwrap()).unwrap();
        self.run("for it in applicant bank; do $it up --timeout 1 -f $it || true; done")
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn member_cannot_use_up_the_votes_of_another() {
    let _room = room::enter().await;
    let scene = Scene::start().await;
    let setting = |key: &str, value: &str| ChangeRequest::Config(key.to_owned(), value.to_owned());
    let limit = |value| setting("tx_count_limit", value);

    // One proposal of the rival has the same subject as the partners' one, and another overlaps with it.
    let rival = scene.proposal("", [limit("1")]).await;
    let overlapping = scene.proposal("", [limit("2"), ChangeRequest::Threshold(99)]).await;
    for proposal in [&rival, &overlapping] {
        scene.cast(RIVAL, proposal).await.unwrap();
    }
    assert_eq!(scene.fill_allowance().await, GovernanceLimits::VOTES_OF_AN_ACCOUNT);

    scene
        .run(
            r#"bank invite applicant --role observer -f bank
            applicant join applicant-invitation.yaml --nodes 1 -f applicant
            bank admit applicant-application.yaml --phrase "$(cat applicant/phrase.txt)" -f bank
            applicant accept applicant-welcome.yaml --phrase "$(carrier phrase -f carrier)" -f applicant"#,
        )
        .await;
    scene.request_observers().await;
    let crowd = scene
        .listed("bank", |it| it["changes"].as_array().unwrap().len() > 16)
        .await;
    let crowd = crowd["id"].as_str().unwrap();
    let said = scene.vote("bank", crowd, "").await;
    assert!(said.contains("add --allow-more"), "{said}");
    // Even if the bank agrees, the whole request takes one of its votes.
    let said = scene.vote("bank", crowd, "--allow-more").await;
    assert!(said.contains("recorded"), "{said}");

    let wanted = scene.proposal("", [limit("2000")]).await;
    scene.cast("bank", &wanted).await.unwrap();
    let id = scene.governance().await.id_of(&wanted);
    let said = scene.vote("carrier", id, "").await;
    assert!(said.contains("recorded"), "{said}");
    let said = scene.vote("mill", id, "").await;
    assert!(said.contains("passed"), "{said}");
    let has_passed = || async { scene.governance().await.config("tx_count_limit") == Some("2000") };
    until("the setting in the bank's ledger", PATIENCE, has_passed)
        .await
        .unwrap();
    for proposal in [&rival, &overlapping] {
        let reason = scene.cast(RIVAL, proposal).await.unwrap_err();
        assert!(reason.contains("Number"), "{reason}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn member_cannot_delay_its_expulsion() {
    let _room = room::enter().await;
    let scene = Scene::start().await;
    let rival = scene.account(RIVAL);
    let rival_node = scene.node(RIVAL);

    // The rival manages one contract itself, one through an application's account, and one together with the bank.
    let application = Account::of("the rival's application", scene.chain_id).unwrap();
    for permission in ["send", "deploy"] {
        let add = addAccountsCall::new((permission.to_owned(), vec![application.address()]));
        scene.send(&rival, PERMISSION.into(), add.abi_encode()).await;
    }
    let own = scene.deploy(&rival).await;
    let of_application = scene.deploy(&application).await;
    let bank = scene.account("bank");
    let shared = scene.deploy(&bank).await;
    scene
        .send(
            &bank,
            LIFE_CYCLE.into(),
            grantManagerCall::new((shared, rival.address())).abi_encode(),
        )
        .await;

    // It offers the partners an "expulsion" that would leave it its node.
    let decoy = scene
        .proposal("expel rival", [ChangeRequest::Weight(rival.address(), 0)])
        .await;
    scene.cast(RIVAL, &decoy).await.unwrap();
    let said = scene.vote("carrier", scene.governance().await.id_of(&decoy), "").await;
    assert!(said.contains("misdescribes"), "{said}");
    let demotion = scene
        .proposal("", [ChangeRequest::Role(rival_node, Role::Observer)])
        .await;
    scene.cast(RIVAL, &demotion).await.unwrap();
    assert_eq!(scene.fill_allowance().await, GovernanceLimits::VOTES_OF_AN_ACCOUNT);

    // Without the leased sealer, too few would be live to remove the rival's.
    let lease = LeaseRequest {
        node: scene.node("mill"),
        reason: "maintenance".to_owned(),
        until_ms: jiff::Timestamp::now().as_millisecond().unsigned_abs() + 3_000_000,
        pause: false,
        asked_in: 0,
    };
    scene
        .govern(RIVAL, abi::ask_lease(&lease, newest_block(&scene.rpc).await))
        .await
        .unwrap();
    let is_granted = || async { scene.governance().await.lease().is_some_and(|it| it.granted) };
    until("the lease to be granted", PATIENCE, is_granted).await.unwrap();

    // An earlier vote has promoted a node that never starts, so that change waits at the head of the queue.
    let absent = NodeId::new([0xab; 64]);
    let promotion = scene.proposal("", [ChangeRequest::Role(absent, Role::Sealer)]).await;
    for partner in PARTNERS {
        scene.cast(partner, &promotion).await.unwrap();
    }

    // Its operator would publish the node again.
    althing_e2e::suspend_supervisor(scene.desk.namespace_of(RIVAL).parent().unwrap()).unwrap();
    scene.stop_publishing_node().await;

    let said = scene.run("bank expel rival -f bank").await;
    let application = application.address();
    for remains in [
        format!("rival is the only manager of contract {own:#x}."),
        format!("grantContractStatusManager {own:#x} ACCOUNT"),
        format!("rival, through {application:#x}, is the only manager of contract {of_application:#x}."),
        format!("rival stays listed as a manager of contract {shared:#x}, beside other accounts."),
        "The search covered all".to_owned(),
    ] {
        assert!(said.contains(&remains), "{remains} is missing in: {said}");
    }
    let id = said.split(' ').next().unwrap();

    // Between the votes, it changes the managers of a contract, and stops its node to withhold its attestations.
    let heir = Address::repeat_byte(0xee);
    scene
        .send(
            &rival,
            LIFE_CYCLE.into(),
            grantManagerCall::new((own, heir)).abi_encode(),
        )
        .await;
    scene
        .send(
            &rival,
            LIFE_CYCLE.into(),
            revokeManagerCall::new((own, rival.address())).abi_encode(),
        )
        .await;
    assert_eq!(scene.managers(own).await, [heir]);
    scene.desk.member(RIVAL, "rival-0").unwrap().kill().await.unwrap();

    let said = scene.vote("carrier", id, "").await;
    assert!(said.contains("recorded"), "{said}");
    let last_vote = Instant::now();
    let said = scene.vote("mill", id, "").await;
    assert!(said.contains("passed: expel rival"), "{said}");
    let has_left = || async { scene.governance().await.role(&rival_node) == Role::Free };
    until("the removal of the rival's node", PATIENCE, has_left)
        .await
        .unwrap();
    report_time("the expulsion", last_vote.elapsed(), EXPULSION).unwrap();

    let state = scene.governance().await;
    assert!(!state.seats().contains_key(&rival.address()) && state.frozen().contains(&rival.address()));
    assert_eq!((state.lease(), state.proposals().count()), (None, 0));
    assert_eq!(
        state.target_value(&promotion.subjects().next().unwrap()),
        promotion.requests().next().unwrap().to()
    );
    assert_eq!(state.role(&absent), Role::Observer, "the promotion still waits");

    // The advice of `expel` works, and the command can be repeated to see what remains.
    for partner in &PARTNERS[..2] {
        scene
            .run(&format!(
                "{partner} console --group 1 grantContractStatusManager {own:#x} {:#x}",
                bank.address()
            ))
            .await;
    }
    let is_taken_over = || async { scene.managers(own).await == [heir, bank.address()] };
    until("the new manager in the bank's ledger", PATIENCE, is_taken_over)
        .await
        .unwrap();
    let said = scene.run("bank expel rival -f bank").await;
    assert!(
        said.contains("has already passed") && said.contains(&format!("{shared:#x}")),
        "{said}"
    );
}
