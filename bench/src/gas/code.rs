//! Programs that do one thing until their gas is gone.

use alloy_primitives::{Address, Bytes, U256, hex, uint};

/// The code of the contract that has most of the ledger's words, in slots as scattered as those of a mapping. It
/// delegates to the address in its input: PUSH0 four times, PUSH0, CALLDATALOAD, GAS, DELEGATECALL, STOP.
pub(super) const LARGE_CONTRACT: [u8; 9] = hex!("5f5f5f5f5f355af400");
/// The odd factor that turns a number into a slot of that contract. It is 2²⁵⁶ divided by the golden ratio.
pub(super) const SCATTER: U256 = uint!(0x9e3779b97f4a7c15f39cc0605cedc8341082276bf3a27251f86c6a11d0c18e95_U256);

/// One operation.
pub(super) struct Case {
    pub(super) name: String,
    pub(super) code: Bytes,
    /// Whether it reads words of its own storage.
    pub(super) reads_words: bool,
    /// Whether it runs on the storage of [`LARGE_CONTRACT`].
    pub(super) is_scattered: bool,
    /// It ends when less gas than this is left.
    pub(super) left: u64,
    /// The call of a built-in contract that it repeats, if any. It is also measured in ways that fail.
    pub(super) repeated_call: Option<RepeatedCall>,
}

/// A call whose input is at the start of the memory.
pub(super) struct RepeatedCall {
    /// The code that runs once, and puts the input into memory.
    pub(super) setup: Vec<u8>,
    /// The code that runs before each call.
    pub(super) before: Vec<u8>,
    pub(super) to: Address,
    pub(super) input_bytes: usize,
}

/// Returns the instruction that pushes `number`. It always has five bytes.
pub(super) fn push(number: usize) -> Vec<u8> {
    [&[0x63][..], &u32::try_from(number).unwrap_or(u32::MAX).to_be_bytes()].concat()
}

/// Opcodes that are named here.
const JUMPDEST: u8 = 0x5b;
const POP: u8 = 0x50;
const PUSH0: u8 = 0x5f;
/// Gas that is left when a program ends: more than a hundred short operations use, or a long one.
const LEFT: u32 = 1_000_000;
const LEFT_BY_LONG: u32 = 10_000_000;

impl Case {
    /// `setup` once, then `body`, which leaves the stack as it was, until little gas is left.
    pub(super) fn new(name: &str, setup: &[u8], body: &[u8]) -> Self {
        // Another loop around what takes long would only make it end later.
        let is_long = name.contains(' ');
        let (repeats, left): (usize, [u8; 4]) = if is_long {
            (1, LEFT_BY_LONG.to_be_bytes())
        } else {
            (100, LEFT.to_be_bytes())
        };
        let start = u16::try_from(setup.len()).unwrap_or(u16::MAX).to_be_bytes();
        // GAS, PUSH4 left, LT, PUSH2 start, JUMPI, STOP
        let again = [&[0x5a, 0x63][..], &left, &[0x10, 0x61, start[0], start[1], 0x57, 0]].concat();
        let code = [setup, &[JUMPDEST], &body.repeat(repeats), &again].concat();
        Self {
            name: name.to_owned(),
            code: code.into(),
            reads_words: false,
            is_scattered: false,
            left: u32::from_be_bytes(left).into(),
            repeated_call: None,
        }
    }

    /// Repeats a call. `making` is the code that makes it, and checks that it ends as expected.
    pub(super) fn calling(name: &str, call: RepeatedCall, making: &[u8]) -> Self {
        let case = Self::new(name, &call.setup, &[&call.before, making].concat());
        Self {
            repeated_call: Some(call),
            ..case
        }
    }

    fn reading(self) -> Self {
        Self {
            reads_words: true,
            ..self
        }
    }
}

/// An operation on three large numbers that lie on the stack.
fn arithmetic(name: &str, opcode: u8, operands: u8) -> Case {
    let large = |byte: u8| [&[0x7f][..], &[byte; 32]].concat();
    let setup = [large(0x7b), large(0xfd), large(0xeb)].concat();
    let mut body = vec![0x82; usize::from(operands)];
    body.extend([opcode, POP]);
    Case::new(name, &setup, &body)
}

