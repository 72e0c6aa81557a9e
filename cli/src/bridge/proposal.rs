//! The commands `bridge propose`, `sign` and `execute`, with which the agencies operate their Safes without agents
//! (docs/add-ons/bridge-emergency.md).
//!
//! They read as little as they can, and do not verify the contracts, so they work when those are in a state that agents
//! refuse. Only a cancellation, a refund and a change need both chains.

use std::fmt::Write;
use std::io::Read;
use std::path::{Path, PathBuf};

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::SolInterface;
use althing_bridge::abi::Hook::{self, HookCalls};
use althing_bridge::change::{SettingsChange, next_change};
use althing_bridge::proposal::{Proposal, Proposed};
use althing_bridge::rpc::{Block, Error};
use althing_bridge::safe::SafeState;
use althing_bridge::{Call, Contracts, Deployment, Key, Message, read_settings, read_token};
use althing_bridge_types::{Founding, Side, Stage, Token, Transfer};
use althing_planner::name::{AgencyName, AgentName};
use althing_planner::plan::Identity;
use anyhow::{Context, anyhow, bail, ensure};
use clap::{Args, Subcommand, ValueEnum};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use serde_json::json;

use super::context::BridgeContext;
use super::{amount, read_key, recipient, transfer};
use crate::backend::Backend;
use crate::describe_error;
use crate::terminal::output::{self, Format};

/// The size of the largest proposal that is read. A transaction of Ethereum has at most 128 KiB.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// How often `execute` sends a transaction that a running agent replaces.
const ATTEMPTS: usize = 3;

/// What a proposal does.
#[derive(Debug, Subcommand)]
pub(super) enum Action {
    /// Refuse all transfers and deliveries, until the agencies execute `resume`
    Pause(Chains),
    /// End a pause that was made by hand
    Resume(Chains),
    /// Make sure that a transfer is never delivered, so that it can be refunded
    Cancel {
        /// The hash of the deposit or the withdrawal
        transaction: B256,
    },
    /// Pay a cancelled transfer back, on the chain on which it began
    Refund {
        /// The hash of the deposit or the withdrawal
        transaction: B256,
        /// The recipient [default: the transfer's refund address, which is normally its sender]
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Option<Address>,
    },
    /// Apply the signers, threshold, limits, fee, allow-list and `paused` of your manifest, as the agents would
    Change,
    /// Pay locked tokens to an account on the foreign chain, without a transfer
    Release {
        /// The number of tokens, such as 1.5
        amount: String,
        /// The recipient
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Address,
    },
    /// Pay the withdrawal fees to an account on the group
    CollectFees {
        /// The recipient
        #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
        to: Address,
    },
    /// Make any calls from the Safe, all or none
    Call {
        /// The chain of the Safe
        #[arg(long)]
        chain: Chain,
        /// A contract and the call data for it, in hex. The contract is an address, or safe, mailbox, hook or router
        #[arg(required = true, value_name = "CONTRACT:DATA")]
        calls: Vec<String>,
    },
}

#[derive(Debug, Args)]
pub(super) struct Chains {
    /// Only on this chain [default: on both]
    #[arg(long)]
    chain: Option<Chain>,
}

