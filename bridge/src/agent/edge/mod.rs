//! The agent's sockets, files and clock.

mod endpoints;
mod files;
mod reader;
mod round;
mod serve;

use std::path::PathBuf;
use std::time::Duration;

use althing_bridge_types::{Cause, Problem, Timing};
use tokio::net::TcpListener;
use tokio::sync::watch;

use self::files::Files;
use self::round::Agent;
use self::serve::{Published, publish};

/// Runs an agent with the configuration in `file`, and serves its status. It ends only if the listener fails.
pub async fn run(file: PathBuf, listener: TcpListener) -> std::io::Result<()> {
    let (publisher, published) = watch::channel(Published::default());
    tokio::select! {
        ended = serve::serve(listener, published) => ended,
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
                    Box::pin(agent.round(&publisher)).await;
                    poll_ms = agent.files.config.timing.poll_ms;
                }
            }
        }
        tokio::time::sleep(Duration::from_millis(poll_ms)).await;
    }
}

fn unusable(error: &anyhow::Error) -> Problem {
    Problem {
        cause: Cause::BadConfig,
        message: format!("{error:#}"),
        remedy: "correct the Bridge, or the Secret that it names".to_owned(),
    }
}
