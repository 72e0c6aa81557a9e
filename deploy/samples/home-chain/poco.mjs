// Deploys iExec's PoCo 6.1.0 on a home chain, and registers applications there. docs/add-ons/home-chain.md shows its use.
//
//   node poco.mjs deploy KEY_FILE           writes poco.json, and prints the three registries as entries of the permission deploy
//   node poco.mjs deploy KEY_FILE TOKEN     the same with an escrow for the token at this address, in place of the chain's coins
//   node poco.mjs register KEY_FILE NAME    registers an application, and stakes one coin
//   node poco.mjs stake KEY_FILE AMOUNT     puts so many RLC into the escrow for a token
//   node poco.mjs rlc KEY_FILE              deploys RLC itself, for a test chain, and prints its address
//
// It reads the unpacked npm packages from the folders `poco` and `rlc`. RPC_URL is the group's address, and RPC_TOKEN a node's admin token.

import { readFileSync, writeFileSync } from 'node:fs';
import { Contract, ContractFactory, FetchRequest, id, Interface, JsonRpcProvider, parseEther, parseUnits, Wallet, ZeroAddress } from 'ethers';

const [command, keyFile, argument] = process.argv.slice(2);
if (!keyFile || !(['deploy', 'rlc'].includes(command) || (['register', 'stake'].includes(command) && argument))) {
  console.error('usage: node poco.mjs deploy KEY_FILE [TOKEN] | register KEY_FILE NAME | stake KEY_FILE AMOUNT | rlc KEY_FILE');
  process.exit(2);
}

const request = new FetchRequest(process.env.RPC_URL ?? 'http://127.0.0.1:8545');
if (process.env.RPC_TOKEN) request.setHeader('Authorization', `Bearer ${process.env.RPC_TOKEN}`);
// Without its cache, ethers asks for each nonce.
const provider = new JsonRpcProvider(request, undefined, { cacheTimeout: -1, pollingInterval: 200, staticNetwork: true });
const wallet = new Wallet(readFileSync(keyFile, 'utf8').trim(), provider);

const read = (path) => JSON.parse(readFileSync(path, 'utf8'));
const artifact = (path) => read(`poco/artifacts/contracts/${path}.sol/${path.split('/').pop()}.json`);
// The package has the diamond's standard facets only in the records of its deployments.
const recorded = (contract) => read(`poco/deployments/arbitrum/${contract}.json`);

const STANDARD_FACETS = ['DiamondCutFacet', 'DiamondLoupeFacet', 'OwnershipFacet'];
const FACETS = ['AccessorsABILegacy', 'CategoryManager', 'Configuration', 'ConfigurationExtra', 'ERC20', 'OrderManagement',
  'Poco1', 'Poco2', 'PocoAccessors', 'PocoBoost', 'PocoBoostAccessors', 'Relay'];
const REGISTRIES = ['apps/AppRegistry', 'datasets/DatasetRegistry', 'workerpools/WorkerpoolRegistry'];
const hubAt = (address, escrow) => new Contract(address, artifact(`IexecInterface${escrow}`).abi, wallet);
const rlc = () => read('rlc/build/contracts/RLC.json');

/** Creates contracts with consecutive nonces, so that they share blocks. Each is an artifact and its constructor's arguments. */
async function create(...contracts) {
  let nonce = await wallet.getNonce();
  const sent = [];
  for (const [{ abi, bytecode }, ...values] of contracts) {
    const creation = await new ContractFactory(abi, bytecode).getDeployTransaction(...values);
    const gasLimit = await wallet.estimateGas(creation);
    sent.push(await wallet.populateTransaction({ ...creation, gasLimit, nonce: nonce++ }));
  }
  const receipts = await Promise.all(sent.map(async (creation) => (await wallet.sendTransaction(creation)).wait()));
  return receipts.map((receipt) => receipt.contractAddress);
}

async function deploy(token = ZeroAddress) {
  // The native escrow takes the chain's own coins as stake.
  const escrow = token === ZeroAddress ? 'Native' : 'Token';
  // A library's interface has types that ethers warns about.
  const [library, init, ...registries] = await create(
    [{ ...artifact('libs/IexecLibOrders_v5'), abi: [] }], [recorded('DiamondInit')], ...REGISTRIES.map((path) => [artifact(`registries/${path}`)]));
  const link = ({ abi, bytecode }) => ({ abi, bytecode: bytecode.replaceAll(/__\$\w{34}\$__/g, library.slice(2)) });
  const facets = [...STANDARD_FACETS.map(recorded), ...[...FACETS, `Escrow${escrow}`].map((facet) => link(artifact(`facets/Iexec${facet}Facet`)))];
  const addresses = await create(...facets.map((facet) => [facet]));

  // Facets share the getters of their constants, and a diamond takes each selector once.
  const taken = new Set();
  const cuts = facets.map(({ abi }, index) => {
    const selectors = new Interface(abi).fragments.flatMap((fragment) => {
      if (fragment.type === 'fallback') return [fragment.inputs.length > 0 ? '0xffffffff' : '0x00000000'];
      return fragment.type === 'function' ? [fragment.selector] : [];
    });
    return [addresses[index], 0, selectors.filter((selector) => !taken.has(selector) && taken.add(selector))];
  });
  const [hub] = await create([artifact('Diamond'), cuts, [wallet.address, init, id('init()').slice(0, 10)]]);
  await (await hubAt(hub, escrow).configure(token, 'Staked RLC', 'SRLC', 9, ...registries, ZeroAddress)).wait();
  writeFileSync('poco.json', JSON.stringify({ hub, registries }));
  console.log(registries.map((registry) => `factory/${registry.toLowerCase()}`).join(', '));
}

async function register(name) {
  const hub = hubAt(read('poco.json').hub, 'Native');
  const registry = new Contract(await hub.appregistry(), artifact(`registries/${REGISTRIES[0]}`).abi, wallet);
  const values = [wallet.address, name, 'DOCKER', Buffer.from(`registry.example/${name}`), id(name), '0x'];
  await (await registry.createApp(...values)).wait();
  const application = new Contract(await registry.predictApp(...values), artifact('registries/apps/App').abi, provider);
  const isOwn = (await application.owner()) === wallet.address;
  console.log(`${await application.m_appName()} is registered to ${isOwn ? 'this' : 'another'} account`);
  await (await hub.deposit({ value: parseEther('1') })).wait();
  console.log(`its stake is ${await hub.balanceOf(wallet.address)} nRLC`);
}

async function stake(amount) {
  const [hub, units] = [hubAt(read('poco.json').hub, 'Token'), parseUnits(amount, 9)];
  await (await new Contract(await hub.token(), rlc().abi, wallet).approve(hub, units)).wait();
  await (await hub.deposit(units)).wait();
  console.log(`its stake is ${await hub.balanceOf(wallet.address)} nRLC`);
}

try {
  await { deploy, register, stake, rlc: async () => console.log(...(await create([rlc()]))) }[command](argument);
} catch (error) {
  console.error(error.reason ?? error.info?.error?.message ?? error.error?.message ?? error.message);
  process.exitCode = 1;
} finally {
  provider.destroy();
}
