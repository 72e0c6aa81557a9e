//! A watch that restarts with a full list every ten minutes, and soon after each interruption.
//!
//! The lists detect that etcd was restored from a backup. A restore rolls resource versions back, and a watch that
//! resumes from a later version receives nothing until that version is reached again. A restore also interrupts every
//! connection, so a list follows it.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Display};
use std::pin::Pin;
use std::time::Duration;

use futures::stream::{BoxStream, empty};
use futures::{StreamExt, TryFutureExt};
use kube::api::{WatchEvent, WatchParams};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, Sleep};

use super::stall::{is_stalled, stall_error};

/// The longest time between two full lists.
const RELIST_PERIOD: Duration = Duration::from_secs(600);
/// How long a watch that was resumed at a given resource version runs before a full list replaces it. Such a watch
/// cannot reconnect: it bypasses kube's watcher, which cannot start at a given version.
const RESUMED_PERIOD: Duration = Duration::from_secs(60);
/// The delay between an interruption of a watch and the next full list. It gives a restarting API server time to come
/// back.
const RELIST_DELAY: Duration = Duration::from_secs(5);
/// The delay before the next full list after the cluster-wide watch has stalled, which means that it cannot get past an
/// event. It is short because a tenant can cause stalls repeatedly, and the operator then sees the changes in all
/// namespaces only through these lists.
const STALL_DELAY: Duration = Duration::from_millis(200);
/// The page size of the full list that is made when the cluster-wide watch cannot get past an event. With the usual
/// size, a tenant's 2,048 small objects would take 100 requests.
const STALL_PAGE: u32 = 500;

