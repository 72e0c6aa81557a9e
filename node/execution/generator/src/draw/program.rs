//! Draws programs: the code of contracts and of constructors.

use alloy_primitives::keccak256;
use althing_types::{Address, U256};
use revm::bytecode::opcode as op;

use super::arguments;
use super::assembler::assemble;
use super::functions::{Function, Handle, Parameter, Receiver, functions};
use super::instructions::{address, instruction, length, opcode, operand, statement, value};
use super::scope::{Focus, Scope, precompile, word};
use super::statement::{Call, Input, Operand, Statement, Variable};
use crate::choices::Choices;

/// The deepest nesting of conditions, loops and constructors.
const DEPTH_MAX: u32 = 3;
/// The gas of a call in a program that must end soon. It also bounds recursion.
const CHEAP_CALL_GAS: u64 = 150_000;

/// Draws the code of a contract.
pub(crate) fn contract(choices: &mut Choices<'_>, scope: &Scope) -> Input {
    Writer::new(choices, scope, 0).contract()
}

/// Draws initialisation code.
pub(crate) fn constructor(choices: &mut Choices<'_>, scope: &Scope) -> Input {
    Writer::new(choices, scope, 0).constructor()
}

/// Draws a call that a transaction can make to a system contract. The focus must not be [`Focus::Ethereum`].
pub(crate) fn system_call(choices: &mut Choices<'_>, scope: &Scope) -> (Address, Input) {
    let with_address = |function: Function| match function.receiver {
        Receiver::Contract(address) => Some((address, function)),
        Receiver::Handle(_) => None,
    };
    let (address, function) = choices.pick(&Vec::from_iter(functions(scope.focus).filter_map(with_address)));
    (address, arguments::input(choices, scope, &function))
}

/// Draws the input of a call to an ordinary or a precompiled contract.
pub(crate) fn plain_input(choices: &mut Choices<'_>) -> Input {
    let words = |choices: &mut Choices<'_>| {
        choices
            .list(1..=6, |choices| word(choices).to_be_bytes::<32>())
            .concat()
    };
    Input::raw(match choices.index(8) {
        0..=2 => Vec::new(),
        3 | 4 => words(choices),
        5 => [&keccak256(arguments::DECLARED_FUNCTION)[..4], &words(choices)].concat(),
        // Zeros of the right length are a valid input for most precompiled contracts.
        6 => vec![0; choices.pick(&[64, 128, 160, 192, 213, 256, 288, 384, 512])],
        _ => choices.bytes(40),
    })
}

/// The state of drawing one program.
struct Writer<'w, 'a> {
    choices: &'w mut Choices<'a>,
    scope: &'w Scope,
    depth: u32,
    statements: Vec<Statement>,
    /// The kinds of handles that the statements so far have tried to obtain.
    handles: Vec<Handle>,
}

impl<'w, 'a> Writer<'w, 'a> {
    const fn new(choices: &'w mut Choices<'a>, scope: &'w Scope, depth: u32) -> Self {
        Self {
            choices,
            scope,
            depth,
            statements: Vec::new(),
            handles: Vec::new(),
        }
    }

    fn nested(&mut self) -> Writer<'_, 'a> {
        Writer::new(self.choices, self.scope, self.depth + 1)
    }

    fn contract(mut self) -> Input {
        self.add_statements();
        self.add_ending();
        assemble(&self.statements)
    }

    fn constructor(mut self) -> Input {
        self.add_statements();
        if self.choices.one_in(3) {
            self.add_ending();
        } else {
            let code = self.nested().contract();
            self.statements.push(Statement::Return(code));
        }
        assemble(&self.statements)
    }

    /// Draws the body of a condition or a loop.
    fn body(mut self) -> Vec<Statement> {
        self.add_statements();
        if self.choices.one_in(4) {
            self.add_ending();
        }
        self.statements
    }

    fn add_statements(&mut self) {
        let count_max = if self.depth == 0 { 4 } else { 2 };
        for _ in 0..self.choices.number(0..=count_max) {
            self.add_statement();
        }
    }

    fn add_statement(&mut self) {
        let may_nest = self.depth < DEPTH_MAX;
        let drawn = match self.choices.index(20) {
            5..=8 => Statement::Call(self.plain_call()),
            9..=14 if self.scope.focus != Focus::Ethereum => {
                let function = self.choices.pick(&Vec::from_iter(functions(self.scope.focus)));
                return self.add_system_call(&function);
            }
            9 | 10 => Statement::Call(self.plain_call()),
            15 | 16 if may_nest => Statement::Create {
                value: value(self.choices),
                salt: self.choices.pick(&[None, Some(Operand::number(0))]),
                constructor: self.nested().constructor(),
            },
            17 | 18 if may_nest => Statement::If(operand(self.choices, self.scope), self.nested().body()),
            19 if may_nest => {
                let many = if self.scope.is_cheap { 3 } else { 1 << 40 };
                Statement::Repeat(
                    self.choices.mostly(&[2, 3], &[many.min(40), many]),
                    self.nested().body(),
                )
            }
            _ => instruction(self.choices, self.scope),
        };
        self.statements.push(drawn);
    }

