//! Elects the active operator replica with a Kubernetes Lease. A replica that loses the Lease exits, so that no write
//! in progress continues.

use std::time::Duration;

use anyhow::{Context, bail};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use kube::api::PostParams;
use kube::{Api, Client};
use kube_lease_manager::{LeaseManager, LeaseManagerBuilder, LeaseManagerError};
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tracing::{info, warn};

/// The name of the Lease that is used for leader election.
pub const LEASE: &str = "althing-operator";
/// The number of seconds after which the Lease expires unless it is renewed.
const DURATION_SECONDS: u64 = 15;
/// How many seconds before its expiry the leader renews the Lease.
const GRACE_SECONDS: u64 = 10;

/// The largest tolerated difference between the operator's clock and that of the API server or another replica. It is
/// below the five minutes by which certificates are backdated.
const CLOCK_SKEW_MAX: SignedDuration = SignedDuration::from_mins(4);

/// The interval at which the Lease is checked for deletion, lost permissions or a date in the future. This is
/// independent of its renewal.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The delay before retrying when the Lease cannot be read at startup.
const RETRY: Duration = Duration::from_secs(1);

/// This replica's right to act as the only active operator.
#[derive(Clone)]
pub enum Leadership {
    /// Leader election is disabled, and this replica is assumed to be the only one.
    NoElection,
    /// This replica has acquired the Lease. It may lose it later.
    Elected {
        client: Client,
        /// The namespace that contains the Lease.
        namespace: String,
        /// This replica's name as the holder of the Lease.
        identity: String,
        /// Whether this replica still holds the Lease.
        held: watch::Receiver<bool>,
        /// The handle that stops the task which renews the Lease.
        renewal: AbortHandle,
    },
}

impl std::fmt::Debug for Leadership {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NoElection => f.write_str("Alone"),
            Self::Elected { identity, .. } => write!(f, "Elected({identity})"),
        }
    }
}

impl Leadership {
    /// Waits until this replica holds the Lease, and keeps renewing it in the background. API server errors are
    /// retried, because exiting would lead to a growing crash-loop delay.
    ///
    /// # Errors
    ///
    /// Fails if the election task ends unexpectedly.
    pub async fn acquire(client: &Client, namespace: &str, identity: &str) -> anyhow::Result<Self> {
        let (held, renewal) = loop {
            let manager = match manager(client, namespace, identity).await {
                Ok(manager) => manager,
                Err(error) => {
                    warn!(
                        "Lease {LEASE} in namespace {namespace} cannot be read yet, asking again: {}",
                        describe_error(&error)
                    );
                    tokio::time::sleep(RETRY).await;
                    continue;
                }
            };
            let (mut held, task) = manager.watch().await;
            info!(%identity, "waiting for the Lease");
            let has_won = tokio::select! {
                won = held.wait_for(|held| *held) => won.map(|_| true).context("the election has ended")?,
                () = release_future_lease(Api::namespaced(client.clone(), namespace)) => false,
            };
            if has_won {
                break (held, task.abort_handle());
            }
            task.abort();
        };
        info!(%identity, "this replica leads");
        tokio::spawn(monitor_lease(
            client.clone(),
            namespace.to_owned(),
            identity.to_owned(),
            held.clone(),
            renewal.clone(),
        ));
        Ok(Self::Elected {
            client: client.clone(),
            namespace: namespace.to_owned(),
            identity: identity.to_owned(),
            held,
            renewal,
        })
    }

    /// Waits until this replica loses the Lease. Never returns if leader election is disabled.
    pub async fn lost(&self) {
        match self {
            Self::NoElection => std::future::pending().await,
            Self::Elected { held, .. } => {
                let mut held = held.clone();
                // An ended election counts as lost as well.
                let _ = held.wait_for(|held| !*held).await;
            }
        }
    }