impl Chains {
    fn sides(&self) -> impl Iterator<Item = Side> + use<> {
        let only = self.chain.map(Side::from);
        Side::BOTH
            .into_iter()
            .filter(move |side| only.is_none_or(|it| it == *side))
    }
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Chain {
    /// The chain on which the token is locked
    Foreign,
    /// The group that has the wrapped token
    Group,
}

impl From<Chain> for Side {
    fn from(chain: Chain) -> Self {
        match chain {
            Chain::Foreign => Self::Foreign,
            Chain::Group => Self::Home,
        }
    }
}

#[derive(Debug, Args)]
pub(super) struct SignArgs {
    /// The proposal, which gets the signature
    file: PathBuf,
    #[command(flatten)]
    account: Account,
    /// Sign even a proposal that can give away locked tokens: a release, a refund to another account, mixed calls, or a call that cannot be explained
    #[arg(long)]
    unrestricted: bool,
}

#[derive(Debug, Args)]
pub(super) struct ExecuteArgs {
    /// One or more copies of the proposal, whose signatures are combined
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    account: Account,
}

/// The options that select the account which signs or pays.
#[derive(Debug, Args)]
struct Account {
    /// Use the key of this agency's agent, which must be in this namespace
    #[arg(long = "as", value_name = "AGENCY", conflicts_with = "key")]
    agency: Option<String>,
    /// Use this key: PEM, a keystore or hex digits
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
}

impl Account {
    async fn key(&self, backend: &dyn Backend, context: &BridgeContext) -> anyhow::Result<Option<Key>> {
        let Some(agency) = &self.agency else {
            return self.key.as_deref().map(read_key).transpose();
        };
        let agent = AgentName::new(context.declared.name.clone(), AgencyName::new(agency)?);
        let key = backend.key(Identity::Agent(agent)).await;
        let key =
            key.with_context(|| format!("read the key of {agency}'s agent; only a signer of this namespace has one"))?;
        Ok(Some(super::ethereum_key(&key)?))
    }
}

fn parse_call(text: &str, contracts: &Contracts) -> anyhow::Result<Call> {
    let expected = || format!("{text:?} is no call; expected a contract, a colon and an even number of hex digits");
    let (to, data) = text.split_once(':').with_context(expected)?;
    let to = match contracts.all().find(|(name, _)| name.eq_ignore_ascii_case(to)) {
        Some((_, address)) => address,
        None => recipient(to).map_err(|why| anyhow!("{to:?} is no contract: {why}"))?,
    };
    let data = data.parse::<Bytes>().ok().with_context(expected)?;
    Ok(Call { to, data })
}

/// Prints an unsigned proposal as JSON, and its description on standard error.
pub(super) async fn propose(context: &BridgeContext, action: &Action) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let mut transactions = Vec::new();
    for (side, calls) in calls_of(context, &deployment, action).await? {
        let mut proposed = Proposed::new(side, &deployment.sides[side], 0, calls);
        let nonce = proposed.next_nonce(&context.clients[side], &deployment).await;
        proposed.nonce = nonce.with_context(|| match action {
            Action::Pause(Chains { chain: None }) => {
                let other = if side == Side::Home { "foreign" } else { "group" };
                format!("{side} does not answer; add `--chain {other}` to pause only the other chain")
            }
            _ => format!("read the contracts on {side}"),
        })?;
        transactions.push(proposed);
    }
    let proposal = Proposal { transactions };
    for proposed in &proposal.transactions {
        output::line_to_stderr(describe(context, &deployment, proposed).await.trim_end());
    }
    output::text(&proposal.render())
}

async fn calls_of(
    context: &BridgeContext,
    deployment: &Deployment,
    action: &Action,
) -> anyhow::Result<Vec<(Side, Vec<Call>)>> {
    let hook = |side: Side| deployment.sides[side].hook;
    let (side, calls) = match action {
        Action::Pause(chains) => {
            let pause = |side| (side, vec![Proposed::pause_call(&deployment.sides[side])]);
            return Ok(chains.sides().map(pause).collect());
        }
        Action::Resume(chains) => return resumptions(context, deployment, chains).await,
        Action::Cancel { transaction } => {
            let mut transfers = transfer::of_transaction(context, *transaction).await?;
            transfers.retain(|it| !it.stage.has_ended());
            let first = transfers
                .first()
                .context("the transfer is already delivered or cancelled")?;
            // A reorganisation would give the transfer another id, under which it could still be delivered.
            ensure!(
                first.stage != Stage::Confirming,
                "the transfer is not final yet; try again later"
            );
            let side = first.origin.other();
            let cancel = |it: &Transfer| Hook::cancelCall {
                nonce: it.nonce,
                recipient: it.recipient,
                amount: it.amount,
            };
            let calls = transfers.iter().map(|it| Call::new(hook(side), &cancel(it)));
            (side, calls.collect())
        }
        Action::Refund { transaction, to } => {
            let mut transfers = transfer::of_transaction(context, *transaction).await?;
            transfers.retain(|it| it.stage == Stage::Cancelled);
            let first = transfers.first();
            let side = first
                .context("only a cancelled transfer can be refunded; propose `cancel` first")?
                .origin;
            let mut calls = Vec::new();
            for Transfer { nonce, .. } in transfers {
                let recipient = match to {
                    Some(to) => *to,
                    None => refund_address(context, deployment, side, nonce).await?,
                };
                ensure!(
                    !recipient.is_zero(),
                    "the transfer has no refund address; name the recipient with --to"
                );
                calls.push(Call::new(hook(side), &Hook::refundCall { nonce, recipient }));
            }
            (side, calls)
        }
        Action::Change => {
            let mut changes = Vec::new();
            for side in Side::BOTH {
                changes.extend(
                    declared_change(context, deployment, side)
                        .await?
                        .map(|it| (side, it.calls)),
                );
            }
            ensure!(
                !changes.is_empty(),
                "the contracts already have the settings of the manifest"
            );
            return Ok(changes);
        }
        Action::Release { amount, to } => {
            let token = read_token(&context.clients.foreign, deployment.token).await?;
            let release = Hook::releaseCall {
                recipient: *to,
                amount: amount::parse(amount, token.decimals)?,
            };
            (Side::Foreign, vec![Call::new(hook(Side::Foreign), &release)])
        }
        Action::CollectFees { to } => (
            Side::Home,
            vec![Call::new(hook(Side::Home), &Hook::collectFeesCall { recipient: *to })],
        ),
        Action::Call { chain, calls } => {
            let side = Side::from(*chain);
            let calls = calls.iter().map(|text| parse_call(text, &deployment.sides[side]));
            (side, calls.collect::<Result<_, _>>()?)
        }
    };
    Ok(vec![(side, calls)])
}

