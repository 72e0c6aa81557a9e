//! The state of a bridge and of its transfers, read from the two chains. It needs no agent.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::SolEvent;
use althing_bridge_types::{Side, Sides, Stage, Transfer};

use crate::abi::{Erc20, Hook, Mailbox};
use crate::deployment::Deployment;
use crate::key::Signature;
use crate::message::Message;
use crate::rpc::{Block, Client, Error, Filter, Receipt};
use crate::settings::OnChain;
use crate::verify::{VerifyError, check_same_token, read_settings, verify};

/// A handle for querying a bridge on both of its chains.
#[derive(Debug)]
pub struct Bridge<'a> {
    pub clients: &'a Sides<Client>,
    pub deployment: Deployment,
    /// The bridge's settings on each chain when [`Self::open`] was called.
    pub settings: Sides<OnChain>,
}

/// The bridge's totals on one chain. Token amounts are in the token's smallest unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Amounts {
    /// The amount locked (on the foreign chain) or the supply of the wrapped token (on the group).
    pub held: U256,
    /// The amount that can still be sent from this chain under the daily limit.
    pub left: U256,
    /// The total number of transfers sent from this chain.
    pub sent: u32,
}

impl<'a> Bridge<'a> {
    /// Verifies the contracts on both chains and reads their settings. Fails if a chain cannot be read or its contracts
    /// are wrong.
    pub async fn open(clients: &'a Sides<Client>, deployment: Deployment) -> Result<Self, VerifyError> {
        let read = |side| verify(&clients[side], &deployment, side, Block::Latest);
        let (foreign, home) = futures::try_join!(read(Side::Foreign), read(Side::Home))?;
        check_same_token(Sides {
            foreign: &foreign,
            home: &home,
        })?;
        Ok(Self {
            clients,
            deployment,
            settings: Sides { foreign, home },
        })
    }

    /// Reads the settings on both chains, even if the contracts are in a state that [`Self::open`] refuses. No tokens should be
    /// sent to such a bridge.
    pub async fn open_unverified(clients: &'a Sides<Client>, deployment: Deployment) -> Result<Self, VerifyError> {
        let read = |side| read_settings(&clients[side], &deployment, side);
        let (foreign, home) = futures::try_join!(read(Side::Foreign), read(Side::Home))?;
        Ok(Self {
            clients,
            deployment,
            settings: Sides { foreign, home },
        })
    }

    /// Returns the balance of `account` in the original token (on the foreign chain) or the wrapped token (on the
    /// group).
    pub async fn balance(&self, side: Side, account: Address) -> Result<U256, Error> {
        let token = self.deployment.token_on(side);
        let function = Erc20::balanceOfCall { account };
        self.clients[side].call(token, &function, Block::Latest).await
    }

    /// Reads the bridge's current totals on the chain `side`.
    pub async fn amounts(&self, side: Side) -> Result<Amounts, Error> {
        let client = &self.clients[side];
        let own = &self.deployment.sides[side];
        Ok(Amounts {
            held: held(client, &self.deployment, side, Block::Latest).await?,
            // The last block of an idle group may be days old.
            left: client.call(own.hook, &Hook::leftCall, Block::Pending).await?.toLeave,
            sent: client.call(own.hook, &Hook::countsCall, Block::Latest).await?.departed,
        })
    }

    /// Checks whether a transfer from `origin` would be accepted now. If not, fails with [`Error::Reverted`] and the
    /// reason from the contract that enforces the bridge's limits.
    pub async fn check(&self, origin: Side, recipient: Address, amount: U256) -> Result<(), Error> {
        let recipient = recipient.into_word();
        let hook = self.deployment.sides[origin].hook;
        let function = Hook::checkCall { recipient, amount };
        self.clients[origin]
            .call(hook, &function, Block::Pending)
            .await
            .map(drop)
    }

