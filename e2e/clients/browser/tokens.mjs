// OpenZeppelin's tokens of the three standards, with some transfers, for the cases of the explorer.
import { createRequire } from 'node:module';

const require = createRequire(new URL('../js/package.json', import.meta.url));
const { ContractFactory, JsonRpcProvider, NonceManager, Wallet, id, parseUnits } = require('ethers');

export const BOB = '0xb0b0000000000000000000000000000000000b0b';
export const CAROL = '0xca50100000000000000000000000000000000ca5';

/** Connects a fixed account to the group at `url`. */
export function signerAt(url) {
  const provider = new JsonRpcProvider(url, undefined, { cacheTimeout: -1, batchMaxCount: 1, pollingInterval: 50 });
  return new NonceManager(new Wallet(id('the owner of the tokens'), provider));
}

export async function deploy(signer, preset, ...args) {
  const { abi, bytecode } = require(`@openzeppelin/contracts/build/contracts/${preset}.json`);
  const contract = await new ContractFactory(abi, bytecode, signer).deploy(...args);
  return contract.waitForDeployment();
}

/** Waits for a transaction's block, and returns its hash. */
export const mined = async (sent) => (await (await sent).wait()).hash;

/** Deploys the ERC-20 token GRN, and pays 12.5 to Bob, 3 to Carol and 1 to Bob. Returns it and the three transactions. */
export async function payInGrain(signer) {
  const grain = await deploy(signer, 'ERC20PresetFixedSupply', 'Grain', 'GRN', parseUnits('1000'), await signer.getAddress());
  const payments = [];
  for (const [to, amount] of [[BOB, '12.5'], [CAROL, '3'], [BOB, '1']]) payments.push(await mined(grain.transfer(to, parseUnits(amount))));
  return { grain: grain.target.toLowerCase(), payments };
}
