//! Parsing and validation of peers' network addresses.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::text::shortened;

/// The maximum length of a host name (RFC 1035 2.3.4).
const HOST_CHARACTERS_MAX: usize = 253;
/// The maximum length of one dot-separated label in a host name.
const LABEL_CHARACTERS_MAX: usize = 63;

/// The host name or IP address of a peer, with its port. A name is resolved again for every connection attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerAddress {
    host: String,
    port: u16,
}

/// The error for a string that is not a valid peer address. Holds the start of that string.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a peer is name:port, ip:port or [ipv6]:port, found {0:?}")]
pub struct PeerAddressError(pub String);

impl PeerAddress {
    /// Creates an address from a host name or an IP address (IPv6 without brackets) and a port.
    ///
    /// # Errors
    ///
    /// Fails if the host is invalid or the port is 0.
    pub fn new(host: &str, port: u16) -> Result<Self, PeerAddressError> {
        let wrong = || PeerAddressError(format!("{}:{port}", shortened(host, 80)));
        if port == 0 {
            return Err(wrong());
        }
        match host.parse::<IpAddr>() {
            Ok(address) => Ok(Self {
                host: address.to_string(),
                port,
            }),
            Err(_) if is_host_name(host) => Ok(Self {
                host: host.to_ascii_lowercase(),
                port,
            }),
            Err(_) => Err(wrong()),
        }
    }

    /// Returns the host name or IP address. An IPv6 address has no brackets.
    pub fn host(&self) -> &str {
        &self.host
    }

    pub const fn port(&self) -> u16 {
        self.port
    }
}

/// Returns whether `host` is a valid RFC 1123 host name, also allowing the underscores of container networks. A name
/// without letters is rejected as a mistyped IP address.
fn is_host_name(host: &str) -> bool {
    let label = |label: &str| {
        (1..=LABEL_CHARACTERS_MAX).contains(&label.len())
            && label
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    host.len() <= HOST_CHARACTERS_MAX
        && host.strip_suffix('.').unwrap_or(host).split('.').all(label)
        && host.chars().any(|c| c.is_ascii_alphabetic())
}

impl FromStr for PeerAddress {
    type Err = PeerAddressError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let wrong = || PeerAddressError(shortened(text, 80));
        let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
        let host = match host.strip_prefix('[') {
            Some(rest) => {
                let inner = rest.strip_suffix(']').ok_or_else(wrong)?;
                inner.parse::<Ipv6Addr>().map_err(|_| wrong())?;
                inner
            }
            None if host.contains(':') => return Err(wrong()),
            None => host,
        };
        if port.is_empty() || !port.bytes().all(|b| b.is_ascii_digit()) {
            return Err(wrong());
        }
        Self::new(host, port.parse().map_err(|_| wrong())?).map_err(|_| wrong())
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl Serialize for PeerAddress {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PeerAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_both_kinds_of_address_are_read_and_written_back() {
        for text in [
            "127.0.0.1:30300",
            "node-0.agency_a.svc.cluster.local:30300",
            "[::1]:1",
            "a:65535",
            "a.b.:7",
        ] {
            assert_eq!(text.parse::<PeerAddress>().unwrap().to_string(), text);
        }
        assert_eq!("[0:0::1]:5".parse::<PeerAddress>().unwrap().to_string(), "[::1]:5");
        assert_eq!("Node.Example:5".parse::<PeerAddress>().unwrap().host(), "node.example");
    }

    #[test]
    fn peer_address_is_refused_when_malformed() {
        let long = format!("{}:1", "a".repeat(64));
        for text in [
            "", "a", "a:", ":1", "a:0", "a:65536", "a:+1", "::1:5", "[::1:5", "[a]:5", "1.2.3:5", "a b:5", "-a:5",
            "a..b:5", &long,
        ] {
            assert!(text.parse::<PeerAddress>().is_err(), "{text:?}");
        }
    }
}
