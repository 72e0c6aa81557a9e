//! Detects a stalled watch, which keeps reconnecting without getting past an event.
//!
//! The API server ends a watch without an error at an object that it cannot encode, such as one with deeply nested
//! `managedFields`. kube's watcher then resumes from the same version, in a loop. Only a list gets past that event.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use kube::Client;
use kube::runtime::watcher;
use tower::BoxError;

/// A watch that ends without progress within this time counts as stalled. One that lasted longer may have been closed
/// by a proxy.
const EARLY_END: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
#[error("the API server ends the watch without progress; its log may name an object that it cannot encode")]
struct Stalled;

/// Returns a client, for use by one watcher, that fails with `Stalled` when a watch request repeats one that has only
/// just been accepted.
pub(super) fn detect_stalls(client: Client, config: &watcher::Config) -> Client {
    let timeout = Duration::from_secs(config.timeout.unwrap_or(u32::MAX).into());
    let window = EARLY_END.min(timeout / 2);
    let last_watch: Arc<Mutex<Option<(hyper::Uri, Instant)>>> = Arc::default();
    let service = tower::service_fn(move |request: hyper::Request<_>| {
        let client = client.clone();
        let last_watch = Arc::clone(&last_watch);
        async move {
            let last = || last_watch.lock().unwrap_or_else(PoisonError::into_inner);
            let uri = request.uri().clone();
            let started = Instant::now();
            if last()
                .take()
                .is_some_and(|(last, at)| last == uri && at.elapsed() < window)
            {
                return Err(BoxError::from(Stalled));
            }
            let response = client.send(request).await?;
            if response.status().is_success() && is_watch(&uri) {
                *last() = Some((uri, started));
            }
            Ok(response)
        }
    });
    Client::new(service, "")
}

pub(super) fn is_watch(uri: &hyper::Uri) -> bool {
    uri.query().is_some_and(|query| query.contains("watch=true"))
}

pub(super) fn is_stalled(error: &watcher::Error) -> bool {
    matches!(error, watcher::Error::WatchStartFailed(kube::Error::Service(error)) if error.is::<Stalled>())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;

    use super::super::list_watch::ListWatch;
    use super::*;
    use crate::testing::PATIENCE;

    #[tokio::test(start_paused = true)]
    async fn list_begins_anew_when_its_watch_ends_without_progress() {
        let server = tower::service_fn(|request: hyper::Request<_>| {
            let text = if is_watch(request.uri()) {
                ""
            } else {
                r#"{"metadata": {"resourceVersion": "1"}, "items": []}"#
            };
            std::future::ready(Ok::<_, BoxError>(hyper::Response::new(text.to_owned())))
        });
        let config = watcher::Config::default();
        let api = kube::Api::<ConfigMap>::all(detect_stalls(Client::new(server, ""), &config));
        let mut list_watch = ListWatch::new(api, config);
        for expected in ["Ok(Init)", "Ok(InitDone)", "Stalled", "Ok(Init)"] {
            let event = tokio::time::timeout(PATIENCE, list_watch.next()).await;
            assert!(format!("{event:?}").contains(expected), "{event:?}");
        }
    }
}
