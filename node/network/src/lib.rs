//! The peer-to-peer network of a node. It keeps mutually authenticated TLS 1.3 connections to other nodes and carries
//! messages over them, without any knowledge of ledgers or consensus.
//!
//! Two nodes share two connections, called *lanes*: one for consensus messages and one for bulk data, so that large
//! transfers do not delay votes. A message travels as a *frame*, which is addressed to a *group* (one ledger) and a
//! *module* (the receiving component, such as block sync). Every node's certificate must lead to a *chain certificate*,
//! a root certificate of the consortium.
//!
//! ```text
//! connecting:  dialer, listener ──▶ handshake (tls, verify, hello) ──▶ table
//! sending:     handle ──▶ queue ──▶ connection ──TLS──▶ peer
//! receiving:   inbox ◀── routes ◀── connection ◀──TLS── peer
//! ```
//!
//! Start with `Network::start`, which returns a `NetworkHandle`.
//!
//! # Invariants
//!
//! - A peer is identified by its public key, the *nodeID*, and never by a name or an address. Behind a proxy, many
//!   peers share one address in both directions, so nobody is refused because of an address.
//! - Every peer passes [`verify_peer`], and every client with a certificate passes [`verify_client`].
//! - A group that is not public is announced only to its members, and to peers that already know its genesis hash.
//! - Reading from a peer never waits for a module, and sending never waits for a peer. Full queues drop frames.
//! - Everything that a peer can cause to grow is bounded; see [`Limits`].
//!
//! # Modules
//!
//! - `handle` and `api` are the public interface. `config` holds the fixed configuration, and `settings` the reloadable
//!   part.
//! - `dialer` and `listener` open TCP connections, and `handshake` authenticates them with `tls` and `hello`. `edition`
//!   selects the standard or the SM algorithms. `probe` finds out which node answers at an address, without connecting as
//!   a peer.
//! - `verify` and `agency` check certificates against the roots in `trust` and the blacklist and whitelist in `lists`.
//!   `refusal` has the reasons for rejecting a peer, and `certificate_update` renews certificates on an open
//!   connection.
//! - `table` tracks the connected peers. `connection` reads and writes their messages in the format of `frame`.
//! - `queue` holds outgoing frames, and `routes` delivers each incoming frame to an `inbox`.
//! - `budget` and `non_members` limit incoming traffic, and `outgoing` limits outgoing bandwidth.
//! - `context` holds the shared state, `metrics` the Prometheus metrics, and `fuzzing` the entry points of the fuzz
//!   targets.

mod handle;

mod api;
mod config;
mod edition;
mod lists;
mod refusal;
mod remote_key;
mod settings;

mod agency;
mod tls;
mod trust;
mod verify;

mod budget;
mod certificate_update;
mod connection;
mod context;
mod dialer;
mod frame;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod handshake;
mod hello;
mod inbox;
mod listener;
mod metrics;
mod non_members;
mod outgoing;
mod probe;
mod queue;
mod routes;
mod table;

pub use agency::AgencyRefusal;
pub use althing_types::config::Blacklist;
pub use api::{
    BroadcastOutcome, Inbound, Lane, MAX_GROUPS, MAX_SOFTWARE_BYTES, NetworkEvent, PeerIdentity, PeerInfo, SendOutcome,
    ServedGroup,
};
pub use config::{Config, Limits, Timing};
pub use edition::TlsEdition;
pub use handle::{Network, NetworkHandle, ReloadOutcome, StartError};
pub use hello::PEER_PROTOCOLS;
pub use inbox::Inbox;
pub use lists::{Lists, Serial};
pub use probe::presented_node_id;
pub use refusal::{Direction, Refusal, RefusalReason, RefusalRecord};
pub use routes::Listener;
pub use rustls::pki_types::CertificateDer;
pub use settings::{DialTarget, PemText, Settings, SettingsError, TlsKey};
pub use trust::TrustSet;
pub use verify::{ClientIdentity, not_after, verify_client, verify_peer};