/// The minimum interval between full lists that are triggered on demand. One tenant can trigger them, and each list is
/// a cost to all tenants.
pub(super) const RELIST_INTERVAL_MIN: Duration = Duration::from_secs(15);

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
    /// The watch that was running before the current list started. It continues until that list ends, so that a slow
    /// list delays no change.
    previous: Events<K>,
    /// The namespaces that the field selector in `config` excludes. The `previous` watch may predate an exclusion and
    /// still deliver their objects.
    excluded: BTreeSet<String>,
    /// Whether `stream` has finished its list and now delivers changes.
    is_watching: bool,
    /// Whether the cluster-wide watch has stalled since the last full list. The next list then starts sooner and uses
    /// larger pages.
    is_urgent: bool,
    period: Duration,
    next_list: Pin<Box<Sleep>>,
    /// When to check next whether an extra full list is needed. `None` while a list is in progress.
    next_check: Option<Instant>,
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
            excluded: BTreeSet::new(),
            is_watching: false,
            is_urgent: false,
            period,
            next_list: Box::pin(tokio::time::sleep(period)),
            next_check: None,
        }
    }

    /// Excludes a namespace from this watch. If the last event was a change, pass its resource `version`: the watch
    /// then resumes there at once without the namespace. With `None`, a new list starts.
    pub(super) fn exclude(&mut self, namespace: &str, version: Option<String>) {
        let term = format!("metadata.namespace!={namespace}");
        let terms: Vec<_> = self.config.field_selector.take().into_iter().chain([term]).collect();
        self.config.field_selector = Some(terms.join(","));
        self.excluded.insert(namespace.to_owned());
        match version.map(|version| self.resume(version)) {
            // The API server may be busy with that namespace now. The list can wait: only Events that expired in the same revision are missed.
            Some(resumed) if self.is_watching => {
                self.stream = resumed;
                let deadline = self.next_list.deadline().min(Instant::now() + RESUMED_PERIOD);
                self.next_list.as_mut().reset(deadline);
            }
            Some(resumed) => {
                self.restart();
                self.previous = resumed;
            }
            None => self.restart(),
        }
    }

    /// Starts a watch at the resource version `version` with the current selectors, without listing first. This watch
    /// cannot reconnect, so it ends with a `Stalled` error, which triggers a full list.
    fn resume(&self, version: String) -> Events<K> {
        let api = self.api.clone();
        let params = WatchParams {
            label_selector: self.config.label_selector.clone(),
            field_selector: self.config.field_selector.clone(),
            bookmarks: false,
            ..WatchParams::default()
        };
        let events = async move { api.watch(&params, &version).await }.try_flatten_stream();
        events
            .scan((), |(), event| {
                std::future::ready(match event {
                    Ok(WatchEvent::Added(object) | WatchEvent::Modified(object)) => {
                        Some(Ok(watcher::Event::Apply(object)))
                    }
                    Ok(WatchEvent::Deleted(object)) => Some(Ok(watcher::Event::Delete(object))),
                    other => {
                        tracing::warn!(
                            "a resumed watch was interrupted, so all objects are listed again: {:.500}",
                            format!("{other:?}")
                        );
                        None
                    }
                })
            })
            .chain(futures::stream::iter([Err(stall_error())]))
            .fuse()
            .boxed()
    }

    /// Returns whether a full list is pending or in progress. Changes then come from the previous watch, which may be
    /// ahead of the list or behind it.
    pub(super) const fn is_listing(&self) -> bool {
        !self.is_watching
    }

    /// Closes the watch connections, which frees their buffers, and schedules a full list after a pause.
    pub(super) fn suspend(&mut self) {
        self.stream = empty().boxed();
        self.previous = empty().boxed();
        self.is_watching = false;
        self.next_check = None;
        self.next_list.as_mut().reset(Instant::now() + RELIST_INTERVAL_MIN);
    }

    fn recover_from_stall(&mut self) {
        self.suspend();
        self.is_urgent = self.api.namespace().is_none();
        let delay = if self.is_urgent { STALL_DELAY } else { RELIST_DELAY };
        self.next_list.as_mut().reset(Instant::now() + delay);
    }

    fn restart(&mut self) {
        let config = watcher::Config {
            page_size: self.is_urgent.then_some(STALL_PAGE).or(self.config.page_size),
            ..self.config.clone()
        };
        let replaced = std::mem::replace(&mut self.stream, begin(&self.api, &config));
        if std::mem::take(&mut self.is_watching) {
            self.previous = replaced;
        }
        self.next_list.as_mut().reset(Instant::now() + self.period);
    }

    /// Returns the next event like [`Self::next`]. While waiting, it calls `is_needed` periodically and starts a full
    /// list if that returns `true`.
    pub(super) async fn next_or_list(&mut self, is_needed: impl Fn() -> bool) -> watcher::Result<watcher::Event<K>> {
        loop {
            let check = self.next_check;
            tokio::select! {
                event = self.next() => {
                    match &event {
                        Ok(watcher::Event::Init) => self.next_check = None,
                        Ok(watcher::Event::InitDone) => self.next_check = Some(Instant::now() + RELIST_INTERVAL_MIN),
                        _ => {}
                    }
                    return event;
                }
                () = tokio::time::sleep_until(check.unwrap_or_else(Instant::now)), if check.is_some() => {
                    self.next_check = Some(Instant::now() + RELIST_INTERVAL_MIN);
                    if is_needed() {
                        self.next_list.as_mut().reset(Instant::now());
                    }
                }
            }
        }
    }

    /// Returns the next watch event, and starts a full list when one is due. `Event::Init` is returned before each list
    /// is requested.
    pub(super) async fn next(&mut self) -> watcher::Result<watcher::Event<K>> {
        loop {
            tokio::select! {
                Some(event) = self.stream.next() => {
                    match &event {
                        Ok(watcher::Event::InitDone) => (self.is_watching, self.is_urgent, self.previous) = (true, false, empty().boxed()),
                        Ok(watcher::Event::Init) => {
                            self.is_watching = false;
                            // After some errors, kube begins a list itself. The timer must not abort that one.
                            self.next_list.as_mut().reset(Instant::now() + self.period);
                        }
                        Ok(_) => {}
                        Err(error) if is_stalled(error) => self.recover_from_stall(),
                        Err(_) => self.next_list.as_mut().reset(Instant::now() + RELIST_DELAY),
                    }
                    return event;
                }
                Some(event) = self.previous.next() => match event {
                    Ok(watcher::Event::Apply(object) | watcher::Event::Delete(object))
                        if object.namespace().is_some_and(|it| self.excluded.contains(&it)) =>
                    {
                        self.previous = self.resume(object.resource_version().unwrap_or_default());
                    }
                    Ok(watcher::Event::Apply(_) | watcher::Event::Delete(_)) => return event,
                    Err(error) if is_stalled(&error) => self.recover_from_stall(),
                    _ => self.previous = empty().boxed(),
                },
                () = &mut self.next_list => {
                    self.restart();
                }
            }
        }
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

    #[tokio::test]
    async fn change_arrives_when_another_namespace_is_being_excluded() {
        let server = tower::service_fn(|request: hyper::Request<_>| async move {
            let uri = request.uri().to_string();
            if !["watch=true", "resourceVersion=7", "namespace%21%3Dtenant"]
                .iter()
                .all(|it| uri.contains(it))
            {
                std::future::pending::<()>().await;
            }
            let event = r#"{"type": "ADDED", "object": {"metadata": {"namespace": "trade"}}}"#;
            Ok::<_, tower::BoxError>(hyper::Response::new(event.to_owned()))
        });
        let mut list_watch = ListWatch::new(
            Api::<ConfigMap>::all(Client::new(server, "")),
            watcher::Config::default(),
        );
        let junk = serde_json::from_str(r#"{"metadata": {"namespace": "tenant", "resourceVersion": "7"}}"#).unwrap();
        let events = [watcher::Event::InitDone, watcher::Event::Apply(junk)];
        list_watch.stream = futures::stream::iter(events.map(Ok)).boxed();
        list_watch.next().await.unwrap();
        list_watch.exclude("tenant", None);
        assert!(matches!(list_watch.next().await, Ok(watcher::Event::Init)));
        let event = tokio::time::timeout(PATIENCE, list_watch.next()).await.unwrap();
        assert!(
            matches!(&event, Ok(watcher::Event::Apply(it)) if it.namespace().unwrap() == "trade"),
            "{event:?}"
        );

        list_watch.is_watching = true;
        list_watch.previous = empty().boxed();
        list_watch.exclude("another", Some("7".into()));
        assert!(
            matches!(list_watch.next().await, Ok(watcher::Event::Apply(_))),
            "a known version needs no list"
        );
        assert!(list_watch.next().await.is_err_and(|error| is_stalled(&error)));
    }

    #[tokio::test]
    async fn change_arrives_when_a_list_is_under_way() {
        crate::tls_provider::install();
        let client = Client::try_from(Config::new("http://127.0.0.1:1".parse().unwrap())).unwrap();
        let mut list_watch = ListWatch::new(Api::<ConfigMap>::all(client), watcher::Config::default());
        let events = [watcher::Event::InitDone, watcher::Event::Apply(ConfigMap::default())];
        list_watch.stream = futures::stream::iter(events.map(Ok)).boxed();
        list_watch.next().await.unwrap();
        list_watch.restart();
        list_watch.stream = futures::stream::pending().boxed();
        let event = futures::FutureExt::now_or_never(list_watch.next());
        assert!(matches!(event, Some(Ok(watcher::Event::Apply(_)))));
    }
}
