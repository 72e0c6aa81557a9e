//! The formats that the signer shares with the programs that use it. The signer is the program that signs with keys in a
//! hardware security module (HSM), through PKCS#11 (ADR 0108).
//!
//! # Modules
//!
//! - `uri` parses the PKCS#11 URIs of tokens and keys.
//! - `reference` is the file that takes the place of a private key that is in an HSM.
//! - `signer_key` is the signer's own key, from which the credentials of callers derive.
//! - [`protocol`] has the messages between a caller and the signer.

pub mod protocol;
mod reference;
mod signer_key;
mod uri;

use std::net::SocketAddr;

pub use reference::{Curve, KeyReference};
pub use signer_key::{Credential, SignerKey, SignerKeyError, public_key_info};
pub use uri::{KeyUri, TokenUri, UriError};

/// The name of the signer's executable.
pub const PROGRAM: &str = "althing-signer";
/// The port on which a signer in a pod serves its callers.
pub const PORT: u16 = 9200;
/// The port on which a signer in a pod serves `/livez` and `/readyz`.
pub const HEALTH_PORT: u16 = 9201;
/// The file with the signer's own key, in its folder.
pub const KEY_FILE: &str = "signer.key";
/// The subfolder of the signer's folder that has the entries of the user's Secret.
pub const SECRET_FOLDER: &str = "hsm";
/// The entry of the user's Secret that has the PIN.
pub const PIN_FILE: &str = "pin";
/// The entries of the user's Secret that the signer receives. All but the PIN are for the vendor's library.
pub const SECRET_FILES: &[&str] = &[PIN_FILE, "config", "ca.crt", "client.crt", "client.key"];

/// Returns the command line of a signer for `token` that finds its files in `folder`, and may write to `scratch`.
pub fn arguments(token: &TokenUri, folder: &str, scratch: &str, listen: SocketAddr) -> Vec<String> {
    vec![
        format!("--token={token}"),
        format!("--folder={folder}"),
        format!("--scratch={scratch}"),
        format!("--listen={listen}"),
    ]
}
