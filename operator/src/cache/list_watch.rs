//! Restarts kube's `watcher` with a full list every ten minutes, and soon after each interruption.
//!
//! The lists detect that etcd was restored from a backup. A restore rolls resource versions back, and a watch that
//! resumes from a later version receives nothing until that version is reached again. A restore also interrupts every
//! connection, so a list follows it.

use std::fmt::{self, Debug, Display};
use std::pin::Pin;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{BoxStream, empty};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Resource};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, Sleep};

use super::stall::is_stalled;

/// The longest time between two full lists.
const RELIST_PERIOD: Duration = Duration::from_secs(600);
/// The delay between an interruption of a watch and the next full list. It gives a restarting API server time to come
/// back.
const RELIST_DELAY: Duration = Duration::from_secs(5);

/// Evidence that etcd was restored from a backup while the operator was running: an object's resource version has gone
/// backwards.
#[derive(Debug)]
pub struct StoreRestored {
    /// The kind, namespace and name of the object whose resource version went backwards.
    pub object: String,
    /// The object's resource version in the cache, from before the restore.
    pub before: String,
    /// The older resource version that the API server now reports.
    pub now: String,
}

impl Display for StoreRestored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { object, before, now } = self;
        write!(
            f,
            "the API server's storage was restored from a backup: {object} had version {before} and has {now} again"
        )
    }
}

type Events<K> = BoxStream<'static, watcher::Result<watcher::Event<K>>>;

/// The stream of watch events for one kind, with the timer for its next full list.
pub(super) struct ListWatch<K> {
    api: Api<K>,
    config: watcher::Config,
    stream: Events<K>,
    period: Duration,
    next_list: Pin<Box<Sleep>>,
}

impl<K> ListWatch<K>
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
{
    pub(super) fn new(api: Api<K>, config: watcher::Config) -> Self {
        Self::with_period(api, config, RELIST_PERIOD)
    }

    fn with_period(api: Api<K>, config: watcher::Config, period: Duration) -> Self {
        Self {
            stream: begin(&api, &config),
            api,
            config,
            period,
            next_list: Box::pin(tokio::time::sleep(period)),
        }
    }

    /// Returns the next watch event, and starts a full list when one is due. `Event::Init` is returned before each list
    /// is requested.
    pub(super) async fn next(&mut self) -> watcher::Result<watcher::Event<K>> {
        loop {
            tokio::select! {
                Some(event) = self.stream.next() => {
                    match &event {
                        // After some errors, kube begins a list itself. The timer must not abort that one.
                        Ok(watcher::Event::Init) => self.list_after(self.period),
                        Ok(_) => {}
                        Err(error) => {
                            if is_stalled(error) {
                                self.stream = empty().boxed();
                            }
                            self.list_after(RELIST_DELAY);
                        }
                    }
                    return event;
                }
                () = &mut self.next_list => {
                    self.stream = begin(&self.api, &self.config);
                    self.list_after(self.period);
                }
            }
        }
    }

    fn list_after(&mut self, delay: Duration) {
        self.next_list.as_mut().reset(Instant::now() + delay);
    }
}

fn begin<K>(api: &Api<K>, config: &watcher::Config) -> Events<K>
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
{
    watcher(api.clone(), config.clone()).default_backoff().boxed()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::{Client, Config};

    use super::*;
    use crate::testing::PATIENCE;

    #[tokio::test(start_paused = true)]
    async fn list_begins_anew_when_its_watch_stays_silent() {
        crate::tls_provider::install();
        let client = Client::try_from(Config::new("http://127.0.0.1:1".parse().unwrap())).unwrap();
        let mut list_watch = ListWatch::with_period(
            Api::<ConfigMap>::all(client),
            watcher::Config::default(),
            Duration::from_millis(50),
        );
        for _ in 0..2 {
            list_watch.stream = futures::stream::pending().boxed();
            let event = tokio::time::timeout(PATIENCE, list_watch.next()).await;
            assert!(matches!(event, Ok(Ok(watcher::Event::Init))));
        }
    }
}
