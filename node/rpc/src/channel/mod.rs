//! The *channel*, the protocol of FISCO's SDKs: binary frames over TLS with client certificates (spec/channel.md). It
//! carries JSON-RPC, pushed receipts, block notifications, event filters and AMOP messages.
//!
//! ```text
//! TLS ─▶ reader ─▶ connection ─┬─ heartbeat, handshake ──────────────────────────────┐
//!                              ├─ requests ─▶ dispatch, as for HTTP and WebSocket ───┤
//!                              │      └─▶ transactions: pool, then pushed receipts ──┼─▶ link ─▶ TLS
//!                              ├─ topics ─▶ blocks ──────────────────────────────────┤
//!                              ├─ messages ◀─▶ amop ────────────────────────────────┤
//!                              └─ events: filters ───────────────────────────────────┘
//! ```
//!
//! A group is accessed only through `Session::group_of`, which checks the client's permissions again before each push.

mod blocks;
mod commits;
mod connection;
mod events;
mod frame;
mod handshake;
mod link;
mod listener;
mod messages;
mod reader;
mod requests;
mod topics;
mod transactions;

pub use listener::ChannelConfig;
pub(crate) use listener::ChannelListener;

/// Fuzzing entry point: splits `data` into channel frames, and runs every body parser on each.
#[cfg(feature = "fuzzing")]
pub(crate) fn decode_all(mut data: &[u8]) {
    let limits = crate::Limits::default();
    while let Some((head, rest)) = data.split_first_chunk() {
        let Ok(header) = frame::Header::parse(head) else { return };
        let (body, rest) = rest.split_at(header.body_bytes.min(rest.len()));
        let _ = handshake::Dialect::negotiate(body);
        let _ = topics::parse(body);
        let _ = messages::parse_verdict(body);
        let _ = events::Registration::parse(body, &limits);
        let _ = requests::parse(body, &limits);
        if body.len() == header.body_bytes {
            let mut encoded = Vec::new();
            header.with_body(body.to_vec().into()).encode(&mut encoded);
            assert!(data.starts_with(&encoded));
        }
        data = rest;
    }
}
