//! Bounds the number of lines in the access log, so that no client can hide another's lines.
//!
//! Each client has one quota of lines for its calls and another for its transactions, so that reading cannot hide sending. The
//! lines beyond a quota are counted, and the counts are logged once a minute. The number of clients with a quota is bounded too,
//! separately for each [`Origin`], because anybody can have many addresses and an issuer can have many subjects.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_types::log_quota::{LogQuota, PERIOD, Verdict};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tracing::info;

use super::COMPLETE;
use crate::client::Access;

/// The maximum number of clients of one origin that have a quota in one minute.
const CLIENTS_MAX: usize = 256;

/// Who vouches for the identity of a client.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    /// The client has no credential, and is known only by its address.
    Anonymous,
    /// The client has a certificate of the node's own agency, or the admin token.
    OwnAgency,
    /// The client has a token from this issuer.
    Issuer(Arc<str>),
}

impl Origin {
    pub(super) fn of(access: &Access) -> Self {
        match access {
            Access::Bearer(bearer) => Self::Issuer(Arc::clone(&bearer.issuer)),
            Access::Authenticated(_) | Access::AdminToken(_) => Self::OwnAgency,
            Access::Loopback | Access::WebPage | Access::Plain | Access::Anonymous => Self::Anonymous,
        }
    }

    /// Returns the name for all clients of this origin that have no quota of their own.
    fn others(&self) -> String {
        match self {
            Self::Anonymous => "others without a credential".to_owned(),
            Self::OwnAgency => "others with a certificate of this agency".to_owned(),
            Self::Issuer(issuer) => format!("others with a token of {issuer}"),
        }
    }
}

/// The field `audit` of a line about a call.
pub(super) const CALL: &str = "call";
/// The field `audit` of a line about a transaction that the pool has accepted.
pub(super) const TRANSACTION: &str = "transaction";

/// The quotas of the access log.
#[derive(Debug)]
pub(crate) struct AccessQuotas {
    lines_per_minute: u32,
    /// The quotas of each kind of line and each origin, by the name of the client.
    quotas: Mutex<BTreeMap<(&'static str, Origin), LogQuota<String>>>,
}

impl AccessQuotas {
    pub(crate) fn new(lines_per_minute: u32) -> Self {
        Self {
            lines_per_minute,
            quotas: Mutex::default(),
        }
    }

    /// Counts a line of this `kind`, and returns whether it is within the quota of `client`.
    pub(super) fn admits(&self, kind: &'static str, origin: Origin, client: &String) -> bool {
        let mut quotas = self.quotas.lock();
        let quota = quotas.entry((kind, origin));
        let quota = quota.or_insert_with(|| LogQuota::new(self.lines_per_minute.into(), CLIENTS_MAX));
        let verdict = quota.take(client);
        drop(quotas);
        if verdict == Verdict::FirstDropped {
            info!(
                target: COMPLETE,
                audit = "limit_reached",
                kind,
                client,
                "further lines of this client are only counted for the rest of the minute"
            );
        }
        verdict == Verdict::Write
    }

    /// Logs the number of lines that each client has lost, and renews the quotas. It does so once a minute, and a last time
    /// when `shutdown` is cancelled.
    pub(crate) async fn report_until(self: Arc<Self>, shutdown: CancellationToken) {
        while !shutdown.is_cancelled() {
            let _ = tokio::time::timeout(PERIOD, shutdown.cancelled()).await;
            let quotas = std::mem::take(&mut *self.quotas.lock());
            for ((kind, origin), mut quota) in quotas {
                for (client, count) in quota.end_period() {
                    let client = client.unwrap_or_else(|| origin.others());
                    info!(target: COMPLETE, audit = "lines_dropped", kind, client, count, "lines were left out of the access log");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_addresses_take_no_quota_from_clients_with_a_credential() {
        let quotas = AccessQuotas::new(1);
        let admitted = (0..1_000).filter(|number| quotas.admits(CALL, Origin::Anonymous, &number.to_string()));
        assert_eq!(admitted.count(), CLIENTS_MAX);
        assert!(quotas.admits(CALL, Origin::OwnAgency, &"shop".to_owned()));
    }

    #[tokio::test(start_paused = true)]
    async fn quota_is_renewed_every_minute() {
        let quotas = Arc::new(AccessQuotas::new(1));
        tokio::spawn(Arc::clone(&quotas).report_until(CancellationToken::new()));
        tokio::time::sleep(PERIOD / 2).await;
        for _ in 0..3 {
            let admitted = [(); 2].map(|()| quotas.admits(CALL, Origin::OwnAgency, &"shop".to_owned()));
            assert_eq!(admitted, [true, false]);
            tokio::time::sleep(PERIOD).await;
        }
    }
}
