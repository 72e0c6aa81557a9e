//! The group under test: four sealers, one token, accounts that own some of it.

use std::path::Path;
use std::time::{Duration, Instant};

use alloy_primitives::{Address, U256};
use althing_e2e::{Account, Consortium, Edition, Manifests, Member, Rpc, token};
use anyhow::ensure;

use crate::fill;

/// The group under test.
pub(crate) const GROUP: u32 = 1;
/// Accounts sign as at this height, so that transactions of the SM edition, good for 500 blocks, have the largest limit there is.
pub(crate) const LIMIT_AHEAD: u64 = 500;
/// Sealers of the group.
pub(crate) const SEALERS: usize = 4;
/// Tokens of each account at the beginning.
const SHARE: u64 = 1_000_000_000;

/// A running group with its token.
pub(crate) struct Chain {
    /// The processes; they end with it.
    pub(crate) consortium: Consortium,
    /// The sealers.
    pub(crate) members: Vec<Member>,
    /// A client of each.
    pub(crate) clients: Vec<Rpc>,
    pub(crate) token: Address,
    /// Accounts that own some of it. They start at nonce 0.
    pub(crate) accounts: Vec<Account>,
    /// Whether the sealers work even without transactions.
    pub(crate) is_never_idle: bool,
}

impl Chain {
    /// Starts it and gives every account its share.
    pub(crate) async fn start(edition: Edition, accounts: usize) -> anyhow::Result<Self> {
        Self::beside(0, edition, accounts).await
    }

    /// The same beside so many nodes that take no part in the group.
    pub(crate) async fn beside(free: usize, edition: Edition, accounts: usize) -> anyhow::Result<Self> {
        Self::of(SEALERS, free, edition, accounts).await
    }

    /// The same with another number of sealers.
    pub(crate) async fn of(sealers: usize, free: usize, edition: Edition, accounts: usize) -> anyhow::Result<Self> {
        let manifests = Manifests {
            edition,
            nodes: sealers + free,
            ..Manifests::uniform(sealers, 1)
        };
        Self::from_manifests(&manifests, accounts).await
    }

    /// The same for the first group of these manifests, which the first nodes seal.
    pub(crate) async fn from_manifests(manifests: &Manifests, accounts: usize) -> anyhow::Result<Self> {
        Self::with_programs(manifests, accounts, None).await
    }

    /// The same with the programs in the folder of another build, if one is given.
    pub(crate) async fn with_programs(
        manifests: &Manifests,
        accounts: usize,
        programs: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let sealers = manifests.groups[0].sealers.len();
        let edition = manifests.edition;
        let consortium = Consortium::start_with_programs(manifests, programs).await?;
        let members: Vec<Member> = consortium.members()?.into_iter().take(sealers).collect();
        let clients = members
            .iter()
            .map(|member| member.rpc(GROUP))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let (token, accounts) = prepare(&clients[0], edition, accounts).await?;
        Ok(Self {
            consortium,
            members,
            clients,
            token,
            accounts,
            is_never_idle: false,
        })
    }

    /// Gives the token so many further storage slots. Call it only once.
    pub(crate) async fn fill(&self, slots: u64) -> anyhow::Result<()> {
        let filler = self.consortium.account("the filler", &self.clients[0]).await?;
        fill::run(&self.clients[0], &filler, self.token, slots).await?;
        self.settle().await
    }

    /// Returns the processor time that all sealers have used.
    pub(crate) fn cpu(&self) -> anyhow::Result<Duration> {
        self.members.iter().map(Member::cpu).sum()
    }

    /// Waits until the sealers have emptied their pools and compacted their databases, so that one load does not pay for
    /// the one before it.
    pub(crate) async fn settle(&self) -> anyhow::Result<()> {
        const INTERVAL: Duration = Duration::from_millis(500);
        let began = Instant::now();
        loop {
            let before = self.cpu()?;
            tokio::time::sleep(INTERVAL).await;
            let is_idle = self.is_never_idle || self.cpu()? - before < INTERVAL / 5;
            if is_idle && self.has_empty_pools().await? {
                return Ok(());
            }
            ensure!(
                began.elapsed() < Duration::from_secs(300),
                "the sealers stay busy without a load"
            );
        }
    }

    async fn has_empty_pools(&self) -> anyhow::Result<bool> {
        for client in &self.clients {
            let status: serde_json::Value = client.call("txpool_status", serde_json::json!([])).await?;
            if status["pending"] != "0x0" {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Deploys the token on any Ethereum chain without fees and shares it out.
pub(crate) async fn prepare(rpc: &Rpc, edition: Edition, accounts: usize) -> anyhow::Result<(Address, Vec<Account>)> {
    let chain_id = rpc.quantity("eth_chainId", serde_json::json!([])).await?;
    let owner = edition.account("the owner of the token", chain_id, LIMIT_AHEAD)?;
    let supply = U256::from(10).pow(U256::from(30));
    let code = fill::with_entry_point(&token::creation(owner.address(), "BNCH", supply)?)?;
    let token = token::deploy_code(&owner, rpc, code).await?;
    let named = |index| edition.account(&format!("sender {index}"), chain_id, LIMIT_AHEAD);
    let accounts = (0..accounts).map(named).collect::<anyhow::Result<Vec<_>>>()?;
    let mut last = None;
    for (nonce, account) in (1..).zip(&accounts) {
        let (raw, hash) = token::transfer(&owner, nonce, token, account.address(), SHARE);
        rpc.send_raw(&raw).await?;
        last = Some(hash);
    }
    if let Some(hash) = last {
        let receipt = rpc.mined(hash, Duration::from_secs(60)).await?;
        ensure!(receipt.status == "0x1", "sharing the token out failed");
    }
    Ok((token, accounts))
}
