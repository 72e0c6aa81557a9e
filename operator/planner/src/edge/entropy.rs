//! Provides the operating system's secure random numbers to code that generates keys and certificates.

use ring::rand::{SecureRandom, SystemRandom};

/// The error for a failure of the operating system's random number generator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the system gives no randomness")]
pub struct NoEntropy;

/// Calls `make` with a function that fills a buffer with secure random bytes. If the operating system fails to provide
/// them, discards the result and returns an error.
pub fn with_entropy<T>(make: impl FnOnce(&mut dyn FnMut(&mut [u8])) -> T) -> Result<T, NoEntropy> {
    let random = SystemRandom::new();
    let mut refused = false;
    let made = make(&mut |bytes: &mut [u8]| refused |= random.fill(bytes).is_err());
    if refused { Err(NoEntropy) } else { Ok(made) }
}