/// Returns the calls that end the emergency pauses on `chains`. Fails if there is none.
async fn resumptions(
    context: &BridgeContext,
    deployment: &Deployment,
    chains: &Chains,
) -> anyhow::Result<Vec<(Side, Vec<Call>)>> {
    let mut found = Vec::new();
    for side in chains.sides() {
        let hook = deployment.sides[side].hook;
        let id = context.clients[side].call(hook, &Hook::emergencyCall, Block::Latest);
        let id = id.await.with_context(|| format!("read the contracts on {side}"))?;
        if !id.is_zero() {
            // The agents may not run, so the pause that they would set comes first.
            let stays_paused = context.declared.settings.paused || context.hazard.is_some();
            let pause = stays_paused.then(|| Call::new(hook, &Hook::setPausedCall { paused: true }));
            let end = Call::new(hook, &Hook::endEmergencyCall { id });
            found.push((side, pause.into_iter().chain([end]).collect()));
        }
    }
    ensure!(
        !found.is_empty(),
        "the bridge is not paused by hand; to end any other pause, remove spec.paused and propose `change`"
    );
    Ok(found)
}

/// Returns the refund address of the transfer that left `origin` with `nonce`, or address 0 if it has none. It is the account
/// that has paid, unless that account has named another.
async fn refund_address(
    context: &BridgeContext,
    deployment: &Deployment,
    origin: Side,
    nonce: u32,
) -> anyhow::Result<Address> {
    let read = Hook::refundAddressesCall {
        nonce: U256::from(nonce),
    };
    let found = context.clients[origin].call(deployment.sides[origin].hook, &read, Block::Latest);
    found.await.with_context(|| {
        format!(
            "read the refund address of the {} with nonce {nonce}",
            origin.transfer()
        )
    })
}

/// Returns the transaction with which this namespace's agents would next apply its manifest on `side`.
async fn declared_change(
    context: &BridgeContext,
    deployment: &Deployment,
    side: Side,
) -> anyhow::Result<Option<SettingsChange>> {
    let on_chain = Box::pin(read_settings(&context.clients[side], deployment, side)).await?;
    Ok(next_change(deployment, side, &on_chain, &context.settings()?)?)
}

/// Returns the transfer that left `origin` with `nonce`. Fails unless its destination has cancelled it in a final block.
async fn refundable(
    context: &BridgeContext,
    deployment: &Deployment,
    origin: Side,
    nonce: u32,
) -> anyhow::Result<Message> {
    let read = Hook::readDeparturesCall {
        first: U256::from(nonce),
        count: U256::ONE,
    };
    let found = context.clients[origin].call(deployment.sides[origin].hook, &read, Block::Latest);
    let found = found
        .await
        .with_context(|| format!("read the {} with nonce {nonce}", origin.transfer()))?;
    let departure = found.first().context("the hook has returned no transfer")?;
    let message = deployment.message(origin, nonce, departure.recipient, U256::from(departure.amount));
    let side = origin.other();
    let client = &context.clients[side];
    let last_final = Block::Number(client.final_height(context.finality(side)).await?);
    let cancelled = Hook::cancelledCall { id: message.id() };
    ensure!(
        client.call(deployment.sides[side].hook, &cancelled, last_final).await?,
        "no final block of {side} has cancelled the {} with nonce {nonce}, so it could be paid twice: delivered and also refunded",
        origin.transfer()
    );
    Ok(message)
}

