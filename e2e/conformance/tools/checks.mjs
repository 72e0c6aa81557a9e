// The checks: a command that is run in a copy of project/, or of the check's own `project`, and whether it ends on a group without a heartbeat.

import { fileURLToPath } from 'node:url';

const file = (path) => fileURLToPath(new URL(path, import.meta.url));
const library = (name, task) => () => ['node', file(`libraries/${name}.mjs`), task];
const web3py = ({ python }) => [python, file('libraries/web3py.py')];
const hardhat = (...args) => () => [file('node_modules/.bin/hardhat'), ...args, '--network', 'group'];
const hardhat3 = (...args) => ({
  project: file('hardhat3'),
  command: () => ['node_modules/.bin/hardhat', ...args, '--network', 'group'],
});
const ignition3 = hardhat3('ignition', 'deploy', 'ignition/modules/Tally.ts');
const truffle = () => [file('node_modules/.bin/truffle'), 'migrate', '--network', 'group'];
const forge = (...args) => ({ url, key }) => [
  file('node_modules/@foundry-rs/forge-linux-amd64/bin/forge'), ...args,
  '--broadcast', '--rpc-url', url, '--private-key', key, '--use', file('solc.js'),
];

// Nobody is there to answer Ignition's "deploy to this network?".
const unattended = { HARDHAT_IGNITION_CONFIRM_DEPLOYMENT: 'false' };

function overBoth(name, command, rest) {
  return [{ name: `${name}, HTTP`, command, ...rest }, { name: `${name}, WebSocket`, command, webSocket: true, ...rest }];
}

export const checks = [
  ...overBoth('ethers 5: wait(), listener', library('ethers5', 'listen')),
  { name: 'ethers 5: wait(2)', command: library('ethers5', 'confirm'), needsHeartbeat: true },
  ...overBoth('ethers 6: wait(), listener', library('ethers6', 'listen')),
  // Nodes of Ethereum forget a filter after five minutes, and ethers polls it only when it sees a block.
  { name: 'ethers 6: listener after five idle minutes', command: library('ethers6', 'listen'), idleMs: 330_000 },
  { name: 'ethers 6: wait(2)', command: library('ethers6', 'confirm'), needsHeartbeat: true },
  ...overBoth('viem: receipt, watchContractEvent', library('viem', 'listen')),
  { name: 'viem: confirmations: 2', command: library('viem', 'confirm'), needsHeartbeat: true },
  { name: 'web3.js: send, HTTP', command: library('web3js', 'send') },
  { name: 'web3.js: send, listener, WebSocket', command: library('web3js', 'listen'), webSocket: true },
  { name: 'web3.js: second confirmation', command: library('web3js', 'confirm'), needsHeartbeat: true },
  ...overBoth('web3.py: receipt, listener', web3py),
  { name: 'hardhat-ethers: wait(), listener', command: hardhat('run', 'scripts/hardhat.js') },
  {
    name: 'ignition: 5 confirmations',
    command: hardhat('ignition', 'deploy', 'ignition/modules/Tally.js'),
    env: unattended,
    needsHeartbeat: true,
  },
  { name: 'hardhat-deploy', command: hardhat('deploy') },
  { name: 'hardhat-deploy: waitConfirmations: 2', command: hardhat('deploy'), env: { CONFIRMATIONS: '2' }, needsHeartbeat: true },
  { name: 'hardhat 3: script with viem', ...hardhat3('run', 'scripts/deploy.ts') },
  { name: 'hardhat 3: test of an event and a revert', ...hardhat3('test', 'nodejs') },
  { name: 'hardhat 3: ignition, 5 confirmations', ...ignition3, env: unattended, needsHeartbeat: true },
  { name: 'hardhat 3: ignition, 1 confirmation', ...ignition3, env: { ...unattended, CONFIRMATIONS: '1' } },
  { name: 'forge create', command: forge('create', 'contracts/Tally.sol:Tally'), total: 0n },
  { name: 'forge script', command: forge('script', 'script/Deploy.s.sol') },
  { name: 'truffle migrate, listener', command: truffle },
];

/** These checks run on the closed group, which has no heartbeat. They get a token, and may restart nodes. */
export const closedChecks = [
  { name: 'ponder: past and live events, a restart', project: file('ponder'), command: () => ['node', 'check.mjs'], total: 21n },
];
