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
    /// The set of TLS algorithms, standard or SM. All nodes of a consortium must use the same one.
    pub edition: TlsEdition,
    /// The address on which to listen for peers. Port 0 selects any free port, which
    /// [`local_address`](crate::NetworkHandle::local_address) then reports.
    pub listen: SocketAddr,
    /// The software version sent to peers, at most [`MAX_SOFTWARE_BYTES`](crate::MAX_SOFTWARE_BYTES) bytes.
    pub software: String,
    /// The range of peer protocol versions that this program supports.
    pub protocols: RangeInclusive<u16>,
    /// The limits on connections, queues and traffic. The defaults suit a node with a few hundred peers.
    pub limits: Limits,
    /// The timeouts and intervals for handshakes, heartbeats, redialling and bans.
    pub timing: Timing,
}

impl Config {
    /// Creates a configuration with the default limits and timeouts. `software` is the version string that is sent to
    /// peers.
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

/// Upper bounds on the connections, memory and bandwidth that peers and local callers can use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of connected peers.
    pub peers: usize,
    /// The maximum number of inbound handshakes in progress at once. A further one evicts one of them.
    pub handshakes: usize,
    /// The maximum payload of a frame in bytes, for receiving components (modules) that have no entry in
    /// `module_payload_bytes`. The default has room for a block of 4 MiB with its proof.
    pub payload_bytes: usize,
    /// Overrides of the maximum payload size in bytes, keyed by the number of the receiving module.
    pub module_payload_bytes: BTreeMap<u16, usize>,
    /// The maximum number of frames in the send queue of one connection.
    pub queue_frames: usize,
    /// The maximum number of bytes in the send queue of one connection.
    pub queue_bytes: usize,
    /// The maximum number of received bytes in the inbox of one component, such as a group's block sync. Above it, the
    /// oldest frames of the peer with the most bytes are dropped.
    pub inbound_bytes: usize,
    /// The maximum number of bytes per second to read from each connection to a peer. Reading pauses above it.
    pub bytes_per_second: u64,
    /// The maximum number of frames per second to read from each connection to a peer. It is far above the normal rate
    /// of votes, so consensus messages are throttled only in a flood.
    pub frames_per_second: u64,
    /// The limit on the total outgoing bandwidth in bytes per second, or `None` for no limit. Above it, messages
    /// between client applications (AMOP) fail with [`SendOutcome::OverBandwidth`](crate::SendOutcome::OverBandwidth).
    pub outgoing_bytes_per_second: Option<u64>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            peers: 256,
            handshakes: 128,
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
    /// Returns the maximum payload size of a frame for `module`, in bytes.
    pub fn payload_bytes_of(&self, module: u16) -> usize {
        self.module_payload_bytes
            .get(&module)
            .copied()
            .unwrap_or(self.payload_bytes)
    }
}

/// The network's timeouts and intervals for handshakes, heartbeats, redialling and bans.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timing {
    /// The timeout for each phase of connecting: resolving the name, opening the TCP connection, and the TLS handshake
    /// with the exchange of hello messages.
    pub handshake: Duration,
    /// The time without traffic in one direction after which the peer is sent a ping.
    pub heartbeat: Duration,
    /// The time after which a connection is closed if the peer sends nothing or a write makes no progress.
    pub idle: Duration,
    /// How long an existing connection has to answer a ping when a second one arrives with the same nodeID. Without an
    /// answer, the new connection replaces it.
    pub probe: Duration,
    /// The first pause before dialling an address again; it doubles with jitter.
    pub redial_min: Duration,
    /// The longest pause before dialling an address again.
    pub redial_max: Duration,
    /// How long a peer is banned after its first malformed frame. The duration doubles with each further offence, up to
    /// 64 times this value.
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
