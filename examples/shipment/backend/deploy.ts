// Deploys the contracts, connects them over the link, and writes their addresses to contracts.json.
import { writeFileSync } from 'node:fs';
import { type Address, encodeDeployData, encodeFunctionData, type Hex, keccak256, parseAbi, toHex } from 'viem';
import { accountOf, artifact, type Company, connect, type Contract, GROUP_OF, setting } from './ledger.ts';

const LIFE_CYCLE = '0x0000000000000000000000000000000000001007';
const MANAGERS = parseAbi(['function grantManager(address, address)', 'function revokeManager(address, address)']);
const addresses = {} as Record<Contract, Address>;

function send(company: Company, contract: Contract, data: Hex, to?: Address) {
  return connect(company, GROUP_OF[contract]).sendTransactionSync({ chain: null, to, data, throwOnReceiptRevert: true });
}

async function deploy(company: Company, contract: Contract, args: unknown[] = []) {
  const { abi, bytecode } = artifact(contract);
  const receipt = await send(company, contract, encodeDeployData({ abi, bytecode: bytecode.object, args }));
  const address = (addresses[contract] = receipt.contractAddress!);
  // The deployer is the contract's manager, and could freeze it with the other companies' property inside. A contract
  // must keep one manager, so it becomes its own. It cannot sign, which leaves that power to the group's committee.
  for (const [functionName, account] of [['grantManager', address], ['revokeManager', accountOf(company).address]] as const) {
    await send(company, contract, encodeFunctionData({ abi: MANAGERS, functionName, args: [address, account] }), LIFE_CYCLE);
  }
}

function call(company: Company, contract: Contract, functionName: string, args: unknown[]) {
  return send(company, contract, encodeFunctionData({ abi: artifact(contract).abi, functionName, args }), addresses[contract]);
}

await deploy('carrier', 'BillOfLading');
await deploy('carrier', 'Delivery', [addresses.BillOfLading]);
await deploy('bank', 'Payment');
await call('carrier', 'Delivery', 'pair', [await connect('bank', 'deal').getChainId(), addresses.Payment]);
await call('bank', 'Payment', 'pair', [await connect('bank', 'trade').getChainId(), addresses.Delivery]);
await call('carrier', 'BillOfLading', 'grantRole', [keccak256(toHex('CARRIER_ROLE')), accountOf('carrier').address]);
await call('exporter', 'BillOfLading', 'setApprovalForAll', [addresses.Delivery, true]);
await call('bank', 'Payment', 'credit', [accountOf('importer').address, 100_000n]);
writeFileSync(`${setting('DATA')}/contracts.json`, JSON.stringify(addresses, null, 2));
