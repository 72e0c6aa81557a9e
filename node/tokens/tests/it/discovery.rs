//! The fetching of a provider's keys.

use std::sync::Arc;
use std::time::Duration;

use althing_tokens::{Authenticator, Reason};
use axum::Router;
use axum::http::{StatusCode, Uri};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::runtime::Handle;

use crate::support::{authenticator, jwk, policy, refusal, token};

/// A provider on loopback.
#[derive(Clone)]
struct Provider {
    url: String,
    /// Its key set, or `None` while it is down.
    keys: Arc<Mutex<Option<Value>>>,
    /// The paths of all requests so far.
    requests: Arc<Mutex<Vec<String>>>,
}

impl Provider {
    async fn start(keys: Option<Value>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let provider = Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            keys: Arc::new(Mutex::new(keys)),
            requests: Arc::default(),
        };
        let served = provider.clone();
        let router = Router::new().fallback(move |uri: Uri| std::future::ready(served.answer(uri.path())));
        tokio::spawn(axum::serve(listener, router).into_future());
        provider
    }

    fn answer(&self, path: &str) -> (StatusCode, String) {
        self.requests.lock().push(path.to_owned());
        let metadata = json!({"issuer": self.url, "jwks_uri": format!("{}/keys", self.url)});
        match self.keys.lock().clone() {
            None => (StatusCode::SERVICE_UNAVAILABLE, String::new()),
            Some(keys) if path == "/keys" => (StatusCode::OK, json!({"keys": keys}).to_string()),
            Some(_) => (StatusCode::OK, metadata.to_string()),
        }
    }

    fn node(&self) -> Authenticator {
        authenticator(policy(&json!({"url": self.url, "keys": null})))
    }

    fn token(&self, signer: u8) -> String {
        token(
            signer,
            &json!({"jku": format!("{}/forged", self.url)}),
            &json!({"iss": self.url}),
        )
    }
}

async fn until(mut holds: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(120), wait).await.unwrap();
}

#[tokio::test]
async fn flood_of_unknown_keys_causes_one_fetch_which_finds_a_new_key() {
    let provider = Provider::start(Some(json!([jwk(1)]))).await;
    let node = provider.node();
    assert_eq!(refusal(&node, &provider.token(1)).await, None);
    *provider.keys.lock() = Some(json!([jwk(2)]));
    until(async || refusal(&node, &provider.token(2)).await.is_none()).await;
    assert_eq!(refusal(&node, &provider.token(1)).await, Some(Reason::UnknownKey));
    assert_eq!(
        *provider.requests.lock(),
        ["/.well-known/openid-configuration", "/keys"].repeat(2)
    );
}

#[tokio::test]
async fn known_keys_outlast_an_outage_and_a_new_policy() {
    let provider = Provider::start(Some(json!([jwk(1)]))).await;
    let node = provider.node();
    assert_eq!(refusal(&node, &provider.token(1)).await, None);
    *provider.keys.lock() = None;
    until(async || refusal(&node, &provider.token(2)).await.is_some() && provider.requests.lock().len() > 2).await;
    let mut changed = policy(&json!({"url": provider.url, "keys": null}));
    changed.revoked.insert("subject/bob".parse().unwrap());
    node.set_policy(Some(changed), &Handle::current());
    assert_eq!(refusal(&node, &provider.token(1)).await, None);
}

#[tokio::test]
async fn provider_that_is_down_at_the_start_is_asked_again() {
    let provider = Provider::start(None).await;
    let node = provider.node();
    assert_eq!(refusal(&node, &provider.token(1)).await, Some(Reason::KeysUnavailable));
    *provider.keys.lock() = Some(json!([jwk(1)]));
    until(async || refusal(&node, &provider.token(1)).await.is_none()).await;
}
