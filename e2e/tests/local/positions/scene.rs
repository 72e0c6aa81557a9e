//! The running group, the positions from which it is attacked, and the view of its chain by which attacks are judged.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes, TxKind, U64};
use althing_e2e::{Account, Consortium, Member, PATIENCE, until};
use althing_governance::fisco_abi::{LIFE_CYCLE, PERMISSION};
use althing_governance::{Governance, SeenBlock, abi};
use futures::future::join_all;
use rustls::ClientConfig;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::process::Child;

use super::certificates::Identities;
use super::client::{Client, Transport};
use super::setup::{self, FOUNDERS};
use crate::membership::id;

const GAS: u64 = 10_000_000;

/// The keys and nodes of an attacker, or of the agencies that act as the control.
pub(super) struct Position {
    /// The heading of the position's column in the table.
    pub(super) name: &'static str,
    pub(super) certificates: Vec<Arc<ClientConfig>>,
    /// Governance accounts, each of which signs every transaction that the position attempts.
    pub(super) accounts: Vec<Account>,
    /// The position's own nodes, apart from the target.
    pub(super) nodes: Vec<Member>,
}

/// A group that agency-a to agency-d seal, and from which agency-e was removed.
pub(super) struct Scene {
    /// The nodes of agency-a to agency-e, in that order.
    pub(super) nodes: Vec<Member>,
    pub(super) attackers: [Position; 3],
    /// The control: agency-a, whose node and contracts are attacked, together with agency-b and agency-c.
    pub(super) majority: Position,
    /// The certificate of each node's administrator.
    administrators: [Arc<ClientConfig>; 5],
    /// The certificate of a permitted reader, which submits transactions that their signer could not submit itself.
    accomplice: Arc<ClientConfig>,
    /// The hashes of the transactions that every node refused.
    refused: RefCell<BTreeSet<B256>>,
    _processes: Vec<Child>,
    _consortium: Consortium,
}

impl Scene {
    /// Starts the group, with its manifests in `folder`.
    pub(super) async fn start(folder: &Path) -> Self {
        let consortium = setup::found(folder).await;
        let mut nodes = consortium.members().unwrap();
        let rpc = nodes[0].admin(1).unwrap();
        let mut accounts = vec![];
        for agency in FOUNDERS {
            accounts.push(consortium.governance(agency, &rpc).await.unwrap());
        }
        let registrar = consortium.governance("registrar", &rpc).await.unwrap();
        setup::vote_out(&consortium, &nodes[4]).await;
        let processes = join_all(nodes.iter_mut().map(setup::start_with_tls)).await;

        let identities = Identities::of(&consortium.state().join("default"));
        let issued = |agency: &str| {
            ["sdk", "admin"]
                .map(|role| identities.issued(&format!("{role}/{agency}")))
                .to_vec()
        };
        let founder = |name, index: usize| Position {
            name,
            certificates: issued(FOUNDERS[index]),
            accounts: vec![accounts[index].clone()],
            nodes: vec![nodes[index].clone()],
        };
        let registrar = Position {
            name: "the registrar",
            certificates: [issued("registrar"), identities.forged("agency-a", "chain-ca/trade")].concat(),
            accounts: vec![registrar],
            nodes: vec![],
        };
        let scene = Self {
            attackers: [registrar, founder("a former member", 4), founder("one member", 3)],
            majority: Position {
                name: "three members",
                certificates: issued("agency-a"),
                accounts: accounts[..3].to_vec(),
                nodes: nodes[1..3].to_vec(),
            },
            administrators: FOUNDERS.map(|agency| identities.issued(&format!("admin/{agency}"))),
            accomplice: identities.issued("sdk/agency-a"),
            nodes,
            refused: RefCell::default(),
            _processes: processes,
            _consortium: consortium,
        };
        scene.wait_for_sealers().await;
        scene.check_removal().await;
        scene
    }

    /// Checks that four sealers and seats remain, and that agency-e's node runs with the ledger up to its removal.
    async fn check_removal(&self) {
        let governance = self.governance().await;
        assert_eq!(governance.members().len(), 4);
        assert_eq!(governance.seats().len(), 4);
        let client = self.administrator(4);
        let node = id(client.node).parse().unwrap();
        let knows = || async {
            governance_at(&client)
                .await
                .is_ok_and(|it| !it.members().contains_key(&node))
        };
        until("the removal in agency-e's ledger", PATIENCE, knows)
            .await
            .unwrap();
    }

    /// Waits until all four sealers vote.
    pub(super) async fn wait_for_sealers(&self) {
        for node in &self.nodes[..4] {
            node.votes_in(1).await.unwrap();
        }
    }

    /// Returns agency-a's node, which is attacked.
    pub(super) fn target(&self) -> &Member {
        &self.nodes[0]
    }