    /// Returns the bridge transfers that the transaction with this `receipt` sent from the chain `origin`.
    pub fn messages(&self, origin: Side, receipt: &Receipt) -> Vec<Message> {
        let mailbox = self.deployment.sides[origin].mailbox;
        let events = receipt
            .logs
            .iter()
            .filter_map(|log| log.decode::<Mailbox::Dispatch>(mailbox));
        events
            .filter_map(|it| self.deployment.decode(origin, &it.message))
            .collect()
    }

    /// Reads the progress of the transfer `message`, which the transaction with this `receipt` sent. `final_height` is
    /// the newest final block of the origin chain.
    pub async fn transfer(
        &self,
        origin: Side,
        receipt: &Receipt,
        message: &Message,
        final_height: u64,
    ) -> Result<Transfer, Error> {
        let id = message.id();
        let to = origin.other();
        let mut transfer = Transfer {
            id,
            origin,
            nonce: message.nonce,
            transaction: Some(receipt.transaction_hash),
            block: receipt.block_number.to(),
            recipient: message.recipient,
            amount: message.amount,
            stage: Stage::Delivered,
            ..Transfer::default()
        };
        let mailbox = self.deployment.sides[to].mailbox;
        let delivered = Mailbox::deliveredCall { id };
        if self.clients[to].call(mailbox, &delivered, Block::Latest).await? {
            return Ok(transfer);
        }
        // The origin records a refund as a cancellation.
        for (side, stage) in [(origin, Stage::Refunded), (to, Stage::Cancelled)] {
            let hook = self.deployment.sides[side].hook;
            if self.clients[side]
                .call(hook, &Hook::cancelledCall { id }, Block::Latest)
                .await?
            {
                return Ok(Transfer { stage, ..transfer });
            }
        }
        let signatures = self.signatures(origin, message).await?;
        let delivery = self
            .deployment
            .delivery(origin, message, &self.settings[to], &signatures);
        transfer.stage = match delivery {
            Some(_) => Stage::Deliverable,
            None if transfer.block > final_height => Stage::Confirming,
            None => Stage::Signing,
        };
        transfer.signers = signatures.into_keys().collect();
        transfer.delivery = delivery.map(|call| call.data);
        Ok(transfer)
    }

    /// Fetches the valid signatures of `message` that the destination's validators have published on the group's chain.
    async fn signatures(&self, origin: Side, message: &Message) -> Result<BTreeMap<Address, Signature>, Error> {
        let client = &self.clients.home;
        let address = self.deployment.sides.home.hook;
        let destination = &self.settings[origin.other()];
        let digest = self.deployment.digest(origin, message, destination);
        let mut signatures = BTreeMap::new();
        let head = client.height().await?;
        // One by one, so that a validator who floods the group spoils only its own signature.
        for &validator in &destination.validators {
            let topics: [B256; 3] = [Hook::Signed::SIGNATURE_HASH, validator.into_word(), message.id()];
            let topics = topics.map(|topic| vec![topic]).into();
            let filter = Filter { address, topics };
            let mut from = self.settings.home.epoch_began;
            while from <= head && !signatures.contains_key(&validator) {
                let (logs, last) = match client.logs(&filter, from, head).await {
                    Err(error) if error.is_too_much() => break,
                    found => found?,
                };
                let events = logs.iter().filter_map(|log| log.decode::<Hook::Signed>(address));
                let mut found = events.map(|Hook::Signed { r, s, v, .. }| Signature { r, s, v });
                signatures.extend(
                    found
                        .find(|it| it.signer(digest) == Some(validator))
                        .map(|it| (validator, it)),
                );
                from = last.saturating_add(1);
            }
        }
        Ok(signatures)
    }
}

/// Reads the amount locked (on the foreign chain) or the supply of the wrapped token (on the group) at block `at`.
pub(crate) async fn held(client: &Client, deployment: &Deployment, side: Side, at: Block) -> Result<U256, Error> {
    let router = deployment.sides[side].router;
    match side {
        Side::Foreign => {
            client
                .call(deployment.token, &Erc20::balanceOfCall { account: router }, at)
                .await
        }
        Side::Home => client.call(router, &Erc20::totalSupplyCall, at).await,
    }
}
