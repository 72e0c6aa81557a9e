//! The kinds of certificates, with their usages and lifetimes.
//!
//! | profile | OU | CA | key usage | extended |
//! | --- | --- | --- | --- | --- |
//! | chain | chain | path ≤ 1 | keyCertSign, cRLSign | |
//! | agency | agency | path 0 | keyCertSign, cRLSign, digitalSignature (attestations) | |
//! | node | node | no | digitalSignature, contentCommitment, keyEncipherment | server and client |
//! | listener | listener | no | as node | server |
//! | sdk | sdk | no | as node | client |
//! | admin | admin | no | as node | client |
//! | client authority | client-authority | path 0 | keyCertSign, cRLSign | |

use jiff::SignedDuration;
use serde::{Deserialize, Serialize};

/// The purpose of a certificate, which is written into the organisational unit (OU) of its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The consortium's root certificate, which signs agency certificates.
    Chain,
    /// An agency's intermediate certificate authority.
    Agency,
    Node,
    /// The server certificate of a node's ports for clients.
    Listener,
    /// A client certificate for an application.
    Sdk,
    /// A client certificate for an administrator of nodes.
    Admin,
    /// An agency's self-signed certificate authority for RPC listeners and their clients.
    ClientAuthority,
}

impl Role {
    /// All certificate roles.
    pub const ALL: [Self; 7] = [
        Self::Chain,
        Self::Agency,
        Self::Node,
        Self::Listener,
        Self::Sdk,
        Self::Admin,
        Self::ClientAuthority,
    ];

    /// Returns the role's name as written in a certificate's organisational unit (OU).
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Chain => "chain",
            Self::Agency => "agency",
            Self::Node => "node",
            Self::Listener => "listener",
            Self::Sdk => "sdk",
            Self::Admin => "admin",
            Self::ClientAuthority => "client-authority",
        }
    }

    /// Parses a role from a certificate's organisational unit (OU). Returns `None` for an unknown name.
    pub fn from_unit(unit: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.as_str() == unit)
    }

    /// Returns whether certificates with this role are certificate authorities.
    pub const fn is_ca(self) -> bool {
        matches!(self, Self::Chain | Self::Agency | Self::ClientAuthority)
    }

    /// Returns the default lifetime of a certificate with this role: ten years for the root, five for other authorities
    /// and one for leaf certificates.
    pub const fn validity(self) -> SignedDuration {
        match self {
            Self::Chain => SignedDuration::from_hours(10 * 365 * 24),
            Self::Agency | Self::ClientAuthority => SignedDuration::from_hours(5 * 365 * 24),
            Self::Node | Self::Listener | Self::Sdk | Self::Admin => SignedDuration::from_hours(365 * 24),
        }
    }
}

/// The contents of a certificate other than its key, serial and dates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Profile {
    /// The certificate's role, which determines its organisational unit, basic constraints and key usages.
    pub role: Role,
    /// The subject's organisation (O), which is the consortium's name.
    pub organization: String,
    /// For an agency's certificate, the account with which the agency votes. It is included so that the root's
    /// signature covers it.
    pub governance_account: Option<althing_types::Address>,
}
