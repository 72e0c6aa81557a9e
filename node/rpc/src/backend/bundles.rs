//! The bundles that a node passes between its operator and its peers (spec/governance.md 3).

use alloy_primitives::B512;
use althing_types::{B256, Bytes};
use serde::{Deserialize, Serialize};

/// An agency's public facts, as its operator signed them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    pub certificate: Bytes,
    pub sequence: u64,
    /// Text that the node does not read.
    pub body: Bytes,
    pub signature: B512,
}

/// The result of `althing_exchangeBundles`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct BundleExchange {
    /// The digests of all bundles that the node holds.
    pub held: Vec<B256>,
    /// The first of those that the caller does not know.
    pub bundles: Vec<SignedBundle>,
    /// A sentence for each given bundle that the node did not take.
    pub refusals: Vec<String>,
}
