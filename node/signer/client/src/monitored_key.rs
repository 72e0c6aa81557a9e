//! A key in an HSM for a long-running program, which must neither wait for a broken HSM again and again nor miss its
//! recovery.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fs, io, thread};

use althing_crypto::{SignError, SigningKey};
use althing_signer_types::KeyReference;
use parking_lot::Mutex;
use tracing::{error, info};

use crate::remote_key::{RemoteKey, probe};

/// The time limit for one signature. A leader needs three within a round, whose default timeout is three seconds.
const SIGN_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval at which a key that cannot sign is tested.
const PAUSE: Duration = Duration::from_millis(500);
/// The number of those intervals between two tests of a key that can sign.
const PAUSES_WHILE_HEALTHY: u32 = 10;

/// A key in an HSM that a thread tests regularly.
///
/// After a failure, [`SigningKey::try_sign`] fails at once until a test succeeds, so an HSM that hangs delays the caller
/// only once. Before each test the key's file is read again, because the signer's address or key may have changed.
#[derive(Debug)]
pub struct MonitoredKey {
    file: PathBuf,
    key: Mutex<Arc<RemoteKey>>,
    fault: Mutex<Option<SignError>>,
}

impl MonitoredKey {
    /// Creates the key for `reference`, which was read from `file`. The thread ends when the key is dropped.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot be started. The signer need not be reachable.
    pub fn start(file: &Path, reference: KeyReference) -> io::Result<Arc<Self>> {
        let key = Arc::new(Self {
            file: file.to_owned(),
            key: Mutex::new(Arc::new(RemoteKey::with_timeout(reference, SIGN_TIMEOUT))),
            fault: Mutex::default(),
        });
        let monitored = Arc::downgrade(&key);
        let builder = thread::Builder::new().name("signer-probe".to_owned());
        builder.spawn(move || monitor(&monitored))?;
        Ok(key)
    }

    /// Returns the key for the file's present content. A file with another public key, or none, is ignored.
    fn reloaded(&self) -> Arc<RemoteKey> {
        let found = fs::read(&self.file).ok().and_then(|file| KeyReference::read(&file));
        let mut key = self.key.lock();
        if let Some(reference) = found.filter(|it| it.public_key == key.reference().public_key && it != key.reference())
        {
            *key = Arc::new(RemoteKey::with_timeout(reference, SIGN_TIMEOUT));
        }
        Arc::clone(&key)
    }

    fn set_fault(&self, fault: Option<SignError>) {
        let before = std::mem::replace(&mut *self.fault.lock(), fault.clone());
        match fault {
            Some(fault) if before.as_ref() != Some(&fault) => error!(alarm = "signer_unavailable", "{fault}"),
            None if before.is_some() => info!("signing with the key in the HSM works again"),
            _ => {}
        }
    }
}

fn monitor(monitored: &Weak<MonitoredKey>) {
    for tick in (0..PAUSES_WHILE_HEALTHY).cycle() {
        match monitored.upgrade() {
            Some(key) if tick == 0 || key.fault().is_some() => key.set_fault(probe(&*key.reloaded()).err()),
            Some(_) => {}
            None => return,
        }
        thread::sleep(PAUSE);
    }
}

impl SigningKey for MonitoredKey {
    fn public_key(&self) -> [u8; 64] {
        self.key.lock().public_key()
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        if let Some(fault) = self.fault() {
            return Err(fault);
        }
        let key = Arc::clone(&self.key.lock());
        key.try_sign(message)
            .inspect_err(|fault| self.set_fault(Some(fault.clone())))
    }

    fn fault(&self) -> Option<SignError> {
        self.fault.lock().clone()
    }
}
