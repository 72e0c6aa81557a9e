//! `link relay`, which runs the rounds of `althing_link::relay` against two groups, and `link account`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use althing_link::relay::{Executor, Forwarded, Forwarder, Group, Obstacle};
use althing_types::pod_identity;
use althing_types::text::{printable, shortened};
use anyhow::{bail, ensure};
use clap::Args;
use jiff::Timestamp;
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::access::{Access, Nodes};
use crate::describe_error;
use crate::terminal::output::{self, Format};

/// The pause after a round that had nothing to do.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The longest pause after a failed round. It begins at [`POLL_INTERVAL`], and doubles.
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// The pause between two checks whether the URLs or certificates have changed.
const RELOAD_INTERVAL: Duration = Duration::from_secs(5);
/// How long `--give-up` lets a group be unusable: at the start, and later.
const START_PATIENCE: Duration = Duration::from_secs(30);
const PATIENCE: Duration = Duration::from_secs(120);
/// The number of failing messages of one round that get a line each.
const FAILURES_SHOWN: usize = 3;
/// The length to which a line of output is cut. Nodes and contracts choose parts of it.
const LINE_CHARS_MAX: usize = 600;

/// The arguments of `link account`.
#[derive(Debug, Args)]
pub struct AccountArgs {
    /// The folder for one group, as for `link relay`
    folder: PathBuf,
}

/// The arguments of `link relay`.
#[derive(Debug, Args)]
pub struct RelayArgs {
    /// The folder for one group. Its file `urls` lists nodes. If they require it, it has a `token`, or `ca.crt`, `sdk.crt` and `sdk.key`
    folder: PathBuf,
    /// Such a folder for the other group
    other_folder: PathBuf,
    /// The chain ids of the two groups. A node could otherwise pose as another peer, and get that one's messages
    #[arg(long, required = true, num_args = 2, action = clap::ArgAction::Set, value_names = ["CHAIN_ID", "OTHER_CHAIN_ID"])]
    chains: Vec<u64>,
    /// Fail instead of waiting, if a group cannot be used for half a minute at the start, or relaying fails for two minutes later
    #[arg(long)]
    give_up: bool,
}

/// Runs `link account`.
///
/// # Errors
///
/// Fails if the folder is incomplete, or none of its nodes answers.
pub async fn account(args: &AccountArgs, format: Format) -> anyhow::Result<bool> {
    let nodes = Nodes::of(&args.folder)?;
    let identity = nodes.identify().await?;
    let account = Access::new(nodes, identity)?.account;
    match format {
        Format::Json => output::json(&json!({"account": account}))?,
        Format::Table => output::text(&format!("{account:#x}\n"))?,
    }
    Ok(true)
}

/// Runs `link relay`, until a signal ends it.
///
/// # Errors
///
/// Fails if a folder is incomplete, or both are for one group. Whatever may pass, such as a node that is down, is waited for,
/// unless the arguments say otherwise.
pub async fn relay(args: &RelayArgs) -> anyhow::Result<bool> {
    pod_identity::check(std::env::var(pod_identity::UID_VARIABLE).ok(), std::fs::read_to_string)?;
    // The first process of a container would otherwise ignore the signal.
    let mut terminate = signal(SignalKind::terminate())?;
    // Certificates are renewed, and users replace their Secrets.
    let folders = [&args.folder, &args.other_folder];
    loop {
        let before = folders.map(|folder| Nodes::description(folder));
        let changed = async {
            while folders.map(|folder| Nodes::description(folder)) == before {
                sleep(RELOAD_INTERVAL).await;
            }
        };
        tokio::select! {
            failed = Box::pin(relay_both_ways(args)) => return failed.map(|()| true),
            () = changed => say("the files have changed, and are read again"),
            _ = terminate.recv() => return Ok(true),
        }
    }
}

async fn relay_both_ways(args: &RelayArgs) -> anyhow::Result<()> {
    let patience = |duration| args.give_up.then_some(duration);
    let [one, other] = [&args.folder, &args.other_folder].map(|folder| connect(folder, patience(START_PATIENCE)));
    let (one, other) = tokio::try_join!(one, other)?;
    let found = [one.evm_chain_id(), other.evm_chain_id()];
    ensure!(found[0] != found[1], "both folders are for the chain {}", found[0]);
    ensure!(
        args.chains == found,
        "the URLs are those of the chains {found:?}, and not of {:?}; correct them or the chain ids",
        args.chains
    );
    let [there, back] = [(&one, &other), (&other, &one)].map(|(from, to)| serve(from, to, patience(PATIENCE)));
    tokio::try_join!(there, back, one.take_turns(), other.take_turns()).map(drop)
}

