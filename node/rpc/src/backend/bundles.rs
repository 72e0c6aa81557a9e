//! The types of `althing_exchangeBundles`. A *bundle* holds an agency's public facts, such as certificates and
//! addresses; nodes relay bundles between the agencies' operators (spec/governance.md 3).

use alloy_primitives::B512;
use althing_types::{B256, Bytes};
use serde::{Deserialize, Serialize};

/// An agency's public facts (certificates, accounts and addresses), signed by its operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    pub certificate: Bytes,
    pub sequence: u64,
    /// The bundle's content, which the node relays without parsing.
    pub body: Bytes,
    pub signature: B512,
}

/// The result of `althing_exchangeBundles`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct BundleExchange {
    /// The digests of all bundles that the node holds.
    pub held: Vec<B256>,
    /// Bundles that the node holds and the caller does not have yet. The list may be truncated.
    pub bundles: Vec<SignedBundle>,
    /// An explanation for each submitted bundle that the node rejected.
    pub refusals: Vec<String>,
}
