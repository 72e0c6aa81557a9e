//! Checks the login regularly, and answers the probes of Kubernetes with the result.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use althing_signer_types::protocol::Failure;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use tokio::net::TcpListener;
use tokio::sync::watch::{self, Receiver};

use crate::token::Token;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The result of the last completed check.
type Checked = Result<(), Failure>;

/// Keeps the signer logged in, and serves `/livez` and `/readyz` on `listener`, if there is one.
///
/// A token that is unreachable makes the signer unready. It stays alive, so that it can tell its callers the cause.
pub(crate) async fn watch(token: Arc<Token>, listener: Option<TcpListener>) -> Infallible {
    let starting = Err(Failure::Unavailable("the signer is logging in".to_owned()));
    let (sender, receiver) = watch::channel(starting);
    if let Some(listener) = listener {
        let router = Router::new()
            .route("/livez", get(async || "alive\n"))
            .route("/readyz", get(ready));
        tokio::spawn(axum::serve(listener, router.with_state(receiver)).into_future());
    }
    loop {
        let _ = sender.send(token.check().await);
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

async fn ready(State(checked): State<Receiver<Checked>>) -> (StatusCode, String) {
    match &*checked.borrow() {
        Ok(()) => (StatusCode::OK, "ready\n".to_owned()),
        Err(failure) => (StatusCode::SERVICE_UNAVAILABLE, format!("{failure}\n")),
    }
}
