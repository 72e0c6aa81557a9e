//! Maps an edition (standard or SM) to its implementation of hashing, signing and verification. No other module of this
//! crate makes that choice.

use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_types::genesis::Cryptography;

/// Returns the hash and signature algorithms of a cryptographic edition (standard or SM).
pub const fn of(cryptography: Cryptography) -> &'static dyn Suite {
    match cryptography {
        Cryptography::Standard => &StandardSuite,
        Cryptography::Sm => &SmSuite,
    }
}
