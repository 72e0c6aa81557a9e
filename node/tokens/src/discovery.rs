//! Fetches the keys of an OpenID Connect provider in the background (OpenID Connect Discovery 1.0).
//!
//! The keys are fetched at the start, every five minutes, and when a token names an unknown key. A failure keeps the
//! previous keys, so a provider that is down locks out nobody. Fetches are at least ten seconds apart, however many
//! unknown keys the clients name.

use std::sync::Arc;
use std::time::Duration;

use althing_types::text::shortened;
use althing_types::tokens::Issuer;
use anyhow::Context;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use crate::keys::KeySet;
use crate::provider::Provider;

/// The least time between the end of one fetch and the start of the next.
const PAUSE: Duration = Duration::from_secs(10);
/// The interval of regular fetches. A key that the provider has withdrawn stays valid for at most so long.
const REFRESH: Duration = Duration::from_secs(300);

/// The keys of one provider. Dropping this value ends the task that fetches them.
#[derive(Debug)]
pub(crate) struct DiscoveredKeys {
    state: watch::Receiver<State>,
    wanted: Arc<Notify>,
    _task: AbortOnDropHandle<()>,
}

#[derive(Debug, Default)]
struct State {
    /// The result of the last fetch that succeeded.
    keys: Option<Arc<KeySet>>,
    /// Whether a fetch has ended less than [`PAUSE`] ago.
    is_pausing: bool,
}

impl DiscoveredKeys {
    /// Starts to fetch the keys of `issuer` on `runtime`. `changed` is called after each fetch that succeeds.
    pub(crate) fn start(issuer: Issuer, runtime: &Handle, changed: impl Fn() + Send + 'static) -> Self {
        let (sender, state) = watch::channel(State::default());
        let wanted = Arc::new(Notify::new());
        let task = runtime.spawn(run(issuer, sender, Arc::clone(&wanted), changed));
        Self {
            state,
            wanted,
            _task: AbortOnDropHandle::new(task),
        }
    }

    /// Returns the current keys, or `None` if no fetch has succeeded yet.
    pub(crate) fn current(&self) -> Option<Arc<KeySet>> {
        self.state.borrow().keys.clone()
    }

    /// Asks for a fetch, and waits for its end. Returns at once if the last one has only just ended.
    ///
    /// The fetch belongs to the background task, so a client cannot cancel it by closing its connection.
    pub(crate) async fn refresh(&self) {
        let mut state = self.state.clone();
        if !state.borrow().is_pausing {
            self.wanted.notify_one();
            // This fails only if the task has ended with its runtime.
            let _ = state.wait_for(|state| state.is_pausing).await;
        }
    }
}

async fn run(issuer: Issuer, state: watch::Sender<State>, wanted: Arc<Notify>, changed: impl Fn()) {
    let mut last_error = None;
    loop {
        match fetch(&issuer).await {
            Ok(keys) => {
                if last_error.take().is_some() {
                    info!(issuer = issuer.url, "the keys of a token issuer are available again");
                }
                state.send_modify(|state| state.keys = Some(Arc::new(keys)));
                changed();
            }
            Err(error) => {
                let error = format!("{error:#}");
                if last_error.as_ref() != Some(&error) {
                    warn!(
                        issuer = issuer.url,
                        "the keys of a token issuer cannot be fetched, so only the keys fetched earlier are accepted: {error}"
                    );
                }
                last_error = Some(error);
            }
        }
        state.send_modify(|state| state.is_pausing = true);
        tokio::time::sleep(PAUSE).await;
        state.send_modify(|state| state.is_pausing = false);
        if last_error.is_none() {
            let _ = tokio::time::timeout(REFRESH, wanted.notified()).await;
        }
    }
}

async fn fetch(issuer: &Issuer) -> anyhow::Result<KeySet> {
    let provider = Provider::discover(issuer).await?;
    let url = provider.endpoint("jwks_uri")?;
    KeySet::parse(&provider.get(url).await?).with_context(|| format!("read {:?}", shortened(url, 200)))
}
