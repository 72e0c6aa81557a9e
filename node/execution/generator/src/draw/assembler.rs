//! Translates statements to EVM code.
//!
//! The code is followed by the data that it copies to memory. Memory begins with the variables, and has the input of
//! the current call or creation at [`BUFFER`]. The stack holds only the counters of loops between two statements.

use althing_types::U256;
use revm::bytecode::opcode as op;

use super::statement::{Call, Input, Operand, Statement, Variable};

/// The offset in memory of the buffer for input and output.
const BUFFER: u64 = 0x100;
/// The width in bytes of an offset in the code.
const OFFSET_BYTES: usize = 3;

/// Translates a program, and describes it by its statements.
pub(super) fn assemble(statements: &[Statement]) -> Input {
    let mut assembler = Assembler::default();
    assembler.statements(statements);
    assembler.code.push(op::STOP);
    for (placeholder, bytes) in std::mem::take(&mut assembler.data) {
        assembler.resolve(placeholder);
        assembler.code.extend(bytes);
    }
    Input::described(assembler.code, format!("{statements:?}"))
}

#[derive(Default)]
struct Assembler<'a> {
    code: Vec<u8>,
    /// The data to append to the code, each with the position of the placeholder for its offset.
    data: Vec<(usize, &'a [u8])>,
}

impl<'a> Assembler<'a> {
    fn statements(&mut self, statements: &'a [Statement]) {
        for statement in statements {
            self.statement(statement);
        }
    }

    fn statement(&mut self, statement: &'a Statement) {
        match statement {
            Statement::Instruction(opcode, operands) => {
                self.instruction(opcode.get(), operands);
                if opcode.outputs() == 1 {
                    self.assign(Variable::Result);
                }
            }
            Statement::Call(call) => self.call(call),
            Statement::Create {
                value,
                salt,
                constructor,
            } => {
                let [offset, length] = self.fill_buffer(constructor);
                match salt {
                    None => self.instruction(op::CREATE, &[*value, offset, length]),
                    Some(salt) => self.instruction(op::CREATE2, &[*value, offset, length, *salt]),
                }
                self.assign(Variable::Created);
            }
            Statement::If(condition, body) => {
                self.instruction(op::ISZERO, &[*condition]);
                let end = self.jump_if();
                self.statements(body);
                self.land(end);
            }
            Statement::Repeat(times, body) => {
                self.push(Operand::number(*times));
                let start = Operand::number(self.code.len() as u64);
                self.code.push(op::JUMPDEST);
                self.statements(body);
                self.code.extend([op::PUSH1, 1, op::SWAP1, op::SUB, op::DUP1]);
                self.instruction(op::JUMPI, &[start]);
                self.code.push(op::POP);
            }
            Statement::Return(output) => {
                let range = self.fill_buffer(output);
                self.instruction(op::RETURN, &range);
            }
            Statement::Forward => {
                let buffer = Operand::number(BUFFER);
                let length = Operand::Environment(op::RETURNDATASIZE);
                self.instruction(op::RETURNDATACOPY, &[buffer, Operand::number(0), length]);
                self.push(Operand::Variable(Variable::Result));
                let success = self.jump_if();
                self.instruction(op::REVERT, &[buffer, length]);
                self.land(success);
                self.instruction(op::RETURN, &[buffer, length]);
            }
            Statement::Raw(code) => self.code.extend(&code.bytes),
        }
    }

    fn call(&mut self, call: &'a Call) {
        let [offset, length] = self.fill_buffer(&call.input);
        for (index, operand) in &call.replaced {
            let position = Operand::number(BUFFER + 4 + 32 * *index as u64);
            self.instruction(op::MSTORE, &[position, *operand]);
        }
        let mut operands = vec![call.gas, call.to];
        if matches!(call.opcode.get(), op::CALL | op::CALLCODE) {
            operands.push(call.value);
        }
        operands.extend([offset, length, offset, Operand::number(32)]);
        self.instruction(call.opcode.get(), &operands);
        self.assign(Variable::Result);
        if let Some(variable) = call.output {
            self.instruction(op::LT, &[Operand::Environment(op::RETURNDATASIZE), Operand::number(32)]);
            let too_short = self.jump_if();
            self.push(Operand::number(32));
            self.code.extend([op::DUP1, op::RETURNDATASIZE, op::SUB]);
            self.instruction(op::RETURNDATACOPY, &[offset_of(variable)]);
            self.land(too_short);
        }
    }

    /// Copies `input` to the buffer, and returns its offset and length.
    fn fill_buffer(&mut self, input: &'a Input) -> [Operand; 2] {
        let offset = Operand::number(BUFFER);
        let length = Operand::number(input.bytes.len() as u64);
        self.push(length);
        let placeholder = self.push_placeholder();
        self.data.push((placeholder, &input.bytes));
        self.instruction(op::CODECOPY, &[offset]);
        [offset, length]
    }

    /// Emits an instruction. Its first arguments are `operands`, and any others are on the stack already.
    fn instruction(&mut self, opcode: u8, operands: &[Operand]) {
        for operand in operands.iter().rev() {
            self.push(*operand);
        }
        self.code.push(opcode);
    }

    fn push(&mut self, operand: Operand) {
        match operand {
            Operand::Constant(number) => {
                let bytes = number.to_be_bytes_trimmed_vec();
                self.code.push(op::PUSH0 + bytes.len() as u8);
                self.code.extend(bytes);
            }
            Operand::Environment(opcode) => self.code.push(opcode),
            Operand::Variable(variable) => self.instruction(op::MLOAD, &[offset_of(variable)]),
        }
    }

    /// Moves the top of the stack to `variable`.
    fn assign(&mut self, variable: Variable) {
        self.instruction(op::MSTORE, &[offset_of(variable)]);
    }

    /// Emits a jump that is taken unless the top of the stack is zero. [`Self::land`] sets its destination.
    fn jump_if(&mut self) -> usize {
        let placeholder = self.push_placeholder();
        self.code.push(op::JUMPI);
        placeholder
    }

    fn land(&mut self, jump: usize) {
        self.resolve(jump);
        self.code.push(op::JUMPDEST);
    }

    /// Pushes an offset that is not known yet, and returns its position for [`Self::resolve`].
    fn push_placeholder(&mut self) -> usize {
        self.code.push(op::PUSH0 + OFFSET_BYTES as u8);
        self.code.extend([0; OFFSET_BYTES]);
        self.code.len() - OFFSET_BYTES
    }

    /// Sets a placeholder to the current end of the code.
    fn resolve(&mut self, placeholder: usize) {
        let offset = self.code.len().to_be_bytes();
        self.code[placeholder..][..OFFSET_BYTES].copy_from_slice(&offset[offset.len() - OFFSET_BYTES..]);
    }
}

fn offset_of(variable: Variable) -> Operand {
    let index = match variable {
        Variable::Result => 0,
        Variable::Created => 1,
        Variable::Handle(handle) => 2 + handle as usize,
    };
    Operand::Constant(U256::from(32 * index))
}