    fn add_ending(&mut self) {
        let start = Operand::number(0);
        let ending = match self.choices.index(16) {
            0..=4 => return,
            5..=7 => statement(op::RETURN, &[start, length(self.choices, self.scope)]),
            8..=10 => statement(op::SELFDESTRUCT, &[address(self.choices, self.scope)]),
            11 => statement(op::SELFDESTRUCT, &[Operand::Environment(op::ADDRESS)]),
            12 => statement(op::REVERT, &[start, length(self.choices, self.scope)]),
            13 => Statement::Forward,
            14 => Statement::Return(Input::raw(self.choices.pick(&[
                vec![0xef],
                vec![0; 600],
                vec![op::INVALID],
            ]))),
            _ if self.scope.is_cheap => statement(op::INVALID, &[]),
            _ => Statement::Raw(Input::raw(self.choices.bytes(8))),
        };
        self.statements.push(ending);
    }

    fn plain_call(&mut self) -> Call {
        let to = if self.choices.one_in(8) {
            Operand::address(precompile(self.choices))
        } else {
            address(self.choices, self.scope)
        };
        let kinds = [
            op::CALL,
            op::CALL,
            op::CALL,
            op::DELEGATECALL,
            op::STATICCALL,
            op::CALLCODE,
        ];
        // Most calls have little gas, because contracts that call each other would otherwise use all their work.
        let gas = match self.choices.index(6) {
            0..=3 => Operand::number(CHEAP_CALL_GAS),
            4 => Operand::number(self.choices.pick(&[0, 2_300, 25_000, 60_000])),
            _ => self.all_gas(),
        };
        Call {
            opcode: opcode(self.choices.pick(&kinds)),
            to,
            value: value(self.choices),
            gas,
            input: plain_input(self.choices),
            replaced: Vec::new(),
            output: self.choices.one_in(4).then_some(Variable::Result),
        }
    }

    fn all_gas(&self) -> Operand {
        if self.scope.is_cheap {
            Operand::number(CHEAP_CALL_GAS)
        } else {
            Operand::Constant(U256::MAX)
        }
    }

    /// Adds a call of `function`, after the calls that obtain the handles which it needs.
    fn add_system_call(&mut self, function: &Function) {
        let to = match function.receiver {
            Receiver::Contract(address) => Operand::address(address),
            Receiver::Handle(handle) => self.obtain(handle),
        };
        let mut replaced = Vec::new();
        for (index, parameter) in function.parameters.iter().enumerate() {
            match parameter {
                Parameter::HandleOf(handle) if !self.choices.one_in(12) => replaced.push((index, self.obtain(*handle))),
                Parameter::Contract | Parameter::Account if self.choices.one_in(3) => {
                    replaced.push((index, address(self.choices, self.scope)));
                }
                _ => {}
            }
        }
        let little_gas = Operand::number(self.choices.number(0..=255) * 200);
        let gas = self.choices.mostly(&[self.all_gas()], &[little_gas]);
        let other_kinds = [op::STATICCALL, op::STATICCALL, op::DELEGATECALL, op::CALLCODE];
        self.statements.push(Statement::Call(Call {
            opcode: opcode(self.choices.mostly(&[op::CALL], &other_kinds)),
            to,
            value: Operand::number(self.choices.mostly(&[0], &[0, 1])),
            gas,
            input: arguments::input(self.choices, self.scope, function),
            replaced,
            output: function.result().map(Variable::Handle),
        }));
        self.handles.extend(function.result());
    }

    /// Returns the variable for a handle, after adding the calls that obtain and fill one if there is none yet.
    fn obtain(&mut self, handle: Handle) -> Operand {
        if !self.handles.contains(&handle) {
            self.handles.push(handle);
            let all = || functions(Focus::Tables);
            let sources = Vec::from_iter(all().filter(|function| function.result() == Some(handle)));
            let source = self.choices.pick(&sources);
            self.add_system_call(&source);
            let methods = Vec::from_iter(all().filter(|function| function.receiver == Receiver::Handle(handle)));
            for method in self.choices.list(0..=1, |choices| choices.pick(&methods)) {
                self.add_system_call(&method);
            }
        }
        Operand::Variable(Variable::Handle(handle))
    }
}
