//! The message that a node sends its peers after a reload: the hash of its chain certificates, and its own certificates. It lets a live
//! connection rely on current certificates rather than those of its handshake.
//!
//! The connection has proven possession of the node's key, and a renewal keeps the key: certificates over the same key need
//! no new proof.
//!
//! | bytes | field |
//! | --- | --- |
//! | 32 | SHA-256 of the sender's set of chain certificates |
//! | 1 | number of certificates, leaf first |
//! | 2, … | each: length, DER |

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use rustls::pki_types::CertificateDer;

use crate::frame::CONTROL_PAYLOAD_BYTES;
use crate::refusal::{Refusal, RefusalReason};
use crate::tls::Credentials;

/// A message with a node's current certificate chain and the hash of the root certificates that it trusts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CertificateUpdate {
    pub(crate) trust_hash: [u8; 32],
    /// The sender's certificate chain, leaf first as in TLS.
    pub(crate) chain: Vec<CertificateDer<'static>>,
}

impl CertificateUpdate {
    pub(crate) fn of(credentials: &Credentials) -> Self {
        Self {
            trust_hash: *credentials.trust.hash(),
            chain: credentials.chain().to_vec(),
        }
    }

    /// Encodes the update, or returns `None` if the certificates do not fit into a control frame. Peers then see them
    /// only at the next handshake.
    pub(crate) fn encode(&self) -> Option<Bytes> {
        let mut out = BytesMut::new();
        out.put_slice(&self.trust_hash);
        out.put_u8(u8::try_from(self.chain.len()).ok()?);
        for der in &self.chain {
            out.put_u16(u16::try_from(der.len()).ok()?);
            out.put_slice(der);
        }
        (out.len() <= CONTROL_PAYLOAD_BYTES).then(|| out.freeze())
    }

    /// Decodes an update without verifying its certificates. The caller must pass them to [`crate::verify_peer`].
    pub(crate) fn decode(mut bytes: Bytes) -> Result<Self, Refusal> {
        let truncated = || malformed("it ends within its fields");
        let mut trust_hash = [0; 32];
        bytes.try_copy_to_slice(&mut trust_hash).map_err(|_| truncated())?;
        let count = bytes.try_get_u8().map_err(|_| truncated())?;
        let mut chain = Vec::new();
        for _ in 0..count {
            let length = usize::from(bytes.try_get_u16().map_err(|_| truncated())?);
            if bytes.len() < length {
                return Err(truncated());
            }
            chain.push(CertificateDer::from(bytes.split_to(length).to_vec()));
        }
        match bytes.len() {
            0 => Ok(Self { trust_hash, chain }),
            more => Err(malformed(&format!("{more} bytes after it"))),
        }
    }
}

fn malformed(what: &str) -> Refusal {
    Refusal::new(RefusalReason::Malformed, format!("certificate update: {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_update_of_peer_protocol_1_is_read() {
        let recorded = include_bytes!("../../tests/recorded/frames/1/rare/certificates-00");
        let update = CertificateUpdate::decode(Bytes::from_static(recorded)).unwrap();
        assert_eq!(update.trust_hash, [7; 32]);
        assert_eq!(update.chain, [&b"node"[..], b"agency"].map(CertificateDer::from));
    }

    fn update() -> CertificateUpdate {
        CertificateUpdate {
            trust_hash: [7; 32],
            chain: vec![CertificateDer::from(vec![1, 2, 3]), CertificateDer::from(vec![4; 700])],
        }
    }

    #[test]
    fn certificate_update_round_trips() {
        let bytes = update().encode().unwrap();
        assert_eq!(CertificateUpdate::decode(bytes).unwrap(), update());
    }

    #[test]
    fn every_cut_and_every_byte_too_many_is_refused() {
        let bytes = update().encode().unwrap();
        for length in 0..bytes.len() {
            assert!(
                CertificateUpdate::decode(bytes.slice(..length)).is_err(),
                "{length} bytes"
            );
        }
        let longer = Bytes::from([bytes.as_ref(), &[0]].concat());
        assert!(CertificateUpdate::decode(longer).is_err());
    }

    #[test]
    fn more_than_a_frame_holds_is_not_sent() {
        let long = CertificateUpdate {
            chain: vec![CertificateDer::from(vec![0; 60_000]); 2],
            ..update()
        };
        assert_eq!(long.encode(), None);
    }
}
