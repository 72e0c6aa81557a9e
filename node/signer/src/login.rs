//! Loads the vendor's library, finds the token and logs in, without ever locking the token by wrong PINs.

use std::fs;
use std::path::PathBuf;

use althing_signer_types::protocol::Failure;
use althing_signer_types::{SignerKey, TokenUri};
use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::session::{Session, SessionState, UserType};
use cryptoki::slot::{Slot, TokenInfo};
use cryptoki::types::AuthPin;
use parking_lot::Mutex;
use zeroize::Zeroizing;

const WRONG_PIN: &str = "the token has refused the PIN, which is not tried again; correct the entry pin of the Secret in spec.hsm.secretName";

/// What a signer needs to log in.
#[derive(Debug)]
pub(crate) struct Settings {
    pub uri: TokenUri,
    /// The file with the PIN. It is read for every login, so a corrected PIN needs no restart.
    pub pin_file: PathBuf,
    /// The folder in which each wrong PIN leaves a file.
    pub scratch: PathBuf,
    pub key: SignerKey,
}

/// The attributes by which a URI can name a token, as pairs of name and value.
pub(crate) type TokenAttributes = [(&'static str, String); 5];

/// The user's login to the token, with the sessions that share it.
#[derive(Debug)]
pub(crate) struct Login {
    /// The sessions that are not in use. They are declared first, because they must be closed before the library is
    /// finalised.
    idle: Mutex<Vec<Session>>,
    /// The session that has logged in. The login ends with the last session, so this one stays open.
    first: Mutex<Session>,
    library: Library,
    slot: Slot,
    pub attributes: TokenAttributes,
}

/// The initialised library. Finalising it when it is dropped makes the next login begin with new connections to the HSM.
#[derive(Debug)]
struct Library(Pkcs11);

impl Drop for Library {
    fn drop(&mut self) {
        // Nothing can be done about a failure, and the next initialisation reports what is wrong.
        let _ = self.0.clone().finalize();
    }
}

impl Login {
    /// Logs in with the PIN, unless that is in `wrong_pins` or has left a file. A PIN that the token refuses is added to
    /// both.
    pub(crate) fn new(settings: &Settings, wrong_pins: &mut Vec<PathBuf>) -> Result<Self, Failure> {
        let pin = fs::read_to_string(&settings.pin_file).map(Zeroizing::new);
        let pin = pin.map_err(|error| {
            Failure::Unavailable(format!(
                "the entry pin of the Secret in spec.hsm.secretName cannot be read: {error}"
            ))
        })?;
        let pin = pin.trim_end_matches(['\r', '\n']);
        let digest = settings.key.pin_digest(pin.as_bytes());
        let marker = settings.scratch.join(format!("wrong-pin-{digest:x}"));
        if wrong_pins.contains(&marker) || marker.exists() {
            return Err(Failure::Unavailable(WRONG_PIN.to_owned()));
        }
        let library = load(settings.uri.module_path())?;
        let (slot, info) = find_token(&library.0, &settings.uri)?;
        if info.user_pin_locked() || info.user_pin_final_try() {
            let text = "the token's PIN is locked, or one more wrong PIN would lock it; log in or unlock it with the vendor's tools";
            return Err(Failure::Unavailable(text.to_owned()));
        }
        let first = library.0.open_rw_session(slot).map_err(|error| failed(&error))?;
        match first.login(UserType::User, Some(&AuthPin::from(pin))) {
            Ok(()) | Err(Error::Pkcs11(RvError::UserAlreadyLoggedIn, _)) => {}
            Err(Error::Pkcs11(RvError::PinIncorrect | RvError::PinInvalid | RvError::PinLenRange, _)) => {
                if let Err(error) = fs::write(&marker, "") {
                    tracing::warn!(
                        "{} cannot be written, so a restart would try the PIN again: {error}",
                        marker.display()
                    );
                }
                wrong_pins.push(marker);
                return Err(Failure::Unavailable(WRONG_PIN.to_owned()));
            }
            Err(error) => return Err(failed(&error)),
        }
        Ok(Self {
            idle: Mutex::default(),
            first: Mutex::new(first),
            library,
            slot,
            attributes: attributes(slot, &info),
        })
    }

    /// Returns whether the token still knows this login.
    pub(crate) fn is_alive(&self) -> bool {
        let info = self.first.lock().get_session_info();
        info.is_ok_and(|info| info.session_state() == SessionState::RwUser)
    }

    /// Runs `work` in a session of its own. The session is used again only if `work` succeeds.
    pub(crate) fn in_session<T>(&self, work: impl FnOnce(&Session) -> Result<T, Failure>) -> Result<T, Failure> {
        let kept = self.idle.lock().pop();
        let session = kept.map_or_else(|| self.library.0.open_rw_session(self.slot), Ok);
        let session = session.map_err(|error| failed(&error))?;
        let result = work(&session)?;
        self.idle.lock().push(session);
        Ok(result)
    }
}

fn load(path: &str) -> Result<Library, Failure> {
    let library = Pkcs11::new(path)
        .map_err(|error| Failure::Unavailable(format!("the vendor's library {path} cannot be loaded: {error}")))?;
    match library.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)) {
        Ok(()) | Err(Error::Pkcs11(RvError::CryptokiAlreadyInitialized, _)) => Ok(Library(library)),
        Err(error) => Err(failed(&error)),
    }
}

/// Returns the only initialised token that `uri` names.
fn find_token(library: &Pkcs11, uri: &TokenUri) -> Result<(Slot, TokenInfo), Failure> {
    let slots = library.get_slots_with_token().map_err(|error| failed(&error))?;
    // Another token's fault must not hide this one.
    let tokens = slots
        .into_iter()
        .filter_map(|slot| Some((slot, library.get_token_info(slot).ok()?)));
    let mut tokens = tokens.filter(|(slot, info)| info.token_initialized() && uri.matches(&attributes(*slot, info)));
    match (tokens.next(), tokens.next()) {
        (Some(token), None) => Ok(token),
        (None, _) => Err(Failure::Unavailable(format!(
            "no token matches {uri}; check that the HSM is reachable and the token is initialised"
        ))),
        (Some(_), Some(_)) => Err(Failure::Unavailable(format!(
            "several tokens match {uri}; add the attribute serial"
        ))),
    }
}

fn attributes(slot: Slot, info: &TokenInfo) -> TokenAttributes {
    [
        ("token", info.label().to_owned()),
        ("manufacturer", info.manufacturer_id().to_owned()),
        ("model", info.model().to_owned()),
        ("serial", info.serial_number().to_owned()),
        ("slot-id", slot.id().to_string()),
    ]
}

/// Describes an error of the vendor's library by its function and code, which the vendor's manual explains.
pub(crate) fn failed(error: &Error) -> Failure {
    Failure::Unavailable(match error {
        Error::Pkcs11(code, function) => format!("the HSM answers {code:?} to C_{function:?}"),
        other => format!("the vendor's library has failed: {other}"),
    })
}
