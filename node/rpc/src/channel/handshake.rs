//! Negotiates the version of the channel protocol, and formats the messages that depend on it.

use althing_types::GroupId;
use serde::Deserialize;
use serde_json::json;

use crate::fisco::FISCO_VERSION;

const VERSION_MAX: u32 = 3;

/// The reason why a client's handshake message is refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum HandshakeError {
    #[error("the handshake: {0}")]
    Malformed(serde_json::Error),
    #[error("the handshake offers the versions {least} to {most}; 1 to {VERSION_MAX} are served")]
    Versions { least: u32, most: u32 },
}

/// The protocol version of a channel connection, as determined by its handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Dialect {
    pub(crate) version: u32,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Offer {
    /// A missing bound is version 1, as in FISCO.
    minimum_support: Option<u32>,
    maximum_support: Option<u32>,
}

impl Dialect {
    /// Protocol version 1, which applies until the client sends a handshake.
    pub(super) const FIRST: Self = Self { version: 1 };

    /// Parses a client's handshake, and selects the highest protocol version that both sides support.
    pub(super) fn negotiate(body: &[u8]) -> Result<Self, HandshakeError> {
        let offer: Offer = serde_json::from_slice(body).map_err(HandshakeError::Malformed)?;
        let least = offer.minimum_support.unwrap_or(1);
        let most = offer.maximum_support.unwrap_or(1);
        let version = most.min(VERSION_MAX);
        if version < least.max(1) {
            return Err(HandshakeError::Versions { least, most });
        }
        Ok(Self { version })
    }

    /// Returns the JSON body of the handshake response.
    pub(super) fn answer(self) -> String {
        json!({"protocol": self.version, "nodeVersion": FISCO_VERSION}).to_string()
    }

    pub(super) const fn heartbeat(self) -> &'static str {
        match self.version {
            1 => "1",
            _ => r#"{"heartBeat":1}"#,
        }
    }

    pub(super) fn block(self, group: GroupId, height: u64) -> String {
        let group = group.get();
        match self.version {
            1 => format!("{group},{height}"),
            _ => format!(r#"{{"groupID":{group},"blockNumber":{height}}}"#),
        }
    }

    /// Returns whether this protocol version reports a rejected transaction with a pushed receipt, rather than a
    /// JSON-RPC error.
    pub(super) const fn refuses_by_receipt(self) -> bool {
        self.version >= 3
    }
}