    /// Releases the Lease, so that the next replica need not wait for it to expire. Call this after the last write.
    ///
    /// # Errors
    ///
    /// Fails if the Lease cannot be read or updated.
    pub async fn resign(&self) -> anyhow::Result<()> {
        let Self::Elected {
            client,
            namespace,
            identity,
            renewal,
            ..
        } = self
        else {
            return Ok(());
        };
        renewal.abort();
        let api: Api<Lease> = Api::namespaced(client.clone(), namespace);
        let mut lease = api.get(LEASE).await?;
        if let Some(spec) = lease
            .spec
            .as_mut()
            .filter(|spec| spec.holder_identity.as_ref() == Some(identity))
        {
            spec.holder_identity = None;
            spec.acquire_time = None;
            spec.renew_time = None;
            api.replace(LEASE, &PostParams::default(), &lease).await?;
        }
        Ok(())
    }

    /// Verifies with the API server that this replica is still the leader. Call this before an action that two replicas
    /// must not both take.
    ///
    /// # Errors
    ///
    /// Fails if the Lease is lost or cannot be read.
    pub async fn confirm(&self) -> anyhow::Result<()> {
        self.held_lease().await.map(drop)
    }

    /// Verifies that this replica is still the leader and that its clock agrees with the API server's. Call this before
    /// an action that depends on the date, such as issuing a certificate. Without leader election, it checks nothing.
    ///
    /// # Errors
    ///
    /// Fails if the Lease is lost or cannot be read, or if the clocks differ by more than four minutes.
    pub async fn confirm_clock(&self) -> anyhow::Result<()> {
        let lease = self.held_lease().await?;
        lease.map_or(Ok(()), |lease| check_clock(&lease, Timestamp::now()))
    }

    /// Fetches the Lease and returns its metadata, or `None` if leader election is disabled. Fails unless this replica
    /// holds the Lease.
    async fn held_lease(&self) -> anyhow::Result<Option<ObjectMeta>> {
        let Self::Elected {
            client,
            namespace,
            identity,
            held,
            ..
        } = self
        else {
            return Ok(None);
        };
        if !*held.borrow() {
            bail!("the Lease is lost");
        }
        let api: Api<Lease> = Api::namespaced(client.clone(), namespace);
        let read = tokio::time::timeout(Duration::from_secs(5), api.get(LEASE)).await;
        let lease = read
            .context("reading the Lease takes too long")?
            .context("read the Lease")?;
        let spec = lease.spec;
        let holder = spec.and_then(|spec| spec.holder_identity).unwrap_or_default();
        if holder == *identity {
            Ok(Some(lease.metadata))
        } else {
            bail!("the Lease is held by {holder:?}")
        }
    }
}

/// Watches for a Lease whose renewal time lies far in the future, and releases it once it has gone unrenewed for the
/// lease duration.
///
/// Returns only after such a Lease was released or corrected. The caller must then restart the election, which would
/// otherwise sleep until that future time.
async fn release_future_lease(api: Api<Lease>) {
    let duration = Duration::from_secs(DURATION_SECONDS);
    let mut seen = None;
    loop {
        tokio::time::sleep(if seen.is_some() { duration } else { CHECK_INTERVAL }).await;
        let Ok(found) = api.get_opt(LEASE).await else { continue };
        let is_ahead = |lease: &Lease| {
            let renewed = lease.spec.as_ref().and_then(|spec| spec.renew_time.as_ref());
            renewed.is_some_and(|at| at.0.duration_since(Timestamp::now()) > CLOCK_SKEW_MAX)
        };
        match found.filter(is_ahead) {
            None if seen.is_some() => return,
            None => {}
            Some(mut lease) if seen == lease.metadata.resource_version => {
                warn!("Lease {LEASE} is dated in the future and is not renewed; it is released");
                lease.spec = Some(LeaseSpec::default());
                // The write fails if its holder has renewed it meanwhile.
                if api.replace(LEASE, &PostParams::default(), &lease).await.is_ok() {
                    return;
                }
            }
            Some(lease) => seen = lease.metadata.resource_version,
        }
    }
}