/// Waits until a node of the folder's group answers, and the relayer's account may send there.
async fn connect(folder: &Path, patience: Option<Duration>) -> anyhow::Result<Access> {
    let nodes = Nodes::of(folder)?;
    let mut failures = Failures::default();
    let identity = loop {
        match nodes.identify().await {
            Ok(identity) => break identity,
            Err(error) => failures.wait(describe_error(&error), patience).await?,
        }
    };
    let access = Access::new(nodes, identity)?;
    while let Err(error) = access.check_send_permission().await {
        failures
            .wait(
                format!("chain {}: {}", access.evm_chain_id(), describe_error(&error)),
                patience,
            )
            .await?;
    }
    say(&format!(
        "chain {}: sending as {:#x}",
        access.evm_chain_id(),
        access.account
    ));
    Ok(access)
}

/// Relays and executes the messages of one direction. Fails only if an obstacle lasts longer than `patience`.
async fn serve(source: &Access, destination: &Access, patience: Option<Duration>) -> anyhow::Result<()> {
    let route = format!("{} to {}", source.evm_chain_id(), destination.evm_chain_id());
    let arrival = Notify::new();
    let fail = async |failures: &mut Failures, obstacle: Obstacle| {
        // An end that has stopped is in its own group's status, whereas only a relayer sees the other obstacles.
        let patience = patience.filter(|_| !matches!(obstacle, Obstacle::Stopped { .. }));
        failures.wait(format!("{route}: {obstacle}"), patience).await
    };
    let forward = async {
        let mut forwarder = Forwarder::default();
        let mut failures = Failures::default();
        loop {
            match forwarder.round(source, destination, now_ms()).await {
                Err(obstacle) => {
                    fail(&mut failures, obstacle).await?;
                    continue;
                }
                Ok(Forwarded::Early) => {
                    failures
                        .wait(
                            format!("{route}: waiting, because the source's clock is ahead of the destination's"),
                            None,
                        )
                        .await?;
                    continue;
                }
                Ok(Forwarded::Nothing) => sleep(POLL_INTERVAL).await,
                Ok(Forwarded::Change(height)) => {
                    say(&format!("{route}: relayed the change of sealers in block {height}"))
                }
                Ok(Forwarded::Messages(0)) => {}
                Ok(Forwarded::Messages(_)) => arrival.notify_one(),
            }
            failures.end(&route);
        }
    };
    let execute = async {
        let mut executor = Executor::default();
        let mut failures = Failures::default();
        loop {
            let executed = match executor.round(destination, source.evm_chain_id(), now_ms()).await {
                Ok(executed) => executed,
                Err(obstacle) => {
                    fail(&mut failures, obstacle).await?;
                    continue;
                }
            };
            failures = Failures::default();
            for (sequence, why) in executed.failed.iter().take(FAILURES_SHOWN) {
                say(&format!(
                    "{route}: message {sequence} fails, and will be tried again: {why}"
                ));
            }
            if let Some(more @ 1..) = executed.failed.len().checked_sub(FAILURES_SHOWN) {
                say(&format!("{route}: further messages that fail: {more}"));
            }
            if executed.count > 0 {
                say(&format!("{route}: executed messages: {}", executed.count));
            } else if executed.failed.is_empty() {
                // Other relayers fill the inbox too.
                let _ = timeout(5 * POLL_INTERVAL, arrival.notified()).await;
            }
        }
    };
    tokio::select! {
        failed = forward => failed,
        failed = execute => failed,
    }
}

/// Slows down a loop whose rounds fail, and reports each reason once.
#[derive(Debug, Default)]
struct Failures {
    reported: Vec<String>,
    pause: Duration,
    /// The time of the first of the latest failures that have all had a patience.
    since: Option<Instant>,
}

impl Failures {
    /// The number of recent reasons that are not repeated. Each node of a group may give its own.
    const REMEMBERED: usize = 8;

    /// Pauses after a failure. Fails with its `reason` if such failures have lasted longer than `patience`.
    async fn wait(&mut self, reason: String, patience: Option<Duration>) -> anyhow::Result<()> {
        self.since = patience.map(|_| self.since.unwrap_or_else(Instant::now));
        if self
            .since
            .zip(patience)
            .is_some_and(|(since, patience)| since.elapsed() > patience)
        {
            bail!(printable(&shortened(&reason, LINE_CHARS_MAX)));
        }
        if !self.reported.contains(&reason) {
            say(&reason);
            self.reported.insert(0, reason);
            self.reported.truncate(Self::REMEMBERED);
        }
        self.pause = (2 * self.pause).clamp(POLL_INTERVAL, PAUSE_MAX);
        sleep(self.pause).await;
        Ok(())
    }

    fn end(&mut self, route: &str) {
        if !std::mem::take(self).reported.is_empty() {
            say(&format!("{route}: relaying again"));
        }
    }
}

fn now_ms() -> u64 {
    Timestamp::now().as_millisecond().max(0).unsigned_abs()
}

fn say(text: &str) {
    let line = printable(&shortened(text, LINE_CHARS_MAX));
    output::line_to_stderr(&format!("{:.3} {line}", Timestamp::now()));
}
