//! A build of `althing-node` with one extension: a system contract that keeps a counter for each account.
//!
//! docs/guides/extensions.md shows how to build it, and how to switch the extension on in a group.

use std::process::ExitCode;

use althing_node::extension::alloy_sol_types::{SolInterface, SolValue, sol};
use althing_node::extension::{Address, B256, Context, Extension, Failure, U256};
use althing_node::program::{self, Allocator};
use althing_node::release::Release;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    // When you add a version, keep the earlier ones in this list. Nodes need them to execute old blocks.
    program::main(Release::THIS.with_extensions(&[COUNTER]))
}

sol! {
    #![sol(alloy_sol_types = althing_node::extension::alloy_sol_types)]

    /// The interface through which contracts and clients call the extension.
    interface Counter {
        event Added(address indexed account, uint256 count);

        /// Adds to the caller's counter, and returns the new count.
        function add(uint256 amount) returns (uint256);
        /// Returns the count of an account.
        function count(address account) view returns (uint256);
    }
}

use Counter::CounterCalls;

const COUNTER: Extension = Extension {
    name: "counter",
    version: 1,
    functions: CounterCalls::SIGNATURES,
    run,
};

/// The gas for decoding a call and for its arithmetic. The context charges for hashes, storage and events itself.
const COMPUTATION_GAS: u64 = 100;

/// Executes one call.
fn run(context: &mut Context<'_, '_>, input: &[u8]) -> Result<Vec<u8>, Failure> {
    // Pay before computing, so that a call without gas cannot keep a node busy.
    context.charge(COMPUTATION_GAS)?;
    let call = CounterCalls::abi_decode(input).map_err(|_| Failure::revert("unknown function or wrong arguments"))?;
    let count = match call {
        CounterCalls::add(call) => add(context, call.amount)?,
        CounterCalls::count(call) => {
            let slot = slot_of(context, call.account)?;
            context.load(slot)?
        }
    };
    Ok(count.abi_encode())
}

/// Adds `amount` to the caller's counter. In a static call, `store` fails.
fn add(context: &mut Context<'_, '_>, amount: U256) -> Result<U256, Failure> {
    let account = context.caller();
    let slot = slot_of(context, account)?;
    let count = context.load(slot)?.checked_add(amount);
    let count = count.ok_or_else(|| Failure::revert("the counter would overflow"))?;
    context.store(slot, count)?;
    context.emit(&Counter::Added { account, count })?;
    Ok(count)
}

/// Returns the slot of an account's counter. The prefix leaves room for other data in a later version.
fn slot_of(context: &mut Context<'_, '_>, account: Address) -> Result<B256, Failure> {
    context.hash(&[b"count", account.as_slice()].concat())
}
