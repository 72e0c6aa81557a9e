//! Verifies a bridge's contracts on one chain and reads their settings.
//!
//! It checks how the contracts were deployed, their code, their references to each other, the Safe's configuration
//! and, on a group, their managers.
//! It needs no bytecode files and does not trust the deployer.

use alloy_primitives::{Address, B256, Bytes, keccak256};
use alloy_sol_types::{SolCall, SolValue};
use althing_bridge_types::{Founding, Side, Sides, Token, is_majority};
use serde_json::json;

use crate::abi::{Charter, Erc20, Founder, Hook, Mailbox, Multisig, Ownable, Router, Safe, WrappedToken};
use crate::deployment::{Contracts, Deployment};
use crate::rpc::{self, Block, Client};
use crate::safe::{SENTINEL, SafeState};
use crate::settings::OnChain;
use crate::token::token_at;
use crate::{group, script};

/// The reason why a bridge's contracts could not be verified.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// The chain could not be read.
    #[error(transparent)]
    Rpc(rpc::Error),
    /// The contracts are missing, or are not those of this bridge.
    #[error("{0}")]
    Wrong(String),
}

impl From<rpc::Error> for VerifyError {
    fn from(error: rpc::Error) -> Self {
        match error {
            rpc::Error::Reverted(_) | rpc::Error::OtherContract { .. } => {
                Self::Wrong(format!("a contract is not the bridge's: {error}"))
            }
            error => Self::Rpc(error),
        }
    }
}

/// Verifies the deployment history, code, configuration and ownership of the contracts on `side` at `block`, and
/// returns their settings. This takes about 45 requests, and 75 on a group.
///
/// # Errors
///
/// Returns `Wrong` if a check fails, and `Rpc` if the chain cannot be read.
pub async fn verify(
    client: &Client,
    deployment: &Deployment,
    side: Side,
    block: Block,
) -> Result<OnChain, VerifyError> {
    let reader = Reader::new(client, deployment, side, client.pin(block).await?);
    let charter = reader.founding().await?;
    reader.decimals(&charter).await?;
    reader.code().await?;
    reader.wiring().await?;
    reader.safe().await?;
    reader.managers().await?;
    let on_chain = reader.settings(charter).await?;
    reader.names(&on_chain).await?;
    // Hyperlane's module counts a validator as often as it is listed.
    let distinct: std::collections::BTreeSet<_> = on_chain.validators.iter().collect();
    reader.require(
        distinct.len() == on_chain.validators.len(),
        "a validator is listed twice",
    )?;
    let SafeState { owners, threshold, .. } = &on_chain.safe;
    reader.require(
        is_majority(on_chain.threshold.into(), distinct.len()) && is_majority((*threshold).into(), owners.len()),
        "a single key or a minority reaches the threshold",
    )?;
    reader.require(
        owners.iter().all(|it| !distinct.contains(it)),
        "the key of an agent is among the owners of the Safe",
    )?;
    Ok(on_chain)
}

/// Returns the settings on `side`. Unlike [`verify`], it checks only how the contracts were made, and not their present state.
///
/// # Errors
///
/// Returns `Wrong` if they were not made as a bridge, and `Rpc` if the chain cannot be read.
pub async fn read_settings(client: &Client, deployment: &Deployment, side: Side) -> Result<OnChain, VerifyError> {
    let reader = Reader::new(client, deployment, side, client.pin(Block::Latest).await?);
    reader.settings(reader.founding().await?).await
}

/// Fails unless both sides were deployed with the same name, symbol and decimals. [`verify`] sees only one side, and cannot
/// check that.
pub(crate) fn check_same_token(settings: Sides<&OnChain>) -> Result<(), VerifyError> {
    let Sides { foreign, home } = Sides::from_fn(|side| &settings[side].token);
    if foreign == home {
        return Ok(());
    }
    Err(VerifyError::Wrong(format!(
        "the token is {}, and the wrapped token {}, but the two must match",
        describe(foreign),
        describe(home)
    )))
}

fn describe(token: &Token) -> String {
    let name = rpc::printable(&token.name);
    let symbol = rpc::printable(&token.symbol);
    format!("{name} ({symbol}) with {} decimals", token.decimals)
}

/// Fails unless contracts see the chain's own block numbers: `seen` is `block.number` in a call at the block `height`.
///
/// Agents decide whether a transfer is final by the number that the hook has recorded. Some rollups, such as Arbitrum, give
/// contracts the number of their parent chain instead.
pub(crate) fn check_block_number(height: u64, seen: u64) -> Result<(), VerifyError> {
    if seen.checked_sub(height).is_some_and(|ahead| ahead <= 1) {
        return Ok(());
    }
    Err(VerifyError::Wrong(format!(
        "contracts see the block number {seen} in block {height}; the bridge needs the two to match to tell when a transfer is final"
    )))
}

