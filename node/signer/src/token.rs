//! The token as the rest of the signer sees it. It logs in on demand, and again whenever the login is lost.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy_primitives::{B256, B512};
use althing_signer_types::protocol::{Failure, Open};
use cryptoki::mechanism::Mechanism;
use cryptoki::session::Session;
use parking_lot::{Mutex, RwLock, RwLockWriteGuard};
use tokio::sync::{Notify, Semaphore};
use tracing::{error, info};

use crate::login::{Login, Settings, failed};
use crate::objects::{self, KeyPair};

/// The maximum number of calls into the vendor's library at one time. Each has a session and a thread.
const CALLS_MAX: usize = 16;
/// The minimum interval between two logins, so that callers cannot flood an HSM that has trouble.
const LOGIN_INTERVAL: Duration = Duration::from_millis(500);
/// The time after which a call into the vendor's library is taken to hang. Only the end of the process ends such a call.
const HANG: Duration = Duration::from_secs(30);
/// Reusing a key without its records could let the same sealers certify a second chain.
const EARLIER_KEY: &str = "a new key is needed, but the token has one with this label from an earlier or another installation. If that installation's namespace was \
 lost, restore the key backup. Otherwise use another token or name, or delete that key in the HSM";

/// One PKCS#11 token.
#[derive(Debug)]
pub(crate) struct Token {
    settings: Settings,
    /// Calls hold this lock for reading, because the library must not be finalised while one is running.
    state: RwLock<State>,
    calls: Arc<Semaphore>,
    /// Held while a key is looked up and generated, so that two requests cannot both generate it.
    generation: Mutex<()>,
    /// Notified when a call hangs.
    pub hang: Notify,
}

#[derive(Debug)]
struct State {
    /// The present login, or the reason why the last attempt has failed.
    login: Result<Login, Failure>,
    attempted: Option<Instant>,
    wrong_pins: Vec<PathBuf>,
    /// The key pairs that were found during the present login, by URI.
    keys: Mutex<HashMap<String, KeyPair>>,
}

impl Token {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            settings,
            state: RwLock::new(State {
                login: Err(Failure::Unavailable("the signer has not logged in yet".to_owned())),
                attempted: None,
                wrong_pins: Vec::new(),
                keys: Mutex::default(),
            }),
            calls: Arc::new(Semaphore::new(CALLS_MAX)),
            generation: Mutex::default(),
            hang: Notify::new(),
        }
    }

    /// Checks that the login is alive, and logs in again if it is not.
    pub(crate) async fn check(self: &Arc<Self>) -> Result<(), Failure> {
        let check = |_: &Self, _: &State, login: &Login| login.is_alive().then_some(()).ok_or_else(session_ended);
        self.call(check).await
    }

    /// Returns the public key of the key that `open` names, after generating it if that is allowed and needed.
    pub(crate) async fn public_key(self: &Arc<Self>, open: Open) -> Result<B512, Failure> {
        let find = move |token: &Self, state: &State, login: &Login| {
            // A new connection sees a key that was replaced or deleted in the token.
            state.keys.lock().remove(&open.uri.to_string());
            login.in_session(|session| Ok(token.key_pair(state, login, session, &open)?.public_key))
        };
        self.call(find).await
    }

    /// Signs `digest` with the key that `open` names, and returns that key and `r` followed by `s`. It never generates a key.
    pub(crate) async fn sign(self: &Arc<Self>, open: &Open, digest: B256) -> Result<(KeyPair, B512), Failure> {
        let open = Open {
            new_id: None,
            ..open.clone()
        };
        let sign = move |token: &Self, state: &State, login: &Login| {
            login.in_session(|session| {
                let key = token.key_pair(state, login, session, &open)?;
                let signature = session.sign(&Mechanism::Ecdsa, key.private, digest.as_slice());
                let signature =
                    B512::try_from(signature.map_err(|error| failed(&error))?.as_slice()).map_err(|_| {
                        Failure::Unavailable("the HSM has returned a signature of the wrong length".to_owned())
                    })?;
                Ok((key, signature))
            })
        };
        self.call(sign).await
    }

    fn key_pair(&self, state: &State, login: &Login, session: &Session, open: &Open) -> Result<KeyPair, Failure> {
        let Open { uri, curve, .. } = open;
        if let (None, Some(known)) = (open.new_id, state.keys.lock().get(&uri.to_string())) {
            return Ok(known.clone());
        }
        if !uri.may_be_in(&login.attributes) {
            return Err(Failure::Refused(format!(
                "the signer has only the token {}",
                self.settings.uri
            )));
        }
        let _generation = open.new_id.map(|_| self.generation.lock());
        let mut found = objects::find(session, uri, *curve)?;
        if let (None, Some(id)) = (&found, open.new_id) {
            objects::generate(session, uri, *curve, id)?;
            info!("generated the key {uri}");
            found = objects::find(session, uri, *curve)?;
        }
        let Some(key) = found else {
            // A token hides its private keys from a session that is no longer logged in.
            return Err(if login.is_alive() {
                Failure::Refused("the token has no such key; correct the URI, or restore the key in the HSM".to_owned())
            } else {
                session_ended()
            });
        };
        if open.new_id.is_some_and(|id| key.id != Some(id)) {
            return Err(Failure::Refused(EARLIER_KEY.to_owned()));
        }
        state.keys.lock().insert(uri.to_string(), key.clone());
        Ok(key)
    }

    /// Runs `work` on a thread that may block.
    async fn call<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl Fn(&Self, &State, &Login) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let token = Arc::clone(self);
        let permit = Arc::clone(&self.calls).acquire_owned().await;
        let called = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            token.with_login(work)
        });
        let Ok(returned) = tokio::time::timeout(HANG, called).await else {
            self.hang.notify_one();
            return Err(Failure::Unavailable("the vendor's library hangs".to_owned()));
        };
        returned.unwrap_or_else(|error| Err(Failure::Unavailable(error.to_string())))
    }

    /// Runs `work`. If there is no login, or `work` fails because it was lost, logs in and runs `work` once more.
    fn with_login<T>(&self, work: impl Fn(&Self, &State, &Login) -> Result<T, Failure>) -> Result<T, Failure> {
        let state = self.state.read();
        if let Ok(login) = &state.login {
            let result = work(self, &state, login);
            if result.is_ok() || login.is_alive() {
                return result;
            }
        }
        drop(state);
        let mut state = self.state.write();
        let is_due = state.attempted.is_none_or(|at| at.elapsed() >= LOGIN_INTERVAL);
        if is_due && !state.login.as_ref().is_ok_and(Login::is_alive) {
            self.log_in(&mut state);
        }
        let state = RwLockWriteGuard::downgrade(state);
        work(self, &state, state.login.as_ref().map_err(Failure::clone)?)
    }

    fn log_in(&self, state: &mut State) {
        // The old login ends first, because the library can be initialised only once at a time.
        let before = std::mem::replace(&mut state.login, Err(session_ended())).err();
        state.keys.get_mut().clear();
        state.login = Login::new(&self.settings, &mut state.wrong_pins);
        state.attempted = Some(Instant::now());
        match &state.login {
            Ok(_) => info!("logged in to {}", self.settings.uri),
            Err(failure) if before.as_ref() != Some(failure) => error!("{failure}"),
            Err(_) => {}
        }
    }
}

fn session_ended() -> Failure {
    Failure::Unavailable("the token has ended the session".to_owned())
}
