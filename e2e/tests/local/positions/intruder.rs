//! An intruder has had all files of a company for a day. The company then follows docs/guides/break-in.md, while the
//! registrar's machine is down.
//!
//! Each stolen credential is tried before the page is followed too. That is the control: it shows that a later refusal
//! comes from the lock-out, and not from a malformed attempt.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, B256, Bytes, TxKind};
use althing_client::tls;
use althing_e2e::{Account, Member, PATIENCE, Page, Rpc, RpcError, Shell, copy_folder, report_time, until};
use althing_governance::{ChangeRequest, Governance, SeenBlock, abi};
use serde_json::json;
use tokio::net::TcpStream;

use super::certificates::Identities;
use super::client::{Client, Transport};
use crate::membership::{first_vote, newest_block};
use crate::room;

const COMMANDS: Duration = Duration::from_secs(300);
const NODES: [&str; 3] = ["bank-0", "bank-1", "bank-2"];

/// Founds a group that only its two members may read. The bank's three sealers are a quorum without the registrar's one.
const FOUND: &str = r#"registrar init trade --agency registrar --nodes registrar-0 -f registrar
    registrar invite bank -f registrar
    bank join bank-invitation.yaml --nodes bank-0,bank-1,bank-2 -f manifests
    registrar admit bank-application.yaml -f registrar
    registrar accept group-1-welcome.yaml --phrase "$(cat registrar/founding-phrase.txt)" --no-wait -f registrar
    bank accept group-1-welcome.yaml --phrase "$(cat registrar/founding-phrase.txt)" -f manifests
    readers='{permission: Read, allow: [agency\/registrar, agency\/bank], change: 1}'
    sed -i "/^kind: Group/,/^spec:/s/^spec:/&\n  agreed: {permissions: [$readers]}/" registrar/*.yaml manifests/*.yaml
    until bank console listPermissions | grep -q 'read (change 1)'; do registrar up; bank up; done
"#;

/// What the intruder takes away.
struct Loot {
    /// His copy of the bank's state directory.
    copy: PathBuf,
    token: String,
    /// A client for each node, with that node's admin token.
    admin_tokens: Vec<Rpc>,
}

struct Scene {
    desk: Shell,
    nodes: [Member; 3],
}

impl Scene {
    async fn run(&self, commands: &str) -> String {
        self.desk.run_commands(commands, COMMANDS).await.unwrap()
    }

    /// Runs the first block of commands in a section of the page, at the bank.
    async fn follow(&self, heading: &str) -> String {
        let section = Page::read("guides/break-in.md").unwrap().section(heading).unwrap();
        self.run(&section.blocks("sh").unwrap()[0].replace("althing ", "bank "))
            .await
    }

    /// Lets the intruder admit a certificate of his own, and copy everything.
    async fn break_in(&self) -> Loot {
        let page = Page::read("guides/keys.md").unwrap();
        let section = page.section("### Give an application its own certificate").unwrap();
        let issue = section.blocks("sh").unwrap()[1..].concat();
        let state = self.desk.namespace_of("bank");
        let state = state.display();
        self.run(&format!(
            r#"cp {state}/identities/client-authority/bank/key.pem ca.key
            cp {state}/identities/client-authority/bank/certificate.pem ca.crt
            hash=$({issue})
            cp -r manifests clean
            fields="\n  clientKeys: {{administrators: [\"${{hash:0:64}}\"]}}"
            sed -i "/^kind: Agency/,/^spec:/s/^spec:/&$fields/" manifests/agency.yaml
            bank up
            rm -r manifests && mv clean manifests"#
        ))
        .await;
        let copy = self.desk.folder().join("loot");
        let identities = copy.join("identities");
        copy_folder(&self.desk.namespace_of("bank").join("identities"), &identities).unwrap();
        self.run("mkdir loot/identities/own; mv sdk.key loot/identities/own/key.pem; mv sdk.crt loot/identities/own/certificate.pem")
            .await;
        let token = self.run("bank token create thief --role send").await;
        Loot {
            copy,
            token: token.lines().next().unwrap().to_owned(),
            admin_tokens: self.nodes.iter().map(|node| node.admin(1).unwrap()).collect(),
        }
    }

    /// Lets the intruder put his own key in the place of the administrators', and of keys that the bank will need later. No
    /// `up` follows, so the bank's status knows nothing of them.
    async fn plant_keys(&self) {
        let identities = self.desk.namespace_of("bank").join("identities");
        self.run(&format!(
            "for identity in admin/bank agency-ca/bank.2 agency-ca/bank.4 node/bank-3; do
              install -D -m 600 loot/identities/own/key.pem {0}/$identity/key.pem
            done
            rm {0}/listener/bank-0/certificate.pem",
            identities.display()
        ))
        .await;
    }

    /// Checks that the bank uses none of the keys that the intruder knows.
    async fn check_keys(&self) {
        let identities = self.desk.namespace_of("bank").join("identities");
        self.run(&format!(
            "grep -x '  caKey: 3' manifests/agency.yaml
            [ -f {0}/agency-ca/bank.3/request.pem ]
            [ ! -f {0}/agency-ca/bank.4/request.pem ]
            if cmp -s loot/identities/own/key.pem {0}/admin/bank/key.pem; then exit 1; fi
            if cmp -s {{loot/identities,{0}}}/listener/bank-0/key.pem; then exit 1; fi",
            identities.display()
        ))
        .await;
    }

    /// Waits until every node completes a handshake with the bank's present certificate for applications.
    async fn wait_for_own_application(&self) {
        let own = Identities::of(&self.desk.namespace_of("bank")).issued("sdk/bank");
        for node in &self.nodes {
            let connects = || async {
                let stream = TcpStream::connect(("127.0.0.1", node.channel_port)).await.unwrap();
                tls::connect(stream, Arc::clone(&own), &node.name).await.is_ok()
            };
            until("the bank's own application to connect", PATIENCE, connects)
                .await
                .unwrap();
        }
    }

    /// Returns the names of the stolen credentials with which any of the bank's nodes shows a block.
    async fn usable(&self, loot: &Loot) -> BTreeSet<String> {
        self.wait_for_own_application().await;
        let stolen = Identities::copied(&loot.copy, &self.desk.namespace_of("bank"));
        let mut certificates = vec![];
        for identity in ["admin/bank", "sdk/bank", "own", "node/bank-0", "listener/bank-0"] {
            certificates.push((identity.to_owned(), stolen.issued(identity)));
        }
        for signer in ["client-authority/bank", "agency-ca/bank"] {
            let forged = stolen.forged("bank", signer).into_iter();
            certificates.extend(forged.map(|it| (format!("a certificate from {signer}"), it)));
        }
        let mut usable = BTreeSet::new();
        for (node, admin_token) in self.nodes.iter().zip(&loot.admin_tokens) {
            for (name, certificate) in &certificates {
                let transport = Transport::Channel;
                let client = Client {
                    node,
                    certificate,
                    transport,
                };
                if client.call("getBlockByNumber", &json!([1, "0x1", true])).await.is_ok() {
                    usable.insert(name.clone());
                }
            }
            let token = with_token(node, &loot.token);
            for (name, rpc) in [("a token", &token), ("an admin token", admin_token)] {
                if reads(rpc).await {
                    usable.insert(name.to_owned());
                }
            }
        }
        usable
    }

    /// Returns the bank's own client, with the admin token that the node has now.
    fn rpc(&self) -> Rpc {
        self.nodes[0].admin(1).unwrap()
    }

    async fn open_votes(&self) -> usize {
        let call = json!([{"to": abi::ADDRESS, "data": abi::state()}, "latest"]);
        let state = abi::decode_state(&self.rpc().call::<Bytes>("eth_call", call).await.unwrap()).unwrap();
        Governance::decode(&state).unwrap().proposals().count()
    }

    /// Submits a signed transaction for the intruder, as a partner might, and waits for its block.
    async fn relay(&self, (raw, hash): &(String, B256)) {
        self.rpc().send_raw(raw).await.unwrap();
        self.rpc().mined(*hash, PATIENCE).await.unwrap();
    }
}

fn with_token(node: &Member, token: &str) -> Rpc {
    Rpc::new(format!("http://token:{token}@127.0.0.1:{}/group/1", node.rpc_port)).unwrap()
}

/// Returns whether a client gets a block. Panics if the node does not answer at all.
async fn reads(rpc: &Rpc) -> bool {
    match rpc.block_hash(1).await {
        Ok(hash) => hash.is_some(),
        Err(RpcError::Refused { .. }) => false,
        Err(error) => panic!("{error}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn intruder_keeps_nothing_after_the_page_on_break_ins() {
    let _room = room::enter().await;
    let mut desk = Shell::new().unwrap();
    for company in ["registrar", "bank"] {
        desk.add_machine(company).unwrap();
    }
    desk.run_commands(FOUND, COMMANDS).await.unwrap();
    let nodes = NODES.map(|node| desk.member("bank", node).unwrap());
    let scene = Scene { desk, nodes };
    let loot = scene.break_in().await;
    let expected = ["a token", "admin/bank", "an admin token", "own", "sdk/bank"].map(str::to_owned);
    let is_inside = || async { scene.usable(&loot).await == BTreeSet::from(expected.clone()) };
    until("exactly these credentials to work", PATIENCE, is_inside)
        .await
        .unwrap();

    let key = std::fs::read_to_string(loot.copy.join("identities/governance/bank/key.pem")).unwrap();
    let chain_id = scene.rpc().quantity("eth_chainId", json!([])).await.unwrap();
    let seat = Account::from_pem(&key, chain_id).unwrap();
    let vote = |nonce: u8, seen| {
        let input = first_vote(ChangeRequest::Weight(Address::repeat_byte(0x60 + nonce), 1), seen);
        seat.sign(nonce.into(), TxKind::Call(abi::ADDRESS), input, 5_000_000)
    };
    scene.relay(&vote(0, newest_block(&scene.rpc()).await)).await;
    assert_eq!(scene.open_votes().await, 1, "a vote that he sends at once counts");
    // He holds back one vote for the newest block, and one for each of the next heights.
    let newest = newest_block(&scene.rpc()).await;
    let ahead = |blocks: u8| SeenBlock {
        height: newest.height + u64::from(blocks),
        ..newest
    };
    let held: Vec<_> = (0..4).map(|blocks| vote(1 + blocks, ahead(blocks))).collect();

    scene.run("registrar down").await;
    // A mistake in another manifest must not get in the way, and nothing counts as a lock-out before the real one.
    let mistakes = "sed -i 's/agency: bank/agency: nobody/' manifests/nodes.yaml; grep -q nobody manifests/nodes.yaml
        bank token revoke subject/somebody -f manifests
        if bank lock-out bank --resume -f manifests; then exit 1; fi";
    scene.run(mistakes).await;
    scene.plant_keys().await;
    scene.follow("## Keep the evidence").await;
    let start = Instant::now();
    let said = scene.follow("## Lock the intruder out").await;
    report_time("the lock-out", start.elapsed(), Duration::from_secs(60)).unwrap();
    for words in [
        "every running node: bank-0, bank-1, bank-2",
        "The governance key",
        "The CA key",
        "node/bank-3/key.pem",
    ] {
        assert!(said.replace("\n  ", " ").contains(words), "{said}");
    }
    assert_eq!(scene.usable(&loot).await, BTreeSet::new());
    for transaction in &held {
        scene.relay(transaction).await;
    }
    assert_eq!(scene.open_votes().await, 0);
    scene.check_keys().await;
    scene
        .run("if bank lock-out bank --resume -f manifests; then exit 1; fi")
        .await;

    let token = scene.follow("## Reconnect your applications").await;
    let token = token.lines().find(|line| line.starts_with("eyJ")).unwrap();
    assert!(reads(&with_token(&scene.nodes[1], token)).await);

    scene.follow("## Remove what he has left behind").await;

    // Neither older manifests nor the old key files readmit him, and no sealer has restarted or lost its partner.
    let state = scene.desk.namespace_of("bank");
    scene
        .run(&format!(
            "sed -i 's/agency: nobody/agency: bank/' manifests/nodes.yaml
            sed -i '/lockOut\\|caKey\\|tokens:\\|revoked:\\|somebody/d' manifests/agency.yaml
            mv manifests/agency.yaml .; bank up --timeout 5 || true; mv agency.yaml manifests
            cp -r loot/identities/{{admin,sdk,client-authority}} {0}/identities
            bank up
            grep -q subject/somebody {0}/nodes/bank-0/conf/access.json
            registrar up
            until [ $(registrar console getBlockNumber) = $(bank console getBlockNumber) ]; do sleep 0.5; done",
            state.display()
        ))
        .await;
    assert_eq!(scene.usable(&loot).await, BTreeSet::new());
    assert!(scene.nodes.iter().all(Member::is_alive));
}
