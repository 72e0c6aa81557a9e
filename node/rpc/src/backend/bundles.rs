//! The types of `althing_exchangeBundles`. A *bundle* holds an agency's public data, such as certificates and
//! addresses; nodes relay bundles between the agencies' operators (spec/governance.md 3).

use alloy_primitives::B512;
use althing_types::{B256, Bytes};
use serde::{Deserialize, Serialize};

/// An agency's certificates, governance accounts and network addresses, signed by its operator for the other agencies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    pub certificate: Bytes,
    pub sequence: u64,
    /// The signed description of the agency (certificates, accounts and addresses), which the node relays without
    /// parsing.
    pub body: Bytes,
    pub signature: B512,
}

/// The result of `althing_exchangeBundles`, with which the operator and the node exchange agencies' signed bundles of
/// certificates and addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct BundleExchange {
    /// The digests of all agency bundles (signed certificates and addresses) that the node stores.
    pub held: Vec<B256>,
    /// The agency bundles (signed certificates and addresses) that the node has and the caller lacks. The list may be
    /// truncated.
    pub bundles: Vec<SignedBundle>,
    /// An explanation for each submitted agency bundle (signed certificates and addresses) that the node rejected.
    pub refusals: Vec<String>,
}
