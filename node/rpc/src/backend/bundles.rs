//! The types of `althing_exchangeBundles`. A *bundle* holds either an agency's public data, such as certificates and
//! addresses, or its data about one group. Nodes relay bundles between the agencies' operators (spec/governance.md 3).

use alloy_primitives::B512;
use althing_types::{B256, Bytes};
use serde::{Deserialize, Serialize};

/// An agency's public data or its data about one group, signed by its operator for other agencies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedBundle {
    /// The agency certificate in PEM.
    pub certificate: Bytes,
    pub sequence: u64,
    /// The number of the group that the bundle is about. It is 0, and omitted, in a public bundle.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub group: u32,
    /// The hashes of the agency keys whose nodes may read a group bundle. It is empty, and omitted, in a public bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub audience: Vec<B256>,
    /// The signed data, which the node relays without parsing.
    pub body: Bytes,
    pub signature: B512,
}

const fn is_zero(group: &u32) -> bool {
    *group == 0
}

/// The result of `althing_exchangeBundles`, with which the operator and the node exchange agencies' signed bundles.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct BundleExchange {
    /// The digests of all bundles that the node stores.
    pub held: Vec<B256>,
    /// The bundles that the node has and the caller lacks. The list may be truncated, and the caller then asks again.
    pub bundles: Vec<SignedBundle>,
    /// An explanation for each submitted bundle that the node rejected.
    pub refusals: Vec<String>,
}
