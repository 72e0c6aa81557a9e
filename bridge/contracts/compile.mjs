// Compiles the contracts of this folder with npm's solc: node bridge/contracts/compile.mjs [--check]
//
// It writes NAME.hex, which the programs contain. With --check it fails if a file would change.

import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const here = (name) => new URL(name, import.meta.url);
const solc = createRequire(here('../../e2e/clients/js/'))('solc');
const WANTED = [['Hook.sol', 'Hook', 'bytecode'], ['Founder.sol', 'Founder', 'bytecode'], ['Founder.sol', 'Spawner', 'bytecode'],
  ['Founder.sol', 'Trial', 'deployedBytecode'], ['TestToken.sol', 'TestToken', 'bytecode'], ['TestToken.sol', 'Stray', 'bytecode']];

const sources = Object.fromEntries(WANTED.map(([file]) => [file, { content: readFileSync(here(file), 'utf8') }]));
// Without the hash of the source, a changed comment leaves the code, and so every deployment's proof, as it is.
const settings = { evmVersion: 'cancun', viaIR: true, optimizer: { enabled: true, runs: 200 }, metadata: { appendCBOR: false },
  outputSelection: { '*': { '*': ['evm.bytecode.object', 'evm.deployedBytecode.object'] } } };
const { errors = [], contracts } = JSON.parse(solc.compile(JSON.stringify({ language: 'Solidity', sources, settings })));
// The compiler warns of every `tstore` that its value lasts until the end of the transaction. The hook relies on that.
const TRANSIENT_STORAGE = '2394';
const faults = errors.filter((error) => error.errorCode !== TRANSIENT_STORAGE);
if (faults.length > 0) throw new Error(faults.map((error) => error.formattedMessage).join(''));

for (const [file, name, part] of WANTED) {
  const [target, code] = [here(`${name}.hex`), contracts[file][name].evm[part].object];
  if (process.argv[2] !== '--check') writeFileSync(target, code);
  else if (readFileSync(target, 'utf8') !== code) throw new Error(`${name}.hex is not ${file}: run node bridge/contracts/compile.mjs`);
}
