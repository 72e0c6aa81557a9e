//! Checks the login regularly, and answers the probes of Kubernetes with the result.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_signer_types::protocol::Failure;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use tokio::net::TcpListener;
use tokio::sync::watch::{self, Receiver};

use crate::token::Token;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time without a completed check after which the vendor's library is taken to hang. Only a restart ends such a call.
const HANG: Duration = Duration::from_secs(30);

/// The time and the result of the last completed check.
type Checked = (Instant, Result<(), Failure>);

/// Keeps the signer logged in, and serves `/livez` and `/readyz` on `listener`, if there is one.
///
/// A token that is unreachable makes the signer unready. It stays alive, so that it can tell its callers the cause.
pub(crate) async fn watch(token: Arc<Token>, listener: Option<TcpListener>) -> Infallible {
    let starting = Err(Failure::Unavailable("the signer is logging in".to_owned()));
    let (sender, receiver) = watch::channel((Instant::now(), starting));
    if let Some(listener) = listener {
        let router = Router::new().route("/livez", get(live)).route("/readyz", get(ready));
        tokio::spawn(axum::serve(listener, router.with_state(receiver)).into_future());
    }
    loop {
        let result = token.check().await;
        let _ = sender.send((Instant::now(), result));
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

async fn live(State(checked): State<Receiver<Checked>>) -> (StatusCode, String) {
    if checked.borrow().0.elapsed() < HANG {
        (StatusCode::OK, "alive\n".to_owned())
    } else {
        (
            StatusCode::SERVICE_UNAVAILABLE,
            "the vendor's library hangs\n".to_owned(),
        )
    }
}

async fn ready(State(checked): State<Receiver<Checked>>) -> (StatusCode, String) {
    match &checked.borrow().1 {
        Ok(()) => (StatusCode::OK, "ready\n".to_owned()),
        Err(failure) => (StatusCode::SERVICE_UNAVAILABLE, format!("{failure}\n")),
    }
}
