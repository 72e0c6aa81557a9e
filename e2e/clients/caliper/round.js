// round.js RPC_PORT CHANNEL_PORT: runs a round of Caliper in an SDK's folder, and prints its report. It fails unless the counter has every transaction.

const assert = require('node:assert');
const { spawn } = require('node:child_process');
const { copyFileSync, readFileSync, writeFileSync } = require('node:fs');
const { privateToAddress } = require('ethereumjs-util');

const TRANSACTIONS = 100;
const PATIENCE_MS = 240_000;
// The selector of total().
const TOTAL = '0x2ddbd13a';
const [rpcPort, channelPort] = process.argv.slice(2);
const privateKey = '11'.repeat(32);
const account = `0x${privateToAddress(Buffer.from(privateKey, 'hex')).toString('hex')}`;

const network = {
  caliper: { blockchain: 'fisco-bcos' },
  'fisco-bcos': {
    config: { privateKey, account },
    network: {
      nodes: [{ ip: '127.0.0.1', rpcPort, channelPort }],
      authentication: { key: 'sdk.key', cert: 'sdk.crt', ca: 'ca.crt' },
      groupID: 1,
      timeout: 60_000,
    },
    smartContracts: [{ id: 'counter', path: 'Counter.sol', language: 'solidity' }],
  },
};
const round = {
  label: 'add',
  txNumber: TRANSACTIONS,
  rateControl: { type: 'fixed-rate', opts: { tps: 100 } },
  workload: { module: require.resolve('./workload.js') },
};
writeFileSync('network.json', JSON.stringify(network));
writeFileSync('benchmark.json', JSON.stringify({ test: { name: 'counter', workers: { number: 1 }, rounds: [round] } }));
copyFileSync(`${__dirname}/../java/contracts/Counter.sol`, 'Counter.sol');

const files = ['--caliper-workspace', '.', '--caliper-networkconfig', 'network.json', '--caliper-benchconfig', 'benchmark.json'];
const launch = [require.resolve('@hyperledger/caliper-cli/caliper.js'), 'launch', 'manager', ...files];

async function runRound() {
  const env = { ...process.env, NODE_OPTIONS: `--tls-max-v1.2 --require "${__dirname}/frames.js"` };
  const manager = spawn(process.execPath, launch, { env, stdio: ['ignore', 'pipe', 'inherit'], detached: true });
  // The adapter polls the height for ever, so neither the manager nor its worker ends by itself.
  const stop = () => process.kill(-manager.pid);
  const deadline = setTimeout(stop, PATIENCE_MS);
  let report = '';
  for await (const text of manager.stdout) {
    process.stdout.write(text);
    report += text;
    if (report.includes('Benchmark successfully finished')) break;
  }
  clearTimeout(deadline);
  stop();
  // Caliper reports success even if every transaction fails. The columns are the successes and the failures.
  assert.match(report, new RegExp(`\\| add +\\| ${TRANSACTIONS} +\\| 0 +\\|`));

  const params = [1, { from: account, to: readFileSync('Counter.address', 'utf8'), data: TOTAL }];
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'call', params });
  const answer = await fetch(`http://127.0.0.1:${rpcPort}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  assert.equal(Number((await answer.json()).result.output), TRANSACTIONS);
}

runRound();
