//! Admission of peers with a valid certificate: the blacklist is checked first, then the whitelist.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use althing_types::text::shortened;
use althing_types::{AgencyKeyHash, NodeId};

/// A certificate serial number: the big-endian magnitude without leading zero bytes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Serial(Vec<u8>);

/// The longest serial accepted, in bytes: RFC 5280 section 4.1.2.2 allows 20 octets, the sign octet included.
const MAX_SERIAL_BYTES: usize = 21;

/// The error for a string that is not a valid certificate serial number.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a certificate serial is 1 to 42 hex digits, colons between bytes allowed, found {0:?}")]
pub struct SerialError(pub String);

impl Serial {
    /// Creates a serial number from its big-endian bytes, ignoring leading zeros.
    pub fn new(bytes: &[u8]) -> Self {
        let start = bytes.iter().position(|byte| *byte != 0).unwrap_or(bytes.len());
        Self(bytes.get(start..).unwrap_or_default().to_vec())
    }
}

impl FromStr for Serial {
    type Err = SerialError;

    /// Parses a serial number as OpenSSL prints it: hex digits in either case, with optional colons and an optional
    /// `0x` prefix.
    fn from_str(text: &str) -> Result<Self, SerialError> {
        let bad = || SerialError(shortened(text, 64));
        let plain: String = text.trim_start_matches("0x").chars().filter(|c| *c != ':').collect();
        if plain.is_empty() || plain.len() > 2 * MAX_SERIAL_BYTES {
            return Err(bad());
        }
        let even = if plain.len() % 2 == 1 {
            format!("0{plain}")
        } else {
            plain
        };
        hex::decode(even).map(|bytes| Self::new(&bytes)).map_err(|_| bad())
    }
}

impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            f.write_str("00")
        } else {
            f.write_str(&hex::encode(&self.0))
        }
    }
}

impl fmt::Debug for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Serial({self})")
    }
}

/// The nodes, agencies and certificates that are refused even with a valid certificate chain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Blacklist {
    /// The nodeIDs (public keys) that may not connect.
    pub node_ids: BTreeSet<NodeId>,
    /// The CA keys of refused agencies. Every certificate issued under such a key is refused.
    pub agencies: BTreeSet<AgencyKeyHash>,
    /// The serial numbers of refused certificates. Listing an agency's certificate also refuses every certificate
    /// issued under it.
    pub serials: BTreeSet<Serial>,
}

/// The blacklist and whitelist that control which peers may connect. As in FISCO BCOS 2.x, the blacklist takes
/// precedence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lists {
    /// The peers that are always refused, even if they are on the whitelist.
    pub blacklist: Blacklist,
    /// The only nodeIDs that may connect. An empty whitelist imposes no restriction.
    pub whitelist: BTreeSet<NodeId>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_is_the_same_however_it_is_written() {
        let plain: Serial = "0a1b2c".parse().unwrap();
        assert_eq!(plain, "0A:1B:2C".parse().unwrap());
        assert_eq!(plain, "0xa1b2c".parse().unwrap());
        assert_eq!(plain, Serial::new(&[0, 0x0a, 0x1b, 0x2c]));
        assert_eq!(plain.to_string(), "0a1b2c");
    }

    #[test]
    fn a_text_that_is_no_serial_is_shown() {
        assert_eq!("serial".parse::<Serial>(), Err(SerialError("serial".to_owned())));
        assert!("".parse::<Serial>().is_err());
        assert!("ab".repeat(22).parse::<Serial>().is_err());
    }
}
