//! A bridge of three signers with threshold 2, and their agents.

use std::ops::Deref;
use std::path::Path;

use alloy_primitives::{Address, U256};
use althing_bridge::abi::Erc20;
use althing_bridge::agent::testing::Agent;
use althing_bridge::rpc::Block;
use althing_bridge::testing::{self, TwoAnvils};
use althing_bridge::{Call, Key};
use althing_bridge_types::{Settings, Side, Sides, Status, Timing};
use serde_json::{Value, json};
use tempfile::TempDir;

pub(crate) const ALICE: Address = Address::repeat_byte(0xa1);

pub(crate) struct Rig {
    /// None runs at first. The fourth is no signer.
    pub agents: Vec<Agent>,
    pub keys: Vec<Key>,
    chains: TwoAnvils,
    _folder: TempDir,
}

impl Deref for Rig {
    type Target = TwoAnvils;

    fn deref(&self) -> &TwoAnvils {
        &self.chains
    }
}

impl Rig {
    pub(crate) async fn new() -> Self {
        Self::with(&[], |_| ()).await
    }

    pub(crate) async fn with(options: &[&str], adjust: impl FnOnce(&mut Settings)) -> Self {
        let seeds = ["a", "b", "c", "d"];
        let keys: Vec<Key> = seeds.iter().map(|seed| testing::key(seed).unwrap()).collect();
        let mut settings = testing::settings(&keys[..3], 2);
        adjust(&mut settings);
        let chains = TwoAnvils::start(&settings, &keys, options).await.unwrap();
        let folder = TempDir::new().unwrap();
        let program = Path::new(env!("CARGO_BIN_EXE_althing-bridge"));
        let urls = Sides::from_fn(|side| vec![chains.anvils[side].url.clone()]);
        let agent = |seed| {
            let mut agent = Agent::new(program, folder.path(), seed, &chains.deployment, &urls, &settings).unwrap();
            agent.config.timing = Timing {
                poll_ms: 50,
                turn_ms: 500,
                patience_ms: 1000,
            };
            agent.set_urls(&[&chains.anvils.foreign.url]).unwrap();
            agent
        };
        Self {
            agents: seeds.map(agent).into(),
            keys,
            chains,
            _folder: folder,
        }
    }

    /// Changes the first two agents, which make a threshold.
    pub(crate) fn declare(&mut self, change: impl Fn(&mut Agent)) {
        for agent in &mut self.agents[..2] {
            change(agent);
            agent.write().unwrap();
        }
    }

    /// Starts the first two agents with nothing.
    pub(crate) fn start(&mut self) {
        self.declare(|agent| agent.start().unwrap());
    }

    pub(crate) async fn anvil(&self, side: Side, method: &str, params: Value) -> Value {
        self.clients[side].request(method, params).await.unwrap()
    }

    pub(crate) async fn mine(&self, blocks: u64) {
        self.anvil(Side::Foreign, "anvil_mine", json!([blocks])).await;
    }

    pub(crate) async fn deposit(&self, recipient: Address, amount: u64) {
        self.transfer(Side::Foreign, recipient, amount).await.unwrap();
    }

    pub(crate) async fn withdraw(&self, amount: u64) {
        self.transfer(Side::Home, ALICE, amount).await.unwrap();
    }

    /// Starts two agents, and has them give the user 1,000 wrapped tokens.
    pub(crate) async fn warm_up(&mut self) {
        self.start();
        self.deposit(self.user.address(), 1000).await;
        self.completes(1, 0).await;
    }

    pub(crate) async fn completes(&self, deposits: u64, withdrawals: u64) -> Status {
        self.agents[1].completes(deposits, withdrawals).await.unwrap();
        self.agents[0].completes(deposits, withdrawals).await.unwrap()
    }

    /// The status of an agent that has twice read all that both chains have now, so that it has acted on the first reading.
    pub(crate) async fn after_reading(&self, agent: usize) -> Status {
        let mut status = Status::default();
        for _ in 0..2 {
            self.anvil(Side::Home, "anvil_mine", json!([1])).await;
            let foreign = self.clients.foreign.height();
            let home = self.clients.home.height();
            let foreign = foreign.await.unwrap();
            let home = home.await.unwrap();
            let has_read = |it: &Status| {
                it.chains
                    .iter()
                    .any(|it| it.foreign.head >= foreign && it.home.head >= home)
            };
            status = self.agents[agent].until(has_read).await.unwrap();
        }
        status
    }

    pub(crate) async fn balance(&self, side: Side, account: Address) -> u64 {
        let token = self.deployment.token_on(side);
        let function = Erc20::balanceOfCall { account };
        self.clients[side]
            .call(token, &function, Block::Latest)
            .await
            .unwrap()
            .to()
    }

    /// The number of transactions that an agent has sent.
    pub(crate) async fn nonce(&self, side: Side, agent: usize) -> u64 {
        self.clients[side]
            .nonce(self.keys[agent].address(), Block::Latest)
            .await
            .unwrap()
    }

    /// Has the owners resume the bridge in the next epoch.
    pub(crate) async fn resume(&self) {
        self.owners(&self.keys).resume().await.unwrap();
    }

    pub(crate) async fn fill_lock(&self, amount: u64) {
        let to = self.deployment.sides.foreign.router;
        let amount = U256::from(amount);
        let call = Call::new(self.deployment.token, &Erc20::transferCall { to, amount });
        self.clients.foreign.transact(&self.user, &call).await.unwrap();
    }
}
