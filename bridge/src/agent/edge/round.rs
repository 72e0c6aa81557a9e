//! One iteration, or round, of the agent's main loop.
//!
//! A round reads both chains and the published signatures, lets `Core` decide what to do, updates the status, and then
//! simulates and sends transactions. If reading fails, the round ends early and sends nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::{B256, Bytes};
use althing_bridge_types::{Cause, Endpoints as Source, Finality, Problem, Side, Sides, Status, Transfer};
use althing_crypto::SignError;
use futures::future::join_all;
use tokio::sync::watch::Sender;
use tokio::time::{Instant, timeout};

use super::files::Files;
use super::reader::{self, Outcome, Request};
use super::serve::{Published, publish};
use crate::abi::{Call, Hook};
use crate::agent::core::{Core, Step};
use crate::agent::outbox::{FREE_WINDOW, Job};
use crate::deployment::Deployment;
use crate::key::Unsigned;
use crate::rpc::{Block, Error};

/// The number of transaction hashes that one round looks up for the status, and the time that each lookup may take.
const LOOKUPS_MAX: usize = 8;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval at which the bridge's contracts are verified again, as a multiple of `Timing::patience_ms`. A chain
/// without new blocks is reread after `patience_ms`.
const PATIENCES_PER_CHECK: u32 = 4;

/// The reason why the bridge agent could not read a chain and ended an iteration of its main loop without deciding
/// anything.
#[derive(Debug)]
enum Halt {
    Failed(Error),
    Wrong(String),
    /// The records of the hook are shorter than they were in an earlier block.
    Contradiction,
    /// The chain's reported height (first value) is below a height that was already read as final (second value).
    Behind(u64, u64),
    Rewound,
}

impl From<Error> for Halt {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    read: Option<Instant>,
    checked: Option<Instant>,
    behind: Option<Instant>,
}

/// A running bridge agent: its configuration, its decision logic and its progress in reading the chains.
#[derive(Debug)]
pub(super) struct Agent {
    pub files: Files,
    core: Core,
    begun: Instant,
    progress: Sides<Progress>,
    /// The time since which every attempt to read the chains has failed. `None` if the last one succeeded.
    halted: Option<Instant>,
    /// The time since which the records have contradicted each other or the bridge's locked tokens have seemed too few, and whether
    /// both chains have been reread because of it.
    doubted: Option<(Instant, bool)>,
    /// Whether the previous iteration of the main loop found fewer locked tokens than the wrapped tokens and pending
    /// transfers require.
    was_short: bool,
    /// When the group last accepted a simulated transaction of this agent.
    may_send: Option<Instant>,
    /// The hashes of the transactions that sent the transfers in the status, by message id.
    transactions: BTreeMap<B256, B256>,
    /// The transactions that were signed last on each chain, by nonce, each with its hash and encoding. An HSM would sign
    /// a repeated one differently, and a pool would take that for an underpriced replacement.
    signed: Sides<BTreeMap<u64, (Unsigned, B256, Bytes)>>,
}

impl Agent {
    /// Creates an agent from newly loaded configuration. It takes over the state of the `previous` agent if the bridge
    /// and the account are the same.
    pub(super) fn new(files: Files, previous: Option<Self>) -> Self {
        let deployment = Deployment::of(&files.config);
        match previous {
            Some(mut it) if it.core.deployment == deployment && it.core.key.address() == files.key.address() => {
                // The key may have moved into an HSM.
                it.core.key = files.key.clone();
                let progress = Sides::default();
                Self { files, progress, ..it }
            }
            _ => Self {
                core: Core::new(deployment, files.key.clone()),
                files,
                begun: Instant::now(),
                progress: Sides::default(),
                halted: None,
                doubted: None,
                was_short: false,
                may_send: None,
                transactions: BTreeMap::new(),
                signed: Sides::default(),
            },
        }
    }