/// Counts up in the first word of the stack, which an operation may use as a key nobody used before.
fn counting(name: &str, body: &[u8]) -> Case {
    // DUP1 … ; PUSH1 1, ADD
    let body = [body, &hex!("600101")].concat();
    // Beyond the addresses of precompiled contracts: PUSH2 0x8000.
    Case::new(name, &[0x61, 0x80, 0], &body)
}

/// Like [`counting`], but turns the number into a slot of [`LARGE_CONTRACT`] first. `body` takes the slot from the stack.
fn scattered(name: &str, body: &[u8]) -> Case {
    // DUP1, PUSH32, MUL
    let body = [&hex!("807f")[..], &SCATTER.to_be_bytes::<32>(), &hex!("02"), body].concat();
    Case {
        is_scattered: true,
        ..counting(name, &body)
    }
}

/// Fills 512 KiB of memory, after a STOP, with hashes masked to BLOCKHASH and PUSH1: the search for jump destinations cannot predict them.
fn unpredictable_memory() -> Vec<u8> {
    // PUSH3 place; then the hash of the two words above it, AND, OR, MSTORE, 32 lower, until the place is 0.
    let hash = hex!("620800005b604081602001207f");
    let store = hex!("178152602090038060045750");
    [&hash[..], &[0x20; 32], &[0x16, 0x7f], &[0x40; 32], &store].concat()
}

/// Calls itself with one byte of data; the inner call runs `end`.
fn ending(name: &str, end: &[u8]) -> Case {
    let outer = u8::try_from(5 + end.len()).unwrap_or(u8::MAX);
    // CALLDATASIZE, ISZERO, PUSH1 outer, JUMPI
    let setup = [&[0x36, 0x15, 0x60, outer, 0x57], end].concat();
    Case::new(name, &setup, &hex!("5f5f60015f5f305af150"))
}

