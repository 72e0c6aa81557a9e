//! The sessions of a shared console. They are kept in memory, so a restart signs everybody out.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use althing_tokens::Person;
use anyhow::ensure;
use ring::digest::{SHA256, digest};
use tokio::time::Instant;
use tracing::info;

use crate::address::Address;
use crate::context::Viewer;
use crate::server::guard::random_secret;
use crate::server::quota::Quota;

/// How long a session lasts. A change of a person's claims at the provider takes effect after at most this time.
const LIFETIME: Duration = Duration::from_secs(3_600);
/// The maximum number of sessions of one person. A further one ends the oldest.
const OF_PERSON_MAX: usize = 16;
/// The maximum number of sessions. While it is reached, nobody else can sign in.
const SESSIONS_MAX: usize = 16_384;

/// One browser of a person who has signed in.
#[derive(Debug)]
pub(in crate::server) struct Session {
    pub viewer: Viewer,
    /// The quota that all sessions of this person share.
    pub quota: Arc<Quota>,
    /// The base URL that this person's wallet can use for JSON-RPC.
    pub rpc_url: Option<Arc<str>>,
    expires: Instant,
    has_ended: AtomicBool,
}

impl Session {
    /// Returns whether the session has neither expired nor been ended.
    pub(in crate::server) fn is_valid(&self) -> bool {
        Instant::now() < self.expires && !self.has_ended.load(Ordering::Relaxed)
    }

    /// Ends the session, together with its event streams and exports.
    pub(super) fn end(&self) {
        self.has_ended.store(true, Ordering::Relaxed);
        info!(audit = "sign_out", subject = self.viewer.subject, "a session has ended");
    }

    /// Writes the line of the audit log for an export that begins.
    pub(in crate::server) fn record_export(&self, address: &Address) {
        let page = althing_types::text::shortened(&address.to_string(), 500);
        info!(
            audit = "export",
            subject = self.viewer.subject,
            page,
            "a person exports data"
        );
    }
}

/// The sessions, by the hash of their secret. The time that a lookup takes therefore reveals nothing about a secret.
pub(super) struct Sessions {
    all: Mutex<HashMap<Vec<u8>, Arc<Session>>>,
    rpc_url: Option<Arc<str>>,
}

fn key_of(secret: &str) -> Vec<u8> {
    digest(&SHA256, secret.as_bytes()).as_ref().to_vec()
}

impl Sessions {
    pub(super) fn new(rpc_url: Option<String>) -> Self {
        Self {
            all: Mutex::default(),
            rpc_url: rpc_url.map(Arc::from),
        }
    }

    fn all(&self) -> MutexGuard<'_, HashMap<Vec<u8>, Arc<Session>>> {
        self.all.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the valid session whose cookie has this secret.
    pub(super) fn find(&self, secret: &str) -> Option<Arc<Session>> {
        self.all().get(&key_of(secret)).filter(|it| it.is_valid()).cloned()
    }

    /// Begins a session for `person`, and returns the secret for its cookie.
    pub(super) fn begin(&self, person: &Person) -> anyhow::Result<String> {
        self.begin_for(Viewer {
            name: person.name.clone(),
            subject: person.bearer.subject.to_string(),
            groups: person.bearer.groups(),
        })
    }

    fn begin_for(&self, viewer: Viewer) -> anyhow::Result<String> {
        let mut all = self.all();
        // An ended session stays while a request uses it, or signing in again would give its person a new quota.
        all.retain(|_, session| session.is_valid() || Arc::strong_count(session) > 1);
        ensure!(all.len() < SESSIONS_MAX, "the console has {SESSIONS_MAX} sessions");
        let own = || all.values().filter(|session| session.viewer.subject == viewer.subject);
        let quota = own().next().map(|session| Arc::clone(&session.quota));
        let valid = || own().filter(|session| session.is_valid());
        if valid().count() >= OF_PERSON_MAX {
            valid()
                .min_by_key(|session| session.expires)
                .inspect(|oldest| oldest.end());
        }
        let groups = viewer
            .groups
            .as_ref()
            .map(|ids| Vec::from_iter(ids.iter().map(ToString::to_string)));
        let groups = groups.map_or_else(|| "all".to_owned(), |ids| ids.join(","));
        info!(
            audit = "sign_in",
            subject = viewer.subject,
            groups,
            "a person has signed in"
        );
        let secret = random_secret()?;
        let session = Session {
            viewer,
            quota: quota.unwrap_or_else(|| Arc::new(Quota::of_viewer())),
            rpc_url: self.rpc_url.clone(),
            expires: Instant::now() + LIFETIME,
            has_ended: AtomicBool::new(false),
        };
        all.insert(key_of(&secret), Arc::new(session));
        Ok(secret)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::quota::Usage;

    fn begin(sessions: &Sessions, subject: &str) -> String {
        let viewer = Viewer {
            name: String::new(),
            subject: subject.to_owned(),
            groups: None,
        };
        sessions.begin_for(viewer).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn session_ends_after_an_hour_or_when_its_person_has_too_many() {
        let sessions = Sessions::new(None);
        let [first, other] = ["alice", "bob"].map(|subject| begin(&sessions, subject));
        tokio::time::advance(LIFETIME / 2).await;
        let later: Vec<_> = (0..OF_PERSON_MAX).map(|_| begin(&sessions, "alice")).collect();
        let valid = || [&first, &other, &later[0]].map(|secret| sessions.find(secret).is_some());
        assert_eq!(valid(), [false, true, true]);
        tokio::time::advance(LIFETIME / 2).await;
        assert_eq!(valid(), [false, false, true]);
    }

    #[tokio::test]
    async fn signing_in_again_gives_no_new_quota() {
        let sessions = Sessions::new(None);
        let session = |subject| sessions.find(&begin(&sessions, subject)).unwrap();
        let first = session("alice");
        let _exports = [(); 2].map(|()| first.quota.take(Usage::Export).unwrap());
        first.end();
        let may_export = |subject| session(subject).quota.take(Usage::Export).is_ok();
        assert_eq!(["alice", "bob"].map(may_export), [false, true]);
    }
}
