//! The small language in which programs are drawn and printed. `assembler` translates it to EVM code.

use std::fmt;

use alloy_primitives::hex;
use althing_types::text::shortened;
use althing_types::{Address, U256};
use revm::bytecode::opcode::OpCode;

use super::functions::Handle;

/// A variable of a program, which is a word of its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Variable {
    /// The result of the latest instruction or call that has one.
    Result,
    /// The result of the latest creation.
    Created,
    /// The address of the latest handle of this kind.
    Handle(Handle),
}

/// An argument of an instruction.
#[derive(Clone, Copy)]
pub(crate) enum Operand {
    Constant(U256),
    /// The result of an instruction without arguments, such as `CALLER`.
    Environment(u8),
    Variable(Variable),
}

impl Operand {
    pub(crate) fn number(number: u64) -> Self {
        Self::Constant(U256::from(number))
    }

    pub(crate) fn address(address: Address) -> Self {
        Self::Constant(address.into_word().into())
    }
}

impl fmt::Debug for Operand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Constant(U256::MAX) => f.write_str("MAX"),
            Self::Constant(number) => write!(f, "{number:#x}"),
            Self::Environment(opcode) => f.write_str(OpCode::name_by_op(*opcode)),
            Self::Variable(variable) => write!(f, "{variable:?}"),
        }
    }
}

/// The input of a call or of a creation.
#[derive(Clone, Default)]
pub(crate) struct Input {
    pub(crate) bytes: Vec<u8>,
    /// What the bytes mean, for the printout of a case.
    description: String,
}

impl Input {
    pub(crate) const fn described(bytes: Vec<u8>, description: String) -> Self {
        Self { bytes, description }
    }

    pub(crate) fn raw(bytes: Vec<u8>) -> Self {
        let description = format!("{} bytes {}", bytes.len(), shortened(&hex::encode(&bytes), 140));
        Self { bytes, description }
    }
}

impl fmt::Debug for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{}>", self.description)
    }
}

/// A call of any kind.
#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) opcode: OpCode,
    pub(crate) to: Operand,
    /// The value to send, if the opcode has one.
    pub(crate) value: Operand,
    pub(crate) gas: Operand,
    pub(crate) input: Input,
    /// The arguments that are replaced when the program runs, by their index.
    pub(crate) replaced: Vec<(usize, Operand)>,
    /// The variable that receives the last word of the output. Whether the call succeeded is in [`Variable::Result`].
    pub(crate) output: Option<Variable>,
}

impl fmt::Debug for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(output) = self.output {
            write!(f, "{output:?} = ")?;
        }
        let Self {
            to, value, gas, input, ..
        } = self;
        write!(
            f,
            "{} {to:?} {input:?} with value {value:?}, gas {gas:?}",
            self.opcode.as_str()
        )?;
        let mut replaced = self.replaced.iter();
        replaced.try_for_each(|(index, operand)| write!(f, ", argument {index} = {operand:?}"))
    }
}

/// One step of a program.
#[derive(Clone)]
pub(crate) enum Statement {
    /// An instruction with its arguments. Its result, if any, goes to [`Variable::Result`].
    Instruction(OpCode, Vec<Operand>),
    Call(Call),
    /// `CREATE`, or `CREATE2` if there is a salt.
    Create {
        value: Operand,
        salt: Option<Operand>,
        constructor: Input,
    },
    /// Runs the statements unless the operand is zero.
    If(Operand, Vec<Statement>),
    Repeat(u64, Vec<Statement>),
    /// Ends the frame and returns these bytes, which are the contract's code if the frame is a constructor.
    Return(Input),
    /// Ends the frame with the output of its latest call, and reverts if that call has failed.
    Forward,
    /// Bytes that are inserted into the code as they are.
    Raw(Input),
}

impl fmt::Debug for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Instruction(opcode, operands) => write!(f, "{} {operands:?}", opcode.as_str()),
            Self::Call(call) => write!(f, "{call:?}"),
            Self::Create {
                value,
                salt,
                constructor,
            } => {
                let name = if salt.is_some() { "CREATE2" } else { "CREATE" };
                write!(f, "{name} {constructor:?} with value {value:?}")
            }
            Self::If(condition, body) => write!(f, "if {condition:?} {body:?}"),
            Self::Repeat(times, body) => write!(f, "repeat {times} times {body:?}"),
            Self::Return(output) => write!(f, "RETURN {output:?}"),
            Self::Forward => f.write_str("forward the result of the last call"),
            Self::Raw(code) => write!(f, "raw code {code:?}"),
        }
    }
}
