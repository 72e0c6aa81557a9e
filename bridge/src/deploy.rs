//! Deploys a bridge's contracts on both chains.
//!
//! After checking the token, it creates a `Founder` contract on each chain. That contract creates and configures all
//! the others in four transactions. On a group, the deployer then gives up its rights as their manager. The result is verified. Progress is recorded only on the chains, so repeating
//! the call resumes an interrupted deployment.

use alloy_primitives::{Address, B256, Bytes, TxKind, U256};
use alloy_sol_types::{SolCall, SolValue};
use althing_bridge_types::{Settings, Side, Sides, Token};
use anyhow::{Context, anyhow, ensure};
use serde_json::json;

use crate::abi::{Call, Charter, Erc20, Founder, Trial};
use crate::artifacts::{self, Artifacts};
use crate::deployment::{Deployment, domain};
use crate::group;
use crate::key::Key;
use crate::rpc::{Block, Client};
use crate::script;
use crate::settings::LIST_STEP;
use crate::token::read_token;
use crate::verify::{check_block_number, verify};

/// How many of the deploying account's latest transactions are searched for a deployment to resume.
const NONCES_SEARCHED: u64 = 32;

/// A client for one chain and the key of the account that deploys there. The account pays for gas, and retains no
/// control over the bridge.
#[derive(Clone, Copy, Debug)]
pub struct Party<'a> {
    pub client: &'a Client,
    pub key: &'a Key,
}

/// Deploys a bridge for `token`. If the same accounts recently began a deployment with the same settings, that one is
/// completed and returned. `progress` receives a message before each step.
///
/// The account on the foreign chain must hold some of the token, for a simulated transfer. The contracts are
/// paused until the owners resume them. The owners also add any allow-list entries beyond the first 64.
///
/// # Errors
///
/// Fails if both chains have the same Hyperlane domain, the token cannot be bridged, or a
/// request, a transaction or the final verification fails.
pub async fn deploy(
    parties: Sides<Party<'_>>,
    token: Address,
    settings: &Settings,
    artifacts: &Artifacts,
    progress: &(dyn Fn(&str) + Sync),
) -> anyhow::Result<Deployment> {
    let chain_ids = Sides::from_fn(|side| parties[side].client.chain_id());
    ensure!(
        domain(chain_ids.foreign) != domain(chain_ids.home),
        "both sides have the number {} as their Hyperlane domain, so their messages could not be told apart; a bridge needs two chains \
         with different ids",
        domain(chain_ids.home)
    );
    for side in Side::BOTH {
        let Party { client, key } = parties[side];
        client
            .settle(key.address())
            .await
            .with_context(|| format!("read {side}"))?;
    }
    let charter = charter(chain_ids, read_token(parties.foreign.client, token).await?, settings);
    let terms: Bytes = charter.abi_encode().into();
    try_token(parties.foreign, &charter).await?;

    let found = Sides {
        foreign: parties.foreign.find(&terms).await?,
        home: parties.home.find(&terms).await?,
    };
    let mut founders = usable(found, &charter, chain_ids);
    // The group first: it costs nothing, and may refuse the account.
    let order = [Side::Home, Side::Foreign];
    for side in order {
        if founders[side].is_none() {
            progress(&format!("{side}: creating the founder"));
            let spawned = parties[side].spawn(&terms).await;
            founders[side] = Some((spawned.with_context(|| failure(side, parties[side]))?, B256::ZERO));
        }
    }
    let founders = Sides::from_fn(|side| founders[side].unwrap_or_default());
    let deployment = Deployment::new(token, chain_ids, Sides::from_fn(|side| founders[side].0));
    for side in order {
        let Party { client, key } = parties[side];
        let (founder, done) = founders[side];
        let batches = script::batches(&deployment, side, &charter);
        let runs = batches.iter().zip(script::runs(&batches, artifacts));
        let due: Vec<_> = runs.skip_while(|(_, run)| run.previous != done).collect();
        for (batch, run) in due {
            progress(&format!("{side}: creating {}", batch.name));
            let sent = client.transact(key, &Call::new(founder, &run)).await;
            sent.with_context(|| failure(side, parties[side]))?;
        }
        if group::governance(client, Block::Latest).await?.is_some() {
            progress(&format!("{side}: making the Safe the only manager of the contracts"));
            let handed = group::hand_over(client, key, &deployment.sides[side]).await;
            handed.with_context(|| failure(side, parties[side]))?;
        }
        verify(client, &deployment, side, Block::Latest).await?;
    }
    Ok(deployment)
}

fn failure(side: Side, party: Party<'_>) -> String {
    let account = party.key.address();
    format!("deploy on {side} as {account} (the same command continues from here)")
}

/// The address of an existing `Founder` factory contract and the hash of the deployment steps that it has run (zero for
/// none). `None` if no such contract was found.
type Found = Option<(Address, B256)>;