/// Describes a proposal. If `args` names an account, also adds its signature to the file.
pub(super) async fn sign(
    backend: &dyn Backend,
    context: &BridgeContext,
    args: &SignArgs,
    format: Format,
) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let mut proposal = read(&args.file, &deployment)?;
    let key = args.account.key(backend, context).await?;
    for proposed in &proposal.transactions {
        let text = describe(context, &deployment, proposed).await;
        match format {
            Format::Json => output::line_to_stderr(text.trim_end()),
            Format::Table => output::text(&text)?,
        }
    }
    let mut report = "Nothing was signed. To sign, add --as AGENCY.".to_owned();
    if let Some(key) = &key {
        report.clear();
        let mut failures_allowed = proposal.transactions.len() - 1;
        for proposed in &mut proposal.transactions {
            let side = proposed.chain;
            let _ = match sign_one(context, &deployment, proposed, key, args.unrestricted).await {
                Ok(signers) => writeln!(report, "Signed for {side}. It now has {signers}."),
                // Neither a chain that is down, nor an agency that executes only one half, may keep the other chain open.
                Err(error) if proposed.is_pause(&deployment) && failures_allowed > 0 => {
                    failures_allowed -= 1;
                    writeln!(report, "Not signed for {side}: {}", describe_error(&error))
                }
                Err(error) => return Err(error),
            };
        }
        std::fs::write(&args.file, proposal.render()).with_context(|| format!("write {}", args.file.display()))?;
    }
    match format {
        Format::Json => output::json(&proposal),
        Format::Table => output::text(&format!("{}\n", report.trim_end())),
    }
}

/// Checks a transaction, and adds the signature of `key`. Returns a description of the signatures that it then has.
async fn sign_one(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &mut Proposed,
    key: &Key,
    is_unrestricted: bool,
) -> anyhow::Result<String> {
    let side = proposed.chain;
    let safe = read_safe(context, deployment, side).await?;
    check_nonce(context, deployment, proposed).await?;
    let account = key.address();
    ensure!(
        safe.owners.contains(&account),
        "{account} is not an owner of the Safe on {side}"
    );
    if !is_unrestricted {
        check_restricted(context, deployment, proposed).await?;
    }
    proposed.sign(deployment, key)?;
    Ok(signers(context, proposed, &safe))
}

/// Fails if the agents would refuse these contracts. New contracts are paused so that such ones never take a deposit.
async fn check_resumable(context: &BridgeContext) -> anyhow::Result<()> {
    let bridge = context.verified().await?;
    let present = Founding::of(&context.settings()?);
    let accepted = context.declared.founding.as_ref().unwrap_or(&present);
    ensure!(
        Side::BOTH
            .iter()
            .all(|side| accepted.admits(&bridge.settings[*side].founding)),
        "the bridge's first signers or their threshold, as set at deployment, are not those that your manifest accepts (docs/add-ons/bridge.md)"
    );
    Ok(())
}

/// Fails unless a transaction is of a kind whose effect is limited, so that its author cannot hide a payment in it.
async fn check_restricted(context: &BridgeContext, deployment: &Deployment, proposed: &Proposed) -> anyhow::Result<()> {
    let side = proposed.chain;
    if is_routine(deployment, side, &proposed.calls) {
        for call in &proposed.calls {
            if let Some(HookCalls::refund(it)) = hook_call(deployment, side, call) {
                refundable(context, deployment, side, it.nonce).await?;
                let expected = refund_address(context, deployment, side, it.nonce).await?;
                ensure!(
                    it.recipient == expected,
                    "nothing was signed: the refund goes to {}, and the transfer's refund address is {expected}. If the \
                     sender has asked for this, add --unrestricted",
                    it.recipient
                );
            }
        }
        return Ok(());
    }
    let declared = declared_change(context, deployment, side).await.ok().flatten();
    ensure!(
        declared.is_some_and(|it| it.calls == proposed.calls),
        "nothing was signed: the transaction on {side} is not the change that your manifest declares, and could give away all \
         tokens. If it is meant to change the settings, compare your manifest with its author's. Otherwise check every call \
         above, and add --unrestricted"
    );
    let resume = Call::new(deployment.sides[side].hook, &Hook::setPausedCall { paused: false });
    if proposed.calls.contains(&resume) {
        let checked = check_resumable(context).await;
        checked.context("nothing was signed: this change resumes a bridge that the agents refuse")?;
    }
    Ok(())
}

