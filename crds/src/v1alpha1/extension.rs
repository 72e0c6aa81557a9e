//! The extensions of a Group: system contracts that users have compiled into their own image of the node.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The addresses that an extension may have: 0x5001, and 0x5007 to 0xffff.
const ADDRESS: &str = "^0x(500[17-9a-f]|50[1-9a-f][0-9a-f]|5[1-9a-f][0-9a-f]{2}|[6-9a-f][0-9a-f]{3})$";

/// An extension that is switched on from the genesis block.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct GenesisExtension {
    /// The extension's name, as `althing-node supports` prints it.
    #[schemars(length(min = 1, max = 32), regex(pattern = "^[a-z][-a-z0-9]*$"))]
    pub name: String,
    /// The extension's version.
    #[schemars(range(min = 1, max = 2_147_483_647))]
    pub version: i32,
    /// The address at which contracts call the extension: `"0x5001"`, or from `"0x5007"` to `"0xffff"`.
    #[schemars(length(equal = 6), regex(pattern = ADDRESS))]
    pub address: String,
}

/// The version that an extension should have.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct AgreedExtension {
    /// The extension's name, as `althing-node supports` prints it.
    #[schemars(length(min = 1, max = 32), regex(pattern = "^[a-z][-a-z0-9]*$"))]
    pub name: String,
    /// The desired version; 0 switches the extension off, and keeps its storage.
    #[schemars(range(min = 0, max = 2_147_483_647))]
    pub version: i32,
    /// The address at which contracts call the extension: `"0x5001"`, or from `"0x5007"` to `"0xffff"`. It never changes.
    #[schemars(length(equal = 6), regex(pattern = ADDRESS))]
    pub address: String,
    /// The number of this change: the count of votes that have changed this extension, plus one. The first change has the
    /// number 1.
    #[schemars(range(min = 1, max = 9_007_199_254_740_991_i64))]
    pub change: i64,
}