pub(super) fn cases() -> Vec<Case> {
    let binary = [
        ("ADD", 0x01),
        ("MUL", 0x02),
        ("SUB", 0x03),
        ("DIV", 0x04),
        ("SDIV", 0x05),
        ("MOD", 0x06),
        ("SMOD", 0x07),
        ("EXP", 0x0a),
        ("SIGNEXTEND", 0x0b),
        ("LT", 0x10),
        ("GT", 0x11),
        ("SLT", 0x12),
        ("SGT", 0x13),
        ("EQ", 0x14),
        ("AND", 0x16),
        ("OR", 0x17),
        ("XOR", 0x18),
        ("BYTE", 0x1a),
        ("SHL", 0x1b),
        ("SHR", 0x1c),
        ("SAR", 0x1d),
    ];
    let nullary = [
        ("ADDRESS", 0x30),
        ("ORIGIN", 0x32),
        ("CALLER", 0x33),
        ("CALLVALUE", 0x34),
        ("CALLDATASIZE", 0x36),
        ("CODESIZE", 0x38),
        ("GASPRICE", 0x3a),
        ("RETURNDATASIZE", 0x3d),
        ("COINBASE", 0x41),
        ("TIMESTAMP", 0x42),
        ("NUMBER", 0x43),
        ("PREVRANDAO", 0x44),
        ("GASLIMIT", 0x45),
        ("CHAINID", 0x46),
        ("SELFBALANCE", 0x47),
        ("BASEFEE", 0x48),
        ("BLOBBASEFEE", 0x4a),
        ("PC", 0x58),
        ("MSIZE", 0x59),
        ("GAS", 0x5a),
        ("PUSH0", PUSH0),
    ];
    let unary = [
        ("ISZERO", 0x15),
        ("NOT", 0x19),
        ("CLZ", 0x1e),
        ("CALLDATALOAD", 0x35),
        ("BLOBHASH", 0x49),
    ];
    let mut cases: Vec<Case> = binary
        .iter()
        .map(|(name, opcode)| arithmetic(name, *opcode, 2))
        .collect();
    cases.extend([arithmetic("ADDMOD", 0x08, 3), arithmetic("MULMOD", 0x09, 3)]);
    cases.extend(unary.iter().map(|(name, opcode)| arithmetic(name, *opcode, 1)));
    cases.extend(
        nullary
            .iter()
            .map(|(name, opcode)| Case::new(name, &[], &[*opcode, POP])),
    );
    let plain = |name: &str, body: &[u8]| Case::new(name, &[], body);
    cases.extend([
        plain("JUMPDEST", &[JUMPDEST]),
        plain("BLOCKHASH", &hex!("5f4050")),
        plain("JUMP", &hex!("58600501565b")),
        plain("JUMPI", &hex!("5858600501575b")),
        plain("PUSH32", &[&[0x7f; 33][..], &[POP]].concat()),
        Case::new("DUP16", &[PUSH0; 16], &hex!("8f50")),
        Case::new("SWAP16", &[PUSH0; 17], &hex!("9f")),
        plain("EXTCODESIZE", &hex!("303b50")),
        // The identity contract returns the 32 KiB.
        Case::new(
            "RETURNDATACOPY of 32 KiB",
            &hex!("5f5f6180005f60045afa50"),
            &hex!("6180005f5f3e"),
        ),
        ending("RETURN of 32 KiB", &hex!("6180005ff3")),
        ending("REVERT of 32 KiB", &hex!("6180005ffd")),
        ending("SELFDESTRUCT to itself", &hex!("30ff")),
        ending("STOP in a call", &[0]),
        plain("KECCAK256 of 0 bytes", &hex!("5f5f2050")),
        plain("KECCAK256 of 32 bytes", &hex!("60205f2050")),
        plain("KECCAK256 of 135 bytes", &hex!("60875f2050")),
        plain("KECCAK256 of 136 bytes", &hex!("60885f2050")),
        plain("KECCAK256 of 960 bytes", &hex!("6103c05f2050")),
        plain("KECCAK256 of 32 KiB", &hex!("6180005f2050")),
        plain("MLOAD", &hex!("5f5150")),
        plain("MSTORE", &hex!("5f5f52")),
        plain("MSTORE8", &hex!("5f5f53")),
        plain("MCOPY of 32 KiB", &hex!("6180005f60015e")),
        plain("CALLDATACOPY of 32 KiB", &hex!("6180005f5f37")),
        plain("CODECOPY of 32 KiB", &hex!("6180005f5f39")),
        plain("EXTCODECOPY of 32 KiB", &hex!("6180005f5f303c")),
        plain("LOG0 of 0 bytes", &hex!("5f5fa0")),
        plain("LOG0 of 32 KiB", &hex!("6180005fa0")),
        plain("LOG4 of 0 bytes", &hex!("5f5f5f5f5f5fa4")),
        plain("SLOAD of one word", &hex!("5f5450")),
        plain("SSTORE of one word", &hex!("5a5f55")),
        plain("TLOAD of one word", &hex!("5f5c50")),
        plain("TSTORE of one word", &hex!("5a5f5d")),
        plain("CREATE of nothing", &hex!("5f5f5ff050")),
        plain("CREATE2 of 32 KiB", &hex!("5a6180005f5ff550")),
        Case::new("CREATE of 512 KiB", &unpredictable_memory(), &hex!("620800005f5ff050")),
        plain("CREATE2 of 512 KiB", &hex!("5a620800005f5ff550")),
        plain("CALLCODE of nobody", &hex!("5f5f5f5f5f60ff5af250")),
        plain("DELEGATECALL of nobody", &hex!("5f5f5f5f60ff5af450")),
        plain("CALL of nobody", &hex!("5f5f5f5f5f60ff5af150")),
        plain("STATICCALL of nobody", &hex!("5f5f5f5f60ff5afa50")),
        plain("LOG4 of new topics", &hex!("5a5a5a5a5f5fa4")),
        counting("BALANCE of new accounts", &hex!("803150")),
        counting("EXTCODEHASH of new accounts", &hex!("803f50")),
        counting("CALL of new accounts", &hex!("5f5f5f5f5f855af150")),
        counting("SLOAD of new words", &hex!("805450")).reading(),
        scattered("SLOAD of scattered words", &hex!("5450")),
        // GAS, SWAP1, SSTORE. The second one inverts the slot first, which gives an unused one.
        scattered("SSTORE over scattered words", &hex!("5a9055")),
        scattered("SSTORE between scattered", &hex!("195a9055")),
        counting("SLOAD of empty words", &hex!("80195450")),
        counting("SSTORE of new words", &hex!("808055")),
        counting("SSTORE over words", &hex!("5a8155")).reading(),
        counting("SSTORE that clears words", &hex!("5f8155")).reading(),
        counting("TLOAD of new words", &hex!("805c50")),
        counting("TSTORE of new words", &hex!("80805d")),
    ]);
    cases
}
