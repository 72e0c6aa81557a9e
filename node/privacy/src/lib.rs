//! Privacy algorithms, both the operations that contracts call and those that clients run (docs/add-ons/privacy.md, ADR 0065).
//! **Not audited.**
//!
//! - `paillier` encrypts numbers so that a contract can add them without decrypting them.
//! - `ring` signs as one of a list of public keys, without revealing which.
//! - `group` signs as an anonymous holder of an issuer's credential.
//!
//! Public values are text, because FISCO's interfaces take strings. Secrets are bytes.
//!
//! Invariants:
//!
//! - [`paillier::add`], [`ring::verify`] and [`group::verify`] run during block execution, so all nodes must get the
//!   same result. They are deterministic, limit the size of their input, and check every length and point before a
//!   library sees it: the libraries index without checking and accept the identity point.
//! - Randomness is passed in as a [`Seed`]. Only the two `sign` functions take it from the operating system, because
//!   their libraries require that.

pub mod group;
pub mod paillier;
pub mod ring;

/// Secret random bytes, to be used once.
pub type Seed = [u8; 32];

/// The maximum size of a message for a ring or group signature, in bytes.
pub const MESSAGE_BYTES_MAX: usize = 32 * 1024;

/// The error for an input that does not have the required format. The message never contains the input, which may be
/// secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the {input} is not valid; accepted is {accepted}")]
pub struct Malformed {
    pub input: &'static str,
    pub accepted: &'static str,
}

impl Malformed {
    const fn new(input: &'static str, accepted: &'static str) -> Self {
        Self { input, accepted }
    }
}

const fn check_message(message: &[u8]) -> Result<(), Malformed> {
    if message.len() > MESSAGE_BYTES_MAX {
        return Err(Malformed::new("message", "at most 32 KiB"));
    }
    Ok(())
}

/// Decodes exactly `N` bytes from lower-case hex. Upper case is rejected because contracts compare public keys and ring
/// signatures' key images as text, so each value must have one spelling.
fn from_hex<const N: usize>(text: &[u8]) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    (!text.iter().any(u8::is_ascii_uppercase)).then_some(bytes)
}
