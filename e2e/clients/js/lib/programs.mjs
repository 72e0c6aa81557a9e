// Random EVM programs. A seed gives the same ones on every machine.
//
// A program is a row of statements that leave the stack as it was, and an ending. Results go to the first eight words of memory, from where
// events, calls and endings take their data, so a difference of one unit of gas shows in a receipt or a trace.

import { SigningKey, id, toBeHex } from 'ethers';

const OP = {
  STOP: '00', KECCAK256: '20', ADDRESS: '30', BALANCE: '31', ORIGIN: '32', CALLER: '33', CALLVALUE: '34', CALLDATALOAD: '35',
  CALLDATASIZE: '36', CODECOPY: '39', GASPRICE: '3a', EXTCODESIZE: '3b', EXTCODECOPY: '3c', RETURNDATASIZE: '3d', RETURNDATACOPY: '3e',
  EXTCODEHASH: '3f', CHAINID: '46', SELFBALANCE: '47', BASEFEE: '48', POP: '50', MLOAD: '51', MSTORE: '52', SLOAD: '54', SSTORE: '55',
  JUMP: '56', GAS: '5a', TLOAD: '5c', TSTORE: '5d', MCOPY: '5e', CREATE: 'f0', CALL: 'f1', CALLCODE: 'f2', RETURN: 'f3',
  DELEGATECALL: 'f4', CREATE2: 'f5', STATICCALL: 'fa', REVERT: 'fd', INVALID: 'fe', SELFDESTRUCT: 'ff',
};
/** Arithmetic, comparison and bits, by the number of operands. */
const OPERATORS = {
  1: ['15', '19', '1e'],
  2: ['01', '02', '03', '04', '05', '06', '07', '0a', '0b', '10', '11', '12', '13', '14', '16', '17', '18', '1a', '1b', '1c', '1d'],
  3: ['08', '09'],
};
/** Where longer data is put together, above the words of results. */
const SCRATCH = 0x100;

const word = (number) => toBeHex(number, 32).slice(2);
const zeros = (bytes) => '00'.repeat(bytes);

function push(number) {
  if (BigInt(number) === 0n) return '5f';
  const digits = toBeHex(number).slice(2);
  return (0x5f + digits.length / 2).toString(16) + digits;
}

/** An instruction after its operands, which are numbers or code, the top of the stack first. */
function op(code, ...operands) {
  return operands.reverse().map((operand) => (typeof operand === 'string' ? operand : push(operand))).join('') + code;
}

/** Puts bytes at SCRATCH. */
function stage(data) {
  const words = data.match(/.{1,64}/g) ?? [];
  return words.map((part, index) => op(OP.MSTORE, SCRATCH + 32 * index, BigInt(`0x${part.padEnd(64, '0')}`))).join('');
}

/** Initialisation code that runs `first` and deploys `runtime`. */
function deployment(first, runtime) {
  const fixed = (number) => `61${number.toString(16).padStart(4, '0')}`;
  const length = fixed(runtime.length / 2);
  const head = (offset) => first + op(OP.CODECOPY, 0, fixed(offset), length) + op(OP.RETURN, 0, length);
  return head(head(0).length / 2) + runtime;
}

const signature = new SigningKey(id('key')).sign(id('message'));
const G1 = word(1) + word(2);
/** Each precompiled contract with an input that it takes; for KZG, one that it refuses. */
const PRECOMPILES = [
  [0x01, id('message').slice(2) + word(signature.v) + signature.r.slice(2) + signature.s.slice(2)],
  [0x02, word(7)], [0x03, word(7)], [0x04, word(7) + word(8)],
  [0x05, word(32) + word(1) + word(32) + word(3) + 'ff' + word(1_000_003)],
  [0x06, G1 + G1], [0x07, G1 + word(9)], [0x08, G1 + zeros(128)], [0x09, `0000000c${zeros(208)}01`], [0x0a, zeros(192)],
  [0x0b, zeros(256)], [0x0c, zeros(160)], [0x0d, zeros(512)], [0x0e, zeros(288)], [0x0f, zeros(384)],
  [0x10, zeros(32) + word(5)], [0x11, zeros(96) + word(5)], [0x100, zeros(160)],
];

export class Programs {
  #state;
  /** Addresses of the programs so far, which later ones call. */
  known = [];

  constructor(seed) {
    this.#state = seed;
  }

  /** From 0 to less than `bound`: the high bits of Knuth's linear congruential generator. */
  below(bound) {
    this.#state = BigInt.asUintN(64, this.#state * 6364136223846793005n + 1442695040888963407n);
    return Number(this.#state >> 33n) % bound;
  }

  pick(list) {
    return list[this.below(list.length)];
  }

  /** Calls one of the functions, each as often as its weight says. */
  #weighted(choices) {
    let left = this.below(choices.reduce((sum, [weight]) => sum + weight, 0));
    return choices.find(([weight]) => (left -= weight) < 0)[1]();
  }

