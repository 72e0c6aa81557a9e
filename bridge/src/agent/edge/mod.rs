//! The agent's main loop and all of its I/O.
//!
//! The loop reloads the configuration if it has changed (`files`), runs one round of reading, deciding and sending
//! (`round`), and sleeps. A round fetches blocks with `reader`.
//! Meanwhile `serve` answers HTTP requests for the status and metrics.

mod files;
mod reader;
mod round;
mod serve;

use std::path::PathBuf;
use std::time::Duration;

use althing_bridge_types::{Cause, Problem, Timing};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use self::files::Files;
use self::round::Agent;
use self::serve::{Published, publish};

/// How long one iteration of the bridge agent's main loop may take before the status reports a problem. Only that loop
/// updates the status, so a stalled agent would otherwise keep appearing healthy.
const ROUND_MAX: Duration = Duration::from_secs(60);

/// Runs a bridge agent with the configuration in `file`, and serves its status. It ends only if the listener fails.
pub async fn run(file: PathBuf, listener: TcpListener) -> std::io::Result<()> {
    let (publisher, published) = watch::channel(Published::default());
    // The server has a task of its own, because the agent's work blocks while an HSM signs.
    let mut server = JoinSet::new();
    server.spawn(serve::serve(listener, published));
    tokio::select! {
        Some(ended) = server.join_next() => ended?,
        never = work(file, publisher) => match never {},
    }
}

async fn work(file: PathBuf, publisher: watch::Sender<Published>) -> std::convert::Infallible {
    let mut agent: Option<Agent> = None;
    loop {
        let known = agent.as_ref().map(|agent| agent.files.fingerprint);
        let mut poll_ms = Timing::default().poll_ms;
        match Files::read(&file, known) {
            Err(error) => publish(&publisher, |it| it.interrupt(unusable(&error))),
            Ok(changed) => {
                if let Some(files) = changed {
                    tracing::info!(account = %files.key.address(), "has read its configuration");
                    let next = Agent::new(files, agent.take());
                    publish(&publisher, |it| next.introduce(it));
                    agent = Some(next);
                }
                if let Some(agent) = &mut agent {
                    poll_ms = agent.files.config.timing.poll_ms;
                    let mut round = Box::pin(agent.round(&publisher));
                    if tokio::time::timeout(ROUND_MAX, &mut round).await.is_err() {
                        publish(&publisher, |it| it.interrupt(overdue()));
                        round.await;
                    }
                }
            }
        }
        tokio::time::sleep(Duration::from_millis(poll_ms)).await;
    }
}

fn overdue() -> Problem {
    Problem {
        cause: Cause::CatchingUp,
        message: format!("the agent has waited for the chains for over {} s", ROUND_MAX.as_secs()),
        remedy: "wait if it has just started, and otherwise replace the slow endpoints".to_owned(),
    }
}

fn unusable(error: &anyhow::Error) -> Problem {
    Problem {
        cause: Cause::BadConfig,
        message: format!("{error:#}"),
        remedy: "correct the Bridge, or the Secret that it names".to_owned(),
    }
}
