//! The settings that can be reloaded while the network runs: certificates, trusted roots, the blacklist and whitelist,
//! and the peers to dial. The caller reads and watches the files, and passes their contents in.

use std::fmt;
use std::sync::Arc;

use althing_crypto::{Curve, SigningKey};
use althing_types::NodeId;
use althing_types::config::PeerAddress;
use zeroize::Zeroizing;

use crate::lists::Lists;
use crate::refusal::Refusal;

/// The contents of a PEM file, with its name for error messages. The contents are never printed, and are zeroed on
/// drop.
#[derive(Clone, PartialEq, Eq)]
pub struct PemText {
    file: String,
    text: Zeroizing<String>,
}

impl PemText {
    /// Wraps the PEM `text` that was read from the file named `file`.
    pub fn new(file: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            file: file.into(),
            text: Zeroizing::new(text.into()),
        }
    }

    /// Returns the file name that is used in error messages.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the contents of the PEM file.
    pub fn bytes(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

impl fmt::Debug for PemText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PemText")
            .field("file", &self.file)
            .finish_non_exhaustive()
    }
}

/// Where to dial a peer: a host name or address with a port, resolved again on every dial.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DialTarget {
    /// The peer's host name or IP address with its port, such as `10.0.0.1:30300` or `[::1]:30300`. A host name
    /// is also sent as the TLS server name (SNI).
    pub address: String,
    /// The nodeID that the peer at this address must have. `None` accepts any node that the blacklist and whitelist
    /// allow.
    pub node_id: Option<NodeId>,
}

impl From<PeerAddress> for DialTarget {
    fn from(address: PeerAddress) -> Self {
        Self {
            address: address.to_string(),
            node_id: None,
        }
    }
}

/// The key with which a node signs its TLS handshakes.
#[derive(Debug, Clone)]
pub enum TlsKey {
    /// A private key in PKCS#8 or SEC 1 format. It must be on the consortium's curve, P-256 or SM2.
    Pem(PemText),
    /// A P-256 key that may be slow or fail, such as one in a hardware security module. It needs a runtime with several
    /// threads.
    Remote {
        /// The name of the file that refers to the key, for error messages.
        file: String,
        key: Arc<dyn SigningKey>,
    },
}

impl TlsKey {
    pub(crate) fn file(&self) -> &str {
        match self {
            Self::Pem(pem) => pem.file(),
            Self::Remote { file, .. } => file,
        }
    }
}

impl From<PemText> for TlsKey {
    fn from(pem: PemText) -> Self {
        Self::Pem(pem)
    }
}

/// The network settings that can be reloaded without a restart.
#[derive(Debug, Clone)]
pub struct Settings {
    /// This node's certificate, followed by its intermediate certificates and optionally the root.
    pub certificate: PemText,
    /// This node's key.
    pub key: TlsKey,
    /// This node's expected nodeID, from the file `node.nodeid`. If it is given, the certificate must match it.
    pub node_id: Option<NodeId>,
    /// The trusted root (chain) certificates. There are several while a root is being rotated.
    pub roots: Vec<PemText>,
    /// The blacklist and whitelist that control which peers may connect.
    pub lists: Lists,
    /// The peers to dial. Unlisted peers may still connect to this node.
    pub peers: Vec<DialTarget>,
}

/// The reason why network settings are unusable. After a failed reload, the previous settings remain in effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// A file contains malformed PEM, or no PEM block of the expected kind.
    #[error("{file}: found {found}, accepted is {accepted}")]
    Pem {
        file: String,
        found: String,
        /// A description of the contents that the file should have.
        accepted: &'static str,
    },
    /// No trusted root (chain) certificate is configured.
    #[error("no chain certificate is configured; give at least one (ca.crt or gmca.crt), or no peer can be trusted")]
    NoRoots,
    /// A configured root certificate is unusable, for example because it is not a CA certificate.
    #[error("{file}: certificate {number} is not a chain certificate: {found}; accepted is a CA certificate (CA:TRUE)")]
    Root {
        file: String,
        /// The position of the unusable certificate in the file, counted from 1.
        number: usize,
        found: String,
    },
    /// The private key cannot be used.
    #[error("{file}: the private key cannot be used: {found}; accepted is an unencrypted {curve} key, PKCS#8 or SEC 1")]
    Key {
        file: String,
        found: String,
        /// The elliptic curve that the node's key must use.
        curve: Curve,
    },
    /// The private key does not match the public key in the node's certificate.
    #[error(
        "{key_file}: this private key does not belong to the certificate in {certificate_file}, whose nodeID is {node_id}; put back the key it was issued for, or have a certificate issued for this key"
    )]
    KeyMismatch {
        /// The name of the file that holds the private key.
        key_file: String,
        /// The name of the file that holds the certificate.
        certificate_file: String,
        /// The nodeID (public key) in the certificate.
        node_id: NodeId,
    },
    /// The certificate is for a different nodeID than this node's.
    #[error(
        "{file}: the certificate's nodeID is {found}, but this node's is {expected}; a renewal keeps the key, so have the certificate \
        issued for the node's existing key"
    )]
    NodeId {
        /// The name of the file that holds the certificate.
        file: String,
        /// The nodeID in the certificate.
        found: NodeId,
        /// The nodeID that this node is running with, or is configured to have.
        expected: NodeId,
    },
    /// This node's own certificate fails verification, so every peer would refuse it.
    #[error("{file}: our own certificate would be refused by every peer: {refusal}")]
    OwnCertificate {
        /// The name of the file that holds the certificate.
        file: String,
        refusal: Refusal,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_a_host_and_a_port() {
        for good in ["node-0.trade.svc:30300", "10.0.0.1:1", "[::1]:30300"] {
            assert_eq!(DialTarget::from(good.parse::<PeerAddress>().unwrap()).address, good);
        }
        for bad in [
            "",
            "host",
            "host:",
            ":30300",
            "host:0",
            "host:65536",
            "::1:30300",
            "a b:1",
        ] {
            assert!(bad.parse::<PeerAddress>().is_err(), "{bad}");
        }
    }

    #[test]
    fn a_private_key_is_never_printed() {
        let key = PemText::new("node.key", "secret words");
        assert_eq!(format!("{key:?}"), r#"PemText { file: "node.key", .. }"#);
    }
}
