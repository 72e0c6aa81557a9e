//! Admission of peers with a valid certificate: the blacklist is checked first, then the whitelist.

use std::collections::BTreeSet;
use std::fmt;

use althing_types::config::Blacklist;
use althing_types::{AgencyKey, NodeId};

/// A certificate serial number: the big-endian magnitude without leading zero bytes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Serial(Vec<u8>);

impl Serial {
    /// Creates a serial number from its big-endian bytes, ignoring leading zeros.
    pub fn new(bytes: &[u8]) -> Self {
        let start = bytes.iter().position(|byte| *byte != 0).unwrap_or(bytes.len());
        Self(bytes.get(start..).unwrap_or_default().to_vec())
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

/// The blacklist and whitelist that control which peers may connect. As in FISCO BCOS 2.x, the blacklist takes
/// precedence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lists {
    /// The peers that are always refused, even if they are on the whitelist.
    pub blacklist: Blacklist,
    /// The only nodeIDs that may connect. An empty whitelist imposes no restriction.
    pub whitelist: BTreeSet<NodeId>,
    /// The CA keys of the known agencies. They tell which agency runs a peer, and do not affect its admission.
    pub agency_keys: BTreeSet<AgencyKey>,
}
