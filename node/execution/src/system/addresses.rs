//! The addresses of system contracts that other modules refer to.

use alloy_primitives::{Address, address};
use althing_governance::abi;
pub use althing_governance::fisco_abi::{CHAIN_GOVERNANCE, CONSENSUS, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};

/// The address of FISCO's system contract for SM3 and Keccak-256 hashes and SM2 signature verification.
pub const CRYPTO: Address = address!("0000000000000000000000000000000000005006");
/// The address of Althing's governance contract, whose storage holds the group's governance state.
pub const GOVERNANCE: Address = abi::ADDRESS;

/// The addresses of FISCO's contracts for gas charging and sealer rotation, which are not implemented. Block 0 has
/// placeholder code for them in every protocol version, so this list must not change.
pub(super) const RESERVED: [Address; 2] = [
    address!("0000000000000000000000000000000000001009"),
    address!("0000000000000000000000000000000000001011"),
];
