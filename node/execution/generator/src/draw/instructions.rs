//! Draws operands, and the single instructions that neither call, create nor jump.

use revm::bytecode::opcode::{self as op, OpCode};

use super::scope::{Scope, word};
use super::statement::{Operand, Statement, Variable};
use crate::choices::Choices;

#[rustfmt::skip]
const ARITHMETIC: &[u8] = &[
    op::ADD, op::MUL, op::SUB, op::DIV, op::SDIV, op::MOD, op::SMOD, op::ADDMOD, op::MULMOD, op::EXP, op::SIGNEXTEND,
    op::LT, op::SGT, op::EQ, op::ISZERO, op::XOR, op::NOT, op::BYTE, op::SHL, op::SAR, op::CLZ, op::CALLDATALOAD,
    op::BLOCKHASH, op::BLOBHASH,
];
#[rustfmt::skip]
const ENVIRONMENT: &[u8] = &[
    op::CALLVALUE, op::SELFBALANCE, op::CALLDATASIZE, op::RETURNDATASIZE, op::GAS, op::CODESIZE, op::MSIZE, op::GASPRICE,
    op::TIMESTAMP, op::NUMBER, op::DIFFICULTY, op::GASLIMIT, op::CHAINID, op::BASEFEE, op::BLOBBASEFEE,
];

pub(super) fn opcode(opcode: u8) -> OpCode {
    OpCode::new(opcode).expect("the generator names only opcodes that exist")
}

pub(super) fn statement(code: u8, operands: &[Operand]) -> Statement {
    Statement::Instruction(opcode(code), operands.into())
}

/// Draws an instruction with its operands.
pub(super) fn instruction(choices: &mut Choices<'_>, scope: &Scope) -> Statement {
    let slot = Operand::number(choices.number(0..=2));
    let start = Operand::number(0);
    match choices.index(12) {
        0..=3 => statement(op::SSTORE, &[slot, operand(choices, scope)]),
        4 => statement(op::TSTORE, &[slot, operand(choices, scope)]),
        5 => statement(choices.pick(&[op::SLOAD, op::TLOAD]), &[slot]),
        6 | 7 => {
            let mut operands = vec![start, length(choices, scope)];
            operands.extend(choices.list(0..=4, |choices| operand(choices, scope)));
            statement(op::LOG0 + operands.len() as u8 - 2, &operands)
        }
        8 => {
            let code = choices.pick(&[op::BALANCE, op::EXTCODESIZE, op::EXTCODEHASH]);
            statement(code, &[address(choices, scope)])
        }
        9 => {
            // The copies go behind the variables.
            let target = Operand::number(0x100);
            let length = length(choices, scope);
            match choices.pick(&[op::KECCAK256, op::MLOAD, op::EXTCODECOPY, op::MCOPY, op::RETURNDATACOPY]) {
                op::KECCAK256 => statement(op::KECCAK256, &[start, length]),
                op::MLOAD => statement(op::MLOAD, &[length]),
                op::EXTCODECOPY => statement(op::EXTCODECOPY, &[address(choices, scope), target, start, length]),
                copy => statement(copy, &[target, start, length]),
            }
        }
        _ => {
            let opcode = opcode(choices.pick(ARITHMETIC));
            let operands = (0..opcode.inputs()).map(|_| operand(choices, scope));
            Statement::Instruction(opcode, operands.collect())
        }
    }
}

/// Draws an operand of any kind.
pub(super) fn operand(choices: &mut Choices<'_>, scope: &Scope) -> Operand {
    match choices.index(8) {
        0..=2 => Operand::Constant(word(choices)),
        3..=5 => Operand::Variable(Variable::Result),
        6 => Operand::Environment(choices.pick(ENVIRONMENT)),
        _ => address(choices, scope),
    }
}

/// Draws an operand that is an address.
pub(super) fn address(choices: &mut Choices<'_>, scope: &Scope) -> Operand {
    match choices.index(8) {
        0..=4 => Operand::address(scope.address(choices)),
        5 => Operand::Variable(Variable::Created),
        _ => Operand::Environment(choices.mostly(&[op::ADDRESS, op::CALLER, op::ORIGIN], &[op::COINBASE])),
    }
}

/// Draws the value that a call or a creation sends.
pub(super) fn value(choices: &mut Choices<'_>) -> Operand {
    match choices.index(8) {
        0..=3 => Operand::number(0),
        4 | 5 => Operand::Constant(word(choices)),
        _ => Operand::Environment(choices.pick(&[op::SELFBALANCE, op::CALLVALUE])),
    }
}

/// Draws the length of a range of memory.
pub(super) fn length(choices: &mut Choices<'_>, scope: &Scope) -> Operand {
    let extreme: &[u64] = if scope.is_cheap {
        &[u64::MAX]
    } else {
        &[5_000, 30_000, 300_000, 1 << 32, u64::MAX]
    };
    Operand::number(choices.mostly(&[0, 1, 32, 64, 200], extreme))
}
