//! Privacy algorithms: what contracts verify, and what clients compute (docs/privacy.md, ADR 0065). **Not audited.**
//!
//! Public values are texts, because FISCO's interfaces take strings. Secrets are bytes.
//!
//! Invariants:
//! - [`paillier::add`], [`ring::verify`] and [`group::verify`] are rules of consensus. They are deterministic, bounded in length, and check
//!   every length and point before a library sees it: the libraries index without checking and accept the identity point.
//! - Randomness is passed in as a [`Seed`]. Only the two `sign` functions take it from the operating system, as their libraries insist.

pub mod group;
pub mod paillier;
pub mod ring;

/// Secret random bytes, to be used once.
pub type Seed = [u8; 32];

/// Bytes of a signed message.
pub const MESSAGE_BYTES_MAX: usize = 32 * 1024;

/// An input that is not in its format. The message never contains the input, which may be secret.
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

/// Exactly `N` bytes as hex digits. Lower case only: contracts compare keys and tags as text, so a value must have one spelling.
fn from_hex<const N: usize>(text: &[u8]) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    hex::decode_to_slice(text, &mut bytes).ok()?;
    (!text.iter().any(u8::is_ascii_uppercase)).then_some(bytes)
}
