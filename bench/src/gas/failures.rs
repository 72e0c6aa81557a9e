//! Operations that fail. A caller can catch a failure and repeat it, so the time until an operation gives up must be paid for too.

use alloy_primitives::hex;

use super::code::{Case, RepeatedCall, push};

const CALL: u8 = 0xf1;
const STATICCALL: u8 = 0xfa;
/// The amounts of gas with which every repeated call is tried, so that it runs out at different steps.
const TOO_LITTLE_GAS: [usize; 5] = [700, 2_000, 6_000, 30_000, 200_000];
/// The gas of a call that fails for another reason. Such a call forfeits all that it was given.
const ENOUGH_GAS: usize = 2_000_000;

/// Returns cases that make the call which `case` repeats, if it has one, in ways that are likely to fail.
pub(super) fn variants(case: &Case) -> Vec<Case> {
    let Some(call) = &case.repeated_call else {
        return Vec::new();
    };
    let variant = |way: &str, setup: &[u8], opcode, gas| {
        let body = [&call.before[..], &attempt(call, opcode, gas)].concat();
        Case::new(&format!("{}; {way}", case.name), &[&call.setup, setup].concat(), &body)
    };
    // MSTORE8 of 0xa5 into the last byte of the input.
    let damage = [
        &hex!("60a5")[..],
        &push(call.input_bytes.saturating_sub(1)),
        &hex!("53"),
    ]
    .concat();
    let mut variants = vec![
        variant("static", &[], STATICCALL, ENOUGH_GAS),
        variant("damaged input", &damage, CALL, ENOUGH_GAS),
    ];
    variants.extend(TOO_LITTLE_GAS.map(|gas| variant(&format!("{gas} gas"), &[], CALL, gas)));
    variants
}

/// Returns code that makes a call with this much gas, and ignores whether it succeeds.
fn attempt(call: &RepeatedCall, opcode: u8, gas: usize) -> Vec<u8> {
    let value: &[u8] = if opcode == CALL { &hex!("5f") } else { &[] };
    let arguments = [&hex!("5f5f")[..], &push(call.input_bytes), &hex!("5f"), value];
    let address = [&hex!("73")[..], call.to.as_slice()];
    [arguments.concat(), address.concat(), push(gas), vec![opcode, 0x50]].concat()
}

/// Returns a case that calls itself with `gas` and one byte of input. The inner call runs `inner`, which fails.
fn failing_frame(name: &str, opcode: u8, gas: usize, inner: &[u8]) -> Case {
    // CALLDATASIZE, ISZERO, PUSH4 outer, JUMPI
    let setup = [&hex!("3615")[..], &push(8 + inner.len()), &hex!("57"), inner].concat();
    let value: &[u8] = if opcode == CALL { &hex!("5f") } else { &[] };
    let body = [&hex!("5f5f60015f")[..], value, &hex!("30"), &push(gas), &[opcode, 0x50]].concat();
    Case::new(name, &setup, &body)
}

/// Returns the cases in which an instruction, a call or a creation fails.
pub(super) fn cases() -> Vec<Case> {
    // GAS, DUP1 and SSTORE or TSTORE, a hundred times, and then REVERT.
    let undone = |opcode: u8| [&[0x5a, 0x80, opcode].repeat(100)[..], &hex!("5f5ffd")].concat();
    vec![
        failing_frame("INVALID in a call", CALL, 100, &hex!("fe")),
        failing_frame("stack underflow in a call", CALL, 100, &hex!("50")),
        failing_frame("stack overflow in a call", CALL, 20_000, &hex!("5b5f600856")),
        failing_frame("bad jump in a call", CALL, 100, &hex!("5f56")),
        failing_frame("memory beyond its gas", CALL, 100, &hex!("630100000051")),
        failing_frame("KECCAK256 beyond its gas", CALL, 210_000, &hex!("621000005f20")),
        failing_frame("cold SLOAD beyond its gas", CALL, 200, &hex!("5a54")),
        failing_frame("SSTORE in a static call", STATICCALL, 30_000, &hex!("5a8055")),
        failing_frame("REVERT of 100 SSTOREs", CALL, 3_000_000, &undone(0x55)),
        failing_frame("REVERT of 100 TSTOREs", CALL, 20_000, &undone(0x5d)),
        failing_frame("CREATE2 at a used address", CALL, 100_000, &hex!("5f6180005f5ff5")),
        Case::new("CALL without the funds", &[], &hex!("5f5f5f5f60ff60ff5af150")),
        Case::new("CREATE without the funds", &[], &hex!("620800005f60fff050")),
        // The initialisation code is PUSH0, PUSH0, REVERT, and then zeros.
        Case::new(
            "CREATE that reverts",
            &hex!("625f5ffd60e81b5f52"),
            &hex!("620800005f5ff050"),
        ),
    ]
}