  #several(most, make) {
    return Array.from({ length: 1 + this.below(most) }, make).join('');
  }

  /** The initialisation code of the next program. It fills some slots, so that clearing them earns refunds. */
  next() {
    const filled = this.#several(3, () => op(OP.SSTORE, this.below(4), 1 + this.below(2)));
    return `0x${deployment(filled, this.#body(12, 0))}`;
  }

  /** `nesting` counts the creations that this code is within. */
  #body(most, nesting) {
    return this.#several(most, () => this.#statement(nesting)) + this.#ending();
  }

  #address() {
    return this.#weighted([
      [this.known.length ? 12 : 0, () => push(this.pick(this.known.slice(-30)))],
      [2, () => push(0xdead0000 + this.below(50))],
      [1, () => this.pick([OP.ORIGIN, OP.CALLER, OP.ADDRESS])],
    ]);
  }

  #value(depth = 0) {
    const operation = () => {
      const count = this.pick([1, 2, 2, 2, 3]);
      return op(this.pick(OPERATORS[count]), ...Array.from({ length: count }, () => this.#value(depth + 1)));
    };
    return this.#weighted([
      [3, () => push(this.pick([0n, 1n, 2n, 255n, 2n ** 255n, 2n ** 256n - 1n, BigInt(this.below(2 ** 31))]))],
      [2, () => OP.GAS],
      [2, () => this.pick([OP.CALLVALUE, OP.CALLDATASIZE, OP.RETURNDATASIZE, OP.SELFBALANCE, OP.CHAINID, OP.BASEFEE, OP.GASPRICE])],
      [2, () => op(this.pick([OP.MLOAD, OP.CALLDATALOAD]), 32 * this.below(8))],
      [2, () => op(this.pick([OP.SLOAD, OP.TLOAD]), this.below(4))],
      [1, () => op(OP.KECCAK256, 0, this.below(200))],
      [1, () => op(this.pick([OP.BALANCE, OP.EXTCODESIZE, OP.EXTCODEHASH]), this.#address())],
      [depth < 2 ? 5 : 0, operation],
    ]);
  }

  #keep(code) {
    return op(OP.MSTORE, 32 * this.below(8), code);
  }

  #call(gas, target, offset, length) {
    const kind = this.pick([OP.CALL, OP.CALL, OP.CALL, OP.CALLCODE, OP.DELEGATECALL, OP.STATICCALL]);
    const value = [OP.CALL, OP.CALLCODE].includes(kind) ? [this.pick([0, 0, 0, 0, 1])] : [];
    return this.#keep(op(kind, gas, target, ...value, offset, length, 32 * this.below(8), this.pick([0, 32, 64])));
  }

  #precompile() {
    const [address, valid] = this.pick(PRECOMPILES);
    const input = this.pick([valid, valid, valid, `${valid.slice(0, -2)}fe`, `${valid}ff`]);
    const gas = this.pick([OP.GAS, 100, 150, 2_999, 3_000, 6_000, 6_900, 30_000, 100_000]);
    return stage(input) + this.#call(gas, push(address), SCRATCH, input.length / 2);
  }

  /** A creation, often with a call of the new contract, which alone can then destroy itself. */
  #creation(nesting) {
    const inner = () => this.#body(3, nesting + 1);
    const code = this.#weighted([[5, () => deployment('', inner())], [2, inner], [1, () => deployment('', 'ef')]]);
    const operands = [this.pick([0, 0, 0, 1]), SCRATCH, code.length / 2];
    const create = this.below(2) ? op(OP.CREATE, ...operands) : op(OP.CREATE2, ...operands, this.below(2));
    // DUP6 reaches the address below the five operands that are pushed before it.
    const use = this.below(3) ? this.#keep(op(OP.CALL, 100_000, '85', 0, 0, 32, 0, 32)) : '';
    return stage(code) + this.#keep(create + use);
  }

  #statement(nesting) {
    const event = () => {
      const topics = Array.from({ length: this.below(5) }, () => this.#value());
      return op(`a${topics.length}`, 0, this.pick([0, 32, 256, 300]), ...topics);
    };
    const gas = () => this.pick([OP.GAS, OP.GAS, OP.GAS, 0, 2_300, 10_000, 50_000, 150_000]);
    return this.#weighted([
      [4, () => this.#keep(this.#value())],
      [5, () => op(OP.SSTORE, this.below(4), this.pick([0, 0, 1, 2, this.#value()]))],
      [1, () => op(OP.TSTORE, this.below(4), this.#value())],
      [3, event],
      [4, () => this.#call(gas(), this.#address(), 0, this.pick([0, 4, 68]))],
      [3, () => this.#precompile()],
      [nesting < 2 ? 2 : 0, () => this.#creation(nesting)],
      [1, () => op(OP.MCOPY, this.below(3_000), 0, this.below(300))],
      [1, () => op(OP.EXTCODECOPY, this.#address(), this.below(200), 0, this.below(64))],
      [1, () => op(OP.RETURNDATACOPY, SCRATCH, 0, this.below(8) ? OP.RETURNDATASIZE : 33)],
    ]);
  }

  #ending() {
    const reason = `08c379a0${word(32)}${word(4)}${'6e6f7065'.padEnd(64, '0')}`;
    return this.#weighted([
      [14, () => op(OP.RETURN, 0, this.pick([32, 256]))],
      [3, () => OP.STOP],
      [2, () => op(OP.REVERT, 0, this.pick([0, 64]))],
      [1, () => stage(reason) + op(OP.REVERT, SCRATCH, reason.length / 2)],
      [3, () => op(OP.SELFDESTRUCT, this.pick([OP.ORIGIN, 0xdead0000 + this.below(100)]))],
      [2, () => this.pick([OP.INVALID, '0c', OP.POP, op(OP.JUMP, 2 ** 20), op(OP.MLOAD, 2 ** 30), op(OP.MLOAD, 2n ** 200n)])],
    ]);
  }
}