struct Reader<'a> {
    client: &'a Client,
    deployment: &'a Deployment,
    side: Side,
    own: &'a Contracts,
    block: Block,
}

impl<'a> Reader<'a> {
    fn new(client: &'a Client, deployment: &'a Deployment, side: Side, block: Block) -> Self {
        Self {
            client,
            deployment,
            side,
            own: &deployment.sides[side],
            block,
        }
    }

    async fn get<C: SolCall>(&self, contract: Address, function: C) -> Result<C::Return, VerifyError> {
        Ok(self.client.call(contract, &function, self.block).await?)
    }

    fn require(&self, holds: bool, fault: impl std::fmt::Display) -> Result<(), VerifyError> {
        let wrong = || VerifyError::Wrong(format!("on {}, {fault}", self.side));
        holds.then_some(()).ok_or_else(wrong)
    }

    fn same(&self, name: &str, found: Address, expected: Address) -> Result<(), VerifyError> {
        self.require(
            found == expected,
            format_args!("{name} is {found} instead of {expected}"),
        )
    }

    /// Verifies that a genuine `Founder` factory contract ran exactly the expected deployment steps, and returns the
    /// deployment's parameters. Comparing code alone would not suffice, because a constructor can hide an owner or an
    /// allowance in storage.
    async fn founding(&self) -> Result<Charter, VerifyError> {
        let founder = self.own.founder;
        let has_code = !self.client.code(founder, self.block).await?.is_empty();
        self.require(has_code, format_args!("{founder} of spec.contracts is no contract"))?;
        let creator = self.get(founder, Founder::creatorCall).await?;
        let deployer = self.get(founder, Founder::deployerCall).await?;
        let terms = self.get(founder, Founder::charterCall).await?;
        let is_ours = creator.create2_from_code(B256::ZERO, script::founder_code(deployer, &terms)) == founder;
        let charter = is_ours.then(|| Charter::abi_decode(&terms).ok()).flatten();
        let is_founder = charter.is_some();
        self.require(
            is_founder,
            format_args!("{founder} was not made by althing bridge deploy"),
        )?;
        let charter = charter.unwrap_or_default();

        let sides = &self.deployment.sides;
        self.same("the bridge's token", charter.token, self.deployment.token)?;
        let foreign = charter.foreignChainId;
        let home = charter.homeChainId;
        self.require(
            (foreign, home) == (sides.foreign.chain_id, sides.home.chain_id),
            format_args!("the bridge was deployed between the chains {foreign} and {home}"),
        )?;
        self.require(charter.threshold >= 2, "the bridge once belonged to a single key")?;
        let is_sealed = self.get(founder, Founder::isSealedCall).await?;
        self.require(is_sealed, "the deployment is not finished")?;
        let expected = script::transcripts(&script::batches(self.deployment, self.side, &charter));
        let transcript = self.get(founder, Founder::transcriptCall).await?;
        self.require(
            expected.last() == Some(&transcript),
            "the contracts were made with other code or steps, or for different contracts on the other chain",
        )?;
        Ok(charter)
    }

    async fn code(&self) -> Result<(), VerifyError> {
        for (name, made) in self.own.created() {
            let created = self.get(self.own.founder, Founder::codeHashCall { made }).await?;
            let is_kept = keccak256(self.client.code(made, self.block).await?) == created;
            self.require(is_kept, format_args!("the {name} at {made} has other code"))?;
        }
        Ok(())
    }

    /// Verifies the configuration that the Safe's owners could have changed by hand: the contracts' owners, hooks,
    /// security module, fees and remote routers.
    async fn wiring(&self) -> Result<(), VerifyError> {
        let own = self.own;
        let peer = &self.deployment.sides[self.side.other()];
        let nobody = Address::ZERO;
        let owner = Ownable::ownerCall.abi_encode();
        let mut links = vec![
            ("the router's owner", own.router, owner.clone(), own.safe),
            ("the mailbox's owner", own.mailbox, owner.clone(), own.safe),
            ("the security module's owner", own.multisig, owner, own.safe),
            (
                "the security module's next owner",
                own.multisig,
                Multisig::pendingOwnerCall.abi_encode(),
                nobody,
            ),
            (
                "the router's security module",
                own.router,
                Router::interchainSecurityModuleCall.abi_encode(),
                own.hook,
            ),
            ("the router's hook", own.router, Router::hookCall.abi_encode(), nobody),
            (
                "the mailbox's required hook",
                own.mailbox,
                Mailbox::requiredHookCall.abi_encode(),
                own.hook,
            ),
            (
                "the mailbox's default hook",
                own.mailbox,
                Mailbox::defaultHookCall.abi_encode(),
                own.hook,
            ),
        ];
        if self.side == Side::Home {
            let recipient = WrappedToken::feeRecipientCall.abi_encode();
            let fee_hook = WrappedToken::feeHookCall.abi_encode();
            links.push(("the router's recipient of fees", own.router, recipient, own.hook));
            links.push(("the router's hook for fees", own.router, fee_hook, nobody));
        }
        for (name, to, data, expected) in links {
            let params = json!([{"to": to, "data": Bytes::from(data)}, self.block]);
            let found = self.client.request("eth_call", params).await?;
            self.same(name, Address::from_word(found), expected)?;
        }
        let domains = self.get(own.router, Router::domainsCall).await?;
        let router = self
            .get(own.router, Router::routersCall { domain: peer.domain })
            .await?;
        self.require(
            domains == [peer.domain] && router == peer.router.into_word(),
            "the router accepts messages from senders other than the bridge's router on the other chain",
        )
    }