    /// Returns the client of the target's own administrator, through which effects are observed.
    pub(super) fn witness(&self) -> Client<'_> {
        self.administrator(0)
    }

    fn administrator(&self, node: usize) -> Client<'_> {
        Client {
            node: &self.nodes[node],
            certificate: &self.administrators[node],
            transport: Transport::Http,
        }
    }

    /// Returns the target's height, once the other sealers have reached it.
    pub(super) async fn common_height(&self) -> u64 {
        let height = self.height().await;
        let params = json!([format!("{height:#x}"), false]);
        for node in 1..4 {
            let has_block = || async {
                self.administrator(node)
                    .call("eth_getBlockByNumber", &params)
                    .await
                    .is_ok_and(|it| !it.is_null())
            };
            until("a sealer to have the latest block", PATIENCE, has_block)
                .await
                .unwrap();
        }
        height
    }

    /// Calls a method as the target's administrator, and panics if that fails.
    pub(super) async fn query<T: DeserializeOwned>(&self, method: &str, params: &Value) -> T {
        let result = self.witness().call(method, params).await;
        serde_json::from_value(result.unwrap_or_else(|error| panic!("{method}: {error}"))).unwrap()
    }

    pub(super) async fn governance(&self) -> Governance {
        governance_at(&self.witness()).await.unwrap()
    }

    pub(super) async fn height(&self) -> u64 {
        self.query::<U64>("eth_blockNumber", &json!([])).await.to()
    }

    pub(super) async fn newest_block(&self) -> SeenBlock {
        let height = self.height().await;
        let header: Value = self.query("eth_getHeaderByNumber", &json!([U64::from(height)])).await;
        let hash = header["hash"].as_str().unwrap().parse().unwrap();
        SeenBlock { height, hash }
    }

    pub(super) async fn nonce(&self, account: &Account) -> u64 {
        let params = json!([account.address(), "latest"]);
        self.query::<U64>("eth_getTransactionCount", &params).await.to()
    }

    pub(super) async fn is_committed(&self, hash: B256) -> bool {
        let transaction: Value = self.query("eth_getTransactionByHash", &json!([hash])).await;
        !transaction["blockNumber"].is_null()
    }

    /// Returns a client for each of a position's certificates, first at the target and then at the position's nodes.
    pub(super) fn clients<'a>(&'a self, position: &'a Position, transport: Transport) -> Vec<Client<'a>> {
        let mut clients = vec![];
        for node in std::iter::once(self.target()).chain(&position.nodes) {
            clients.extend(position.certificates.iter().map(|certificate| Client {
                node,
                certificate,
                transport,
            }));
        }
        clients
    }

    /// Signs a transaction with each of a position's accounts, and waits until those that a node accepts are committed.
    pub(super) async fn transact(&self, position: &Position, transport: Transport, to: TxKind, input: Bytes) {
        let mut clients = self.clients(position, transport);
        // Without the accomplice, the permission to read would stop outsiders before any other rule is tested.
        clients.push(Client {
            node: self.target(),
            certificate: &self.accomplice,
            transport,
        });
        let mut accepted = vec![];
        for account in &position.accounts {
            // A seat votes through FISCO's contracts only in FISCO's format. The height serves as a new randomid.
            let (raw, hash) = if matches!(to.to(), Some(&(LIFE_CYCLE | PERMISSION))) {
                let height = self.height().await;
                account
                    .in_fisco_format(height)
                    .unwrap()
                    .sign(height, to, input.clone(), GAS)
            } else {
                account.sign(self.nonce(account).await, to, input.clone(), GAS)
            };
            if submit(&clients, &raw).await {
                accepted.push(hash);
            } else {
                self.refused.borrow_mut().insert(hash);
            }
        }
        let what = format!("a transaction of {} to {to:?} over {transport:?}", position.name);
        for hash in accepted {
            until(&what, PATIENCE, || self.is_committed(hash)).await.unwrap();
        }
    }

    /// Checks that no transaction reached the chain after it was refused, when its effect would have been missed.
    pub(super) async fn check_refused_transactions(&self) {
        for hash in self.refused.take() {
            assert!(!self.is_committed(hash).await, "{hash} was refused, and is in a block");
        }
    }
}

/// Returns the parameters of an `eth_call` on the latest state.
pub(super) fn call_params(to: Address, input: impl Into<Bytes>) -> Value {
    let data: Bytes = input.into();
    json!([{"to": to, "data": data}, "latest"])
}

async fn governance_at(client: &Client<'_>) -> Result<Governance, Value> {
    let output = client
        .call("eth_call", &call_params(abi::ADDRESS, abi::state()))
        .await?;
    let output: Bytes = serde_json::from_value(output).unwrap();
    Ok(Governance::decode(&abi::decode_state(&output).unwrap()).unwrap())
}

/// Offers a transaction through each client, with FISCO's method and with Ethereum's. Returns whether a node accepts it.
async fn submit(clients: &[Client<'_>], raw: &str) -> bool {
    for client in clients {
        for (method, params) in [
            ("sendRawTransaction", json!([1, raw])),
            ("eth_sendRawTransaction", json!([raw])),
        ] {
            if client.call(method, &params).await.is_ok() {
                return true;
            }
        }
    }
    false
}
