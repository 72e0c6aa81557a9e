//! Finds the constants in EVM bytecode.

use std::collections::BTreeSet;

/// Returns 0 and the operands of all `PUSH1` to `PUSH4` instructions in EVM bytecode, which include the contract's
/// function selectors. Short pushes count because compilers drop a selector's leading zero bytes.
pub(crate) fn pushed_numbers(mut code: &[u8]) -> BTreeSet<u32> {
    let mut numbers = BTreeSet::from([0]);
    while let [opcode, rest @ ..] = code {
        let length = if (0x60..=0x7f).contains(opcode) {
            usize::from(opcode - 0x5f)
        } else {
            0
        };
        let (operand, rest) = rest.split_at(length.min(rest.len()));
        if (1..=4).contains(&length) {
            numbers.insert(operand.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)));
        }
        code = rest;
    }
    numbers
}
