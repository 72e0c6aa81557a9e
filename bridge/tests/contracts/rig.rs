//! A bridge of five signers with threshold 3, whose agents the test plays.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::ops::Deref;

use alloy_primitives::{Address, B256, U256};
use althing_bridge::rpc::{Block, Error, Receipt};
use althing_bridge::state::Bridge;
use althing_bridge::testing::{self, TestToken, TwoAnvils};
use althing_bridge::{Call, Key, Message, OnChain, Signature, VerifyError, verify};
use althing_bridge_types::{Settings, Side};
use serde_json::Value;

pub(crate) const ALICE: Address = Address::repeat_byte(0xa1);
pub(crate) const BOB: Address = Address::repeat_byte(0xb0);

pub(crate) struct Rig {
    chains: TwoAnvils,
    pub keys: Vec<Key>,
    pub settings: Settings,
}

impl Deref for Rig {
    type Target = TwoAnvils;

    fn deref(&self) -> &TwoAnvils {
        &self.chains
    }
}

pub(crate) fn keys(numbers: impl IntoIterator<Item = u8>) -> Vec<Key> {
    let key = |number| testing::key(&format!("signer {number}")).unwrap();
    numbers.into_iter().map(key).collect()
}

pub(crate) fn signatures(keys: &[Key], digest: B256) -> BTreeMap<Address, Signature> {
    keys.iter()
        .map(|key| (key.address(), key.sign(digest).unwrap()))
        .collect()
}

#[track_caller]
pub(crate) fn refused<T: Debug, E: Display>(result: Result<T, E>, words: &str) {
    let said = format!("{:#}", result.expect_err(words));
    assert!(said.contains(words), "expected {words:?} in: {said}");
}

impl Rig {
    pub(crate) async fn start() -> Self {
        Self::with(|_| ()).await
    }

    pub(crate) async fn with(adjust: impl FnOnce(&mut Settings)) -> Self {
        let keys = keys(0..5);
        let mut settings = testing::settings(&keys, 3);
        adjust(&mut settings);
        let chains = TwoAnvils::start(&settings, &keys, &[]).await.unwrap();
        Self { chains, keys, settings }
    }

    pub(crate) async fn bridge(&self) -> Bridge<'_> {
        Bridge::open(&self.clients, self.deployment).await.unwrap()
    }

    pub(crate) async fn verify(&self, side: Side) -> Result<OnChain, VerifyError> {
        verify(&self.clients[side], &self.deployment, side, Block::Latest).await
    }

    pub(crate) async fn send(&self, side: Side, call: &Call) -> Result<Receipt, Error> {
        self.clients[side].transact(&self.user, call).await
    }

    pub(crate) async fn anvil(&self, side: Side, method: &str, params: Value) -> Value {
        self.clients[side].request(method, params).await.unwrap()
    }

    pub(crate) async fn adopt(&self, habit: u8) {
        let call = Call::new(self.deployment.token, &TestToken::adoptCall { habit });
        self.send(Side::Foreign, &call).await.unwrap();
    }

    /// Without a new check of the contracts, for the functions that read no settings.
    pub(crate) fn unchecked(&self) -> Bridge<'_> {
        Bridge {
            clients: &self.clients,
            deployment: self.deployment,
            settings: Default::default(),
        }
    }

    pub(crate) async fn balance(&self, side: Side, account: Address) -> u64 {
        self.unchecked().balance(side, account).await.unwrap().to()
    }

    pub(crate) async fn begin(&self, origin: Side, recipient: Address, amount: u64) -> Message {
        let receipt = self.transfer(origin, recipient, amount).await.unwrap();
        self.unchecked().messages(origin, &receipt)[0]
    }

    /// A deposit that never happened. Each amount has a nonce of its own.
    pub(crate) fn invented(&self, amount: u64) -> Message {
        self.deployment
            .message(Side::Foreign, 99 + amount as u32, BOB, U256::from(amount))
    }

    /// The delivery with the signatures of exactly these keys, in the first epoch.
    pub(crate) fn signed(&self, origin: Side, message: &Message, keys: &[Key]) -> Call {
        let signed = signatures(
            keys,
            self.deployment.digest(origin, message, &self.opened[origin.other()]),
        );
        let signed: Vec<_> = signed.into_values().collect();
        self.deployment
            .process(origin, message, &self.opened[origin.other()], &signed)
    }

    pub(crate) async fn deliver(&self, origin: Side, message: &Message) -> Result<Receipt, Error> {
        let call = self.signed(origin, message, &self.keys[..3]);
        self.send(origin.other(), &call).await
    }

    /// Executes changes until the side has these settings, and counts them.
    pub(crate) async fn change(&self, side: Side, desired: &Settings, keys: &[Key]) -> usize {
        self.owners(keys).change(side, desired).await.unwrap()
    }

    /// Has the Safe make a call.
    pub(crate) async fn by_hand(&self, side: Side, call: Call) -> anyhow::Result<Receipt> {
        self.owners(&self.keys).execute(side, &[call]).await
    }

    /// Resumes both sides in the next epoch.
    pub(crate) async fn resume(&self) {
        self.owners(&self.keys).resume().await.unwrap();
    }
}