    /// Verifies that no single account can freeze a contract on a group, and that none is frozen or restricted.
    async fn managers(&self) -> Result<(), VerifyError> {
        if group::governance(self.client, self.block).await?.is_none() {
            return Ok(());
        }
        match group::restriction(self.client, self.own, self.block).await? {
            Some(fault) => self.require(false, fault),
            None => Ok(()),
        }
    }

    /// Verifies that the Safe uses the expected implementation and has no module, guard or fallback handler. A module
    /// could act without signatures, and a guard could block all changes.
    async fn safe(&self) -> Result<(), VerifyError> {
        let slots = [
            ("the Safe's code", B256::ZERO, self.own.safe_code),
            (
                "the Safe's guard",
                keccak256("guard_manager.guard.address"),
                Address::ZERO,
            ),
            (
                "the Safe's fallback handler",
                keccak256("fallback_manager.handler.address"),
                Address::ZERO,
            ),
        ];
        for (name, slot, expected) in slots {
            let params = json!([self.own.safe, slot, self.block]);
            let found = self.client.request("eth_getStorageAt", params).await?;
            self.same(name, Address::from_word(found), expected)?;
        }
        let page = Safe::getModulesPaginatedCall {
            start: SENTINEL,
            pageSize: alloy_primitives::U256::ONE,
        };
        let modules = self.get(self.own.safe, page).await?.modules;
        self.require(modules.is_empty(), "the Safe has a module")
    }

    /// Checks that the deployer has not chosen other decimals than the token's, with which every amount would be misread.
    async fn decimals(&self, charter: &Charter) -> Result<(), VerifyError> {
        let found = self
            .get(self.deployment.token_on(self.side), Erc20::decimalsCall)
            .await?;
        self.require(
            found == charter.decimals,
            format_args!(
                "the token has {found} decimals, and the bridge was deployed for {}",
                charter.decimals
            ),
        )
    }

    /// Checks that the deployer has not named the wrapped token after another token. An issuer may rename its token later, so
    /// this applies only until the bridge is first resumed.
    async fn names(&self, on_chain: &OnChain) -> Result<(), VerifyError> {
        if self.side == Side::Home || on_chain.epoch > 0 {
            return Ok(());
        }
        let found = token_at(self.client, self.deployment.token, self.block).await?;
        self.require(
            found == on_chain.token,
            format_args!(
                "the token is {}, and the bridge was deployed for {}; deploy it again",
                describe(&found),
                describe(&on_chain.token)
            ),
        )
    }

    async fn settings(&self, charter: Charter) -> Result<OnChain, VerifyError> {
        let Contracts { safe, hook, .. } = *self.own;
        let set = Multisig::validatorsAndThresholdCall::default();
        let set = self.get(self.own.multisig, set).await?;
        let list = self.get(hook, Hook::allowListCall).await?;
        Ok(OnChain {
            validators: set.validators,
            threshold: set.threshold,
            safe: SafeState::read(self.client, safe, self.block).await?,
            limits: self.get(hook, Hook::limitsCall).await?.into(),
            fee: self.get(hook, Hook::feeCall).await?.into(),
            restricted: list.restricted,
            listed: list.accounts.into_iter().collect(),
            paused: self.get(hook, Hook::pausedCall).await?,
            state_id: self.get(hook, Hook::stateIdCall).await?,
            epoch: self.get(hook, Hook::epochCall).await?,
            epoch_began: self.get(hook, Hook::epochBeganCall).await?,
            founding: Founding {
                threshold: charter.threshold,
                accounts: charter.owners.into_iter().collect(),
            },
            token: Token {
                address: charter.token,
                name: charter.name,
                symbol: charter.symbol,
                decimals: charter.decimals,
            },
        })
    }
}
