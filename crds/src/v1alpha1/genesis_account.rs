//! The type of the entries in a Group's `spec.genesis.accounts`, the accounts and contracts that exist in block 0.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An account or contract that exists from block 0 on.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
pub struct GenesisAccount {
    /// The address of the account, as a quoted string of `0x` and 40 hex digits.
    #[schemars(length(equal = 42), regex(pattern = "^0x[0-9a-fA-F]{40}$"))]
    pub address: String,
    /// The initial balance in wei, as a quoted string of decimal digits, or of `0x` and hex digits. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 78), regex(pattern = "^([0-9]+|0x[0-9a-fA-F]{1,64})$"))]
    pub balance: Option<String>,
    /// The nonce of the account's first transaction, or of the first contract that it creates. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 9_007_199_254_740_991_i64))]
    pub nonce: Option<i64>,
    /// The runtime bytecode of a contract, as `0x` and hex digits. No constructor is run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 196_608), regex(pattern = "^0x([0-9a-fA-F]{2})*$"))]
    pub code: Option<String>,
    /// The storage of a contract. Keys and values are `0x` and 1 to 64 hex digits, in quotation marks.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend(
        "maxProperties" = 2048,
        "additionalProperties" = {"type": "string", "maxLength": 66, "pattern": "^0x[0-9a-fA-F]{1,64}$"}
    ))]
    pub storage: BTreeMap<String, String>,
}
