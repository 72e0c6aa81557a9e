//! Throttles list requests for Events, and for namespaces that were moved to a watch of their own (ADR 0053).
//!
//! The API server has no watch cache for Events. A list with a field selector therefore reads every Event of its scope
//! from etcd, however few it returns, and a tenant decides how many there are.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kube::Client;
use tokio::time::{Instant, sleep_until};

use super::paging::read_page;
use super::stall::is_watch;

/// How long a list request for Events may take without delaying the next one.
const FREE: Duration = Duration::from_millis(100);
/// The pause after a slow list request, as a multiple of the time by which the request exceeded `FREE`.
const PAUSE_FACTOR: u32 = 3;
/// The longest pause after a slow list request. It is capped because the request may only have waited for an API server
/// that was down.
const PAUSE_MAX: Duration = Duration::from_secs(15);

/// The earliest time at which the next list request for a namespace, or for the cluster, may start. The lock is held
/// during a request.
type NextList = Arc<tokio::sync::Mutex<Instant>>;

/// Allows one list request at a time in each scope (a namespace or the whole cluster), and pauses after a slow request
/// for Events.
#[derive(Default)]
pub(super) struct ListThrottle(Mutex<HashMap<(Option<String>, bool), NextList>>);

impl ListThrottle {
    /// Returns a client whose list requests are throttled within `scope`, which is a namespace or `None` for the whole
    /// cluster. Watch requests are not throttled, and lists of other kinds do not wait for lists of Events.
    pub(super) fn wrap(&self, client: Client, scope: Option<String>, is_events: bool) -> Client {
        let mut scopes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let next_list = Arc::clone(
            scopes
                .entry((scope, is_events))
                .or_insert_with(|| Arc::new(Instant::now().into())),
        );
        let service = tower::service_fn(move |request: hyper::Request<_>| {
            let client = client.clone();
            let next_list = Arc::clone(&next_list);
            async move {
                if is_watch(request.uri()) {
                    return client.send(request).await;
                }
                let next_list = next_list.lock().await;
                // Only Events pause. Planning needs the other kinds, and another tenant may have caused their latency.
                if is_events {
                    sleep_until(*next_list).await;
                }
                let _request = InFlight {
                    started: Instant::now(),
                    next_list,
                };
                read_page(&client, request).await
            }
        });
        Client::new(service, "")
    }
}

/// A guard for a list request in progress, which sets the pause before the next request when it is dropped. This also
/// covers cancelled requests, which have cost the API server time too.
struct InFlight<'a> {
    started: Instant,
    next_list: tokio::sync::MutexGuard<'a, Instant>,
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        *self.next_list = Instant::now() + PAUSE_MAX.min(self.started.elapsed().saturating_sub(FREE) * PAUSE_FACTOR);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::PATIENCE;

    async fn send(client: &Client, uri: &str) {
        let request = hyper::Request::get(uri).body(Vec::new()).unwrap();
        tokio::time::timeout(PATIENCE, client.request_text(request))
            .await
            .unwrap()
            .unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn list_waits_only_when_one_of_its_own_scope_is_slow() {
        let server = tower::service_fn(|_| async {
            tokio::time::sleep(2 * FREE).await;
            Ok::<_, tower::BoxError>(hyper::Response::new(String::new()))
        });
        let client = Client::new(server, "");
        let throttle = ListThrottle::default();
        let started = Instant::now();
        let [first, second, other] =
            [None, None, Some("trade".into())].map(|scope| throttle.wrap(client.clone(), scope, true));
        tokio::join!(send(&first, "/"), send(&second, "/"));
        assert!(started.elapsed() >= FREE * (4 + PAUSE_FACTOR));

        let next_list = Arc::clone(&throttle.0.lock().unwrap()[&(None, true)]);
        let _in_flight = next_list.lock().await;
        tokio::join!(send(&first, "/?watch=true"), send(&other, "/"));
    }
}