/// Returns whether `calls` begin or end an emergency pause, collect the fees, or are only cancellations or only refunds.
fn is_routine(deployment: &Deployment, side: Side, calls: &[Call]) -> bool {
    if calls == [Proposed::pause_call(&deployment.sides[side])] {
        return true;
    }
    let calls: Option<Vec<_>> = calls.iter().map(|call| hook_call(deployment, side, call)).collect();
    match calls.as_deref() {
        Some([HookCalls::endEmergency(_) | HookCalls::collectFees(_)]) => true,
        Some([HookCalls::setPaused(it), HookCalls::endEmergency(_)]) => it.paused,
        Some(all @ [HookCalls::refund(_), ..]) => all.iter().all(|it| matches!(it, HookCalls::refund(_))),
        Some(all) => all.iter().all(|it| matches!(it, HookCalls::cancel(_))),
        None => false,
    }
}

/// Executes the transactions of a proposal. A failure or a delay on one chain does not hold up the other.
pub(super) async fn execute(
    backend: &dyn Backend,
    context: &BridgeContext,
    args: &ExecuteArgs,
    format: Format,
) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let key = args.account.key(backend, context).await?;
    let key = key.context("name the account that pays for the gas, with --as or --key")?;
    let (first, others) = args.files.split_first().context("name a proposal")?;
    let mut proposal = read(first, &deployment)?;
    for file in others {
        let merged = proposal.merge(read(file, &deployment)?);
        merged.with_context(|| format!("{} cannot be used", file.display()))?;
    }
    let mut executed = Vec::new();
    let mut failures = Vec::new();
    let attempts = proposal.transactions.iter();
    let attempts = attempts.map(|it| execute_one(context, &deployment, it, &key).map(|result| (it.chain, result)));
    let mut attempts: FuturesUnordered<_> = attempts.collect();
    while let Some((side, result)) = attempts.next().await {
        match result {
            Ok(hash) if format == Format::Json => executed.push(json!({"chain": side, "transaction": hash})),
            Ok(hash) => output::text(&format!("executed on {side}, in transaction {hash}\n"))?,
            Err(error) => failures.push(format!("not executed on {side}: {}", describe_error(&error))),
        }
    }
    if format == Format::Json {
        output::json(&executed)?;
    }
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(())
}

async fn execute_one(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &Proposed,
    key: &Key,
) -> anyhow::Result<B256> {
    for attempt in 1..=ATTEMPTS {
        let safe = read_safe(context, deployment, proposed.chain).await?;
        check_nonce(context, deployment, proposed).await?;
        let Some(call) = proposed.execution(deployment, &safe) else {
            bail!("it has {}", signers(context, proposed, &safe));
        };
        match context.clients[proposed.chain].transact_shared(key, &call).await {
            Ok(Some(receipt)) => return Ok(receipt.transaction_hash),
            Ok(None) => {}
            // The agent may have used the nonce first.
            Err(Error::Refused { .. }) if attempt < ATTEMPTS => {}
            // The Safe hides the reason for which one of its calls has failed.
            Err(Error::Reverted(why)) => bail!("{}", failure(context, deployment, proposed).await.unwrap_or(why)),
            Err(error) => return Err(error.into()),
        }
    }
    bail!(
        "another program, such as a running agent, keeps replacing the transactions of {}; pay with another account, with --key",
        key.address()
    )
}

