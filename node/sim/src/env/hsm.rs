//! A node key that behaves like one in a hardware security module (HSM): it can be slow, it can fail, and it signs a
//! message differently each time.

use std::sync::Arc;

use althing_crypto::{NodeKey, SignError, SigningKey};
use parking_lot::Mutex;

use super::clock::Time;
use super::suite::{Crypto, FREE_FROM};

/// A way in which an HSM misbehaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// It signs nothing, and the node knows that.
    Down,
    /// Of every this many signatures, only one succeeds, while the node takes the HSM for healthy.
    Flaky(u64),
    /// Each signature blocks its task for this many milliseconds.
    Slow(u64),
}

/// The key of one simulated node. It outlives the node's processes.
#[derive(Debug)]
pub(crate) struct Hsm {
    key: Arc<dyn NodeKey>,
    time: Time,
    /// Whether the key makes the simulator's substitute for signatures, whose last bytes can vary.
    varies: bool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The present trouble, and the time at which it ends.
    trouble: Option<(Trouble, u64)>,
    attempts: u64,
    blocked_ms: u64,
}

impl Hsm {
    pub(crate) fn new(crypto: &Crypto, identity: usize, time: Time) -> Self {
        Self {
            key: Arc::clone(&crypto.keys[identity]),
            time,
            varies: !crypto.has_real_signatures,
            state: Mutex::default(),
        }
    }

    /// Makes the HSM misbehave for the next `duration_ms`.
    pub(crate) fn impair(&self, trouble: Trouble, duration_ms: u64) {
        self.state.lock().trouble = Some((trouble, self.time.now_ms() + duration_ms));
    }

    pub(crate) fn repair(&self) {
        self.state.lock().trouble = None;
    }

    /// Returns how long signatures have blocked since the last call, in milliseconds.
    pub(crate) fn take_blocked_ms(&self) -> u64 {
        std::mem::take(&mut self.state.lock().blocked_ms)
    }

    fn trouble(&self) -> Option<Trouble> {
        let (trouble, end_ms) = self.state.lock().trouble?;
        (self.time.now_ms() < end_ms).then_some(trouble)
    }
}

fn failure() -> SignError {
    SignError("the simulated HSM has failed".to_owned())
}

impl SigningKey for Hsm {
    fn public_key(&self) -> [u8; 64] {
        self.key.public_key()
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        let trouble = self.trouble();
        let mut state = self.state.lock();
        state.attempts += 1;
        match trouble {
            Some(Trouble::Down) => return Err(failure()),
            Some(Trouble::Flaky(period)) if !state.attempts.is_multiple_of(period) => return Err(failure()),
            Some(Trouble::Slow(ms)) => state.blocked_ms += ms,
            Some(Trouble::Flaky(_)) | None => {}
        }
        let mut signature = self.key.try_sign(message)?;
        if self.varies {
            signature[FREE_FROM..].copy_from_slice(&state.attempts.to_be_bytes());
        }
        Ok(signature)
    }

    fn fault(&self) -> Option<SignError> {
        (self.trouble() == Some(Trouble::Down)).then(failure)
    }
}
