// The same signed transactions at the same times, on a group and on anvil (Osaka): receipts and traces must be equal.
//
// ALTHING_PROGRAMS is the number of random programs, and ALTHING_SEED selects them and the account: a group takes each seed once.
// docs/guides/applications.md lists the differences that remain.

import { deepStrictEqual, ok } from 'node:assert';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { Interface, Wallet, getCreateAddress, id, keccak256, toQuantity } from 'ethers';

import { rpcUrl } from './lib/chain.mjs';
import { erc20, farDeadline, supply, uniswapFactory, uniswapRouter, units, weth } from './lib/contracts.mjs';
import { Programs } from './lib/programs.mjs';
import { end, promise } from './lib/promises.mjs';

const count = Number(process.env.ALTHING_PROGRAMS ?? 1000);
const seed = BigInt(process.env.ALTHING_SEED ?? 1);
const CALLS = { tracer: 'callTracer', tracerConfig: { withLog: true } };
/** geth's words, which the group uses, for the errors that anvil calls by their names in revm. */
const WORDS = {
  StateChangeDuringStaticCall: 'write protection',
  CallNotAllowedInsideStatic: 'write protection',
  StackUnderflow: 'stack underflow',
  OutOfOffset: 'return data out of bounds',
  CreateCollision: 'contract address collision',
  CreateContractStartingWithEF: 'invalid code: must not begin with 0xef',
};
/** The same for Parity's words. */
const PARITY_WORDS = {
  StateChangeDuringStaticCall: 'Mutable Call In Static Context',
  CallNotAllowedInsideStatic: 'Mutable Call In Static Context',
  StackUnderflow: 'Stack underflow',
  OutOfOffset: 'Out of bounds',
  CreateCollision: 'Contract address collision',
  CreateContractStartingWithEF: 'Invalid code',
};

function endpoint(url) {
  return async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const response = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    const { result, error } = await response.json();
    if (error) throw new Error(`${method} at ${url}: ${error.message}`);
    return result;
  };
}

async function startAnvil(chainId) {
  const options = `--port 0 --hardfork osaka --chain-id ${chainId} --accounts 0 --timestamp 1 --no-mining --gas-limit 300000000
    --base-fee 0 --gas-price 0 --disable-min-priority-fee --disable-default-create2-deployer`;
  const program = fileURLToPath(new URL('node_modules/.bin/anvil', import.meta.url));
  const child = spawn(program, options.split(/\s+/), { stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  return new Promise((resolve, reject) => {
    child.on('exit', (code) => reject(new Error(`anvil ended with ${code}`)));
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith('Listening on ')) resolve(endpoint(`http://${line.split(' ').at(-1)}`));
    });
  });
}

const group = endpoint(rpcUrl);
const chainId = BigInt(await group('eth_chainId'));
const anvil = await startAnvil(chainId);
// The beneficiary is warm (EIP-3651). anvil's is the address 0, which programs call after a creation that failed.
const beneficiary = `0x${'be'.repeat(20)}`;
await anvil('anvil_setCoinbase', beneficiary);
const wallet = new Wallet(id(`anvil ${seed}`));
let nonce = 0;
let signed = [];

/** Signs a transaction for the next `mine`, and returns the address that it would create. */
function add(request) {
  const type = request.accessList ? 1 : nonce % 2 * 2;
  const fees = type === 2 ? { maxFeePerGas: 0, maxPriorityFeePerGas: 0 } : { gasPrice: 0 };
  signed.push(wallet.signTransaction({ chainId, nonce, type, gasLimit: 6_000_000, ...fees, ...request }));
  return getCreateAddress({ from: wallet.address, nonce: nonce++ });
}

/** Removes the events from a call trace whose top call failed. geth and the group leave them out, and anvil keeps them. */
function withoutRevertedEvents(result) {
  return result?.error ? JSON.parse(JSON.stringify(result), (key, value) => (key === 'logs' ? undefined : value)) : result;
}

/** Asks both, and returns the answer, which must be the same in the part that `view` selects. */
async function both(view, method, ...params) {
  const answers = await Promise.all([group(method, ...params), anvil(method, ...params).then(withoutRevertedEvents)]);
  const [ours, theirs] = answers.map((answer) => view(answer));
  try {
    deepStrictEqual(ours, theirs);
  } catch (error) {
    throw new Error(`${method} ${JSON.stringify(params)}: + group, - anvil\n${error.message}`);
  }
  return ours;
}

