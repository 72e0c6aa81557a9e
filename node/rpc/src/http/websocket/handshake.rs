//! Finds the exact point in the byte stream at which a connection switches from HTTP to WebSocket frames.

use parking_lot::Mutex;

use crate::limits::permits::ClientId;

/// Tracks whether the HTTP server has read past the headers of the current request. Such bytes would reach the
/// WebSocket decoder unchecked, so an upgrade is safe only if there are none. A client must not send any (RFC 6455,
/// 4.1).
#[derive(Debug, Default)]
pub(crate) struct Handshake {
    position: Mutex<Position>,
    /// The client that has asked for the upgrade. With a token, it is not the client of the connection.
    client: Mutex<Option<ClientId>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Position {
    #[default]
    InLine,
    AfterLine,
    AfterHead,
    BeyondHead,
    Upgraded,
}

impl Handshake {
    pub(super) fn record_read(&self, bytes: &[u8]) {
        let mut position = self.position.lock();
        for byte in bytes {
            *position = match (*position, byte) {
                (Position::BeyondHead | Position::Upgraded, _) => return,
                (Position::AfterHead, _) => Position::BeyondHead,
                (Position::AfterLine, b'\n') => Position::AfterHead,
                (Position::InLine, b'\n') | (Position::AfterLine, b'\r') => Position::AfterLine,
                _ => Position::InLine,
            };
        }
    }

    pub(super) fn record_write(&self) {
        let mut position = self.position.lock();
        if *position != Position::Upgraded {
            // A part of the next head may be read already: its end must never be missed.
            *position = Position::AfterLine;
        }
    }

    /// Switches the connection to WebSocket frames. Returns false, and changes nothing, unless reading stopped exactly
    /// at the end of the request's headers.
    pub(crate) fn upgrade(&self) -> bool {
        let mut position = self.position.lock();
        let is_at_end = *position == Position::AfterHead;
        if is_at_end {
            *position = Position::Upgraded;
        }
        is_at_end
    }

    /// Names the client to which the messages after the upgrade are charged. Call it before [`Self::upgrade`].
    pub(crate) fn set_client(&self, client_id: ClientId) {
        *self.client.lock() = Some(client_id);
    }

    pub(super) fn take_client(&self) -> Option<ClientId> {
        self.client.lock().take()
    }

    pub(super) fn is_upgraded(&self) -> bool {
        *self.position.lock() == Position::Upgraded
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upgrade_succeeds_only_when_the_head_was_read_last() {
        for (bytes, succeeds) in [
            ("GET\r\na: b\r\n\r\n", true),
            ("GET\n\n", true),
            ("\r\nframe\n\n", false),
            ("GET\r\n", false),
            ("GET\r\n\r\nx\r\n\r\n", false),
        ] {
            let handshake = Handshake::default();
            handshake.record_read(b"POST\r\n\r\n{}");
            handshake.record_write();
            handshake.record_read(bytes.as_bytes());
            assert_eq!(handshake.upgrade(), succeeds, "{bytes:?}");
        }
    }
}
