//! Configuration that is fixed while the network runs: the listen address and resource limits.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::edition::TlsEdition;
use crate::hello::PEER_PROTOCOLS;

/// The fixed configuration of a node's network. Reloadable values are in [`Settings`](crate::Settings).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// Must be the same on all peers.
    pub edition: TlsEdition,
    /// Where to accept peers; port 0 takes any free port ([`local_address`](crate::NetworkHandle::local_address)).
    pub listen: SocketAddr,
    /// The software version sent to peers, at most [`MAX_SOFTWARE_BYTES`](crate::MAX_SOFTWARE_BYTES) bytes.
    pub software: String,
    /// The peer protocols that the program speaks.
    pub protocols: RangeInclusive<u16>,
    /// Limits; the defaults suit a node with some hundred peers.
    pub limits: Limits,
    /// Intervals and timeouts.
    pub timing: Timing,
}

impl Config {
    /// The default limits and timing, in this edition, listening at `listen` and calling itself `software`.
    pub fn new(edition: TlsEdition, listen: SocketAddr, software: impl Into<String>) -> Self {
        Self {
            edition,
            listen,
            software: software.into(),
            protocols: PEER_PROTOCOLS,
            limits: Limits::default(),
            timing: Timing::default(),
        }
    }
}

/// A bound on everything a peer or a caller can make grow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Distinct peers with at least one connection.
    pub peers: usize,
    /// Inbound connections whose handshake is not finished.
    pub handshakes: usize,
    /// The same from a single IP address, so that one host cannot take all of them.
    pub handshakes_per_address: usize,
    /// The longest payload of a frame, bytes, for modules without an own entry. Above a block of 4 MiB with its proof.
    pub payload_bytes: usize,
    /// The longest payload by module, bytes.
    pub module_payload_bytes: BTreeMap<u16, usize>,
    /// Frames waiting to be sent, per peer and lane.
    pub queue_frames: usize,
    /// Bytes waiting to be sent, per peer and lane.
    pub queue_bytes: usize,
    /// Received bytes waiting for a module of a group; above it the peer with the most loses its oldest frames.
    pub inbound_bytes: usize,
    /// The byte rate limit per peer and lane; reads are throttled above it.
    pub bytes_per_second: u64,
    /// The frame rate limit per peer and lane; reads are throttled above it. It is far above the rate of votes, so only a flood is
    /// throttled on the consensus lane.
    pub frames_per_second: u64,
    /// The bytes a second to all peers, above which [`SendOutcome::OverBandwidth`](crate::SendOutcome::OverBandwidth) begins.
    pub outgoing_bytes_per_second: Option<u64>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            peers: 256,
            handshakes: 128,
            handshakes_per_address: 32,
            payload_bytes: 8 << 20,
            module_payload_bytes: BTreeMap::new(),
            queue_frames: 8_192,
            queue_bytes: 64 << 20,
            inbound_bytes: 64 << 20,
            bytes_per_second: 128 << 20,
            frames_per_second: 50_000,
            outgoing_bytes_per_second: None,
        }
    }
}

impl Limits {
    /// The longest payload of a frame for `module`, bytes.
    pub fn payload_bytes_of(&self, module: u16) -> usize {
        self.module_payload_bytes
            .get(&module)
            .copied()
            .unwrap_or(self.payload_bytes)
    }
}

/// Intervals and timeouts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timing {
    /// TCP connect, and TLS with hello, each.
    pub handshake: Duration,
    /// A connection silent for this long is pinged.
    pub heartbeat: Duration,
    /// A connection silent, or not taking what we write, for this long is closed.
    pub idle: Duration,
    /// How long a connection has to answer when a second one arrives under its identity.
    pub probe: Duration,
    /// The first pause before dialling an address again; it doubles with jitter.
    pub redial_min: Duration,
    /// The longest pause before dialling an address again.
    pub redial_max: Duration,
    /// How long a peer stays out after its first malformed frame; it doubles up to 64 times with each further one.
    pub penalty: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            handshake: Duration::from_secs(5),
            heartbeat: Duration::from_secs(2),
            idle: Duration::from_secs(10),
            probe: Duration::from_millis(1_500),
            redial_min: Duration::from_millis(200),
            redial_max: Duration::from_secs(3),
            penalty: Duration::from_secs(1),
        }
    }
}