const receiptView = ({ status, gasUsed, logs }) => ({ status, gasUsed, logs: logs.map(({ address, topics, data }) => ({ address, topics, data })) });
// As the gas of the outermost call, the group and geth give the transaction's limit, and anvil what is left after its intrinsic gas.
const callsView = ({ gas: _, ...frame }) => JSON.parse(JSON.stringify(frame), (key, value) => (key === 'error' && WORDS[value]) || value);
// The blocks differ, because anvil has one for each transaction.
const parityView = (traces) => traces.map(({ blockHash: _, blockNumber: __, transactionPosition: ___, ...trace }) => {
  if (trace.error) trace.error = PARITY_WORDS[trace.error] ?? trace.error;
  // anvil gives a reverted creation an address, and calls the data of the revert its code.
  if (trace.error && trace.result?.address) trace.result = { gasUsed: trace.result.gasUsed, output: trace.result.code };
  return trace;
});
/** Removes the calls of precompiled contracts without coins, which anvil lists and Parity does not, and numbers the others again. */
function withoutPrecompiles(traces) {
  const isPrecompile = ({ type, action }) => type === 'call' && BigInt(action.value) === 0n
    && (BigInt(action.to) === 0x100n || (BigInt(action.to) > 0n && BigInt(action.to) <= 0x11n));
  const renumber = (trace, traceAddress) => {
    const isChild = (other) => other.traceAddress.length > 0 && `${other.traceAddress.slice(0, -1)}` === `${trace.traceAddress}`;
    const children = traces.filter((other) => isChild(other) && !isPrecompile(other));
    return [{ ...trace, traceAddress, subtraces: children.length }, ...children.flatMap((child, index) => renumber(child, [...traceAddress, index]))];
  };
  return renumber(traces[0], []);
}
const stepsView = ({ failed, gas, structLogs }) => ({
  failed, gas, steps: structLogs.map(({ pc, gas, depth, stack }) => ({ pc, gas, depth, stack })),
});

/** Sends what was added to the group, then to anvil, and compares. Returns the call trace of each transaction. */
async function mine() {
  const raws = await Promise.all(signed);
  signed = [];
  // The last first: none can run before all are there, so that they share blocks.
  for (const raw of raws.toReversed()) await group('eth_sendRawTransaction', raw);
  const blocks = new Map();
  for (const raw of raws) {
    let receipt = null;
    while (!receipt) receipt = await group('eth_getTransactionReceipt', keccak256(raw));
    blocks.set(receipt.blockNumber, [...blocks.get(receipt.blockNumber) ?? [], raw]);
  }
  const traces = [];
  for (const [number, members] of blocks) {
    const { timestamp } = await group('eth_getBlockByNumber', number, false);
    // A block for each, since anvil's trace gives the gas of the block so far as that of the transaction.
    for (const raw of members) {
      await anvil('eth_sendRawTransaction', raw);
      await anvil('evm_mine', Number(timestamp));
    }
    const ofBlock = await group('debug_traceBlockByNumber', number, CALLS);
    const flatOfBlock = await group('trace_block', number);
    deepStrictEqual(await group('trace_filter', { fromBlock: number, toBlock: number }), flatOfBlock);
    for (const hash of members.map(keccak256)) {
      await both(receiptView, 'eth_getTransactionReceipt', hash);
      const trace = await both(callsView, 'debug_traceTransaction', hash, CALLS);
      deepStrictEqual(callsView(ofBlock.find(({ txHash }) => txHash === hash).result), trace);
      const flat = parityView(await group('trace_transaction', hash));
      deepStrictEqual(flat, withoutPrecompiles(parityView(await anvil('trace_transaction', hash))));
      deepStrictEqual(parityView(flatOfBlock.filter(({ transactionHash }) => transactionHash === hash)), flat);
      traces.push({ hash, ...trace });
    }
  }
  return traces;
}

/** Adds a deployment, and returns a function that adds calls of the contract. */
function deploy({ abi, bytecode }, ...args) {
  const face = new Interface(abi);
  const to = add({ data: bytecode + face.encodeDeploy(args).slice(2) });
  return Object.assign((name, values, more) => add({ to, data: face.encodeFunctionData(name, values), ...more }), { to });
}

const friend = new Wallet(id('friend')).address;
const [token, other] = ['TRD', 'OTH'].map((symbol) => deploy(erc20, symbol, symbol, supply, wallet.address));

await promise('ERC-20: transfers to new and old holders, refunds, a revert, too little gas', async () => {
  token('transfer', [friend, units(5)]);
  token('transfer', [friend, units(5)], { accessList: [{ address: token.to, storageKeys: [id('slot')] }] });
  token('approve', [wallet.address, 7]);
  token('transferFrom', [wallet.address, friend, 7]);
  token('burn', [units(1)]);
  token('transfer', [friend, supply]);
  token('transfer', [friend, 1], { gasLimit: 25_000 });
  const errors = (await mine()).map(({ error }) => error?.split(':')[0]).filter(Boolean);
  deepStrictEqual(errors, ['execution reverted', 'out of gas']);
});

