//! The signer's audit log: a line for each signature that gives its caller an authority, and for each refusal
//! (docs/guides/audit.md).
//!
//! Signatures are never left out. Anybody can cause refusals, so each address has a quota of them, and the rest is counted.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};

use alloy_primitives::B256;
use althing_signer_types::{KeyUri, protocol};
use althing_types::log_quota::{LogQuota, PERIOD, Verdict};
use althing_types::text::with_ellipsis;
use parking_lot::Mutex;
use tracing::info;

use crate::objects::KeyPair;

/// The `tracing` target of the audit log, which is written at every log level.
pub(crate) const TARGET: &str = module_path!();
/// The maximum number of refusals that are logged for one address in a minute.
const REFUSALS_MAX: u64 = 20;
/// The maximum number of addresses that have such a quota in one minute.
const ADDRESSES_MAX: usize = 64;
/// The length at which a text that the caller can influence is cut off, in characters.
const TEXT_CHARS_MAX: usize = 200;

/// Logs a signature, unless it is a node's or only tests the key. Call this before the caller gets the signature.
///
/// The decision rests on the label that the key has in the token, and on nothing that the caller sends. Whoever has read the
/// signer's own key can make a credential for any URI, and a URI can name a key by its ID alone.
pub(crate) fn signature(peer: SocketAddr, key: &KeyPair, digest: &B256) {
    // The operator labels a node's key `CONSORTIUM.node.NODE`. Such a key signs several consensus messages for each block.
    let is_of_node = key.label.split('.').nth(1) == Some("node");
    if !is_of_node && !protocol::is_probe(digest) {
        info!(
            audit = "signature",
            %peer,
            key = &*key.label,
            %digest,
            public_key = %key.public_key,
            "a digest was signed"
        );
    }
}

/// A request or a connection that the signer has not served.
pub(crate) struct Refusal<'a> {
    pub peer: SocketAddr,
    /// The key that the caller has asked for, if it got that far.
    pub uri: Option<&'a KeyUri>,
    pub digest: Option<B256>,
    pub why: &'a str,
}

/// Logs the refusals of one class of callers, within a quota for each address.
pub(crate) struct RefusalLog {
    /// The value of the field `audit` in the lines.
    kind: &'static str,
    quota: Mutex<LogQuota<IpAddr>>,
}

impl RefusalLog {
    pub(crate) const fn new(kind: &'static str) -> Self {
        Self {
            kind,
            quota: Mutex::new(LogQuota::new(REFUSALS_MAX, ADDRESSES_MAX)),
        }
    }

    /// Logs a refusal, or counts it if its address has used up its quota.
    pub(crate) fn write(&self, refusal: &Refusal<'_>) {
        let address = refusal.peer.ip();
        let verdict = self.quota.lock().take(&address);
        match verdict {
            Verdict::Write => info!(
                audit = self.kind,
                peer = %refusal.peer,
                uri = refusal.uri.map(|uri| with_ellipsis(&uri.to_string(), TEXT_CHARS_MAX)),
                digest = refusal.digest.map(display),
                why = with_ellipsis(refusal.why, TEXT_CHARS_MAX),
                "a caller was refused"
            ),
            Verdict::FirstDropped => info!(
                audit = "limit_reached",
                kind = self.kind,
                client = %address,
                "further refusals of this client are only counted for the rest of the minute"
            ),
            Verdict::Dropped => {}
        }
    }

    /// Ends a period of the quota once a minute.
    pub(crate) async fn report_regularly(&self) -> Infallible {
        loop {
            tokio::time::sleep(PERIOD).await;
            self.report();
        }
    }

    /// Logs how many refusals of each address were left out, and renews the quotas.
    pub(crate) fn report(&self) {
        let dropped = self.quota.lock().end_period();
        for (address, count) in dropped {
            let client = address.map_or_else(|| "others".to_owned(), |address| address.to_string());
            info!(audit = "lines_dropped", kind = self.kind, %client, count, "refusals were left out of the log");
        }
    }
}
