//! Calls the recipient of a message from another group (spec/links.md 5).
//!
//! A system contract makes no calls. A transaction that asks the gateway to execute a message therefore runs a short EVM
//! program at the gateway's address. The program has the gateway take the message out of its inbox, and calls the recipient.
//! If that fails, the whole transaction reverts, so the message stays.

use std::sync::LazyLock;

use alloy_primitives::{Address, address, hex, keccak256};
use alloy_sol_types::SolCall;
use althing_link::abi::{GATEWAY, Gateway};
use revm::bytecode::Bytecode;
use revm::interpreter::interpreter_action::{FrameInit, FrameInput};

use crate::host::Host;
use crate::system::canonical_selector;

/// The reserved address that traces show as the origin of [`PROGRAM`]. No contract is there.
const PROGRAM_ADDRESS: Address = address!("0000000000000000000000000000000000001103");

const PROGRAM: [u8; 71] = hex!(
    // Pass the input to the gateway itself, and copy its answer: the recipient, its gas and its input.
    "365f5f37 5f5f365f5f305af1 3d5f5f3e 15 6043 57"
    // Keep the selector of that input.
    "604051 60e01c"
    // Call the recipient, and copy its answer.
    "5f5f 60403d03 6040 5f 5f51 602051 f1 3d5f5f3e 15 6043 57"
    // The answer must be a word that begins with the selector.
    "5f51 60e01c 14 15 3d602011 17 6043 57 00 0000"
    // At 0x43: revert with the last answer.
    "5b 3d5ffd"
);

static BYTECODE: LazyLock<Bytecode> = LazyLock::new(|| Bytecode::new_legacy(PROGRAM.into()));

/// Turns a transaction's first `frame` into a delivery, if it asks the gateway to execute a message.
///
/// The gateway then replaces the signer for the rest of the transaction. Permissions and `tx.origin` would otherwise lend the
/// recipient whatever rights its relayer has.
pub(crate) fn prepare(host: &mut Host<'_>, frame: &mut FrameInit) {
    let FrameInput::Call(inputs) = &mut frame.frame_input else {
        return;
    };
    let is_execution = || canonical_selector(&host.tx.data) == Some(Gateway::executeCall::SELECTOR);
    if frame.depth == 0 && inputs.bytecode_address == GATEWAY && !inputs.transfers_value() && is_execution() {
        inputs.bytecode_address = PROGRAM_ADDRESS;
        inputs.known_bytecode = (keccak256(PROGRAM), BYTECODE.clone());
        host.tx.caller = GATEWAY;
    }
}