fn read(file: &Path, deployment: &Deployment) -> anyhow::Result<Proposal> {
    let read = || {
        let mut bytes = Vec::new();
        std::fs::File::open(file)?
            .take(FILE_BYTES_MAX)
            .read_to_end(&mut bytes)?;
        anyhow::Ok(Proposal::parse(&bytes, deployment)?)
    };
    read().with_context(|| format!("{} cannot be used", file.display()))
}

async fn read_safe(context: &BridgeContext, deployment: &Deployment, side: Side) -> anyhow::Result<SafeState> {
    let safe = SafeState::read(&context.clients[side], deployment.sides[side].safe, Block::Latest);
    safe.await.with_context(|| format!("read the Safe on {side}"))
}

/// Fails unless the transaction can be executed next. A signature for a later nonce could be kept, and used long afterwards.
async fn check_nonce(context: &BridgeContext, deployment: &Deployment, proposed: &Proposed) -> anyhow::Result<()> {
    let side = proposed.chain;
    let next = proposed.next_nonce(&context.clients[side], deployment).await;
    let next = next.with_context(|| format!("read the contracts on {side}"))?;
    ensure!(
        proposed.nonce == next,
        "the proposal has the nonce {}, and {side} now needs {next}. Unless it has already been executed there, propose it again",
        proposed.nonce
    );
    Ok(())
}

/// Returns the reason for which the first call of a transaction would fail now, if it would.
async fn failure(context: &BridgeContext, deployment: &Deployment, proposed: &Proposed) -> Option<String> {
    let Call { to, data } = proposed.calls.first()?;
    // The call of a pause has no signatures yet, so it would always fail.
    if proposed.is_pause(deployment) {
        return None;
    }
    let params = json!([{"from": deployment.sides[proposed.chain].safe, "to": to, "data": data}, Block::Latest]);
    match context.clients[proposed.chain]
        .request::<Bytes>("eth_call", params)
        .await
    {
        Err(Error::Reverted(why)) => Some(why),
        _ => None,
    }
}

/// Describes a transaction and its signatures in a few lines. Whatever cannot be read from the chains is left out.
async fn describe(context: &BridgeContext, deployment: &Deployment, proposed: &Proposed) -> String {
    let side = proposed.chain;
    let token = read_token(&context.clients[side], deployment.token_on(side)).await.ok();
    let mut text = format!("On {side}, with nonce {}, the Safe will:\n", proposed.nonce);
    let declared = if is_routine(deployment, side, &proposed.calls) {
        None
    } else {
        declared_change(context, deployment, side).await.ok().flatten()
    };
    if let Some(change) = declared.filter(|it| it.calls == proposed.calls) {
        let _ = writeln!(text, "  {}, exactly as your manifest declares", change.summary);
    } else {
        for call in &proposed.calls {
            let _ = writeln!(text, "  {}", describe_call(deployment, side, call, token.as_ref()));
            if let Some(HookCalls::refund(it)) = hook_call(deployment, side, call) {
                let refundable = refundable(context, deployment, side, it.nonce);
                let _ = match futures::try_join!(refundable, refund_address(context, deployment, side, it.nonce)) {
                    Ok((message, address)) => writeln!(
                        text,
                        "    It was {} for {}, and is cancelled. Its refund address is {address}.",
                        tokens(token.as_ref(), message.amount),
                        message.recipient
                    ),
                    Err(error) => writeln!(text, "  warning: {}", describe_error(&error)),
                };
            }
        }
    }
    if let Some(hazard) = &context.hazard {
        let _ = writeln!(text, "warning: the bridge should be paused: {hazard}");
    }
    if let Ok(safe) = read_safe(context, deployment, side).await {
        let _ = writeln!(text, "It has {}.", signers(context, proposed, &safe));
    }
    if let Some(why) = failure(context, deployment, proposed).await {
        let _ = writeln!(text, "warning: it would fail now: {why}");
    }
    text
}

/// Decodes a call of the hook on `side`. Returns `None` for any other call.
fn hook_call(deployment: &Deployment, side: Side, call: &Call) -> Option<HookCalls> {
    let decoded = HookCalls::abi_decode(&call.data).ok();
    // A decoder ignores surplus bits and bytes, which could otherwise hide something from the reader.
    decoded.filter(|it| call.to == deployment.sides[side].hook && it.abi_encode() == call.data.as_ref())
}

fn tokens(token: Option<&Token>, units: U256) -> String {
    token.map_or_else(
        || format!("{units} of the token's smallest unit"),
        |token| amount::of(token, units),
    )
}

