//! The peer-to-peer network of one node. It handles certificates, lanes, groups as numbers and frames as bytes, and contains
//! nothing of ledgers or consensus.
//!
//! ```text
//! shell ──send, broadcast──▶ OutQueue (bounded) ──writer──▶ TLS 1.3 ──▶ peer      two lanes per peer,
//! shell ◀──Inbox (fair)──── routes by group, module ◀──reader── TLS 1.3 ◀── peer  consensus and bulk
//!              ▲ dialer (resolve, back-off), listener ── TLS ── verify_peer ── hello ── peer table
//! ```
//!
//! Invariants: a peer is its key; every peer passes [`verify_peer`], and every client with a certificate
//! [`verify_client`]; a reader never waits for a module, nor a
//! caller for a peer; everything that grows by what a peer sends has a limit in [`Limits`].

mod handle;

mod api;
mod config;
mod edition;
mod lists;
mod refusal;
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
mod queue;
mod routes;
mod table;

pub use api::{
    BroadcastOutcome, Inbound, Lane, MAX_GROUPS, MAX_SOFTWARE_BYTES, NetworkEvent, PeerIdentity, PeerInfo, SendOutcome,
    ServedGroup,
};
pub use config::{Config, Limits, Timing};
pub use edition::TlsEdition;
pub use handle::{Network, NetworkHandle, ReloadOutcome, StartError};
pub use hello::PEER_PROTOCOLS;
pub use inbox::Inbox;
pub use lists::{Blacklist, Lists, Serial, SerialError};
pub use refusal::{Direction, Refusal, RefusalReason, RefusalRecord};
pub use routes::Listener;
pub use rustls::pki_types::CertificateDer;
pub use settings::{PeerAddress, PeerAddressError, PemText, Settings, SettingsError};
pub use trust::TrustSet;
pub use verify::{ClientIdentity, not_after, verify_client, verify_peer};