/// Fails if `now` differs from the API server's clock by more than `CLOCK_SKEW_MAX`. The server's time comes from the
/// Lease's managed fields, which it stamps at each renewal, so it is a few seconds old.
fn check_clock(lease: &ObjectMeta, now: Timestamp) -> anyhow::Result<()> {
    let stamps = lease
        .managed_fields
        .iter()
        .flatten()
        .filter_map(|entry| entry.time.as_ref());
    let nearest = stamps
        .map(|time| time.0)
        .min_by_key(|time| now.duration_since(*time).abs());
    match nearest.filter(|time| now.duration_since(*time).abs() > CLOCK_SKEW_MAX) {
        Some(time) => bail!(
            "the operator's clock is {} minutes from the API server's; set the clock that is wrong",
            now.duration_since(time).as_mins().abs()
        ),
        None => Ok(()),
    }
}

/// Monitors the Lease while this replica leads, and recreates it if it is deleted, because the renewal task can only
/// update it.
///
/// Gives up the leadership if the permission to read the Lease is revoked, which the renewal task would only log. An
/// unreachable API server needs no such action, because it accepts no writes either.
async fn monitor_lease(
    client: Client,
    namespace: String,
    identity: String,
    held: watch::Receiver<bool>,
    renewal: AbortHandle,
) {
    let api: Api<Lease> = Api::namespaced(client, &namespace);
    let mut refusals = 0;
    while *held.borrow() {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let found = api.get_metadata_opt(LEASE).await;
        let is_refused = matches!(&found, Err(kube::Error::Api(status)) if status.is_forbidden());
        refusals = if is_refused { refusals + 1 } else { 0 };
        // An API server that is starting refuses for a moment too.
        if CHECK_INTERVAL * refusals >= Duration::from_secs(DURATION_SECONDS) {
            warn!(
                "the operator is no longer permitted to read Lease {LEASE}; install the operator's Role in {namespace} again"
            );
            return renewal.abort();
        }
        if !matches!(found, Ok(None)) || !*held.borrow() {
            continue;
        }
        let now = MicroTime(Timestamp::now());
        let lease = Lease {
            metadata: ObjectMeta {
                name: Some(LEASE.to_owned()),
                ..ObjectMeta::default()
            },
            spec: Some(LeaseSpec {
                holder_identity: Some(identity.clone()),
                lease_duration_seconds: i32::try_from(DURATION_SECONDS).ok(),
                acquire_time: Some(now.clone()),
                renew_time: Some(now),
                ..LeaseSpec::default()
            }),
        };
        match api.create(&PostParams::default(), &lease).await {
            Ok(_) => warn!("Lease {LEASE} was deleted and is made again"),
            Err(error) => warn!("Lease {LEASE} was deleted and cannot be made again yet: {error}"),
        }
    }
}

async fn manager(client: &Client, namespace: &str, identity: &str) -> Result<LeaseManager, LeaseManagerError> {
    LeaseManagerBuilder::new(client.clone(), LEASE)
        .with_namespace(namespace)
        .with_identity(identity)
        .with_duration(DURATION_SECONDS)
        .with_grace(GRACE_SECONDS)
        .build()
        .await
}

/// Returns a short message for a Lease error. It prefers the API server's own message, which the library's text repeats
/// three times.
fn describe_error(error: &LeaseManagerError) -> String {
    match error {
        LeaseManagerError::KubeError(kube::Error::Api(status)) => status.message.clone(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_is_refused_when_it_is_hours_from_the_api_servers() {
        let entries =
            serde_json::json!({"managedFields": [{"time": "2026-01-01T00:00:00Z"}, {"time": "2026-06-01T12:00:00Z"}]});
        let lease = serde_json::from_value(entries).unwrap();
        let is_right = |now: &str| check_clock(&lease, now.parse().unwrap()).is_ok();
        assert!(is_right("2026-06-01T12:00:15Z"));
        assert!(!is_right("2027-06-01T12:00:00Z") && !is_right("2026-06-01T10:00:00Z"));
    }
}