    pub(super) fn introduce(&self, published: &mut Published) {
        let config = &self.files.config;
        if self.core.histories.foreign.anchor.is_none() {
            *published = Published::default();
        }
        published.status.account = self.core.key.address();
        published.bridge = config.bridge.clone();
        published.agency = config.agency.clone();
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn patience(&self) -> Duration {
        Duration::from_millis(self.files.config.timing.patience_ms)
    }

    pub(super) async fn round(&mut self, publisher: &Sender<Published>) {
        if let Err((side, halt)) = self.read().await {
            tracing::debug!(side = side.name(), ?halt, "cannot read");
            if matches!(halt, Halt::Contradiction) {
                self.doubt();
            }
            let is_lasting = self.halted.get_or_insert_with(Instant::now).elapsed() >= self.patience();
            let problem = problem(side, &halt);
            // Brief failures are not reported, because any reorganisation or node restart can fail a round.
            if is_lasting || matches!(problem.cause, Cause::WrongChain | Cause::WrongContracts) {
                publish(publisher, |it| it.interrupt(problem));
            }
            return;
        }
        self.halted = None;
        let Some(step) = self.core.step(&self.files.config, self.now_ms()) else {
            return;
        };
        let Step {
            mut status,
            longest_wait_ms,
            mut jobs,
            again,
        } = step;
        status.problems.extend(self.check_permission().await);
        self.add_faults(&mut status);
        if let Some(fault) = self.core.key.fault() {
            status.problems.push(Problem {
                cause: Cause::SignerUnavailable,
                message: fault.to_string(),
                remedy: "repair the agency's signer or its HSM (docs/guides/hsm.md)".to_owned(),
            });
            status.problems.sort_by_key(|problem| problem.cause);
        }
        let unnamed = self.add_transactions(&mut status);
        let is_short = status.problem(Cause::Deficit).is_some();
        if is_short {
            self.doubt();
        } else {
            self.doubted = None;
        }
        // An endpoint that is just changing its newest block can give the state of another. Signing stops at once, and the alarm waits
        // for a second reading.
        if !std::mem::replace(&mut self.was_short, is_short) && is_short {
            self.progress.foreign.read = None;
            self.progress.home.read = None;
        } else {
            publish(publisher, |it| {
                it.status = status;
                it.longest_wait_ms = longest_wait_ms;
            });
        }
        for side in [Side::Home, Side::Foreign] {
            let new = self.price(side, std::mem::take(&mut jobs[side])).await;
            for transaction in again[side].iter().chain(&new) {
                self.send(side, transaction).await;
            }
        }
        self.look_up(&unnamed).await;
    }

    /// Returns a problem if the group would refuse this agent's signatures, so that this is known before a transfer waits for them.
    async fn check_permission(&mut self) -> Option<Problem> {
        let account = self.core.key.address();
        if self.may_send.is_some_and(|checked| checked.elapsed() < self.patience()) {
            return None;
        }
        let call = Call::new(self.core.deployment.sides.home.hook, &Hook::publishCall::default());
        let estimate = reader::gas(&self.files.clients.home.detached(), account, &call, Block::Latest).await;
        self.may_send = estimate.is_ok().then(Instant::now);
        let refusal = estimate
            .err()
            .filter(|it| matches!(it, Error::Refused { .. } | Error::Reverted(_)))?;
        Some(Problem {
            cause: Cause::TransactionsStuck,
            message: format!("the group refuses the agent's signatures: {refusal}"),
            remedy: format!(
                "admit its account as a sender, for example with `althing console --as {} addPermittedAccounts send {account}`",
                self.files.config.agency
            ),
        })
    }

    /// Adds the known transaction hashes to the transfers in `status`, and forgets all others. Returns some of the transfers
    /// whose hash is not known.
    fn add_transactions(&mut self, status: &mut Status) -> Vec<Transfer> {
        self.transactions
            .retain(|id, _| status.transfers.iter().any(|it| it.id == *id));
        for transfer in &mut status.transfers {
            transfer.transaction = self.transactions.get(&transfer.id).copied();
        }
        let unnamed = status.transfers.iter().filter(|it| it.transaction.is_none());
        unnamed.take(LOOKUPS_MAX).cloned().collect()
    }

    /// Looks up the transactions that sent `transfers`. The hashes are only displayed, so failures are ignored.
    async fn look_up(&mut self, transfers: &[Transfer]) {
        let find = async |transfer: &Transfer| {
            let client = self.files.clients[transfer.origin].detached();
            let found = timeout(
                LOOKUP_TIMEOUT,
                reader::transaction_of(&client, &self.core.deployment, transfer),
            );
            Some((transfer.id, found.await.ok()??))
        };
        let found = join_all(transfers.iter().map(find)).await;
        self.transactions.extend(found.into_iter().flatten());
    }

    /// Notes that an earlier answer may have been wrong, and has both chains reread once if that lasts for
    /// `Timing::patience_ms`. An endpoint behind a load balancer can give the records of another branch.
    fn doubt(&mut self) {
        let patience = self.patience();
        let (since, is_read_again) = self.doubted.get_or_insert_with(|| (Instant::now(), false));
        if since.elapsed() >= patience && !std::mem::replace(is_read_again, true) {
            self.core.forget();
        }
    }

    fn add_faults(&self, status: &mut Status) {
        for side in Side::BOTH {
            status
                .problems
                .extend(self.files.clients[side].faults().into_iter().map(|fault| Problem {
                    cause: Cause::EndpointFaulty,
                    message: format!("on {side}, {fault}"),
                    remedy: "repair or replace that endpoint before another one fails".to_owned(),
                }));
        }
        status.problems.sort_by_key(|problem| problem.cause);
    }

    /// Reads both chains and then the published signatures. The foreign chain is read first, so that every withdrawal
    /// paid there also appears in the data read from the group.
    async fn read(&mut self) -> Result<(), (Side, Halt)> {
        for side in Side::BOTH {
            Box::pin(self.read_chain(side)).await.map_err(|halt| (side, halt))?;
        }
        self.core.settle();
        self.read_signatures().await.map_err(|it| (Side::Home, it.into()))
    }

    async fn read_chain(&mut self, side: Side) -> Result<(), Halt> {
        let patience = self.patience();
        let core = &mut self.core;
        let client = &self.files.clients[side];
        let progress = &mut self.progress[side];
        let is_within = |time: Option<Instant>, span: Duration| time.is_some_and(|it| it.elapsed() < span);
        let head = client.height().await?;
        let history = &core.histories[side];
        if head < history.final_height() {
            if progress.behind.get_or_insert_with(Instant::now).elapsed() < patience {
                return Err(Halt::Behind(head, history.final_height()));
            }
            core.rewind(side);
            return Err(Halt::Rewound);
        }
        progress.behind = None;
        let is_read = history.snapshot.is_some() && history.tip.is_some_and(|tip| tip.number == head);
        if is_read && is_within(progress.read, patience) {
            return Ok(());
        }
        // Cleared first, so that a failed read is repeated even if the height stays the same.
        progress.read = None;

        let final_height = match self.files.config.chains[side].finality {
            Finality::Depth(depth) => head.saturating_sub(depth),
            tag => client.final_height(tag).await?.min(head),
        };
        let deployment = core.deployment;
        while progress.read.is_none() {
            let history = &core.histories[side];
            let is_checked = is_within(progress.checked, patience * PATIENCES_PER_CHECK);
            let request = Request {
                deployment: &deployment,
                side,
                account: core.key.address(),
                end: history.end(),
                final_end: history.final_end(),
                tip: history.tip,
                anchor: history.anchor,
                settings: match &history.snapshot {
                    Some(snapshot) if is_checked => Some(&snapshot.settings),
                    _ => None,
                },
                head,
                final_height,
            };
            match client.agreed(async |it| request.read(it).await).await? {
                Outcome::Read(reading, is_checked) => {
                    let is_whole = reading.snapshot.is_some();
                    core.histories[side].apply(*reading);
                    progress.read = is_whole.then(Instant::now);
                    progress.checked = is_checked.then(Instant::now).or(progress.checked);
                }
                Outcome::Rewound => {
                    core.rewind(side);
                    return Err(Halt::Rewound);
                }
                Outcome::Contradiction => return Err(Halt::Contradiction),
                Outcome::Wrong(fault) => {
                    progress.checked = None;
                    return Err(Halt::Wrong(fault));
                }
            }
        }
        // If the lost block is back, the chain never dropped it: an endpoint was lagging or lying.
        if let Some((lost, _)) = core.audit.lost[side]
            && core.histories[side].final_height() >= lost.number
            && let Some(anchor) = core.histories[side].anchor
            && client
                .agreed(async |it| Ok(reader::has(it, lost, head).await? && reader::has(it, anchor, head).await?))
                .await?
        {
            core.audit.lost[side] = None;
        }
        core.outboxes[side].market = client.fees().await?;
        Ok(())
    }

    async fn read_signatures(&mut self) -> Result<(), Error> {
        let core = &mut self.core;
        let hook = core.deployment.sides.home.hook;
        let head = core.histories.home.tip.map_or(0, |it| it.number);
        while core.signature_pool.next <= head {
            let senders = core.signature_pool.senders(core.key.address());
            let from = core.signature_pool.next;
            let search = async |it: &_| reader::signatures(it, hook, &senders, from, head).await;
            let found = self.files.clients.home.agreed(search).await?;
            for entry in &found.entries {
                core.signature_pool.add(&core.histories, entry);
            }
            let floods = found.floods.iter().map(|sender| (*sender, "a flood of signatures"));
            core.signature_pool.muted.extend(floods);
            core.signature_pool.next = found.last + 1;
        }
        Ok(())
    }

    /// Simulates the contract calls in `jobs` on the chain `side`, and returns unsigned transactions for those that
    /// would succeed.
    async fn price(&mut self, side: Side, jobs: Vec<Job>) -> Vec<Unsigned> {
        // The last block of an idle group may be days old, and the daily limit depends on the time.
        let at = match self.files.config.chains[side].endpoints {
            Source::Nodes { .. } => Block::Pending,
            Source::File(_) => Block::Latest,
        };
        // A simulation that one endpoint refuses may only have reached it in another block.
        let client = self.files.clients[side].detached();
        let account = self.core.key.address();
        let estimates = join_all(jobs.iter().map(|job| reader::gas(&client, account, &job.call, at))).await;
        let mut transactions = Vec::new();
        let now_ms = self.now_ms();
        for (job, estimate) in jobs.into_iter().zip(estimates) {
            match estimate {
                Ok(gas) => transactions.extend(self.core.submit(&self.files.config, side, job, gas, now_ms)),
                Err(error @ (Error::Reverted(_) | Error::Refused { .. })) => {
                    self.core.refuse(&job, &error.to_string(), now_ms);
                }
                Err(error) => tracing::debug!(side = side.name(), %error, "cannot simulate"),
            }
        }
        transactions
    }

    /// Signs `transaction`, unless it has been signed before, and returns its hash and encoding.
    fn sign(&mut self, side: Side, transaction: &Unsigned) -> Result<(B256, Bytes), SignError> {
        let signed = &mut self.signed[side];
        if let Some((_, hash, raw)) = signed.get(&transaction.nonce).filter(|it| it.0 == *transaction) {
            return Ok((*hash, raw.clone()));
        }
        let (hash, raw) = self.core.key.sign_transaction(transaction)?;
        signed.retain(|nonce, _| nonce.abs_diff(transaction.nonce) < FREE_WINDOW as u64);
        signed.insert(transaction.nonce, (transaction.clone(), hash, raw.clone()));
        Ok((hash, raw))
    }

    async fn send(&mut self, side: Side, transaction: &Unsigned) {
        let (hash, raw) = match self.sign(side, transaction) {
            Ok(signed) => signed,
            Err(error) => return self.core.outboxes[side].note_answer(transaction.nonce, Some(error.to_string())),
        };
        let sent = self.files.clients[side].send_signed(hash, &raw).await;
        let refusal = sent.err().map(|it| it.to_string());
        tracing::debug!(side = side.name(), nonce = transaction.nonce, %hash, refusal, "has sent");
        self.core.outboxes[side].note_answer(transaction.nonce, refusal);
    }
}

fn problem(side: Side, halt: &Halt) -> Problem {
    let (cause, message, remedy) = match halt {
        Halt::Wrong(fault) => (
            Cause::WrongContracts,
            fault.clone(),
            "check spec.contracts; if the contracts were changed by hand, the Safe's owners must undo that \
             (docs/add-ons/bridge-emergency.md); on a chain that is an Althing group, its committee can also do so",
        ),
        Halt::Failed(error @ Error::WrongChain { .. }) => (
            Cause::WrongChain,
            format!("on {side}, {error}"),
            "correct the URL or spec.foreign.chainId",
        ),
        Halt::Failed(Error::Disagreement) => (
            Cause::EndpointsDisagree,
            format!("the endpoints of {side} give different blocks, events or state"),
            "find the endpoint that is wrong and replace it, or add a third endpoint",
        ),
        Halt::Contradiction => (
            Cause::EndpointsDisagree,
            format!("{side} now has fewer transfers than it had in an earlier block"),
            "find the endpoint that has given a wrong answer, and replace it",
        ),
        Halt::Behind(head, anchor) => (
            Cause::CatchingUp,
            format!("{side} reports block {head} as its newest, although block {anchor} was already final"),
            "wait",
        ),
        Halt::Failed(Error::Moved) | Halt::Rewound => (
            Cause::CatchingUp,
            format!("the blocks of {side} change while they are read"),
            "wait",
        ),
        Halt::Failed(error) => (
            Cause::Unreachable,
            format!("on {side}, {error}"),
            "check the endpoints, and the network between them and the agent. If the group has forked, settle that first",
        ),
    };
    let remedy = remedy.to_owned();
    Problem { cause, message, remedy }
}
