//! A small extension, which generated programs and the simulator's clients call.

use alloy_sol_types::{SolInterface, SolValue, sol};
use althing_execution::extension::{Context, Extension, Failure, U256};
use althing_types::Address;
use althing_types::extension::{ExtensionSetting, Extensions};

sol! {
    interface Tally {
        event Added(address indexed caller, uint256 sum);

        /// Adds to the number under a key.
        function add(uint256 key, uint256 amount) returns (uint256);
        /// Adds like `add`, and ignores every error of the node.
        function addCarelessly(uint256 key, uint256 amount) returns (uint256);
        /// Adds like `add`, and then reverts.
        function addAndRevert(uint256 key, uint256 amount);
        function sumOf(uint256 key) view returns (uint256);
    }
}

use Tally::TallyCalls;

pub const ADDRESS: Address = alloy_primitives::address!("0000000000000000000000000000000000005001");
pub const TALLY: Extension = Extension {
    name: "tally",
    version: 1,
    functions: TallyCalls::SIGNATURES,
    run,
};

/// Returns the setting that switches [`TALLY`] on at [`ADDRESS`].
pub fn setting() -> ExtensionSetting {
    "tally 1 0x5001".parse().expect("the setting is valid")
}

/// Returns the extensions of a group that has only [`setting`].
pub fn switched_on() -> Extensions {
    Extensions::NONE.with(setting()).expect("an empty list has room")
}

fn run(context: &mut Context<'_, '_>, input: &[u8]) -> Result<Vec<u8>, Failure> {
    let sum = match TallyCalls::abi_decode(input).map_err(|_| Failure::revert("unknown function"))? {
        TallyCalls::add(call) => add(context, call.key, call.amount)?,
        TallyCalls::addCarelessly(call) => add(context, call.key, call.amount).unwrap_or_default(),
        TallyCalls::addAndRevert(call) => {
            add(context, call.key, call.amount)?;
            return Err(Failure::revert("as requested"));
        }
        TallyCalls::sumOf(call) => context.load(call.key.into())?,
    };
    Ok(sum.abi_encode())
}

fn add(context: &mut Context<'_, '_>, key: U256, amount: U256) -> Result<U256, Failure> {
    context.charge(100)?;
    let sum = context.load(key.into())?.wrapping_add(amount);
    context.store(key.into(), sum)?;
    let caller = context.caller();
    context.emit(&Tally::Added { caller, sum })?;
    Ok(sum)
}