await promise('Uniswap v2: a pair, liquidity, swaps and a nested revert, with the other tracers too', async () => {
  const router = deploy(uniswapRouter, deploy(uniswapFactory, wallet.address).to, deploy(weth).to);
  const swap = (amount) => router('swapExactTokensForTokens', [amount, 0, [token.to, other.to], wallet.address, farDeadline]);
  for (const one of [token, other]) one('approve', [router.to, units(1000)]);
  router('addLiquidity', [token.to, other.to, units(100), units(400), 0, 0, wallet.address, farDeadline]);
  swap(units(10));
  await mine();
  swap(units(10));
  swap(units(20));
  swap(units(5000));
  const traces = await mine();
  deepStrictEqual(traces.map(({ revertReason }) => revertReason), [undefined, undefined, 'TransferHelper: TRANSFER_FROM_FAILED']);
  // anvil also lists the empty account to which it pays the fee of 0.
  const accounts = ({ [beneficiary]: _, ...others }) => others;
  const replayView = ({ output, trace, stateDiff }) => ({ output, trace, stateDiff: accounts(stateDiff) });
  for (const { hash } of traces) {
    await both(accounts, 'debug_traceTransaction', hash, { tracer: 'prestateTracer' });
    await both((diff) => diff, 'debug_traceTransaction', hash, { tracer: 'prestateTracer', tracerConfig: { diffMode: true } });
    // anvil replays only whole blocks, and has no `trace_call`.
    const replays = [group, anvil].map(async (ask) => {
      const { blockNumber } = await ask('eth_getTransactionReceipt', hash);
      const all = await ask('trace_replayBlockTransactions', blockNumber, ['trace', 'stateDiff']);
      return replayView(all.find(({ transactionHash }) => transactionHash === hash));
    });
    const [replayed, theirs] = await Promise.all(replays);
    deepStrictEqual(replayed, theirs);
    deepStrictEqual(replayView(await group('trace_replayTransaction', hash, ['trace', 'stateDiff'])), replayed);
    const totalSupply = { to: token.to, data: '0x18160ddd' };
    const { output, trace } = await group('trace_call', totalSupply, ['trace'], 'latest');
    deepStrictEqual([output, trace[0].result.output], Array(2).fill(await anvil('eth_call', totalSupply, 'latest')));
    const [, inner] = await group('trace_transaction', hash);
    deepStrictEqual(await group('trace_get', hash, ['0x0']), inner);
    const { blockNumber, action } = inner;
    const filter = { fromBlock: toQuantity(blockNumber), toBlock: toQuantity(blockNumber), toAddress: [action.to] };
    const matching = (await group('trace_block', filter.fromBlock)).filter((it) => it.action.to === action.to);
    deepStrictEqual(await group('trace_filter', { ...filter, after: 1, count: 2 }), matching.slice(1, 3));
    await both((counts) => counts, 'debug_traceTransaction', hash, { tracer: '4byteTracer' });
  }
});

await promise(`${count} random programs of seed ${seed}`, async () => {
  const programs = new Programs(seed);
  const seen = new Map();
  const note = (kind) => seen.set(kind, (seen.get(kind) ?? 0) + 1);
  const tally = (frame) => {
    note(frame.error?.split(':')[0] ?? frame.type);
    if (frame.to && BigInt(frame.to) <= 0x100n && BigInt(frame.to) > 0n) note(frame.error ? 'failed precompile' : 'precompile');
    if (!frame.error && BigInt(frame.value ?? 0) > 0n) note('payment');
    frame.logs?.forEach(() => note('event'));
    frame.calls?.forEach(tally);
  };
  for (let done = 0; done < count; done += 10) {
    const requests = [];
    for (let index = done; index < Math.min(done + 10, count); index += 1) {
      const to = add({ data: programs.next() });
      programs.known.push(to);
      // Less gas than a precompiled contract's work allows, whatever its price.
      const gasLimit = programs.pick([60_000, 300_000, 900_000, 900_000, 900_000]);
      requests.push({ to, data: id(to), gasLimit });
      add(requests.at(-1));
    }
    const calls = (await mine()).filter(({ type }) => type === 'CALL');
    calls.forEach(tally);
    for (const { error, calls: inner, logs } of calls) if (!error && (inner || logs)) note('busy and successful');
    // Once more on the state that they left, and with money, which the account lacks.
    for (const { to, data, gasLimit } of requests) {
      const call = { from: wallet.address, to, data, gas: toQuantity(gasLimit), value: '0x5' };
      const stateOverrides = { [wallet.address]: { balance: '0x100' } };
      tally(await both(callsView, 'debug_traceCall', call, 'latest', { ...CALLS, stateOverrides }));
      if (to === requests[0].to) await both(stepsView, 'debug_traceCall', call, 'latest', { stateOverrides });
    }
  }
  console.log([...seen].sort().map(([kind, times]) => `${kind}: ${times}`).join(', '));
  ok(seen.get('busy and successful') > count / 3, 'too many programs fail or do nothing');
  const kinds = ['CALL', 'CALLCODE', 'DELEGATECALL', 'STATICCALL', 'CREATE', 'CREATE2', 'SELFDESTRUCT', 'precompile', 'failed precompile',
    'payment', 'event', 'execution reverted', 'out of gas'];
  deepStrictEqual(kinds.filter((kind) => !seen.has(kind)), [], 'kinds that no program had');
});

await end('anvil');
