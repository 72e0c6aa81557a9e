//! Entry points through which the fuzz targets in `fuzz/` reach the private decoders of peer messages.

use bytes::{Bytes, BytesMut};

use crate::certificate_update::CertificateUpdate;
use crate::frame::take_frame;
use crate::hello::{Hello, decode_groups, decode_refusal};

/// Fuzzes the frame decoder by reading consecutive frames from `data`.
pub fn frame(data: &[u8]) {
    let mut buffer = BytesMut::from(data);
    while let Ok(Some(_)) = take_frame(&mut buffer, |_, _| 1 << 16) {}
}

/// Fuzzes the decoders of a peer's hello and of its later updates.
pub fn handshake(data: &[u8]) {
    let bytes = || Bytes::copy_from_slice(data);
    let _ = Hello::decode(bytes());
    let _ = decode_groups(bytes());
    let _ = decode_refusal(bytes());
    let _ = CertificateUpdate::decode(bytes());
}
