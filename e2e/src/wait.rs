//! Waiting for an event, and bounds on how long it takes.
//!
//! A case states a *bound*: the time that the event may take on an otherwise idle machine. Tests share their machine, so they wait
//! for [`PATIENCE`] instead. Only `make bench PART=pauses` enforces bounds.

use std::future::Future;
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::time::Instant;

/// The least time that a test waits for an event. It is well below the operator's idle period of ten minutes, so that a repair
/// still proves that a watch caused it.
pub const PATIENCE: Duration = Duration::from_secs(180);
/// Bounds are enforced if this variable is set.
const BOUNDS_VARIABLE: &str = "ALTHING_E2E_BOUNDS";
/// How long to wait before looking again.
const GLANCE: Duration = Duration::from_millis(25);

/// How long to wait for an event with this bound.
pub fn patience(bound: Duration) -> Duration {
    if std::env::var_os(BOUNDS_VARIABLE).is_some() {
        bound
    } else {
        bound.max(PATIENCE)
    }
}

/// Prints a measured time beside its bound.
///
/// # Errors
/// If it exceeds [`patience`] for that bound.
pub fn report_time(what: &str, took: Duration, bound: Duration) -> anyhow::Result<()> {
    eprintln!("    {what}: {took:.1?} (bound {bound:?})");
    let allowed = patience(bound);
    ensure!(took <= allowed, "{what}: {took:?}, and {allowed:?} are allowed");
    Ok(())
}

/// Looks for some value during exactly this long: for one attempt of several, or for an event that must not come.
pub async fn poll<T, F>(duration: Duration, mut look: impl FnMut() -> F) -> Option<T>
where
    F: Future<Output = Option<T>>,
{
    let started = Instant::now();
    loop {
        let found = look().await;
        if found.is_some() || started.elapsed() >= duration {
            return found;
        }
        tokio::time::sleep(GLANCE).await;
    }
}

/// Looks until the answer is some value; after the [`patience`] for `bound` it is an error that names `what` was waited for.
pub async fn until_some<T, F>(what: &str, bound: Duration, look: impl FnMut() -> F) -> anyhow::Result<T>
where
    F: Future<Output = Option<T>>,
{
    let patience = patience(bound);
    let found = poll(patience, look).await;
    found.with_context(|| format!("{what}: not within {patience:?}"))
}

/// Looks until it is so.
pub async fn until<F>(what: &str, bound: Duration, mut look: impl FnMut() -> F) -> anyhow::Result<()>
where
    F: Future<Output = bool>,
{
    until_some(what, bound, || {
        let looked = look();
        async move { looked.await.then_some(()) }
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_event_that_does_not_come_is_named() {
        let error = until("the moon", Duration::from_millis(1), || async { false })
            .await
            .unwrap_err();
        assert!(error.to_string().contains("the moon"), "{error}");
        until("now", Duration::ZERO, || async { true }).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn wait_outlasts_its_bound_and_poll_does_not() {
        let bound = Duration::from_secs(1);
        let due = Instant::now() + Duration::from_secs(30);
        let look = || async { (Instant::now() > due).then_some(()) };
        assert_eq!(poll(bound, look).await, None);
        until_some("a late event", bound, look).await.unwrap();
        report_time("a pause", Duration::from_secs(30), bound).unwrap();
        report_time("a standstill", PATIENCE * 2, bound).unwrap_err();
    }
}
