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
    /// The watch that was running before the current list started. It continues until that list ends, so that changes
    /// still arrive while lists are slow or fail.
    previous: Events<K>,
    /// Whether `stream` has finished its list and now delivers changes.
    is_watching: bool,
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
            previous: empty().boxed(),
            is_watching: false,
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
                        Ok(watcher::Event::Init) => {
                            self.is_watching = false;
                            // After some errors, kube begins a list itself. The timer must not abort that one.
                            self.list_after(self.period);
                        }
                        Ok(watcher::Event::InitDone) => {
                            self.is_watching = true;
                            self.previous = empty().boxed();
                        }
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
                Some(event) = self.previous.next() => match event {
                    Ok(watcher::Event::Apply(_) | watcher::Event::Delete(_)) => return event,
                    // The watcher reconnects by itself after an interruption.
                    Err(error) if !is_stalled(&error) => {}
                    _ => self.previous = empty().boxed(),
                },
                () = &mut self.next_list => self.list_now(),
            }
        }
    }

    /// Returns whether a full list is in progress. Changes then come from the previous watch, which may be ahead of the
    /// list or behind it.
    pub(super) const fn is_listing(&self) -> bool {
        !self.is_watching
    }

    /// Starts a full list, followed by a new watch.
    pub(super) fn list_now(&mut self) {
        let replaced = std::mem::replace(&mut self.stream, begin(&self.api, &self.config));
        if std::mem::take(&mut self.is_watching) {
            self.previous = replaced;
        }
        self.list_after(self.period);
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

    #[tokio::test(start_paused = true)]
    async fn change_arrives_while_lists_fail() {
        let server = tower::service_fn(|_: hyper::Request<_>| async {
            Err::<hyper::Response<String>, tower::BoxError>("lists fail".into())
        });
        let api = Api::<ConfigMap>::all(Client::new(server, ""));
        let mut list_watch = ListWatch::new(api, watcher::Config::default());
        let (watch, events) = futures::channel::mpsc::unbounded();
        list_watch.stream = events.boxed();
        let interruption = || Err(watcher::Error::NoResourceVersion);
        watch.unbounded_send(Ok(watcher::Event::InitDone)).unwrap();
        watch.unbounded_send(interruption()).unwrap();
        let mut lists = 0;
        while lists < 3 {
            lists += u32::from(matches!(list_watch.next().await, Ok(watcher::Event::Init)));
        }

        watch.unbounded_send(interruption()).expect("the old watch is kept");
        watch
            .unbounded_send(Ok(watcher::Event::Apply(ConfigMap::default())))
            .unwrap();
        let change = async { while !matches!(list_watch.next().await, Ok(watcher::Event::Apply(_))) {} };
        tokio::time::timeout(PATIENCE, change).await.unwrap();
    }
}