/// Returns those of the `found` `Founder` factory contracts with which a deployment can be resumed: both if they belong
/// together, and otherwise only those that have run no step. The steps include addresses on the other chain, so a
/// half-finished deployment cannot be paired with a different counterpart.
fn usable(found: Sides<Found>, charter: &Charter, chain_ids: Sides<u64>) -> Sides<Found> {
    let founders = Sides::from_fn(|side| found[side].unwrap_or_default().0);
    let deployment = Deployment::new(charter.token, chain_ids, founders);
    let fits = |side| {
        let transcripts = script::transcripts(&script::batches(&deployment, side, charter));
        found[side].is_some_and(|(_, done)| transcripts.contains(&done))
    };
    let is_pair = Side::BOTH.into_iter().all(fits);
    Sides::from_fn(|side| found[side].filter(|(_, done)| is_pair || done.is_zero()))
}

impl Party<'_> {
    fn founder_at(&self, nonce: u64, terms: &Bytes) -> Address {
        let deployer = self.key.address();
        let code = script::founder_code(deployer, terms);
        deployer.create(nonce).create2_from_code(B256::ZERO, code)
    }

    /// Searches the account's recent transactions for the newest `Founder` factory contract with the encoded deployment
    /// parameters `terms`.
    async fn find(&self, terms: &Bytes) -> anyhow::Result<Found> {
        let next = self.client.nonce(self.key.address(), Block::Latest).await?;
        for nonce in (next.saturating_sub(NONCES_SEARCHED)..next).rev() {
            let founder = self.founder_at(nonce, terms);
            if !self.client.code(founder, Block::Latest).await?.is_empty() {
                let transcript = self.client.call(founder, &Founder::transcriptCall, Block::Latest);
                return Ok(Some((founder, transcript.await?)));
            }
        }
        Ok(None)
    }

    async fn spawn(&self, terms: &Bytes) -> anyhow::Result<Address> {
        let founder = script::founder_code(self.key.address(), terms);
        let code = script::spawner_code(&founder);
        let hash = self.client.send(self.key, TxKind::Create, code).await?;
        let spawner = self.client.confirm(hash).await?.contract_address;
        let spawner = spawner.context("the receipt names no contract")?;
        Ok(spawner.create2_from_code(B256::ZERO, founder))
    }
}

/// Returns the parameters of a deployment, which the `Founder` on each chain stores.
pub(crate) fn charter(chain_ids: Sides<u64>, token: Token, settings: &Settings) -> Charter {
    Charter {
        foreignChainId: chain_ids.foreign,
        homeChainId: chain_ids.home,
        token: token.address,
        name: token.name,
        symbol: token.symbol,
        decimals: token.decimals,
        validators: settings.agents().into_iter().collect(),
        owners: settings.owners().into_iter().collect(),
        threshold: settings.threshold,
        limits: settings.limits.into(),
        withdrawalFee: settings.withdrawal_fee.into(),
        restricted: settings.allow_list.is_some(),
        allowed: settings.allow_list.iter().flatten().take(LIST_STEP).copied().collect(),
    }
}

/// Simulates a transfer of the token, and fails unless exactly the stated amount leaves and arrives. With a token that
/// takes a fee, the bridge would mint more than it has locked.
async fn try_token(Party { client, key }: Party<'_>, charter: &Charter) -> anyhow::Result<()> {
    let account = key.address();
    let token = charter.token;
    let held: U256 = client
        .call(token, &Erc20::balanceOfCall { account }, Block::Latest)
        .await?;
    ensure!(
        !held.is_zero(),
        "{account} holds none of the token; send it a small amount, which is needed to simulate a transfer and check that the token takes \
         no fee"
    );
    let amount = held.min(charter.limits.maximum);
    let to = Address::from_word(alloy_primitives::keccak256("a stranger"));
    let data = Bytes::from(Trial::moveCall { token, to, amount }.abi_encode());
    let overrides = json!({account.to_string(): {"code": *artifacts::TRIAL}});
    let height = client.height().await?;
    let params = json!([{"to": account, "data": data}, Block::Number(height), overrides]);
    let answer: anyhow::Result<Bytes> = client.request("eth_call", params).await.map_err(Into::into);
    let moved = answer.and_then(|answer| Ok(Trial::moveCall::abi_decode_returns(&answer)?));
    let moved = moved.context("simulate a transfer of the token, which needs an endpoint with state overrides")?;
    ensure!(
        (moved.sent, moved.received) == (amount, amount),
        "a transfer of {amount} of the token takes {} and delivers {}; a token that takes a fee or changes amounts cannot be bridged",
        moved.sent,
        moved.received
    );
    check_block_number(height, moved.blockNumber.saturating_to())
        .map_err(|why| anyhow!("the foreign chain cannot have a bridge: {why}"))?;
    Ok(())
}
