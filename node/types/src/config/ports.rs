//! The four ports on which a node listens, and the environment variable that overrides them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The name of the environment variable that sets a node's [`Ports`]. It takes precedence over `config.ini`.
pub const PORTS_VARIABLE: &str = "ALTHING_PORTS";

/// The TCP ports on which one node listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ports {
    /// The port for connections between nodes.
    pub p2p: u16,
    /// The port for FISCO's SDK protocol, the channel.
    pub channel: u16,
    /// The port for JSON-RPC over HTTP and WebSocket.
    pub rpc: u16,
    /// The port for `/metrics`, `/livez` and `/readyz`.
    pub metrics: u16,
}

impl Ports {
    /// The default ports, which the first node on a machine and every node on Kubernetes use.
    pub const FIRST: Self = Self {
        p2p: 30300,
        channel: 20200,
        rpc: 8545,
        metrics: 9545,
    };

    /// Returns the ports in the order p2p, channel, rpc, metrics.
    pub const fn all(&self) -> [u16; 4] {
        [self.p2p, self.channel, self.rpc, self.metrics]
    }
}

/// The error for a string that cannot be parsed as [`Ports`]: four non-zero ports, separated by commas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "accepted are the p2p, channel, RPC and metrics ports, each from 1 to 65535, such as {}",
    Ports::FIRST
)]
pub struct PortsError;

/// Formats the ports as a comma-separated list, in the order of [`Ports::all`].
impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.all().map(|port| port.to_string()).join(","))
    }
}

impl FromStr for Ports {
    type Err = PortsError;

    fn from_str(text: &str) -> Result<Self, PortsError> {
        let ports = text.split(',').map(|port| port.parse().ok().filter(|port| *port > 0));
        match ports.collect::<Option<Vec<u16>>>().as_deref() {
            Some(&[p2p, channel, rpc, metrics]) => Ok(Self {
                p2p,
                channel,
                rpc,
                metrics,
            }),
            _ => Err(PortsError),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_read_as_written_and_refused_when_malformed() {
        assert_eq!(Ports::FIRST.to_string().parse(), Ok(Ports::FIRST));
        for text in ["", "1,2,3", "1,2,3,4,5", "0,2,3,4", "1,2,3,65536"] {
            assert_eq!(text.parse::<Ports>(), Err(PortsError), "{text}");
        }
    }
}
