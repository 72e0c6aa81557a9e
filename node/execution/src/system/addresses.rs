//! The addresses of system contracts that other modules refer to.

use alloy_primitives::{Address, address};
use althing_governance::abi;
pub use althing_governance::fisco_abi::{CHAIN_GOVERNANCE, CONSENSUS, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};

/// FISCO's hashes and signatures of the SM edition.
pub const CRYPTO: Address = address!("0000000000000000000000000000000000005006");
/// The contract of our own, whose storage holds the governance of the group.
pub const GOVERNANCE: Address = abi::ADDRESS;

/// FISCO's gas charging and working sealers. Block 0 has their stubs in every protocol version, so this list never changes.
pub(super) const RESERVED: [Address; 2] = [
    address!("0000000000000000000000000000000000001009"),
    address!("0000000000000000000000000000000000001011"),
];