/// Says in words what a call does. Any call that this program does not propose itself is shown in full.
fn describe_call(deployment: &Deployment, side: Side, call: &Call, token: Option<&Token>) -> String {
    let contracts = &deployment.sides[side];
    match hook_call(deployment, side, call) {
        Some(HookCalls::pauseForEmergency(_)) => "pause the bridge until it is resumed by hand".to_owned(),
        Some(HookCalls::endEmergency(_)) => "end the pause that was made by hand".to_owned(),
        Some(HookCalls::setPaused(it)) if it.paused => "pause the bridge, but let the agents resume it".to_owned(),
        Some(HookCalls::setPaused(_)) => "resume the bridge, unless it is paused by hand".to_owned(),
        Some(HookCalls::cancel(it)) => format!(
            "cancel the {} with nonce {}, of {} for {}",
            side.other().transfer(),
            it.nonce,
            tokens(token, it.amount),
            it.recipient
        ),
        Some(HookCalls::refund(it)) => format!(
            "refund the {} with nonce {} to {}",
            side.transfer(),
            it.nonce,
            it.recipient
        ),
        Some(HookCalls::collectFees(it)) => format!("pay all withdrawal fees to {}", it.recipient),
        Some(HookCalls::release(it)) => {
            let tokens = tokens(token, it.amount);
            let verb = if side == Side::Foreign {
                "pay from the lock"
            } else {
                "mint"
            };
            format!("{verb} {tokens} to {}", it.recipient)
        }
        _ => {
            let name = contracts.all().find(|(_, address)| *address == call.to);
            let name = name.map_or("contract", |(name, _)| name);
            format!(
                "call the {name} {} with {}\n  warning: this program cannot explain that call, which could take all tokens. Decode it before you sign",
                call.to, call.data
            )
        }
    }
}

/// Describes the signatures of the Safe's owners, such as `1 of 2 signatures (bank)`.
fn signers(context: &BridgeContext, proposed: &Proposed, safe: &SafeState) -> String {
    let name = |account: Address| {
        let agency = context.accounts.iter().find(|(_, known)| **known == account);
        agency.map_or_else(|| account.to_string(), |(agency, _)| agency.clone())
    };
    let owners = proposed.signatures().into_keys().filter(|it| safe.owners.contains(it));
    let mut names: Vec<_> = owners.map(name).collect();
    names.sort();
    let count = format!("{} of {} signatures", names.len(), safe.threshold);
    if names.is_empty() {
        count
    } else {
        format!("{count} ({})", names.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use althing_bridge_types::Sides;

    use super::*;

    #[test]
    fn only_exact_calls_of_the_hook_are_put_into_words() {
        let founders = Sides::from_fn(|side| Address::repeat_byte(1 + side as u8));
        let deployment = Deployment::new(Address::ZERO, Sides { foreign: 1, home: 2 }, founders);
        let contracts = deployment.sides.foreign;
        let describe = |call: &Call| describe_call(&deployment, Side::Foreign, call, None);
        let pause = Proposed::pause_call(&contracts);
        assert_eq!(describe(&pause), "pause the bridge until it is resumed by hand");
        let release = Call::new(
            contracts.hook,
            &Hook::releaseCall {
                recipient: Address::ZERO,
                amount: U256::from(5),
            },
        );
        assert!(describe(&release).starts_with("pay from the lock 5 of"));
        let is_routine = |calls: &[&Call]| {
            let calls: Vec<_> = calls.iter().copied().cloned().collect();
            is_routine(&deployment, Side::Foreign, &calls)
        };
        assert!(is_routine(&[&pause]));
        for paused in [true, false] {
            assert!(!is_routine(&[&Call::new(
                contracts.hook,
                &Hook::setPausedCall { paused }
            )]));
        }
        assert!(!is_routine(&[&release]) && !is_routine(&[&pause, &release, &pause]));

        let elsewhere = Call {
            to: contracts.router,
            ..pause.clone()
        };
        let longer = Call {
            data: [&pause.data[..], &[1]].concat().into(),
            ..pause
        };
        for call in [elsewhere, longer] {
            assert!(describe(&call).contains("cannot explain"), "{call:?}");
        }
    }
}
